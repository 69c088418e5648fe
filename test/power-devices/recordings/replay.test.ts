import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadRecordings, renderDeviceTable } from '../../../scripts/device-table.ts'
import { REGISTRIES } from '../../../src/app/registry.ts'
import type { DeviceRecording } from '../../../src/app/support/device/recording.ts'
import { replay } from './replay.ts'

const recordings = loadRecordings()

/** A recording has no delays and no handshakes, so a replay cannot tell why a device did not answer. */
const hasNoAnswer = ({ result, answers }: DeviceRecording) =>
  'error' in result && (answers.length === 0 || ['unreachable', 'timeout', 'aborted'].includes(result.error))

test.for(recordings)('the driver reads $file as it did when it was recorded', async ({ recording }) => {
  expect(await replay(recording)).toEqual(hasNoAnswer(recording) ? { error: expect.any(String) } : recording.result)
})

test('an IPMI recording of an earlier release still replays', async () => {
  // This file is not among the examples, because `UPDATE_GOLDEN=1` rewrites those.
  const path = join(import.meta.dirname, '../../fixtures/released-ipmi-recording.json')
  const recording: DeviceRecording = JSON.parse(readFileSync(path, 'utf8'))
  expect(await replay(recording)).toEqual(recording.result)
})

test('every driver and the UPS client have a recording', () => {
  const drivers = new Set(recordings.map(({ recording }) => recording.driver))
  expect(drivers).toEqual(new Set([...Object.keys(REGISTRIES.drivers), 'ups']))
})

const example = recordings.find(({ file }) => file === 'emulated/tasmota.json')!.recording
const cycled = [{ outlet: '1', isProven: true, cycles: [{ by: 'test' as const }] }]
const findRow = (changes: Partial<DeviceRecording>) =>
  renderDeviceTable([{ file: 'plug.json', recording: { ...example, ...changes } }])
    .split('\n')
    .find((line) => line.includes('plug.json'))!

test.for<[string, Partial<DeviceRecording>, string]>([
  ['hardware that has cycled a host', { source: 'hardware', measured: cycled }, 'confirmed by an owner'],
  ['hardware that was only read', { source: 'hardware' }, 'recording'],
  ['hardware with only a load test', { source: 'hardware', measured: [{ ...cycled[0]!, cycles: [] }] }, 'recording'],
  ['hardware that fails now', { source: 'hardware', measured: cycled, result: { error: 'refused' } }, 'recording'],
  ['an emulator that has cycled a host', { measured: cycled }, 'emulator'],
])('the table marks %s in one column', ([, changes, column]) => {
  const cells = findRow(changes).split('|').slice(1, 4)
  const columns = ['confirmed by an owner', 'recording', 'emulator']
  expect(columns.filter((_, index) => cells[index]!.trim() !== '')).toEqual([column])
})

test('a model from a stranger’s file cannot add a link, a tag or a cell to the table', () => {
  expect(findRow({ model: '[a](b) <i> |\n' })).toContain('| \\[a\\](b) \\<i\\> \\| |')
})

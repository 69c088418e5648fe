import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { computeConfigDigests } from '../../src/app/pair/digest.ts'

const read = (name: string) => readFileSync(join(import.meta.dirname, name), 'utf8')
const FILE = read('pair-settings.yaml')
/** The digests that the release computes for the file. They must never be regenerated with newer code. */
const RELEASED = JSON.parse(read('pair-settings-3271dc6.json'))

function listDifferences(text: string): string[] {
  const loaded = loadConfiguration({ text, env: {} })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  const digests = computeConfigDigests(loaded.configuration)
  return Object.keys({ ...RELEASED, ...digests }).filter((path) => digests[path] !== RELEASED[path])
}

test('an instance of the last release with the same file has the same settings', () => {
  const advice = 'Make the new setting optional, or leave its default out in src/app/pair/digest.ts.'
  expect(listDifferences(FILE), advice).toEqual([])
})

test.each([
  ['guests: { restart: false, recover: false }', []],
  ['guests: { restart: true }', ['proxmox.home']],
  ['recovery: { firstOffHold: 30s }', ['recovery.firstOffHold']],
  ['recovery: { wakeAfterBlackout: true }', ['recovery.wakeAfterBlackout']],
])('an instance that adds `%s` differs in %j', (line, paths) => {
  expect(listDifferences(FILE + line)).toEqual(paths)
})

test('an instance that turns the default of `stayUp` off differs', () => {
  expect(listDifferences(FILE.replace('\nups:\n', '\nups:\n  stayUp: false\n'))).toEqual(['ups'])
})

test('an instance with another `startBy` or with Docker hosts differs', () => {
  const text = FILE.replace('host: nas,', 'host: nas, startBy: [firmware, wake],').replace(
    'images: {',
    'images: { dockerHosts: [{ name: docker, url: "tcp://192.0.2.5:2375" }],',
  )
  expect(listDifferences(text).sort()).toEqual(['images.dockerHosts', 'ups'])
})

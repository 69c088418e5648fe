import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { parseStateSnapshot } from '../../src/api/state-snapshot.ts'
import { parseSupportFile } from '../../src/api/support-file.ts'
import { buildSupportFile } from '../../src/app/support/support-file.ts'
import { previewNextDecision } from '../../src/core/plan/plan.ts'
import { toExportedSnapshot } from '../../src/core/plan/snapshot.ts'
import { replayDecision } from '../../src/core/support/replay.ts'
import { DiskFullFallbackJournal } from '../../src/store/order-reserve.ts'
import { RecordingFolder } from '../../src/store/recordings.ts'
import { createTestDirectory, RELEASED_STATES, unpackReleasedState } from '../support/store/released-states.ts'
import { openOrFail } from '../support/store/samples.ts'

const FULL_DISK = 'schema-4-abb7c6a-full-disk'
const readSample = (name: string) => readFileSync(join(RELEASED_STATES, FULL_DISK, name))
const readJson = (name: string) => JSON.parse(String(readSample(name)))

test('an export of 0.10.0 has its power cycle, and reads the same when it is exported again', () => {
  const { snapshot } = parseStateSnapshot(readJson('export.json'))
  expect(snapshot.state).toMatchObject({
    operations: { 'plan-3': { target: 'pve1', phase: 'holding', outlets: [{ step: 'off' }] } },
    liveHosts: { pve1: { verdict: 'down' }, pve2: { verdict: 'up' } },
  })
  const exported = JSON.parse(JSON.stringify(toExportedSnapshot(snapshot.state, snapshot.at)))
  expect([exported.version, parseStateSnapshot(exported).snapshot]).toEqual([2, snapshot])
  const later = { ...snapshot.at, monoMs: snapshot.at.monoMs + 13_000, wallMs: snapshot.at.wallMs + 13_000 }
  expect(JSON.stringify(previewNextDecision({ ...snapshot, at: later }))).toContain('outlets-turning-on')
})

test('the decisions in a support file of 0.10.0 are made again', () => {
  const decisions = parseSupportFile(readJson('support.json')).file.decisions.map(replayDecision)
  expect(decisions.filter(({ isSame }) => !isSame)).toEqual([])
  expect(decisions.flatMap(({ replayed }) => replayed.map(({ code }) => code))).toContain('cycle-begun')
})

test('the orders in a reserve of 0.10.0 are loaded, and the next commit moves them into the database', () => {
  const { directory } = unpackReleasedState(FULL_DISK, 'cycling')
  writeFileSync(join(directory, 'orders.reserve'), gunzipSync(readSample('orders.reserve.gz')))
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  const listReasons = (journal) => Object.values(journal.load().requests).map(({ reason }) => reason)
  const journal = new DiskFullFallbackJournal(store, directory)
  expect(listReasons(journal).slice(1)).toEqual(['making room', 'a new disk'])
  expect(listReasons(store)).toHaveLength(1)
  const loaded = journal.load()
  expect(journal.commit([], [])).toEqual({ ok: true })
  expect(store.load()).toEqual(loaded)
})

async function replayRecordings(folder: string) {
  const recordings = new RecordingFolder(join(RELEASED_STATES, folder))
  const built = await buildSupportFile({ recordings, events: [] }, { sinceMs: 0, untilMs: Number.MAX_SAFE_INTEGER })
  const { file } = parseSupportFile(JSON.parse(String(built)))
  return { file, count: (await recordings.list()).length, decisions: file.decisions.map(replayDecision) }
}

/** These releases cut a host whose slow boot they had measured. That boot is waited for now. */
const CUTS_IN_A_MEASURED_BOOT = ['schema-4-3271dc6', 'schema-4-19f03a5']
const WITH_RECORDINGS = readdirSync(RELEASED_STATES).filter((name) =>
  existsSync(join(RELEASED_STATES, name, 'recordings')),
)

test.each(WITH_RECORDINGS)(
  'a support file has every recording of %s, and makes its decisions again',
  async (folder) => {
    const { file, count, decisions } = await replayRecordings(folder)
    expect(file.decisions.length + file.messages.length).toBe(count)
    const changed = decisions.filter(({ isSame }) => !isSame).map(({ recorded }) => recorded[0].code)
    expect(changed).toEqual(CUTS_IN_A_MEASURED_BOOT.includes(folder) ? ['cycle-planned', 'cycle-begun'] : [])
  },
)

test('the recordings of 0.10.0 show a cut, a restart, a shutdown and a message', async () => {
  const { file, decisions } = await replayRecordings('schema-4-abb7c6a')
  expect(decisions.map(({ replayed }) => replayed[0].code)).toEqual([
    'cycle-begun',
    'guest-restarting',
    'power-stage-begun',
  ])
  expect(file.messages).toHaveLength(1)
})

test('a recording of this version is not converted again', async () => {
  const folder = new RecordingFolder(createTestDirectory())
  const decision = { state: { meta: { meta: { key: 'meta' } } } }
  await folder.add('action', 0, decision)
  expect(await folder.read((await folder.list())[0])).toEqual(decision)
})

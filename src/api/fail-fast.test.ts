import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { NOON } from '../../test/faces/clock.ts'
import { healthySiteState } from '../../test/faces/situation.ts'
import { toExportedSnapshot } from '../core/plan/snapshot.ts'
import { parseStateSnapshot } from './state-snapshot.ts'
import { parseSupportFile } from './support-file.ts'

const RELEASED_FILE = new URL('../../test/fixtures/nights/lab-dry-run-hang-and-power-failure.json', import.meta.url)
const night = JSON.parse(readFileSync(RELEASED_FILE, 'utf8'))
const emptyItems = Array(1_000_000).fill({})

test.each([
  ['decisions', { decisions: emptyItems }, /\(decisions: .*10000 items\)/],
  ['outcomes', { decisions: [{ ...night.decisions[0], outcomes: emptyItems }] }, /outcomes\.0\.sentence: [^;]*$/],
  ['names', { keptNames: emptyItems }, /keptNames\.0: [^;]*$/],
])('a support file with a million empty %s is refused at once', (_what, fields, sentence) => {
  expect(parseSupportFile({ ...night, ...fields })).toEqual({ ok: false, sentence: expect.stringMatching(sentence) })
})

test('only the first invalid host and row of a state export are examined', () => {
  const snapshot = JSON.parse(JSON.stringify(toExportedSnapshot(healthySiteState(), NOON)))
  snapshot.state.policy.hosts = emptyItems
  snapshot.state.liveHosts = { first: 1, second: 2 }
  const paths = ['hosts.0.name', 'hosts.0.levels', 'hosts.0.channels', 'liveHosts.first']
  expect(parseStateSnapshot(snapshot)).toEqual({
    ok: false,
    messages: paths.map((path) => expect.stringContaining(path)),
  })
})

import { readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { getPresence } from '../../src/core/power/presence/presence.ts'
import { initialState } from '../../src/core/state/initial.ts'
import { addMs } from '../../src/core/time.ts'
import { stateFilePath } from '../../src/store/state-directory.ts'
import { device, host, policyOf, ref } from '../sim/setup.ts'
import { createStoreTempDirectory, openOrFail, removeDirectory } from '../support/store/samples.ts'

const HOSTS = ['pve1', 'pve2', 'pve3', 'pve4'].map((name, index) => host(name, [[ref('strip', index)]]))

/** Returns a host's presence in a state that 80be8b0 has stored, just after the upgrade and before the first probe. */
function readPresence(moment: string, name: string) {
  const directory = createStoreTempDirectory()
  onTestFinished(() => removeDirectory(directory))
  const fixture = new URL(`../fixtures/state/schema-4-80be8b0/state-${moment}.db.gz`, import.meta.url)
  writeFileSync(stateFilePath(directory), gunzipSync(readFileSync(fixture)))
  const store = openOrFail(directory)
  onTestFinished(() => store.close())
  const page = store.events({ limit: 1_000 })
  const lastEvent = page.events.toSorted((a, b) => a.at.wallMs - b.at.wallMs).at(-1)!
  const state = initialState(store.load(), policyOf(HOSTS, [device('strip', HOSTS.length)]), addMs(lastEvent.at, 5_000))
  return getPresence(state, HOSTS.find((each) => each.name === name)!)
}

test.each([
  ['updating', 'pve2', { by: 'update', excuse: 'planned' }],
  ['drained', 'pve2', { by: 'owner', excuse: 'planned' }],
  ['timer-test', 'pve4', { by: 'update', excuse: 'planned' }],
  ['proving', 'pve3', { by: 'update', excuse: 'planned' }],
  ['cycling', 'pve3', { by: 'recovery', excuse: undefined }],
  ['cycling', 'pve1', { state: 'unknown', by: undefined, excuse: undefined }],
  ['problems', 'pve4', { state: 'off', by: 'owner', excuse: 'left-off' }],
  ['power-failure', 'pve3', { state: 'off', by: 'plan', excuse: 'planned' }],
  ['power-failure', 'pve4', { state: 'off', by: 'owner', excuse: 'left-off' }],
])('in the state "%s" of 80be8b0, %s keeps whoever is responsible for it', (moment, name, expected) => {
  expect(readPresence(moment, name)).toMatchObject(expected)
})

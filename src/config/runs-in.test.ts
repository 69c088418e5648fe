import { expect, test } from 'vitest'
import { TEST_REGISTRIES } from '../../test/support/config/registries.ts'
import { parseConfiguration } from './load.ts'
import { unmatchedRunsInRisk } from './risks/hosts.ts'
import { resolveRunsIn } from './runs-in.ts'

const HOSTS = 'hosts: [{ name: first, node: pve1, address: 10.0.0.1, cluster: home }]\n'
const SITE = `${HOSTS}proxmox:
  - cluster: home
    endpoints: [{ node: pve2, url: 'https://10.0.0.2:8006' }]
    token: { id: 'a@pve!b', secret: { env: T } }
`

function load(env: Record<string, string>, text = SITE) {
  const loaded = parseConfiguration({ file: 'a.yaml', text, env }, TEST_REGISTRIES)
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.problems))
  return loaded.configuration
}

test.each([
  ...['105', 'qemu/105', 'lxc/105', 'vm:105', 'ct:105', 'VM 105', 'CT105'].map((value) => [value, '105']),
  ...['home/105', 'home/qemu/105', 'first/105', 'pve1/lxc/105', 'pve2/105'].map((value) => [value, 'home/105']),
])('RUNS_IN=%s names the guest %s', (RUNS_IN, guest) => {
  const configuration = load({ RUNS_IN })
  expect([resolveRunsIn(configuration), unmatchedRunsInRisk(configuration, {})]).toEqual([guest, []])
})

test.each([
  ['hmoe/105', SITE],
  ['watchdog', SITE],
  ['42', SITE],
  ['105', HOSTS],
])('RUNS_IN=%s can match no guest, which is a risk and not an error', (RUNS_IN, text) => {
  expect(unmatchedRunsInRisk(load({ RUNS_IN }, text), {})).toMatchObject([
    { code: 'runs-in-unmatched', sentence: expect.stringContaining(`\`${RUNS_IN}\``) },
  ])
})

test('an ID that the watchdog has not found is a risk until it is changed', () => {
  expect(unmatchedRunsInRisk(load({ RUNS_IN: '999' }), { unmatchedRunsIn: '999' })).toHaveLength(1)
  expect(unmatchedRunsInRisk(load({ RUNS_IN: '105' }), { unmatchedRunsIn: '999' })).toEqual([])
})

test('runsIn is no risk if it is none, or if runsHere names the host', () => {
  expect(unmatchedRunsInRisk(load({ RUNS_IN: 'None' }), {})).toEqual([])
  expect(unmatchedRunsInRisk(load({ RUNS_IN: '105' }, HOSTS.replace(' }', ', runsHere: true }')), {})).toEqual([])
})

test('ACCEPT_SELF_CUT overrides the file, and only a clear yes accepts the risk', () => {
  const accepted = `${HOSTS}recovery: { acceptSelfCut: true }`
  expect(load({}).recovery.acceptSelfCut).toBeUndefined()
  expect(load({ ACCEPT_SELF_CUT: 'true' }).recovery.acceptSelfCut).toBe(true)
  expect(load({ ACCEPT_SELF_CUT: 'false' }, accepted).recovery.acceptSelfCut).toBe(false)
  expect(load({ ACCEPT_SELF_CUT: '' }, accepted).recovery.acceptSelfCut).toBe(true)
  expect(() => load({ ACCEPT_SELF_CUT: 'maybe' })).toThrow('expected true or false')
})

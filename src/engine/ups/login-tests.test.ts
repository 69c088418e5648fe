import { setImmediate as settle } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { night } from '../../../test/sim/power/story.ts'
import { listPlanRisks } from '../../core/ups/risks.ts'
import type { ShellFailureCode } from '../../ports/node-shell.ts'
import { LoginTester } from './login-tests.ts'

const MINUTE_MS = 60_000

/** pve2 has its own SSH settings. The tester's clock is separate, so that days can pass without simulating them. */
function open() {
  const site = night({ fed: { pve2: { shutdownBy: ['ssh'], hasOwnSsh: true } } })
  const testLogin = async () => {
    rig.logins += 1
    const { code } = rig
    return code === undefined
      ? ({ ok: true, limitation: rig.limitation } as const)
      : ({ ok: false, code, sentence: `${code}.`, mayHaveRun: false } as const)
  }
  let monoMs = 0
  const tester = new LoginTester({
    clock: { pace: 1, now: () => ({ ...site.now(), monoMs }), sleep: async () => {} },
    state: () => site.state,
    dispatch: (input) => (input.kind === 'noted' ? void rig.notes.push(input.sentence) : site.deliver(input)),
    hostShell: (host) => (host === 'pve2' ? rig.shell : undefined),
  })
  const rig = {
    site,
    logins: 0,
    code: undefined as ShellFailureCode | undefined,
    limitation: undefined as string | undefined,
    notes: [] as string[],
    shell: { testLogin },
    /** Returns the risks that failed logins cause after this many minutes. */
    async after(minutes: number) {
      monoMs += minutes * MINUTE_MS
      tester.step(new AbortController().signal)
      await settle()
      tester.step(new AbortController().signal)
      const risks = listPlanRisks(site.state, site.state.policy.ups!)
      return risks.filter(({ code }) => code === 'login-failed').map(({ sentence }) => sentence)
    },
  }
  return rig
}

test('a login is tested at the start, once a day, and after a reload', async () => {
  const rig = open()
  for (const minutes of [0, 23 * 60]) expect(await rig.after(minutes)).toEqual([])
  expect(rig.logins).toBe(1)
  await rig.after(60)
  rig.shell = { ...rig.shell }
  await rig.after(0)
  expect(rig.logins).toBe(3)
})

test('a rejected key makes the plan impossible until a later test succeeds', async () => {
  const rig = open()
  rig.code = 'unauthorized'
  expect(await rig.after(0)).toEqual([
    'pve2 could not be shut down in a power failure, because the test of its SSH login failed: unauthorized.',
  ])
  expect(rig.site.state.alerts['PowerPlanImpossible/']?.state).toBe('pending')
  rig.code = undefined
  expect(await rig.after(9)).toHaveLength(1)
  expect(await rig.after(1)).toEqual([])
})

test('a test that could check only the login says so once, and is not a failure', async () => {
  const rig = open()
  rig.limitation = 'Only the login was tested.'
  for (const minutes of [0, 24 * 60]) expect(await rig.after(minutes)).toEqual([])
  expect([rig.logins, rig.notes]).toEqual([2, ['pve2: Only the login was tested.']])
})

test('a host that cannot be reached by SSH is reported after the second test', async () => {
  const rig = open()
  rig.code = 'unreachable'
  expect(await rig.after(0)).toEqual([])
  expect(await rig.after(10)).toHaveLength(1)
})

test('a host that is not one of its cluster’s nodes needs its own SSH settings', () => {
  const { state } = open().site
  const main = state.powerSites.main!
  const onlyPve1 = { ...state, powerSites: { main: { ...main, nodes: main.nodes.slice(0, 1) } } }
  const risks = listPlanRisks(onlyPve1, state.policy.ups!).filter(({ code }) => code === 'no-way-down')
  expect(risks.flatMap(({ subjects }) => subjects)).toEqual(['pve3'])
})

import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { POLICY } from '../../../test/faces/situation.ts'
import { applyChanges } from '../../../test/support/core/apply-changes.ts'
import { decide } from '../decide.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'

const at = (monoMs: number) => ({ wallMs: 1_000_000 + monoMs, bootId: 'boot', monoMs })
const policy = { ...POLICY, references: [{ name: 'gateway', address: '192.0.2.254', channels: ['icmp'] }] }

/**
 * Runs one round with the given probe result for the gateway, and returns what is reported and whether a cycle is
 * blocked.
 */
function roundWith(says: Evidence['says'], detail: string) {
  const now = at(1_000)
  const state = initialState(EMPTY_SNAPSHOT, policy, at(0))
  const times = { sentAt: at(500), receivedAt: at(900) }
  const answer: Evidence = {
    host: 'reference:gateway',
    vantage: 'here',
    channel: 'icmp',
    round: 1,
    says,
    proves: 'none',
    ...times,
    detail,
  }
  const decision = decide(state, { kind: 'round', round: 1, evidence: [answer] }, now)
  const { referencesAnswer } = applyChanges(state, decision.changes).liveRound.now ?? {}
  return { events: decision.events.map(({ code }) => code), referencesAnswer }
}

test('reference targets that cannot be probed report only the broken probe, not self-isolation', () => {
  const seen = roundWith('probe-broken', 'neither fping nor ping is installed')
  expect(seen).toEqual({ events: ['probe-broken'], referencesAnswer: false })
})

test('the watchdog reports self-isolation when its reference targets do not respond', () => {
  expect(roundWith('silence', 'no reply in 1s')).toEqual({ events: ['self-isolated'], referencesAnswer: false })
})

test('each probe result counts only for its own host, in any order and with any results missing', async () => {
  const hosts = policy.hosts.map(({ name }) => name)
  const answer = fc.record({
    host: fc.constantFrom(...hosts, 'reference:gateway', 'removed'),
    channel: fc.constantFrom('icmp', 'https'),
    says: fc.constantFrom('life', 'silence', 'probe-broken'),
    detail: fc.string(),
  })
  const common = { vantage: 'here', round: 1, proves: 'kernel', sentAt: at(500), receivedAt: at(900) } as const
  await fc.assert(
    fc.property(fc.array(answer), (answers) => {
      const evidence = answers.map((each) => ({ ...common, ...each }))
      const input = { kind: 'round', round: 1, evidence } as const
      const { liveHosts } = decide(initialState(EMPTY_SNAPSHOT, policy, at(0)), input, at(1_000)).state
      expect(Object.keys(liveHosts)).toEqual(hosts)
      for (const name of hosts) {
        const own = evidence.filter(({ host }) => host === name)
        expect(liveHosts[name]?.latest).toEqual(Object.fromEntries(own.map((each) => [each.channel, each])))
      }
    }),
    { seed: 1 },
  )
})

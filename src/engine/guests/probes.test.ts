import { expect, test } from 'vitest'
import type { ProbeOutcome } from '../../core/state/features/evidence.ts'
import type { State } from '../../core/state/types.ts'
import type { ProbeDriver, ProbeTarget } from '../../ports/probe.ts'
import { GuestProbes } from './probes.ts'

const OUTCOMES: Record<string, ProbeOutcome> = { old: 'silence', new: 'life', docker: 'life', v6: 'probe-broken' }
const round = async (targets: ProbeTarget[]) => targets.map(({ id, address }) => ({ id, outcome: OUTCOMES[address] }))
const icmp = { schema: { parse: () => ({}) }, create: async () => ({ round }) } as unknown as ProbeDriver

function probe(name: string, addresses: string[], known: string[], verdict = 'unknown') {
  const state = () => ({ liveHosts: { web: { verdict } } }) as unknown as State
  const probes = new GuestProbes({
    icmp,
    state,
    hosts: () => [{ name: 'web', address: 'listed' }],
    ownAddresses: () => ['docker'],
  })
  return probes.probe({ name, addresses }, known, new AbortController().signal)
}

test('a guest is pinged at its current and former addresses, but not at those of the watchdog', async () => {
  expect(await probe('db', ['new', 'docker', 'v6'], ['old'])).toEqual({ responded: ['new'], unresponsive: ['old'] })
})

test.each([
  ['up', ['listed'], []],
  ['wedged', ['listed'], []],
  ['unknown', [], []],
  ['down', [], ['listed']],
])(
  'a guest that is listed under hosts, by name or address, has the verdict %s of that entry',
  async (verdict, responded, unresponsive) => {
    expect(await probe('Web', ['new'], [], verdict)).toEqual({ responded, unresponsive })
    expect(await probe('other', [], ['listed'], verdict)).toEqual({ responded, unresponsive })
  },
)

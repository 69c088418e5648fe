import { expect, onTestFinished, test } from 'vitest'
import type { LivenessLevel } from '../../core/state/features/evidence.ts'
import { AddressBook, installAddressBook, type Remembered } from '../../io/dns/address-book.ts'
import type { Probe } from '../../ports/probe.ts'
import { withAddressDoubts } from './address-doubts.ts'

const OFFERED = '203.0.113.9'

/** Returns a function that probes pve1 once. Its argument says what each address proves; others do not reply. */
function open(doubts: Partial<Remembered>) {
  const clock = { pace: 1, now: () => ({ wallMs: 0 }), sleep: async () => {} }
  const stored = [['pve1', { addresses: ['192.0.2.1'], atMs: 0, ...doubts }]] as const
  onTestFinished(installAddressBook(new AddressBook({ clock, stored })))
  return (replies: Record<string, LivenessLevel>) => {
    const round: Probe['round'] = async (targets) =>
      targets.map(({ id, address }) => {
        const proves = replies[address] ?? 'none'
        return { id, outcome: proves === 'none' ? 'silence' : 'life', proves, durationMs: 0, detail: '' }
      })
    const probe = withAddressDoubts({ kind: 'tcp', round, close: async () => {} })
    return probe.round([{ id: 'pve1/tcp', address: 'pve1', settings: {} }], 1_000, new AbortController().signal)
  }
}

test('a reply from an offered address makes a missing reply inconclusive, and does not count as life', async () => {
  const probe = open({ offered: [OFFERED] })
  const inconclusive = [{ id: 'pve1/tcp', outcome: 'probe-broken', detail: expect.stringContaining(OFFERED) }]
  expect(await probe({ [OFFERED]: 'kernel' })).toMatchObject(inconclusive)
  expect(await probe({ pve1: 'kernel', [OFFERED]: 'userland' })).toMatchObject(inconclusive)
  expect(await probe({ pve1: 'kernel', [OFFERED]: 'kernel' })).toMatchObject([{ outcome: 'life' }])
  expect(await probe({ pve1: 'userland' })).toMatchObject([{ outcome: 'life' }])
  expect(await probe({})).toMatchObject([{ outcome: 'silence' }])
})

test('a missing reply from an unconfirmed address counts only after that address has replied once', async () => {
  const probe = open({ isUnconfirmed: true })
  expect(await probe({})).toMatchObject([{ outcome: 'probe-broken' }])
  expect(await probe({ pve1: 'kernel' })).toMatchObject([{ outcome: 'life' }])
  expect(await probe({})).toMatchObject([{ outcome: 'silence' }])
})

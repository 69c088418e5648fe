import { expect, test } from 'vitest'
import { POLICY } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import type { Evidence } from '../state/features/evidence.ts'
import { EMPTY_SNAPSHOT, getClusterFeeds, getRoundState, initialState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { PeerReports, State } from '../state/types.ts'
import { HOUR_MS } from '../time.ts'
import { isLostBesideCarrier, isRoutingInDoubt } from './own-network.ts'

const at = (monoMs: number) => ({ wallMs: 1_000_000 + monoMs, bootId: 'boot', monoMs })
const NOW_MS = HOUR_MS
const MAX_REPORT_AGE_MS = 2 * Math.max(POLICY.intervalMs, POLICY.deviceCheckMs)
const HOST = POLICY.hosts[1] as HostPolicy

type Situation = {
  readonly carrier: string | undefined
  readonly subnets: readonly string[]
  readonly report: PeerReports | undefined
  readonly lastReplyMs: number
}

const REPORT: PeerReports = { at: at(NOW_MS), quorate: true, seenBy: [] }
/** pve1 has failed with the reference targets. pve2 is in the watchdog's subnet, and its peers have lost it too. */
const CONFIRMED: Situation = { carrier: 'pve1', subnets: ['192.168.1.50/24'], report: REPORT, lastReplyMs: 1_000 }

function isLost({ carrier, subnets, report, lastReplyMs }: Situation): boolean {
  const repliedAt = at(lastReplyMs)
  const reply: Evidence = {
    host: HOST.name,
    vantage: 'here',
    channel: 'icmp',
    round: 1,
    says: 'life',
    proves: 'kernel',
    sentAt: repliedAt,
    receivedAt: repliedAt,
    detail: '',
  }
  const initial = initialState(EMPTY_SNAPSHOT, POLICY, repliedAt)
  const before = decide(initial, { kind: 'round', round: 1, evidence: [reply] }, repliedAt).state
  const peers = { [HOST.cluster]: { words: report && { [HOST.name]: report } } }
  const state = {
    ...before,
    liveRound: { now: { ...getRoundState(before), failedReferenceCarrier: carrier } },
    dependencies: { site: { key: 'site', services: [], subnets, hostAddresses: {} } },
    feeds: { feeds: { ...getClusterFeeds(before), peers } },
  } as State
  return isLostBesideCarrier(state, HOST, at(NOW_MS))
}

test('a host in the watchdog’s subnet is lost beside the carrier of the references if its peers confirm that', () => {
  expect(isLost(CONFIRMED)).toBe(true)
})

test.each<[string, Partial<Situation>]>([
  ['no carrier has failed', { carrier: undefined }],
  ['its subnet is unknown', { subnets: [] }],
  ['it is behind the gateway', { subnets: ['192.168.2.50/24'] }],
  ['no peer has reported on it', { report: undefined }],
  ['a peer still sees it', { report: { ...REPORT, seenBy: ['pve3'] } }],
  ['its peers have no quorum', { report: { ...REPORT, quorate: false } }],
  ['the report has no time', { report: { ...REPORT, at: undefined } }],
  ['the report is stale', { report: { ...REPORT, at: at(NOW_MS - MAX_REPORT_AGE_MS - 1) } }],
  ['the report came within a round of its last reply', { lastReplyMs: NOW_MS - POLICY.intervalMs }],
])('a host is not lost beside the carrier of the references if %s', (_title, change) => {
  expect(isLost({ ...CONFIRMED, ...change })).toBe(false)
})

test.each([
  ['its link-local address is silent', 'fe80::1', 'router', 'silence', [], true],
  ['its global address is silent', '2001:db8::1', 'router', 'silence', [], true],
  ['it is a guest whose global address replies', '2001:db8::1', 'router', 'life', [{ host: 'pve1' }], false],
  ['it is a guest and only a link-local switch replies', 'fe80::9', 'switch', 'life', [{ host: 'pve1' }], true],
])('a link-local gateway is judged by its own replies if %s', (_title, address, mac, says, providers, isInDoubt) => {
  const services = [
    { kind: 'gateway', name: 'fe80::1', addresses: ['fe80::1'], macs: ['router'], providers },
    { kind: 'reference', name: 'target', addresses: [address], macs: [mac], providers: [] },
  ]
  const site = { key: 'site', services, subnets: ['2001:db8::50/64'], hostAddresses: {} }
  const state = { ...initialState(EMPTY_SNAPSHOT, POLICY, at(0)), dependencies: { site } } as State
  expect(isRoutingInDoubt(state, new Map([['reference:target', [{ says } as Evidence]]]))).toBe(isInDoubt)
})

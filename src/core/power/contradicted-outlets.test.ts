import { expect, test } from 'vitest'
import { MINUTE, NOON, SECOND } from '../../../test/faces/clock.ts'
import { healthySiteState, hostNow, POLICY } from '../../../test/faces/situation.ts'
import { Draft } from '../state/draft.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { ClusterPeerStatus, HostRecord, LiveHostState } from '../state/types.ts'
import { addMs } from '../time.ts'
import { detectContradictedOutlets } from './contradicted-outlets.ts'
import { observeDevice } from './outlets.ts'

const at = (minute: number) => addMs(NOON, minute * MINUTE)

/** The draw of an outlet in each minute. It is undefined if the outlet cannot be read. */
type Meter = (minute: number) => number | undefined

// pve2 replies for the last time just after minute 10. After a reboot, it replies again just before minute 14.
const [LAST_REPLY, RETURN] = [10.2, 13.8]
const isBooting = (minute: number) => minute > LAST_REPLY && minute < RETURN
const flat: Meter = () => 60
const rebooting: Meter = (minute) => (isBooting(minute) ? 110 : 60)
const shuttingDown: Meter = (minute) => (minute > LAST_REPLY ? 4 : 60)
const noisy =
  (meter: Meter): Meter =>
  (minute) =>
    (meter(minute) ?? 0) + (minute % 3) / 2
const slow =
  (meter: Meter, phase: number): Meter =>
  (minute) =>
    meter(minute - ((minute + 5 - phase) % 5))

type Night = {
  /** The meters by `DEVICE/OUTLET`. pve2 is configured for `strip/1`, and pve3 for `strip/2`. */
  readonly meters: Readonly<Record<string, Meter>>
  readonly isShutdown?: true
  readonly hasKeptRunning?: true
  /** The outlets of some hosts, in place of the usual ones. */
  readonly outlets?: Readonly<Record<string, readonly string[]>>
  readonly records?: Readonly<Record<string, Partial<HostRecord>>>
  readonly pve3?: Partial<LiveHostState>
  /** The minute at which the owner clears the warnings. */
  readonly clearsAt?: number
}

function toRef(key: string) {
  const [device = '', outlet = ''] = key.split('/')
  return { device, outlet }
}

function buildPolicy({ outlets = {} }: Night) {
  const device = (name: string, driver: string) => ({ name, driver, slowestCommandMs: SECOND, outlets: [] })
  const hosts = POLICY.hosts.map((host) => {
    const keys = outlets[host.name]
    return keys === undefined ? host : { ...host, levels: [keys.map(toRef)] }
  })
  return { ...POLICY, hosts, devices: [...POLICY.devices, device('plug', 'home-assistant'), device('bmc', 'redfish')] }
}

function recordPve2(draft: Draft, { isShutdown, hasKeptRunning }: Night, minute: number): void {
  const silentAfter = at(LAST_REPLY)
  if (isShutdown) draft.updateHostRecord('pve2', { stop: { kind: 'shut-down', by: 'owner', at: silentAfter } })
  if (isShutdown || minute < RETURN)
    return draft.put('liveHosts', 'pve2', { ...hostNow('pve2', 'down', 3), silentAfter })
  draft.put('liveHosts', 'pve2', { ...hostNow('pve2', 'up'), silentAfter, healthySince: at(RETURN) })
  const boots = { pve2: { at: at(hasKeptRunning ? -600 : 13), readAt: at(minute) } }
  const peers = { home: { boots } as Partial<ClusterPeerStatus> as ClusterPeerStatus }
  draft.put('feeds', 'feeds', { ...getClusterFeeds(draft.state), key: 'feeds', peers })
}

function pollMeters(draft: Draft, { meters }: Night, minute: number): void {
  const outlets = Object.entries(meters).map(([key, meter]) => ({ ...toRef(key), watts: meter(minute) }))
  for (const [device, own] of Map.groupBy(outlets, ({ device }) => device)) {
    if (own.some(({ watts }) => watts === undefined)) continue
    const readings = own.map(({ outlet, watts }) => [outlet, { state: 'on', watts, at: draft.now }])
    observeDevice(draft, { kind: 'device-read', device, readings: Object.fromEntries(readings) })
  }
}

function listSuspects(night: Night): string[] {
  let state = healthySiteState({ policy: buildPolicy(night), liveDevices: {} })
  for (let minute = 0; minute < 22; minute += 1) {
    const draft = new Draft(state, at(minute))
    for (const [host, record] of Object.entries(night.records ?? {})) draft.updateHostRecord(host, record)
    draft.put('liveHosts', 'pve3', { ...hostNow('pve3', 'up'), ...night.pve3 })
    if (minute > LAST_REPLY) recordPve2(draft, night, minute)
    if (minute === night.clearsAt)
      for (const host of ['pve2', 'pve3']) draft.updateHostRecord(host, { mappingSuspect: undefined })
    pollMeters(draft, night, minute)
    detectContradictedOutlets(draft, state)
    state = draft.state
  }
  return Object.values(state.hosts)
    .flatMap(({ host, mappingSuspect }) => (mappingSuspect === undefined ? [] : host))
    .toSorted()
}

const SWAPPED = { 'strip/1': noisy(flat), 'strip/2': noisy(rebooting) }
const SWAPPED_AND_OFF = { 'strip/1': noisy(flat), 'strip/2': noisy(shuttingDown) }
const ON_PLUG = { pve2: ['plug/'] }
const withOther = (meter: Meter) => ({ meters: { ...SWAPPED, 'strip/2': noisy(meter) } })

test.each<[string, Night]>([
  ['its reboot shows on the outlet of another host', { meters: SWAPPED }],
  ['its shutdown does', { meters: SWAPPED_AND_OFF, isShutdown: true }],
  ['the strip rounds its readings', { meters: { 'strip/1': flat, 'strip/2': rebooting } }],
  ['each host has its own plug', { meters: { 'plug/': noisy(flat), 'strip/2': rebooting }, outlets: ON_PLUG }],
  ['its guests take some minutes to start', withOther((minute) => (minute > LAST_REPLY && minute < 17 ? 110 : 60))],
])('both outlets are suspect if a node’s own meter stays flat, and %s', (_title, night) => {
  expect(listSuspects(night)).toEqual(['pve2', 'pve3'])
})

test('only the node itself is suspect if its reboot shows on an outlet without a host', () => {
  expect(listSuspects({ meters: { 'strip/1': noisy(flat), 'strip/3': noisy(rebooting) } })).toEqual(['pve2'])
})

test.each<[string, Night]>([
  ['its own meter follows too', { meters: { ...SWAPPED, 'strip/1': noisy(rebooting) } }],
  ['its own meter moves a little', { meters: { ...SWAPPED, 'strip/1': noisy((minute) => (minute === 12 ? 67 : 60)) } }],
  [
    'a large load on its outlet hides its share',
    { meters: { ...SWAPPED, 'strip/1': noisy((minute) => (isBooting(minute) ? 420 : 400)) } },
  ],
  ['no meter follows', withOther(flat)],
  ['the other draw rises for a single reading', withOther((minute) => (minute === 12 ? 110 : 60))],
  ['the other draw pauses in the silence', withOther((minute) => (minute === 12 ? 60 : rebooting(minute)))],
  ['the other draw does not fall again', withOther((minute) => (minute > LAST_REPLY ? 110 : 60))],
  ['the other draw rose before', withOther((minute) => (minute === 7 ? 110 : rebooting(minute)))],
  [
    'a screen wakes up for the reboot',
    { meters: { ...SWAPPED, 'strip/2': (minute) => (isBooting(minute) ? 25 : 0.4) } },
  ],
  ['its own plug is slow', { meters: { 'plug/': slow(noisy(rebooting), 0), 'strip/2': rebooting }, outlets: ON_PLUG }],
  [
    'its hub was prompt, and then serves a cached reading',
    { meters: { 'plug/': (minute) => noisy(flat)(Math.min(minute, 9)), 'strip/2': rebooting }, outlets: ON_PLUG },
  ],
  ['its meter is stuck on a strip whose other meters vary', { meters: { ...SWAPPED, 'strip/1': flat } }],
  [
    'a slow strip measures its outlets at different times',
    { meters: { 'strip/1': slow(rebooting, 0), 'strip/2': slow(rebooting, 1) } },
  ],
  [
    'its plug misses a poll',
    {
      meters: { 'plug/': (minute) => (minute === 12 ? undefined : noisy(flat)(minute)), 'strip/2': rebooting },
      outlets: ON_PLUG,
    },
  ],
  ['only its network has failed', { meters: SWAPPED, hasKeptRunning: true }],
  ['another node reboots with it', { meters: SWAPPED, pve3: { silentAfter: at(10) } }],
  ['it shares its outlet with another host', { meters: SWAPPED, outlets: { pve1: ['strip/1'] } }],
  ['its second cord carries the load', { meters: SWAPPED, outlets: { pve2: ['strip/1', 'strip/2'], pve3: [] } }],
  [
    'its BMC averages the draw',
    { meters: { 'bmc/': noisy(flat), 'strip/3': noisy(rebooting) }, outlets: { pve2: ['bmc/'] } },
  ],
  ['its outlet is verified', { meters: SWAPPED, records: { pve2: { provenOutlets: ['strip/1'] } } }],
  ['its outlet has passed a load test', { meters: SWAPPED, records: { pve2: { loadTestedMapping: 'pve2@1' } } }],
  ['the other outlet is verified', { meters: SWAPPED, records: { pve3: { provenOutlets: ['strip/2'] } } }],
  ['the owner has cleared the warning', { meters: SWAPPED, clearsAt: 15 }],
  [
    'its shutdown stalls, and another node is off too',
    { meters: SWAPPED_AND_OFF, isShutdown: true, pve3: hostNow('pve3', 'down', 3) },
  ],
  [
    'its shutdown stalls, and a machine that is no host is turned off',
    { meters: { 'strip/1': noisy(flat), 'strip/3': noisy(shuttingDown) }, isShutdown: true },
  ],
  [
    'its shutdown stalls, and another node stops its guests',
    { ...withOther((minute) => (minute > LAST_REPLY ? 30 : 60)), isShutdown: true },
  ],
  [
    'its meter shows its shutdown five minutes late',
    { meters: { 'strip/1': slow(shuttingDown, 0), 'strip/2': shuttingDown }, isShutdown: true },
  ],
])('no outlet is suspect after a node’s silence if %s', (_title, night) => {
  expect(listSuspects(night)).toEqual([])
})

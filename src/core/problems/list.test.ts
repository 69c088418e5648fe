import { expect, test } from 'vitest'
import { ago, ahead, HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { healthySiteState, hostNow, powerCyclingState } from '../../../test/faces/situation.ts'
import { onBattery } from '../../../test/faces/ups-situation.ts'
import type { AlertSeverity, Incident, Labels } from '../alert-catalog/types.ts'
import { computeFingerprint } from '../alerts/fingerprint.ts'
import type { RebootVerdict } from '../reboots/types.ts'
import type { PowerRequest } from '../state/features/power.ts'
import { getHostRecord } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { toProblemAlert } from './grouping/alerts.ts'
import { listProblems } from './list.ts'
import { toProblem } from './wording/problem.ts'
import { buildResolutionSummary } from './wording/resolution.ts'

let lastId = 0
function firing(
  alertname: string,
  about: Labels,
  more: Partial<Incident> = {},
  severity: AlertSeverity = 'critical',
): Incident {
  const labels = { alertname, cluster: 'home', ...about }
  lastId += 1
  return {
    ...{ id: lastId, fingerprint: computeFingerprint(labels), source: 'own', status: 'firing', severity, labels },
    ...{ annotations: { summary: alertname }, startsMs: NOON.wallMs, updatedMs: NOON.wallMs, told: true, ...more },
  }
}

const list = (state: State, ...alerts: Incident[]) => listProblems({ state, now: NOON, clusters: [] }, alerts)
const outline = (state: State, ...alerts: Incident[]) =>
  list(state, ...alerts).map(({ title, consequences }) => [title, ...consequences.map(({ sentence }) => sentence)])

function withDown(hosts: readonly string[], over: Partial<State> = {}): State {
  const state = healthySiteState(over)
  const down = hosts.map((host) => [host, hostNow(host, 'down', 3)])
  return { ...state, liveHosts: { ...state.liveHosts, ...Object.fromEntries(down) } }
}

test('a healthy site has no problems', () => {
  expect(list(healthySiteState())).toEqual([])
})

test('a dead host explains its power cycle, its offline node, its storage and what it inhibits', () => {
  const down = firing('ProxmoxHostDown', { host: 'pve2' })
  const muted = { by: 'inhibition', id: down.id, sinceMs: 0 } as const
  const alerts = [
    firing('PveStorageInactive', { node: 'pve2', storage: 'local' }),
    firing('ExporterDown', { instance: 'pve2:9100' }, { source: 'alertmanager', muted }),
    firing('PveNodeOffline', { node: 'pve2' }),
    firing('ProxmoxPowerCycle', { host: 'pve2' }),
    down,
  ]
  expect(outline(powerCyclingState(), ...alerts)).toEqual([
    ['pve2 is down', 'PveStorageInactive', 'PveNodeOffline', 'ExporterDown'],
  ])
  expect(list(powerCyclingState(), ...alerts)).toMatchObject([
    { doing: 'Power-cycling it (2 of 5)', due: { what: 'back', atMs: ahead(10 * MINUTE).wallMs }, needsPerson: false },
  ])
})

test('an alert without a row, about another host, from elsewhere or much older is a problem of its own', () => {
  const alerts = [
    firing('PveTimeSkew', { node: 'pve2' }),
    firing('PveViewStale', { node: 'pve1' }),
    firing('PveHaFence', { node: 'pve2' }, { source: 'alertmanager' }),
    firing('PveGuestNotStarted', { node: 'pve2' }, { startsMs: ago(HOUR).wallMs }),
  ]
  expect(list(powerCyclingState(), ...alerts).filter(({ kind }) => kind === 'alert')).toHaveLength(4)
})

test('a power failure explains only what began after mains failed, except for its own alerts', () => {
  const state = onBattery(healthySiteState())
  const startedAgo = (minutes: number) => ({ startsMs: ago(minutes * MINUTE).wallMs })
  const kindsWith = (name: string, minutes: number) =>
    list(state, firing(name, { node: 'pve2' }, startedAgo(minutes))).map(({ kind }) => kind)
  for (const name of ['PveBackupFailed', 'PveGuestNotStarted']) {
    expect(kindsWith(name, 7)).toEqual(['power', 'alert'])
    expect(kindsWith(name, 5)).toEqual(['power'])
  }
  expect(kindsWith('UpsLowBattery', 7)).toEqual(['power'])
})

test('a dead host explains what was noticed just before it, but not a backup that had already failed', () => {
  const state = powerCyclingState()
  const early = { startsMs: (list(state)[0]?.sinceMs ?? 0) - MINUTE }
  const alerts = ['PveViewStale', 'PveBackupFailed'].map((name) => firing(name, { node: 'pve2' }, early))
  expect(outline(state, ...alerts).toSorted()).toEqual([['PveBackupFailed'], ['pve2 is down', 'PveViewStale']])
})

test('an alert explains another about the same node, whichever began first', () => {
  const degraded = firing('PveZfsPoolDegraded', { node: 'pve1', pool: 'tank' }, { startsMs: ago(MINUTE).wallMs })
  const elsewhere = firing('PveZfsErrors', { node: 'pve2', pool: 'tank' }, {}, 'warning')
  expect(
    outline(healthySiteState(), degraded, elsewhere, firing('PveDiskFailing', { node: 'pve1', disk: 'sda' })),
  ).toEqual([['PveDiskFailing', 'PveZfsPoolDegraded'], ['PveZfsErrors']])
})

test('acknowledging a warning does not cover a critical consequence', () => {
  const about = { node: 'pve1', storage: 'local' }
  const full = firing('PveStorageFull', about, { acknowledged: { by: 'anna', atMs: 0, comment: '' } }, 'warning')
  const frozen = firing('PveGuestFrozen', about)
  expect(list(healthySiteState(), full, frozen)).toMatchObject([
    { severity: 'critical', alerts: [frozen.id, full.id], acknowledgedBy: undefined },
  ])
})

test('hosts that fail together in a storm are one problem', () => {
  const state = withDown(['pve1', 'pve2', 'pve3'])
  const now = { ...state.liveRound.now, storms: { home: ago(3 * MINUTE) } } as NonNullable<State['liveRound']['now']>
  expect(list({ ...state, liveRound: { now } })).toMatchObject([
    { title: 'pve1, pve2 and pve3 are down', needsPerson: true },
  ])
})

const MAINTENANCE: PowerRequest = {
  ...{ id: 'claim-1', revision: 1, target: 'pve4', purpose: 'maintenance', by: 'anna', reason: 'new disks' },
  ...{ goal: 'hands-off', blocks: [], until: { at: ahead(HOUR) }, madeAt: ago(MINUTE) },
}

test('a host in maintenance is planned work with an expected end, until something unexpected happens', () => {
  const state = withDown(['pve4'], { requests: { 'claim-1': MAINTENANCE } })
  expect(list(state, firing('PveVotesMissing', {}, {}, 'warning'))).toMatchObject([
    { title: 'pve4 is in maintenance', planned: true, severity: 'info', needsPerson: false, due: { what: 'ends' } },
  ])
  expect(list(state, firing('PveQuorumLost', {}))).toMatchObject([
    { title: 'PveQuorumLost', planned: false, severity: 'critical' },
  ])
})

test('a clean reboot is planned work until the host should be back', () => {
  const rebooted = (agoMs: number) => {
    const peers = { home: { cleanStops: { pve1: { kind: 'rebooting', at: ago(agoMs) } }, inMaintenance: [] } }
    return withDown(['pve1'], {
      feeds: { feeds: { key: 'feeds', peers, peersConfigured: [] } } as unknown as State['feeds'],
    })
  }
  expect(list(rebooted(3 * MINUTE))).toMatchObject([{ title: 'pve1 is rebooting', planned: true }])
  expect(list(rebooted(HOUR))).toMatchObject([{ title: 'pve1 is down', severity: 'critical' }])
})

test('the summary of an outage gives the cause that why has found for its reboot, and not for an earlier one', () => {
  const cause = {
    id: 'host/pve1',
    kind: 'host',
    host: 'pve1',
    severity: 'critical',
    planned: false,
    title: '',
  } as const
  const record = {
    key: 1,
    cause: { ...cause, sinceMs: ago(14 * MINUTE).wallMs },
    members: [],
    guests: [],
    channels: {},
  }
  const verdict = { cause: 'own-cycle', before: 'panic', confidence: 'certain' } as RebootVerdict
  const ending = (at = ago(MINUTE)) =>
    buildResolutionSummary(
      { state: healthySiteState(), now: NOON, clusters: [], lastReboot: () => ({ at, verdict }) },
      record,
      [],
    )
  expect(ending().title).toBe('pve1 is back after 14 min')
  expect(ending().lines).toContain('Likely cause: Its kernel panicked. For details, run `proxmox-watchdog why pve1`.')
  expect(ending(ago(HOUR)).lines.join()).not.toContain('panicked')
})

test('a dead node explains a Ceph warning only if it is part of Ceph', () => {
  const cephStorages = [
    { cluster: 'home', name: 'rbd', spareCount: 1, providers: [{ host: 'pve1', knownBy: 'name' }] },
  ] as const
  const dependencies = { site: { key: 'site', services: [], subnets: [], hostAddresses: {}, cephStorages } } as const
  const count = (host: string) => list(withDown([host], { dependencies }), firing('PveCephWarning', {})).length
  expect([count('pve1'), count('pve2')]).toEqual([1, 2])
})

test('a host that started early and then hung is not called starting', () => {
  const state = withDown(['pve2'])
  const title = (lastUserlandLifeAt = ago(HOUR)) => {
    const hosts = { pve2: { ...getHostRecord(state, 'pve2'), bootGraceUntil: ahead(MINUTE) } }
    const liveHosts = { ...state.liveHosts, pve2: { ...hostNow('pve2', 'down', 3), lastUserlandLifeAt } }
    return list({ ...state, hosts, liveHosts })[0]?.title
  }
  expect([title(), title(ago(MINUTE))]).toEqual(['pve2 is starting', 'pve2 started, but has stopped responding'])
})

test.each(['UpsForcedShutdown', 'PowerNodeNotOff', 'PowerFailureTrouble'])(
  'the notice %s is outdated by the return of mains power, unless it came later',
  (name) => {
    const cause = {
      ...({ id: 'power', kind: 'power', planned: true, severity: 'info', title: 'Mains power is back' } as const),
      ...{ sinceMs: NOON.wallMs - 300_000, improvedMs: NOON.wallMs - 60_000 },
    }
    const titleAfter = (agoMs: number) => {
      const alert = toProblemAlert(firing(name, {}, { status: 'notice', startsMs: NOON.wallMs - agoMs }), undefined)
      return toProblem({ cause, members: [{ alert, role: 'worse' }], down: [], nowMs: NOON.wallMs }).title
    }
    expect([titleAfter(120_000), titleAfter(30_000)]).toEqual(['Mains power is back', name])
  },
)

test.each([
  ['pvescheduler', 5, 2],
  ['pvescheduler', 0, 1],
  ['pveproxy', 5, 1],
])('a dead host and a %s that failed %i minutes ago make %i problems', (service, minutes, count) => {
  const alert = firing('PveServiceDown', { node: 'pve2', service }, { startsMs: ago(minutes * MINUTE).wallMs })
  expect(list(withDown(['pve2']), firing('ProxmoxHostDown', { host: 'pve2' }), alert)).toHaveLength(count)
})

test('a notice can be the reason for which a problem rings', () => {
  const site = { state: powerCyclingState(), now: NOON, clusters: [] }
  const notice = firing('OutletMappingSuspect', { host: 'pve2' }, { status: 'notice' })
  const rings = (...notices: Incident[]) => listProblems(site, [], [], notices)[0]?.hasRingReason
  expect([rings(), rings(notice)]).toEqual([false, true])
})

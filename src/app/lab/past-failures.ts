import type { BuiltInAlertName } from '../../core/alert-catalog/names.ts'
import type { Labels } from '../../core/alert-catalog/types.ts'
import { formatDurationText, formatGuestName, formatList } from '../../core/format.ts'
import type { ResolutionSummary } from '../../core/problems/grouping/record.ts'
import type { LossCause } from '../../core/state/features/guest-repairs.ts'
import type { Event } from '../../core/state/types.ts'
import { DAY_MS, MINUTE_MS } from '../../core/time.ts'
import type { ApplicationServer } from '../../lab/servers/application-server.ts'
import type { Cluster, Guest } from '../../lab/world/cluster/types.ts'

/** A made-up failure from before the lab started. The applications in `guests` were down with it, and so was `host`. */
export type PastFailure = {
  readonly startMs: number
  readonly host?: string
  readonly cluster: Cluster
  readonly guests: readonly Guest[]
  readonly labels: Labels & { readonly alertname: BuiltInAlertName }
  readonly summary: string
  readonly events: readonly Event[]
  readonly ending: Pick<ResolutionSummary, 'atMs' | 'title' | 'lines'>
}

/** Each failure is more than a week old, so that neither a decision nor the weekly report looks back to it. */
const FAILURES = [
  { guest: 'nextcloud', daysAgo: 24.6, minutes: 18, build: buildDeadApplication },
  { guest: 'jellyfin', daysAgo: 18.3, minutes: 4, build: buildNodeFailure },
  { guest: 'jellyfin', daysAgo: 13.1, minutes: 47, build: buildDeadApplication },
  { guest: 'immich', daysAgo: 9.4, minutes: 1, build: buildKilledGuest },
]

/** Returns the failures of the lab's last month, oldest first. */
export function listPastFailures(applications: readonly ApplicationServer[], nowMs: number): PastFailure[] {
  return FAILURES.flatMap(({ guest, daysAgo, minutes, build }) => {
    const application = applications.find((each) => each.guest.name === guest)
    const startMs = Math.round(nowMs - daysAgo * DAY_MS)
    return application === undefined ? [] : build(application, startMs, startMs + minutes * MINUTE_MS)
  })
}

export const toGuestKey = (cluster: Cluster, guest: Guest) => `${cluster.name}/${guest.id}`

function buildDeadApplication(
  { cluster, guest, name, port }: ApplicationServer,
  startMs: number,
  endMs: number,
): PastFailure {
  const subject = `${name} (port ${port}) in ${formatGuestName(guest)}`
  const lines = [`The outage had lasted about ${formatDurationText(endMs - startMs)}.`]
  return {
    startMs,
    cluster,
    guests: [guest],
    labels: { alertname: 'PveApplicationMissing', ...toGuestLabels(guest), application: String(port) },
    summary: `${subject} has stopped responding`,
    events: [],
    ending: { atMs: endMs, title: `${subject} is responding again`, lines },
  }
}

function buildKilledGuest({ cluster, guest }: ApplicationServer, startMs: number, endMs: number): PastFailure {
  const name = formatGuestName(guest)
  return {
    startMs,
    cluster,
    guests: [guest],
    labels: { alertname: 'PveGuestOomKilled', ...toGuestLabels(guest) },
    summary: `${name} was killed because memory ran out`,
    events: [buildGuestStart(cluster, guest, 'oom', endMs)],
    ending: { atMs: endMs, title: `${name} is running again`, lines: ['The watchdog has started it.'] },
  }
}

/** A watchdog on the only node cannot power-cycle it, so that node crashes and boots by itself. */
function buildNodeFailure(
  { cluster, guest: { node: host } }: ApplicationServer,
  startMs: number,
  endMs: number,
): PastFailure {
  const guests = cluster.guests.filter(({ node, running }) => node === host && running)
  const outage = { startMs, host, cluster, guests }
  if (!cluster.standalone) {
    return {
      ...outage,
      labels: { alertname: 'ProxmoxHostDown', host },
      summary: `${host} is down`,
      events: buildPowerCycle(host, startMs, endMs),
      ending: { atMs: endMs, title: `${host} is back`, lines: ['The watchdog has power-cycled it.'] },
    }
  }
  const lost = guests.filter(({ onboot }) => !onboot)
  const lines = [`The watchdog has brought back ${formatList(lost.map((guest) => formatGuestName(guest)))}.`]
  return {
    ...outage,
    labels: { alertname: 'PveNodeRebooted', node: host },
    summary: `${host} rebooted unexpectedly`,
    events: lost.map((guest) => buildGuestStart(cluster, guest, 'node-failure', endMs)),
    ending: { atMs: endMs, title: `${host} is back after rebooting unexpectedly`, lines },
  }
}

function buildPowerCycle(host: string, startMs: number, endMs: number): Event[] {
  const steps = [
    [startMs + 75_000, 'host-down', 'critical', `${host} is down: no reply to 3 checks.`],
    [
      startMs + 90_000,
      'outlets-off',
      'info',
      `The outlet of ${host} is confirmed to be off and will stay off for 30 s.`,
    ],
    [startMs + 120_000, 'cycle-done', 'info', `The outlet of ${host} is confirmed to be on.`],
    [endMs, 'host-recovered', 'info', `${host} is responding again after 1 power cycle.`],
  ] as const
  const facts = { basis: ['The lab has made up this outage.'] }
  return steps.map(([atMs, code, severity, sentence]) => ({
    at: toInstant(atMs),
    code,
    severity,
    host,
    sentence,
    facts: code === 'outlets-off' ? facts : undefined,
  }))
}

function buildGuestStart(cluster: Cluster, guest: Guest, loss: LossCause, atMs: number): Event {
  return {
    code: 'guest-started',
    severity: 'info',
    at: toInstant(atMs),
    facts: { guest: toGuestKey(cluster, guest), guestHost: guest.node, loss },
    sentence: `The watchdog has started ${formatGuestName(guest)}.`,
  }
}

const toGuestLabels = ({ id, vmid }: Guest) => ({ guest: id, vmid: String(vmid) })
const toInstant = (wallMs: number) => ({ wallMs, monoMs: wallMs, bootId: 'before-the-lab' })

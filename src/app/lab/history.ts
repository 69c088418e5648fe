import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { toProblemAlert } from '../../core/problems/grouping/alerts.ts'
import { alertToCause } from '../../core/problems/grouping/causes.ts'
import { failure, type Result } from '../../core/result.ts'
import { type ApplicationPeriod, EMPTY_APPLICATION_RECORD } from '../../core/state/features/applications.ts'
import type { Change } from '../../core/state/types.ts'
import { DAY_MS, type Instant, MINUTE_MS } from '../../core/time.ts'
import { savePastRecord } from '../../engine/alerting/problems/records.ts'
import { ARCHIVE_RETENTION_DAYS, ARCHIVE_RETENTION_MS, createEmptyDay } from '../../engine/host-archive.ts'
import type { ApplicationServer } from '../../lab/servers/application-server.ts'
import type { Lab } from '../../lab/servers/index.ts'
import { LAB_UPTIME_MS } from '../../lab/world/cluster/home-cluster.ts'
import type { AlertRows } from '../../ports/alert-store.ts'
import type { HostDay } from '../../ports/host-archive.ts'
import { openStore } from '../../store/open.ts'
import { listPastFailures, type PastFailure, toGuestKey } from './past-failures.ts'

const PLANNED_REBOOT_MS = 3 * MINUTE_MS

/** Stores what a watchdog would have recorded in the lab's last month. It adds nothing to a state that exists. */
export function seedHistory(lab: Lab, directory: string, now: Instant): Result<unknown> {
  const opened = openStore({ directory, retentionMs: ARCHIVE_RETENTION_MS, now: () => now })
  if (!opened.ok) return opened
  const { store, found } = opened
  try {
    if (!found.created) return failure('not-empty', `${directory} already has a state.`)
    const nowMs = Math.floor(now.wallMs)
    const failures = listPastFailures(lab.applications(), nowMs)
    const hostDays = lab.world.hosts.flatMap(({ name }) => listHostDays(name, failures, nowMs))
    store.hostDays.save(hostDays, 0)
    const saved = store.alerts.transact((rows) => {
      for (const each of failures) saveProblem(rows, each)
    })
    if (!saved.ok) return saved
    return store.commit(
      lab.applications().map((application) => toFoundApplication(application, failures, nowMs)),
      failures.flatMap(({ events }) => events),
    )
  } finally {
    store.close()
  }
}

function listHostDays(host: string, failures: readonly PastFailure[], nowMs: number): HostDay[] {
  const toDay = (wallMs: number) => Math.floor(wallMs / DAY_MS)
  const upSinceMs = nowMs - LAB_UPTIME_MS
  return Array.from({ length: ARCHIVE_RETENTION_DAYS }, (_, daysAgo) => {
    const day = toDay(nowMs) - daysAgo
    const outage = failures.find((each) => each.host === host && toDay(each.startMs) === day)
    const downMs = outage === undefined ? 0 : outage.ending.atMs - outage.startMs
    const plannedMs = day === toDay(upSinceMs) ? PLANNED_REBOOT_MS : 0
    const lastSeenMs = Math.min(nowMs, (day + 1) * DAY_MS)
    const upMs = lastSeenMs - day * DAY_MS - downMs - plannedMs
    return { ...createEmptyDay(host, day), upMs, downMs, plannedMs, lastSeenMs, upSinceMs }
  })
}

function toFoundApplication(server: ApplicationServer, failures: readonly PastFailure[], nowMs: number): Change {
  const { cluster, guest, name, address, port } = server
  const application = {
    id: String(port),
    protocol: 'http',
    port,
    path: '/',
    name,
    origin: 'found',
    choice: 'undecided',
  } as const
  const periods: ApplicationPeriod[] = [{ state: 'up', sinceMs: nowMs - ARCHIVE_RETENTION_MS }]
  for (const { startMs, ending } of failures.filter(({ guests }) => guests.includes(guest)))
    periods.push({ state: 'down', sinceMs: startMs }, { state: 'up', sinceMs: ending.atMs })
  periods.push({ state: 'unwatched', sinceMs: nowMs })
  return {
    collection: 'guestApplications',
    key: toGuestKey(cluster, guest),
    value: {
      ...EMPTY_APPLICATION_RECORD,
      applications: [application],
      address,
      history: { [application.id]: periods },
    },
  }
}

function saveProblem(rows: AlertRows, past: PastFailure): void {
  const { startMs, host, cluster, guests, summary, ending } = past
  const severity = host === undefined ? 'warning' : 'critical'
  const labels = { ...past.labels, cluster: cluster.name, severity }
  const incident = rows.insertIncident({
    fingerprint: computeFingerprint(labels),
    source: 'own',
    status: 'resolved',
    severity,
    labels,
    annotations: { summary },
    startsMs: startMs,
    endsMs: ending.atMs,
    updatedMs: ending.atMs,
    told: true,
  })
  const cause = alertToCause(toProblemAlert(incident, undefined))
  const returned = host === undefined ? undefined : { back: guests.length, down: 0, backMs: ending.atMs }
  savePastRecord(rows, {
    key: incident.id,
    cause: host === undefined ? cause : { ...cause, id: `host/${host}`, kind: 'host', host, hosts: [host] },
    members: [{ id: incident.id, role: 'cause' }],
    guests: guests.map((guest) => toGuestKey(cluster, guest)),
    ending: { ...ending, overMs: ending.atMs, guests: returned, isClean: true },
    channels: {},
  })
}

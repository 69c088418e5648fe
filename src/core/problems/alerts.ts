import type { AlertRecord } from '../alert-catalog/own-types.ts'
import type { AlertSeverity, Incident } from '../alert-catalog/types.ts'
import { fingerprintOf } from '../alerts/fingerprint.ts'
import { descriptionOf, summaryOf } from '../alerts/incidents/incident.ts'
import { AlertContext } from '../alerts/own/condition.ts'
import { conditionOf } from '../alerts/own/conditions.ts'
import { labelsOf } from '../alerts/own/update.ts'
import { Draft } from '../state/draft.ts'
import { alertsIn } from '../state/rows.ts'
import type { State } from '../state/types.ts'
import { elapsedMs } from '../time.ts'
import { hostsOf } from './subjects.ts'
import { rowOf } from './table.ts'
import type { ProblemAlert, Site } from './types.ts'
import { withoutCluster, withShortGuestNames } from './words.ts'

/** A finding is listed before its alert fires, unless the alert's delay is longer than this (as for the tag alert). */
const MAX_PENDING_MS = 5 * 60_000

/** The approximate time that a recovered host needs to rejoin its cluster and start its guests. */
const REJOIN_MS = 3 * 60_000

/** Shortens the guest names in a built-in alert's text, and omits the cluster name if the site has only one cluster. */
function shortenAlertText(text: string, site: Site | undefined): string {
  const [only, ...others] = site?.clusters ?? []
  return withShortGuestNames(only === undefined || others.length > 0 ? text : withoutCluster(text, only.cluster))
}

export function toProblemAlert(incident: Incident, site: Site | undefined): ProblemAlert {
  const { id, fingerprint, labels, severity, status, startsMs, muted, source } = incident
  const reword = (text: string) => (source === 'own' ? shortenAlertText(text, site) : text)
  return {
    ...{ id, fingerprint, labels, severity, status, startsMs, muted },
    name: source === 'own' ? labels.alertname : undefined,
    summary: reword(summaryOf(incident)),
    description: reword(descriptionOf(incident)),
    acknowledgedBy: incident.acknowledged?.by,
  }
}

/**
 * Returns the alerts whose condition is currently true, oldest first. Alerts that have no incident on this instance are
 * taken from the state. These are findings that have not fired yet and, on a follower, the leader's alerts.
 */
export function currentAlerts(site: Site, firing: readonly Incident[]): readonly ProblemAlert[] {
  const context = new AlertContext(new Draft(site.state, site.now), site.state, false)
  const over = lingeringAlerts(site.state)
  const alerts = new Map<string, ProblemAlert>()
  for (const record of alertsIn(site.state.alerts)) {
    const alert = alertOfRecord(site, context, record)
    if (alert !== undefined && !isTransientAfterRecovery(site, alert)) alerts.set(alert.fingerprint, alert)
  }
  for (const incident of firing) {
    const startsMs = alerts.get(incident.fingerprint)?.startsMs ?? incident.startsMs
    if (!over.has(incident.fingerprint))
      alerts.set(incident.fingerprint, { ...toProblemAlert(incident, site), startsMs })
  }
  return [...alerts.values()].sort((a, b) => a.startsMs - b.startsMs)
}

/** Reports whether a finding is a transient one that is expected just after a host has recovered. */
function isTransientAfterRecovery(site: Site, { isPending, name, labels }: ProblemAlert): boolean {
  if (isPending !== true || rowOf(name)?.by.includes('host') !== true) return false
  return hostsOf(site, labels).some((host) => hasJustReturned(site, host))
}

export function hasJustReturned({ state, now }: Site, host: string): boolean {
  const { outage, backAt } = state.hosts[host] ?? {}
  const seen = state.hostsNow[host]
  const isRecent = [outage?.recoveredAt, backAt].some((at) => at !== undefined && elapsedMs(at, now) < REJOIN_MS)
  return isRecent && seen?.verdict === 'up' && seen.failures === 0
}

/** Returns the fingerprints of the alerts whose condition has cleared, but which keep firing in case it recurs. */
export function lingeringAlerts({ alerts }: State): ReadonlySet<string> {
  const lingering = alertsIn(alerts).filter(({ state, overSince }) => state === 'firing' && overSince !== undefined)
  return new Set(lingering.flatMap(({ fired }) => fired?.fingerprint ?? []))
}

function alertOfRecord(site: Site, context: AlertContext, record: AlertRecord): ProblemAlert | undefined {
  const { state, subject, fired, raised, since, overSince } = record
  const known = conditionOf(record.name)
  if (known === undefined || state === 'quiet' || overSince !== undefined) return undefined
  const { name, alert, condition } = known
  const isFinding = raised?.holds === true && alert.forMs <= MAX_PENDING_MS
  if (state === 'pending' && !isFinding) return undefined
  const shown = state === 'firing' ? fired : undefined
  const labels = shown?.labels ?? { ...labelsOf(context, name, subject), ...raised?.labels }
  return {
    name,
    labels,
    fingerprint: shown?.fingerprint ?? fingerprintOf(labels),
    severity: labels.severity as AlertSeverity,
    status: 'firing',
    isPending: state === 'pending',
    summary: shortenAlertText(shown?.summary ?? condition.summary(context, subject, record), site),
    description: raised === undefined ? '' : shortenAlertText(condition.why(context, subject, record), site),
    startsMs: Math.round(since.wallMs),
  }
}

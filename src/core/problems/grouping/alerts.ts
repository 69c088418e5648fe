import type { AlertRecord, Stake } from '../../alert-catalog/built-in-types.ts'
import { type BuiltInAlertName, isAlert } from '../../alert-catalog/names.ts'
import { type AlertText, addRemark, mapAlertText, toAlertText } from '../../alert-catalog/text.ts'
import type { AlertSeverity, Incident, Labels } from '../../alert-catalog/types.ts'
import { computeFingerprint } from '../../alerts/fingerprint.ts'
import { getAlertSummary, getAlertText } from '../../alerts/incidents/incident.ts'
import { buildAlertLabels } from '../../alerts/own/build-update.ts'
import { ensureFullStop, findAlertCondition, findAlertDefinition } from '../../alerts/own/catalog.ts'
import { AlertContext } from '../../alerts/own/condition.ts'
import { findFiringRecord, withCurrentText, withPresentFacts } from '../../alerts/own/current-text.ts'
import { nameGuestNow, summarizeNow, wordNow } from '../../alerts/own/present.ts'
import { describeStoppedGuest } from '../../checks/guests/guest-down.ts'
import { adviseOnFailedStart } from '../../checks/guests/losses.ts'
import { classifyAbsence, isOnServer } from '../../cluster/storage-absences.ts'
import { adviseOnBlockedHost, adviseOnLockout } from '../../guards/remedies.ts'
import { findTargetOperation } from '../../power/arbiter.ts'
import { findCondition } from '../../power/presence/presence.ts'
import { Draft } from '../../state/draft.ts'
import { listAlertRecords } from '../../state/rows.ts'
import { wordForSingleNode } from '../../state/single-node.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import { mapStrings, type Words, words } from '../../words.ts'
import { findAlertStanding, isAboutSleep } from '../down/guest-alerts.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import { stripClusterName } from '../format.ts'
import type { ProblemAlert } from '../types.ts'
import { rewordRestart, withLastingSummary } from './applications.ts'
import { findCorrelationRule } from './correlation-rules.ts'
import { listAlertHosts } from './subjects.ts'
import { adviseSurvivor } from './survivor.ts'
import type { ProblemContext } from './types.ts'

/**
 * Pending alerts are listed as problems before they fire. Alerts whose delay (`forMs`) exceeds this limit are listed
 * only after they fire.
 */
const MAX_PENDING_MS = 5 * 60_000

/** The approximate time that a recovered host needs to rejoin its cluster and start its guests. */
const CLUSTER_REJOIN_TIME_MS = 3 * 60_000

/** Omits the cluster name from a built-in alert's text if the site has only one cluster. */
function shortenSentence(text: string, site: ProblemContext | undefined): string {
  const [firstCluster, ...others] = site?.clusters ?? []
  const worded = site === undefined ? text : wordForSingleNode(site.state, text)
  return firstCluster === undefined || others.length > 0 ? worded : stripClusterName(worded, firstCluster.cluster)
}

function shortenAlertText(text: Words | AlertText, site: ProblemContext | undefined): AlertText {
  return mapAlertText(toAlertText(text), (part) => mapStrings(part, (each) => shortenSentence(each, site)))
}

/**
 * Returns a more careful summary for a host that its alert calls down. The host may only be out of reach, or it
 * may be back before its alert has resolved.
 */
function summarizeUnreachableHost(
  site: ProblemContext | undefined,
  { alertname, host = '' }: Labels,
  status: Incident['status'],
): string | undefined {
  if (site === undefined) return undefined
  if (site.state.liveHosts[host]?.verdict === 'up') {
    if (isAlert(alertname, 'ProxmoxRecoveryHeld')) return `The recovery of ${host} was blocked`
    return isAlert(alertname, 'ProxmoxHostDown') && status === 'firing' ? `${host} had stopped responding` : undefined
  }
  const condition = findCondition(site.state, host)
  if (condition === undefined) return undefined
  if (isAlert(alertname, 'ProxmoxRecoveryHeld'))
    return `${host} is ${condition}, and its recovery is ${isBeingRecovered(site, host) ? 'no longer ' : ''}blocked`
  return isAlert(alertname, 'ProxmoxHostDown') && condition !== 'down' ? `${host} is not responding` : undefined
}

function isBeingRecovered({ state }: ProblemContext, host: string): boolean {
  return findTargetOperation(state, host)?.purpose === 'recovery'
}

export function toProblemAlert(incident: Incident, site: ProblemContext | undefined): ProblemAlert {
  const { id, fingerprint, labels, severity, status, startsMs, endsMs, muted, source } = incident
  const reword = (text: string) => (source === 'own' ? shortenSentence(text, site) : text)
  const hold = adviseOnCurrentHold(incident, site) ?? adviseOnCurrentLockout(incident, site)
  const record = source === 'own' && site !== undefined ? findFiringRecord(site.state, incident) : undefined
  const { facts = {} } = record?.raised ?? {}
  const current = site === undefined || record === undefined ? incident : followRecord(incident, record, site)
  const alert = rewordGuestAlert(site, {
    ...{ id, fingerprint, labels, severity, status, startsMs, endsMs, muted },
    name: source === 'own' ? (labels.alertname as BuiltInAlertName) : undefined,
    summary: summarizeUnreachableHost(site, labels, status) ?? reword(getAlertSummary(current)),
    text: hold === undefined ? describeFinding(current, site, facts.sharedSentence) : { finding: hold },
    acknowledgedBy: incident.acknowledged?.by,
    stake: source === 'own' ? findStake(labels, site, record) : undefined,
    applicationNames: facts.applicationNames,
    isLastingRelapse: Boolean(facts.relapsedMs && !facts.orderFailedMs),
    ...(facts.extent !== undefined && { hasExtent: true }),
    ...(source === 'own' && site !== undefined && describeServerAbsence(site, labels)),
    guestTitle: source === 'own' ? site && nameGuestNow(site, labels, record) : undefined,
    ...(source === 'own' && site !== undefined && status === 'firing' && findAlertStanding(site, labels, startsMs)),
  })
  return rewordRestart(adviseSurvivor(alert, site), site)
}

/** The alert about a shared storage names no node if the storage is away on all of them. */
function describeServerAbsence(site: ProblemContext, labels: Labels): Pick<ProblemAlert, 'serverAbsence'> {
  const { alertname, cluster, node, storage = '' } = labels
  if (!isAlert(alertname, 'PveStorageInactive') || node !== undefined) return {}
  const context = findCheckContext(site, cluster)
  const absence = context?.evidence.storageAbsences?.[storage]
  if (absence !== undefined) return { serverAbsence: classifyAbsence(absence) }
  // A restart must not cause a post before the storages have been read and their absences recorded.
  const entries = context?.model.storages.filter((entry) => entry.storage === storage) ?? []
  return entries.every(isOnServer) ? { serverAbsence: 'usual' } : {}
}

/** Returns the stake that an alert declares, unless this occurrence of it is disruptive, intended or a precaution. */
function findStake(
  { alertname = '' }: Labels,
  site: ProblemContext | undefined,
  record: AlertRecord | undefined,
): Stake | undefined {
  const stake = findAlertDefinition(alertname)?.stake
  if (site === undefined || record === undefined || stake === undefined) return stake
  const condition = findAlertCondition(alertname)?.condition
  if (record.raised?.facts?.isIntended || condition?.isPrecaution?.(site.state, record.subject)) return 'protection'
  if (stake === 'availability') return stake
  const context = new AlertContext(new Draft(site.state, site.now), site.state, false)
  const isDisruptive = record.raised?.facts?.isDisruptive ?? condition?.isDisruptive?.(context, record.subject)
  return isDisruptive ? 'availability' : stake
}

function rewordGuestAlert(site: ProblemContext | undefined, alert: ProblemAlert): ProblemAlert {
  const { name, labels, guestState, isBooting, guestTitle = labels.guest ?? '' } = alert
  if (name === 'ProxmoxGuestHung' || name === 'PveGuestStuck') return withConsole(alert)
  if (name === 'PveGuestFrozen' && guestState !== 'intended') return withConsole(alert)
  if (name === 'PveGuestDown' && alert.stoppedAgainMs !== undefined)
    return describeLatestStop({ ...alert, summary: `${guestTitle} is down again` }, site)
  if (name === 'PveGuestDown' && isBooting)
    return {
      ...alert,
      text: { finding: words`${[{ guestTitle }]} has been started, but has not shown a sign of life yet.` },
    }
  if (guestState !== 'intended') return describeLatestStop(alert, site)
  if (isAboutSleep(site, labels)) return { ...alert, summary: `${guestTitle} has gone to sleep` }
  if (name !== 'PveGuestDown') return alert
  return {
    ...alert,
    summary: `${guestTitle} was stopped on purpose, and will be left off`,
    text: { ...alert.text, advice: 'If it should stay off, tag it no-alert.', keepsAdvice: true },
  }
}

/** Says why the message about a VM that is hung, stuck or frozen makes no sound. */
function withConsole(alert: ProblemAlert): ProblemAlert {
  const { quiet, text } = alert
  return quiet?.code === 'console' ? { ...alert, text: addRemark(text, quiet.sentence) } : alert
}

/**
 * The guards that block a recovery can change while its alert fires, and the action changes with them. A host that is
 * back, or is being power-cycled, needs none.
 */
function adviseOnCurrentHold(
  { source, status, labels }: Incident,
  site: ProblemContext | undefined,
): Words | undefined {
  const { alertname, host = '' } = labels
  if (site === undefined || source !== 'own' || !isAlert(alertname, 'ProxmoxRecoveryHeld') || status !== 'firing')
    return undefined
  const liveHost = site.state.liveHosts[host]
  if (liveHost?.verdict === 'up' || isBeingRecovered(site, host)) return ''
  const codes = liveHost?.refusals.map(({ code }) => code) ?? []
  return codes.length === 0 ? undefined : adviseOnBlockedHost(site.state, host, codes)
}

function adviseOnCurrentLockout({ source, status, labels }: Incident, site: ProblemContext | undefined) {
  const isLockout = source === 'own' && isAlert(labels.alertname, 'ProxmoxMaxPowerCycles') && status === 'firing'
  return isLockout && site !== undefined ? adviseOnLockout(site.state, labels.host ?? '') : undefined
}

/** A start can fail, or end in a further stop, long after the alert about the stopped guest was worded. */
function describeLatestStop(alert: ProblemAlert, site: ProblemContext | undefined): ProblemAlert {
  const { name, status, labels } = alert
  if (site === undefined || name !== 'PveGuestDown' || status !== 'firing') return alert
  const guest = findAlertGuest(site, labels)
  const context = findCheckContext(site, labels.cluster)
  if (guest === undefined || context === undefined) return alert
  const usualAdvice = alert.stoppedAgainMs === undefined ? undefined : findAlertDefinition(name)?.firstStep
  const ownAdvice = adviseOnFailedStart(guest, context)
  const advice = ownAdvice ?? usualAdvice
  if (advice === undefined) return alert
  return {
    ...alert,
    text: {
      finding: describeStoppedGuest(guest, context),
      present: alert.text.present,
      advice,
      keepsAdvice: advice === ownAdvice,
    },
  }
}

/** A problem words the state of its hosts and UPSes itself, so only the text of a reported finding is followed. */
function followRecord(incident: Incident, record: AlertRecord, site: ProblemContext): Incident {
  return record.raised?.holds ? withCurrentText(incident, site) : withPresentFacts(incident, record, site)
}

function describeFinding(incident: Incident, site: ProblemContext | undefined, shared: Words | undefined): AlertText {
  const text = getAlertText(incident)
  if (incident.source !== 'own') return text
  return shortenAlertText({ ...text, sharedFinding: shared && ensureFullStop(shared) }, site)
}

/**
 * Returns the alerts whose condition is currently true, oldest first.
 *
 * The incidents in `firing` do not cover all alerts, so the state is read as well. A pending alert has no incident yet,
 * and a follower instance has no incidents for the leader's alerts.
 */
export function listCurrentAlerts(site: ProblemContext, firing: readonly Incident[]): readonly ProblemAlert[] {
  const context = new AlertContext(new Draft(site.state, site.now), site.state, false)
  const clearedFingerprints = findLingeringAlerts(site.state)
  const alerts = new Map<string, ProblemAlert>()
  for (const record of listAlertRecords(site.state.alerts)) {
    const alert = recordToProblemAlert(site, context, record)
    if (alert !== undefined && !isTransientAfterRecovery(site, alert))
      alerts.set(alert.fingerprint, adviseSurvivor(alert, site))
  }
  for (const incident of firing) {
    const startsMs = alerts.get(incident.fingerprint)?.startsMs ?? incident.startsMs
    if (!clearedFingerprints.has(incident.fingerprint))
      alerts.set(incident.fingerprint, { ...toProblemAlert(incident, site), startsMs })
  }
  return [...alerts.values()].sort((a, b) => a.startsMs - b.startsMs)
}

/**
 * Reports whether a pending alert is likely to be transient, because it concerns a host that has only just recovered.
 */
function isTransientAfterRecovery(site: ProblemContext, { isPending, name, labels }: ProblemAlert): boolean {
  if (isPending !== true || findCorrelationRule(name)?.by.includes('host') !== true) return false
  return listAlertHosts(site, labels).some((host) => hasRecentlyRecovered(site, host))
}

export function hasRecentlyRecovered({ state, now }: ProblemContext, host: string): boolean {
  const { outage, backAt } = state.hosts[host] ?? {}
  const liveHost = state.liveHosts[host]
  const isRecent = [outage?.recoveredAt, backAt].some(
    (at) => at !== undefined && elapsedMs(at, now) < CLUSTER_REJOIN_TIME_MS,
  )
  return isRecent && liveHost?.verdict === 'up' && liveHost.failures === 0
}

/**
 * Returns the fingerprints of alerts that are still firing although their condition has cleared. Alerts keep firing for
 * a while in case the condition returns.
 */
export function findLingeringAlerts({ alerts }: State): ReadonlySet<string> {
  const lingering = listAlertRecords(alerts).filter(
    ({ state, overSince }) => state === 'firing' && overSince !== undefined,
  )
  return new Set(lingering.flatMap(({ fired }) => fired?.fingerprint ?? []))
}

/** Returns the records of the firing alerts that are flapping, by fingerprint. */
export function indexFlappingAlerts({ alerts }: State): ReadonlyMap<string | undefined, AlertRecord> {
  const flapping = listAlertRecords(alerts).filter(({ state, flapping }) => state === 'firing' && flapping === true)
  return new Map(flapping.map((record) => [record.fired?.fingerprint, record]))
}

function recordToProblemAlert(
  site: ProblemContext,
  context: AlertContext,
  record: AlertRecord,
): ProblemAlert | undefined {
  const { state, subject, fired, raised, since, overSince } = record
  const definition = findAlertCondition(record.name)
  if (definition === undefined || state === 'quiet' || overSince !== undefined) return undefined
  const { name, alert, condition } = definition
  const isFinding = raised?.holds === true && alert.forMs <= MAX_PENDING_MS
  if (state === 'pending' && !isFinding) return undefined
  const firedAlert = state === 'firing' ? fired : undefined
  const labels = firedAlert?.labels ?? { ...buildAlertLabels(context, name, subject), ...raised?.labels }
  const found = rewordGuestAlert(site, {
    name,
    labels,
    fingerprint: firedAlert?.fingerprint ?? computeFingerprint(labels),
    severity: labels.severity as AlertSeverity,
    status: 'firing',
    isPending: state === 'pending',
    stake: findStake(labels, site, record),
    summary:
      summarizeUnreachableHost(site, labels, 'firing') ?? shortenSentence(summarizeNow(site, record, labels), site),
    text: shortenAlertText(
      raised === undefined
        ? ''
        : wordNow(site, record, labels, toAlertText(condition.describe(context, subject, record))),
      site,
    ),
    startsMs: Math.round(since.wallMs),
    ...findAlertStanding(site, labels, since.wallMs),
    guestTitle: nameGuestNow(site, labels, record),
  })
  return withLastingSummary(found, raised?.facts?.applicationNames)
}

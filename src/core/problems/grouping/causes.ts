import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import { severityRank } from '../../alert-catalog/severity.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { computeFingerprint } from '../../alerts/fingerprint.ts'
import { BUILT_IN_ALERTS } from '../../alerts/own/catalog.ts'
import { assessGuest } from '../../assessment/assess.ts'
import { isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import { findMissingStorage } from '../../cluster/storage-problems.ts'
import { API_SERVICES } from '../../cluster/types.ts'
import { getDependencies, isAt, listServicesAt } from '../../dependencies/queries.ts'
import { formatCount, formatGuestName } from '../../format.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { isAboutGatedGuest } from '../down/guest-alerts.ts'
import { isSelfFenceHandled, SELF_FENCE_ALERTS } from '../down/self-fence.ts'
import {
  findAlertGuest,
  findCheckContext,
  findClusterModel,
  hostToNodeName,
  isClusterSilent,
  listAlertGuests,
} from '../down/site.ts'
import {
  formatNameList,
  formatNamesWithState,
  formatStorageName,
  hasText,
  listGuestTitles,
  listNodeLabels,
} from '../format.ts'
import type { ProblemAlert } from '../types.ts'
import { findApplicationOutage } from './applications.ts'
import {
  type CauseSelector,
  canCauseOtherAlerts,
  findCorrelationRule,
  matchesAlertSelector,
  type SharedSubject,
} from './correlation-rules.ts'
import { describeGuestFates, listGuestFates } from './guests.ts'
import { listHostCauses } from './hosts.ts'
import { describeReboot, findNetworkOutage } from './outages.ts'
import { findPowerFailureCause } from './power.ts'
import {
  findAlertDisk,
  findFirstDisk,
  listAlertHosts,
  listAlertNodes,
  listAlertStorages,
  listProviders,
} from './subjects.ts'
import { describeSuspects, describeUnconfirmedFailure } from './suspects.ts'
import {
  type AlertRole,
  asOutage,
  type Cause,
  getFirstMs,
  isOutage,
  type PlainCause,
  type ProblemContext,
} from './types.ts'
import { findUpdateCause } from './update.ts'

/**
 * Detecting a cause takes time, so its alerts may start before it is detected. This is the maximum time by which an
 * alert may precede its cause.
 */
const MAX_ALERT_LEAD_TIME_MS = 10 * 60_000
/** A node seems to have failed without one of these, so its alert can be the first sign of the host's problem. */
const VITAL_SERVICES: readonly unknown[] = [...API_SERVICES, 'corosync']

/** A fault that follows another within this time is part of the same event, given how often disks and HA are polled. */
const SAME_EVENT_MS = 15 * 60_000

/** Marks a shared storage failure that has spread to all nodes. Reaching this milestone triggers a new notification. */
const ALL_NODES_MILESTONES = ['everywhere']

export type CauseAssignment = { readonly cause: Cause; readonly role: AlertRole }

/**
 * Returns the root causes of the current problems. Causes found in the watchdog's state are listed first, followed by
 * causes derived from alerts.
 */
export function listCauses(site: ProblemContext, alerts: readonly ProblemAlert[]): readonly Cause[] {
  const siteWideCauses = [findPowerFailureCause(site), findUpdateCause(site)].filter((cause) => cause !== undefined)
  const causes = [
    ...siteWideCauses,
    ...listHostCauses(site, new Set(siteWideCauses.flatMap(({ hosts = [] }) => hosts))),
  ]
  const networkOutage = findNetworkOutage(site, causes)
  if (networkOutage !== undefined) causes.push(networkOutage)
  const ids = new Set(causes.map(({ id }) => id))
  const reported = [...alerts, ...listAwaitedStorages(site, alerts)].flatMap((alert) => {
    const cause = findReportedCause(site, alert)
    return cause === undefined || cause.hasEnded || ids.has(cause.id) ? [] : [{ alert, cause }]
  })
  // Sort root causes before their possible consequences, regardless of which was detected first. For example, a failed
  // host comes before the failure of its storage.
  const sortRank = ({ alert, cause }: (typeof reported)[number]) =>
    ['host', 'storm', 'storage', 'alert', 'group'].indexOf(cause.kind) +
    (findCorrelationRule(alert.name)?.by.length ? 0.5 : 0) +
    // A panicked VM is both frozen and hung, and only the latter alert says why it is not reset.
    (alert.name === 'PveGuestFrozen' ? 1.25 : 0) -
    // A stuck boot explains why the older alert about the guest's stop goes on.
    (alert.name === 'PveGuestStuck' ? 0.25 : 0)
  const groups = Map.groupBy(
    reported.toSorted((a, b) => sortRank(a) - sortRank(b)),
    ({ cause }) => cause.id,
  )
  for (const group of groups.values()) {
    const [first, ...others] = group.filter(({ alert }) => findCause(site, alert, causes) === undefined)
    if (first === undefined) continue
    const members = [first, ...others].map(({ alert }) => alert)
    const isExplaining = first.cause.kind !== 'group' || members.some(({ labels }) => canCauseOtherAlerts(labels))
    const allLabels = isExplaining ? members.map(({ labels }) => labels) : undefined
    causes.push(others.length === 0 ? first.cause : { ...combineAlertsIntoCause(first.cause, members), allLabels })
  }
  return causes
}

/**
 * Updates a cause's title or detail when several alerts report the same cause. For example, a storage that is inactive
 * on two nodes has one alert per node.
 */
function combineAlertsIntoCause(cause: Cause, alerts: readonly ProblemAlert[]): Cause {
  const together = findCorrelationRule(alerts[0]?.name)?.together
  if (together !== undefined)
    return {
      ...cause,
      title: together.title(alerts.length, listNodeLabels(alerts), listGuestTitles(alerts)),
      detail: undefined,
      guest: alerts.every(({ labels }) => labels.guest === cause.guest) ? cause.guest : undefined,
    }
  const diskAlert = findLeadingDiskAlert(cause, alerts)
  if (diskAlert !== undefined) return { ...alertToCause(diskAlert), id: cause.id, sinceMs: cause.sinceMs }
  if (cause.kind !== 'storage') return cause
  const clusterWideAlert = alerts.find(({ labels }) => labels.node === undefined)
  if (clusterWideAlert !== undefined)
    return {
      ...cause,
      detail: hasText(clusterWideAlert) ? clusterWideAlert.text : '',
      milestones: ALL_NODES_MILESTONES,
    }
  const nodes = formatNameList(listNodeLabels(alerts))
  const finding = `${formatStorageName(cause)} is inactive on ${nodes}.`
  return { ...cause, detail: { finding, advice: BUILT_IN_ALERTS.PveStorageInactive.firstStep } }
}

const isDiskFault = (name: string | undefined) => findCorrelationRule(name)?.opens === 'disk'

/** Returns the alert after which the problem of a disk is named, also once it has ended: the first of its worst. */
export function findLeadingDiskAlert({ labels }: Cause, alerts: readonly ProblemAlert[]): ProblemAlert | undefined {
  if (!isDiskFault(labels?.alertname)) return undefined
  const faults = alerts.filter(({ name }) => isDiskFault(name))
  return faults.toSorted((a, b) => severityRank(b.severity) - severityRank(a.severity))[0]
}

/**
 * Returns the root cause that an alert belongs to, and the alert's role. The alert may be a consequence of the cause,
 * or may report the cause itself.
 */
export function assignAlertToCause(
  site: ProblemContext,
  alert: ProblemAlert,
  causes: readonly Cause[],
): CauseAssignment | undefined {
  const reportedCause = findReportedCause(site, alert)
  const existingCause = causes.find(({ id }) => id === reportedCause?.id)
  const cause =
    (reportedCause?.kind === 'group' ? undefined : existingCause) ??
    findCause(site, alert, causes) ??
    existingCause ??
    reportedCause
  return cause && { cause, role: determineRole(site, alert, cause, cause.id === reportedCause?.id) }
}

function determineRole(
  site: ProblemContext,
  { name, labels, severity, startsMs }: ProblemAlert,
  cause: Cause,
  isReportedCause: boolean,
): AlertRole {
  const rule = findCorrelationRule(name)
  if (rule?.role === 'step' || rule?.role === 'why') return rule.role
  // A disk that vanishes, or that drops out of its pool long after its first fault, has become worse.
  const isLater = name === 'PveDiskMissing' || startsMs - cause.sinceMs > SAME_EVENT_MS
  if (rule?.opens === 'disk' && rule.role === 'worse' && isLater && cause.labels?.alertname !== name) return 'worse'
  if (rule === undefined || isReportedCause) return cause.kind === 'group' ? 'worse' : 'cause'
  if ((cause.kind === 'work' || cause.kind === 'update') && cause.expects?.includes(name)) return 'expected'
  if (site.state.alerts[`${rule.repeats}/${labels.host}`]?.state === 'firing') return 'effect'
  if (SELF_FENCE_ALERTS.includes(name) && listAlertHosts(site, labels).some((host) => isSelfFenceHandled(site, host)))
    return 'effect'
  // Escalate an alert that the operator would not expect:
  // - During planned work, escalate a critical alert unless its rule is marked as `expected`.
  // - During a failure, escalate an alert that is more severe than its cause.
  const isUnexpected = cause.planned
    ? severity === 'critical' && rule.expected !== true
    : severityRank(severity) > severityRank(cause.severity)
  return rule.role === 'effect' && isUnexpected ? 'worse' : rule.role
}

export function findCause(
  site: ProblemContext,
  { name, labels, startsMs }: ProblemAlert,
  causes: readonly Cause[],
): Cause | undefined {
  const { by = [], role, showsHostAlive } = findCorrelationRule(name) ?? {}
  const isOwnFault = showsHostAlive || (name === 'PveServiceDown' && !VITAL_SERVICES.includes(labels.service))
  // Storage can explain only a VM that was frozen by an I/O error.
  const excludesStorage =
    name === 'PveGuestFrozen' && (findAlertGuest(site, labels)?.frozen ?? 'io-error') !== 'io-error'
  for (const selector of by) {
    if (excludesStorage && (typeof selector === 'string' || selector.same !== 'guest')) continue
    const explains = buildCauseMatcher(site, selector, labels, startsMs)
    const allowedLeadMs = ({ kind, labels: causeLabels }: Cause) => {
      // A guest may have been stopped for any length of time before the boot in which it sticks.
      if (isAlert(causeLabels?.alertname, 'PveGuestStuck')) return Number.POSITIVE_INFINITY
      // The watchdog misses its name server at once, while that application may be given any time to come back.
      if (isApplicationAlert(causeLabels?.alertname)) return Number.POSITIVE_INFINITY
      // The start time of a power failure or an update is known exactly, so no margin for detection delay is needed.
      const isExact = (kind === 'power' || kind === 'update') && selector !== kind
      return isExact || (selector === 'host' && isOwnFault) ? 0 : MAX_ALERT_LEAD_TIME_MS
    }
    // Planned work does not explain an unexpected reboot.
    const found = causes.filter(
      (cause) =>
        explains(cause) && startsMs >= getFirstMs(cause) - allowedLeadMs(cause) && (role !== 'why' || isOutage(cause)),
    )
    // A cluster-wide alert may match several causes, because several nodes can be down. In that case, choose the most
    // recent cause. For other alerts, choose the first match.
    if (found.length > 0) return found.reduce((a, b) => (selector === 'cluster' && b.sinceMs > a.sinceMs ? b : a))
  }
  return undefined
}

/**
 * Returns the hosts of a cause as a set. The set is cached because a mass outage can involve thousands of hosts, each
 * with its own alerts.
 */
const getCauseHostSet = memoizeByIdentity(({ hosts }: Cause) => new Set(hosts))

function buildCauseMatcher(
  site: ProblemContext,
  selector: CauseSelector,
  labels: Labels,
  startsMs: number,
): (cause: Cause) => boolean {
  switch (selector) {
    case 'host': {
      const hosts = listAlertHosts(site, labels)
      // A guest's former host explains only a failed move, and not what happens to the guest later.
      const node = findAlertGuest(site, labels)?.node
      const isCurrent = (host: string) =>
        node === undefined || node === hostToNodeName(site, labels.cluster ?? '', host)
      // What a running node reports about itself, such as a failed backup, is not explained by the death of another.
      const reporter = findCorrelationRule(labels.alertname)?.showsHostAlive ? (labels.node ?? node) : undefined
      const suspects = hosts.filter(
        (host) => reporter === undefined || reporter === hostToNodeName(site, labels.cluster ?? '', host),
      )
      return (cause) =>
        cause.kind !== 'unknown' &&
        suspects.some(
          (host) => getCauseHostSet(cause).has(host) && (isCurrent(host) || startsMs - cause.sinceMs < SAME_EVENT_MS),
        )
    }
    case 'aftermath': {
      const isRelated = buildCauseMatcher(
        site,
        listAlertHosts(site, labels).length > 0 ? 'host' : 'cluster',
        labels,
        startsMs,
      )
      return (cause) => cause.hasEnded === true && cause.downMs !== undefined && isRelated(cause)
    }
    case 'all-hosts': {
      const isSilent = isClusterSilent(site.state, labels.cluster ?? '')
      return (cause) => isSilent && isOutage(cause) && cause.clusters?.includes(labels.cluster ?? '') === true
    }
    case 'provider': {
      const providers = listProviders(site, labels)
      // The owner may not expect a service to stop with a host that they shut down, except for these.
      // The addresses that the watchdog remembers bridge the reboot of a name server's node.
      const { service = '' } = findCorrelationRule(labels.alertname) ?? {}
      const isObvious = ({ due }: Cause) =>
        ['qdevice', 'gateway'].includes(service) || (service === 'name-server' && due?.what === 'back')
      return (cause) =>
        (isObvious(cause) ? cause.kind !== 'unknown' : isOutage(cause) || ['power', 'update'].includes(cause.kind)) &&
        providers.some(
          ({ host = '', guest }) => getCauseHostSet(cause).has(host) || (cause.kind === 'power' && guest?.isStopped),
        )
    }
    case 'network':
      return (cause) => asOutage(cause)?.origin === 'network'
    case 'cluster': {
      // Only a node with a monitor or an OSD can explain the health of Ceph.
      const isCeph = isAlert(labels.alertname, 'PveCephWarning', 'PveCephError')
      const ceph = isCeph
        ? getDependencies(site.state).cephStorages?.find(({ cluster }) => cluster === labels.cluster)
        : undefined
      return ({ clusters, hosts, kind }) =>
        clusters?.includes(labels.cluster ?? '') === true &&
        ((kind !== 'host' && kind !== 'work') ||
          ceph?.providers.some(({ host, node }) => hosts?.includes(host ?? node ?? '')) !== false)
    }
    case 'storage':
      // A gate that waits for a storage also holds back the guests that have no disk on it.
      if (isAboutGatedGuest(site, labels))
        return ({ kind, cluster }) => kind === 'storage' && cluster === labels.cluster
      return (cause) =>
        cause.kind === 'storage' &&
        listCauseLabels(cause).some((other) => sharesSubject(site, 'storage', labels, other))
    case 'power':
    case 'update':
      return ({ kind }) => kind === selector
    default:
      return (cause) =>
        // A later run of a verify job may have found new damage, which changes nothing about the alert of the backup.
        (selector.same !== 'verification' || startsMs - cause.sinceMs < SAME_EVENT_MS) &&
        listCauseLabels(cause).some(
          (other) => matchesAlertSelector(selector, other) && sharesSubject(site, selector.same, labels, other),
        )
  }
}

function listCauseLabels({ labels, allLabels }: Cause): readonly Labels[] {
  return allLabels ?? (labels === undefined ? [] : [labels])
}

function sharesSubject(site: ProblemContext, same: SharedSubject, alert: Labels, cause: Labels): boolean {
  const { cluster = '', node = '', guest = '', pool = '' } = cause
  if (same === 'verification') return alert.server === cause.server && alert.kind === 'verify'
  if (alert.cluster !== cause.cluster) return false
  const isOnNode = listAlertNodes(site, alert).includes(node)
  const storages = listAlertStorages(site, alert)
  const usesType = (...types: string[]) =>
    findClusterModel(site, cluster)?.storages.some(
      ({ storage, type }) => storages.includes(storage) && types.includes(type),
    ) === true
  switch (same) {
    case 'cluster':
      return true
    case 'node':
      return isOnNode
    case 'api':
      return isOnNode || alert.node === undefined
    case 'guest':
      return alert.guest === guest
    case 'pool':
      return isOnNode && alert.pool === pool
    case 'disk':
      return isOnNode && (findAlertDisk(site, alert) ?? cause.disk) === cause.disk
    case 'ceph':
      return usesType('rbd', 'cephfs')
    case 'local-pool':
      // The kernel names a thin pool by its device number. A directory can be on either kind of pool.
      return isOnNode && usesType(/^\d/.test(pool) ? 'lvmthin' : 'zfspool', 'dir')
    case 'service':
      return listProviders(site, alert).some((provider) => isAt(provider, { cluster, guest }))
    case 'boot':
      return listAlertGuests(site, cause).some(({ id }) => id === alert.guest)
    case 'storage': {
      // A shared storage that is inactive on some nodes explains nothing about the guests on the others.
      const isAnyNode =
        cause.node === undefined || (alert.guest === undefined && findLocalStorageNode(site, cause) === undefined)
      return storages.includes(cause.storage ?? '') && (isOnNode || isAnyNode)
    }
  }
}

/**
 * Returns the node of a local storage, or undefined for a shared one. The name alone does not identify a local storage:
 * for example, every node has its own storage called `local`.
 */
export function findLocalStorageNode(
  { clusters }: ProblemContext,
  { cluster, storage, node }: Labels,
): string | undefined {
  const storages = clusters.find((model) => model.cluster === cluster)?.storages ?? []
  return storages.some((candidate) => candidate.storage === storage && candidate.shared) ? undefined : node
}

/**
 * Returns the root cause that an alert reports, such as a failed storage. Returns undefined if the alert cannot be a
 * root cause.
 */
function findReportedCause(site: ProblemContext, alert: ProblemAlert): Cause | undefined {
  const { labels } = alert
  const { cluster = '', storage } = labels
  const { opens: kind, together } = findCorrelationRule(alert.name) ?? {}
  if (alert.name === 'PveGuestDown') return describeStoppedGuest(site, alert)
  if (isApplicationAlert(alert.name))
    return { ...alertToCause(alert), ...findApplicationOutage(site, labels), kind: 'group' }
  if (together !== undefined) {
    const { outageMs } = site.state.alerts[`${alert.name}/${cluster}/${labels.guest}`]?.raised?.facts ?? {}
    return { ...alertToCause(alert), id: `alert/${alert.name}/${cluster}`, kind: 'group', outageMs }
  }
  switch (kind) {
    case undefined:
      return alert.name !== undefined && canCauseOtherAlerts(labels) ? alertToCause(alert) : undefined
    case 'stake':
      return alertToCause(alert)
    case 'disk': {
      const disk = findFirstDisk(site, labels)
      return { ...alertToCause(alert), ...(disk && { id: `disk/${cluster}/${labels.node}/${disk}` }) }
    }
    case 'host': {
      const hosts = listAlertHosts(site, labels)
      const [host = ''] = hosts
      const cause = { ...alertToCause(alert), kind, id: `host/${host}`, host, hosts, clusters: [cluster] }
      const effects = describeGuestFates(listGuestFates(site, cause))
      return { ...cause, effects, downMs: alert.startsMs, ...describeUnconfirmedFailure(site, host) }
    }
    case 'reboot':
      return describeReboot(site, alertToCause(alert))
    case 'storm': {
      const suspects = describeSuspects(site, cluster, alert.startsMs)
      if (suspects === undefined && alert.name === 'PveQuorumLost') return undefined
      // Each host that is down has a cause of its own, which says whether the owner is needed.
      return {
        ...alertToCause(alert),
        kind,
        id: `storm/${cluster}`,
        clusters: [cluster],
        isHandled: true,
        isPremature: true,
        ...suspects,
      }
    }
    case 'storage': {
      const node = findLocalStorageNode(site, labels)
      const id = ['storage', cluster, node ?? [], storage].flat().join('/')
      const title = `${formatStorageName({ storage, node })} is not active`
      return {
        ...alertToCause(alert),
        kind,
        id,
        title,
        milestones: labels.node === undefined ? ALL_NODES_MILESTONES : undefined,
        effects: describeDependentGuests(site, { cluster, storage: storage ?? '', ...(node && { node }) }),
      }
    }
    default:
      return { ...alertToCause(alert), kind, id: kind }
  }
}

/** Guests that are shut down within this period share a problem. */
const STOP_PERIOD_MS = 5 * 60_000

/** A guest that has failed for no known cause needs no problem, because the message of its alert says everything. */
function describeStoppedGuest(site: ProblemContext, alert: ProblemAlert): Cause | undefined {
  const { guestState, labels } = alert
  const { cluster = '', guest = '' } = labels
  const services = listServicesAt(getDependencies(site.state), { cluster, guest })
  const cause = { ...alertToCause(alert), mayBeIntended: guestState === 'intended' || guestState === 'unexplained' }
  if (services.some(({ kind }) => kind === 'qdevice')) return cause
  if (isAboutGatedGuest(site, labels)) return { ...cause, id: `alert/gated/${cluster}`, kind: 'group' }
  // The message of an alert is as loud as its severity, and would ring a second time for the same failure.
  const hasRung = site.down?.records.some(({ alerts, woken }) => woken.length > 0 && alerts.includes(alert.fingerprint))
  if (hasRung) return { ...cause, id: `alert/lost/${cluster}`, kind: 'group' }
  if (!cause.mayBeIntended) return undefined
  const [stopped, context] = [findAlertGuest(site, labels), findCheckContext(site, cluster)]
  const { stoppedMs = 0, stop } = stopped && context ? assessGuest(stopped, context) : {}
  // A shutdown keeps its problem if a later start fails.
  const group = stop?.cause === 'unknown' ? 'unexplained' : 'intended'
  return { ...cause, id: `alert/${group}/${cluster}/${Math.floor(stoppedMs / STOP_PERIOD_MS)}`, kind: 'group' }
}

export function isIntendedStop({ id }: Pick<Cause, 'id'>): boolean {
  return id.startsWith('alert/intended/')
}

/** Lists the guests that depend on a storage and are running or should be, as lines for the problem's consequences. */
function describeDependentGuests(site: ProblemContext, { cluster, storage = '', node }: Labels): Cause['effects'] {
  const guests = (findClusterModel(site, cluster)?.guests ?? []).filter(
    (guest) => guest.needs?.includes(storage) === true && (node ?? guest.node) === guest.node,
  )
  const running = guests.filter((guest) => guest.running === true).map(formatGuestName)
  const stopped = guests
    .filter((guest) => guest.running === false && shouldRun(guest) === true && !isSilenced(guest))
    .map(formatGuestName)
  const lines = [
    [running, `${formatCount(running.length, 'guest needs', 'guests need')} it: ${formatNameList(running)}`],
    [stopped, `${formatNamesWithState(stopped, 'down')}, and cannot start without it`],
  ] as const
  return lines.flatMap(([names, sentence]) => (names.length === 0 ? [] : [{ severity: 'warning', sentence }]))
}

/** Creates a root cause from an alert, so that the alert can be shown as a problem of its own. */
export function alertToCause({ fingerprint, labels, severity, summary, text, startsMs }: ProblemAlert): PlainCause {
  const { host, cluster, guest, storage } = labels
  return {
    ...{ id: `alert/${fingerprint}`, kind: 'alert', planned: false, severity, sinceMs: startsMs },
    ...{ labels, host, cluster, guest, storage },
    title: summary,
    detail: ['', summary].includes(formatAlertText(text)) ? undefined : text,
  }
}

/**
 * A storage gets ten minutes after a boot before its alert fires. If guests are reported that wait for it, this returns
 * that alert as pending, so that they share its problem from the start.
 */
function listAwaitedStorages(site: ProblemContext, alerts: readonly ProblemAlert[]): readonly ProblemAlert[] {
  const name = 'PveStorageInactive'
  const reported = new Set(alerts.flatMap((alert) => (alert.name === name ? alert.labels.storage : [])))
  const awaited = alerts.flatMap(({ labels: guestLabels, guestState, startsMs }) => {
    const model = guestState === 'returning' ? findClusterModel(site, guestLabels.cluster) : undefined
    if (model === undefined) return []
    return listAlertGuests(site, guestLabels).flatMap((guest): ProblemAlert[] => {
      const storage = findMissingStorage(guest, model)
      if (storage === undefined || reported.has(storage)) return []
      const labels = { alertname: name, cluster: model.cluster, node: guest.node, storage }
      const texts = { summary: `${formatStorageName(labels)} is not active`, text: { finding: '' } }
      const state = { status: 'firing', severity: 'critical', isPending: true } as const
      return [{ ...texts, ...state, name, labels, startsMs, fingerprint: computeFingerprint(labels) }]
    })
  })
  return [...Map.groupBy(awaited, ({ fingerprint }) => fingerprint).values()].flatMap(([oldest]) => oldest ?? [])
}

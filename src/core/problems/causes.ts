import type { Labels } from '../alert-catalog/types.ts'
import { severityRank } from '../alerts/incidents/incident.ts'
import { guestTitle } from '../cluster/guest-duty.ts'
import { count } from '../phrase.ts'
import { memoized } from '../state/derived.ts'
import { hasJustReturned } from './alerts.ts'
import { hostCauses } from './hosts.ts'
import { powerCause } from './power.ts'
import { hostsOf, modelOf, nodesOf, storagesOf } from './subjects.ts'
import { explainsOthers, isLinkedAlert, type Link, rowOf } from './table.ts'
import type { Cause, ProblemAlert, Role, Site } from './types.ts'
import { updateCause } from './update.ts'
import { someNames } from './words.ts'

/**
 * An alert that began more than this long before a cause is not treated as a consequence of that cause. The margin is
 * needed because detecting a cause takes time.
 */
const MAX_HEAD_START_MS = 10 * 60_000

/** The milestone that is reached when a shared storage becomes unavailable on all nodes instead of only some. */
const EVERYWHERE = ['everywhere']

export type Placement = { readonly cause: Cause; readonly role: Role }

/** Returns the causes that are derived from the state, followed by the causes that are known only from an alert. */
export function causesOf(site: Site, alerts: readonly ProblemAlert[]): readonly Cause[] {
  const wide = [powerCause(site), updateCause(site)].filter((cause) => cause !== undefined)
  const causes = [...wide, ...hostCauses(site, new Set(wide.flatMap(({ hosts = [] }) => hosts)))]
  const ids = new Set(causes.map(({ id }) => id))
  const reported = alerts.flatMap((alert) => {
    const cause = causeReportedBy(site, alert)
    return cause === undefined || ids.has(cause.id) ? [] : [{ alert, cause }]
  })
  // Sort each cause before the causes that it may explain, regardless of which was detected first. For example, a
  // failed host explains the failure of its storage.
  const orderOf = ({ alert, cause }: (typeof reported)[number]) =>
    ['host', 'storm', 'storage', 'alert'].indexOf(cause.kind) +
    (rowOf(alert.name) === undefined ? 0 : 0.5) +
    (cause.isGroup ? 1 : 0)
  const groups = Map.groupBy(
    reported.toSorted((a, b) => orderOf(a) - orderOf(b)),
    ({ cause }) => cause.id,
  )
  for (const group of groups.values()) {
    const [first, ...others] = group.filter(({ alert }) => findCause(site, alert, causes) === undefined)
    if (first === undefined) continue
    causes.push(
      others.length === 0
        ? first.cause
        : combineAlertsIntoCause(
            first.cause,
            [first, ...others].map(({ alert }) => alert),
          ),
    )
  }
  return causes
}

/** Describes a cause that several alerts report, such as a storage that is inactive on two nodes. */
function combineAlertsIntoCause(cause: Cause, alerts: readonly ProblemAlert[]): Cause {
  const together = rowOf(alerts[0]?.name)?.together
  if (together !== undefined)
    return { ...cause, title: together.title(alerts.length), detail: undefined, guest: undefined }
  if (cause.kind !== 'storage') return cause
  const everywhere = alerts.find(({ labels }) => labels.node === undefined)
  if (everywhere !== undefined) return { ...cause, detail: everywhere.description, milestones: EVERYWHERE }
  // All descriptions end with the same advice, so only its last occurrence is kept.
  const sentences = alerts.flatMap(({ description }) => description.split(/(?<=\.) /))
  const detail = sentences.filter((sentence, index) => sentences.lastIndexOf(sentence) === index).join(' ')
  return { ...cause, detail }
}

/** Finds the cause that explains an alert, or that the alert itself reports. */
export function place(site: Site, alert: ProblemAlert, causes: readonly Cause[]): Placement | undefined {
  const own = causeReportedBy(site, alert)
  const same = causes.find(({ id }) => id === own?.id)
  const cause = (own?.isGroup ? undefined : same) ?? findCause(site, alert, causes) ?? same ?? own
  return cause && { cause, role: roleOf(site, alert, cause, cause.id === own?.id) }
}

function roleOf({ state }: Site, { name, labels, severity }: ProblemAlert, cause: Cause, isItsOwn: boolean): Role {
  const row = rowOf(name)
  if (row?.role === 'step') return 'step'
  if (row === undefined || isItsOwn) return cause.isGroup ? 'worse' : 'cause'
  if (cause.expects?.includes(name ?? '') === true) return 'effect'
  if (state.alerts[`${row.repeats}/${labels.host}`]?.state === 'firing') return 'effect'
  // An operator who acknowledged a warning or planned the work does not expect a critical consequence.
  const isSurprise = cause.planned
    ? severity === 'critical' && row.expected !== true
    : severityRank(severity) > severityRank(cause.severity)
  return row.role === 'effect' && isSurprise ? 'worse' : row.role
}

function findCause(site: Site, { name, labels, startsMs }: ProblemAlert, causes: readonly Cause[]): Cause | undefined {
  const { by = [], role, showsHostAlive } = rowOf(name) ?? {}
  for (const link of by) {
    const explains = matcherOf(site, link, labels)
    const headStartMs = ({ kind }: Cause) => {
      // The start of a power failure or an update is known exactly.
      const isExact = (kind === 'power' || kind === 'update') && link !== kind
      return isExact || (link === 'host' && showsHostAlive) ? 0 : MAX_HEAD_START_MS
    }
    // A reboot is reported separately, unless the host was reported as down.
    const found = causes.filter(
      (cause) =>
        explains(cause) &&
        startsMs >= (cause.firstMs ?? cause.sinceMs) - headStartMs(cause) &&
        (role !== 'why' || isFailedHost(cause)),
    )
    // A change in the cluster is attributed to the node that was lost most recently.
    if (found.length > 0) return found.reduce((a, b) => (link === 'cluster' && b.sinceMs > a.sinceMs ? b : a))
  }
  return undefined
}

function isFailedHost({ kind, planned }: Cause): boolean {
  return (kind === 'host' || kind === 'storm') && !planned
}

/** The set is cached because a storm can involve thousands of hosts, each with its own alerts. */
const hostSetOf = memoized(({ hosts }: Cause) => new Set(hosts))

function matcherOf(site: Site, link: Link, labels: Labels): (cause: Cause) => boolean {
  switch (link) {
    case 'host': {
      const hosts = hostsOf(site, labels)
      return (cause) => cause.kind !== 'unknown' && hosts.some((host) => hostSetOf(cause).has(host))
    }
    case 'cluster':
      return ({ clusters }) => clusters?.includes(labels.cluster ?? '') === true
    case 'storage':
      return (cause) => cause.kind === 'storage' && sharesSubject(site, 'storage', labels, cause.labels ?? {})
    case 'power':
    case 'update':
      return ({ kind }) => kind === link
    default:
      return ({ labels: other }) =>
        other !== undefined && isLinkedAlert(link, other) && sharesSubject(site, link.same, labels, other)
  }
}

/** Reports whether an alert has the same subject as the alert from which a cause was derived. */
function sharesSubject(site: Site, same: Exclude<Link, string>['same'], alert: Labels, cause: Labels): boolean {
  if (alert.cluster !== cause.cluster) return false
  if (same === 'cluster') return true
  if (same === 'guest') return alert.guest !== undefined && alert.guest === cause.guest
  const isOnNode = cause.node !== undefined && nodesOf(site, alert).includes(cause.node)
  if (same === 'node') return isOnNode
  const needsIt = storagesOf(site, alert).includes(cause.storage ?? '')
  return needsIt && (isOnNode || localNodeOf(site, cause) === undefined)
}

/**
 * Returns the node of a local storage, or undefined for a shared one. The name alone does not identify a local storage:
 * for example, every node has its own storage called `local`.
 */
function localNodeOf({ clusters }: Site, { cluster, storage, node }: Labels): string | undefined {
  const storages = clusters.find((model) => model.cluster === cluster)?.storages ?? []
  return storages.some((each) => each.storage === storage && each.shared) ? undefined : node
}

/** Returns the cause that an alert reports, or undefined if the alert cannot explain other alerts. */
function causeReportedBy(site: Site, alert: ProblemAlert): Cause | undefined {
  const { labels } = alert
  const { cluster = '', storage } = labels
  const { opens: kind, together } = rowOf(alert.name) ?? {}
  if (together !== undefined) return { ...causeOfAlert(alert), id: `alert/${alert.name}/${cluster}`, isGroup: true }
  switch (kind) {
    case undefined:
      return alert.name !== undefined && explainsOthers(labels) ? causeOfAlert(alert) : undefined
    case 'host': {
      const hosts = hostsOf(site, labels)
      const [host = ''] = hosts
      return {
        ...causeOfAlert(alert),
        kind,
        id: `host/${host}`,
        host,
        hosts,
        clusters: [cluster],
        ...describeUnconfirmedFailure(site, host),
      }
    }
    case 'storm':
      return { ...causeOfAlert(alert), kind, id: `storm/${cluster}`, clusters: [cluster] }
    case 'storage': {
      const node = localNodeOf(site, labels)
      const id = ['storage', cluster, node ?? [], storage].flat().join('/')
      const title = `Storage ${storage}${node === undefined ? '' : ` on ${node}`} is not active`
      return {
        ...causeOfAlert(alert),
        kind,
        id,
        title,
        milestones: labels.node === undefined ? EVERYWHERE : undefined,
        effects: dependentGuestEffects(site, { cluster, storage: storage ?? '', ...(node && { node }) }),
      }
    }
    default:
      return { ...causeOfAlert(alert), kind, id: kind }
  }
}

/** Describes a host that its cluster reports as offline, but that the probes do not consider down. */
function describeUnconfirmedFailure(site: Site, host: string): Partial<Cause> {
  const seen = site.state.hostsNow[host]
  if (seen === undefined) return {}
  if (hasJustReturned(site, host))
    return { title: `${host} is coming back`, detail: undefined, doing: 'Waiting for it to rejoin its cluster' }
  return seen.failures > 0 || seen.verdict === 'unknown'
    ? { doing: 'Checking whether it is down and needs a power cycle' }
    : {}
}

/** Returns a consequence that lists the running guests that depend on a storage. */
function dependentGuestEffects(site: Site, { cluster, storage = '', node }: Labels): Cause['effects'] {
  const guests = (modelOf(site, cluster)?.guests ?? []).filter(
    (guest) => guest.running === true && guest.needs?.includes(storage) === true && (node ?? guest.node) === guest.node,
  )
  if (guests.length === 0) return []
  const names = someNames(guests.map(guestTitle))
  return [{ severity: 'warning', sentence: `${count(guests.length, 'guest needs', 'guests need')} it: ${names}` }]
}

/** Converts an alert into the cause of a standalone problem. */
export function causeOfAlert({ fingerprint, labels, severity, summary, description, startsMs }: ProblemAlert): Cause {
  const { host, cluster, guest, storage } = labels
  return {
    ...{ id: `alert/${fingerprint}`, kind: 'alert', planned: false, severity, sinceMs: startsMs },
    ...{ labels, host, cluster, guest, storage },
    title: summary,
    detail: description === '' || description === summary ? undefined : description,
  }
}

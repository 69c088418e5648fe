import type { Labels } from '../alert-catalog/types.ts'
import { hostCauses } from './hosts.ts'
import { powerCause } from './power.ts'
import { hostsOf, nodesOf, storagesOf } from './subjects.ts'
import { explainsOthers, isLinkedAlert, type Link, rowOf } from './table.ts'
import type { Cause, ProblemAlert, Role, Site } from './types.ts'
import { updateCause } from './update.ts'

/** An alert that began more than this long before a cause is not its consequence. A cause takes a while to be noticed. */
const MAX_HEAD_START_MS = 10 * 60_000

export type Placement = { readonly cause: Cause; readonly role: Role }

/** Returns the causes that the state shows, followed by those that only an alert reports. */
export function causesOf(site: Site, alerts: readonly ProblemAlert[]): readonly Cause[] {
  const wide = [powerCause(site), updateCause(site)].filter((cause) => cause !== undefined)
  const causes = [...wide, ...hostCauses(site, new Set(wide.flatMap(({ hosts = [] }) => hosts)))]
  const ids = new Set(causes.map(({ id }) => id))
  // Hosts come first, because a failed host explains its storage whichever was noticed first.
  const isOfHost = ({ name }: ProblemAlert) => Number(rowOf(name)?.opens === 'host')
  for (const alert of alerts.toSorted((a, b) => isOfHost(b) - isOfHost(a))) {
    const cause = causeReportedBy(site, alert)
    if (cause === undefined || ids.has(cause.id) || findCause(site, alert, causes) !== undefined) continue
    causes.push(cause)
    ids.add(cause.id)
  }
  return causes
}

/** Finds the cause that explains an alert, or that the alert itself reports. */
export function place(site: Site, alert: ProblemAlert, causes: readonly Cause[]): Placement | undefined {
  const row = rowOf(alert.name)
  const own = causeReportedBy(site, alert)
  const cause = causes.find(({ id }) => id === own?.id) ?? findCause(site, alert, causes) ?? own
  if (cause === undefined) return undefined
  if (row?.role === 'step') return { cause, role: 'step' }
  if (row === undefined || cause.id === own?.id) return { cause, role: 'cause' }
  const isSurprise = cause.planned && row.role === 'effect' && alert.severity === 'critical' && row.expected !== true
  return { cause, role: isSurprise ? 'worse' : row.role }
}

function findCause(site: Site, { name, labels, startsMs }: ProblemAlert, causes: readonly Cause[]): Cause | undefined {
  const { by = [], role } = rowOf(name) ?? {}
  for (const link of by) {
    const explains = matcherOf(site, link, labels)
    // A reboot is news of its own, unless the host was reported as down.
    const found = causes.filter(
      (cause) => explains(cause) && startsMs >= cause.sinceMs - MAX_HEAD_START_MS && !(role === 'why' && cause.planned),
    )
    // The latest loss of a node is the one that has changed the cluster.
    if (found.length > 0) return found.reduce((a, b) => (link === 'cluster' && b.sinceMs > a.sinceMs ? b : a))
  }
  return undefined
}

function matcherOf(site: Site, link: Link, labels: Labels): (cause: Cause) => boolean {
  switch (link) {
    case 'host': {
      const hosts = hostsOf(site, labels)
      return (cause) => cause.kind !== 'unknown' && hosts.some((host) => cause.hosts?.includes(host))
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

/** Reports whether an alert is about the same subject as the alert of a cause. */
function sharesSubject(site: Site, same: Exclude<Link, string>['same'], alert: Labels, cause: Labels): boolean {
  if (alert.cluster !== cause.cluster) return false
  if (same === 'cluster') return true
  if (same === 'guest') return alert.guest !== undefined && alert.guest === cause.guest
  const isOnNode = cause.node !== undefined && nodesOf(site, alert).includes(cause.node)
  if (same === 'node') return isOnNode
  const needsIt = storagesOf(site, alert).includes(cause.storage ?? '')
  return needsIt && (isOnNode || localNodeOf(site, cause) === undefined)
}

/** Returns the node of a storage that is not shared. Every node has its own storage called `local`. */
function localNodeOf({ clusters }: Site, { cluster, storage, node }: Labels): string | undefined {
  const storages = clusters.find((model) => model.cluster === cluster)?.storages ?? []
  return storages.some((each) => each.storage === storage && each.shared) ? undefined : node
}

/** Returns the cause that an alert stands for, or undefined if it explains no other alert. */
function causeReportedBy(site: Site, alert: ProblemAlert): Cause | undefined {
  const { labels } = alert
  const { cluster = '', storage } = labels
  const kind = rowOf(alert.name)?.opens
  switch (kind) {
    case undefined:
      return alert.name !== undefined && explainsOthers(labels) ? causeOfAlert(alert) : undefined
    case 'host': {
      const hosts = hostsOf(site, labels)
      return { ...causeOfAlert(alert), kind, id: `host/${hosts[0]}`, host: hosts[0], hosts, clusters: [cluster] }
    }
    case 'storm':
      return { ...causeOfAlert(alert), kind, id: `storm/${cluster}`, clusters: [cluster] }
    case 'storage': {
      const id = ['storage', cluster, localNodeOf(site, labels) ?? [], storage].flat().join('/')
      return { ...causeOfAlert(alert), kind, id }
    }
    default:
      return { ...causeOfAlert(alert), kind, id: kind }
  }
}

/** Describes an alert as a problem of its own. */
export function causeOfAlert({ fingerprint, labels, severity, summary, description, startsMs }: ProblemAlert): Cause {
  const { host, cluster, guest, storage } = labels
  return {
    ...{ id: `alert/${fingerprint}`, kind: 'alert', planned: false, severity, sinceMs: startsMs },
    ...{ labels, host, cluster, guest, storage },
    title: summary,
    detail: description === '' || description === summary ? undefined : description,
  }
}

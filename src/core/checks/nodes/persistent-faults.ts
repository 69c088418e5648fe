import type { CheckAlertName } from '../../alert-catalog/names.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import type { CheckAlert, ClusterContext, OpenAlert } from '../frame/check.ts'
import { findNodeByName } from '../frame/subjects.ts'

type FiringAlert = OpenAlert & { readonly since: Instant }

/**
 * Builds an `isKnown` function that keeps a firing alert open until `hasEnded` confirms that the fault is gone.
 *
 * Use it for faults that may be logged only once. The watchdog forgets journal messages when it restarts, so without
 * this function a restart would resolve the alert.
 */
export function keepFiringUntil(
  name: CheckAlertName,
  hasEnded: (context: ClusterContext, alert: FiringAlert) => boolean,
): NonNullable<CheckAlert['isKnown']> {
  return (context, subject) => {
    const alert = context.open(name).find((openAlert) => openAlert.subject === subject)
    return alert?.firing !== true || hasEnded(context, { ...alert, since: alert.since ?? context.now })
  }
}

/**
 * Returns the subjects (such as disks or pools) that the alert applies to. A subject is included if it is failing now,
 * or if its alert is open and its state is unknown.
 */
export function affectedSubjects(context: ClusterContext, name: CheckAlertName, alert: CheckAlert): string[] {
  const unresolved = context.open(name).filter(({ subject }) => alert.isKnown?.(context, subject) === false)
  return [...new Set([...alert.findProblems(context), ...unresolved].map(({ subject }) => subject))]
}

/** Splits a subject such as `pve1/pve/data` into the node and the rest. */
export function splitNodeSubject(subject: string): readonly [node: string, rest: string] {
  const [node = '', ...rest] = subject.split('/')
  return [node, rest.join('/')]
}

/** Reports whether the node is known to have booted after the given time. */
export function hasBootedSince({ model }: ClusterContext, node: string, at: Instant): boolean {
  const nodeStatus = findNodeByName(model, node)?.own
  return nodeStatus !== undefined && elapsedMs(at, nodeStatus.at) > (nodeStatus.value.uptimeS + 1) * 1000
}

/**
 * Returns the start of the period in which a fault is known not to have recurred. This is `since` or the time at which
 * this process began to monitor the cluster, whichever is later. Earlier time does not count, because journal data is
 * lost on restart.
 */
export function quietPeriodStart({ evidence: { watchedSince } }: ClusterContext, since: Instant): Instant {
  return watchedSince !== undefined && elapsedMs(since, watchedSince) > 0 ? watchedSince : since
}

export function isNodeRemoved({ model }: ClusterContext, node: string): boolean {
  return model.trusted && findNodeByName(model, node) === undefined
}

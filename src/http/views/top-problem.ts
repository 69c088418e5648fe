import type { ProblemRow } from '../../api/page.ts'
import type { Problem } from '../../api/problems.ts'
import type { Status } from '../../api/status.ts'
import { listReportingAlerts } from '../../core/alert-catalog/guest-conditions.ts'
import type { BuiltInAlertName } from '../../core/alert-catalog/names.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { isIntendedStop } from '../../core/problems/grouping/causes.ts'
import { isTrouble } from './guest-tiles.ts'

// This file chooses the problem that the headline shows.

const toRunbookAnchors = (names: readonly BuiltInAlertName[]) =>
  new Set<unknown>(names.map((name) => name.toLowerCase()))
const UNREADABLE_ANCHORS = toRunbookAnchors(['PveApiUnreadable', 'PveViewStale'])
const APPLICATION_ANCHORS = toRunbookAnchors(listReportingAlerts(['application-down']))

/** A cluster without quorum is not trusted either, but its nodes still respond. */
export function isUnreadable({ trusted, nodes }: ClusterModel): boolean {
  return !trusted && nodes.every(({ viewQuality }) => viewQuality !== 'no-quorum')
}

/**
 * Returns the first serious problem, or else the first planned work. While Proxmox cannot be read, a warning may be out
 * of date and may hide something worse. So only what is critical or down comes before the reason for that.
 */
export function findTopProblem(
  rows: readonly ProblemRow[],
  status: Status,
  unreadableClusters: readonly string[],
): ProblemRow | undefined {
  const serious = rows.filter((row) => row.kind === 'power' || isTrouble(row))
  const planned = rows.find(({ kind, planned }) => planned && kind !== 'pause')
  if (unreadableClusters.length === 0) return serious[0] ?? planned

  const { problems } = status
  const downIds = new Set(problems.filter((problem) => reportsDown(problem, status)).map(({ id }) => id))
  const reason = problems.find(
    ({ runbook, cluster = '' }) => UNREADABLE_ANCHORS.has(runbook) && unreadableClusters.includes(cluster),
  )
  const outdatedIds = new Set(
    problems.filter(({ cluster = '' }) => unreadableClusters.includes(cluster)).map(({ id }) => id),
  )
  return (
    serious.find(({ id, kind, tone }) => kind === 'power' || tone === 'critical' || downIds.has(id)) ??
    rows.find(({ id }) => id === reason?.id) ??
    // A node can be off on purpose for months, so it must not hide the warnings about the rest of the site.
    (planned && (serious.find(({ id }) => !outdatedIds.has(id)) ?? planned))
  )
}

function reportsDown(problem: Problem, { hosts }: Status): boolean {
  const { kind, host, downGuests = [], runbook } = problem
  if (isIntendedStop(problem)) return false
  const isHostDown =
    (kind === 'host' || kind === 'storm') &&
    hosts.some(({ name, verdict }) => verdict !== 'up' && name === (host ?? name))
  return isHostDown || downGuests.length > 0 || APPLICATION_ANCHORS.has(runbook)
}

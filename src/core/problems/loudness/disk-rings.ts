import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { MINUTE_MS } from '../../time.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isOngoing } from '../grouping/members.ts'
import type { ChannelRecord } from '../grouping/record.ts'
import { listFaultyPoolMembers } from '../grouping/subjects.ts'
import type { ProblemContext, ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'

// A degraded pool shares the problem of its first failing disk. A further disk has a problem of its own, and also makes
// the pool worse. This file recognizes these two reports of one failure.

/** By default, smartd checks the disks at this interval. */
const SAME_FAILURE_MS = 30 * MINUTE_MS

export function listDiskAlerts(members: readonly ProblemMember[]): readonly ProblemAlert[] {
  return members
    .filter(isOngoing)
    .map(({ alert }) => alert)
    .filter(({ name, severity }) => findCorrelationRule(name)?.opens === 'disk' && isCriticalOrWorse(severity))
}

export function hasJustRung({ severity, postedMs }: ChannelRecord, nowMs: number): boolean {
  return isCriticalOrWorse(severity) && Math.abs(nowMs - postedMs) < SAME_FAILURE_MS
}

/** Reports whether the alerts that have just `rung` in other problems are about the same failure as `alert`. */
export function isSameDiskFailure(site: ProblemContext, alert: ProblemAlert, rung: readonly ProblemAlert[]): boolean {
  const { cluster, node, disk } = alert.labels
  const onNode = rung.map(({ labels }) => labels).filter((other) => other.cluster === cluster && other.node === node)
  const listLostDisks = (pool: Labels) =>
    listFaultyPoolMembers(site, pool)
      .filter(({ hasFailed }) => hasFailed)
      .map((member) => member.disk)
  if (disk !== undefined) return onNode.some((other) => listLostDisks(other).includes(disk))
  const lost = listLostDisks(alert.labels)
  const alreadyRung = lost.filter((name) => name !== undefined && onNode.some((other) => other.disk === name))
  // The pool's own problem has rung only for its first disk.
  return alreadyRung.length > 0 && lost.length - alreadyRung.length <= 1
}

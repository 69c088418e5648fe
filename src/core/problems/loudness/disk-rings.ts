import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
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

/** Reports whether one of two alerts is about a pool, and the other about a disk that has dropped out of that pool. */
export function isSameDiskFailure(site: ProblemContext, a: ProblemAlert, b: ProblemAlert): boolean {
  const [pool, { cluster, node, disk }] = a.labels.pool === undefined ? [b.labels, a.labels] : [a.labels, b.labels]
  if (disk === undefined || pool.cluster !== cluster || pool.node !== node) return false
  return listFaultyPoolMembers(site, pool).some((member) => member.hasFailed && member.disk === disk)
}

import { START_GRACE_S } from '../cluster/boots.ts'
import type { GuestRun } from '../cluster/guest-runs.ts'
import { shouldRun } from '../cluster/guest-state.ts'
import { isLoss } from '../cluster/guest-stops.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes, toWallMs } from '../cluster/node-times.ts'
import { findResetStop } from '../cluster/reset-stops.ts'
import { MINUTE_S } from '../time.ts'
import type { GuestAssessment, GuestFacts } from './types.ts'

// A guest's record sees no stop without quorum, so that none can permit a start. This file finds the stops to report.

/** The owner gets this long to bring another node up. The alert then waits three more minutes. */
const LONE_BOOT_S = 12 * MINUTE_S

/** Returns undefined unless a node without quorum lists the guest as stopped, and its owner has to be told. */
export function findStopWithoutQuorum(
  guest: GuestModel,
  facts: GuestFacts,
): Pick<GuestAssessment, 'cause' | 'stop' | 'failedMs'> | undefined {
  const { model, evidence } = facts
  const run = guest.isStoppedWithoutQuorum ? evidence.guestRuns?.[guest.id] : undefined
  if (run === undefined) return undefined
  const reset = findResetStop(guest, run, evidence.findResetRequest?.(guest.id), model.tasks)
  if (reset === undefined) return isMissed(guest, run, facts) ? { cause: 'unexplained' } : undefined
  // The quorum may be back in time for the second half of the reset.
  if (getNodeTimes(model, guest.node).nowS - reset.atS < START_GRACE_S) return undefined
  return { cause: 'failure', stop: reset, failedMs: toWallMs(model, guest.node, reset.atS) }
}

function isMissed(guest: GuestModel, { seenS, stoppedMs, stop, task }: GuestRun, facts: GuestFacts): boolean {
  const { nowS, bootedS = Infinity } = getNodeTimes(facts.model, guest.node)
  const hasNoStop = stoppedMs === undefined && (task === undefined || task.kind === 'start')
  if (seenS !== undefined && seenS > bootedS) return hasNoStop
  if (nowS - bootedS < LONE_BOOT_S) return false
  // The record has begun without quorum.
  if (seenS === undefined) return hasNoStop
  if (!isQuorumGivenUp(facts)) return false
  const wasShutDownWithNode = task?.kind === 'node-stop' && task.startS < bootedS
  const isDueAtBoot = wasShutDownWithNode || (isLoss(stop) && (task?.kind ?? 'start') === 'start')
  return hasNoStop || (isDueAtBoot && shouldRun(guest) === true)
}

/** A node that is missing for any other reason is about to come back, or rings itself. */
function isQuorumGivenUp({ model, evidence }: GuestFacts): boolean {
  const missing = model.nodes.filter(({ viewQuality }) => viewQuality !== 'no-quorum')
  return missing.length > 0 && missing.every(({ name }) => evidence.nodesLeftOff?.includes(name))
}

import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { isOngoing } from '../../../core/problems/grouping/members.ts'
import { listCalledReasons, type ProblemRecord, type RingReason } from '../../../core/problems/grouping/record.ts'
import { listRingReasons } from '../../../core/problems/loudness/rings.ts'
import { getRingMode } from '../../../core/problems/posting/ring-modes.ts'
import { openCall } from '../grouping/notifications.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { type LoadedProblemMember, listReceivers, loadSituation } from './messages.ts'
import { problemGroupName } from './records.ts'

/**
 * Calls each receiver once for each reason that a problem gives it. No alert has to change for that, since time may
 * simply have run out. The call goes along the receiver's chain, so that a failing channel cannot swallow it.
 */
export function ringIfNeeded(
  tx: AlertTransaction,
  record: ProblemRecord,
  allMembers: readonly LoadedProblemMember[],
): ProblemRecord {
  const { setup, nowMs } = tx
  const members = allMembers.filter(
    ({ incident }) => incident.muted?.by !== 'silence' && setup.shouldRemind?.(incident) !== false,
  )
  // Alerts that fire together share a message, as they do when they are grouped.
  const isGrouped = ({ incident }: LoadedProblemMember) =>
    incident.told || Math.abs(nowMs - incident.updatedMs) >= setup.policy.groupWaitMs
  if (getRingMode(setup.policy).listCalls(loadSituation(tx, record, members.filter(isGrouped))).length === 0)
    return record
  const calls = [...(record.calls ?? [])]
  for (const receiver of setup.policy.receivers) {
    const routed = members.filter(({ incident }) => listReceivers(tx, incident, true).includes(receiver.name))
    const lead = routed.findLast((member) => isOngoing(member) && !member.incident.acknowledged) ?? routed[0]
    if (lead === undefined || listNewReasons(tx, record, receiver, routed.filter(isGrouped)).length === 0) continue
    openCall(tx, { receiver, group: problemGroupName(record), isDigest: false }, lead.incident, 'ring')
    calls.push(...listNewReasons(tx, record, receiver, routed).map((reason) => ({ receiver: receiver.name, reason })))
  }
  return { ...record, calls }
}

/** Leaves out what the receiver has been called for, and what has reached all the channels of one of its steps. */
function listNewReasons(
  tx: AlertTransaction,
  record: ProblemRecord,
  { name, chain }: ReceiverPolicy,
  members: readonly LoadedProblemMember[],
): readonly RingReason[] {
  const situation = loadSituation(tx, record, members)
  const rings = listCalledReasons(record, (receiver) => receiver === name)
  const steps = chain.map((step) => step.filter(tx.setup.isHumanFacing)).filter((step) => step.length > 0)
  const missed = steps.map((step) => step.flatMap((channel) => listRingReasons(situation, { channel, rings })))
  return missed.some((reasons) => reasons.length === 0) ? [] : missed.flat()
}

import { parseJournalLine } from './journal-line.ts'

/** The membership changes in one node's corosync log, by node ID. */
export type MembershipChanges = {
  /** The nodes that left the cluster cleanly in the previous poll and have not rejoined since. */
  readonly departedNodeIds: readonly number[]
  readonly joined: readonly number[]
  /**
   * The nodes that have just left the cluster. Corosync may still report that they failed, so they are not treated as
   * departed yet. Pass them as `previousPending` to the next call of `parseMembershipChanges`.
   */
  readonly pending: readonly number[]
}

/** Matches `A new membership (3.11) was formed. Members joined: 2 left: 1`. */
const MEMBERSHIP_FORMED_PATTERN =
  /^\s*\[TOTEM \] A new membership \([^)]*\) was formed\. Members(?: joined:((?: \d+)+))?(?: left:((?: \d+)+))?/
/**
 * Matches the corosync message about nodes that disappeared without a leave message, because they died or were cut off.
 */
const MISSING_LEAVE_MESSAGE_PATTERN = /^\s*\[TOTEM \] Failed to receive the leave message\. failed:((?: \d+)+)/

/**
 * Extracts membership changes from the corosync lines that were logged since the last poll. Corosync's leave message
 * distinguishes a clean stop from a crash, because a crashed node cannot send it.
 */
export function parseMembershipChanges(
  lines: readonly string[],
  previousPending: readonly number[],
): MembershipChanges {
  const newlyLeftIds = new Set<number>()
  const joined = new Set<number>()
  const pendingIds = new Set(previousPending)
  for (const text of lines) {
    const line = parseJournalLine(text)
    if (line?.identifier !== 'corosync') continue
    const membership = MEMBERSHIP_FORMED_PATTERN.exec(line.message)
    if (membership !== null) {
      for (const id of parseNodeIds(membership[1])) {
        joined.add(id)
        newlyLeftIds.delete(id)
        pendingIds.delete(id)
      }
      for (const id of parseNodeIds(membership[2])) {
        newlyLeftIds.add(id)
        joined.delete(id)
      }
    }
    for (const id of parseNodeIds(MISSING_LEAVE_MESSAGE_PATTERN.exec(line.message)?.[1])) {
      newlyLeftIds.delete(id)
      pendingIds.delete(id)
    }
  }
  return { departedNodeIds: [...pendingIds], joined: [...joined], pending: [...newlyLeftIds] }
}

function parseNodeIds(text: string | undefined): number[] {
  return (text ?? '').trim().split(' ').filter(Boolean).map(Number)
}

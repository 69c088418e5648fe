import { type Backoff, finishActionAttempt } from '../actions/attempt.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import type { ClusterProgress, GuestProgress, HostProgress } from '../state/features/ups.ts'
import { guestKey, recordGuestBlocked } from './guests/progress.ts'
import { recordGuestStopped } from './guests/stop.ts'
import { recordCephFlagsChanged } from './ha/ceph-flags.ts'
import { recordHaArmed, recordHaReleased, recordServicesIgnored } from './ha/release.ts'
import { wakePacketSentAt } from './hosts/start-pacing.ts'
import type { OutageEditor } from './outage-editor.ts'

const MIN_RETRY_MS = 5_000
const MAX_RETRY_MS = 60_000
/** An accepted shutdown command is repeated only if the host is still alive after this time. */
const SHUTDOWN_RESEND_DELAY_MS = 60_000

/**
 * Stores an action's result in the record of the affected host, cluster or guest. The result is ignored if a newer
 * action has replaced this one.
 */
export function handleActionResult(editor: OutageEditor, action: string, result: ActionResult): void {
  for (const host of editor.hosts()) {
    if (host.attempt.actionId === action) return handleHostResult(editor, host, result)
  }
  for (const cluster of Object.values(editor.outage.clusters)) {
    if (cluster.haAttempt.actionId === action) return handleHaResult(editor, cluster, result)
    if (cluster.cephAttempt.actionId === action) return handleCephResult(editor, cluster, result)
    if (cluster.replicationAttempt.actionId === action) {
      return editor.setCluster(cluster.cluster, {
        replicationAttempt: finishActionAttempt(editor.draft, cluster.replicationAttempt, result, backoff),
      })
    }
  }
  for (const guest of Object.values(editor.outage.guests)) {
    if (guest.attempt.actionId === action) return handleGuestResult(editor, guest, result)
  }
}

/**
 * Returns the delay before an action is retried. An action with an unknown outcome may have succeeded, so its minimum
 * delay is doubled. Repeating a successful action is harmless.
 */
const backoff: Backoff = (outcome, attempts) => {
  if (outcome === 'done') return SHUTDOWN_RESEND_DELAY_MS
  const waitMs = Math.min(MAX_RETRY_MS, MIN_RETRY_MS * 2 ** Math.min(attempts - 1, 6))
  return outcome === 'unclear' ? Math.max(waitMs, 2 * MIN_RETRY_MS) : waitMs
}

function handleHostResult(editor: OutageEditor, host: HostProgress, result: ActionResult): void {
  const mayBoot = host.step === 'starting' && result.outcome !== 'failed'
  editor.setHost(host.host, {
    attempt: finishActionAttempt(editor.draft, host.attempt, result, backoff),
    ...(mayBoot ? { switchedOnAt: wakePacketSentAt(host, editor.now) } : {}),
  })
}

function handleHaResult(
  editor: OutageEditor,
  { cluster, ha, haAttempt, haMethod }: ClusterProgress,
  result: ActionResult,
): void {
  if (result.outcome !== 'done')
    return editor.setCluster(cluster, { haAttempt: finishActionAttempt(editor.draft, haAttempt, result, backoff) })
  if (ha === 'quieting')
    haMethod === 'ignore' ? recordServicesIgnored(editor, cluster) : recordHaReleased(editor, cluster)
  else if (ha === 'arming') recordHaArmed(editor, cluster)
}

function handleCephResult(editor: OutageEditor, { cluster, cephAttempt }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done')
    return editor.setCluster(cluster, { cephAttempt: finishActionAttempt(editor.draft, cephAttempt, result, backoff) })
  recordCephFlagsChanged(editor, cluster)
}

function handleGuestResult(editor: OutageEditor, guest: GuestProgress, result: ActionResult): void {
  const attempt = finishActionAttempt(editor.draft, guest.attempt, result, backoff)
  const key = guestKey(guest)
  if (result.outcome !== 'done') {
    editor.setGuest(key, { ...guest, attempt })
    // Only a definite failure marks the guest as blocked. If the outcome is unknown, the action may still take effect,
    // so the plan keeps waiting for the guest.
    if (result.outcome === 'failed') recordGuestBlocked(editor, key, result.sentence)
    return
  }
  if (guest.step === 'stopping') return recordGuestStopped(editor, guest)
  // Do not mark the guest as started until it is seen running, because HA accepts the command first and starts the
  // guest later.
  editor.setGuest(key, { ...guest, attempt })
}

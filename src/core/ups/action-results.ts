import { type Backoff, endAttempt } from '../actions/attempt.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import type { ClusterProgress, GuestProgress, HostProgress } from '../state/features/ups.ts'
import { guestKey, recordGuestBlocked } from './guests/progress.ts'
import { recordGuestStopped } from './guests/stop.ts'
import { recordCephFlagsChanged } from './ha/ceph-flags.ts'
import { recordHaArmed, recordHaReleased, recordServicesIgnored } from './ha/release.ts'
import { wokenAt } from './hosts/switching-on.ts'
import type { OutageEditor } from './outage-edit.ts'

const MIN_RETRY_MS = 5_000
const MAX_RETRY_MS = 60_000
/** An accepted shutdown command is repeated only if the host is still alive after this time. */
const ACCEPTED_RETRY_MS = 60_000

/**
 * Routes the result of an action to the host, cluster or guest that sent it. The result of a superseded action is
 * ignored.
 */
export function handleActionResult(edit: OutageEditor, action: string, result: ActionResult): void {
  for (const host of edit.hosts()) {
    if (host.attempt.actionId === action) return handleHostResult(edit, host, result)
  }
  for (const cluster of Object.values(edit.outage.clusters)) {
    if (cluster.haAttempt.actionId === action) return handleHaResult(edit, cluster, result)
    if (cluster.cephAttempt.actionId === action) return handleCephResult(edit, cluster, result)
    if (cluster.replicationAttempt.actionId === action) {
      return edit.setCluster(cluster.cluster, {
        replicationAttempt: endAttempt(edit.draft, cluster.replicationAttempt, result, backoff),
      })
    }
  }
  for (const guest of Object.values(edit.outage.guests)) {
    if (guest.attempt.actionId === action) return handleGuestResult(edit, guest, result)
  }
}

/**
 * An action with an unclear outcome may have worked. Repeating it is harmless, but the backoff is longer than after a
 * definite failure.
 */
const backoff: Backoff = (outcome, attempts) => {
  if (outcome === 'done') return ACCEPTED_RETRY_MS
  const waitMs = Math.min(MAX_RETRY_MS, MIN_RETRY_MS * 2 ** Math.min(attempts - 1, 6))
  return outcome === 'unclear' ? Math.max(waitMs, 2 * MIN_RETRY_MS) : waitMs
}

function handleHostResult(edit: OutageEditor, host: HostProgress, result: ActionResult): void {
  const mayBoot = host.step === 'starting' && result.outcome !== 'failed'
  edit.setHost(host.host, {
    attempt: endAttempt(edit.draft, host.attempt, result, backoff),
    ...(mayBoot ? { switchedOnAt: wokenAt(host, edit.now) } : {}),
  })
}

function handleHaResult(
  edit: OutageEditor,
  { cluster, ha, haAttempt, haMethod }: ClusterProgress,
  result: ActionResult,
): void {
  if (result.outcome !== 'done')
    return edit.setCluster(cluster, { haAttempt: endAttempt(edit.draft, haAttempt, result, backoff) })
  if (ha === 'quieting') haMethod === 'ignore' ? recordServicesIgnored(edit, cluster) : recordHaReleased(edit, cluster)
  else if (ha === 'arming') recordHaArmed(edit, cluster)
}

function handleCephResult(edit: OutageEditor, { cluster, cephAttempt }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done')
    return edit.setCluster(cluster, { cephAttempt: endAttempt(edit.draft, cephAttempt, result, backoff) })
  recordCephFlagsChanged(edit, cluster)
}

function handleGuestResult(edit: OutageEditor, guest: GuestProgress, result: ActionResult): void {
  const ask = endAttempt(edit.draft, guest.attempt, result, backoff)
  const key = guestKey(guest)
  if (result.outcome !== 'done') {
    edit.setGuest(key, { ...guest, attempt: ask })
    // After an unclear outcome the action may still take effect, so the plan keeps waiting for the guest.
    if (result.outcome === 'failed') recordGuestBlocked(edit, key, result.sentence)
    return
  }
  if (guest.step === 'stopping') return recordGuestStopped(edit, guest)
  // The guest counts as started only once it is seen running, because HA accepts the command and starts it later.
  edit.setGuest(key, { ...guest, attempt: ask })
}

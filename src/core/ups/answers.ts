import { type Backoff, endAttempt } from '../actions/attempt.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import type { ClusterProgress, GuestProgress, HostProgress } from '../state/features/ups.ts'
import { guestKey, noteHeldUp } from './guests/progress.ts'
import { noteStopped } from './guests/stop.ts'
import { noteCephFlags } from './ha/ceph-flags.ts'
import { noteArmed, noteFollowed, noteQuiet } from './ha/quieting.ts'
import { wokenAt } from './hosts/switching-on.ts'
import type { OutageEdit } from './outage-edit.ts'

const FIRST_AGAIN_MS = 5_000
const LAST_AGAIN_MS = 60_000
/** An accepted shutdown command is repeated only if the host is still alive after this time. */
const TAKEN_AGAIN_MS = 60_000

/**
 * Routes the result of an action to the host, cluster or guest that sent it. The result of a superseded action is
 * ignored.
 */
export function takeAnswer(edit: OutageEdit, action: string, result: ActionResult): void {
  for (const host of edit.hosts()) {
    if (host.ask.errand === action) return answerHost(edit, host, result)
  }
  for (const cluster of Object.values(edit.outage.clusters)) {
    if (cluster.haAsk.errand === action) return answerHa(edit, cluster, result)
    if (cluster.cephAsk.errand === action) return answerCeph(edit, cluster, result)
    if (cluster.replicateAsk.errand === action) {
      return edit.setCluster(cluster.cluster, {
        replicateAsk: endAttempt(edit.draft, cluster.replicateAsk, result, backoff),
      })
    }
  }
  for (const guest of Object.values(edit.outage.guests)) {
    if (guest.ask.errand === action) return answerGuest(edit, guest, result)
  }
}

/**
 * An action with an unclear outcome may have worked. Repeating it is harmless, but the backoff is longer than after a
 * definite failure.
 */
const backoff: Backoff = (outcome, attempts) => {
  if (outcome === 'done') return TAKEN_AGAIN_MS
  const waitMs = Math.min(LAST_AGAIN_MS, FIRST_AGAIN_MS * 2 ** Math.min(attempts - 1, 6))
  return outcome === 'unclear' ? Math.max(waitMs, 2 * FIRST_AGAIN_MS) : waitMs
}

function answerHost(edit: OutageEdit, host: HostProgress, result: ActionResult): void {
  const mayBoot = host.step === 'starting' && result.outcome !== 'failed'
  edit.setHost(host.host, {
    ask: endAttempt(edit.draft, host.ask, result, backoff),
    ...(mayBoot ? { switchedOnAt: wokenAt(host, edit.now) } : {}),
  })
}

function answerHa(edit: OutageEdit, { cluster, ha, haAsk, haWay }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done')
    return edit.setCluster(cluster, { haAsk: endAttempt(edit.draft, haAsk, result, backoff) })
  if (ha === 'quieting') haWay === 'ignore' ? noteFollowed(edit, cluster) : noteQuiet(edit, cluster)
  else if (ha === 'arming') noteArmed(edit, cluster)
}

function answerCeph(edit: OutageEdit, { cluster, cephAsk }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done')
    return edit.setCluster(cluster, { cephAsk: endAttempt(edit.draft, cephAsk, result, backoff) })
  noteCephFlags(edit, cluster)
}

function answerGuest(edit: OutageEdit, guest: GuestProgress, result: ActionResult): void {
  const ask = endAttempt(edit.draft, guest.ask, result, backoff)
  const key = guestKey(guest)
  if (result.outcome !== 'done') {
    edit.setGuest(key, { ...guest, ask })
    // After an unclear outcome the action may still take effect, so the plan keeps waiting for the guest.
    if (result.outcome === 'failed') noteHeldUp(edit, key, result.sentence)
    return
  }
  if (guest.step === 'stopping') return noteStopped(edit, guest)
  // The guest counts as started only once it is seen running, because HA accepts the command and starts it later.
  edit.setGuest(key, { ...guest, ask })
}

import type { ActionResult } from '../cluster/actions.ts'
import { later } from '../time.ts'
import { guestKey, noteHeldUp } from './guests/progress.ts'
import { noteStopped } from './guests/stop.ts'
import { noteCephFlags } from './ha/ceph-flags.ts'
import { noteArmed, noteFollowed, noteQuiet } from './ha/quieting.ts'
import { wokenAt } from './hosts/switching-on.ts'
import type { OutageEdit } from './outage-edit.ts'
import type { Ask, ClusterProgress, GuestProgress, HostProgress } from './types.ts'

const FIRST_AGAIN_MS = 5_000
const LAST_AGAIN_MS = 60_000
/** After an order to shut down was taken it is repeated only if the host lives on for as long as this. */
const TAKEN_AGAIN_MS = 60_000

/** What came of an action, for whoever asked it. An answer that nobody waits for any more changes nothing. */
export function takeAnswer(edit: OutageEdit, action: string, result: ActionResult): void {
  for (const host of edit.hosts()) {
    if (host.ask.errand === action) return answerHost(edit, host, result)
  }
  for (const cluster of Object.values(edit.outage.clusters)) {
    if (cluster.haAsk.errand === action) return answerHa(edit, cluster, result)
    if (cluster.cephAsk.errand === action) return answerCeph(edit, cluster, result)
    if (cluster.replicateAsk.errand === action) {
      return edit.setCluster(cluster.cluster, { replicateAsk: settled(edit, cluster.replicateAsk, result) })
    }
  }
  for (const guest of Object.values(edit.outage.guests)) {
    if (guest.ask.errand === action) return answerGuest(edit, guest, result)
  }
}

/** `unclear` may have worked: it is asked again, which is harmless, only later than what certainly failed. */
function settled(edit: OutageEdit, ask: Ask, { outcome, sentence }: ActionResult): Ask {
  if (outcome === 'done') {
    return { attempts: ask.attempts, taken: true, nextAt: later(edit.now, TAKEN_AGAIN_MS), askedAt: ask.askedAt }
  }
  const waitMs = Math.min(LAST_AGAIN_MS, FIRST_AGAIN_MS * 2 ** Math.min(ask.attempts - 1, 6))
  const nextAt = later(edit.now, outcome === 'unclear' ? Math.max(waitMs, 2 * FIRST_AGAIN_MS) : waitMs)
  edit.draft.wakeBy(nextAt)
  return { attempts: ask.attempts, nextAt, lastError: sentence, askedAt: ask.askedAt }
}

function answerHost(edit: OutageEdit, host: HostProgress, result: ActionResult): void {
  const mayBoot = host.step === 'starting' && result.outcome !== 'failed'
  edit.setHost(host.host, {
    ask: settled(edit, host.ask, result),
    ...(mayBoot ? { switchedOnAt: wokenAt(host, edit.now) } : {}),
  })
}

function answerHa(edit: OutageEdit, { cluster, ha, haAsk, haWay }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done') return edit.setCluster(cluster, { haAsk: settled(edit, haAsk, result) })
  if (ha === 'quieting') haWay === 'ignore' ? noteFollowed(edit, cluster) : noteQuiet(edit, cluster)
  else if (ha === 'arming') noteArmed(edit, cluster)
}

function answerCeph(edit: OutageEdit, { cluster, cephAsk }: ClusterProgress, result: ActionResult): void {
  if (result.outcome !== 'done') return edit.setCluster(cluster, { cephAsk: settled(edit, cephAsk, result) })
  noteCephFlags(edit, cluster)
}

function answerGuest(edit: OutageEdit, guest: GuestProgress, result: ActionResult): void {
  const ask = settled(edit, guest.ask, result)
  const key = guestKey(guest)
  if (result.outcome !== 'done') {
    edit.setGuest(key, { ...guest, ask })
    // What is unclear may yet follow the order: it is waited for.
    if (result.outcome === 'failed') noteHeldUp(edit, key, result.sentence)
    return
  }
  if (guest.step === 'stopping') return noteStopped(edit, guest)
  // That it runs is seen: HA takes the order, and starts it in its own time.
  edit.setGuest(key, { ...guest, ask })
}

import { INITIAL_ATTEMPT } from '../actions/attempt.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import { listOomKills } from '../checks/guests/oom-kills.ts'
import { findLoss } from '../cluster/guest-runs.ts'
import { isManagedByHa, toStartStatus } from '../cluster/guest-state.ts'
import { describeStop } from '../cluster/guest-stops.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes } from '../cluster/node-times.ts'
import { getDependencies, isWatchdogGuest } from '../dependencies/queries.ts'
import { formatGuestName } from '../format.ts'
import { Draft } from '../state/draft.ts'
import type { LossCause } from '../state/features/guest-repairs.ts'
import type { State } from '../state/types.ts'
import { isExcludedFromRecovery } from './recover.ts'
import { isClusterKnown } from './start/lost-guests.ts'
import { findRestartHold } from './start/repair-holds.ts'
import { describeBlockingLock } from './start/starter.ts'

// This file tells the owner of one guest who would bring it back. For the watchdog's part, it asks the code that decides.

/** `held` is for a reason that may pass, such as a pause. With `ha`, the outcome depends on HA's placement. */
type Answer = { readonly verdict: 'yes' | 'no' | 'held' | 'ha' | 'unknown'; readonly sentence: string }

export type Comeback = {
  readonly cases: readonly (Answer & { readonly title: string })[]
  /** Says how to exempt the guest, or how to end its exemption. */
  readonly exemption: string
}

type Subject = { readonly state: State; readonly context: ClusterContext; readonly guest: GuestModel }

/** Returns undefined for a template, which cannot run. */
export function predictComeback(state: State, context: ClusterContext, guest: GuestModel): Comeback | undefined {
  if (guest.template) return undefined
  return { cases: listCases({ state, context, guest }), exemption: describeExemption(guest) }
}

function listCases(subject: Subject): Comeback['cases'] {
  const { context, guest } = subject
  const only = (answer: Answer) => [{ title: 'Now', ...answer }]
  if (!isClusterKnown(context.model) || guest.running === undefined)
    return only({ verdict: 'unknown', sentence: 'Proxmox has not reported its state recently.' })
  const loss = findLoss(context.evidence.guestRuns, guest)
  if (loss !== undefined) {
    const answer = askWatchdog(subject, loss.cause, 'The watchdog will try to start it as soon as it is ready.')
    return only({ ...answer, sentence: `It ${describeStop(loss, guest.node)}. ${answer.sentence}` })
  }
  if (isManagedByHa(guest)) {
    const sentence = `HA decides whether it runs. The screen of ${guest.node} says whether HA could restart its guests elsewhere.`
    return [{ title: 'After a crash or a kill', verdict: 'ha', sentence }]
  }
  if (guest.onboot === undefined) return only({ verdict: 'unknown', sentence: 'Its configuration has not been read.' })
  if (!guest.running || guest.frozen === 'paused') {
    const atBoot = guest.onboot ? ` Proxmox starts it when ${guest.node} boots.` : ''
    return only({
      verdict: 'no',
      sentence: `No failure is known to have stopped it, so the watchdog leaves it alone.${atBoot}`,
    })
  }
  return [
    { title: `After a crash of ${guest.node}`, ...predictAfterCrash(subject) },
    { title: 'After a kill for lack of memory', ...predictAfterKill(subject) },
  ]
}

function predictAfterCrash(subject: Subject): Answer {
  const { context, guest } = subject
  const { id, node, lock } = guest
  if (guest.onboot) {
    // A node removes backup locks when it boots.
    const lockText = lock === 'backup' ? undefined : describeBlockingLock(id, toStartStatus(guest, context.model))
    return lockText === undefined
      ? { verdict: 'yes', sentence: `It has "Start at boot", so Proxmox starts it once ${node} is back.` }
      : { verdict: 'held', sentence: `It has "Start at boot", but ${lockText}.` }
  }
  const lostWatchdog = context.model.guests.find(
    (other) => other.node === node && !other.onboot && !isManagedByHa(other) && runsWatchdog(subject, other),
  )
  if (lostWatchdog !== undefined) {
    const sentence = `The watchdog would stay down, because it runs in ${formatGuestName(lostWatchdog)}, which has no "Start at boot".`
    return { verdict: 'no', sentence }
  }
  return forecast(subject, 'node-failure', `The watchdog starts it once ${node} and its storage are back.`)
}

function predictAfterKill(subject: Subject): Answer {
  const { context, guest } = subject
  const { node } = guest
  if (runsWatchdog(subject, guest))
    return { verdict: 'no', sentence: 'It runs the watchdog, which cannot start itself.' }
  const answer = forecast(subject, 'oom', `The watchdog starts it once ${node} has enough free memory.`)
  const { ignoresJournals, journalErrors } = context.evidence
  if (answer.verdict === 'no' || (!ignoresJournals && journalErrors?.[node] === undefined)) return answer
  return {
    verdict: 'no',
    sentence: `The watchdog does not read the journal of ${node}, so a kill looks like a shutdown.`,
  }
}

function runsWatchdog({ state, context }: Subject, { id }: GuestModel): boolean {
  return isWatchdogGuest(getDependencies(state), context.model.cluster, id)
}

/** Predicts the repair of a loss that has not happened yet. */
function forecast(subject: Subject, cause: LossCause, promise: string): Answer {
  const answer = askWatchdog(subject, cause, promise)
  const limit = answer.verdict === 'no' ? undefined : findRepeatLimit(subject, cause)
  return limit?.lasting ? { verdict: 'no', sentence: `The watchdog would not start it. ${limit.sentence}` } : answer
}

function askWatchdog({ context: { evidence }, guest }: Subject, cause: LossCause, promise: string): Answer {
  const { kind, reason = '' } = evidence.predictRepair?.(guest, cause) ?? {}
  if (kind === 'off') return { verdict: 'no', sentence: `The watchdog would not start it, because ${reason}` }
  if (kind === 'refused') return { verdict: 'no', sentence: `The watchdog would not start it. ${reason}` }
  if (kind === 'held') return { verdict: 'held', sentence: `The watchdog would not start it for now. ${reason}` }
  if (kind === undefined || evidence.privileges === undefined)
    return { verdict: 'unknown', sentence: 'The privileges of the API token have not been read.' }
  return { verdict: 'yes', sentence: `${promise} ${reason}`.trimEnd() }
}

/** Applies the limits on repeated repairs to a loss at this moment. */
function findRepeatLimit({ state, context, guest }: Subject, cause: LossCause) {
  const { model } = context
  const { cluster, at } = model
  const { id, name, node } = guest
  const history = state.guestRepairs[`${cluster}/${id}`]?.history ?? []
  const repairCase = {
    observed: { ...toStartStatus(guest, model), guest: id, name, upMs: 0, isConfirmed: false },
    loss: { cause, atS: getNodeTimes(model, node).nowS, isOld: false, hadStorageFault: false },
    repair: { cluster, guest: id, name, node, attempt: INITIAL_ATTEMPT, history },
    purpose: 'guest-repair',
  } as const
  const oomKills = [...listOomKills(context).filter(({ isBacklog }) => !isBacklog), { guest: id, node, at }]
  return findRestartHold(new Draft(state, at), repairCase, { cluster, guests: [], oomKills })
}

function describeExemption(guest: GuestModel): string {
  if (isManagedByHa(guest))
    return 'To exempt it, remove it from HA and tag it `no-recover` in Proxmox. The tag alone does not stop HA.'
  if (isExcludedFromRecovery(guest)) {
    const atBoot = guest.onboot ? ' To keep it off after a boot too, turn off "Start at boot".' : ''
    return `Its tag \`no-recover\` or \`maintenance\` exempts it from the watchdog’s restarts.${atBoot}`
  }
  const atBoot = guest.onboot === false ? '' : ', and turn off "Start at boot"'
  return `To exempt it, tag it \`no-recover\` in Proxmox${atBoot}.`
}

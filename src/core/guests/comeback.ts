import { INITIAL_ATTEMPT } from '../actions/attempt.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import { listOomKills } from '../checks/guests/oom-kills.ts'
import { incompleteTaskListReason } from '../cluster/boot-start.ts'
import { findLoss, recallGuest } from '../cluster/guest-runs.ts'
import { isManagedByHa, toStartStatus } from '../cluster/guest-state.ts'
import { describeStop } from '../cluster/guest-stops.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes } from '../cluster/node-times.ts'
import { findStartall } from '../cluster/startall.ts'
import { listNodeStorages } from '../cluster/storage-problems.ts'
import { getDependencies, isWatchdogGuest } from '../dependencies/queries.ts'
import { formatGuestName, formatList } from '../format.ts'
import { findPresence, isNodeDead } from '../power/presence/presence.ts'
import { isGuestPending } from '../queries/plan-progress.ts'
import { activePowerOutage } from '../queries/supply.ts'
import { Draft } from '../state/draft.ts'
import type { LossCause } from '../state/features/guest-repairs.ts'
import { nodeToHostName } from '../state/node-hosts.ts'
import type { State } from '../state/types.ts'
import { isExcludedFromRecovery } from './recover.ts'
import { isClusterKnown } from './start/lost-guests.ts'
import { checkStartall, listGuestsAddedByBoot, listRivals } from './start/readiness.ts'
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
  const recalled = recallGuest(guest, context.evidence.guestRuns?.[guest.id])
  return { cases: listCases({ state, context, guest: recalled }), exemption: describeExemption(recalled) }
}

function listCases(subject: Subject): Comeback['cases'] {
  const { context, guest } = subject
  const only = (answer: Answer) => [{ title: 'Now', ...answer }]
  if (isNodeDown(subject)) return [{ title: `While ${guest.node} is down`, ...predictWhileNodeIsDown(subject) }]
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
    const atBoot = guest.onboot
      ? ` ${describeSkippedStartall(subject) ?? `Proxmox starts it when ${guest.node} boots.`}`
      : ''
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

function getHostName({ state, context, guest }: Subject): string {
  return nodeToHostName(state, context.model.cluster, guest.node)
}

const isNodeDown = ({ state, context, guest }: Subject) => isNodeDead(state, context.model, guest.node)

/** The record explains a stop only once the node is back. Until then, a guest without a stop task counts as lost. */
function predictWhileNodeIsDown(subject: Subject): Answer {
  const { state, context, guest } = subject
  const { node, onboot } = guest
  const run = context.evidence.guestRuns?.[guest.id]
  if (isManagedByHa(guest)) return { verdict: 'ha', sentence: 'HA decides whether and where it is started again.' }
  const obstacle = onboot ? describeBootObstacle(subject) : undefined
  if (obstacle !== undefined) return { verdict: 'held', sentence: `It has "Start at boot", but ${obstacle}` }
  if (onboot) return { verdict: 'yes', sentence: `It has "Start at boot", so Proxmox starts it once ${node} is back.` }
  if (onboot === undefined || run === undefined)
    return { verdict: 'unknown', sentence: `The watchdog had not seen it before ${node} went down.` }
  if (run.stop?.cause === 'update') return { verdict: 'held', sentence: 'The update that stopped it starts it again.' }
  const progress = activePowerOutage(state)?.guests[`${context.model.cluster}/${guest.id}`]
  if (progress !== undefined && !progress.isUnwanted && isGuestPending(progress))
    return { verdict: 'yes', sentence: `The power failure plan starts it once the power and ${node} are back.` }
  const loss = findLoss(context.evidence.guestRuns, guest)
  const wasStopped = run.stop !== undefined || (run.task?.kind ?? 'start') !== 'start'
  if (loss === undefined && (wasStopped || findPresence(state, getHostName(subject))?.stop !== undefined))
    return { verdict: 'no', sentence: 'It has no "Start at boot", and no failure is known to have stopped it.' }
  const promise = `The watchdog starts it once ${node} and its storage are back.`
  return withSkippedStartall(subject, askWatchdog(subject, loss?.cause ?? 'node-failure', promise))
}

function predictAfterCrash(subject: Subject): Answer {
  const { node, onboot } = subject.guest
  if (onboot) return predictStartAtBoot(subject)
  const answer =
    checkWatchdogReturns(subject) ??
    forecast(subject, 'node-failure', `The watchdog starts it once ${node} and its storage are back.`)
  return withSkippedStartall(subject, answer)
}

function withSkippedStartall(subject: Subject, answer: Answer): Answer {
  const skipped = answer.verdict === 'yes' ? describeSkippedStartall(subject) : undefined
  if (skipped === undefined) return answer
  return { verdict: 'held', sentence: `The watchdog would not start it after a boot like the last one. ${skipped}` }
}

function predictStartAtBoot(subject: Subject): Answer {
  const { context, guest } = subject
  const obstacle = describeBootObstacle(subject)
  if (obstacle !== undefined) return { verdict: 'held', sentence: `It has "Start at boot", but ${obstacle}` }
  const promise = `It has "Start at boot", so Proxmox starts it once ${guest.node} is back`
  const shared = listNodeStorages(guest.node, context.model)
    .filter(({ storage, shared }) => shared && guest.needs?.includes(storage))
    .map(({ storage }) => storage)
  if (shared.length === 0) return { verdict: 'yes', sentence: `${promise}.` }
  const condition = shared.length === 1 ? `storage ${shared[0]} is` : `storages ${formatList(shared)} are`
  const retry =
    checkWatchdogReturns(subject, shared) ??
    forecast(subject, 'boot-start', 'The watchdog starts it once its storage is back.')
  const otherwise = retry.sentence.replace(/^The /, 'the ')
  return { verdict: 'yes', sentence: `${promise}, if ${condition} up by then. Otherwise, ${otherwise}` }
}

/** A node removes backup locks when it boots. */
function describeLastingLock({ context, guest }: Subject): string | undefined {
  return guest.lock === 'backup' ? undefined : describeBlockingLock(guest.id, toStartStatus(guest, context.model))
}

/** Says why the start of a guest at the next boot would fail. */
function describeBootObstacle(subject: Subject): string | undefined {
  const { context, guest } = subject
  const skipped = describeSkippedStartall(subject)
  if (skipped !== undefined) return skipped
  const lockText = describeLastingLock(subject)
  if (lockText !== undefined) return `${lockText}.`
  // No storage is active on a node that is down.
  const missingStorage = isNodeDown(subject) ? undefined : toStartStatus(guest, context.model).missingStorage
  if (missingStorage !== undefined) return `storage ${missingStorage} is not active on ${guest.node}.`
  const rival = findEarlierRival(subject)
  return rival && `so has ${formatGuestName(rival)}, which would start first and take a PCI device of both.`
}

/**
 * Returns a guest that would start first and take one of this guest's PCI devices. Proxmox reserves no other kind of
 * device. It starts guests by their order, and then by ID.
 */
function findEarlierRival({ context: { model, evidence }, guest }: Subject): GuestModel | undefined {
  const getOrder = ({ order = Number.MAX_SAFE_INTEGER }: GuestModel) => order
  const earlier = listGuestsAddedByBoot(guest.node, model).filter(
    (other) => (getOrder(other) - getOrder(guest) || other.vmid - guest.vmid) < 0,
  )
  const isOwnPciDevice = (device: string) => device.startsWith('hostpci ') && guest.devices?.includes(device)
  return listRivals(guest, earlier, evidence.guestRuns ?? {}).find(({ other }) => other.devices?.some(isOwnPciDevice))
    ?.other
}

/** Reports whether a node has had the time to start its guests since it booted, and has not begun to. */
export function hasSkippedStartall(node: string, context: ClusterContext): boolean {
  const guest = context.model.guests.find((each) => each.node === node)
  if (guest === undefined || !context.boots[node]?.areGuestsDue) return false
  return describeSkippedStartall({ context, guest }) !== undefined
}

/** Returns a sentence only if the task list covers the node's current boot, and shows that it has had no `startall`. */
function describeSkippedStartall({ context, guest }: Omit<Subject, 'state'>): string | undefined {
  const { model, boots, evidence } = context
  const { node } = guest
  const boot = boots[node]
  if (boot === undefined || evidence.readiness === undefined) return undefined
  const { runs, nodeRuns } = evidence.readiness
  // The question is about the next boot, in which the guest will not have run yet.
  const hold = checkStartall({ ...guest, running: false }, model, { runs: {}, nodeRuns })
  if (hold?.code !== 'no-startall' || incompleteTaskListReason(guest, boot, model.tasks) !== undefined) return undefined
  const tasks = model.tasks.filter((task) => task.node === node)
  // A list without an older task may have been emptied since the boot.
  if (tasks.every(({ startS }) => startS >= boot.bootedAtS)) return boot.isWatchedSinceBoot ? hold.sentence : undefined
  // If the clock was wrong at the boot, the task is among those that seem to be older.
  return findStartall(node, { model, runs, taskLog: { node, tasks } }) === undefined ? hold.sentence : undefined
}

/** Returns an answer if the watchdog's own guest would stay down after a boot at which `lateStorages` are missing. */
function checkWatchdogReturns(subject: Subject, lateStorages: readonly string[] = []): Answer | undefined {
  const { context, guest } = subject
  const lost = context.model.guests
    .filter((other) => other.node === guest.node && !isManagedByHa(other) && runsWatchdog(subject, other))
    .find(({ onboot, needs }) => !onboot || needs?.some((storage) => lateStorages.includes(storage)))
  if (lost === undefined) return undefined
  const reason = lost.onboot ? 'needs the same storage' : 'has no "Start at boot"'
  const sentence = `The watchdog would stay down, because it runs in ${formatGuestName(lost)}, which ${reason}.`
  return { verdict: 'no', sentence }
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

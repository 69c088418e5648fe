import type { HoldTarget } from '../../actions/hold-rules.ts'
import { listActiveHolds } from '../../actions/holds.ts'
import { findOwnTask } from '../../cluster/guest-locks.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { CONSOLE_TASKS } from '../../cluster/tasks.ts'
import type { Hold } from '../../codes.ts'
import { describeService, getDependencies, isAt, listLostServices } from '../../dependencies/queries.ts'
import { formatGuestName, formatShortList } from '../../format.ts'
import type { Application, RestartEvidence } from '../../state/features/applications.ts'
import { getEffectiveMode } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import type { Interruption, OrderWarning } from '../order-warnings.ts'
import { findClusterResetBlocker } from '../recover.ts'
import { findExcuse, type Surroundings } from './excuses.ts'
import { findDown, isOnlyLooping, listWatched, wasUnavailableInThisRun } from './health.ts'
import { isNameServerTag } from './name-servers.ts'
import { DNS_ID, formatApplication } from './ports.ts'
import { isRedirectToDeadPort } from './protocols.ts'
import {
  checkOwnGuest,
  checkPrivilege,
  checkProviderTag,
  collectRestartEvidence,
  type RestartContext,
  type WatchedGuest,
} from './restart-evidence.ts'

// An operator may order a restart. This file says what refuses that order, and what only earns a warning.

const NAME_SERVER: Interruption = { id: 'name-server', title: 'the name server' }
const SHORT_FAILURE_MS = 2 * MINUTE_MS

export function findOrderHold(state: State, target: HoldTarget, now: Instant): Hold | undefined {
  return listActiveHolds(state, 'guest-order', target, now)[0]
}

export function collectOrderEvidence(watched: WatchedGuest, context: RestartContext): RestartEvidence {
  const { model, state, facts } = context
  const guest = { ...watched.guest, task: findOwnTask(watched.guest, model) }
  const blocker =
    checkOwnGuest(guest, model.cluster, state) ??
    checkPrivilege(guest, facts) ??
    findExcuse(guest, context) ??
    checkConsole(guest) ??
    findClusterResetBlocker(guest, model)
  return { ...collectRestartEvidence(watched, context), isOrdered: true, blocker }
}

/** The alert advises opening the console, whose task has a name that few would recognize. */
export function checkConsole({ task }: GuestModel): Hold | undefined {
  if (!CONSOLE_TASKS.has(task?.type ?? '')) return undefined
  return { code: 'task', sentence: 'Its console is open in Proxmox. Close that first.' }
}

export function listOrderWarnings(watched: WatchedGuest, surroundings: Surroundings): OrderWarning[] {
  return [
    warnOfPendingChanges(watched),
    warnOfUpgrade(watched),
    warnOfDependants(watched, surroundings),
    warnOfProviderTag(watched),
    warnOfHost(watched, surroundings),
    warnOfAnswering(watched),
    warnOfDryRun(surroundings),
  ].filter((warning) => warning !== undefined)
}

function warnOfPendingChanges({ observations }: WatchedGuest): OrderWarning | undefined {
  const { hasPendingChanges, isLastAnswer } = observations.network ?? {}
  if (hasPendingChanges === undefined || isLastAnswer)
    return { code: 'unread', sentence: 'It is not known whether the restart will apply pending changes.' }
  const sentence = 'The restart will apply the pending changes of the guest’s configuration.'
  return hasPendingChanges ? { code: 'pending-changes', sentence } : undefined
}

function warnOfUpgrade(watched: WatchedGuest): OrderWarning | undefined {
  const unavailable = listWatched(watched).filter(({ id }) => wasUnavailableInThisRun(watched, id))
  if (unavailable.length === 0) return undefined
  const titles = formatShortList(unavailable.map(formatApplication))
  return { code: 'upgrade', sentence: `An upgrade may be running, because there was a 503 from ${titles}.` }
}

/** Names the services that stop with a guest, and the running guests on its storages. */
function warnOfDependants(watched: WatchedGuest, { state, model }: Surroundings): OrderWarning | undefined {
  const { cluster, guests } = model
  const lost = listLostServices(getDependencies(state), (each) => isAt(each, { cluster, guest: watched.guest.id }))
  const services = [...lost.keys()]
  if (services.length === 0) return undefined
  const storages = services.filter((each) => each.kind === 'storage' && each.cluster === cluster)
  const users = guests.filter(({ running, needs }) => running && storages.some(({ name }) => needs?.includes(name)))
  const dependants = formatShortList([...services.map(describeService), ...users.map(formatGuestName)])
  const sentence = `The restart will interrupt what depends on the guest: ${dependants}.`
  const isOnlyNameServer = services.every(({ kind }) => kind === 'name-server')
  return isOnlyNameServer ? toNameServerWarning(watched, sentence) : { code: 'needed', sentence }
}

function warnOfProviderTag(watched: WatchedGuest): OrderWarning | undefined {
  const { guest } = watched
  const otherNeed = checkProviderTag({ tags: guest.tags.filter((tag) => !isNameServerTag(tag)) })
  if (otherNeed !== undefined) return otherNeed
  const need = checkProviderTag(guest)
  return need && toNameServerWarning(watched, need.sentence)
}

/** A ring need not name a name server that is dead already. */
function toNameServerWarning(watched: WatchedGuest, sentence: string): OrderWarning {
  return { code: 'name-server', sentence, subjects: findDown(watched, DNS_ID) === undefined ? [NAME_SERVER] : [] }
}

function warnOfHost({ guest }: WatchedGuest, { toHoldTarget }: Surroundings): OrderWarning | undefined {
  const { guestHost } = toHoldTarget(guest)
  if (guestHost === undefined) return undefined
  const sentence = `The guest is also the host ${guestHost}, whose recovery may take the restart for a failure.`
  return { code: 'host', sentence }
}

function warnOfAnswering(watched: WatchedGuest): OrderWarning | undefined {
  const answering = listWatched(watched)
    .filter(({ id }) => watched.observations.health[id]?.reply.outcome === 'answered' || hasOnlyJustFailed(watched, id))
    .filter((application) => !isRedirectToDeadPort(watched, application))
  if (answering.length === 0) return undefined
  return {
    code: 'answering',
    sentence: `The restart will interrupt what still responds: ${formatShortList(answering.map(formatApplication))}.`,
    // An application in a restart loop answers now and then, and is what the restart is for.
    subjects: answering
      .filter(({ id }) => !isOnlyLooping(watched, id))
      .map((application) => toInterruption(watched, application)),
  }
}

/** The ring for another application has to name this one too, or its press is refused once this one answers again. */
function hasOnlyJustFailed(watched: WatchedGuest, id: string): boolean {
  const { failedAt } = watched.observations.health[id] ?? {}
  if (failedAt === undefined || watched.record.down.length === 0) return false
  return findDown(watched, id) === undefined && elapsedMs(failedAt, watched.now) < SHORT_FAILURE_MS
}

function toInterruption(watched: WatchedGuest, application: Application): Interruption {
  const id = application.id === DNS_ID ? NAME_SERVER.id : `application/${application.id}`
  const { name } = application
  const isNameUnique = listWatched(watched).filter((each) => each.name === name).length === 1
  return { id, title: name !== undefined && isNameUnique ? name : formatApplication(application) }
}

function warnOfDryRun({ state }: Surroundings): OrderWarning | undefined {
  const sentence = 'Dry-run mode only blocks automatic actions. If you confirm, the guest will really be restarted.'
  return getEffectiveMode(state) === 'dry-run' ? { code: 'dry-run', sentence } : undefined
}

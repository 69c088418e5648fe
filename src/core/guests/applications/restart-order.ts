import type { HoldTarget } from '../../actions/hold-rules.ts'
import { listActiveHolds } from '../../actions/holds.ts'
import { findOwnTask } from '../../cluster/guest-locks.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { CONSOLE_TASKS } from '../../cluster/tasks.ts'
import type { Hold } from '../../codes.ts'
import { describeService, getDependencies, isAt, listLostServices } from '../../dependencies/queries.ts'
import { formatGuestName, formatShortList } from '../../format.ts'
import type { RestartEvidence } from '../../state/features/applications.ts'
import { getEffectiveMode } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { findClusterResetBlocker } from '../recover.ts'
import { findExcuse, type Surroundings } from './excuses.ts'
import { listWatched, wasUnavailableInThisRun } from './health.ts'
import { formatApplication } from './ports.ts'
import {
  checkOwnGuest,
  checkPrivilege,
  checkProviderTag,
  collectRestartEvidence,
  type RestartContext,
  type WatchedGuest,
} from './restart-evidence.ts'

// An operator may order a restart. This file says what refuses that order, and what only earns a warning.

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

export function listOrderWarnings(watched: WatchedGuest, surroundings: Surroundings): string[] {
  const { guest, observations } = watched
  const applications = listWatched(watched)
  const unavailable = applications.filter(({ id }) => wasUnavailableInThisRun(watched, id)).map(formatApplication)
  const answering = applications
    .filter(({ id }) => observations.health[id]?.reply.outcome === 'answered')
    .map(formatApplication)
  const dependants = listDependants(guest, surroundings)
  const { guestHost } = surroundings.toHoldTarget(guest)
  const hasPendingChanges = observations.network?.hasPendingChanges
  return [
    hasPendingChanges && 'The restart will apply the pending changes of the guest’s configuration.',
    hasPendingChanges === undefined && 'It is not known whether the restart will apply pending changes.',
    unavailable.length > 0 &&
      `An upgrade may be running, because there was a 503 from ${formatShortList(unavailable)}.`,
    dependants.length > 0 && `The restart will interrupt what depends on the guest: ${formatShortList(dependants)}.`,
    checkProviderTag(guest)?.sentence,
    guestHost && `The guest is also the host ${guestHost}, whose recovery may take the restart for a failure.`,
    answering.length > 0 && `The restart will interrupt what still answers: ${formatShortList(answering)}.`,
    getEffectiveMode(surroundings.state) === 'dry-run' &&
      'Dry-run mode only blocks automatic actions. If you confirm, the guest will really be restarted.',
  ].filter((warning) => typeof warning === 'string')
}

/** Names the services that stop with a guest, and the running guests on its storages. */
function listDependants({ id }: GuestModel, { state, model: { cluster, guests } }: Surroundings): string[] {
  const lost = listLostServices(getDependencies(state), (provider) => isAt(provider, { cluster, guest: id }))
  const services = [...lost.keys()]
  const storages = services.filter((each) => each.kind === 'storage' && each.cluster === cluster)
  const users = guests.filter(({ running, needs }) => running && storages.some(({ name }) => needs?.includes(name)))
  return [...services.map(describeService), ...users.map(formatGuestName)]
}

import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, isReached } from '../time.ts'

// These queries are kept apart from the update code, because that code is loaded only if updates are configured.

export function activeUpdateRun(state: State): UpdateRun | undefined {
  return findActiveRun(state.updateRuns)
}

const findActiveRun = memoizeByCollection((runs: State['updateRuns']) =>
  Object.values(runs).find(({ ended }) => ended === undefined),
)

/**
 * Returns the host that is currently being updated, which is the first unfinished host. Other hosts must not be changed
 * until it has finished.
 */
export function currentHost(run: UpdateRun): HostUpdate | undefined {
  return run.hosts.find(({ step }) => step !== 'finished')
}

/** Returns the active update if dpkg may be running on this host. */
export function findUpdateInstallingPackages(state: State, host: string): UpdateRun | undefined {
  const run = activeUpdateRun(state)
  return run?.hosts.some((hostUpdate) => hostUpdate.host === host && hostUpdate.upgrade?.state === 'running')
    ? run
    : undefined
}

/** Reports whether the update has stopped because of a problem and needs an operator. */
export function hasUpdateStopped({ paused }: UpdateRun): boolean {
  return paused !== undefined && paused.by === undefined
}

/** Returns the row of the table of holds that applies to the run's actions. */
export function getRunPurpose(run: UpdateRun | undefined): 'update' | 'update-undo' | 'drain' | 'load-test' {
  const [host] = run?.hosts ?? []
  // A test that drains its host records when it began to do so.
  if (run?.kind === 'load-test' && host?.startedAt === undefined && run.abortedBy === undefined) return 'load-test'
  if (run?.abortedBy !== undefined) return 'update-undo'
  return run?.drain === undefined ? 'update' : 'drain'
}

/** Reports whether the run has left its host to the operator, and waits for the maintenance to end. */
export function isAwaitingMaintenance(run: UpdateRun): boolean {
  return run.drain !== undefined && run.drain !== 'returning' && currentHost(run)?.step === 'starting-guests'
}

/** Returns the active run if it drains this host. */
export function findDrain(state: State, host: string): UpdateRun | undefined {
  const run = activeUpdateRun(state)
  return run?.drain !== undefined && run.hosts[0]?.host === host ? run : undefined
}

/** Reports whether a run has put the host into HA maintenance, and that has not been undone. The run may have ended. */
export function hasOwnHaMaintenance({ updateRuns }: State, host: string): boolean {
  return Object.values(updateRuns).some((run) => run.hosts.some((update) => update.host === host && update.maintenance))
}

/** Reports whether a run has ordered a reboot of the host or drained it, and had not finished with it at the time `at`. */
export function wasToldToReboot({ updateRuns }: State, name: string, at: Instant): boolean {
  return Object.values(updateRuns)
    .flatMap(({ kind, hosts }) => hosts.filter(({ reboot }) => kind === 'drain' || reboot !== undefined))
    .some(({ host, finishedAt = at }) => host === name && isReached(at, finishedAt))
}

/** Lists the temporary changes, such as HA maintenance mode, that must still be undone on the host being updated. */
export function changesToUndo(run: UpdateRun): readonly string[] {
  const current = currentHost(run)
  if (current === undefined) return []
  const { host, maintenance, haRelease, noout, trial, guests } = current
  const evacuatedGuests = guests.filter(({ step }) => step === 'leaving' || step === 'away').map(({ name }) => name)
  return [
    ...(maintenance ? [`${host} is in HA maintenance`] : []),
    ...(haRelease?.method === 'disarm' ? ['HA is disarmed'] : []),
    ...(haRelease?.method === 'ignore'
      ? haRelease.services.map(({ sid, request }) => `the HA resource ${sid} is set to ignored instead of ${request}`)
      : []),
    ...(noout ? ['Ceph’s noout flag is set'] : []),
    ...(trial ? [`the previous kernel is the default on ${host}`] : []),
    ...(evacuatedGuests.length > 0
      ? [`guests from ${host} have been migrated or shut down (${evacuatedGuests.join(', ')})`]
      : []),
  ]
}

/**
 * Estimates the remaining time of a rolling update from the hosts that have finished. The canary host is excluded,
 * because its duration includes the observation period after its update.
 */
export function estimateRemainingMs(
  { hosts, kind }: UpdateRun,
  canary: string | undefined,
  now: Instant,
): number | undefined {
  const end = kind === 'update' ? undefined : hosts[0]?.proof?.expectedEndAt
  if (end !== undefined) return isReached(end, now) ? undefined : Math.round(elapsedMs(now, end))
  const durationsMs = hosts.flatMap((host) =>
    host.result === 'updated' && host.host !== canary ? (hostUpdateDurationMs(host) ?? []) : [],
  )
  if (durationsMs.length === 0) return undefined
  const meanMs = durationsMs.reduce((sum, ms) => sum + ms) / durationsMs.length
  const remainingMs = hosts
    .filter(({ step, work }) => step !== 'finished' && (work?.packages !== 0 || work.rebootReasons.length > 0))
    .reduce((sum, { startedAt = now }) => sum + Math.max(0, meanMs - elapsedMs(startedAt, now)), 0)
  return remainingMs > 0 ? Math.round(remainingMs) : undefined
}

export function hostUpdateDurationMs({ startedAt, finishedAt }: HostUpdate): number | undefined {
  return startedAt && finishedAt && elapsedMs(startedAt, finishedAt)
}

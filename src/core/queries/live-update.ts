import { derived } from '../state/derived.ts'
import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import type { State } from '../state/types.ts'

// What the rest of the core asks about updates. The other files here are loaded only where updates are configured.

export function liveRun(state: State): UpdateRun | undefined {
  return liveIn(state.updateRuns)
}

const liveIn = derived((runs: State['updateRuns']) => Object.values(runs).find(({ ended }) => ended === undefined))

/** The only host that a run may touch. */
export function currentHost(run: UpdateRun): HostUpdate | undefined {
  return run.hosts.find(({ step }) => step !== 'finished')
}

/** The run for which dpkg is at work on this host, or may be. */
export function installingOn(state: State, host: string): UpdateRun | undefined {
  const run = liveRun(state)
  return run?.hosts.some((each) => each.host === host && each.upgrade?.state === 'running') ? run : undefined
}

/** It has paused by itself, and a person has to look. */
export function hasStopped({ paused }: UpdateRun): boolean {
  return paused !== undefined && paused.by === undefined
}

/** What the run has changed for its current host and not undone yet, as clauses. */
export function leftovers(run: UpdateRun): readonly string[] {
  const current = currentHost(run)
  if (current === undefined) return []
  const { host, maintenance, haRelease, noout, trial, guests } = current
  const away = guests.filter(({ step }) => step === 'leaving' || step === 'away').map(({ name }) => name)
  return [
    ...(maintenance ? [`${host} is in HA maintenance`] : []),
    ...(haRelease?.way === 'disarm' ? ['HA is disarmed'] : []),
    ...(haRelease?.way === 'ignore'
      ? haRelease.services.map(({ sid, request }) => `the HA resource ${sid} is ignored instead of ${request}`)
      : []),
    ...(noout ? ['Ceph’s noout flag is set'] : []),
    ...(trial ? [`the previous kernel is the default on ${host}`] : []),
    ...(away.length > 0 ? [`guests of ${host} are moved or shut down (${away.join(', ')})`] : []),
  ]
}

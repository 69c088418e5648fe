import type { HostUpdateResponse, UpdateRunResponse, UpdatesResponse } from '../../api/updates.ts'
import { stripFinalPeriod, withGuestTitles } from '../../core/format.ts'
import { findTargetOperation } from '../../core/power/arbiter.ts'
import {
  changesToUndo,
  currentHost,
  estimateRemainingMs,
  hasUpdateStopped,
  hostUpdateDurationMs,
} from '../../core/queries/active-update.ts'
import { describeOutletTestStage } from '../../core/queries/proofs.ts'
import type { HostUpdate, Placement, UpdateRun } from '../../core/state/features/updates.ts'
import type { State } from '../../core/state/types.ts'
import { addMs, type Instant } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { mapDefined, toFutureTime, toPastTime } from './timestamps.ts'

export function buildUpdatesView(daemon: Daemon, now: Instant): UpdatesResponse {
  const state = daemon.state()
  const opensInMs = daemon.updates?.()?.msUntilWindowOpens() ?? 0
  return {
    schedule: mapDefined(state.policy.updates, ({ hosts, automatic, windows }) => ({
      hosts,
      automatic,
      windows: windows.map(({ text }) => text),
      opens: opensInMs > 0 ? toFutureTime(addMs(now, opensInMs), now) : undefined,
    })),
    run: mapDefined(listRunsNewestFirst(state)[0], (run) => toUpdateRunResponse(state, run, now)),
  }
}

/** Returns the update runs, newest first. The active run always comes first, even if the clock has jumped. */
export function listRunsNewestFirst(state: State): UpdateRun[] {
  const endMs = ({ ended }: UpdateRun) => ended?.at.wallMs ?? Number.MAX_SAFE_INTEGER
  return Object.values(state.updateRuns).sort((a, b) => endMs(b) - endMs(a))
}

export function getUpdateRunState(run: UpdateRun): UpdateRunResponse['state'] {
  if (run.ended !== undefined) return run.abortedBy === undefined ? 'finished' : 'aborted'
  if (run.paused !== undefined) return hasUpdateStopped(run) ? 'stopped' : 'paused'
  if (run.abortedBy !== undefined) return 'aborting'
  // Report `running` rather than `waiting` once a host's update has started. Waiting for a migration, dpkg or a reboot
  // is a normal part of the update.
  return run.waiting !== undefined && run.kind === 'update' && currentHost(run)?.startedAt === undefined
    ? 'waiting'
    : 'running'
}

export function toUpdateRunResponse(stored: State, run: UpdateRun, now: Instant): UpdateRunResponse {
  const { id, by, securityOnly, ended } = run
  const state = getUpdateRunState(run)
  const hold = ended === undefined ? (run.paused ?? run.waiting) : undefined
  return {
    id,
    kind: run.kind,
    by,
    state,
    code: hold?.code,
    sentence: (ended ?? hold)?.sentence ?? describeActivity(run),
    securityOnly,
    started: toPastTime(run.startedAt, now),
    ended: mapDefined(ended, ({ at }) => toPastTime(at, now)),
    leftMs: state === 'running' ? estimateRemainingMs(run, stored.policy.updates?.canary?.host, now) : undefined,
    leftovers: ended === undefined ? changesToUndo(run) : [],
    hosts: run.hosts.map((host) => ({
      ...toHostUpdateResponse(host, now),
      condition: ended === undefined ? findHostCondition(stored, run, host) : undefined,
    })),
  }
}

function findHostCondition(state: State, run: UpdateRun, update: HostUpdate): HostUpdateResponse['condition'] {
  if (update.stoppedInService) return 'in-service'
  if (update.step !== 'booting') return undefined
  if (findTargetOperation(state, update.host)?.kind === 'cycle') return 'power-cycling'
  if (update.upSinceStop) return 'booted'
  return run.paused?.code === 'reboot-hung' ? 'not-back' : undefined
}

function describeActivity(run: UpdateRun): string {
  const { lastAction, surveyed } = run
  if (!surveyed) return 'Checking all hosts before making any changes.'
  const host = currentHost(run)
  if (lastAction === undefined || host?.startedAt === undefined) return `Checking ${host?.host ?? 'the cluster'}.`
  const description = withGuestTitles(stripFinalPeriod(lastAction.what), host.guests)
  return `${lastAction.result === undefined ? 'Current' : 'Last'} action: ${description}.`
}

function toHostUpdateResponse(update: HostUpdate, now: Instant): HostUpdateResponse {
  const { host, step, since, result, work, guests, notes } = update
  return {
    host,
    step,
    since: toPastTime(since, now),
    tookMs: hostUpdateDurationMs(update),
    result,
    packages: work?.packages,
    rebootReasons: work?.rebootReasons ?? [],
    guests: guests.map((move) => ({ ...toPlacementResponse(move), step: move.step })),
    test: mapDefined(update.proof, ({ outcome }) => ({
      stage: describeOutletTestStage(update),
      passed: outcome?.ok,
      code: outcome?.code,
    })),
    notes,
  }
}

export function toPlacementResponse({ guest, name, handling, target, sentence }: Placement) {
  return { guest, name, way: handling, target, sentence }
}

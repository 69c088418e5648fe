import { list } from '../../phrase.ts'
import { activeUpdateRun, changesToUndo, hasStopped } from '../../queries/live-update.ts'
import { runNameOf } from '../../queries/proofs.ts'
import type { UpdateRun } from '../../state/features/updates.ts'
import type { Condition } from './condition.ts'

export const updateConditions = {
  UpdateStopped: pausedUpdateCondition((name) => `The ${name ?? 'rolling update'} has stopped`, hasStopped),
  UpdateLeftPaused: pausedUpdateCondition(
    (name) => `A paused ${name ?? 'update'} is keeping a host out of service`,
    (run) => !hasStopped(run) && changesToUndo(run).length > 0,
  ),
}

/** `summary` receives the name of the run if the run is a test. */
function pausedUpdateCondition(summary: (testName?: string) => string, holds: (run: UpdateRun) => boolean): Condition {
  return {
    isTouched: (before, after) => before.updateRuns !== after.updateRuns,
    judge({ state }) {
      const run = activeUpdateRun(state)
      return run?.paused !== undefined && holds(run) ? 'holds' : 'over'
    },
    summary({ state }) {
      const run = activeUpdateRun(state)
      return summary(run?.isProof && runNameOf(run))
    },
    why({ state }) {
      const run = activeUpdateRun(state)
      const left = run === undefined ? [] : changesToUndo(run)
      const meanwhile = left.length === 0 ? '' : ` Meanwhile ${list(left)}.`
      return `${run?.paused?.sentence}${meanwhile} Continue with proxmox-watchdog updates resume, or cancel with proxmox-watchdog updates abort.`
    },
    end: ({ state }) =>
      activeUpdateRun(state) === undefined ? 'The update has ended.' : 'The state of the rolling update has changed.',
  }
}

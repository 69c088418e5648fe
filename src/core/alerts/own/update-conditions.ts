import { MINUTE } from '../../checks/frame/check.ts'
import { formatList } from '../../format.ts'
import { activeUpdateRun, changesToUndo, hasUpdateStopped } from '../../queries/active-update.ts'
import { getRunDisplayName } from '../../queries/proofs.ts'
import type { UpdateRun } from '../../state/features/updates.ts'
import type { Condition } from './condition.ts'
import { firstClause, notice, type OwnAlert, warnIfEventDoes } from './declaration.ts'

export const RESUME_OR_ABORT =
  'To continue, run `proxmox-watchdog updates resume`. To cancel, run `proxmox-watchdog updates abort`.'

export const UPDATE_ALERTS = {
  UpdateStopped: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'condition',
    means: 'A rolling update cannot continue. It will make no further changes until it is resumed or aborted.',
    forMs: 0,
    keepFiringMs: 0,
    everyTime: true,
    trigger: 'update',
    ...pausedUpdateCondition((name) => `The ${name ?? 'rolling update'} has stopped`, hasUpdateStopped),
  },
  UpdateLeftPaused: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'condition',
    means: 'An operator has paused a rolling update while a host is in maintenance or its guests are on other nodes.',
    forMs: 60 * MINUTE,
    keepFiringMs: 0,
    trigger: 'update',
    ...pausedUpdateCondition(
      (name) => `A paused ${name ?? 'update'} is keeping a host out of service`,
      (run) => !hasUpdateStopped(run) && changesToUndo(run).length > 0,
    ),
  },
  ProxmoxRecoveryTestEnded: notice({
    severity: 'info',
    about: 'host',
    means:
      'A recovery, load or outlet test has finished. The severity is warning if the test did not pass, or a guest could not be moved back.',
    events: ['proof-ended'],
    refine: warnIfEventDoes,
    summary: firstClause,
  }),
  UpdateEnded: notice({
    severity: 'info',
    about: 'watchdog',
    means:
      'A rolling update has ended. The report lists the result for each host, changed configuration files, and guests that stayed on another node.',
    events: ['update-ended'],
    refine: warnIfEventDoes,
    summary: firstClause,
  }),
} satisfies Record<string, OwnAlert>

/**
 * Builds a condition that is true while the active rolling update is paused and satisfies `predicate`. If the update is
 * a recovery test or load test, `summary` receives the test's display name.
 */
function pausedUpdateCondition(
  summary: (testName?: string) => string,
  predicate: (run: UpdateRun) => boolean,
): Condition {
  return {
    hasInputChanged: (before, after) => before.updateRuns !== after.updateRuns,
    evaluate({ state }) {
      const run = activeUpdateRun(state)
      return run?.paused !== undefined && predicate(run) ? 'holds' : 'over'
    },
    summary({ state }) {
      const run = activeUpdateRun(state)
      return summary(run === undefined || run.kind === 'update' ? undefined : getRunDisplayName(run))
    },
    describe({ state }) {
      const run = activeUpdateRun(state)
      const pendingChanges = run === undefined ? [] : changesToUndo(run)
      const pendingText = pendingChanges.length === 0 ? '' : ` Meanwhile ${formatList(pendingChanges)}.`
      return `${run?.paused?.sentence}${pendingText} ${RESUME_OR_ABORT}`
    },
    describeResolution: ({ state }) =>
      activeUpdateRun(state) === undefined ? 'The update has ended.' : 'The state of the rolling update has changed.',
  }
}

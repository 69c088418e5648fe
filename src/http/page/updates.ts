import type { OverviewSections, UpdateAction } from '../../api/page.ts'
import { formatPatchDetails } from '../../api/text/patching.ts'
import {
  DRAIN_NOT_CONFIGURED_MESSAGE,
  describeChangesToUndo,
  describeHostUpdateState,
  describeUpdateAbort,
  describeUpdateSchedule,
  formatHostUpdateDetails,
  formatRunProgress,
  formatUpdateStartWarning,
  isBeingUpdated,
  isHostUpdateDone,
  UPDATES_NOT_CONFIGURED_MESSAGE,
} from '../../api/text/updates.ts'
import { listActiveHolds } from '../../core/actions/holds.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { summarizePatchRun } from '../../core/patching/run.ts'
import { formatNameList } from '../../core/problems/format.ts'
import { activeUpdateRun, findDrain } from '../../core/queries/active-update.ts'
import type { Instant } from '../../core/time.ts'
import { wordForVariables } from '../../core/variable-advice.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { toStableTimestamp } from '../views/row-values.ts'
import { toPastTime } from '../views/timestamps.ts'
import { buildUpdatesView, listRunsNewestFirst, toUpdateRunResponse } from '../views/updates.ts'
import type { PreviewDetails } from './preview-order.ts'

export function buildUpdatesSection(daemon: Daemon, now: Instant): OverviewSections['updates'] {
  const state = daemon.state()
  const { schedule } = buildUpdatesView(daemon, now)
  // The problem list shows a drain. It appears here only if it has to be resumed or aborted.
  const shown = listRunsNewestFirst(state).find(({ kind, paused }) => kind !== 'drain' || paused !== undefined)
  const run = shown && toUpdateRunResponse(state, shown, now)
  const isActive = run !== undefined && run.ended === undefined
  if (schedule === undefined && !isActive) return null
  return {
    schedule: schedule === undefined ? UPDATES_NOT_CONFIGURED_MESSAGE : describeUpdateSchedule(schedule),
    hosts: schedule?.hosts ?? [],
    securityOnly: state.policy.updates?.securityOnly === true,
    windowClosed: schedule?.opens !== undefined,
    run: run && {
      isTest: run.kind?.endsWith('-test') === true,
      state: run.state,
      since: toStableTimestamp(run.ended ?? run.started, now),
      // The estimated time left is shown only in the problem list.
      progress: formatRunProgress({ ...run, leftMs: undefined }),
      doneRatio: run.hosts.filter(isHostUpdateDone).length / run.hosts.length,
      sentences: [
        // Omit the status message of an active update run, because the problem list already shows it.
        ...(isActive ? [] : [run.sentence]),
        ...(run.state === 'paused' || run.state === 'stopped' ? describeChangesToUndo(run) : []),
      ],
      hosts: (isActive ? run.hosts : []).map((host) => ({
        name: host.host,
        ...describeHostUpdateState(host, run),
        // The current step of a running update is planned work, so it is shown as information and not as a warning.
        ...(run.state === 'running' && isBeingUpdated(host, run) && { tone: 'info' as const }),
        since: isBeingUpdated(host, run) ? toStableTimestamp(host.since, now) : undefined,
        details: formatHostUpdateDetails(host),
      })),
    },
  }
}

export function buildPendingUpdates(models: readonly ClusterModel[]): OverviewSections['pendingUpdates'] {
  return models
    .flatMap(({ cluster, nodes }) =>
      nodes.map((node) => ({
        node: models.length > 1 ? `${cluster}/${node.name}` : node.name,
        packages: node.updates?.value.pendingUnknown === true ? undefined : node.updates?.value.pending.length,
        isPartial: node.updates?.value.isPartial,
        needsReboot: node.rebootRequired === true,
      })),
    )
    .filter(({ packages, needsReboot }) => packages !== undefined || needsReboot)
}

export function buildPatchingSection(daemon: Daemon, now: Instant): OverviewSections['patching'] {
  const [run] = daemon.patchRuns?.() ?? []
  if (run === undefined) return null
  const runningGuest = run.guests.find(({ state }) => state === 'running')
  return {
    state: run.state,
    started: toStableTimestamp(toPastTime(run.startedAt, now), now),
    sentences: [
      summarizePatchRun(run),
      ...(runningGuest === undefined ? [] : [`${runningGuest.name}: ${formatPatchDetails(runningGuest)}`]),
    ],
  }
}

const refusedPreview = (code: string, sentence: string): PreviewDetails => ({ will: [], refused: { code, sentence } })

/**
 * Previews an update action from the stored state. It never runs apt, because previews are frequent. A separate action
 * runs apt to compute the update plan.
 */
export function previewUpdate(daemon: Daemon, action: UpdateAction): PreviewDetails {
  if (action.order === 'drain') return previewDrain(daemon, action.host)
  const { run: last } = buildUpdatesView(daemon, daemon.now())
  const run = last?.ended === undefined ? last : undefined
  if (action.order === 'plan-update' || action.order === 'run-update') {
    return run === undefined
      ? previewStart(daemon, action)
      : refusedPreview('update-in-progress', 'An update is already in progress.')
  }
  if (run === undefined) return refusedPreview('no-update', 'No update is in progress.')
  switch (action.order) {
    case 'pause-update':
      return {
        will: ['The update will not start any new steps. A migration, upgrade or reboot that has begun will finish.'],
        against: describeChangesToUndo(run),
        facts: run.id,
      }
    case 'resume-update':
      return {
        will: [
          `The update will continue${action.now === true ? ', even outside the update windows' : ''}: ${formatRunProgress(run)}.`,
        ],
        against: run.state === 'stopped' ? [run.sentence] : [],
        facts: [run.id, run.state, run.code],
      }
    case 'abort-update':
      if (action.force !== true) return { will: [describeUpdateAbort(false)], facts: run.id }
      return {
        will: [describeUpdateAbort(true)],
        against: describeChangesToUndo(run),
        typeToConfirm: 'abort',
        facts: [run.id, run.leftovers],
      }
  }
}

function previewDrain(daemon: Daemon, host: string): PreviewDetails {
  const state = daemon.state()
  const policy = state.policy.updates
  if (policy === undefined)
    return refusedPreview('not-configured', wordForVariables(DRAIN_NOT_CONFIGURED_MESSAGE, state.policy.variables))
  if (activeUpdateRun(state) !== findDrain(state, host))
    return refusedPreview('update-in-progress', 'An update, a test or the drain of another host is in progress.')
  const [hold] = listActiveHolds(state, 'drain', { host }, daemon.now())
  if (hold !== undefined) return refusedPreview(hold.code, hold.sentence)
  return {
    will: [
      `${host} will be in maintenance until you end it, and its guests will move to other nodes. Containers restart when they move.`,
      'The cluster is checked first. This page will say when it is safe to shut the host down.',
    ],
    against: policy.unmovableGuests === 'shut-down' ? ['Guests that cannot be migrated will be shut down.'] : [],
    facts: policy,
  }
}

function previewStart(daemon: Daemon, action: UpdateAction & { order: 'plan-update' | 'run-update' }): PreviewDetails {
  const state = daemon.state()
  const policy = state.policy.updates
  if (policy === undefined)
    return refusedPreview('not-configured', wordForVariables(UPDATES_NOT_CONFIGURED_MESSAGE, state.policy.variables))
  const { only = policy.hosts, securityOnly = policy.securityOnly } = action
  if (action.order === 'plan-update') {
    return {
      will: [
        `\`apt-get update\` and the pre-update checks will run on ${formatNameList(only)}. Nothing will be installed.`,
      ],
    }
  }
  const [hold] = listActiveHolds(state, 'update-order', {}, daemon.now())
  if (hold !== undefined) return refusedPreview(hold.code, hold.sentence)
  const waitsForWindow = action.now !== true && (daemon.updates?.()?.msUntilWindowOpens() ?? 0) > 0
  return {
    will: [
      formatUpdateStartWarning(formatNameList(only)),
      `${securityOnly ? 'Only security updates' : 'All updates'} will be installed, starting ${waitsForWindow ? 'when the next update window opens' : 'now'}.`,
      'All hosts will be checked before any changes are made. To preview the results of these checks, click Plan.',
    ],
    against: [
      ...(policy.unmovableGuests === 'shut-down'
        ? ['Guests that cannot be migrated will be shut down if their host needs a reboot.']
        : []),
      ...(policy.onHungReboot === 'cycle' ? ['If a host hangs while rebooting, it will be power-cycled.'] : []),
    ],
    typeToConfirm: 'update',
    facts: [policy, waitsForWindow],
  }
}

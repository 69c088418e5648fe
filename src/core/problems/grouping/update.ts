import { RESUME_OR_ABORT } from '../../alerts/own/update-conditions.ts'
import { formatCount } from '../../format.ts'
import { findTargetOperation } from '../../power/arbiter.ts'
import { listMaintenanceRequests } from '../../power/requests.ts'
import {
  activeUpdateRun,
  currentHost,
  estimateRemainingMs,
  hasUpdateStopped,
  isAwaitingMaintenance,
} from '../../queries/active-update.ts'
import { describeOutletTestStage, getRunDisplayName } from '../../queries/proofs.ts'
import type { HostStep, HostUpdate, UpdateRun } from '../../state/features/updates.ts'
import { listRequests } from '../../state/rows.ts'
import type { Cause, ProblemContext } from './types.ts'

const STEP_PROGRESS_LABELS: Readonly<Record<HostStep, (host: string) => string>> = {
  pending: (host) => `Checking ${host}`,
  checking: (host) => `Checking ${host}`,
  'entering-maintenance': (host) => `Moving the guests off ${host}`,
  draining: (host) => `Moving the guests off ${host}`,
  upgrading: (host) => `Installing updates on ${host}`,
  rebooting: (host) => `Rebooting ${host}`,
  booting: (host) => `Rebooting ${host}`,
  'starting-guests': (host) => `Starting the guests on ${host}`,
  'leaving-maintenance': (host) => `Moving the guests back to ${host}`,
  'returning-guests': (host) => `Moving the guests back to ${host}`,
  observing: (host) => `Monitoring ${host} before the next host is updated`,
  finished: (host) => `Finishing up on ${host}`,
}

/** A lost SSH connection is normal while a node or its network restarts. The error is shown if the run stops. */
function describeWait(run: UpdateRun): string | undefined {
  return run.waiting?.code === 'ssh'
    ? `Waiting for ${currentHost(run)?.host} to respond over SSH.`
    : run.waiting?.sentence
}

function describePlannedQuorumLoss(update: HostUpdate | undefined): string | undefined {
  const survivor = update?.survivor
  const reason = update?.haRelease?.method === 'disarm' ? 'HA is disarmed' : 'HA is idle'
  return (
    survivor && `A loss of quorum is expected until ${update.host} is back. ${reason}, so ${survivor} keeps running.`
  )
}

export function describeDrain(run: UpdateRun): Pick<Cause, 'doing' | 'detail'> {
  const current = currentHost(run)
  const detail = run.paused === undefined ? describeWait(run) : `Do not shut it down. ${run.paused.sentence}`
  if (current === undefined || run.paused !== undefined || isAwaitingMaintenance(run)) return { detail }
  return {
    detail,
    doing: STEP_PROGRESS_LABELS[run.drain === 'returning' ? 'returning-guests' : 'draining'](current.host),
  }
}

/**
 * Returns the `Cause` that describes the active rolling update, if there is one. The update is treated as planned work,
 * unless it has stopped or a host has not come back from its reboot.
 */
export function findUpdateCause({ state, now }: ProblemContext): Cause | undefined {
  const run = activeUpdateRun(state)
  if (run === undefined) return undefined
  const current = currentHost(run)
  const hosts = listRequests(state.requests).flatMap(({ purpose, target }) => (purpose === 'update' ? [target] : []))
  const isRebooting = current?.reboot !== undefined && hosts.includes(current.host)
  const finishedCount = run.hosts.filter(({ step, result }) => step === 'finished' && result !== 'incomplete').length
  const common = {
    ...({ id: 'update', kind: 'update', planned: true, severity: 'info' } as const),
    ...{ hosts, clusters: isRebooting ? [current.cluster] : [], host: current?.host, cluster: current?.cluster },
    title:
      run.kind !== 'update'
        ? `Planned ${getRunDisplayName(run)} of ${current?.host}`
        : `Rolling update: ${finishedCount} of ${formatCount(run.hosts.length, 'host')} done`,
    // In a two-node cluster, the remaining node is expected to lose quorum during the reboot. The update has disarmed
    // HA in advance.
    expects: isRebooting && current.survivor !== undefined ? (['PveQuorumLost'] as const) : [],
    sinceMs: run.startedAt.wallMs,
  }
  if (hasUpdateStopped(run)) {
    const title = `The ${run.kind !== 'update' ? `${getRunDisplayName(run)} of ${current?.host}` : 'rolling update'} has stopped`
    return {
      ...common,
      planned: false,
      severity: 'critical',
      title,
      action: `${run.paused?.sentence} ${RESUME_OR_ABORT}`,
    }
  }
  if (run.paused !== undefined) return { ...common, doing: `Paused by ${run.paused.by}` }
  if (run.drain !== undefined && current !== undefined) {
    // As long as the maintenance lasts, its own entry shows the drain.
    if (listMaintenanceRequests(state, current.host).length > 0) return undefined
    return { ...common, title: `${current.host} is returning from maintenance`, ...describeDrain(run) }
  }
  if (current?.step === 'booting' && (current.reboot?.cycles ?? 0) > 0) {
    const title = `${current.host} has not come back from its reboot during the update`
    const isCycling = findTargetOperation(state, current.host)?.kind === 'cycle'
    const doing = isCycling ? 'Power-cycling it' : 'Waiting for it to boot'
    const recovery = { doing, isHandled: true, downMs: current.since.wallMs }
    return { ...common, ...recovery, planned: false, severity: 'critical', title }
  }
  // The remaining time of the update cannot be estimated until the first host is done. Until then, show the reboot
  // deadline while a host is booting.
  const rebootDeadlineAtMs = (current?.since.wallMs ?? 0) + (state.policy.updates?.rebootDeadlineMs ?? 0)
  const expectedReturn = current?.step === 'booting' ? ({ what: 'back', atMs: rebootDeadlineAtMs } as const) : undefined
  const remainingMs = estimateRemainingMs(run, state.policy.updates?.canary?.host, now)
  const stage = current && describeOutletTestStage(current)
  if (stage !== undefined) {
    const due = { what: 'done', atMs: current?.proof?.expectedEndAt.wallMs ?? 0 } as const
    return {
      ...common,
      detail: describeWait(run),
      doing: run.kind !== 'update' ? `Now ${stage}` : `Testing the recovery of ${current?.host}: ${stage}`,
      due,
    }
  }
  return {
    ...common,
    detail: expectedReturn === undefined ? describeWait(run) : describePlannedQuorumLoss(current),
    doing:
      current === undefined || !run.surveyed
        ? 'Checking all hosts first'
        : STEP_PROGRESS_LABELS[current.step](current.host),
    due: remainingMs === undefined ? expectedReturn : { what: 'done', atMs: now.wallMs + remainingMs },
  }
}

import { count } from '../phrase.ts'
import { activeUpdateRun, currentHost, estimateRemainingMs, hasStopped } from '../queries/live-update.ts'
import { describeProofStage, runNameOf } from '../queries/proofs.ts'
import type { HostStep } from '../state/features/updates.ts'
import { requestsIn } from '../state/rows.ts'
import type { Cause, Site } from './types.ts'

const DOING: Readonly<Record<HostStep, (host: string) => string>> = {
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

/**
 * Returns the cause for the active rolling update, if any. The update counts as planned work unless it has stopped or a
 * reboot is hanging.
 */
export function updateCause({ state, now }: Site): Cause | undefined {
  const run = activeUpdateRun(state)
  if (run === undefined) return undefined
  const current = currentHost(run)
  const hosts = requestsIn(state.requests).flatMap(({ purpose, target }) => (purpose === 'update' ? [target] : []))
  const isAway = current !== undefined && hosts.includes(current.host) && current.reboot !== undefined
  const done = run.hosts.filter(({ step }) => step === 'finished').length
  const common = {
    ...({ id: 'update', kind: 'update', planned: true, severity: 'info' } as const),
    ...{ hosts, clusters: isAway ? [current.cluster] : [], host: current?.host, cluster: current?.cluster },
    title: run.isProof
      ? `Planned ${runNameOf(run)} of ${current?.host}`
      : `Rolling update: ${done} of ${count(run.hosts.length, 'host')} done`,
    // In a two-node cluster, the remaining node loses quorum during the reboot. HA has been disarmed for this reason.
    expects: isAway && current.reboot?.survivor !== undefined ? ['PveQuorumLost'] : [],
    sinceMs: run.startedAt.wallMs,
  }
  if (hasStopped(run)) {
    const title = `The ${run.isProof ? `${runNameOf(run)} of ${current?.host}` : 'rolling update'} has stopped`
    return { ...common, planned: false, severity: 'critical', title, action: run.paused?.sentence }
  }
  if (run.paused !== undefined) return { ...common, doing: `Paused by ${run.paused.by}` }
  if (current?.step === 'booting' && (current.reboot?.cycles ?? 0) > 0) {
    const title = `${current.host} has not come back from its reboot during the update`
    return { ...common, planned: false, severity: 'critical', title, doing: 'Power-cycling it' }
  }
  // The total time cannot be estimated until the first host is done, but the deadline of a reboot is known.
  const backMs = (current?.since.wallMs ?? 0) + (state.policy.updates?.rebootDeadlineMs ?? 0)
  const back = current?.step === 'booting' ? ({ what: 'back', atMs: backMs } as const) : undefined
  const leftMs = estimateRemainingMs(run, state.policy.updates?.canary?.host, now)
  const stage = current && describeProofStage(current)
  if (stage !== undefined) {
    const due = { what: 'done', atMs: current?.proof?.expectedEndAt.wallMs ?? 0 } as const
    return {
      ...common,
      detail: run.waiting?.sentence,
      doing: run.isProof ? `Now ${stage}` : `Testing the recovery of ${current?.host}: ${stage}`,
      due,
    }
  }
  return {
    ...common,
    detail: back === undefined ? run.waiting?.sentence : undefined,
    doing: current === undefined || !run.surveyed ? 'Checking all hosts first' : DOING[current.step](current.host),
    due: leftMs === undefined ? back : { what: 'done', atMs: now.wallMs + leftMs },
  }
}

import { listActiveHolds } from '../actions/holds.ts'
import { describeUnknownHost, formatDurationText, formatList } from '../format.ts'
import { respondToOperator } from '../orders/respond.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import { requestMaintenance } from '../power/requests.ts'
import { activeUpdateRun, currentHost, findDrain, hasUpdateStopped } from '../queries/active-update.ts'
import { getRunDisplayName } from '../queries/proofs.ts'
import { type CodedFailure, failure, type Result } from '../result.ts'
import type { Draft } from '../state/draft.ts'
import type {
  HostUpdate,
  Placement,
  RunOptions,
  UpdateOrder,
  UpdateRun,
  UpdatesPolicy,
} from '../state/features/updates.ts'
import { getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { isWatchdogHost, MAX_OBSERVATION_AGE_MS } from './host-context.ts'
import { planDrain } from './maintenance.ts'
import { planOutletTest } from './proof/plan.ts'
import { endRun } from './steps/finish.ts'

type OrderResponse = { readonly ok: boolean; readonly code: string; readonly sentence: string }

/**
 * Handles an operator command that starts or controls an update or an outlet test. Each command gets exactly one
 * response.
 */
export function handleUpdateOrder(draft: Draft, order: UpdateOrder): void {
  const { ok, code, sentence } = dispatchOrder(draft, order)
  if (!ok) {
    const action = `${order.order === 'prove' ? 'test' : order.order} ${'host' in order ? order.host : 'the update'}`
    draft.report('order-refused', `The request from ${order.by} to ${action} was refused. ${sentence}`, {
      guards: [code],
    })
  }
  respondToOperator(draft, ok, code, sentence)
}

function dispatchOrder(draft: Draft, order: UpdateOrder): OrderResponse {
  if (getRoundState(draft.state).stopping)
    return failure('stopping', 'The watchdog is stopping and no longer accepts requests.')
  if (order.order === 'run') return startUpdate(draft, order)
  if (order.order === 'prove') return startOutletTest(draft, order)
  if (order.order === 'drain') return startDrain(draft, order)
  const run = activeUpdateRun(draft.state)
  if (run === undefined) return failure('no-update', 'No update is in progress.')
  if (order.order === 'pause') return pauseUpdate(draft, run, order.by)
  return order.order === 'resume' ? resumeUpdate(draft, run, order) : abortUpdate(draft, run, order)
}

/**
 * Creates a rolling update. The canary host goes first, and the watchdog's own host goes last even if it is the canary.
 */
export function createUpdateRun(
  state: State,
  options: RunOptions,
  by: string,
  now: Instant,
): Result<{ run: UpdateRun; policy: UpdatesPolicy }, CodedFailure> {
  const policy = state.policy.updates
  if (policy === undefined)
    return failure('not-configured', 'Updates are not configured: run `proxmox-watchdog setup ssh --ssh-for updates`.')
  const activeRun = activeUpdateRun(state)
  if (activeRun !== undefined) {
    const runLabel = activeRun.kind === 'update' ? 'An update' : `A ${getRunDisplayName(activeRun)}`
    return failure(
      'update-in-progress',
      `${runLabel} is already in progress. Run \`proxmox-watchdog updates status\` for details.`,
    )
  }
  const { only = policy.hosts, securityOnly = policy.securityOnly } = options
  const unknownHosts = only.filter((host) => !policy.hosts.includes(host))
  if (unknownHosts.length > 0 || only.length === 0) {
    const problem =
      only.length === 0 ? 'No host was specified' : `Updates are not configured for ${formatList(unknownHosts)}`
    return failure('unknown-host', `${problem}. Choose from ${formatList(policy.hosts)}.`)
  }
  const rank = (host: string) => (isWatchdogHost(state, host) ? 2 : host === policy.canary?.host ? 0 : 1)
  const hosts = policy.hosts
    .filter((host) => only.includes(host))
    .sort((a, b) => rank(a) - rank(b))
    .map((host): HostUpdate => {
      const cluster = findHostPolicy(state, host)?.cluster ?? ''
      return { host, cluster, step: 'pending', since: now, result: 'not-updated', storages: [], guests: [], notes: [] }
    })
  const ignoresWindows = options.now === true
  return {
    ok: true,
    policy,
    run: {
      id: 'update',
      kind: 'update',
      by,
      startedAt: now,
      startedS: Math.floor(now.wallMs / 1_000),
      securityOnly,
      ignoresWindows,
      surveyed: false,
      hosts,
      turn: 0,
    },
  }
}

function startUpdate(draft: Draft, order: UpdateOrder & RunOptions): OrderResponse {
  const result = createUpdateRun(draft.state, order, order.by, draft.now)
  if (!result.ok) return result
  const [blocker] = listActiveHolds(draft.state, 'update-order', {}, draft.now)
  if (blocker !== undefined) return failure(blocker.code, blocker.sentence)
  const run = { ...result.run, id: draft.newId('update') }
  draft.put('updateRuns', run.id, run)
  const sentence = `The ${run.securityOnly ? 'security ' : ''}update of ${formatList(run.hosts.map(({ host }) => host))} has started.`
  draft.report('update-started', `${order.by}: ${sentence}`)
  return { ok: true, code: 'started', sentence }
}

/** Creates a run for an outlet test or drain of one host. `planOutletTest` or `planDrain` then adds the details. */
export function createOutletTestRun(
  state: State,
  host: string,
  by: string,
  now: Instant,
  work: 'tested' | 'drained' = 'tested',
): ReturnType<typeof createUpdateRun> {
  const result = createUpdateRun(state, { only: [host], now: true }, by, now)
  if (result.ok || result.code !== 'unknown-host') return result
  const reason =
    findHostPolicy(state, host) === undefined
      ? describeUnknownHost(host)
      : `${host} must be a Proxmox node with SSH access, and be included in updates.hosts.`
  return failure(
    'unknown-host',
    `${reason} These hosts can be ${work}: ${formatList(state.policy.updates?.hosts ?? [])}.`,
  )
}

const CLUSTER_TOO_SLOW = failure('cluster-unknown', 'The cluster took too long to respond. Try again.')

function isOutdated(observation: { readonly at: Instant }, now: Instant): boolean {
  return elapsedMs(observation.at, now) >= MAX_OBSERVATION_AGE_MS
}

function startOutletTest(draft: Draft, order: Extract<UpdateOrder, { order: 'prove' }>): OrderResponse {
  const { state, now } = draft
  const { by, host, observation } = order
  const result = createOutletTestRun(state, host, by, now)
  if (!result.ok) return result
  if (isOutdated(observation, now)) return CLUSTER_TOO_SLOW
  const { plan, run } = planOutletTest({ ...result, state, options: order, observation, now })
  if (run === undefined)
    return failure(plan.objections[0]?.code ?? 'refused', plan.objections.map(({ sentence }) => sentence).join(' '))
  const id = draft.newId('update')
  draft.put('updateRuns', id, { ...run, id })
  const sentence = `The ${getRunDisplayName(run)} of ${host} has started.`
  draft.report('proof-started', `${by}: ${sentence}`, { host })
  return { ok: true, code: 'started', sentence }
}

/** Puts a host into maintenance and starts to empty it. If that has been done before, the host is emptied again. */
function startDrain(draft: Draft, order: Extract<UpdateOrder, { order: 'drain' }>): OrderResponse {
  const { state, now } = draft
  const { by, host, forMs, observation } = order
  const earlier = findDrain(state, host)
  let placements: readonly Placement[] = []
  if (earlier !== undefined && earlier.drain !== 'returning' && earlier.abortedBy === undefined) {
    if (state.liveHosts[host]?.verdict !== 'up') return failure('node-offline', `${host} is not responding.`)
    const run = toResumedRun(earlier, now)
    const hosts = run.hosts.map((update) => ({ ...update, step: 'entering-maintenance', since: now }) as const)
    draft.put('updateRuns', run.id, { ...run, drain: 'emptying', hosts })
  } else {
    const created = createOutletTestRun(state, host, by, now, 'drained')
    if (!created.ok) return created
    if (isOutdated(observation, now)) return CLUSTER_TOO_SLOW
    const planned = planDrain(state, created, observation, now)
    if (!planned.ok) return failure(planned.code, planned.sentence)
    const id = draft.newId('update')
    draft.put('updateRuns', id, { ...planned.run, id })
    placements = planned.placements
  }
  requestMaintenance(draft, order)
  const duration = forMs === undefined ? 'until you end it' : `for ${formatDurationText(forMs)}`
  const sentence = `${host} is in maintenance ${duration}, and is being drained. Do not shut it down yet.`
  draft.report('claim-made', `${by}: ${sentence}`, { host })
  const stopping = placements.filter(({ handling }) => handling === 'shut-down').map((guest) => guest.sentence)
  return { ok: true, code: 'started', sentence: [sentence, ...stopping].join(' ') }
}

function pauseUpdate(draft: Draft, run: UpdateRun, by: string): OrderResponse {
  if (run.paused !== undefined)
    return { ok: true, code: 'paused', sentence: `The ${getRunDisplayName(run)} is already paused.` }
  const paused = { code: 'paused', sentence: `${by} has paused the ${getRunDisplayName(run)}.`, at: draft.now, by }
  draft.put('updateRuns', run.id, { ...run, turn: run.turn + 1, paused })
  const sentence = `The ${getRunDisplayName(run)} is paused. ${describeUninterruptibleWork(run)}`
  draft.report('update-paused', `${by}: ${sentence}`)
  return { ok: true, code: 'paused', sentence }
}

function resumeUpdate(draft: Draft, run: UpdateRun, { by, now = false }: { by: string; now?: boolean }): OrderResponse {
  if (run.paused === undefined && !now)
    return { ok: true, code: 'resumed', sentence: `The ${getRunDisplayName(run)} was not paused.` }
  draft.put('updateRuns', run.id, { ...toResumedRun(run, draft.now), ignoresWindows: run.ignoresWindows || now })
  const sentence = `The ${getRunDisplayName(run)} has resumed.`
  draft.report('update-resumed', `${by}: ${sentence}`)
  return { ok: true, code: 'resumed', sentence }
}

function describeUninterruptibleWork({ kind }: UpdateRun): string {
  return `Any migration${kind === 'drain' ? '' : kind === 'update' ? ', upgrade or reboot' : ' or power cycle'} already in progress will finish.`
}

function abortUpdate(
  draft: Draft,
  run: UpdateRun,
  { by, force = false }: { by: string; force?: boolean },
): OrderResponse {
  const host = currentHost(run)
  if (force || host?.startedAt === undefined) {
    return { ok: true, code: 'aborted', sentence: endRun(draft, { ...run, abortedBy: by }) }
  }
  draft.put('updateRuns', run.id, { ...toResumedRun(run, draft.now), abortedBy: by })
  const sentence = `The ${getRunDisplayName(run)} will stop once ${host.host} is back in service. ${describeUninterruptibleWork(run)}`
  draft.report('update-aborting', `${by}: ${sentence}`)
  return { ok: true, code: 'aborting', sentence }
}

/**
 * Returns a resumed copy of the run. If a problem had stopped the run, its deadlines and attempt counters are reset.
 * Hosts whose update has not started are then checked for pending packages again.
 */
function toResumedRun(run: UpdateRun, now: Instant): UpdateRun {
  const resumed = { ...run, turn: run.turn + 1, paused: undefined, waiting: undefined }
  if (!hasUpdateStopped(run)) return resumed
  const hosts = run.hosts.map((host): HostUpdate => {
    if (host.step === 'finished') return host
    if (host.startedAt === undefined) return { ...host, work: undefined }
    const upgrade = host.upgrade && { ...host.upgrade, since: now, unreachableSince: undefined }
    const guests = host.guests.map((guest) => ({ ...guest, returns: 0 }))
    return {
      ...host,
      since: now,
      upgrade,
      guests,
      uptimes: undefined,
      upSinceStop: undefined,
      stoppedInService: undefined,
      observedBootId: undefined,
    }
  })
  return { ...resumed, hosts, lastAction: run.lastAction?.result === undefined ? run.lastAction : undefined }
}

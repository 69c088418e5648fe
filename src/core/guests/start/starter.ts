import { isInFlight, mayRetry } from '../../actions/attempt.ts'
import type { Hold } from '../../codes.ts'
import { groupByShutdownOrder, rankGuests } from '../../dependencies/order.ts'
import { getDependencies } from '../../dependencies/queries.ts'
import type { Draft } from '../../state/draft.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { ActionAttempt } from '../../state/features/cluster-actions.ts'
import type { StartAction, StartStatus, Unreadiness } from '../../state/features/guest-repairs.ts'
import { addMs, type Instant, MINUTE_MS } from '../../time.ts'

// This file decides when and how a guest is started, for every feature. A caller says which guests should run and why,
// applies its own holds, and stores each attempt in its row before the action is sent.

export type StartReason = 'power-failure' | 'update' | 'repair' | 'order'

type StartRules = {
  readonly maxAttempts: number
  /** If false, a start is tried despite an inactive storage, because a hook script may be what activates it. */
  readonly needsStorage: boolean
  /** Whether a stale backup lock, HA's `error` state and a pause may be ended. */
  readonly mayUnblock: boolean
  /**
   * With `node`, a guest's `up=` delay applies to the next guest on its node. With `group`, it applies to the next start
   * order on its node, and on all nodes to the guests that may depend on it.
   */
  readonly delays: 'node' | 'group'
}

const RULES: Readonly<Record<StartReason, StartRules>> = {
  // The plan has a deadline instead of a number of attempts.
  'power-failure': { maxAttempts: Infinity, needsStorage: false, mayUnblock: false, delays: 'group' },
  update: { maxAttempts: 3, needsStorage: false, mayUnblock: false, delays: 'node' },
  repair: { maxAttempts: 6, needsStorage: true, mayUnblock: true, delays: 'node' },
  order: { maxAttempts: 1, needsStorage: true, mayUnblock: true, delays: 'node' },
}

/** How long a retry waits for an inactive storage, if it may be tried without it. */
const STORAGE_PATIENCE_MS = 2 * MINUTE_MS
/** After this time, the status shows a guest that has been started. */
const STATUS_DELAY_MS = MINUTE_MS

/** These reasons are part of an ordinary boot, so a guest that waits for one of them keeps its turn. */
const ROUTINE_WAITS = ['no-startall', 'node-not-ready', 'starting', 'unread']
/** HA starts its guests without `startall`. */
const IGNORED_BY_HA = ['no-startall', 'startall-stopped']

export type StartRequest = {
  readonly cluster: string
  readonly guest: string
  readonly node: string
  readonly order?: number
  readonly upMs?: number
  readonly attempt: ActionAttempt
  /** Undefined without a recent status from a node with quorum. */
  readonly status?: StartStatus
  /** The reasons why the guest is not ready. A repair has none here, because they are among its holds. */
  readonly unreadiness?: readonly Unreadiness[]
  /** The time from which the patience with those reasons is measured. */
  readonly waitingSince?: Instant
  /** Set once the guest has started. Only its delay still matters then. */
  readonly startedAt?: Instant
  /** Whether the caller holds the guest back for now. It keeps its turn. */
  readonly isHeld?: boolean
  /** Whether the guest has failed to start. Later guests do not wait for it. */
  readonly hasLostTurn?: boolean
  /** The guests of its cluster that must not run beside it. It waits while one of them is being started. */
  readonly rivals?: readonly string[]
}

export type StartStep =
  | { readonly kind: 'send'; readonly action: StartAction }
  | { readonly kind: 'blocked'; readonly hold: Hold }
  | { readonly kind: 'wait' }
  | { readonly kind: 'give-up' }

/**
 * Returns the next step for each guest whose turn has come. The guests that others depend on come first in the whole
 * site. Otherwise the nodes work side by side, and each starts one guest at a time in Proxmox's start order.
 */
export function planGuestStarts<Request extends StartRequest>(
  draft: Draft,
  reason: StartReason,
  requests: readonly Request[],
): ReadonlyMap<Request, StartStep> {
  const steps = new Map<Request, StartStep>()
  const delayedNodes = new Set<string>()
  const startingGuests = new Set(requests.filter((request) => isStarting(draft, request)).map(({ guest }) => guest))
  const { delays } = RULES[reason]
  for (const groups of groupByRankAndOrder(draft, requests)) {
    // The check for free memory counts a guest only once its start has ended.
    const inFlight = groups.flat().filter(({ attempt, hasLostTurn }) => !hasLostTurn && isUnderWay(draft, attempt))
    const busyNodes = new Set(inFlight.filter(({ startedAt }) => startedAt === undefined).map(nodeKey))
    for (const group of groups) {
      for (const request of group) {
        const { guest, startedAt, upMs = 0, rivals = [] } = request
        const node = nodeKey(request)
        if (startedAt !== undefined) {
          if (upMs > 0 && !draft.hasReached(addMs(startedAt, upMs))) delayedNodes.add(node)
          continue
        }
        if (busyNodes.has(node) || (delays === 'node' && delayedNodes.has(node))) continue
        const isHeld = request.isHeld || rivals.some((rival) => startingGuests.has(rival))
        const step = planGuestStart(draft, reason, { ...request, isHeld })
        steps.set(request, step)
        if (step.kind === 'send') startingGuests.add(guest)
        if ((step.kind === 'send' || step.kind === 'wait') && !request.hasLostTurn) busyNodes.add(node)
      }
      if (delays === 'group') for (const node of delayedNodes) busyNodes.add(node)
    }
    if (busyNodes.size > 0) break
  }
  return steps
}

const nodeKey = ({ cluster, node }: StartRequest) => `${cluster}/${node}`

/** Returns the groups of each rank in the dependency map. Both the ranks and their groups are in start order. */
function groupByRankAndOrder<Request extends StartRequest>({ state }: Draft, requests: readonly Request[]) {
  const dependencies = getDependencies(state)
  const ranks = rankGuests(dependencies)
  return [...Map.groupBy(requests, ({ cluster, guest }) => ranks.get(`${cluster}/${guest}`) ?? 0)]
    .sort(([a], [b]) => b - a)
    .map(([, ofRank]) => groupByShutdownOrder(dependencies, ofRank).toReversed())
}

/** Reports whether a guest may be running although its status does not show that yet. */
function isStarting(draft: Draft, { attempt, startedAt }: StartRequest): boolean {
  return startedAt === undefined
    ? isUnderWay(draft, attempt)
    : elapsedSinceMs(draft.state, startedAt, draft.now) < STATUS_DELAY_MS
}

/** Reports whether a request is in flight, or has only just been accepted. */
function isUnderWay(draft: Draft, attempt: ActionAttempt): boolean {
  return attempt.taken ? !mayRetry(draft, attempt) : isInFlight(draft, attempt)
}

/** Returns the next step for a guest that has no other guest to wait for. */
export function planGuestStart(draft: Draft, reason: StartReason, request: StartRequest): StartStep {
  const { guest, status, attempt } = request
  const rules = RULES[reason]
  if (status === undefined || isInFlight(draft, attempt)) return { kind: 'wait' }
  const action = chooseAction(rules, guest, status)
  const lockText = action.do === 'clear-backup-lock' ? undefined : describeBlockingLock(guest, status)
  if (lockText !== undefined) return { kind: 'blocked', hold: { code: 'locked', sentence: lockText } }
  if (request.isHeld || !mayRetry(draft, attempt)) return { kind: 'wait' }
  if (!hasAttemptsLeft(reason, attempt)) return { kind: 'give-up' }
  const hold = findReadinessHold(draft, request)
  if (hold !== undefined) return ROUTINE_WAITS.includes(hold.code) ? { kind: 'wait' } : { kind: 'blocked', hold }
  if (status.missingStorage !== undefined && mustWaitForStorage(draft, rules, attempt)) {
    const sentence = `storage ${status.missingStorage} is not active on ${status.node}`
    return { kind: 'blocked', hold: { code: 'storage', sentence } }
  }
  return { kind: 'send', action }
}

/** Returns the first reason why a guest is not ready, apart from the doubts for which it has waited long enough. */
export function findReadinessHold(draft: Draft, request: StartRequest): Hold | undefined {
  const { unreadiness = [], waitingSince = draft.now, status } = request
  return unreadiness
    .filter(({ code }) => !(status?.ha && IGNORED_BY_HA.includes(code)))
    .find(({ patienceMs }) => patienceMs === undefined || !draft.hasReached(addMs(waitingSince, patienceMs)))
}

export function hasAttemptsLeft(reason: StartReason, { attempts }: ActionAttempt): boolean {
  return attempts < RULES[reason].maxAttempts
}

function mustWaitForStorage(draft: Draft, { needsStorage }: StartRules, { askedAt }: ActionAttempt): boolean {
  return needsStorage || (askedAt !== undefined && !draft.hasReached(addMs(askedAt, STORAGE_PATIENCE_MS)))
}

function chooseAction({ mayUnblock }: StartRules, guest: string, status: StartStatus): StartAction {
  const { node, haState, isPaused, lock } = status
  if (!mayUnblock) return buildStartAction(node, guest)
  // HA accepts only `disabled` for a guest in `error`. `buildEnableAction` follows once HA shows that state.
  if (haState === 'error') return { do: 'request-ha-state', node, guest, state: 'disabled' }
  if (isPaused) return { do: 'resume-vm', node, vmid: Number(guest.split('/')[1]) }
  return lock === 'backup' ? { do: 'clear-backup-lock', node, guest } : buildStartAction(node, guest)
}

export function buildStartAction(node: string, guest: string) {
  return { do: 'start-guest', node, guest } as const
}

export function buildEnableAction(node: string, guest: string): StartAction {
  return { do: 'request-ha-state', node, guest, state: 'started' }
}

/** Describes a lock that prevents a start. Hibernated guests and HA guests can start despite a lock. */
export function describeBlockingLock(guest: string, { ha, lock }: StartStatus): string | undefined {
  if (ha || lock === undefined || lock === 'suspended') return undefined
  const [type, vmid] = guest.split('/')
  return `it is locked (${lock}); if no task is using it, run \`${type === 'lxc' ? 'pct' : 'qm'} unlock ${vmid}\``
}

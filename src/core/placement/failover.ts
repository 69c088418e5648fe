import { toHaServiceId } from '../cluster/guest-models.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import type { GuestModel, ReplicationModel } from '../cluster/model-types.ts'
import { formatGuestName, formatList } from '../format.ts'
import { predictCephAfterNodeLoss } from './ceph.ts'
import { buildFailoverContext, type FailoverContext, type FailoverFacts, occupiesNode } from './failover-context.ts'
import { acceptsGuests, availableMemoryBytes, describeMemoryShortage, type PlacementNode } from './fit.ts'
import { getNodeLimits, type HaConstraints, NO_CONSTRAINTS, selectPreferredNodes } from './ha-rules.ts'
import {
  findReplicaJob,
  listCommonObstacles,
  listNodeObstacles,
  missingDataObstacle,
  type Obstacle,
} from './obstacles.ts'

/** The outcome of HA recovery for one guest, provided that the cluster keeps quorum and HA is armed. */
export type Failover = {
  readonly guest: GuestModel
  /**
   * The predicted result of the recovery:
   * - `restarts`: the guest starts on another node.
   * - `uncertain`: the guest may fail to start.
   * - `unread`: data that the prediction needs is missing.
   * - `fails`: the guest ends up in HA's `error` state on another node.
   * - `no-node`: HA finds no eligible node, so the guest stays down until its original node is back.
   */
  readonly outcome: 'restarts' | 'uncertain' | 'unread' | 'fails' | 'no-node'
  /** The node on which the guest starts, if HA's choice can be predicted. */
  readonly target?: string
  /** Set if the outcome depends on data that the watchdog's token may not be allowed to see. */
  readonly isHidden?: boolean
  /** A clause that explains the outcome. Undefined if the outcome is `restarts`. */
  readonly reason?: string
  /**
   * The nodes that could run the guest. Set only if the guest fails to start because HA would choose an unsuitable
   * node.
   */
  readonly viableNodes?: readonly string[]
  readonly replica?: ReplicationModel
  /**
   * HA's choice of node depends on the load, which may change. This function checks the other candidate nodes. If the
   * guest would fail to start on one of them, it returns the reason.
   */
  readonly findLatentRisk?: () => string | undefined
}

/**
 * HA fences and recovers a resource only if it is in one of these states. See `manage` in PVE/HA/Manager.pm
 * (pve-ha-manager 5.2.0).
 */
const RECOVERABLE_HA_STATES =
  /^(?:started|stopped|request_(?:stop|start|start_balance)|migrate|relocate|fence|recovery)$/
/** The manager's other states, and those that the API reports for a resource that the manager does not handle. */
const UNRECOVERABLE_HA_STATES = /^(?:freeze|error|disabled|ignored|queued|deleting|not found)$/
const REQUESTED_HA_STATES = /^(?:started|enabled|stopped|disabled|ignored)$/

/** Returns the current or requested HA state of a guest if this version does not know what it means. */
function findUnknownHaState({ ha }: GuestModel): string | undefined {
  if (ha === undefined) return undefined
  if (!RECOVERABLE_HA_STATES.test(ha.state) && !UNRECOVERABLE_HA_STATES.test(ha.state)) return ha.state
  return REQUESTED_HA_STATES.test(ha.requestState ?? 'started') ? undefined : ha.requestState
}

function mayBeRecoveredByHa(guest: GuestModel): boolean {
  const { ha } = guest
  if (ha === undefined || !isManagedByHa(guest)) return false
  return ha.requestState !== 'disabled' && !UNRECOVERABLE_HA_STATES.test(ha.state)
}

function mayBeStartedByHa(guest: GuestModel): boolean {
  const wanted = guest.ha?.requestState ?? guest.ha?.state
  return wanted === 'started' || (wanted !== 'stopped' && findUnknownHaState(guest) !== undefined)
}

/** Predicts the failover of each guest on `node` whose requested HA state is `started`. */
export function predictFailover(site: FailoverContext, node: string): readonly Failover[] {
  const resources = (site.guestsByNode.get(node) ?? []).filter(mayBeRecoveredByHa)
  if (resources.length === 0) return []
  const recovery = new HaRecoverySimulation(site, node)
  // HA recovers resources in the lexical order of their IDs. It also moves stopped resources, and they count towards
  // the load of their new node during the recovery.
  resources.sort((a, b) => (toHaServiceId(a) < toHaServiceId(b) ? -1 : 1))
  const failovers = resources.map((guest) => recovery.recover(guest))
  const startedFailovers = failovers.filter(({ guest }) => mayBeStartedByHa(guest))
  return startedFailovers
    .map((failover) => recovery.applyAffinityRisk(failover, startedFailovers))
    .sort((a, b) => a.guest.vmid - b.guest.vmid)
}

/** Predicts the failover of every HA guest on an online node. Returns an empty list for a standalone node. */
export function predictAllFailovers(facts: FailoverFacts): readonly Failover[] {
  const { nodes, ha } = facts.model
  if (nodes.length < 2 || (ha?.value.services.length ?? 0) === 0) return []
  const site = buildFailoverContext(facts)
  return nodes.flatMap(({ name, online }) => (online === true ? predictFailover(site, name) : []))
}

/** The result of starting a guest on one node, including HA's retries on other nodes if that start fails. */
type StartAttempt = Pick<Failover, 'outcome' | 'target' | 'isHidden'> & { readonly reasons: readonly string[] }

/**
 * Simulates how the HA manager recovers the guests of one failed node (`select_service_node` and `next_state_started`).
 */
class HaRecoverySimulation {
  readonly #site: FailoverContext
  readonly #failedNode: string
  readonly #onlineNodes: readonly string[]
  readonly #lostStorages: ReadonlyMap<string, Obstacle>
  readonly #loads: Map<string, number>
  readonly #guestBytes: Map<string, number>
  /** The node chosen for each recovered resource. This is only a guess unless HA uses the basic scheduler. */
  readonly #placements = new Map<string, string>()
  /** Whether HA's choice of node can be computed. That ends once a resource has gone to an unknown node. */
  #isExact: boolean

  constructor(site: FailoverContext, failedNode: string) {
    this.#site = site
    this.#failedNode = failedNode
    const others = [...site.nodes.values()].filter(
      (candidate) => candidate.node !== failedNode && acceptsGuests(candidate),
    )
    this.#onlineNodes = others.map(({ node }) => node).sort()
    this.#lostStorages = findLostStorages(site, failedNode)
    this.#isExact = site.settings?.scheduler === 'basic'
    this.#loads = new Map(site.guestCounts)
    this.#guestBytes = new Map(site.guestMemoryByNode)
  }

  recover(guest: GuestModel): Failover {
    const constraints = this.#getConstraints(guest)
    const unknownState = findUnknownHaState(guest)
    const unknownReason =
      unknownState === undefined
        ? constraints.unknownRuleReason
        : `this version of the watchdog does not understand its HA state "${unknownState}"`
    if (unknownReason !== undefined) {
      this.#isExact = false
      return { guest, outcome: 'unread', reason: unknownReason }
    }
    const preferredCandidates = selectPreferredNodes(constraints, this.#onlineNodes)
    const candidates = this.#applyAffinity(constraints, preferredCandidates)
    const isExact = this.#isExact
    const score = (node: string) => (isExact ? (this.#loads.get(node) ?? 0) : -this.#freeBytes(node))
    if (candidates.length === 0) {
      const reason = this.#explainNoEligibleNode(constraints, preferredCandidates)
      return { guest, reason, outcome: isExact || preferredCandidates.length === 0 ? 'no-node' : 'uncertain' }
    }
    const scores = candidates.map(score)
    const firstChoice = candidates[scores.indexOf(Math.min(...scores))] as string
    this.#placements.set(toHaServiceId(guest), firstChoice)
    this.#loads.set(firstChoice, (this.#loads.get(firstChoice) ?? 0) + 1)
    const commonObstacles = listCommonObstacles(this.#site, guest, this.#lostStorages)
    const fatalObstacle = commonObstacles.find(({ kind }) => kind === 'fails')
    if (fatalObstacle !== undefined) return { guest, outcome: 'fails', reason: fatalObstacle.reason }
    // Only the basic scheduler is modelled. HA's other schedulers weigh CPU and memory usage (in Rust code), so the
    // prediction assumes that they may choose any allowed node.
    const attempt = (node: string) => this.#attemptStart(guest, node, preferredCandidates)
    const result = isExact
      ? attempt(firstChoice)
      : mergeAttempts((hasAffinity(constraints) ? preferredCandidates : candidates).map(attempt))
    if (result.outcome === 'fails') {
      const viableNodes = this.#onlineNodes.filter((node) => this.#worstObstacle(guest, node) === undefined)
      return { guest, ...summarizeAttempt(result), viableNodes }
    }
    const findLatentRisk = () => preferredCandidates.map(attempt).find(({ outcome }) => outcome === 'fails')?.reasons[0]
    const replica = findReplicaJob(this.#site, guest, firstChoice)
    const risk = this.#reserveMemoryAndFindRisk(guest, commonObstacles, result.target ?? firstChoice)
    const isUncertain = result.outcome === 'restarts' && risk !== undefined
    const conclusion = summarizeAttempt(
      isUncertain ? { ...obstacleToStartAttempt(risk), target: result.target } : result,
    )
    return { guest, ...conclusion, replica, findLatentRisk }
  }

  /**
   * Marks a failover as uncertain if an affinity rule ties the guest to a partner that may fail to start. If the
   * partner fails, HA relocates both guests, possibly to a node where this guest cannot start.
   */
  applyAffinityRisk(failover: Failover, failovers: readonly Failover[]): Failover {
    const { guest, outcome } = failover
    const { affinitySids } = this.#getConstraints(guest)
    if (outcome !== 'restarts' || affinitySids.length === 0) return failover
    const partner = failovers.find(
      (candidate) => affinitySids.includes(toHaServiceId(candidate.guest)) && candidate.outcome !== 'restarts',
    )
    if (partner === undefined) return failover
    const reason = `an HA rule keeps it on the same node as ${formatGuestName(partner.guest)}, which may not start`
    return { guest, outcome: 'uncertain', reason }
  }

  #getConstraints(guest: GuestModel): HaConstraints {
    return this.#site.settings?.constraints.get(toHaServiceId(guest)) ?? NO_CONSTRAINTS
  }

  #findResourceNode(sid: string): string | undefined {
    const guest = this.#site.guestsBySid.get(sid)
    return this.#placements.get(sid) ?? (guest !== undefined && occupiesNode(guest) ? guest.node : undefined)
  }

  #applyAffinity({ affinitySids, antiAffinitySids }: HaConstraints, nodes: readonly string[]): readonly string[] {
    if (affinitySids.length + antiAffinitySids.length === 0) return nodes
    const excludedNodes = antiAffinitySids.map((sid) => this.#findResourceNode(sid))
    const eligibleNodes = nodes.filter((node) => !excludedNodes.includes(node))
    const countPartners = (node: string) => affinitySids.filter((sid) => this.#findResourceNode(sid) === node).length
    const [partnerNode] = eligibleNodes
      .filter((node) => countPartners(node) > 0)
      .sort((a, b) => countPartners(b) - countPartners(a))
    return partnerNode === undefined ? eligibleNodes : [partnerNode]
  }

  #explainNoEligibleNode(constraints: HaConstraints, preferredCandidates: readonly string[]): string {
    if (this.#onlineNodes.length === 0) return 'no other node is in service'
    if (preferredCandidates.length > 0)
      return `an HA rule prevents it from sharing a node with guests on ${formatList(preferredCandidates)}`
    const { haAllowedNodes: allowedNodes = [], haForbiddenNodes } = getNodeLimits(constraints)
    if (haForbiddenNodes !== undefined)
      return `an HA rule keeps it off ${formatList(haForbiddenNodes)}, and no other node is in service`
    const others = allowedNodes.filter((node) => node !== this.#failedNode)
    const suffix =
      others.length === 0 ? '' : `, and ${formatList(others)} ${others.length === 1 ? 'is' : 'are'} not in service`
    return `an HA rule or group allows it only on ${formatList(allowedNodes)}${suffix}`
  }

  /** Returns the most serious obstacle to starting the guest on a node. */
  #worstObstacle(guest: GuestModel, node: string, isRelocated = false): Obstacle | undefined {
    const found = listNodeObstacles(this.#site, guest, this.#site.nodes.get(node) as PlacementNode, isRelocated)
    return (
      found.find(({ blocksRelocation }) => blocksRelocation) ?? found.find(({ kind }) => kind === 'fails') ?? found[0]
    )
  }

  #attemptStart(guest: GuestModel, node: string, preferredCandidates: readonly string[]): StartAttempt {
    const obstacle = this.#worstObstacle(guest, node)
    if (obstacle === undefined) return { outcome: 'restarts', target: node, reasons: [] }
    const constraints = this.#getConstraints(guest)
    const others = preferredCandidates.filter((other) => other !== node)
    const canRelocate = constraints.maxRelocate > 0 && obstacle.blocksRelocation !== true && others.length > 0
    if (obstacle.kind !== 'fails' || !canRelocate) return obstacleToStartAttempt(obstacle)
    // The node that HA tries next depends on the order in which guests fail to start. The outcome is therefore certain
    // only if it is the same on all remaining nodes.
    const next = mergeAttempts(
      others.map((other) => {
        const retryObstacle = this.#worstObstacle(guest, other, true)
        return retryObstacle === undefined
          ? { outcome: 'restarts', target: other, reasons: [] }
          : obstacleToStartAttempt(retryObstacle)
      }),
    )
    if (next.outcome === 'restarts' && !hasAffinity(constraints)) return next
    return {
      outcome: next.outcome === 'restarts' ? 'uncertain' : next.outcome,
      reasons: [obstacle.reason, ...next.reasons],
      isHidden: next.isHidden,
    }
  }

  #freeBytes(node: string): number {
    return availableMemoryBytes(this.#site.nodes.get(node) as PlacementNode, this.#guestBytes.get(node) ?? 0)
  }

  /**
   * Reserves the guest's memory on its new node. Returns an obstacle if the guest might not run there, for example
   * because the node is short of memory.
   */
  #reserveMemoryAndFindRisk(
    guest: GuestModel,
    commonObstacles: readonly Obstacle[],
    node: string,
  ): Obstacle | undefined {
    if (guest.ha?.requestState === 'stopped') return undefined
    const shortage = describeMemoryShortage(guest.row.memoryMaxBytes, Math.max(0, this.#freeBytes(node)))
    this.#guestBytes.set(node, (this.#guestBytes.get(node) ?? 0) + guest.row.memoryMaxBytes)
    if (this.#site.settings === undefined) return missingDataObstacle('the HA rules have not been fetched')
    if (commonObstacles.length > 0 || shortage === undefined) return commonObstacles[0]
    return {
      kind: 'doubt',
      reason: `${node} ${shortage} if all its guests use their full allocation, so the OOM killer may stop one of them`,
    }
  }
}

function hasAffinity({ affinitySids, antiAffinitySids }: HaConstraints): boolean {
  return affinitySids.length + antiAffinitySids.length > 0
}

function obstacleToStartAttempt({ kind, reason, isHidden }: Obstacle): StartAttempt {
  return { outcome: kind === 'doubt' ? 'uncertain' : kind, reasons: [reason], isHidden }
}

const MAX_REASONS = 3

function summarizeAttempt({ reasons, ...attempt }: StartAttempt): Omit<Failover, 'guest'> {
  return { ...attempt, reason: reasons.length === 0 ? undefined : formatList(reasons.slice(0, MAX_REASONS)) }
}

/** Combines the predicted start attempts on all candidate nodes into a single result. */
function mergeAttempts(attempts: readonly StartAttempt[]): StartAttempt {
  const outcomes = new Set(attempts.map(({ outcome }) => outcome))
  const targets = new Set(attempts.map(({ target }) => target))
  const [firstOutcome = 'fails'] = outcomes
  return {
    outcome: outcomes.size === 1 ? firstOutcome : outcomes.has('unread') ? 'unread' : 'uncertain',
    target: targets.size === 1 ? attempts[0]?.target : undefined,
    reasons: [...new Set(attempts.flatMap(({ reasons }) => reasons))],
    isHidden: attempts.find(({ isHidden }) => isHidden)?.isHidden,
  }
}

/**
 * Returns an obstacle for each storage that may become unavailable if `node` fails. This includes storages served by
 * the node or its guests, and Ceph pools that depend on the node.
 */
function findLostStorages(site: FailoverContext, node: string): ReadonlyMap<string, Obstacle> {
  const lost = new Map<string, Obstacle>()
  const ceph = predictCephAfterNodeLoss(site, node)
  for (const [storage, { cephPool }] of site.settings?.storages ?? []) {
    if (cephPool === undefined || ceph === undefined || ceph.outcome === 'writable') continue
    if (ceph.pools?.includes(cephPool) === false) continue
    const reason = `its storage ${storage} is on Ceph, and ${ceph.reason}`
    lost.set(storage, ceph.outcome === 'blocked' ? { kind: 'fails', reason } : missingDataObstacle(reason))
  }
  for (const { name: storage, providers } of site.listStorageServers?.() ?? []) {
    for (const { guest: server } of providers.filter((provider) => provider.node === node)) {
      const guest = site.guestsByNode.get(node)?.find(({ id }) => id === server?.id)
      // A certain loss stays certain, even if HA may restart another guest that serves the same storage.
      if (guest?.running === false || (guest !== undefined && lost.get(storage)?.kind === 'fails')) continue
      const reason = `its storage ${storage} is served by ${guest ? `${formatGuestName(guest)} on the same node` : `${node} itself`}`
      lost.set(storage, { kind: guest && mayBeRecoveredByHa(guest) ? 'doubt' : 'fails', reason })
    }
  }
  return lost
}

export function isUnrecoverable(failover: Failover | undefined): boolean {
  return failover?.outcome === 'fails' || failover?.outcome === 'no-node'
}

/** Returns a clause that explains why HA would not restart a guest. */
export function explainFailedFailover({ reason, viableNodes = [] }: Failover): string {
  const hint =
    viableNodes.length === 0
      ? ''
      : `. ${formatList(viableNodes)} could run it, but HA does not take that into account when choosing a node`
  return `${reason}${hint}`
}

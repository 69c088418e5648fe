import { guestTitle, isManagedByHa } from '../cluster/guest-duty.ts'
import { haServiceIdOf } from '../cluster/judge-guests.ts'
import type { GuestModel, ReplicationModel } from '../cluster/model-types.ts'
import { list } from '../phrase.ts'
import { cephWithout } from './ceph.ts'
import { acceptsGuests, availableMemoryBytes, memoryShortage, type PlacementNode } from './fit.ts'
import { confinedNodesOf, type HaConstraints, NO_CONSTRAINTS, preferredNodes } from './ha-rules.ts'
import { type Obstacle, obstaclesAnywhere, obstaclesOn, replicaOn, unread } from './obstacles.ts'
import {
  asServer,
  type FailoverFacts,
  type FailoverSite,
  failoverSiteOf,
  occupiesNode,
  storagesServedBy,
} from './site.ts'

/** The outcome of HA recovery for one guest, provided that the cluster keeps quorum and HA is armed. */
export type Failover = {
  readonly guest: GuestModel
  /**
   * With `fails`, the guest ends up in HA's `error` state on another node. With `no-node`, HA finds no eligible node
   * and starts the guest only when its original node is back. `unread` means that data needed for the prediction is
   * missing.
   */
  readonly outcome: 'restarts' | 'uncertain' | 'unread' | 'fails' | 'no-node'
  /** The node on which the guest starts, if HA's choice can be predicted. */
  readonly target?: string
  /** A clause that explains the outcome. Undefined if the outcome is `restarts`. */
  readonly reason?: string
  /** The nodes that could run the guest, if HA would instead choose a node on which it fails to start. */
  readonly betterNodes?: readonly string[]
  readonly replica?: ReplicationModel
  /**
   * Returns why the guest would fail to start on a node that HA might choose if the load were distributed differently.
   */
  readonly latentRisk?: () => string | undefined
}

/** The states from which HA fences and recovers a resource (`manage` in PVE/HA/Manager.pm, pve-ha-manager 5.2.0). */
const RECOVERED_STATES = /^(?:started|stopped|request_\w+|migrate|relocate|fence|recovery)$/

function isRecoveredByHa(guest: GuestModel): boolean {
  const { ha } = guest
  return ha !== undefined && isManagedByHa(guest) && ha.requestState !== 'disabled' && RECOVERED_STATES.test(ha.state)
}

/** Predicts the failover of each guest on `node` whose requested HA state is `started`. */
export function predictFailover(site: FailoverSite, node: string): readonly Failover[] {
  const resources = (site.guestsByNode.get(node) ?? []).filter(isRecoveredByHa)
  if (resources.length === 0) return []
  const recovery = new Recovery(site, node)
  // HA recovers resources in the lexical order of their IDs. It also moves stopped resources, and they count towards
  // the load of their new node during the recovery.
  resources.sort((a, b) => (haServiceIdOf(a) < haServiceIdOf(b) ? -1 : 1))
  const all = resources.map((guest) => recovery.recover(guest))
  const wanted = all.filter(({ guest: { ha } }) => (ha?.requestState ?? ha?.state) === 'started')
  return wanted.map((each) => recovery.withPartners(each, wanted)).sort((a, b) => a.guest.vmid - b.guest.vmid)
}

/** Predicts the failover of every HA guest on an online node. Returns an empty list for a standalone node. */
export function predictAllFailovers(facts: FailoverFacts): readonly Failover[] {
  const { nodes, ha } = facts.model
  if (nodes.length < 2 || (ha?.value.services.length ?? 0) === 0) return []
  const site = failoverSiteOf(facts)
  return nodes.flatMap(({ name, online }) => (online === true ? predictFailover(site, name) : []))
}

/** The result of starting a guest on one node, including HA's retries on other nodes if that start fails. */
type Attempt = Pick<Failover, 'outcome' | 'target'> & { readonly reasons: readonly string[] }

/**
 * Simulates how the HA manager recovers the guests of one failed node (`select_service_node` and `next_state_started`).
 */
class Recovery {
  readonly #site: FailoverSite
  readonly #failed: string
  readonly #online: readonly string[]
  readonly #lost: ReadonlyMap<string, Obstacle>
  readonly #loads: Map<string, number>
  readonly #guestBytes: Map<string, number>
  /** The node chosen for each recovered resource. This is only a guess unless HA uses the basic scheduler. */
  readonly #placed = new Map<string, string>()

  constructor(site: FailoverSite, failed: string) {
    this.#site = site
    this.#failed = failed
    const others = [...site.nodes.values()].filter((each) => each.node !== failed && acceptsGuests(each))
    this.#online = others.map(({ node }) => node).sort()
    this.#lost = lostStorages(site, failed)
    this.#loads = new Map(site.loads)
    this.#guestBytes = new Map(site.guestBytes)
  }

  recover(guest: GuestModel): Failover {
    const constraints = this.#constraintsOf(guest)
    const preferred = preferredNodes(constraints, this.#online)
    const allowed = this.#applyAffinity(constraints, preferred)
    const isExact = this.#site.settings?.scheduler === 'basic'
    const score = (node: string) => (isExact ? (this.#loads.get(node) ?? 0) : -this.#freeBytes(node))
    if (allowed.length === 0) {
      const reason = this.#whyNoNode(constraints, preferred)
      return { guest, reason, outcome: isExact || preferred.length === 0 ? 'no-node' : 'uncertain' }
    }
    const first = allowed.reduce((best, node) => (score(node) < score(best) ? node : best))
    this.#placed.set(haServiceIdOf(guest), first)
    this.#loads.set(first, (this.#loads.get(first) ?? 0) + 1)
    const anywhere = obstaclesAnywhere(this.#site, guest, this.#lost)
    const hopeless = anywhere.find(({ kind }) => kind === 'fails')
    if (hopeless !== undefined) return { guest, outcome: 'fails', reason: hopeless.reason }
    // The other schedulers weigh CPU and memory usage in Rust code that is not modelled here, so the prediction assumes
    // that they may choose any allowed node.
    const attempt = (node: string) => this.#attempt(guest, node, preferred)
    const result = isExact ? attempt(first) : combine((hasAffinity(constraints) ? preferred : allowed).map(attempt))
    if (result.outcome === 'fails') {
      const betterNodes = this.#online.filter((node) => this.#worstObstacle(guest, node) === undefined)
      return { guest, ...conclusionOf(result), betterNodes }
    }
    const latentRisk = () => preferred.map(attempt).find(({ outcome }) => outcome === 'fails')?.reasons[0]
    const replica = replicaOn(this.#site, guest, first)
    const concern = this.#reserveMemoryAndFindRisk(guest, anywhere, result.target ?? first)
    const isDoubted = result.outcome === 'restarts' && concern !== undefined
    const conclusion = conclusionOf(isDoubted ? { ...attemptWith(concern), target: result.target } : result)
    return { guest, ...conclusion, replica, latentRisk }
  }

  /**
   * Marks a failover as uncertain if an affinity rule ties the guest to a partner that may not start. If HA relocates
   * the partner, it moves the guest too, even to a node on which the guest cannot start.
   */
  withPartners(failover: Failover, all: readonly Failover[]): Failover {
    const { guest, outcome } = failover
    const { together } = this.#constraintsOf(guest)
    if (outcome !== 'restarts' || together.length === 0) return failover
    const partner = all.find((each) => together.includes(haServiceIdOf(each.guest)) && each.outcome !== 'restarts')
    if (partner === undefined) return failover
    const reason = `an HA rule keeps it together with ${guestTitle(partner.guest)}, which may not start`
    return { guest, outcome: 'uncertain', reason }
  }

  #constraintsOf(guest: GuestModel): HaConstraints {
    return this.#site.settings?.constraints.get(haServiceIdOf(guest)) ?? NO_CONSTRAINTS
  }

  #nodeOf(sid: string): string | undefined {
    const guest = this.#site.guestsBySid.get(sid)
    return this.#placed.get(sid) ?? (guest !== undefined && occupiesNode(guest) ? guest.node : undefined)
  }

  #applyAffinity({ together, apart }: HaConstraints, nodes: readonly string[]): readonly string[] {
    if (together.length + apart.length === 0) return nodes
    const taken = apart.map((sid) => this.#nodeOf(sid))
    const free = nodes.filter((node) => !taken.includes(node))
    const partnersOn = (node: string) => together.filter((sid) => this.#nodeOf(sid) === node).length
    const [fullest] = free.filter((node) => partnersOn(node) > 0).sort((a, b) => partnersOn(b) - partnersOn(a))
    return fullest === undefined ? free : [fullest]
  }

  #whyNoNode(constraints: HaConstraints, preferred: readonly string[]): string {
    if (this.#online.length === 0) return 'no other node is in service'
    if (preferred.length > 0) return `an HA rule keeps it apart from the guests on ${list(preferred)}`
    const confined = confinedNodesOf(constraints) ?? []
    const others = confined.filter((node) => node !== this.#failed)
    const why = others.length === 0 ? '' : `, and ${list(others)} ${others.length === 1 ? 'is' : 'are'} not in service`
    return `an HA rule or group allows it only on ${list(confined)}${why}`
  }

  /** Returns the most serious obstacle to starting the guest on a node. */
  #worstObstacle(guest: GuestModel, node: string, isRelocated = false): Obstacle | undefined {
    const found = obstaclesOn(this.#site, guest, this.#site.nodes.get(node) as PlacementNode, isRelocated)
    return found.find(({ strands }) => strands) ?? found.find(({ kind }) => kind === 'fails') ?? found[0]
  }

  #attempt(guest: GuestModel, node: string, preferred: readonly string[]): Attempt {
    const obstacle = this.#worstObstacle(guest, node)
    if (obstacle === undefined) return { outcome: 'restarts', target: node, reasons: [] }
    const constraints = this.#constraintsOf(guest)
    const others = preferred.filter((other) => other !== node)
    const canRelocate = constraints.maxRelocate > 0 && obstacle.strands !== true && others.length > 0
    if (obstacle.kind !== 'fails' || !canRelocate) return attemptWith(obstacle)
    // HA's next choice depends on the order in which the starts fail, so the outcome is certain only if it is the same
    // for every possible choice.
    const next = combine(
      others.map((other) => {
        const second = this.#worstObstacle(guest, other, true)
        return second === undefined ? { outcome: 'restarts', target: other, reasons: [] } : attemptWith(second)
      }),
    )
    if (next.outcome === 'restarts' && !hasAffinity(constraints)) return next
    return {
      outcome: next.outcome === 'restarts' ? 'uncertain' : next.outcome,
      reasons: [obstacle.reason, ...next.reasons],
    }
  }

  #freeBytes(node: string): number {
    return availableMemoryBytes(this.#site.nodes.get(node) as PlacementNode, this.#guestBytes.get(node) ?? 0)
  }

  /** Adds the guest's memory to the total of its new node, and returns any remaining reason why it may not start. */
  #reserveMemoryAndFindRisk(guest: GuestModel, anywhere: readonly Obstacle[], node: string): Obstacle | undefined {
    if (guest.ha?.requestState === 'stopped') return undefined
    const shortage = memoryShortage(guest.row.memoryMaxBytes, Math.max(0, this.#freeBytes(node)))
    this.#guestBytes.set(node, (this.#guestBytes.get(node) ?? 0) + guest.row.memoryMaxBytes)
    if (this.#site.settings === undefined) return unread('the HA rules have not been fetched')
    if (anywhere.length > 0 || shortage === undefined) return anywhere[0]
    return {
      kind: 'doubt',
      reason: `${node} ${shortage} if all its guests use their full allocation, and may then kill one of them`,
    }
  }
}

function hasAffinity({ together, apart }: HaConstraints): boolean {
  return together.length + apart.length > 0
}

function attemptWith({ kind, reason }: Obstacle): Attempt {
  return { outcome: kind === 'doubt' ? 'uncertain' : kind, reasons: [reason] }
}

const MAX_REASONS = 3

function conclusionOf({ outcome, target, reasons }: Attempt): Pick<Failover, 'outcome' | 'target' | 'reason'> {
  return { outcome, target, reason: reasons.length === 0 ? undefined : list(reasons.slice(0, MAX_REASONS)) }
}

/** Merges the results for all the nodes that HA might choose. */
function combine(attempts: readonly Attempt[]): Attempt {
  const outcomes = new Set(attempts.map(({ outcome }) => outcome))
  const targets = new Set(attempts.map(({ target }) => target))
  const [only = 'fails'] = outcomes
  return {
    outcome: outcomes.size === 1 ? only : outcomes.has('unread') ? 'unread' : 'uncertain',
    target: targets.size === 1 ? attempts[0]?.target : undefined,
    reasons: [...new Set(attempts.flatMap(({ reasons }) => reasons))],
  }
}

/**
 * Returns an obstacle for each storage that would fail with the node because the node or one of its guests serves that
 * storage.
 */
function lostStorages(site: FailoverSite, node: string): ReadonlyMap<string, Obstacle> {
  const lost = new Map<string, Obstacle>()
  const ceph = cephWithout(site, node)
  for (const [storage, { cephPool }] of site.settings?.storages ?? []) {
    if (cephPool === undefined || ceph === undefined || ceph.outcome === 'writable') continue
    if (ceph.pools?.includes(cephPool) === false) continue
    const reason = `its storage ${storage} is on Ceph, and ${ceph.reason}`
    lost.set(storage, ceph.outcome === 'blocked' ? { kind: 'fails', reason } : unread(reason))
  }
  for (const guest of site.guestsByNode.get(node) ?? []) {
    for (const storage of guest.running === false ? [] : storagesServedBy(site, guest)) {
      const reason = `its storage ${storage} is served by ${guestTitle(guest)} on the same node`
      lost.set(storage, { kind: isRecoveredByHa(guest) ? 'doubt' : 'fails', reason })
    }
  }
  const ip = site.model.nodes.find(({ name }) => name === node)?.ip
  for (const storage of storagesServedBy(site, asServer({ name: node, ip }))) {
    lost.set(storage, { kind: 'fails', reason: `its storage ${storage} is served by ${node} itself` })
  }
  return lost
}

/** Returns a clause that explains why HA would not restart a guest. */
export function whyNotRestarted({ reason, betterNodes = [] }: Failover): string {
  const better =
    betterNodes.length === 0
      ? ''
      : `. ${list(betterNodes)} could run it, but HA does not take that into account when choosing a node`
  return `${reason}${better}`
}

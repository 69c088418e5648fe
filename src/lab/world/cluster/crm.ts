import type { World } from '../types.ts'
import { canRunGuests } from './guests.ts'
import { selectRecoveryNode, stealGuest } from './ha-recovery.ts'
import { appendJournal } from './journal.ts'
import { AGENT_LOCK_TIMEOUT_MS } from './lrm.ts'
import { migrationErrorOf, moveGuest } from './migration.ts'
import { scheduleStepAt } from './touch.ts'
import type { Cluster, Guest, Node, NodeState, Service, ServiceState } from './types.ts'

export const CRM_ROUND_MS = 10_000
export const FENCE_DELAY_MS = 60_000
/** The time after which the HA manager lock expires if the master node did not release it. */
export const MANAGER_LOCK_TIMEOUT_MS = 120_000

/**
 * Simulates the cluster resource manager: the election of the master, the node states and the placement of services.
 */
export function stepCrm(world: World, cluster: Cluster): void {
  const master = electMaster(world, cluster)
  if (master === undefined) return
  for (const node of cluster.nodes) updateNodeState(world, cluster, master, node)
  for (const service of inRecoveryOrder(cluster.ha.services)) updateService(world, cluster, master, service)
  completeDisarming(world, cluster, master)
}

/**
 * HA recovers services in the lexical order of their IDs. The order matters, because the node chosen for each service
 * depends on the earlier choices.
 */
function inRecoveryOrder(services: readonly Service[]): readonly Service[] {
  if (!services.some(({ state }) => state === 'recovery')) return services
  return services.toSorted((a, b) => (a.sid < b.sid ? -1 : 1))
}

function electMaster(world: World, cluster: Cluster): Node | undefined {
  const { ha } = cluster
  if (ha.services.length === 0) return undefined
  const present = cluster.nodes.find(({ name }) => name === ha.master)
  if (present?.running === true && present.quorate && !present.muxStopped) {
    ha.masterReleased = false
    ha.masterHealthy = true
    return present
  }
  if (ha.masterHealthy) ha.masterStampMs = world.nowMs
  ha.masterHealthy = false
  const freeMs = ha.masterStampMs + (ha.masterReleased ? CRM_ROUND_MS : MANAGER_LOCK_TIMEOUT_MS)
  if (ha.master !== undefined && world.nowMs < freeMs) {
    scheduleStepAt(world, cluster, freeMs)
    return undefined
  }
  const next = cluster.nodes.find((node) => node.running && node.quorate && isNodeHealthy(node))
  if (next === undefined) return undefined
  appendJournal(world, cluster, next, 'pve-ha-crm', `successfully acquired lock 'ha_manager_lock'`)
  appendJournal(world, cluster, next, 'pve-ha-crm', 'watchdog active')
  appendJournal(world, cluster, next, 'pve-ha-crm', 'status change slave => master')
  ha.master = next.name
  ha.masterHealthy = true
  ha.masterReleased = false
  cluster.changed = true
  return next
}

function updateNodeState(world: World, cluster: Cluster, master: Node, node: Node): void {
  const { ha } = cluster
  const state = ha.nodeStates[node.name] ?? 'online'
  const online = node === master || master.peers[node.name]?.member === true
  if (state === 'fence') return completeFencing(world, cluster, master, node)
  const wanted = node.maintenance || node.lrm.mode === 'maintenance' ? 'maintenance' : 'online'
  if (online) {
    if (state !== wanted) setNodeState(world, cluster, master, node, wanted)
    return
  }
  // An offline node in maintenance is neither marked as unknown nor fenced.
  if (state === 'maintenance' && wanted === 'maintenance') return
  if (state !== 'unknown') return setNodeState(world, cluster, master, node, 'unknown')
  const theirs = ha.services.filter((service) => service.node === node.name && isServiceMovable(service))
  if (theirs.length === 0 || ha.armed !== 'armed') return
  const fenceMs = (ha.unknownSinceMs[node.name] ?? world.nowMs) + FENCE_DELAY_MS
  if (world.nowMs < fenceMs) return scheduleStepAt(world, cluster, fenceMs)
  for (const service of theirs) setServiceState(world, cluster, master, service, 'fence')
  setNodeState(world, cluster, master, node, 'fence')
}

function isServiceMovable({ state }: Service): boolean {
  return state === 'started' || state === 'stopped' || state === 'migrate'
}

/**
 * Completes the fencing of a node once its HA agent lock has expired. Until then, the node might still be running its
 * services.
 */
function completeFencing(world: World, cluster: Cluster, master: Node, node: Node): void {
  const freeMs = node.lrm.lockMs + AGENT_LOCK_TIMEOUT_MS
  if (world.nowMs < freeMs) return scheduleStepAt(world, cluster, freeMs)
  const acknowledged = `fencing: acknowledged - got agent lock for node '${node.name}'`
  appendJournal(world, cluster, master, 'pve-ha-crm', acknowledged)
  setNodeState(world, cluster, master, node, 'unknown')
  for (const service of cluster.ha.services) {
    if (service.node === node.name && service.state === 'fence') {
      setServiceState(world, cluster, master, service, 'recovery')
    }
  }
}

function updateService(world: World, cluster: Cluster, master: Node, service: Service): void {
  const guest = cluster.guests.find(({ id }) => id === service.guest)
  if (guest === undefined || applyRequestedState(world, cluster, master, service, guest)) return
  if (service.state === 'recovery' || service.state === 'migrate') {
    const doneMs = service.sinceMs + CRM_ROUND_MS
    if (world.nowMs < doneMs) return scheduleStepAt(world, cluster, doneMs)
    const target = service.state === 'migrate' ? migrationTarget(cluster, service) : selectRecoveryNode(cluster, guest)
    if (target === undefined) {
      // If no target node is available, a migration is abandoned, whereas a recovery keeps waiting for one.
      if (service.state === 'migrate') endMigration(world, cluster, master, service, guest)
      return
    }
    if (service.state === 'recovery') {
      const moves = `from fenced node '${service.node}' to node '${target.name}'`
      appendJournal(world, cluster, master, 'pve-ha-crm', `recover service '${service.sid}' ${moves}`)
      stealGuest(cluster, service, guest, target)
      return setServiceState(world, cluster, master, service, 'started')
    }
    if (migrationErrorOf(world, cluster, guest, target) === undefined) {
      moveGuest(world, cluster, guest, target)
      service.node = target.name
    }
    return endMigration(world, cluster, master, service, guest)
  }
  const node = cluster.nodes.find(({ name }) => name === service.node)
  if (service.state === 'freeze' && cluster.ha.armed === 'armed' && cluster.ha.nodeStates[service.node] === 'online') {
    if (canRunGuests(node)) setServiceState(world, cluster, master, service, 'started')
  }
  if (service.state === 'started' && cluster.ha.armed === 'armed' && canRunGuests(node)) {
    beginMigration(world, cluster, master, service, guest)
  }
}

/**
 * Starts a migration that a user requested, or one that moves a service off a node in maintenance or back to that node
 * afterwards. The HA manager does this in its next iteration, does not check for free memory, and retries a failed
 * migration forever (`next_state_started` in PVE/HA/Manager.pm of pve-ha-manager 5.2.0).
 */
function beginMigration(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): void {
  const isDrained = cluster.ha.nodeStates[service.node] === 'maintenance'
  if (isDrained) service.maintenanceNode = service.node
  else if (service.maintenanceNode === service.node) service.maintenanceNode = undefined
  const wanted = service.askedTo ?? (isDrained ? undefined : service.maintenanceNode)
  if ((wanted === undefined && !isDrained) || guest.lock !== undefined) return
  const target = leastLoadedNode(
    cluster,
    (name) => name === (wanted ?? name) && guest.haNodes?.includes(name) !== false,
  )
  const roundMs = Math.ceil(Math.max(world.nowMs, service.sinceMs + 1) / CRM_ROUND_MS) * CRM_ROUND_MS
  if (target !== undefined && world.nowMs < roundMs) return scheduleStepAt(world, cluster, roundMs)
  service.askedTo = undefined
  if (target === undefined) return
  if (!isDrained) service.maintenanceNode = undefined
  service.target = target.name
  guest.lock = 'migrate'
  setServiceState(world, cluster, master, service, 'migrate')
}

/**
 * Applies a change of a service's requested state, including a change to or from `ignored`, in the HA manager's next
 * iteration. Returns whether the requested state has changed.
 */
function applyRequestedState(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): boolean {
  const { requested, state } = service
  const isRequested =
    requested === 'ignored' || requested === 'started'
      ? state === requested
      : state !== 'started' && state !== 'ignored'
  const mayObey = state === 'started' || state === 'stopped' || state === 'ignored' || requested === 'ignored'
  if (cluster.ha.armed !== 'armed' || isRequested || !mayObey) return false
  const roundMs = Math.ceil(world.nowMs / CRM_ROUND_MS) * CRM_ROUND_MS
  if (world.nowMs < roundMs) {
    scheduleStepAt(world, cluster, roundMs)
    return true
  }
  if (requested === 'stopped' || requested === 'disabled') {
    guest.running = false
    setServiceState(world, cluster, master, service, 'stopped')
  } else setServiceState(world, cluster, master, service, requested)
  return true
}

function endMigration(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): void {
  guest.lock = undefined
  service.target = undefined
  setServiceState(world, cluster, master, service, 'started')
}

function migrationTarget(cluster: Cluster, service: Service): Node | undefined {
  return cluster.nodes.find((node) => node.name === service.target && canRunGuests(node))
}

/** Returns the online node with the fewest services, or the first such node if there is a tie. */
function leastLoadedNode(cluster: Cluster, isAllowed: (node: string) => boolean): Node | undefined {
  let best: Node | undefined
  const count = (node: Node) => cluster.ha.services.filter((service) => service.node === node.name).length
  for (const node of cluster.nodes) {
    const may = node.running && node.quorate && cluster.ha.nodeStates[node.name] === 'online' && isNodeHealthy(node)
    if (may && isAllowed(node.name) && (best === undefined || count(node) < count(best))) best = node
  }
  return best
}

function isNodeHealthy({ muxStopped, stopping }: Node): boolean {
  return !muxStopped && stopping === undefined
}

function completeDisarming(world: World, cluster: Cluster, master: Node): void {
  const { ha } = cluster
  if (ha.armed !== 'disarming') return
  // Disarming is deferred while a service is being fenced, recovered or migrated.
  if (ha.services.some(({ state }) => ['fence', 'recovery', 'migrate'].includes(state))) return
  const doneMs = ha.armedSinceMs + CRM_ROUND_MS
  if (world.nowMs < doneMs) return scheduleStepAt(world, cluster, doneMs)
  if (cluster.nodes.some(({ lrm, running, quorate }) => running && quorate && lrm.state === 'active')) return
  ha.armed = 'disarmed'
  ha.armedSinceMs = world.nowMs
  cluster.changed = true
  for (const service of ha.services) {
    const state = ha.mode === 'ignore' ? 'ignored' : 'freeze'
    if (service.state !== 'error') setServiceState(world, cluster, master, service, state)
  }
  appendJournal(world, cluster, master, 'pve-ha-crm', 'watchdog closed (disabled)')
}

function setNodeState(world: World, cluster: Cluster, master: Node, node: Node, state: NodeState): void {
  const { ha } = cluster
  const before = ha.nodeStates[node.name] ?? 'online'
  appendJournal(
    world,
    cluster,
    master,
    'pve-ha-crm',
    `node '${node.name}': state changed from '${before}' => '${state}'`,
  )
  ha.nodeStates[node.name] = state
  if (state === 'unknown') ha.unknownSinceMs[node.name] = world.nowMs
  cluster.changed = true
}

export function setServiceState(
  world: World,
  cluster: Cluster,
  master: Node,
  service: Service,
  state: ServiceState,
): void {
  const where = state === 'started' ? `  (node = ${service.node})` : ''
  const change = `state changed from '${service.state}' to '${state}'${where}`
  appendJournal(world, cluster, master, 'pve-ha-crm', `service '${service.sid}': ${change}`)
  service.state = state
  service.sinceMs = world.nowMs
  cluster.changed = true
}

import type { World } from '../types.ts'
import { shutDownGuest } from './guest-shutdown.ts'
import { canRunGuests } from './guests.ts'
import { isAllowedByRules, moveFencedGuest, selectRecoveryNode } from './ha-recovery.ts'
import { appendJournal } from './journal.ts'
import { AGENT_LOCK_TIMEOUT_MS } from './lrm.ts'
import { findMigrationError, moveGuest } from './migration.ts'
import { scheduleStepAt } from './schedule.ts'
import { guestTask } from './tasks.ts'
import type { Cluster, Guest, Node, NodeState, Service, ServiceState } from './types.ts'

export const CRM_LOOP_INTERVAL_MS = 10_000
/** The time from disabling a service until it leaves the `error` state. */
const CLEAR_ERROR_MS = 3_000
export const FENCE_DELAY_MS = 60_000
/** The HA manager lock expires this long after it was last renewed, unless the master node releases it first. */
export const MANAGER_LOCK_TIMEOUT_MS = 120_000

/**
 * Simulates the cluster resource manager: the election of the master, the node states and the placement of services.
 */
export function stepCrm(world: World, cluster: Cluster): void {
  const master = electMaster(world, cluster)
  if (master === undefined) return
  for (const node of cluster.nodes) updateNodeState(world, cluster, master, node)
  for (const service of sortForRecovery(cluster.ha.services)) updateService(world, cluster, master, service)
  completeDisarming(world, cluster, master)
}

/**
 * HA recovers services in the lexical order of their IDs. The order matters, because the node chosen for each service
 * depends on the earlier choices.
 */
function sortForRecovery(services: readonly Service[]): readonly Service[] {
  if (!services.some(({ state }) => state === 'recovery')) return services
  return services.toSorted((a, b) => (a.sid < b.sid ? -1 : 1))
}

function electMaster(world: World, cluster: Cluster): Node | undefined {
  const { ha } = cluster
  if (ha.services.length === 0) return undefined
  const currentMaster = cluster.nodes.find(({ name }) => name === ha.master)
  if (currentMaster?.running === true && currentMaster.quorate && !currentMaster.watchdogMuxStopped) {
    ha.isMasterLockReleased = false
    ha.masterHealthy = true
    return currentMaster
  }
  if (ha.masterHealthy) ha.masterTimestampMs = world.nowMs
  ha.masterHealthy = false
  const lockExpiresAtMs =
    ha.masterTimestampMs + (ha.isMasterLockReleased ? CRM_LOOP_INTERVAL_MS : MANAGER_LOCK_TIMEOUT_MS)
  if (ha.master !== undefined && world.nowMs < lockExpiresAtMs) {
    scheduleStepAt(world, cluster, lockExpiresAtMs)
    return undefined
  }
  const next = cluster.nodes.find((node) => node.running && node.quorate && isNodeHealthy(node))
  if (next === undefined) return undefined
  appendJournal(world, cluster, next, 'pve-ha-crm', `successfully acquired lock 'ha_manager_lock'`)
  appendJournal(world, cluster, next, 'pve-ha-crm', 'watchdog active')
  appendJournal(world, cluster, next, 'pve-ha-crm', 'status change slave => master')
  ha.master = next.name
  ha.masterHealthy = true
  ha.isMasterLockReleased = false
  cluster.changed = true
  return next
}

function updateNodeState(world: World, cluster: Cluster, master: Node, node: Node): void {
  const { ha } = cluster
  const state = ha.nodeStates[node.name] ?? 'online'
  const online = node === master || master.peers[node.name]?.member === true
  if (state === 'fence') return completeFencing(world, cluster, master, node)
  const desiredState = node.maintenance || node.lrm.mode === 'maintenance' ? 'maintenance' : 'online'
  if (online) {
    if (state !== desiredState) setNodeState(world, cluster, master, node, desiredState)
    return
  }
  // An offline node in maintenance is neither marked as unknown nor fenced.
  if (state === 'maintenance' && desiredState === 'maintenance') return
  if (state !== 'unknown') return setNodeState(world, cluster, master, node, 'unknown')
  const nodeServices = ha.services.filter((service) => service.node === node.name && isServiceMovable(service))
  if (nodeServices.length === 0 || ha.armed !== 'armed') return
  const fenceAtMs = (ha.unknownSinceMs[node.name] ?? world.nowMs) + FENCE_DELAY_MS
  if (world.nowMs < fenceAtMs) return scheduleStepAt(world, cluster, fenceAtMs)
  for (const service of nodeServices) setServiceState(world, cluster, master, service, 'fence')
  setNodeState(world, cluster, master, node, 'fence')
}

function isServiceMovable({ state }: Service): boolean {
  return state === 'started' || state === 'request_stop' || state === 'stopped' || state === 'migrate'
}

/**
 * Completes the fencing of a node once its HA agent lock has expired. Until the lock expires, the node may still be
 * running its services.
 */
function completeFencing(world: World, cluster: Cluster, master: Node, node: Node): void {
  const lockExpiresAtMs = node.lrm.lockMs + AGENT_LOCK_TIMEOUT_MS
  if (world.nowMs < lockExpiresAtMs) return scheduleStepAt(world, cluster, lockExpiresAtMs)
  const message = `fencing: acknowledged - got agent lock for node '${node.name}'`
  appendJournal(world, cluster, master, 'pve-ha-crm', message)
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
  if (service.state === 'error' && service.requestedState === 'disabled' && cluster.ha.armed === 'armed') {
    const clearedAtMs = service.sinceMs + CLEAR_ERROR_MS
    if (world.nowMs < clearedAtMs) return scheduleStepAt(world, cluster, clearedAtMs)
    return setServiceState(world, cluster, master, service, 'stopped')
  }
  if (service.state === 'request_stop' && !guest.running) setServiceState(world, cluster, master, service, 'stopped')
  if (service.state === 'recovery' || service.state === 'migrate') {
    const doneAtMs = service.sinceMs + CRM_LOOP_INTERVAL_MS
    if (world.nowMs < doneAtMs) return scheduleStepAt(world, cluster, doneAtMs)
    const target =
      service.state === 'migrate' ? findMigrationTarget(cluster, service) : selectRecoveryNode(cluster, guest)
    if (target === undefined) {
      // No target node is available. A migration is cancelled, whereas a service in the `recovery` state keeps waiting
      // for a node.
      if (service.state === 'migrate') endMigration(world, cluster, master, service, guest)
      return
    }
    if (service.state === 'recovery') {
      const route = `from fenced node '${service.node}' to node '${target.name}'`
      appendJournal(world, cluster, master, 'pve-ha-crm', `recover service '${service.sid}' ${route}`)
      moveFencedGuest(cluster, service, guest, target)
      return setServiceState(world, cluster, master, service, 'started')
    }
    if (findMigrationError(world, cluster, guest, target) === undefined) {
      moveGuest(world, cluster, guest, target)
      service.node = target.name
    }
    return endMigration(world, cluster, master, service, guest)
  }
  const node = cluster.nodes.find(({ name }) => name === service.node)
  if (service.state === 'freeze' && cluster.ha.armed === 'armed' && cluster.ha.nodeStates[service.node] === 'online') {
    if (canRunGuests(node)) setServiceState(world, cluster, master, service, 'started')
  }
  // A node may have started the guest at boot while HA was disarmed.
  const isHeldStopped = service.state === 'stopped' && service.requestedState === 'stopped'
  if (isHeldStopped && guest.running && cluster.ha.armed === 'armed' && canRunGuests(node))
    shutDownGuest(world, cluster, guest)
  if (service.state === 'started' && cluster.ha.armed === 'armed' && canRunGuests(node)) {
    beginMigration(world, cluster, master, service, guest)
  }
}

/**
 * Starts migrating a service if a user requested it or if the service's node is in maintenance. When the maintenance
 * ends, migrates the service back to its original node.
 *
 * The migration starts in the HA manager's next loop iteration. The manager does not check for free memory, and it
 * retries a failed migration forever (`next_state_started` in PVE/HA/Manager.pm of pve-ha-manager 5.2.0).
 */
function beginMigration(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): void {
  const isDrained = cluster.ha.nodeStates[service.node] === 'maintenance'
  if (isDrained) service.maintenanceNode = service.node
  else if (service.maintenanceNode === service.node) service.maintenanceNode = undefined
  const requestedNode = service.requestedTarget ?? (isDrained ? undefined : service.maintenanceNode)
  if ((requestedNode === undefined && !isDrained) || guest.lock !== undefined) return
  const target = findLeastLoadedNode(
    cluster,
    (name) => name === (requestedNode ?? name) && isAllowedByRules(cluster, guest, name),
  )
  const nextLoopAtMs =
    Math.ceil(Math.max(world.nowMs, service.sinceMs + 1) / CRM_LOOP_INTERVAL_MS) * CRM_LOOP_INTERVAL_MS
  if (target !== undefined && world.nowMs < nextLoopAtMs) return scheduleStepAt(world, cluster, nextLoopAtMs)
  service.requestedTarget = undefined
  if (target === undefined) return
  if (!isDrained) service.maintenanceNode = undefined
  service.target = target.name
  guest.lock = 'migrate'
  setServiceState(world, cluster, master, service, 'migrate')
}

/**
 * Changes a service to its requested state in the HA manager's next loop iteration. This includes changes to and from
 * `ignored`. Returns true if the change was made or scheduled.
 */
function applyRequestedState(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): boolean {
  const { requestedState, state } = service
  const isInRequestedState =
    requestedState === 'ignored' || requestedState === 'started'
      ? state === requestedState
      : state !== 'started' && state !== 'ignored'
  const canTransition = ['started', 'stopped', 'disabled', 'ignored'].includes(state) || requestedState === 'ignored'
  if (cluster.ha.armed !== 'armed' || isInRequestedState || !canTransition) return false
  const nextLoopAtMs = Math.ceil(world.nowMs / CRM_LOOP_INTERVAL_MS) * CRM_LOOP_INTERVAL_MS
  if (world.nowMs < nextLoopAtMs) {
    scheduleStepAt(world, cluster, nextLoopAtMs)
    return true
  }
  if (requestedState === 'stopped' || requestedState === 'disabled') {
    if (guest.running)
      cluster.queuedTasks.set({ ...guestTask(guest, 'shutdown'), forMs: guest.shutdownMs }, world.nowMs)
    shutDownGuest(world, cluster, guest)
    setServiceState(world, cluster, master, service, guest.running ? 'request_stop' : 'stopped')
  } else setServiceState(world, cluster, master, service, requestedState)
  return true
}

function endMigration(world: World, cluster: Cluster, master: Node, service: Service, guest: Guest): void {
  guest.lock = undefined
  service.target = undefined
  setServiceState(world, cluster, master, service, 'started')
}

function findMigrationTarget(cluster: Cluster, service: Service): Node | undefined {
  return cluster.nodes.find((node) => node.name === service.target && canRunGuests(node))
}

/** Returns the online node with the fewest services, or the first such node if there is a tie. */
function findLeastLoadedNode(cluster: Cluster, isAllowed: (node: string) => boolean): Node | undefined {
  let best: Node | undefined
  const countServices = (node: Node) => cluster.ha.services.filter((service) => service.node === node.name).length
  for (const node of cluster.nodes) {
    const isEligible =
      node.running && node.quorate && cluster.ha.nodeStates[node.name] === 'online' && isNodeHealthy(node)
    if (isEligible && isAllowed(node.name) && (best === undefined || countServices(node) < countServices(best)))
      best = node
  }
  return best
}

function isNodeHealthy({ watchdogMuxStopped, stopping }: Node): boolean {
  return !watchdogMuxStopped && stopping === undefined
}

function completeDisarming(world: World, cluster: Cluster, master: Node): void {
  const { ha } = cluster
  if (ha.armed !== 'disarming') return
  // Disarming is deferred while a service is being fenced, recovered or migrated.
  if (ha.services.some(({ state }) => ['fence', 'recovery', 'migrate'].includes(state))) return
  const doneAtMs = ha.armedSinceMs + CRM_LOOP_INTERVAL_MS
  if (world.nowMs < doneAtMs) return scheduleStepAt(world, cluster, doneAtMs)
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
  const previousState = ha.nodeStates[node.name] ?? 'online'
  appendJournal(
    world,
    cluster,
    master,
    'pve-ha-crm',
    `node '${node.name}': state changed from '${previousState}' => '${state}'`,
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
  const nodeSuffix = state === 'started' ? `  (node = ${service.node})` : ''
  const change = `state changed from '${service.state}' to '${state}'${nodeSuffix}`
  appendJournal(world, cluster, master, 'pve-ha-crm', `service '${service.sid}': ${change}`)
  service.state = state
  service.sinceMs = world.nowMs
  cluster.changed = true
}

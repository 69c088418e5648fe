import { bootHost } from '../hosts.ts'
import type { World } from '../types.ts'
import { appendJournal, LRM_PID, syncJournal } from './journal.ts'
import { LEAVE_DELAY_MS } from './membership.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, LrmState, Node } from './types.ts'

/** The interval between loop iterations of the local resource manager (LRM). */
export const LRM_LOOP_INTERVAL_MS = 5_000
/** After this long without HA services, the LRM releases its agent lock and closes its watchdog. */
export const LRM_IDLE_TIMEOUT_MS = 600_000
/** A node's HA agent lock expires this long after it was last renewed. */
export const AGENT_LOCK_TIMEOUT_MS = 120_000
/**
 * The next four constants are the steps of a watchdog reset, measured from the LRM's last keep-alive:
 * 1. watchdog-mux logs a warning.
 * 2. watchdog-mux logs that the LRM's watchdog has expired.
 * 3. watchdog-mux exits.
 * 4. The watchdog device resets the machine.
 *
 * The delays were observed with pve-ha-manager 5.2.
 */
export const MUX_WARNING_DELAY_MS = 50_000
export const MUX_CLIENT_TIMEOUT_MS = 60_000
export const MUX_EXIT_DELAY_MS = 61_000
export const WATCHDOG_RESET_DELAY_MS = 71_000
/** The watchdog device resets the machine this long after watchdog-mux stops feeding it. */
export const DEVICE_WATCHDOG_TIMEOUT_MS = 10_000

/** Simulates each node's local resource manager (LRM) and its watchdog, which may reset the node. */
export function stepLrms(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    if (node.running) updateLrmState(world, cluster, node)
    stepWatchdog(world, cluster, node)
  }
}

function updateLrmState(world: World, cluster: Cluster, node: Node): void {
  const { lrm } = node
  if (node.watchdogMuxStopped) return
  switch (lrm.state) {
    case 'active':
      return stepActiveLrm(world, cluster, node)
    case 'lost_agent_lock':
      if (!node.quorate) return
      lrm.keepAliveStoppedAtMs = undefined
      lrm.fenceCountdownStep = 0
      return setLrmState(world, cluster, node, 'active')
    default:
      return stepIdleLrm(world, cluster, node)
  }
}

function stepActiveLrm(world: World, cluster: Cluster, node: Node): void {
  const { lrm } = node
  if (!node.quorate) {
    // The watchdog timeout starts when the link fails. The node loses quorum a few seconds later, when corosync detects
    // the failure.
    lrm.keepAliveStoppedAtMs ??= node.quorumSinceMs - LEAVE_DELAY_MS
    lrm.lockMs = lrm.keepAliveStoppedAtMs
    const lockLostAtMs = node.quorumSinceMs + LRM_LOOP_INTERVAL_MS
    if (world.nowMs < lockLostAtMs) return scheduleStepAt(world, cluster, lockLostAtMs)
    const message = `lost lock 'ha_agent_${node.name}_lock - cfs lock update failed - Permission denied`
    appendJournal(world, cluster, node, 'pve-ha-lrm', message)
    return setLrmState(world, cluster, node, 'lost_agent_lock')
  }
  lrm.keepAliveStoppedAtMs = undefined
  lrm.fenceCountdownStep = 0
  if (node.maintenance && !hasActiveServices(cluster, node)) return closeWatchdog(world, cluster, node)
  if (hasManagedServices(cluster, node) && cluster.ha.armed === 'armed') {
    lrm.waitingSinceMs = undefined
    return
  }
  lrm.waitingSinceMs ??= world.nowMs
  const idleAtMs = lrm.waitingSinceMs + (cluster.ha.armed === 'armed' ? LRM_IDLE_TIMEOUT_MS : LRM_LOOP_INTERVAL_MS)
  if (world.nowMs < idleAtMs) return scheduleStepAt(world, cluster, idleAtMs)
  closeWatchdog(world, cluster, node)
}

/** Releases the LRM's agent lock and closes its connection to watchdog-mux, so that the node no longer self-fences. */
export function closeWatchdog(world: World, cluster: Cluster, node: Node): void {
  const { lrm } = node
  if (lrm.state !== 'active' && lrm.state !== 'lost_agent_lock') return
  appendJournal(world, cluster, node, 'pve-ha-lrm', 'watchdog closed (disabled)')
  lrm.keepAliveStoppedAtMs = undefined
  lrm.lockMs = Number.NEGATIVE_INFINITY
  setLrmState(world, cluster, node, 'wait_for_agent_lock')
}

function stepIdleLrm(world: World, cluster: Cluster, node: Node): void {
  const { lrm } = node
  const { ha } = cluster
  const canActivate =
    node.stopping === undefined &&
    node.quorate &&
    hasActiveServices(cluster, node) &&
    ha.armed === 'armed' &&
    ha.nodeStates[node.name] === 'online'
  if (!canActivate || ha.master === undefined) {
    lrm.waitingSinceMs = undefined
    return
  }
  lrm.waitingSinceMs ??= world.nowMs
  const activeAtMs = lrm.waitingSinceMs + LRM_LOOP_INTERVAL_MS
  if (world.nowMs < activeAtMs) return scheduleStepAt(world, cluster, activeAtMs)
  appendJournal(world, cluster, node, 'pve-ha-lrm', `successfully acquired lock 'ha_agent_${node.name}_lock'`)
  appendJournal(world, cluster, node, 'watchdog-mux', `added new client (PID ${LRM_PID}) to watch`)
  appendJournal(world, cluster, node, 'pve-ha-lrm', 'watchdog active')
  setLrmState(world, cluster, node, 'active')
}

function setLrmState(world: World, cluster: Cluster, node: Node, state: LrmState): void {
  appendJournal(world, cluster, node, 'pve-ha-lrm', `status change ${node.lrm.state} => ${state}`)
  node.lrm.state = state
  node.lrm.sinceMs = world.nowMs
  node.lrm.waitingSinceMs = undefined
  cluster.changed = true
}

/**
 * Reports whether the node has active HA services (`active_service_count` in PVE/HA/LRM.pm). An idle local resource
 * manager acquires the node's HA agent lock when there is such a service.
 */
function hasActiveServices(cluster: Cluster, node: Node): boolean {
  const inactiveStates = ['ignored', 'error', 'stopped', 'freeze', 'disabled']
  return cluster.ha.services.some((service) => service.node === node.name && !inactiveStates.includes(service.state))
}

/**
 * Reports whether the node has any HA service that is not ignored. Such a service keeps the node's local resource
 * manager from becoming idle.
 */
function hasManagedServices(cluster: Cluster, node: Node): boolean {
  return cluster.ha.services.some((service) => service.node === node.name && service.state !== 'ignored')
}

/**
 * Advances the countdown of a watchdog that is no longer being fed. Each step is logged once, and the last step resets
 * the node.
 */
function stepWatchdog(world: World, cluster: Cluster, node: Node): void {
  const { lrm, host } = node
  // softdog runs inside the kernel, so it cannot reset a machine whose kernel has hung.
  const isKernelRunning = host.state === 'up' || host.state === 'wedged' || host.state === 'shutting-down'
  if (lrm.keepAliveStoppedAtMs === undefined || !isKernelRunning) return
  const delaysMs = node.watchdogMuxStopped
    ? [DEVICE_WATCHDOG_TIMEOUT_MS]
    : [MUX_WARNING_DELAY_MS, MUX_CLIENT_TIMEOUT_MS, MUX_EXIT_DELAY_MS, WATCHDOG_RESET_DELAY_MS]
  for (;;) {
    const delayMs = delaysMs[lrm.fenceCountdownStep]
    if (delayMs === undefined) return
    const atMs = lrm.keepAliveStoppedAtMs + delayMs
    if (world.nowMs < atMs) return scheduleStepAt(world, cluster, atMs)
    lrm.fenceCountdownStep += 1
    if (lrm.fenceCountdownStep === delaysMs.length) return resetNode(world, cluster, node)
    if (node.running) logWatchdogCountdown(world, cluster, node, lrm.fenceCountdownStep)
  }
}

function logWatchdogCountdown(world: World, cluster: Cluster, node: Node, step: number): void {
  const isOldVersion = cluster.version !== '9.2'
  const client = isOldVersion ? 'client' : `client (PID ${LRM_PID})`
  const logMux = (text: string) => appendJournal(world, cluster, node, 'watchdog-mux', text)
  // On simulated releases before Proxmox VE 9.2, watchdog-mux logs no warning and does not sync the journal to disk.
  if (step === 1 && !isOldVersion) logMux(`${client} watchdog is about to expire`)
  if (step === 2) logMux(`${client} watchdog expired - disable watchdog updates`)
  if (step === 3) {
    logMux('exit watchdog-mux with active connections')
    appendJournal(world, cluster, node, 'kernel', 'watchdog: watchdog0: watchdog did not stop!')
  }
  if (!isOldVersion) syncJournal(world, node)
}

function resetNode(world: World, cluster: Cluster, node: Node): void {
  node.lrm.keepAliveStoppedAtMs = undefined
  node.lrm.fenceCountdownStep = 0
  node.selfFenceCount = (node.selfFenceCount ?? 0) + 1
  cluster.changed = true
  bootHost(world, node.host)
}

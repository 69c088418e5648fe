import type { HostState } from '../machines.ts'
import type { World } from '../types.ts'
import { logBoot, logShutdownEnd, logShutdownStart } from './boot-log.ts'
import { haltGuest, stopGuestsWithNode } from './guest-shutdown.ts'
import { fireTimerForTest, startTimer } from './hardware-timer.ts'
import { appendJournal, beginBoot, currentBoot, endBoot, syncJournal } from './journal.ts'
import { closeWatchdog } from './lrm.ts'
import { clearFaultsAtBoot } from './node-health.ts'
import { scheduleStepAt } from './schedule.ts'
import { prepareAutostart } from './start-all.ts'
import { abortBackups, endInterruptedTasks, loseUnwrittenTasks } from './tasks.ts'
import type { BootEndReason, Cluster, Node } from './types.ts'

/** The minimum time between the start of a node's kernel and the start of its daemons. */
const MIN_BOOT_MS = 10_000
/**
 * The time from the stop of its last guest until a node leaves the cluster. The actual delay is capped at 75% of
 * the host's `shutdownDurationMs`.
 */
const SERVICE_SHUTDOWN_MS = 15_000
/** How long pveproxy waits for quorum in `pvecm updatecerts` before it opens its port, as measured on Proxmox VE 9.2. */
const QUORUM_WAIT_MS = 80_000
/** The time from the start of a node's daemons until pvestatd has reported its guests. */
const FIRST_REPORT_DELAY_MS = 15_000

/** Updates each node to reflect its host's boots, clean shutdowns and crashes. */
export function syncNodesWithHosts(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    const { host } = node
    if (host.epoch === node.hostEpoch) {
      if (node.stopping !== undefined) continueShutdown(world, cluster, node)
      continue
    }
    const previousState = node.hostState
    node.hostState = host.state
    node.hostEpoch = host.epoch
    cluster.changed = true
    applyHostState(world, cluster, node, previousState, host.state)
  }
}

function continueShutdown(world: World, cluster: Cluster, node: Node): void {
  const { sinceMs, guestShutdownMs, shutdownDurationMs } = node.host
  const leaveAtMs = sinceMs + guestShutdownMs + Math.min(SERVICE_SHUTDOWN_MS, shutdownDurationMs * 0.75)
  if (world.nowMs < leaveAtMs) scheduleStepAt(world, cluster, leaveAtMs)
  else leaveCluster(world, cluster, node)
}

function applyHostState(
  world: World,
  cluster: Cluster,
  node: Node,
  previousState: HostState,
  newState: HostState,
): void {
  switch (newState) {
    case 'up':
      return currentBoot(node)?.endMs === undefined && currentBoot(node) !== undefined
        ? resumeNode(world, node)
        : startNode(world, cluster, node)
    case 'shutting-down':
      return beginNodeShutdown(world, cluster, node)
    case 'hung':
    case 'wedged':
      // This call has no effect if the host hung while booting, because the Proxmox services were not running yet.
      return stopResponding(world, cluster, node, newState)
    case 'booting':
    case 'standby':
    case 'off':
      return handleHostDown(world, cluster, node, previousState, newState === 'booting')
  }
}

function startNode(world: World, cluster: Cluster, node: Node): void {
  const { host } = node
  const startMs = world.nowMs - Math.max(MIN_BOOT_MS, host.bootMs - host.kernelBootMs)
  beginBoot(cluster, node, startMs)
  logBoot(world, cluster, node, startMs)
  if (fireTimerForTest(world, node)) return
  startTimer(world, cluster, node)
  clearFaultsAtBoot(node)
  prepareAutostart(world, node)
  endInterruptedTasks(world, cluster, node)
  // Only the other nodes can have kept this node's last report.
  if (cluster.nodes.some(({ running, bootedMs }) => running && bootedMs < (node.lastReport?.atMs ?? 0)))
    node.firstReportAtMs = world.nowMs + FIRST_REPORT_DELAY_MS
  node.bootedMs = startMs
  node.leftCleanly = false
  node.watchdogMuxStopped = false
  node.runningKernel = node.newestKernel
  markRunning(world, node)
  const hasMajority = 2 * cluster.nodes.filter(({ running }) => running).length > cluster.nodes.length
  if (!hasMajority) host.webPortOpensAtMs = world.nowMs + QUORUM_WAIT_MS
}

/** Opens the web port of each node that has waited for quorum, once it has quorum or has given up. */
export function openWebPorts(world: World, cluster: Cluster): void {
  for (const { host, quorate } of cluster.nodes) {
    if (host.webPortOpensAtMs === undefined) continue
    if (quorate || world.nowMs >= host.webPortOpensAtMs) host.webPortOpensAtMs = undefined
    else scheduleStepAt(world, cluster, host.webPortOpensAtMs)
  }
}

/** Resumes a node whose host has recovered from a hang without rebooting. */
function resumeNode(world: World, node: Node): void {
  node.lrm.keepAliveStoppedAtMs = undefined
  node.lrm.fenceCountdownStep = 0
  markRunning(world, node)
}

function markRunning(world: World, node: Node): void {
  node.running = true
  node.lrm.mode = 'active'
  node.lrm.timestampMs = world.nowMs
  // A node that has just started has not yet received messages from any other node.
  for (const peer of Object.values(node.peers)) Object.assign(peer, { heard: false, member: false })
}

/** Marks a hung node as not running. Its guests freeze with it, and nothing is written to the journal. */
function stopResponding(world: World, cluster: Cluster, node: Node, state: 'hung' | 'wedged'): void {
  node.stopping = undefined
  if (!node.running) return
  markNotRunning(world, cluster, node)
  // The kernel is still running, but user space no longer feeds the HA watchdog, so the watchdog will reset the node.
  if (state === 'wedged' && node.lrm.state === 'active') node.lrm.keepAliveStoppedAtMs ??= world.nowMs
}

function markNotRunning(world: World, cluster: Cluster, node: Node): void {
  const guests = cluster.guests.filter((guest) => guest.node === node.name && guest.running)
  node.lastReport = { atMs: world.nowMs, guests: new Map(guests.map(({ id, sinceMs }) => [id, sinceMs])) }
  if (node.quorate) node.lrm.timestampMs = world.nowMs
  if (node.lrm.state === 'active' && node.quorate) node.lrm.lockMs = world.nowMs
  node.running = false
}

/**
 * Begins a clean shutdown. The guests stop while the node is still a cluster member, and the node's local resource
 * manager reports the shutdown mode.
 */
function beginNodeShutdown(world: World, cluster: Cluster, node: Node): void {
  const isReboot = node.host.bootAfterShutdown
  if (!node.running) return
  logShutdownStart(world, cluster, node, isReboot)
  node.stopping = isReboot ? 'restart' : 'shutdown'
  const shouldMigrate = cluster.shutdownPolicy === 'migrate'
  if (node.quorate) node.lrm.mode = shouldMigrate ? 'maintenance' : node.stopping
  if (shouldMigrate) evacuateServices(world, cluster, node)
  else if (isReboot) {
    for (const service of cluster.ha.services) {
      if (service.node === node.name && service.state === 'started' && node.quorate) service.state = 'freeze'
    }
  }
  const migratingGuestIds = new Set(
    cluster.ha.services.filter(({ state }) => state === 'migrate').map(({ guest }) => guest),
  )
  const guests = cluster.guests.filter((guest) => guest.node === node.name && !migratingGuestIds.has(guest.id))
  abortBackups(world, cluster, node)
  node.host.guestShutdownMs = stopGuestsWithNode(world, cluster, node, guests)
}

/** Migrates the node's HA services to another node, if one is available. */
function evacuateServices(world: World, cluster: Cluster, node: Node): void {
  const target = cluster.nodes.find((other) => other !== node && other.running && other.quorate && !other.stopping)
  if (target === undefined || !node.quorate) return
  for (const service of cluster.ha.services) {
    if (service.node !== node.name || service.state !== 'started') continue
    Object.assign(service, { state: 'migrate', target: target.name, sinceMs: world.nowMs })
  }
}

/** Releases the node's locks and leaves the cluster cleanly. */
function leaveCluster(world: World, cluster: Cluster, node: Node): void {
  if (cluster.ha.master === node.name) {
    appendJournal(world, cluster, node, 'pve-ha-crm', 'voluntary release CRM lock')
    cluster.ha.isMasterLockReleased = true
  }
  closeWatchdog(world, cluster, node)
  node.stopping = undefined
  node.leftCleanly = true
  markNotRunning(world, cluster, node)
  cluster.changed = true
}

function handleHostDown(world: World, cluster: Cluster, node: Node, previousState: HostState, isReboot: boolean): void {
  const isClean = previousState === 'shutting-down' && node.hostState !== 'off'
  const cleanEndReason: BootEndReason = isReboot ? 'clean-reboot' : 'clean-shutdown'
  if (currentBoot(node)?.endMs === undefined) {
    if (isClean) {
      logShutdownEnd(world, cluster, node, isReboot)
      syncJournal(world, node)
    } else {
      const hungAtMs = previousState === 'hung' ? node.lastReport?.atMs : undefined
      loseUnwrittenTasks(cluster, node, hungAtMs ?? world.nowMs)
    }
    endBoot(world, node, !isClean)
    node.lastBootEndReason = isClean ? cleanEndReason : 'abrupt'
  }
  if (node.running) markNotRunning(world, cluster, node)
  node.stopping = undefined
  if (!isClean) node.leftCleanly = false
  const { lrm } = node
  lrm.state = 'wait_for_agent_lock'
  lrm.keepAliveStoppedAtMs = undefined
  lrm.waitingSinceMs = undefined
  lrm.fenceCountdownStep = 0
  for (const guest of cluster.guests) if (guest.node === node.name) haltGuest(world, guest)
}

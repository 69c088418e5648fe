import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import type { ClusterAction } from './cluster-actions.ts'
import { appendJournal, syncJournal } from './journal.ts'
import { actOnNodeHealth } from './node-health.ts'
import { stopBulkStart } from './start-all.ts'
import type { Cluster, Node } from './types.ts'
import { findNode } from './view.ts'

/**
 * The time that a node takes to leave maintenance mode. The HA manager processes the command in its next loop
 * iteration. The node's local resource manager changes its mode one iteration later.
 */
const MAINTENANCE_EXIT_DELAY_MS = 20_000

type NodeAction = Extract<ClusterAction, { host: string }>

export function actOnNode(world: World, action: NodeAction): LabActionResult {
  const found = findNode(world, action.host)
  if (found === undefined)
    return actionRefused('no-such-host', `${action.host} is not a node of a Proxmox cluster in the lab`)
  const { cluster, node } = found
  switch (action.kind) {
    case 'partition':
    case 'rejoin':
      return setPartitioned(cluster, node, action.kind === 'partition')
    case 'partition-from':
    case 'rejoin-from':
      return setOneWayPartition(cluster, node, action.from, action.kind === 'partition-from')
    case 'node-maintenance':
    case 'node-maintenance-end':
      // The ha-manager tool only queues the command, so it succeeds even if the HA manager then ignores it.
      if (action.kind === 'node-maintenance' && cluster.ha.armed !== 'armed') {
        return actionSucceeded(`HA is disarmed, and ignores the maintenance command for ${node.name}`)
      }
      if (node.maintenance) node.maintenanceEndsAtMs = world.nowMs + MAINTENANCE_EXIT_DELAY_MS
      node.maintenance = action.kind === 'node-maintenance'
      return actionSucceeded(`${node.name} is ${node.maintenance ? '' : 'no longer '}in maintenance`)
    case 'startall-mask':
      node.masksNextAutostart = true
      return actionSucceeded(`${node.name} starts no guests at its next boot`)
    case 'startall-stop':
      return stopBulkStart(world, cluster, node)
    case 'boot-gate':
      node.bootGate = { storages: action.storages, timeoutMs: action.timeoutMs }
      return actionSucceeded(`the guests of ${node.name} wait for ${action.storages.join(', ')} at boot`)
    case 'clock-skew':
      node.clockSkewMs = action.skewMs
      return actionSucceeded(`the clock of ${node.name} is off by ${action.skewMs / 1000} s`)
    case 'updates':
      node.updates = action.packages
      if (action.kernel !== undefined) node.newestKernel = action.kernel
      return actionSucceeded(`${node.name} has ${action.packages.length} updates waiting`)
    case 'stop-watchdog-mux':
      return stopWatchdogMux(world, cluster, node)
    case 'qdevice-daemon-stop':
    case 'qdevice-daemon-start':
      if (cluster.qdevice === undefined) return actionRefused('not-possible-now', `${cluster.name} has no QDevice`)
      node.qdeviceStopped = action.kind === 'qdevice-daemon-stop'
      return actionSucceeded(`corosync-qdevice of ${node.name} ${node.qdeviceStopped ? 'is stopped' : 'runs'}`)
    default:
      return actOnNodeHealth(world, cluster, node, action)
  }
}

function setPartitioned(cluster: Cluster, node: Node, cut: boolean): LabActionResult {
  // Cut or restore the links to the other nodes and to the QDevice. The empty string represents the QDevice.
  for (const other of ['', ...cluster.nodes.map(({ name }) => name)]) {
    if (other === node.name) continue
    for (const link of [`${other}>${node.name}`, `${node.name}>${other}`]) setLinkDisconnected(cluster, link, cut)
  }
  return actionSucceeded(
    `${node.name} is ${cut ? 'cut off from' : 'reconnected to'} the other nodes of ${cluster.name}`,
  )
}

function setOneWayPartition(cluster: Cluster, node: Node, from: string, cut: boolean): LabActionResult {
  if (!cluster.nodes.some(({ name }) => name === from && name !== node.name)) {
    return actionRefused('no-such-host', `${from} is not another node of ${cluster.name}`)
  }
  setLinkDisconnected(cluster, `${from}>${node.name}`, cut)
  return actionSucceeded(`${node.name} ${cut ? 'no longer receives' : 'receives'} messages from ${from}`)
}

function setLinkDisconnected(cluster: Cluster, link: string, cut: boolean): void {
  if (cut) cluster.blockedLinks.add(link)
  else cluster.blockedLinks.delete(link)
}

function stopWatchdogMux(world: World, cluster: Cluster, node: Node): LabActionResult {
  if (!node.running || node.watchdogMuxStopped)
    return actionRefused('not-possible-now', `watchdog-mux is not running on ${node.name}`)
  const hasClient = node.lrm.state === 'active' || node.lrm.state === 'lost_agent_lock'
  appendJournal(world, cluster, node, 'watchdog-mux', 'got terminate request')
  appendJournal(
    world,
    cluster,
    node,
    'watchdog-mux',
    hasClient ? 'exit watchdog-mux with active connections' : 'clean exit',
  )
  syncJournal(world, node)
  if (!hasClient) return actionSucceeded(`watchdog-mux on ${node.name} has exited; the device is closed`)
  node.watchdogMuxStopped = true
  node.lrm.keepAliveStoppedAtMs = world.nowMs
  node.lrm.fenceCountdownStep = 0
  return actionSucceeded(`watchdog-mux on ${node.name} was stopped; the device resets the node in 10 s`)
}

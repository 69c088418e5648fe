import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import type { NodeHealthAction } from './cluster-actions.ts'
import { appendJournal } from './journal.ts'
import { guestMemoryUsedBytes } from './memory.ts'
import { scheduleStepAt } from './schedule.ts'
import { actOnService } from './services.ts'
import type { Cluster, Disk, Node, NodeHealth } from './types.ts'

/** Every node has one ZFS mirror of its two spinning disks, and one LVM thin pool on its SSD. */
export const ZFS_POOL = 'tank'
export const THIN_POOL = 'data'

/** The interval at which smartd repeats its warnings about faulty disks. */
const SMARTD_INTERVAL_MS = 1_800_000
/** How long a flapping link stays up, and how long it stays down. */
const LINK_FLAP_INTERVAL_MS = 30_000
const NIC_HANG_LOG_INTERVAL_MS = 2_000
const NIC_LOG_PREFIX = 'e1000e 0000:00:1f.6 eno1'
const SCRUB_DURATION_MS = 3_600_000

export function createNodeHealth(): NodeHealth {
  const disk = (name: string, type: Disk['type']): Disk => ({ name, type, condition: 'ok', replacements: 0 })
  return {
    disks: [disk('nvme0n1', 'nvme'), disk('sda', 'hdd'), disk('sdb', 'hdd')],
    wokenDisks: [],
    scrubErrors: 0,
    stoppedPools: new Set(),
    stoppedServices: new Map(),
    secondLinkUp: true,
  }
}

/** Clears the faults that do not survive a reboot. */
export function clearFaultsAtBoot({ health, host }: Node): void {
  if (health.nextNicHangLogAtMs !== undefined) host.isNetworkDown = false
  health.nextNicHangLogAtMs = undefined
  health.stoppedPools.clear()
  if (health.stoppedServices.has('pveproxy')) host.isWebServiceBroken = false
  health.stoppedServices.clear()
  health.memoryFull = false
  health.guestMemoryLimitBytes = undefined
}

export function actOnNodeHealth(world: World, cluster: Cluster, node: Node, action: NodeHealthAction): LabActionResult {
  if (!node.running) return actionRefused('not-possible-now', `${node.name} is not running`)
  if ('disk' in action) return actOnDisk(world, cluster, node, action)
  if ('service' in action) return actOnService(world, cluster, node, action)
  if ('pool' in action) return actOnPool(world, cluster, node, action)
  const { health, name } = node
  switch (action.kind) {
    case 'memory-full':
    case 'memory-freed':
      health.memoryFull = action.kind === 'memory-full'
      health.guestMemoryLimitBytes = health.memoryFull ? guestMemoryUsedBytes(cluster, node) : undefined
      return actionSucceeded(`the memory of ${name} is ${health.memoryFull ? '98 % used' : 'back to normal'}`)
    case 'memory-tight':
      health.guestMemoryLimitBytes = guestMemoryUsedBytes(cluster, node)
      return actionSucceeded(`${name} has no memory for another guest`)
    case 'task-log-fail':
    case 'task-log-ok':
      health.isTaskLogUnreadable = action.kind === 'task-log-fail'
      return actionSucceeded(`the task log of ${name} ${health.isTaskLogUnreadable ? 'cannot' : 'can'} be read`)
    case 'root-full':
    case 'root-freed':
      health.isRootDiskFull = action.kind === 'root-full'
      return actionSucceeded(`the root disk of ${name} is ${health.isRootDiskFull ? '94 % full' : 'back to normal'}`)
    case 'hang-card':
      node.host.isNetworkDown = true
      health.nextNicHangLogAtMs = world.nowMs
      return actionSucceeded(`the network card of ${name} hangs`)
    case 'link-down':
    case 'link-flap':
    case 'link-up':
      if (cluster.nodes.length < 2) return actionRefused('not-possible-now', `${name} has no other node to link to`)
      health.nextLinkFlapAtMs = action.kind === 'link-flap' ? world.nowMs + LINK_FLAP_INTERVAL_MS : undefined
      setSecondaryLinkState(world, cluster, node, action.kind === 'link-up')
      return actionSucceeded(
        `corosync link 1 of ${name} is ${action.kind.slice('link-'.length).replace('flap', 'flapping')}`,
      )
  }
}

function actOnDisk(
  world: World,
  cluster: Cluster,
  node: Node,
  action: Extract<NodeHealthAction, { disk: string }>,
): LabActionResult {
  const { disks } = node.health
  const disk = disks.find(({ name }) => name === action.disk.replace(/^\/dev\//, ''))
  if (disk === undefined) {
    const names = disks.map(({ name }) => name).join(', ')
    return actionRefused('no-such-storage', `${node.name} has no disk ${action.disk}; its disks are ${names}`)
  }
  const label = `/dev/${disk.name} of ${node.name}`
  if (action.kind === 'disk-replace') {
    disk.condition = 'ok'
    disk.isHot = false
    disk.replacements += 1
    const attachMessage =
      disk.type === 'hdd' ? `sd 1:0:0:0: [${disk.name}] Attached SCSI disk` : 'nvme nvme0: pci function 0000:01:00.0'
    appendJournal(world, cluster, node, 'kernel', attachMessage)
    return actionSucceeded(`${label} was replaced`)
  }
  if (action.kind === 'disk-vanish') {
    disk.condition = 'vanished'
    if (disk.type !== 'nvme') appendJournal(world, cluster, node, 'kernel', 'ata2.00: detaching (SCSI 1:0:0:0)')
    return actionSucceeded(`${label} has dropped off its bus`)
  }
  if (action.kind === 'disk-wear') {
    if (disk.type === 'hdd') return actionRefused('not-possible-now', `${label} is not an SSD; try nvme0n1`)
    disk.condition = 'worn'
    return actionSucceeded(`${label} has 4 % of its life left`)
  }
  if (action.kind === 'disk-heat' || action.kind === 'disk-cool') {
    if (disk.type !== 'nvme') return actionRefused('not-possible-now', `${label} is not an NVMe disk; try nvme0n1`)
    disk.isHot = action.kind === 'disk-heat'
    node.health.nextSmartdReportAtMs = world.nowMs
    return actionSucceeded(`${label} ${disk.isHot ? 'is too hot' : 'has cooled down'}`)
  }
  disk.condition = action.kind === 'disk-fail' ? 'failed' : 'errors'
  for (const sector of [52_488, 52_496, 91_024]) {
    const text = `I/O error, dev ${disk.name}, sector ${sector} op 0x0:(READ) flags 0x0 phys_seg 1 prio class 0`
    appendJournal(world, cluster, node, 'kernel', text)
  }
  node.health.nextSmartdReportAtMs = world.nowMs
  return actionSucceeded(`${label} ${disk.condition === 'failed' ? 'has failed' : 'has read errors'}`)
}

function actOnPool(
  world: World,
  cluster: Cluster,
  node: Node,
  { kind, pool }: Extract<NodeHealthAction, { pool: string }>,
): LabActionResult {
  const { health } = node
  const label = `pool ${pool} of ${node.name}`
  const logKernel = (text: string) => appendJournal(world, cluster, node, 'kernel', text)
  const switchThinPool = (mode: string) => logKernel(`device-mapper: thin: 252:4: switching pool to ${mode} mode`)
  if (pool !== ZFS_POOL && pool !== THIN_POOL) {
    const pools = `${ZFS_POOL} (ZFS) and ${THIN_POOL} (LVM-thin)`
    return actionRefused('no-such-storage', `${node.name} has no pool ${pool}; its pools are ${pools}`)
  }
  switch (kind) {
    case 'pool-scrub':
    case 'pool-scrub-errors':
      if (pool !== ZFS_POOL) return actionRefused('not-possible-now', `${label} is not a ZFS pool; try ${ZFS_POOL}`)
      health.scrubEndsAtMs = world.nowMs + (kind === 'pool-scrub' ? SCRUB_DURATION_MS : 0)
      if (kind === 'pool-scrub') return actionSucceeded(`${label} is being scrubbed for an hour`)
      health.scrubErrors = 2
      return actionSucceeded(`a scrub of ${label} has found 2 errors`)
    case 'pool-metadata-full':
      if (pool !== THIN_POOL) return actionRefused('not-possible-now', `${label} is not a thin pool; try ${THIN_POOL}`)
      health.thinMetadataFull = true
      return actionSucceeded(`the metadata of ${label} is 93 % full`)
    case 'pool-stop':
      health.stoppedPools.add(pool)
      if (pool === THIN_POOL) switchThinPool('out-of-data-space (queue IO)')
      else logKernel(`WARNING: Pool '${pool}' has encountered an uncorrectable I/O failure and has been suspended.`)
      return actionSucceeded(`${label} no longer accepts writes`)
    case 'pool-repair':
      if (health.stoppedPools.delete(pool) && pool === THIN_POOL) switchThinPool('write')
      if (pool === THIN_POOL) health.thinMetadataFull = false
      else health.scrubErrors = 0
      return actionSucceeded(`${label} is repaired`)
  }
}

/** Sets the state of a node's second corosync link. The nodes at both ends of the link log the change. */
function setSecondaryLinkState(world: World, cluster: Cluster, node: Node, isUp: boolean): void {
  if (node.health.secondLinkUp === isUp) return
  node.health.secondLinkUp = isUp
  const formatLine = ({ id }: Node) =>
    isUp ? `  [KNET  ] rx: host: ${id} link: 1 is up` : `  [KNET  ] link: host: ${id} link: 1 is down`
  for (const peer of cluster.nodes) {
    if (peer === node || !peer.health.secondLinkUp) continue
    appendJournal(world, cluster, node, 'corosync', formatLine(peer))
    appendJournal(world, cluster, peer, 'corosync', formatLine(node))
  }
}

/** Writes the recurring journal messages for faults that are still active. */
export function stepNodeHealth(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    const { health } = node
    if (!node.running) continue
    if (health.nextLinkFlapAtMs !== undefined && health.nextLinkFlapAtMs <= world.nowMs) {
      setSecondaryLinkState(world, cluster, node, !health.secondLinkUp)
      health.nextLinkFlapAtMs = world.nowMs + LINK_FLAP_INTERVAL_MS
    }
    if (health.nextSmartdReportAtMs !== undefined && health.nextSmartdReportAtMs <= world.nowMs) {
      const warnings = health.disks.flatMap((disk) => formatSmartdWarning(disk) ?? [])
      for (const warning of warnings) appendJournal(world, cluster, node, 'smartd', warning)
      health.nextSmartdReportAtMs = warnings.length === 0 ? undefined : world.nowMs + SMARTD_INTERVAL_MS
    }
    stepHungNic(world, cluster, node)
    for (const atMs of [health.nextLinkFlapAtMs, health.nextSmartdReportAtMs, health.nextNicHangLogAtMs]) {
      if (atMs !== undefined) scheduleStepAt(world, cluster, atMs)
    }
  }
}

function stepHungNic(world: World, cluster: Cluster, node: Node): void {
  const { health, host } = node
  if (health.nextNicHangLogAtMs === undefined || health.nextNicHangLogAtMs > world.nowMs) return
  const text = host.isNetworkDown ? 'Detected Hardware Unit Hang:' : 'NIC Link is Up 1000 Mbps Full Duplex'
  appendJournal(world, cluster, node, 'kernel', `${NIC_LOG_PREFIX}: ${text}`)
  health.nextNicHangLogAtMs = host.isNetworkDown ? world.nowMs + NIC_HANG_LOG_INTERVAL_MS : undefined
}

/** Returns the Critical Warning field of an NVMe disk, and smartd's names for its bits. */
export function getCriticalWarning({ condition, isHot }: Disk): { readonly bits: string; readonly names: string } {
  const hasFailed = condition === 'failed'
  return {
    bits: `0x0${(isHot ? 2 : 0) + (hasFailed ? 4 : 0)}`,
    names: [...(isHot ? ['Temperature'] : []), ...(hasFailed ? ['Reliability'] : [])].join(', '),
  }
}

/** smartd names an NVMe disk by its controller, such as `/dev/nvme0`. */
function formatSmartdWarning(disk: Disk): string | undefined {
  const { name, type, condition, isHot } = disk
  if (condition === 'errors' && type === 'hdd')
    return `Device: /dev/${name} [SAT], 3 Currently unreadable (pending) sectors`
  if (condition !== 'failed' && !isHot) return undefined
  const { bits, names } = getCriticalWarning(disk)
  return type === 'hdd'
    ? `Device: /dev/${name} [SAT], FAILED SMART self-check. BACK UP DATA NOW!`
    : `Device: /dev/${name.replace(/n\d+$/, '')}, Critical Warning (${bits}): ${names}`
}

import { fnvHash } from '../../world/cluster/journal.ts'
import { getCriticalWarning, THIN_POOL, ZFS_POOL } from '../../world/cluster/node-health.ts'
import type { Disk, Node } from '../../world/cluster/types.ts'
import type { ApiCall, RouteHandler } from './api-call.ts'
import { PveHttpError } from './http-error.ts'

// These handlers follow PVE/API2/Disks.pm, Disks/ZFS.pm, Disks/LVMThin.pm and PVE/Diskmanage.pm of pve-storage 9.1.7.

const GIB = 1024 ** 3
const MAX_RECORDED_WAKE_UPS = 100

const isFlagSet = (flag: string | undefined) => /^(1|on|yes|true)$/i.test(flag ?? '')
const attachedDisks = ({ health }: Node) => health.disks.filter(({ condition }) => condition !== 'vanished')

/** Lists the node's disks. Runs the emulated smartctl on each disk unless the `skipsmart` parameter is set. */
export const listDisks: RouteHandler = ({ node, parameters }) =>
  attachedDisks(node).map((disk) => {
    const isSsd = disk.type !== 'hdd'
    const smart = isFlagSet(parameters.skipsmart) ? undefined : runSmartctl(node, disk)
    return {
      devpath: `/dev/${disk.name}`,
      type: disk.type,
      vendor: isSsd ? 'unknown' : 'ATA     ',
      model: diskModel(disk),
      serial: diskSerial(node, disk),
      by_id_link: diskByIdPath(node, disk),
      wwn: `0x5000c500${diskSerial(node, disk).slice(3).toLowerCase()}`,
      size: (isSsd ? 512 : 4000) * 1000 ** 3,
      rpm: isSsd ? 0 : '5400',
      gpt: 1,
      used: isSsd ? 'BIOS boot' : 'ZFS',
      osdid: -1,
      'osdid-list': null,
      health: smart?.health ?? 'UNKNOWN',
      wearout: smart?.wearout ?? 'N/A',
    }
  })

export const getSmart: RouteHandler = ({ node, parameters }) => {
  const disk = attachedDisks(node).find(({ name }) => `/dev/${name}` === parameters.disk)
  if (disk === undefined) throw new PveHttpError(500, `${parameters.disk}: not a valid block device`)
  const smart = runSmartctl(node, disk)
  return isFlagSet(parameters.healthonly) ? { health: smart.health } : smart
}

/**
 * Emulates smartctl, which wakes a sleeping disk because it does not check for standby first. The lab's spinning disks
 * are always asleep, so every call for a spinning disk is recorded as a wake-up.
 */
function runSmartctl({ health: { wokenDisks } }: Node, disk: Disk) {
  const { name, type, condition, isHot, smart } = disk
  if (smart !== undefined) return { health: 'UNKNOWN', wearout: undefined, ...smart }
  const health = condition === 'failed' || isHot ? 'FAILED!' : 'PASSED'
  if (type === 'hdd') {
    if (wokenDisks.length < MAX_RECORDED_WAKE_UPS) wokenDisks.push(`/dev/${name}`)
    const values = { value: 200, normalized: 200, worst: 200, threshold: 140 }
    const attributes = [{ id: '  5', name: 'Reallocated_Sector_Ct', flags: 'PO--CK', ...values, fail: '-', raw: '0' }]
    return { health, type: 'ata', attributes }
  }
  const usedPercent = condition === 'worn' ? 96 : 3
  const text = [
    '',
    'SMART/Health Information (NVMe Log 0x02)',
    `Critical Warning:                   ${getCriticalWarning(disk).bits}`,
    `Temperature:                        ${isHot ? 84 : 38} Celsius`,
    `Percentage Used:                    ${usedPercent}%`,
    '',
  ].join('\n')
  return { health, type: 'text', text, wearout: 100 - usedPercent }
}

const diskModel = ({ type }: Disk) => (type === 'hdd' ? 'Lab_HDD_4TB' : 'Lab_SSD_512GB')

function diskSerial(node: Node, { name, replacements }: Disk): string {
  return `LAB${fnvHash(`${node.name}/${name}/${replacements}`).toString(16).toUpperCase().padStart(8, '0')}`
}

function diskByIdPath(node: Node, disk: Disk): string {
  return `/dev/disk/by-id/${disk.type === 'nvme' ? 'nvme' : 'ata'}-${diskModel(disk)}_${diskSerial(node, disk)}`
}

const mirrorDisks = ({ health }: Node) => health.disks.filter(({ type }) => type === 'hdd')

function zfsState(node: Node): string {
  const failedCount = mirrorDisks(node).filter(({ condition }) => ['failed', 'vanished'].includes(condition)).length
  if (failedCount === mirrorDisks(node).length || node.health.stoppedPools.has(ZFS_POOL)) return 'SUSPENDED'
  return failedCount === 0 ? 'ONLINE' : 'DEGRADED'
}

export const listZfsPools: RouteHandler = ({ node }) => [
  { name: ZFS_POOL, health: zfsState(node), size: 3712 * GIB, alloc: 912 * GIB, free: 2800 * GIB, frag: 4, dedup: 1 },
]

/** Returns the output of `zpool status -P` as a tree. The top level of the tree is the pool. */
export const getZfsPool: RouteHandler = (call) => {
  const { node, parameters } = call
  if (parameters.name !== ZFS_POOL)
    throw new PveHttpError(500, `command '/sbin/zpool status -P ${parameters.name}' failed: exit code 1`)
  const state = zfsState(node)
  const counters = { read: 0, write: 0, cksum: 0, msg: '' }
  const children = mirrorDisks(node).map((disk) => ({
    name: `${diskByIdPath(node, disk)}-part1`,
    state: 'ONLINE',
    ...counters,
    ...(disk.condition === 'errors' ? { read: 3 } : {}),
    // ZFS abbreviates a large read error count as "12.0K". Proxmox drops the suffix and reports 12.
    ...(disk.condition === 'failed' ? { state: 'FAULTED', read: 12, msg: 'too many errors' } : {}),
    ...(disk.condition === 'vanished' ? { state: 'REMOVED' } : {}),
    leaf: 1,
  }))
  const groupState = state === 'SUSPENDED' ? 'UNAVAIL' : state
  const mirror = { name: 'mirror-0', state: groupState, ...counters, leaf: 0, children }
  const { scrubErrors } = node.health
  return {
    name: ZFS_POOL,
    state,
    status:
      state === 'ONLINE'
        ? 'Some supported and requested features are not enabled on the pool.'
        : 'One or more devices are faulted in response to persistent errors.',
    scan: describeScrub(call),
    errors: scrubErrors === 0 ? 'No known data errors' : `${scrubErrors} data errors, use '-v' for a list`,
    leaf: 0,
    children: [{ name: ZFS_POOL, state: groupState, ...counters, leaf: 0, children: [mirror] }],
  }
}

function describeScrub({ world, wallClock, node }: ApiCall): string {
  const { scrubEndsAtMs = node.bootedMs, scrubErrors } = node.health
  const formatCtime = (atMs: number) => {
    const [weekday, day, month, year, time] = new Date(wallClock.toUnixMs(atMs, node)).toUTCString().split(/,? /)
    return `${weekday} ${month} ${day?.replace(/^0/, ' ')} ${time} ${year}`
  }
  return scrubEndsAtMs > world.nowMs
    ? `scrub in progress since ${formatCtime(scrubEndsAtMs - 3_600_000)} 412G / 912G scanned at 260M/s, 0B repaired, 45.18% done`
    : `scrub repaired 0B in 01:00:00 with ${scrubErrors} errors on ${formatCtime(scrubEndsAtMs)}`
}

export const listThinPools: RouteHandler = ({ node: { health } }) => [
  {
    vg: 'pve',
    lv: THIN_POOL,
    lv_type: 't',
    lv_state: 'a',
    ctime: '1700000000',
    lv_size: 200 * GIB,
    used: (health.stoppedPools.has(THIN_POOL) ? 200 : 60) * GIB,
    metadata_size: 2 * GIB,
    metadata_used: Math.ceil(2 * GIB * (health.thinMetadataFull === true ? 0.93 : 0.02)),
  },
]

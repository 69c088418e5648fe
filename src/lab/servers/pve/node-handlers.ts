import { memoryUsedBytes } from '../../world/cluster/memory.ts'
import { replicationRunStatus } from '../../world/cluster/replications.ts'
import { isStorageActive, isStorageEnabled, storageUsedBytes } from '../../world/cluster/storage.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { nextBackupRunMs } from './backup-jobs.ts'
import { cpuUsage, managerVersion, ROOT_DISK_BYTES, rootUsedBytes, toFlag } from './cluster-handlers.ts'
import { PveHttpError } from './http-error.ts'

const GIB = 1024 ** 3

export const getNodeStatus: RouteHandler = (call) => {
  const { world, node, wallClock } = call
  const used = memoryUsedBytes(call.cluster, node)
  const rootUsed = rootUsedBytes(node)
  const load = cpuUsage(call, node.name) * node.cpus
  const free = Math.max(0, node.memoryBytes - used - GIB)
  const kernel = `#1 SMP PREEMPT_DYNAMIC PMX ${node.runningKernel}`
  const available = isVersion9(call) ? { available: node.memoryBytes - used } : {}
  const status = {
    uptime: wallClock.toDurationSeconds(world.nowMs - node.bootedMs),
    pveversion: managerVersion(call),
    kversion: `Linux ${node.runningKernel} ${kernel}`,
    loadavg: [load, load * 0.9, load * 0.8].map((value) => value.toFixed(2)),
    cpu: cpuUsage(call, node.name),
    wait: 0,
    idle: 0,
    memory: { total: node.memoryBytes, used, free, ...available },
    swap: { total: 8 * GIB, used: 0, free: 8 * GIB },
    rootfs: {
      total: ROOT_DISK_BYTES,
      used: rootUsed,
      free: ROOT_DISK_BYTES - rootUsed,
      avail: Math.floor((ROOT_DISK_BYTES - rootUsed) * 0.9),
    },
    ksm: { shared: 0 },
    cpuinfo: {
      model: 'Intel(R) N100',
      vendor: 'GenuineIntel',
      family: '6',
      cpus: node.cpus,
      cores: node.cpus,
      sockets: 1,
      mhz: '2600.000',
      user_hz: 100,
      hvm: '1',
      flags: 'fpu vme de pse tsc msr pae',
    },
  }
  if (call.version === '7.4') return status
  const release = { sysname: 'Linux', machine: 'x86_64', release: node.runningKernel, version: kernel }
  return { ...status, 'current-kernel': release, 'boot-info': { mode: 'efi', secureboot: 0 } }
}

export const listStorageStatuses: RouteHandler = (call) => {
  const { cluster, caller } = call
  return cluster.storages.flatMap(({ name }) => {
    if (!hasPrivilege(caller, `/storage/${name}`, 'Datastore.Audit', 'Datastore.AllocateSpace')) return []
    return [{ storage: name, ...localStorageStatus(call, name) }]
  })
}

export const getStorageStatus: RouteHandler = (call) => localStorageStatus(call, call.parameters.storage ?? '')

/** Returns the status of a storage on this node. An inactive storage reports zero for all sizes. */
function localStorageStatus({ world, cluster, node }: ApiCall, name: string) {
  const storage = cluster.storages.find((candidate) => candidate.name === name)
  if (storage === undefined) throw new PveHttpError(500, `storage '${name}' does not exist`)
  const active = isStorageActive(world, storage, node)
  const used = storageUsedBytes(storage)
  const sizes = active
    ? { total: storage.totalBytes, used, avail: storage.totalBytes - used, used_fraction: used / storage.totalBytes }
    : { total: 0, used: 0, avail: 0 }
  const { type, content, shared } = storage
  const enabled = toFlag(isStorageEnabled(storage, node.name))
  return { type, content, shared: toFlag(shared), enabled, active: toFlag(active), ...sizes }
}

/** Lists the node's replication jobs. This needs a cluster lock, so it fails without quorum. */
export const listNodeReplications: RouteHandler = (call) => {
  const { world, cluster, node, wallClock, caller, delays } = call
  if (!node.quorate) {
    throw new PveHttpError(500, "cfs-lock 'file-replication_cfg' error: no quorum!", { afterMs: delays.lockMs })
  }
  return cluster.replications.flatMap((job) => {
    const guest = cluster.guests.find(({ id }) => id === job.guest)
    if (guest?.node !== node.name || !hasPrivilege(caller, `/vms/${guest.vmid}`, 'VM.Audit')) return []
    const runStatus = replicationRunStatus(world, job)
    const row = {
      id: job.id,
      type: 'local',
      guest: guest.vmid,
      jobnum: Number(job.id.split('-')[1]),
      source: node.name,
      target: job.target,
      vmtype: guest.type,
      schedule: job.schedule ?? `*/${Math.round(job.everyMs / 60_000)}`,
      last_sync: wallClock.toUnixSeconds(runStatus.lastSyncMs),
      last_try: wallClock.toUnixSeconds(runStatus.lastTryMs),
      next_sync: wallClock.toUnixSeconds(runStatus.nextSyncMs),
      duration: 3.482134,
      fail_count: runStatus.failures,
      ...(job.disabled === true ? { disable: 1 } : {}),
    }
    const error = `command 'set -o pipefail && pvesm export' failed: exit code 255`
    return [runStatus.failures > 0 ? { ...row, error } : row]
  })
}

/**
 * Schedules a replication job to run within a minute. Proxmox VE 9 requires a privilege on the guest, whereas earlier
 * versions require a privilege on `/storage`.
 */
export const scheduleReplicationNow: RouteHandler = (call) => {
  const { cluster, node, caller, parameters, world } = call
  const job = cluster.replications.find(({ id }) => id === parameters.id)
  const guest = cluster.guests.find(({ id }) => id === job?.guest)
  if (job === undefined || guest?.node !== node.name)
    throw new PveHttpError(500, `no such replication job '${parameters.id}'`)
  const [path, privilege] = isVersion9(call)
    ? [`/vms/${guest.vmid}`, 'VM.Replicate']
    : ['/storage', 'Datastore.Allocate']
  if (!hasPrivilege(caller, path, privilege))
    throw new PveHttpError(403, `Permission check failed (${path}, ${privilege})`)
  if (job.disabled !== true && job.failingSinceMs === undefined) job.lastSyncMs = world.nowMs
  return null
}

export const listClusterReplications: RouteHandler = ({ cluster }) => {
  return cluster.replications.map(({ id, guest, target, everyMs, schedule, disabled }) => {
    const vmid = cluster.guests.find((candidate) => candidate.id === guest)?.vmid ?? 0
    const jobnum = Number(id.split('-')[1])
    const job = {
      id,
      type: 'local',
      guest: vmid,
      jobnum,
      target,
      schedule: schedule ?? `*/${Math.round(everyMs / 60_000)}`,
    }
    return disabled === true ? { ...job, disable: 1 } : job
  })
}

export const listBackupJobs: RouteHandler = ({ cluster, world, wallClock }) => {
  return cluster.backupJobs.map(({ id, schedule, storage, vmids, pool, enabled }) => {
    const nextS = nextBackupRunMs(schedule, wallClock.toUnixMs(world.nowMs)) / 1000
    const guestSelection = vmids === undefined ? { all: 1 } : pool ? { pool } : { vmid: vmids.join(',') }
    const job = { id, type: 'vzdump', schedule, storage, mode: 'snapshot', ...guestSelection }
    return enabled === false ? { ...job, enabled: 0 } : { ...job, enabled: 1, 'next-run': nextS }
  })
}

/**
 * Lists the guests that are not included in any backup job. A guest is treated as included even if its job is disabled
 * (pve-manager 7.4 to 9.2, PVE/API2/Cluster/BackupInfo.pm).
 */
export const listGuestsWithoutBackup: RouteHandler = ({ cluster, caller }) => {
  return cluster.guests
    .filter(({ vmid }) => !cluster.backupJobs.some(({ vmids }) => vmids === undefined || vmids.includes(vmid)))
    .filter(({ vmid }) => hasPrivilege(caller, `/vms/${vmid}`, 'VM.Audit'))
    .map(({ vmid, name, type }) => ({ vmid, name, type }))
}

export const getSubscription: RouteHandler = ({ wallClock, world }) => {
  const url = 'https://www.proxmox.com/en/proxmox-virtual-environment/pricing'
  const message = 'There is no subscription key'
  return { status: 'notfound', message, serverid: '0'.repeat(32), url, checktime: wallClock.toUnixSeconds(world.nowMs) }
}

export const getNodeTime: RouteHandler = ({ wallClock, world, node }) => {
  const nowS = wallClock.toUnixSeconds(world.nowMs, node)
  return { time: nowS, localtime: nowS, timezone: 'Etc/UTC' }
}

import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import { actOnGuest } from './act-on-guest.ts'
import { actOnNode } from './act-on-node.ts'
import { addFrequentBackupJob, endBackupFaults, startHungBackup } from './backup-faults.ts'
import type { ClusterAction } from './cluster-actions.ts'
import { armHa, disarmHa } from './disarm.ts'
import { addTask, backupLogLines } from './tasks.ts'
import type { Cluster } from './types.ts'
import { findCluster } from './view.ts'

export function actOnCluster(world: World, action: ClusterAction): LabActionResult {
  if ('guest' in action) return actOnGuest(world, action)
  if ('host' in action) return actOnNode(world, action)
  if ('storage' in action) return setStorageFull(world, action)
  if ('job' in action) return setReplicationFailing(world, action)
  const cluster = findCluster(world, action.cluster)
  if (cluster === undefined) return actionRefused('no-such-cluster', clusterNotFoundMessage(action.cluster))
  switch (action.kind) {
    case 'qdevice-down':
    case 'qdevice-up':
      if (cluster.qdevice === undefined) return actionRefused('not-possible-now', `${cluster.name} has no QDevice`)
      cluster.qdevice.up = action.kind === 'qdevice-up'
      return actionSucceeded(`the QDevice of ${cluster.name} is ${cluster.qdevice.up ? 'up' : 'down'}`)
    case 'backup-fail':
    case 'backup-ok':
      return backUpAllGuests(world, cluster, action.kind === 'backup-fail')
    case 'ceph-warn':
    case 'ceph-error':
      cluster.cephFlags ??= new Set()
      cluster.cephFault = { level: action.kind === 'ceph-warn' ? 'warn' : 'error', muted: false }
      return actionSucceeded(`an OSD of ${cluster.name} is ${action.kind === 'ceph-warn' ? 'down' : 'full'}`)
    case 'ceph-mute':
      if (cluster.cephFault === undefined) return actionRefused('not-possible-now', 'Ceph has no failing check to mute')
      cluster.cephFault = { ...cluster.cephFault, muted: true }
      return actionSucceeded(`the failing Ceph check of ${cluster.name} is muted`)
    case 'ceph-ok':
      cluster.cephFlags ??= new Set()
      cluster.cephFault = undefined
      return actionSucceeded(`the OSDs of ${cluster.name} are healthy`)
    case 'backup-often':
    case 'backup-miss':
    case 'backup-omit':
      return addFrequentBackupJob(cluster, action.kind)
    case 'backup-hang':
      return startHungBackup(world, cluster)
    case 'disarm-ha':
      return disarmHa(world, cluster, action.mode)
    case 'arm-ha':
      return armHa(world, cluster)
  }
}

function clusterNotFoundMessage(name: string | undefined): string {
  return name === undefined ? 'the lab has no Proxmox cluster' : `the lab has no Proxmox cluster ${name}`
}

function setStorageFull(world: World, action: Extract<ClusterAction, { storage: string }>): LabActionResult {
  for (const { storages } of world.clusters) {
    const storage = storages.find(({ name }) => name === action.storage)
    if (storage === undefined) continue
    storage.full = action.kind === 'storage-full'
    return actionSucceeded(`storage ${storage.name} is ${storage.full ? '97 % full' : 'back to normal'}`)
  }
  return actionRefused('no-such-storage', `there is no storage ${action.storage} in the lab`)
}

function setReplicationFailing(world: World, action: Extract<ClusterAction, { job: string }>): LabActionResult {
  for (const { replications } of world.clusters) {
    const job = replications.find(({ id }) => id === action.job)
    if (job === undefined) continue
    job.failing = action.kind === 'replication-fail'
    return actionSucceeded(`replication ${job.id} ${job.failing ? 'fails' : 'works'} from now on`)
  }
  return actionRefused('no-such-guest', `there is no replication ${action.job} in the lab`)
}

/** Runs a backup of all guests, as one task on each node that has guests. */
function backUpAllGuests(world: World, cluster: Cluster, fails: boolean): LabActionResult {
  cluster.shouldFailBackups = fails
  endBackupFaults(world, cluster)
  const finalStatus = fails ? 'job errors' : 'OK'
  for (const node of cluster.nodes) {
    const guests = cluster.guests.filter((guest) => guest.node === node.name)
    if (!node.running || guests.length === 0) continue
    // A backup of a single guest uses the guest's VMID as the task ID.
    const id = guests.length === 1 ? `${guests[0]?.vmid}` : ''
    const lines = backupLogLines(guests, fails)
    addTask(world, cluster, { node: node.name, type: 'vzdump', id, forMs: 0, finalStatus, lines })
  }
  return actionSucceeded(`the backup of ${cluster.name} has ${fails ? 'failed' : 'succeeded'}`)
}

import type { ClusterModel, NodeModel } from '../../cluster/model-types.ts'
import { QDEVICE_STOPPED_MESSAGE } from '../../cluster/qdevice.ts'
import { findBackupServer } from '../../cluster/server-storages.ts'
import type { ClusterContext } from '../frame/check.ts'

/** Returns why no alert is due about a node's absence. Proxmox's own maintenance mode counts too. */
export function plannedAbsenceReason(
  { name, inMaintenance }: NodeModel,
  { presence }: ClusterContext,
): string | undefined {
  if (inMaintenance) return `${name} is in maintenance mode in Proxmox.`
  const { reason, isOverdue } = presence(name)
  return isOverdue ? undefined : reason
}

/** If a storage is allowed to be unavailable, returns a phrase that completes "The storage is ...". */
export function storageAbsenceReason(storage: string, { model, evidence }: ClusterContext): string | undefined {
  const { server, datastore } = findBackupServer(storage, model, evidence.backupServers)
  if (server?.mayBeOff === true) return 'on a Backup Server that is allowed to be offline'
  if (datastore?.isUnplugged === true) return 'on a removable datastore that is unplugged'
  const host = evidence.listStorageHosts?.(storage).find((name) => evidence.hostsExpectedAway?.includes(name))
  // A running guest hangs without its disks, however the server was shut down.
  const isExcused =
    host !== undefined && !model.guests.some(({ running, needs }) => running && needs?.includes(storage))
  return isExcused ? `served by ${host}, which is expected to be away` : undefined
}

/**
 * How long a node may take to join the cluster after it boots. Its API responds before corosync has found the other
 * nodes.
 */
const JOIN_GRACE_S = 180

export function hasJustBooted({ nodes }: ClusterModel, node: string): boolean {
  return (nodes.find(({ name }) => name === node)?.uptimeS ?? JOIN_GRACE_S) < JOIN_GRACE_S
}

/**
 * Returns the reason why a node's QDevice connection is expected to be down, if any. A node stops corosync-qdevice
 * early in its shutdown, and reconnects only some time after it boots.
 */
export function plannedQdeviceOutageReason({ model, presence }: ClusterContext): string | undefined {
  if (model.qdevice?.value.state !== 'failed') return undefined
  const { node, value } = model.qdevice
  if (hasJustBooted(model, node)) return `${node} has just booted.`
  const { stop, reason } = presence(node)
  return stop !== undefined || value.words === QDEVICE_STOPPED_MESSAGE ? reason : undefined
}

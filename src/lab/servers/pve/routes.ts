import { agentExec, agentExecStatus, agentFileRead, agentOsInfo, agentPing } from './agent-answers.ts'
import type { RouteHandler } from './call.ts'
import { getCephStatus, setCephFlag } from './ceph-answers.ts'
import {
  clusterStatus,
  getClusterOptions,
  getQdeviceStatus,
  getVersion,
  listCorosyncNodes,
  listNodes,
} from './cluster-answers.ts'
import { getSmart, getZfsPool, listDisks, listThinPools, listZfsPools } from './disk-answers.ts'
import { agentInterfaces, containerInterfaces, guestConfig, guestStatus, listNodeGuests } from './guest-answers.ts'
import {
  getCurrentHaStatus,
  getHaManagerStatus,
  haGroups,
  handleArmHa,
  handleDisarmHa,
  haResources,
  haRules,
  setHaResource,
} from './ha-answers.ts'
import { guestHistory, metricsExport, nodeHistory, storageHistory } from './history-answers.ts'
import { getJournal } from './journal-answer.ts'
import { migrateGuest, migrationCheck } from './migration-answers.ts'
import {
  backupJobs,
  clusterReplication,
  getNodeTime,
  getSubscription,
  listGuestsWithoutBackup,
  listServices,
  nodeReplication,
  nodeStatus,
  nodeStorage,
  scheduleReplicationNow,
  storageStatus,
} from './node-answers.ts'
import { API_SCHEMA, type ApiMethodSchema } from './parameters.ts'
import { cephOsdTree, listCephMonitors, listCephPools, listInterfaces, listPciMappings } from './placement-answers.ts'
import { bulkGuestAction, nodeConfig, rebootOrShutDownNode, startGuest, stopGuest, wakeOnLan } from './power-answers.ts'
import { listResources } from './resource-answers.ts'
import { deleteSnapshot, listSnapshots, rollBackSnapshot, storageContent, takeSnapshot } from './snapshot-answers.ts'
import { listStorages } from './storage-answers.ts'
import { clusterLog, clusterTasks, nodeTasks, taskLog, taskStatus } from './task-answers.ts'
import { listCertificates, listPackageVersions, listPendingUpdates } from './update-answers.ts'
import { pendingConfig, resetVm, resumeVm, setConfig } from './vm-answers.ts'

const GET_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/version': getVersion,
  '/storage': listStorages,
  '/cluster/status': clusterStatus,
  '/cluster/resources': listResources,
  '/cluster/config/nodes': listCorosyncNodes,
  '/cluster/config/qdevice': getQdeviceStatus,
  '/cluster/ha/status/current': getCurrentHaStatus,
  '/cluster/ha/status/manager_status': getHaManagerStatus,
  '/cluster/ha/resources': haResources,
  '/cluster/ha/rules': haRules,
  '/cluster/ha/groups': haGroups,
  '/cluster/backup': backupJobs,
  '/cluster/backup-info/not-backed-up': listGuestsWithoutBackup,
  '/cluster/tasks': clusterTasks,
  '/cluster/replication': clusterReplication,
  '/cluster/log': clusterLog,
  '/cluster/options': getClusterOptions,
  '/cluster/metrics/export': metricsExport,
  '/cluster/ceph/status': getCephStatus,
  '/nodes': listNodes,
  '/nodes/{node}/version': getVersion,
  '/nodes/{node}/status': nodeStatus,
  '/nodes/{node}/storage': nodeStorage,
  '/nodes/{node}/network': listInterfaces,
  '/nodes/{node}/ceph/mon': listCephMonitors,
  '/nodes/{node}/ceph/osd': cephOsdTree,
  '/nodes/{node}/ceph/pool': listCephPools,
  '/cluster/mapping/pci': listPciMappings,
  '/nodes/{node}/storage/{storage}/status': storageStatus,
  '/nodes/{node}/storage/{storage}/rrddata': storageHistory,
  '/nodes/{node}/qemu': listNodeGuests('qemu'),
  '/nodes/{node}/lxc': listNodeGuests('lxc'),
  '/nodes/{node}/qemu/{vmid}/config': guestConfig('qemu'),
  '/nodes/{node}/lxc/{vmid}/config': guestConfig('lxc'),
  '/nodes/{node}/qemu/{vmid}/status/current': guestStatus('qemu'),
  '/nodes/{node}/lxc/{vmid}/status/current': guestStatus('lxc'),
  '/nodes/{node}/qemu/{vmid}/rrddata': guestHistory('qemu'),
  '/nodes/{node}/lxc/{vmid}/rrddata': guestHistory('lxc'),
  '/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces': agentInterfaces,
  '/nodes/{node}/qemu/{vmid}/agent/get-osinfo': agentOsInfo,
  '/nodes/{node}/qemu/{vmid}/agent/file-read': agentFileRead,
  '/nodes/{node}/qemu/{vmid}/agent/exec-status': agentExecStatus,
  '/nodes/{node}/qemu/{vmid}/pending': pendingConfig,
  '/nodes/{node}/lxc/{vmid}/interfaces': containerInterfaces,
  '/nodes/{node}/qemu/{vmid}/migrate': migrationCheck('qemu'),
  '/nodes/{node}/lxc/{vmid}/migrate': migrationCheck('lxc'),
  '/nodes/{node}/qemu/{vmid}/snapshot': listSnapshots('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot': listSnapshots('lxc'),
  '/nodes/{node}/storage/{storage}/content': storageContent,
  '/nodes/{node}/tasks': nodeTasks,
  '/nodes/{node}/tasks/{upid}/status': taskStatus,
  '/nodes/{node}/tasks/{upid}/log': taskLog,
  '/nodes/{node}/journal': getJournal,
  '/nodes/{node}/rrddata': nodeHistory,
  '/nodes/{node}/services': listServices,
  '/nodes/{node}/disks/list': listDisks,
  '/nodes/{node}/disks/smart': getSmart,
  '/nodes/{node}/disks/zfs': listZfsPools,
  '/nodes/{node}/disks/zfs/{name}': getZfsPool,
  '/nodes/{node}/disks/lvmthin': listThinPools,
  '/nodes/{node}/apt/update': listPendingUpdates,
  '/nodes/{node}/apt/versions': listPackageVersions,
  '/nodes/{node}/certificates/info': listCertificates,
  '/nodes/{node}/replication': nodeReplication,
  replicateNow: scheduleReplicationNow,
  '/nodes/{node}/subscription': getSubscription,
  '/nodes/{node}/time': getNodeTime,
  '/nodes/{node}/config': nodeConfig,
  '/nodes/{node}/ceph/status': getCephStatus,
}

const POST_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/cluster/ha/status/disarm-ha': handleDisarmHa,
  '/cluster/ha/status/arm-ha': handleArmHa,
  '/nodes/{node}/status': rebootOrShutDownNode,
  '/nodes/{node}/qemu/{vmid}/status/start': startGuest('qemu'),
  '/nodes/{node}/lxc/{vmid}/status/start': startGuest('lxc'),
  '/nodes/{node}/qemu/{vmid}/status/shutdown': stopGuest('qemu', 'shutdown'),
  '/nodes/{node}/lxc/{vmid}/status/shutdown': stopGuest('lxc', 'shutdown'),
  '/nodes/{node}/qemu/{vmid}/status/stop': stopGuest('qemu', 'stop'),
  '/nodes/{node}/lxc/{vmid}/status/stop': stopGuest('lxc', 'stop'),
  '/nodes/{node}/qemu/{vmid}/migrate': migrateGuest('qemu'),
  '/nodes/{node}/lxc/{vmid}/migrate': migrateGuest('lxc'),
  '/nodes/{node}/qemu/{vmid}/status/reset': resetVm,
  '/nodes/{node}/qemu/{vmid}/status/resume': resumeVm,
  '/nodes/{node}/qemu/{vmid}/agent/ping': agentPing,
  '/nodes/{node}/qemu/{vmid}/agent/exec': agentExec,
  '/nodes/{node}/stopall': bulkGuestAction('stopall'),
  '/nodes/{node}/startall': bulkGuestAction('startall'),
  '/nodes/{node}/qemu/{vmid}/snapshot': takeSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot': takeSnapshot('lxc'),
  '/nodes/{node}/qemu/{vmid}/snapshot/{snapname}/rollback': rollBackSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot/{snapname}/rollback': rollBackSnapshot('lxc'),
  '/nodes/{node}/wakeonlan': wakeOnLan,
  '/nodes/{node}/replication/{id}/schedule_now': scheduleReplicationNow,
}

const PUT_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/nodes/{node}/qemu/{vmid}/config': setConfig,
  '/cluster/ceph/flags/{flag}': setCephFlag,
  '/cluster/ha/resources/{sid}': setHaResource,
}

const DELETE_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/nodes/{node}/qemu/{vmid}/snapshot/{snapname}': deleteSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot/{snapname}': deleteSnapshot('lxc'),
}

export type Route = {
  readonly path: string
  readonly method: ApiMethodSchema
  readonly answer: RouteHandler
  /** The parameters that were extracted from the path. */
  readonly inPath: Readonly<Record<string, string>>
}

/**
 * Returns the route that matches a request, with its path parameters. The `/access/...` routes are handled elsewhere.
 */
export function findRoute(verb: string | undefined, path: string): Route | undefined {
  const answers = { GET: GET_ROUTES, POST: POST_ROUTES, PUT: PUT_ROUTES, DELETE: DELETE_ROUTES }[verb ?? ''] ?? {}
  const parts = path.split('/')
  for (const [template, answer] of Object.entries(answers)) {
    const inPath = matchPathTemplate(template.split('/'), parts)
    const method = API_SCHEMA[template]?.[verb ?? '']
    if (inPath !== undefined && method !== undefined) return { path: template, method, answer, inPath }
  }
  return undefined
}

function matchPathTemplate(template: readonly string[], parts: readonly string[]): Record<string, string> | undefined {
  if (template.length !== parts.length) return undefined
  const found: Record<string, string> = {}
  for (const [index, part] of template.entries()) {
    const given = parts[index] ?? ''
    const name = /^\{(\w+)\}$/.exec(part)?.[1]
    if (name !== undefined && given !== '') found[name] = given
    else if (part !== given) return undefined
  }
  return found
}

import {
  execAgentCommand,
  getAgentExecStatus,
  getAgentFileSystems,
  getAgentOsInfo,
  pingAgent,
  readAgentFile,
} from './agent-handlers.ts'
import type { RouteHandler } from './api-call.ts'
import { getCephStatus, setCephFlag } from './ceph-handlers.ts'
import {
  getClusterOptions,
  getClusterStatus,
  getQdeviceStatus,
  getVersion,
  listCorosyncNodes,
  listNodes,
} from './cluster-handlers.ts'
import { getSmart, getZfsPool, listDisks, listThinPools, listZfsPools } from './disk-handlers.ts'
import {
  guestConfigHandler,
  guestStatusHandler,
  listAgentInterfaces,
  listContainerInterfaces,
  listNodeGuests,
  pendingConfigHandler,
} from './guest-handlers.ts'
import {
  getCurrentHaStatus,
  getHaManagerStatus,
  handleArmHa,
  handleDisarmHa,
  listHaGroups,
  listHaResources,
  listHaRules,
  setHaResource,
} from './ha-handlers.ts'
import { exportMetrics, getNodeRrdData, getStorageRrdData, guestRrdDataHandler } from './history-handlers.ts'
import { getJournal } from './journal-handler.ts'
import { migrateGuest, migrationCheckHandler } from './migration-handlers.ts'
import {
  getNodeStatus,
  getNodeTime,
  getStorageStatus,
  getSubscription,
  listBackupJobs,
  listClusterReplications,
  listGuestsWithoutBackup,
  listNodeReplications,
  listStorageStatuses,
  scheduleReplicationNow,
} from './node-handlers.ts'
import { API_SCHEMA, type ApiMethodSchema } from './parameters.ts'
import {
  getCephOsdTree,
  getCrushMap,
  listCephMonitors,
  listCephPools,
  listInterfaces,
  listPciMappings,
} from './placement-handlers.ts'
import {
  bulkGuestActionHandler,
  getNodeConfig,
  rebootOrShutDownNode,
  startGuest,
  stopGuest,
  wakeOnLan,
} from './power-handlers.ts'
import { rebootGuest, stopTask } from './reboot-handlers.ts'
import { listResources } from './resource-handlers.ts'
import { getServiceState, handleServiceStart, listServices } from './service-handlers.ts'
import {
  deleteSnapshot,
  listSnapshots,
  listStorageContent,
  rollBackSnapshot,
  takeSnapshot,
} from './snapshot-handlers.ts'
import { listStorages } from './storage-handlers.ts'
import { getClusterLog, getTaskLog, getTaskStatus, listClusterTasks, listNodeTasks } from './task-handlers.ts'
import { listCertificates, listPackageVersions, listPendingUpdates } from './update-handlers.ts'
import { resetVm, resumeVm, setVmConfig } from './vm-handlers.ts'

const GET_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/version': getVersion,
  '/storage': listStorages,
  '/cluster/status': getClusterStatus,
  '/cluster/resources': listResources,
  '/cluster/config/nodes': listCorosyncNodes,
  '/cluster/config/qdevice': getQdeviceStatus,
  '/cluster/ha/status/current': getCurrentHaStatus,
  '/cluster/ha/status/manager_status': getHaManagerStatus,
  '/cluster/ha/resources': listHaResources,
  '/cluster/ha/rules': listHaRules,
  '/cluster/ha/groups': listHaGroups,
  '/cluster/backup': listBackupJobs,
  '/cluster/backup-info/not-backed-up': listGuestsWithoutBackup,
  '/cluster/tasks': listClusterTasks,
  '/cluster/replication': listClusterReplications,
  '/cluster/log': getClusterLog,
  '/cluster/options': getClusterOptions,
  '/cluster/metrics/export': exportMetrics,
  '/cluster/ceph/status': getCephStatus,
  '/nodes': listNodes,
  '/nodes/{node}/version': getVersion,
  '/nodes/{node}/status': getNodeStatus,
  '/nodes/{node}/storage': listStorageStatuses,
  '/nodes/{node}/network': listInterfaces,
  '/nodes/{node}/ceph/mon': listCephMonitors,
  '/nodes/{node}/ceph/osd': getCephOsdTree,
  '/nodes/{node}/ceph/pool': listCephPools,
  '/nodes/{node}/ceph/crush': getCrushMap,
  '/cluster/mapping/pci': listPciMappings,
  '/nodes/{node}/storage/{storage}/status': getStorageStatus,
  '/nodes/{node}/storage/{storage}/rrddata': getStorageRrdData,
  '/nodes/{node}/qemu': listNodeGuests('qemu'),
  '/nodes/{node}/lxc': listNodeGuests('lxc'),
  '/nodes/{node}/qemu/{vmid}/config': guestConfigHandler('qemu'),
  '/nodes/{node}/lxc/{vmid}/config': guestConfigHandler('lxc'),
  '/nodes/{node}/qemu/{vmid}/status/current': guestStatusHandler('qemu'),
  '/nodes/{node}/lxc/{vmid}/status/current': guestStatusHandler('lxc'),
  '/nodes/{node}/qemu/{vmid}/rrddata': guestRrdDataHandler('qemu'),
  '/nodes/{node}/lxc/{vmid}/rrddata': guestRrdDataHandler('lxc'),
  '/nodes/{node}/qemu/{vmid}/agent/network-get-interfaces': listAgentInterfaces,
  '/nodes/{node}/qemu/{vmid}/agent/get-fsinfo': getAgentFileSystems,
  '/nodes/{node}/qemu/{vmid}/agent/get-osinfo': getAgentOsInfo,
  '/nodes/{node}/qemu/{vmid}/agent/file-read': readAgentFile,
  '/nodes/{node}/qemu/{vmid}/agent/exec-status': getAgentExecStatus,
  '/nodes/{node}/qemu/{vmid}/pending': pendingConfigHandler('qemu'),
  '/nodes/{node}/lxc/{vmid}/pending': pendingConfigHandler('lxc'),
  '/nodes/{node}/lxc/{vmid}/interfaces': listContainerInterfaces,
  '/nodes/{node}/qemu/{vmid}/migrate': migrationCheckHandler('qemu'),
  '/nodes/{node}/lxc/{vmid}/migrate': migrationCheckHandler('lxc'),
  '/nodes/{node}/qemu/{vmid}/snapshot': listSnapshots('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot': listSnapshots('lxc'),
  '/nodes/{node}/storage/{storage}/content': listStorageContent,
  '/nodes/{node}/tasks': listNodeTasks,
  '/nodes/{node}/tasks/{upid}/status': getTaskStatus,
  '/nodes/{node}/tasks/{upid}/log': getTaskLog,
  '/nodes/{node}/journal': getJournal,
  '/nodes/{node}/rrddata': getNodeRrdData,
  '/nodes/{node}/services': listServices,
  '/nodes/{node}/services/{service}/state': getServiceState,
  '/nodes/{node}/disks/list': listDisks,
  '/nodes/{node}/disks/smart': getSmart,
  '/nodes/{node}/disks/zfs': listZfsPools,
  '/nodes/{node}/disks/zfs/{name}': getZfsPool,
  '/nodes/{node}/disks/lvmthin': listThinPools,
  '/nodes/{node}/apt/update': listPendingUpdates,
  '/nodes/{node}/apt/versions': listPackageVersions,
  '/nodes/{node}/certificates/info': listCertificates,
  '/nodes/{node}/replication': listNodeReplications,
  replicateNow: scheduleReplicationNow,
  '/nodes/{node}/subscription': getSubscription,
  '/nodes/{node}/time': getNodeTime,
  '/nodes/{node}/config': getNodeConfig,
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
  '/nodes/{node}/qemu/{vmid}/status/reboot': rebootGuest('qemu'),
  '/nodes/{node}/lxc/{vmid}/status/reboot': rebootGuest('lxc'),
  '/nodes/{node}/qemu/{vmid}/migrate': migrateGuest('qemu'),
  '/nodes/{node}/lxc/{vmid}/migrate': migrateGuest('lxc'),
  '/nodes/{node}/qemu/{vmid}/status/reset': resetVm,
  '/nodes/{node}/qemu/{vmid}/status/resume': resumeVm,
  '/nodes/{node}/qemu/{vmid}/agent/ping': pingAgent,
  '/nodes/{node}/qemu/{vmid}/agent/exec': execAgentCommand,
  '/nodes/{node}/stopall': bulkGuestActionHandler('stopall'),
  '/nodes/{node}/startall': bulkGuestActionHandler('startall'),
  '/nodes/{node}/qemu/{vmid}/snapshot': takeSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot': takeSnapshot('lxc'),
  '/nodes/{node}/qemu/{vmid}/snapshot/{snapname}/rollback': rollBackSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot/{snapname}/rollback': rollBackSnapshot('lxc'),
  '/nodes/{node}/services/{service}/start': handleServiceStart,
  '/nodes/{node}/wakeonlan': wakeOnLan,
  '/nodes/{node}/replication/{id}/schedule_now': scheduleReplicationNow,
}

const PUT_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/nodes/{node}/qemu/{vmid}/config': setVmConfig,
  '/cluster/ceph/flags/{flag}': setCephFlag,
  '/cluster/ha/resources/{sid}': setHaResource,
}

const DELETE_ROUTES: Readonly<Record<string, RouteHandler>> = {
  '/nodes/{node}/qemu/{vmid}/snapshot/{snapname}': deleteSnapshot('qemu'),
  '/nodes/{node}/lxc/{vmid}/snapshot/{snapname}': deleteSnapshot('lxc'),
  '/nodes/{node}/tasks/{upid}': stopTask,
}

export type Route = {
  readonly path: string
  readonly method: ApiMethodSchema
  readonly handler: RouteHandler
  /** The parameters that were extracted from the path. */
  readonly pathParameters: Readonly<Record<string, string>>
}

/** The templates are split in advance, because a simulated night makes thousands of requests. */
const ROUTES_BY_VERB = new Map(
  Object.entries({ GET: GET_ROUTES, POST: POST_ROUTES, PUT: PUT_ROUTES, DELETE: DELETE_ROUTES }).map(
    ([verb, routes]) => [
      verb,
      Object.entries(routes).map(([template, handler]) => ({ template, segments: template.split('/'), handler })),
    ],
  ),
)

/**
 * Returns the route that matches a request, with its path parameters. `PveApi` dispatches the `/access/...` routes
 * separately.
 */
export function findRoute(verb: string | undefined, path: string): Route | undefined {
  const parts = path.split('/')
  for (const { template, segments, handler } of ROUTES_BY_VERB.get(verb ?? '') ?? []) {
    const pathParameters = matchPathTemplate(segments, parts)
    if (pathParameters === undefined) continue
    const method = API_SCHEMA[template]?.[verb ?? '']
    if (method !== undefined) return { path: template, method, handler, pathParameters }
  }
  return undefined
}

function matchPathTemplate(template: readonly string[], parts: readonly string[]): Record<string, string> | undefined {
  if (template.length !== parts.length) return undefined
  const parameters: Record<string, string> = {}
  for (const [index, part] of template.entries()) {
    const segment = parts[index] ?? ''
    if (part.startsWith('{') && segment !== '') parameters[part.slice(1, -1)] = segment
    else if (part !== segment) return undefined
  }
  return parameters
}

import { armHa, disarmHa } from '../../world/cluster/disarm.ts'
import { findHaRefusal } from '../../world/cluster/ha-requests.ts'
import type { LrmMode, LrmView, ServiceView } from '../../world/cluster/types.ts'
import { buildHaView } from '../../world/cluster/view.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { toFlag } from './cluster-handlers.ts'
import { noQuorumError, PveHttpError } from './http-error.ts'

/**
 * The maximum age of a timestamp from the HA manager or a local resource manager (LRM). Older timestamps are reported
 * as `old timestamp - dead?` (PVE/API2/HA/Status.pm).
 */
const STALE_AFTER_SECONDS = 30
/** A timestamp that is more than this far in the future is reported as time drift. */
const MAX_DRIFT_SECONDS = 2
const HA_RETRY_LIMITS = { max_restart: 1, max_relocate: 1 }

export const getCurrentHaStatus: RouteHandler = (call) => {
  const { world, cluster, node, wallClock } = call
  const haView = buildHaView(world, cluster, node)
  const quorum = {
    id: 'quorum',
    type: 'quorum',
    node: node.name,
    quorate: toFlag(node.quorate),
    status: node.quorate ? 'OK' : 'No quorum on node!',
  }
  const items: object[] = [quorum]
  if (haView.master !== undefined) {
    const { armed, mode } = cluster.ha
    const disarmSuffix = armed === 'armed' ? '' : ` - ${armed}, resource mode: ${mode}`
    const status = `${haView.master} (${classifyTimestampAge(call, haView.masterTimestampMs)}, ${wallClock.formatCtime(haView.masterTimestampMs)})${disarmSuffix}`
    items.push({
      id: 'master',
      type: 'master',
      node: haView.master,
      status,
      timestamp: wallClock.toUnixSeconds(haView.masterTimestampMs),
    })
  }
  if (hasFencingStatus(call)) items.push(fencingStatusEntry(call))
  if (cluster.ha.services.length > 0) {
    for (const clusterNode of cluster.nodes)
      items.push(lrmStatusEntry(call, clusterNode.name, haView.lrms[clusterNode.name]))
  }
  for (const service of haView.services) items.push(serviceStatusEntry(call, service))
  return items
}

/**
 * Reports whether the HA status includes a fencing entry. pve-ha-manager 5.1.3 added that entry together with the
 * `disarm-ha` command.
 */
function hasFencingStatus(call: ApiCall): boolean {
  return isVersion9(call) && call.cluster.disarmsHa
}

/**
 * Returns the status entry of an HA service. An `ignored` service has no `crm_state`, because the HA manager no longer
 * tracks it. While HA is disarmed in `ignore` mode, `state` is `ignore` for every service, but `crm_state` is
 * preserved.
 */
function serviceStatusEntry(call: ApiCall, { sid, node, state, requestedState }: ServiceView) {
  const { armed, mode } = call.cluster.ha
  const isSuspended = armed !== 'armed' && mode === 'ignore'
  const crmState = isSuspended && state === 'ignored' && requestedState !== 'ignored' ? requestedState : state
  const displayedState = isSuspended ? 'ignore' : describeServiceState(crmState, requestedState)
  return {
    id: `service:${sid}`,
    type: 'service',
    sid,
    node,
    state: displayedState,
    ...(crmState === 'ignored' ? {} : { crm_state: crmState }),
    request_state: requestedState,
    status: `${sid} (${node}, ${displayedState})`,
    ...HA_RETRY_LIMITS,
    ...(isVersion9(call) ? { failback: 1 } : {}),
  }
}

/** Follows `get_verbose_service_state` in PVE/HA/Tools.pm for services that are ignored or disabled. */
function describeServiceState(state: ServiceView['state'], requestedState: ServiceView['requestedState']): string {
  if (requestedState === 'ignored') return 'ignored'
  if (requestedState === 'disabled' && state === 'stopped') return 'disabled'
  return requestedState === 'disabled' && state === 'error' ? 'clearing error flag' : state
}

/**
 * Returns the HA status entry of a node's local resource manager (LRM). The watchdog state appears only in the status
 * text, and is not always accurate.
 */
function lrmStatusEntry(call: ApiCall, name: string, lrm: LrmView | undefined) {
  const { wallClock } = call
  const stampMs = lrm?.timestampMs ?? 0
  const freshness = classifyTimestampAge(call, stampMs)
  const state = lrm?.state ?? 'unknown'
  const mode = reportedLrmMode(call, lrm?.mode)
  const isPersistentMode = mode === 'maintenance' || mode === 'disarm'
  const activeState =
    mode === 'active' ? (state === 'wait_for_agent_lock' && !hasActiveServices(call, name) ? 'idle' : state) : ''
  const stateText =
    freshness === 'active' ? activeState || `${mode} mode` : isPersistentMode ? `${mode} mode` : freshness
  const isWatchdogActive = freshness === 'active' && (state === 'active' || state === 'maintenance')
  const watchdog = isWatchdogActive ? 'active' : mode === 'disarm' ? 'released' : 'standby'
  const statusText = hasFencingStatus(call) ? `${stateText}, watchdog ${watchdog}` : stateText
  return {
    id: `lrm:${name}`,
    type: 'lrm',
    node: name,
    status: `${name} (${statusText}, ${wallClock.formatCtime(stampMs)})`,
    timestamp: wallClock.toUnixSeconds(stampMs),
  }
}

/**
 * Returns the mode to report for a local resource manager (LRM). While HA is disarmed, `active` is reported as
 * `disarm`.
 */
function reportedLrmMode({ cluster }: ApiCall, storedMode: LrmMode = 'active'): LrmMode | 'disarm' {
  return storedMode === 'active' && cluster.ha.armed !== 'armed' ? 'disarm' : storedMode
}

function hasActiveServices({ cluster }: ApiCall, name: string): boolean {
  const inactiveStates = ['stopped', 'freeze', 'error', 'ignored']
  return cluster.ha.services.some(({ node, state }) => node === name && !inactiveStates.includes(state))
}

function classifyTimestampAge(
  { world, wallClock }: ApiCall,
  stampMs: number,
): 'active' | 'old timestamp - dead?' | 'detected time drift!' {
  const ageS = wallClock.toUnixSeconds(world.nowMs) - wallClock.toUnixSeconds(stampMs)
  if (ageS > STALE_AFTER_SECONDS) return 'old timestamp - dead?'
  return ageS < -MAX_DRIFT_SECONDS ? 'detected time drift!' : 'active'
}

function fencingStatusEntry({ cluster, node }: ApiCall) {
  const { armed, mode, services, master } = cluster.ha
  const state = armed === 'armed' && services.length === 0 ? 'standby' : armed
  const watchdogState = { armed: 'active', standby: 'standby', disarming: 'active', disarmed: 'released' }[state]
  const modeSuffix = mode === undefined ? '' : `, resource mode: ${mode}`
  const status = `${state}${modeSuffix} (CRM watchdog ${watchdogState})`
  const item = { id: 'fencing', type: 'fencing', node: master ?? node.name, status, 'armed-state': state }
  return mode === undefined ? item : { ...item, resource_mode: mode }
}

export const getHaManagerStatus: RouteHandler = (call) => {
  const { world, cluster, node, wallClock } = call
  const haView = buildHaView(world, cluster, node)
  const { armed, mode: disarmMode } = cluster.ha
  const managedServices = haView.services.filter(
    ({ state, requestedState }) => state !== 'ignored' || requestedState !== 'ignored',
  )
  const services = managedServices.map(({ sid, node: nodeName, state }) => {
    return [
      sid,
      { node: nodeName, state, uid: `${sid}/${nodeName}`, ...(state === 'started' ? { running: 1 } : {}) },
    ] as const
  })
  const lrms = Object.entries(haView.lrms).map(([name, { state, mode, timestampMs }]) => {
    return [
      name,
      { state, mode: reportedLrmMode(call, mode), results: {}, timestamp: wallClock.toUnixSeconds(timestampMs) },
    ] as const
  })
  const maintenanceRequests = cluster.nodes
    .filter(({ maintenance }) => maintenance)
    .map(({ name }) => [name, { maintenance: 1 }])
  return {
    // `quorate` is a string here, although other routes return a number.
    quorum: { node: node.name, quorate: `${toFlag(node.quorate)}` },
    manager_status: {
      ...(haView.master === undefined ? {} : { master_node: haView.master }),
      service_status: Object.fromEntries(services),
      node_status: haView.nodeStates,
      ...(maintenanceRequests.length === 0 ? {} : { node_request: Object.fromEntries(maintenanceRequests) }),
      timestamp: wallClock.toUnixSeconds(haView.masterTimestampMs),
      ...(armed === 'armed' ? {} : { disarm: { mode: disarmMode, state: armed } }),
    },
    lrm_status: Object.fromEntries(lrms),
  }
}

export const listHaResources: RouteHandler = (call) => {
  const groups = isVersion9(call) ? [] : normalizeHaRules(call)
  return call.cluster.ha.services.map(({ sid, requestedState, guest }) => {
    const digest = 'afe27bda764ace826e8f8789c1dfcd616b4558e9'
    const group = groups.find(({ sids }) => sids.includes(sid))?.name
    const { maxRelocate } = call.cluster.guests.find(({ id }) => id === guest) ?? {}
    return { sid, type: sid.split(':')[0], state: requestedState, digest, group, max_relocate: maxRelocate }
  })
}

/**
 * Changes the requested state of an HA resource. The HA manager applies the change in its next loop iteration. Even if
 * the node has no HA services left, its local resource manager keeps the HA agent lock until its idle timeout expires.
 */
export const setHaResource: RouteHandler = ({ world, cluster, node, parameters, delays }) => {
  const service = cluster.ha.services.find(({ sid }) => sid === parameters.sid)
  if (!node.quorate) throw noQuorumError(delays.lockMs)
  if (service === undefined) throw new PveHttpError(500, `no such resource '${parameters.sid}'`)
  const { state } = parameters
  const refusal = findHaRefusal(service, state)
  if (refusal !== undefined) throw new PveHttpError(500, refusal)
  if (service.state === 'error' && service.requestedState !== 'disabled') service.sinceMs = world.nowMs
  if (state !== undefined)
    service.requestedState = REQUESTED_STATE_ALIASES[state as keyof typeof REQUESTED_STATE_ALIASES]
  return null
}

const REQUESTED_STATE_ALIASES = {
  started: 'started',
  enabled: 'started',
  stopped: 'stopped',
  disabled: 'disabled',
  ignored: 'ignored',
} as const

/** Returns the cluster's HA rules in the intermediate form that `listHaRules` and `listHaGroups` both use. */
function normalizeHaRules({ cluster }: ApiCall) {
  return cluster.haRules.map(({ vmids, nodes, strict, affinity }, index) => ({
    name: `rule${index + 1}`,
    sids: cluster.ha.services.map(({ sid }) => sid).filter((sid) => vmids.includes(Number(sid.split(':')[1]))),
    nodes:
      nodes &&
      Object.entries(nodes)
        .map(([node, priority]) => (affinity === 'negative' ? node : `${node}:${priority}`))
        .join(),
    strict: toFlag(strict === true),
    affinity,
  }))
}

/** Lists the HA rules. Proxmox VE 9 replaced HA groups with rules, so this route fails on earlier versions. */
export const listHaRules: RouteHandler = (call) => {
  if (!isVersion9(call)) throw new PveHttpError(501, "Method 'GET /cluster/ha/rules' not implemented")
  return normalizeHaRules(call).map(({ name, sids, nodes, strict, affinity }) => ({
    ...{ rule: name, resources: sids.join(), affinity },
    ...(nodes === undefined ? { type: 'resource-affinity' } : { type: 'node-affinity', nodes, strict }),
  }))
}
export const listHaGroups: RouteHandler = (call) => {
  if (isVersion9(call)) throw new PveHttpError(500, 'cannot index groups: ha groups have been migrated to rules')
  return normalizeHaRules(call).map(({ name, nodes, strict }) => ({
    type: 'group',
    group: name,
    restricted: strict,
    nodes,
  }))
}

export const handleDisarmHa: RouteHandler = (call) => {
  const { world, cluster, node, parameters, delays } = call
  if (!hasFencingStatus(call)) throw new PveHttpError(501, "Method 'POST /cluster/ha/status/disarm-ha' not implemented")
  if (!node.quorate) throw noQuorumError(delays.lockMs)
  // This call only queues a command for the HA manager, which ignores it if HA is already disarmed.
  disarmHa(world, cluster, parameters['resource-mode'] === 'ignore' ? 'ignore' : 'freeze')
  return null
}

export const handleArmHa: RouteHandler = (call) => {
  const { world, cluster, node, delays } = call
  if (!hasFencingStatus(call)) throw new PveHttpError(501, "Method 'POST /cluster/ha/status/arm-ha' not implemented")
  if (!node.quorate) throw noQuorumError(delays.lockMs)
  armHa(world, cluster)
  return null
}

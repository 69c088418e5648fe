import type { HaService, HaStatus, LrmStatus } from '../../../core/cluster/types.ts'
import {
  asBoolean,
  asRow,
  asRows,
  asText,
  maybeLine,
  maybeText,
  numberOrZero,
  optional,
  type Row,
} from '../../../core/lenient-parse.ts'

const HA_ARMED_STATES = ['armed', 'standby', 'disarming', 'disarmed'] as const

/**
 * Parses `GET /cluster/ha/status/current` and, if available, `GET /cluster/ha/status/manager_status`. The second
 * response adds the HA state of each node. It also describes the local resource managers (LRMs) in structured form,
 * whereas the first response has only display text.
 */
export function readHa(current: unknown, manager: unknown): HaStatus | undefined {
  const items = asRows(current)
  if (items === undefined) return undefined
  const itemsByType = (type: string) => items.filter((item) => item.type === type)
  const [quorum] = itemsByType('quorum')
  const [master] = itemsByType('master')
  const [fencing] = itemsByType('fencing')
  const lrmStates = asRow(asRow(manager)?.lrm_status) ?? {}
  const services = itemsByType('service').flatMap(readHaService)
  const isBusy = (node: string) => services.some((entry) => entry.node === node && !INACTIVE_STATES.has(entry.state))
  return {
    quorate: asBoolean(quorum?.quorate),
    armed: HA_ARMED_STATES.find((entry) => entry === fencing?.['armed-state']) ?? 'unknown',
    lrms: itemsByType('lrm').map((item) =>
      readLrm(item, asRow(lrmStates[asText(item.node)]), isBusy(asText(item.node))),
    ),
    services,
    nodeStates: parseNodeStates(manager),
    ...optional('maintenanceWanted', parseMaintenanceRequests(manager)),
    ...optional(
      'master',
      master === undefined ? undefined : { node: asText(master.node), timestampS: numberOrZero(master.timestamp) },
    ),
    ...optional('resourceMode', maybeText(fencing?.resource_mode)),
  }
}

/**
 * Parses the status of a local resource manager (LRM), such as `pve3 (old timestamp - dead?, watchdog standby, Fri Nov
 * 20 18:47:26 2026)`. The watchdog part is missing before pve-ha-manager 5.1.3. `lrmStatus` is the status that the LRM
 * itself wrote.
 */
function readLrm(item: Row, lrmStatus: Row | undefined, isBusy: boolean): LrmStatus {
  const words = maybeLine(item.status) ?? ''
  const [displayedState = ''] = (/\((.*)\)/.exec(words)?.[1] ?? '').split(', ')
  const dead = /old timestamp|dead\?/.test(displayedState)
  const isStateUnreliable = dead || /unable to read|time drift/.test(words)
  const agentState = maybeText(lrmStatus?.state)
  return {
    node: asText(item.node),
    timestampS: numberOrZero(item.timestamp),
    state: isStateUnreliable ? (agentState ?? 'unknown') : displayedState || 'unknown',
    dead,
    watchdog: inferLrmWatchdogState(agentState ?? displayedState, words, dead, isBusy),
    words,
    ...optional('mode', maybeText(lrmStatus?.mode)),
  }
}

/**
 * Infers whether a local resource manager (LRM) has its watchdog open, based on the LRM's state. An LRM opens the
 * watchdog when it acquires the agent lock. It closes the watchdog when it goes idle, is disarmed, or is in maintenance
 * with no services left (PVE/HA/LRM.pm, pve-ha-manager 3.6.1 to 5.2.0).
 *
 * The status text (PVE/API2/HA/Status.pm, since 5.1.3) shows the watchdog as `active`, `standby` or `released` (HA is
 * disarmed). This text is used only if the LRM's state is unknown, because it is wrong in two cases. If an LRM has lost
 * its lock, the text shows `standby` or `released`, although the node is about to be reset. If an LRM in maintenance
 * has closed its watchdog, the text still shows `active`.
 */
function inferLrmWatchdogState(
  agentState: string,
  statusText: string,
  dead: boolean,
  isBusy: boolean,
): LrmStatus['watchdog'] {
  switch (agentState) {
    case 'idle':
    case 'wait_for_agent_lock':
      return 'standby'
    case 'lost_agent_lock':
    case 'active':
      // Do not trust the state if its timestamp is stale. A local resource manager that was stopped cleanly is still
      // listed with its last state.
      return dead ? 'unknown' : 'active'
    case 'maintenance':
      return isBusy ? 'active' : 'standby'
  }
  const displayedState = /watchdog (active|standby|released)/.exec(statusText)?.[1]
  if (displayedState === undefined || dead) return 'unknown'
  return displayedState === 'active' ? 'active' : 'standby'
}

/** The states in which HA does not count a service as active (count_active_services in PVE/HA/Tools.pm). */
const INACTIVE_STATES = new Set(['stopped', 'freeze', 'error', 'request_start', 'ignored'])

function readHaService(item: Row): HaService[] {
  const sid = maybeText(item.sid) ?? asText(item.id).replace(/^service:/, '')
  if (sid === '') return []
  const state = maybeText(item.crm_state) ?? maybeText(item.state) ?? 'unknown'
  return [{ sid, node: asText(item.node), state, ...optional('requestState', maybeText(item.request_state)) }]
}

function parseNodeStates(manager: unknown): Readonly<Record<string, string>> {
  const states = asRow(asRow(asRow(manager)?.manager_status)?.node_status) ?? {}
  return Object.fromEntries(Object.entries(states).map(([node, state]) => [node, asText(state)]))
}

/**
 * Returns the nodes for which an operator requested maintenance with `ha-manager crm-command node-maintenance
 * enable`. The requests are read from `node_request` (PVE/HA/Manager.pm, pve-ha-manager 3.6 to 5.2). The node state
 * cannot be used instead, because with `shutdown_policy=migrate` a node also enters maintenance on every reboot
 * (PVE/HA/LRM.pm, PVE/HA/NodeStatus.pm).
 */
function parseMaintenanceRequests(manager: unknown): readonly string[] | undefined {
  const status = asRow(asRow(manager)?.manager_status)
  if (status === undefined) return undefined
  const requests = Object.entries(asRow(status.node_request) ?? {})
  return requests.filter(([, request]) => asBoolean(asRow(request)?.maintenance)).map(([node]) => node)
}

import type { HaService, HaStatus, Lrm } from '../../../core/cluster/types.ts'
import { flag, maybeText, number, optional, type Row, row, rows, text } from '../../../core/loose.ts'

const HA_ARMED_STATES = ['armed', 'standby', 'disarming', 'disarmed'] as const

/**
 * Parses `GET /cluster/ha/status/current` and, if available, `GET /cluster/ha/status/manager_status`. The manager
 * status is needed because it contains the HA state of each node, and because the current status describes the local
 * resource managers (LRMs) only in display text.
 */
export function readHa(current: unknown, manager: unknown): HaStatus | undefined {
  const items = rows(current)
  if (items === undefined) return undefined
  const of = (type: string) => items.filter((item) => item.type === type)
  const [quorum] = of('quorum')
  const [master] = of('master')
  const [fencing] = of('fencing')
  const lrmStates = row(row(manager)?.lrm_status) ?? {}
  const services = of('service').flatMap(readHaService)
  const isBusy = (node: string) => services.some((each) => each.node === node && !INACTIVE_STATES.has(each.state))
  return {
    quorate: flag(quorum?.quorate),
    armed: HA_ARMED_STATES.find((each) => each === fencing?.['armed-state']) ?? 'unknown',
    lrms: of('lrm').map((item) => readLrm(item, row(lrmStates[text(item.node)]), isBusy(text(item.node)))),
    services,
    nodeStates: nodeStates(manager),
    ...optional('maintenanceWanted', maintenanceWanted(manager)),
    ...optional(
      'master',
      master === undefined ? undefined : { node: text(master.node), timestampS: number(master.timestamp) },
    ),
    ...optional('resourceMode', maybeText(fencing?.resource_mode)),
  }
}

/**
 * Parses an LRM status such as `pve3 (old timestamp - dead?, watchdog standby, Fri Nov 20 18:47:26 2026)`. The watchdog
 * part is missing before pve-ha-manager 5.1.3. `given` is the status that the LRM itself wrote.
 */
function readLrm(item: Row, given: Row | undefined, isBusy: boolean): Lrm {
  const words = text(item.status)
  const [first = ''] = (/\((.*)\)/.exec(words)?.[1] ?? '').split(', ')
  const dead = /old timestamp|dead\?/.test(first)
  const isVague = dead || /unable to read|time drift/.test(words)
  const agent = maybeText(given?.state)
  return {
    node: text(item.node),
    timestampS: number(item.timestamp),
    state: isVague ? (agent ?? 'unknown') : first || 'unknown',
    dead,
    watchdog: lrmWatchdogState(agent ?? first, words, dead, isBusy),
    words,
    ...optional('mode', maybeText(given?.mode)),
  }
}

/**
 * Determines from its state whether a local resource manager (LRM) holds its watchdog open. An LRM opens the watchdog
 * when it acquires the agent lock, and closes the watchdog when it goes idle, is disarmed, or has no service left in
 * maintenance (PVE/HA/LRM.pm, pve-ha-manager 3.6.1 to 5.2.0). The display text (PVE/API2/HA/Status.pm, since 5.1.3)
 * shows `active`, `standby`, or, while HA is disarmed, `released`. That text is used only if the state is unknown,
 * because it can be misleading: it shows `standby` or `released` for an LRM that has lost its lock and is about to be
 * reset, and `active` for an LRM in maintenance that has closed its watchdog.
 */
function lrmWatchdogState(agent: string, words: string, dead: boolean, isBusy: boolean): Lrm['watchdog'] {
  switch (agent) {
    case 'idle':
    case 'wait_for_agent_lock':
      return 'standby'
    case 'lost_agent_lock':
    case 'active':
      // An LRM that was stopped cleanly still reports its last state, so that state is not trusted once its timestamp
      // is stale.
      return dead ? 'unknown' : 'active'
    case 'maintenance':
      return isBusy ? 'active' : 'standby'
  }
  const given = /watchdog (active|standby|released)/.exec(words)?.[1]
  if (given === undefined || dead) return 'unknown'
  return given === 'active' ? 'active' : 'standby'
}

/** The states in which HA does not count a service as active (count_active_services in PVE/HA/Tools.pm). */
const INACTIVE_STATES = new Set(['stopped', 'freeze', 'error', 'request_start', 'ignored'])

function readHaService(item: Row): HaService[] {
  const sid = maybeText(item.sid) ?? text(item.id).replace(/^service:/, '')
  if (sid === '') return []
  const state = maybeText(item.crm_state) ?? maybeText(item.state) ?? 'unknown'
  return [{ sid, node: text(item.node), state, ...optional('requestState', maybeText(item.request_state)) }]
}

function nodeStates(manager: unknown): Readonly<Record<string, string>> {
  const states = row(row(row(manager)?.manager_status)?.node_status) ?? {}
  return Object.fromEntries(Object.entries(states).map(([node, state]) => [node, text(state)]))
}

/**
 * Returns the nodes for which an operator requested maintenance with `ha-manager crm-command node-maintenance enable`.
 * Only `node_request` shows this (PVE/HA/Manager.pm, pve-ha-manager 3.6 to 5.2). The node state does not, because with
 * `shutdown_policy=migrate` an LRM enters maintenance on every reboot (PVE/HA/LRM.pm, PVE/HA/NodeStatus.pm).
 */
function maintenanceWanted(manager: unknown): readonly string[] | undefined {
  const status = row(row(manager)?.manager_status)
  if (status === undefined) return undefined
  const requests = Object.entries(row(status.node_request) ?? {})
  return requests.filter(([, request]) => flag(row(request)?.maintenance)).map(([node]) => node)
}

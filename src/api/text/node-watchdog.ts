import type { NodeWatchdogStatusResponse } from '../audit.ts'
import { formatTimeUntil } from './format.ts'

/**
 * Describes a node's watchdog device as label and value pairs. They include the process that has the device open, the
 * clients that feed it, and any request to arm or disarm it.
 */
export function describeNodeWatchdog(status: NodeWatchdogStatusResponse): [name: string, words: string][] {
  const { inside, request, trouble } = status
  const facts: [string, string][] = [
    ['HA', describeHaState(status)],
    ['device', describeDevice(status)],
    ['clients', describeClients(status)],
  ]
  for (const description of describeSystemdUnits(status)) facts.push(['service', description])
  if (inside?.configuredModule !== undefined) facts.push(['configured', `WATCHDOG_MODULE=${inside.configuredModule}`])
  if (request !== undefined) facts.push(['requested', describeDisarmRequest(request)])
  for (const sentence of trouble) facts.push(['not checked', sentence])
  return facts
}

function describeHaState({ armed, lrm, journal }: NodeWatchdogStatusResponse): string {
  const lrmSuffix =
    lrm === undefined
      ? ''
      : `; its LRM is ${lrm.state}${lrm.watchdog === 'unknown' ? '' : `, watchdog ${lrm.watchdog}`}`
  const detail = journal?.crm === 'active' ? '; this node is the HA manager and has the watchdog open' : ''
  return `${armed === 'unknown' ? 'armed state unknown (requires pve-ha-manager 5.1.3 or later)' : armed}${lrmSuffix}${detail}`
}

function describeDevice({ inside, journal }: NodeWatchdogStatusResponse): string {
  if (inside === undefined) {
    if (journal === undefined) return 'not known'
    const driver = journal.driver === undefined ? '' : `, driver '${journal.driver}'`
    return `watchdog-mux ${journal.mux === 'unknown' ? 'state unknown' : journal.mux}${driver} (from its journal)`
  }
  const devices = inside.devices.map(({ name, identity, state, timeoutS, nowayout }) => {
    const facts = [
      identity,
      state,
      timeoutS === undefined ? undefined : `${timeoutS} s`,
      nowayout ? 'nowayout' : undefined,
    ]
    return `${name} (${facts.filter((fact) => fact !== undefined).join(', ')})`
  })
  const deviceList = inside.deviceNode ? devices.join(', ') || '/dev/watchdog exists' : 'none'
  if (!inside.root) return `${deviceList}; only root can see which process has it open`
  const holders = inside.holders.map(({ command, pid, device }) => `${command} (PID ${pid}) has ${device} open`)
  return `${deviceList}; ${holders.length === 0 ? 'no process has it open' : holders.join(', ')}`
}

function describeClients({ inside, journal }: NodeWatchdogStatusResponse): string {
  if (inside !== undefined)
    return inside.marker ? 'connected: HA feeds the watchdog, and the node will be reset if HA stops' : 'none'
  if (journal === undefined) return 'not known'
  const active = journal.lrm === 'active' || journal.crm === 'active'
  return active ? 'HA opened the watchdog, according to the journal' : 'none, according to the journal'
}

function describeSystemdUnits({ inside }: NodeWatchdogStatusResponse): string[] {
  return Object.entries(inside?.units ?? {}).map(([name, { enabled, active }]) => `${name}: ${active}, ${enabled}`)
}

export function describeDisarmRequest({
  goal,
  forGood,
  by,
  rearm,
  settled,
  note,
}: NonNullable<NodeWatchdogStatusResponse['request']>): string {
  const rearmText =
    rearm === undefined ? (forGood ? 'permanently' : '') : `will be re-armed ${formatTimeUntil(rearm.inMs)}`
  const progressLabel = settled ? 'done' : 'in progress'
  const parts = [goal, rearmText, `requested by ${by}`, progressLabel].filter((part) => part !== '')
  return `${parts.join(', ')}. ${note}`
}

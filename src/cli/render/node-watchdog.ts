import type { NodeWatchdogStatusAnswer } from '../../api/audit.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { until } from '../text/format.ts'
import { tame } from '../text/paint.ts'
import { findingLines } from './audit.ts'

/** The watchdog of one node in words: who holds it, who feeds it, what is wanted of it, and the risk. */
export function renderNodeWatchdog(status: NodeWatchdogStatusAnswer, canvas: Canvas): string {
  const { paint, columns } = canvas
  const title = `${tame(status.node)} in cluster ${tame(status.cluster)}`
  const lines = [paint('bold', title) + (status.online === false ? paint('red', ' is offline') : '')]
  const add = (name: string, words: string) =>
    lines.push(wrap(`  ${name.padEnd(12)}${tame(words)}`, columns, ' '.repeat(14)))
  add('HA', haWords(status))
  add('device', deviceWords(status))
  add('clients', clientWords(status))
  for (const words of unitWords(status)) add('service', words)
  if (status.inside?.configuredModule !== undefined)
    add('configured', `WATCHDOG_MODULE=${status.inside.configuredModule}`)
  if (status.request !== undefined) add('requested', requestWords(status.request))
  for (const sentence of status.trouble) add('not seen', sentence)
  if (status.findings.length > 0) lines.push('')
  lines.push(...findingLines(status.findings, canvas))
  return lines.join('\n')
}

function haWords({ armed, lrm, journal }: NodeWatchdogStatusAnswer): string {
  const local =
    lrm === undefined
      ? ''
      : `; its LRM is ${lrm.state}${lrm.watchdog === 'unknown' ? '' : `, watchdog ${lrm.watchdog}`}`
  const detail = journal?.crm === 'active' ? '; it was the manager and took the watchdog' : ''
  return `${armed === 'unknown' ? 'unknown whether armed (before pve-ha-manager 5.1.3)' : armed}${local}${detail}`
}

function deviceWords({ inside, journal }: NodeWatchdogStatusAnswer): string {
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
    return `${name} (${facts.filter((each) => each !== undefined).join(', ')})`
  })
  const there = inside.deviceNode ? devices.join(', ') || '/dev/watchdog is there' : 'none'
  if (!inside.root) return `${there}; only root can see who holds it`
  const holders = inside.holders.map(({ command, pid, device }) => `${command} (PID ${pid}) holds ${device}`)
  return `${there}; ${holders.length === 0 ? 'nobody holds it' : holders.join(', ')}`
}

function clientWords({ inside, journal }: NodeWatchdogStatusAnswer): string {
  if (inside !== undefined)
    return inside.marker ? 'connected: HA feeds it, and the node is reset when it stops' : 'none'
  if (journal === undefined) return 'not known'
  const active = journal.lrm === 'active' || journal.crm === 'active'
  return active ? 'HA took the watchdog (from its journal)' : 'none in its journal'
}

function unitWords({ inside }: NodeWatchdogStatusAnswer): string[] {
  return Object.entries(inside?.units ?? {}).map(([name, { enabled, active }]) => `${name}: ${active}, ${enabled}`)
}

function requestWords({
  goal,
  forGood,
  by,
  rearm,
  settled,
  note,
}: NonNullable<NodeWatchdogStatusAnswer['request']>): string {
  const when = rearm === undefined ? (forGood ? 'permanently' : '') : `armed again ${until(rearm.inMs)}`
  const stand = settled ? 'done' : 'in progress'
  const words = [goal, when, `by ${by}`, stand].filter((each) => each !== '')
  return `${words.join(', ')}. ${note}`
}

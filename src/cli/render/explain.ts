import type { HostReport } from '../../api/status.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { count, span, until, withDue } from '../text/format.ts'
import { VERDICT_STYLE } from '../text/paint.ts'
import { table } from '../text/table.ts'
import { operationLines, outletName, outletRemarks, requestLines, watts } from './power.ts'

const RESULTS = {
  life: { text: 'ok', style: 'green' },
  silence: { text: 'no reply', style: 'red' },
  'probe-broken': { text: 'probe broken', style: 'yellow' },
} as const

/** Guards that hold for every host that answers: they say of a healthy one that it is healthy. */
const OF_A_HEALTHY_HOST = new Set(['host-alive', 'peers-see-it', 'evidence-missing'])

/** One host: its verdict and what happens next, then why: evidence, guards, power. */
export function renderExplanation(report: HostReport, canvas: Canvas, allGuards = false): string {
  const { paint, columns } = canvas
  const { host } = report
  const inside = { paint, columns: columns === 0 ? 0 : columns - 2 }
  const line = (text: string) => `  ${wrap(text, inside.columns, '    ')}`
  const isHealthy = host.verdict === 'up' && host.failures === 0
  const holding = report.guards.filter(
    ({ code, holds }) => holds && (allGuards || !isHealthy || !OF_A_HEALTHY_HOST.has(code)),
  )
  const passed = allGuards ? report.guards.filter(({ holds }) => !holds) : []
  const sections: (readonly [string, readonly string[]])[] = [
    [
      'Guards that hold back a power cycle',
      holding.map(({ code, sentence }) => line(`${paint('yellow', code)}: ${sentence}`)),
    ],
    [
      'In progress',
      report.operations.flatMap((operation) => operationLines(operation, inside).map((text) => `  ${text}`)),
    ],
    ['Evidence', evidence(report, inside).map((text) => `  ${text}`)],
    ['Power', power(report).map(line)],
    ['Requests', requestLines(report.requests).map(line)],
    ['Guards that do not hold', passed.map(({ code, sentence }) => line(`${paint('dim', code)}: ${sentence}`))],
  ]
  return [
    heading(report, isHealthy, canvas),
    ...sections
      .filter(([, lines]) => lines.length > 0)
      .map(([title, lines]) => [paint('bold', title), ...lines].join('\n')),
  ].join('\n\n')
}

function heading({ host }: HostReport, isHealthy: boolean, { paint, columns }: Canvas): string {
  const since = host.since === undefined ? '' : ` for ${span(host.since.agoMs)}`
  const verdict = paint(VERDICT_STYLE[host.verdict], host.verdict)
  const next = host.next === undefined ? 'Nothing is known yet.' : withDue(host.next.sentence, host.next.due)
  return [
    wrap(
      `${paint('bold', host.name)} ${since === '' ? 'is' : 'has been'} ${verdict}${since} (${host.address}, cluster ${host.cluster}).`,
      columns,
      '  ',
    ),
    ...(isHealthy && host.next?.due === undefined ? [] : [wrap(`Next: ${next}`, columns, '  ')]),
  ].join('\n')
}

function evidence({ host }: HostReport, canvas: Canvas): string[] {
  const columns = [
    { title: 'PROBE' },
    { title: 'RESULT' },
    { title: 'PROVES', spare: 2 },
    { title: 'CHECKED', right: true, spare: 1 },
    { title: 'DETAIL', prose: true },
  ]
  const rows = host.probes.map(({ name, says, detail, proves, asked }) => [
    name,
    says === undefined ? 'not run yet' : RESULTS[says],
    proves,
    asked === undefined ? '' : `${span(asked.agoMs)} ago`,
    detail ?? '',
  ])
  return [...table(columns, rows, canvas), ...failedRounds(host).map((text) => wrap(text, canvas.columns, '  '))]
}

function failedRounds({ failures, failureThreshold, lastLife }: HostReport['host']): string[] {
  if (failures === 0 && lastLife !== undefined) return []
  const life = lastLife === undefined ? 'no sign of life seen yet' : `last sign of life ${span(lastLife.agoMs)} ago`
  if (failures === 0) return [life]
  return [`${life}; no reply for ${count(failures, 'round')} (down after ${failureThreshold})`]
}

function power({ host }: HostReport): string[] {
  if (host.watchedOnly) return ['No power device: it is only watched.']
  const lines = host.outlets.map((outlet) => {
    const level = (outlet.level ?? 0) === 0 ? '' : `(fallback ${outlet.level})`
    const parts = [outletName(outlet), outlet.state, watts(outlet.watts), level, outletRemarks(outlet)]
    return parts.filter((part) => part !== '').join('  ')
  })
  lines.push(...cycles(host))
  if (host.lockout !== undefined)
    lines.push(`locked out for ${span(host.lockout.since.agoMs)}: ${host.lockout.sentence}`)
  if (host.bootGraceUntil !== undefined) lines.push(`boot grace ends ${until(host.bootGraceUntil.inMs)}`)
  const { suspect, verified, verifying, proven = [] } = host.mapping
  const isProven = verified !== undefined || host.outlets.every((outlet) => proven.includes(outletName(outlet)))
  if (suspect !== undefined) lines.push(`outlet in doubt: ${suspect.sentence}`)
  else if (verifying !== undefined) lines.push('a supervised power cycle is waiting for the host to respond')
  else if (!isProven) lines.push(`not proved to feed ${host.name}: \`outlets verify ${host.name}\` tests it`)
  return lines
}

function cycles({ outage, maxCycles, cyclesInDay }: HostReport['host']): string[] {
  const day = cyclesInDay === 0 ? '' : `, ${cyclesInDay} in 24 hours`
  if (outage !== undefined) {
    const since = `${outage.id}, started ${span(outage.started.agoMs)} ago`
    return [`${outage.cycles} of ${maxCycles} power cycles in this outage (${since})${day}`]
  }
  return cyclesInDay === 0 ? [] : [`power-cycled ${cyclesInDay === 1 ? 'once' : `${cyclesInDay} times`} in 24 hours`]
}

import type { Device, Operation, Outlet } from '../../api/power.ts'
import { durationText, formatTimeUntil } from '../../api/words/format.ts'
import { deviceState, formatWatts, operationTitle, outletName, outletRemarks } from '../../api/words/power.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Paint, type Style, sanitizeLine } from '../text/paint.ts'
import { type Cell, table } from '../text/table.ts'

export function outletsTable(outlets: readonly Outlet[], canvas: Canvas): string[] {
  const columns = [
    { title: 'OUTLET' },
    { title: 'HOST' },
    { title: 'LABEL', spare: 1 },
    { title: 'ALIAS', spare: 3 },
    { title: 'STATE' },
    { title: 'POWER', right: true, spare: 2 },
    { title: 'LIMIT', right: true, spare: 4 },
    { title: 'READ', right: true, spare: 5 },
    { title: 'REMARKS', prose: true },
  ]
  const rows = outlets.map((outlet): Cell[] => [
    outletName(outlet),
    outlet.host ?? '',
    outlet.label ?? '',
    outlet.alias ?? '',
    { text: outlet.state, style: stateStyle(outlet.state) },
    { text: formatWatts(outlet.watts), style: outlet.overLimit ? 'red' : undefined },
    outlet.maxWatts === undefined ? '' : `${outlet.maxWatts} W`,
    outlet.read === undefined ? 'never' : `${durationText(outlet.read.agoMs)} ago`,
    outletRemarks(outlet),
  ])
  return table(columns, rows, canvas)
}

export function stateStyle(state: Outlet['state']): Style {
  return state === 'on' ? 'green' : state === 'off' ? 'red' : 'yellow'
}

/**
 * Renders each power device's reachability, whether its identity matches the recorded one, and the faults of its
 * outlets.
 */
export function deviceLines(devices: readonly Device[], { paint, columns }: Canvas): string[] {
  const width = Math.max(0, ...devices.map(({ name }) => name.length))
  return devices.flatMap((device) => {
    const answers = paint(
      device.reachable === null ? 'yellow' : device.reachable ? 'green' : 'red',
      deviceState(device),
    )
    const identity =
      device.identityOk === false
        ? paint('red', `not the expected device; run \`devices accept ${device.name}\` if it was replaced`)
        : device.pinned === undefined
          ? 'not pinned yet'
          : `${device.pinned.model} ${device.pinned.deviceId.slice(0, 8)}, pinned`
    const faults = (device.faults ?? []).map(({ sentence }) => `    ${paint('yellow', sentence)}`)
    const lines = [`${device.name.padEnd(width)}  ${device.driver}  ${answers}  ${identity}`, ...faults]
    return lines.map((line) => wrap(line, columns, '    '))
  })
}

const STAGES = {
  cycle: ['checking', 'all-off', 'holding', 'all-on'],
  off: ['checking', 'all-off'],
  on: ['all-on'],
} as const
const STAGE_NAMES = { checking: 'checking', 'all-off': 'turning off', holding: 'off', 'all-on': 'turning on' } as const

/** Renders a power operation with its stages, what it is waiting for, and the state of each outlet. */
export function operationLines(operation: Operation, { paint, columns }: Canvas): string[] {
  const lines = [paint('bold', sanitizeLine(operationTitle(operation))), `  ${stageProgressLine(operation, paint)}`]
  if (operation.aborted !== undefined) lines.push(paint('yellow', `  ended early: ${operation.aborted.sentence}`))
  for (const leg of operation.legs) {
    const parts = [
      outletName(leg),
      leg.step,
      formatWatts(leg.watts),
      leg.attempts > 1 ? `try ${leg.attempts}` : '',
      leg.deviceTimer === undefined
        ? ''
        : `the device’s timer will turn it on ${formatTimeUntil(leg.deviceTimer.inMs)} at the latest`,
      leg.lastError === undefined ? '' : paint('red', leg.lastError.sentence),
    ]
    lines.push(`  ${parts.filter((part) => part !== '').join('  ')}`)
  }
  return lines.flatMap((line) => wrap(line, columns, '    ').split('\n'))
}

function stageProgressLine(operation: Operation, paint: Paint): string {
  const names: readonly string[] = STAGES[operation.kind]
  const at = names.indexOf(operation.barrier === 'stuck' ? 'all-on' : operation.barrier)
  return names
    .map((name, index) => {
      const title = STAGE_NAMES[name as keyof typeof STAGE_NAMES]
      if (index < at) return `${paint('green', '✓')} ${title}`
      if (index > at) return paint('dim', `· ${title}`)
      return `${paint('cyan', '▸')} ${paint('bold', title)}${currentStageDetail(operation, paint)}`
    })
    .join('  ')
}

function currentStageDetail(operation: Operation, paint: Paint): string {
  if (operation.barrier === 'stuck') return paint('red', ' failed, retrying')
  const overdue = operation.mustBeOnBy !== undefined && operation.mustBeOnBy.inMs < -1000
  if (overdue) return paint('red', `, ${formatTimeUntil(operation.mustBeOnBy?.inMs ?? 0)}`)
  if (operation.barrier !== 'holding' || operation.holdEnds === undefined || operation.kind === 'off') return ''
  return `, on ${formatTimeUntil(operation.holdEnds.inMs)}`
}

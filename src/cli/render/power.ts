import type { Device, Operation, Outlet, PowerRequest } from '../../api/power.ts'
import { wrap } from '../../core/layout.ts'
import { list } from '../../core/phrase.ts'
import type { Canvas } from '../text/canvas.ts'
import { span, until } from '../text/format.ts'
import { type Paint, type Style, tame } from '../text/paint.ts'
import { type Cell, table } from '../text/table.ts'

export function outletName(outlet: { readonly device: string; readonly outlet: string }): string {
  return outlet.outlet === '' ? outlet.device : `${outlet.device}/${outlet.outlet}`
}

export function watts(value: number | undefined): string {
  return value === undefined ? '' : `${value.toFixed(1)} W`
}

/** What of an outlet is worth a word beside its state. */
export function outletRemarks(outlet: Outlet): string {
  const remarks = [
    outlet.protected ? 'protected' : '',
    outlet.overLimit ? `over its limit of ${outlet.maxWatts} W` : '',
    outlet.offByUs ? 'turned off by the watchdog, will be turned on again' : '',
    outlet.deviceTimer === undefined ? '' : `its own timer turns it on ${until(outlet.deviceTimer.inMs)}`,
    outlet.offOnPurpose === undefined ? '' : `off at the request of ${outlet.offOnPurpose.by}`,
    outlet.offByPersonSince === undefined ? '' : `turned off by hand ${span(outlet.offByPersonSince.agoMs)} ago`,
  ]
  return remarks.filter((remark) => remark !== '').join('; ')
}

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
    { text: watts(outlet.watts), style: outlet.overLimit ? 'red' : undefined },
    outlet.maxWatts === undefined ? '' : `${outlet.maxWatts} W`,
    outlet.read === undefined ? 'never' : `${span(outlet.read.agoMs)} ago`,
    outletRemarks(outlet),
  ])
  return table(columns, rows, canvas)
}

export function stateStyle(state: Outlet['state']): Style {
  return state === 'on' ? 'green' : state === 'off' ? 'red' : 'yellow'
}

/** One line a device: whether it answers, and whether it is the one that was pinned. */
export function deviceLines(devices: readonly Device[], { paint, columns }: Canvas): string[] {
  const width = Math.max(0, ...devices.map(({ name }) => name.length))
  return devices.map((device) => {
    const answers =
      device.reachable === null
        ? paint('yellow', 'not checked yet')
        : device.reachable
          ? paint('green', 'responding')
          : paint('red', `not responding${device.lastError === undefined ? '' : `: ${device.lastError.sentence}`}`)
    const identity =
      device.identityOk === false
        ? paint('red', `not the pinned device; run \`devices accept ${device.name}\` if it was replaced`)
        : device.pinned === undefined
          ? 'not pinned yet'
          : `${device.pinned.model} ${device.pinned.deviceId.slice(0, 8)}, pinned`
    return wrap(`${device.name.padEnd(width)}  ${device.driver}  ${answers}  ${identity}`, columns, '    ')
  })
}

const NOUN = { cycle: 'Power cycle of', off: 'Turning off', on: 'Turning on' } as const
const STAGES = {
  cycle: ['checking', 'all-off', 'holding', 'all-on'],
  off: ['checking', 'all-off'],
  on: ['all-on'],
} as const
const STAGE_NAMES = { checking: 'checking', 'all-off': 'turning off', holding: 'off', 'all-on': 'turning on' } as const

/** A power operation with its stages, what it waits for, and each of its outlets. */
export function operationLines(operation: Operation, { paint, columns }: Canvas): string[] {
  const head = `${NOUN[operation.kind]} ${operation.target.replace(/^outlet:/, '')} by ${operation.purpose} (${operation.id}): ${operation.reason}`
  const lines = [paint('bold', tame(head)), `  ${stages(operation, paint)}`]
  if (operation.aborted !== undefined) lines.push(paint('yellow', `  ended early: ${operation.aborted.sentence}`))
  for (const leg of operation.legs) {
    const parts = [
      outletName(leg),
      leg.step,
      watts(leg.watts),
      leg.attempts > 1 ? `try ${leg.attempts}` : '',
      leg.deviceTimer === undefined ? '' : `its own timer turns it on ${until(leg.deviceTimer.inMs)} at the latest`,
      leg.lastError === undefined ? '' : paint('red', leg.lastError.sentence),
    ]
    lines.push(`  ${parts.filter((part) => part !== '').join('  ')}`)
  }
  return lines.flatMap((line) => wrap(line, columns, '    ').split('\n'))
}

function stages(operation: Operation, paint: Paint): string {
  const names: readonly string[] = STAGES[operation.kind]
  const at = names.indexOf(operation.barrier === 'stuck' ? 'all-on' : operation.barrier)
  return names
    .map((name, index) => {
      const title = STAGE_NAMES[name as keyof typeof STAGE_NAMES]
      if (index < at) return `${paint('green', '✓')} ${title}`
      if (index > at) return paint('dim', `· ${title}`)
      return `${paint('cyan', '▸')} ${paint('bold', title)}${detail(operation, paint)}`
    })
    .join('  ')
}

function detail(operation: Operation, paint: Paint): string {
  if (operation.barrier === 'stuck') return paint('red', ' failed, retrying')
  const overdue = operation.mustBeOnBy !== undefined && operation.mustBeOnBy.inMs < -1000
  if (overdue) return paint('red', `, ${until(operation.mustBeOnBy?.inMs ?? 0)}`)
  if (operation.barrier !== 'holding' || operation.holdEnds === undefined || operation.kind === 'off') return ''
  return `, on ${until(operation.holdEnds.inMs)}`
}

/** What is being waited for, in a few words, for a line that is drawn again and again. */
export function operationBrief(operation: Operation): string {
  if (operation.barrier === 'checking') return 'checking once more before anything is switched'
  if (operation.barrier === 'all-off') return 'turning off'
  if (operation.barrier === 'holding')
    return operation.holdEnds === undefined ? 'off' : `off, on ${until(operation.holdEnds.inMs)}`
  if (operation.barrier === 'stuck') return 'turning on failed, retrying'
  return 'turning on'
}

/** What is asked for, other than by recovery itself: one line for all hosts of which the same is asked. */
export function requestLines(requests: readonly PowerRequest[]): string[] {
  const asked = requests.filter(({ purpose }) => purpose !== 'recovery')
  return [...Map.groupBy(asked, requestWords)].map(([words, those]) => {
    const targets = those.map(({ target }) => (target === '*' ? 'every host' : target.replace(/^outlet:/, '')))
    return `${list(targets)}: ${words}`
  })
}

function requestWords({ goal, purpose, by, ends, reason }: PowerRequest): string {
  const because = reason === '' ? '' : `: ${reason}`
  // Renewed all the while: its end says nothing.
  if (purpose === 'ups') return `${goal === 'hands-off' ? '' : `${goal} `}by the plan for power failures${because}`
  const what = goal === 'hands-off' ? (purpose === 'operator' ? 'paused' : purpose) : goal
  return `${what} by ${by} ${ends === undefined ? 'until further notice' : `for another ${span(ends.inMs)}`}${because}`
}

import { formatList } from '../../core/format.ts'
import type { Device, Operation, Outlet, PowerRequest } from '../power.ts'
import { formatDurationText, formatTimeUntil } from './format.ts'

export function formatOutletName(outlet: { readonly device: string; readonly outlet: string }): string {
  return outlet.outlet === '' ? outlet.device : `${outlet.device}/${outlet.outlet}`
}

export function formatWatts(value: number | undefined): string {
  return value === undefined ? '' : `${value.toFixed(1)} W`
}

/** Returns the state of an outlet, such as `on`, or `was on` if its device is not responding. */
export function formatOutletState({ state, stale }: Pick<Outlet, 'state' | 'stale'>): string {
  return stale && state !== 'unknown' ? `was ${state}` : state
}

/** Returns the notes to display next to the state of an outlet. */
export function formatOutletNotes(outlet: Outlet): string {
  const notes = [
    outlet.protected ? 'protected' : '',
    outlet.overLimit ? `over its limit of ${outlet.maxWatts} W` : '',
    outlet.offByUs ? 'turned off by the watchdog, will be turned on again' : '',
    outlet.deviceTimer === undefined
      ? ''
      : `the device’s timer will turn it on ${formatTimeUntil(outlet.deviceTimer.inMs)}`,
    outlet.offOnPurpose === undefined ? '' : `off at the request of ${outlet.offOnPurpose.by}`,
    outlet.offByPersonSince === undefined
      ? ''
      : `turned off ${describePowerOffCause(outlet)} ${formatDurationText(outlet.offByPersonSince.agoMs)} ago`,
  ]
  return notes.filter((note) => note !== '').join('; ')
}

function describePowerOffCause({ tripped }: Outlet): string {
  return tripped === undefined ? 'externally' : `by the power device (${tripped})`
}

export function describeDeviceState({ reachable, lastError }: Device): string {
  if (reachable === null) return 'not checked yet'
  return reachable ? 'responding' : `not responding${lastError === undefined ? '' : `: ${lastError.sentence}`}`
}

const OPERATION_TITLES = { cycle: 'Power cycle of', off: 'Turning off', on: 'Turning on' } as const

const OPERATION_ORIGIN_TEXTS: Readonly<Record<string, string>> = {
  operator: ' requested by an operator',
  ups: ' for a power failure',
  update: ' for an update',
  recovery: ' for automatic recovery',
}

export function formatOperationTitle(operation: Operation): string {
  const isTest = operation.purpose === 'update' && operation.verifiesMapping
  const origin = isTest ? '' : (OPERATION_ORIGIN_TEXTS[operation.purpose] ?? '')
  return `${OPERATION_TITLES[operation.kind]} ${operation.target.replace(/^outlet:/, '')}${origin}: ${operation.reason}`
}

/** Describes the current step of a power operation in a few words, for a progress line that is redrawn often. */
export function describeOperationStep(operation: Operation): string {
  if (operation.barrier === 'checking') return 'running final checks before cutting power'
  if (operation.barrier === 'all-off') return 'turning off'
  if (operation.barrier === 'holding')
    return operation.holdEnds === undefined ? 'off' : `off, back on ${formatTimeUntil(operation.holdEnds.inMs)}`
  if (operation.barrier === 'stuck') return 'failed to turn on, retrying'
  return 'turning on'
}

/**
 * Describes the given power requests, except those made by automatic recovery. Hosts with the same request share one
 * line.
 */
export function describePowerRequests(requests: readonly PowerRequest[]): string[] {
  const visibleRequests = requests.filter(({ purpose }) => purpose !== 'recovery')
  return [...Map.groupBy(visibleRequests, describePowerRequest)].map(([description, group]) => {
    const targets = group.map(({ target }) => (target === '*' ? 'every host' : target.replace(/^outlet:/, '')))
    return `${formatList(targets)}: ${description}`
  })
}

const PAUSE_LABELS_BY_PURPOSE: Readonly<Record<string, string>> = {
  operator: 'paused',
  maintenance: 'in maintenance',
  update: 'being updated',
}

/**
 * The default reason for an operator request. The web page and the command line send it if the user gives no reason.
 */
export const DEFAULT_REASON = 'by hand'

function describePowerRequest({ goal, purpose, by, ends, reason, runKind = 'update' }: PowerRequest): string {
  const reasonSuffix = reason === '' || reason === DEFAULT_REASON ? '' : `: ${reason}`
  // The expiry time is omitted, because the watchdog keeps renewing these requests during a power failure.
  if (purpose === 'ups')
    return `${goal === 'hands-off' ? 'controlled' : `power ${goal} requested`} by the power failure plan${reasonSuffix}`
  if (runKind !== 'update') return `out of service for ${reason} (requested by ${by})`
  // A power cycle ends long before its request would expire, and has a countdown of its own.
  if (goal === 'cycle') return `power cycle (requested by ${by}${reasonSuffix})`
  const label = goal === 'hands-off' ? (PAUSE_LABELS_BY_PURPOSE[purpose] ?? purpose) : goal
  // The expiry time is omitted, because a rolling update keeps renewing its request until the update finishes.
  if (purpose === 'update') return `${label} (requested by ${by}${reasonSuffix})`
  const duration = ends === undefined ? 'until further notice' : `for another ${formatDurationText(ends.inMs)}`
  return `${label} ${duration} (requested by ${by}${reasonSuffix})`
}

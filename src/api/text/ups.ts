import type { UpsOutage, UpsUnit } from '../ups.ts'
import { formatClockTime, formatLocalTime, formatTimeUntil } from './format.ts'

type UpsUnitReading = Omit<UpsUnit, 'since'>

export const NO_UPS_MESSAGE = 'No UPS is configured. See docs/power-management-setup.md.'

/**
 * Formats the UPS status flags that NUT reports. Returns an empty string if the only flag is `OL` (on line), because
 * the power source is already shown as `mains`.
 */
export function formatUpsFlags({ heard, status }: UpsUnitReading): string {
  if (!heard) return 'no data'
  const flags = status.join(' ')
  return flags === 'OL' ? '' : flags
}

export function formatUpsLoad({ loadPercent, watts }: UpsUnitReading): string {
  const parts = [
    ...(loadPercent === undefined ? [] : [`${Math.round(loadPercent)} %`]),
    ...(watts === undefined ? [] : [`${Math.round(watts)} W`]),
  ]
  return parts.join(', ')
}

export function formatUpsCharge({ chargePercent }: UpsUnitReading): string {
  return chargePercent === undefined ? '' : `${Math.round(chargePercent)} %`
}

export function describePowerOutage({ stage, started, dryRun }: UpsOutage): string {
  const state = stage === 'returning' ? 'mains power is back, hosts are starting' : 'on battery'
  return `Power failure since ${formatLocalTime(started)}: ${state}${dryRun ? ' (dry-run: nothing will be shut down)' : ''}`
}

export function describeStageProgress({
  name,
  begun,
  finished,
  why,
  waits,
  postponedTo,
}: UpsOutage['stages'][number]): string {
  if (postponedTo !== undefined)
    return `${name}: postponed to ${formatClockTime(postponedTo.at)}, ${formatTimeUntil(postponedTo.inMs)}`
  const progress = finished !== undefined ? 'finished' : begun === undefined ? 'not started' : 'in progress'
  return `${name}: ${progress}${why === undefined ? '' : `, ${why}`}${waits === undefined ? '' : ` (${waits})`}`
}

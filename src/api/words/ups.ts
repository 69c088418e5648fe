import type { UpsOutage, UpsUnit } from '../ups.ts'
import { clockTime, formatTimeUntil, localTime } from './format.ts'

type UpsUnitReading = Omit<UpsUnit, 'since'>

export const NO_UPS = 'No UPS is configured. See docs/power-management-setup.md.'

/** Returns the NUT status flags. A lone `OL` is omitted, because the supply is already shown as `mains`. */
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

export function outageSentence({ stage, started, dryRun }: UpsOutage): string {
  const state = stage === 'returning' ? 'mains is back, hosts are starting' : 'on battery'
  return `Power failure since ${localTime(started)}: ${state}${dryRun ? ' (dry-run: nothing is shut down)' : ''}`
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
    return `${name}: postponed to ${clockTime(postponedTo.at)}, ${formatTimeUntil(postponedTo.inMs)}`
  const how = finished !== undefined ? 'finished' : begun === undefined ? 'not started' : 'in progress'
  return `${name}: ${how}${why === undefined ? '' : `, ${why}`}${waits === undefined ? '' : ` (${waits})`}`
}

import type { Host } from '../status.ts'
import { durationText } from './format.ts'

/** Describes the last proof of a host's recovery, such as `verified 12 d 3 h ago by a test (booted in 2 min)`. */
export function describeRecoveryProof({ proved, by, bootMs, readyMs }: NonNullable<Host['recoveryProof']>): string {
  const times = [
    ...(bootMs === undefined ? [] : [`booted in ${durationText(bootMs)}`]),
    ...(readyMs === undefined ? [] : [`ready in ${durationText(readyMs)}`]),
  ]
  const how = by === 'test' ? 'a test' : 'a real recovery'
  return `verified ${durationText(proved.agoMs)} ago by ${how}${times.length === 0 ? '' : ` (${times.join(', ')})`}`
}

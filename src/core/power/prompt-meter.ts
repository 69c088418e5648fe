import type { DeviceRef, TimedOutletReading } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { LiveDeviceState, State } from '../state/types.ts'

// Meters give no timestamp. The draw of a running host varies, so a meter that keeps changing measures often.

/** A meter that measures only every few minutes cannot change in this many polls in a row. */
const PROMPT_CHANGES = 3

/** Counts the polls in a row in which each outlet's draw has changed. A count that has proved the meter prompt stays. */
export function countMeterChanges(
  before: LiveDeviceState,
  readings: Readonly<Record<string, TimedOutletReading>>,
): LiveDeviceState['meterChanges'] {
  let counts = before.meterChanges
  for (const [outlet, { state, watts }] of Object.entries(readings)) {
    const earlier = before.reachable ? before.readings[outlet] : undefined
    const isMeasured = state === 'on' && earlier?.state === 'on' && watts !== undefined && earlier.watts !== undefined
    const count = counts?.[outlet] ?? 0
    const next = isMeasured && watts !== earlier.watts ? count + 1 : 0
    if (count < PROMPT_CHANGES && next !== count) counts = { ...counts, [outlet]: next }
  }
  return counts
}

export function isMeterProvedPrompt({ liveDevices }: State, { device, outlet }: DeviceRef): boolean {
  return liveDevices[device]?.meterChanges?.[outlet] === PROMPT_CHANGES
}

/** Reports whether a host's devices would show its start at the next poll. A BMC that reports "off" needs no meter. */
export function wouldShowStartPromptly(state: State, { levels }: HostPolicy): boolean {
  const { liveDevices } = state
  const isProved = (ref: DeviceRef) => isMeterProvedPrompt(state, ref)
  const isOff = ({ device, outlet }: DeviceRef) =>
    liveDevices[device]?.reachable === true && liveDevices[device].readings[outlet]?.state === 'off'
  return levels[0]?.every(isProved) === true || levels.some((outlets) => outlets.every(isOff))
}

import type { DeviceRef, TimedOutletReading } from '../state/features/power.ts'
import type { LiveDeviceState, MeterPoll, State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'

/** This covers a slow reboot, and some minutes on either side of it. */
const LOG_MS = 25 * MINUTE_MS
/** A device that is polled more often than this has a shorter log than it has polls. */
const MIN_POLL_GAP_MS = 5_000

export type Sample = { readonly at: Instant; readonly watts: number }

/** Adds a poll to the log of a device, and drops the old ones. A device without meters has no log. */
export function logMeters(
  { meterLog }: LiveDeviceState,
  readings: Readonly<Record<string, TimedOutletReading>>,
): LiveDeviceState['meterLog'] {
  const watts: Record<string, number> = {}
  let at: Instant | undefined
  for (const [outlet, reading] of Object.entries(readings)) {
    if (reading.state !== 'on' || reading.watts === undefined) continue
    watts[outlet] = reading.watts
    at = reading.at
  }
  const last = meterLog?.at(-1)
  if (at === undefined || (last !== undefined && elapsedMs(last.at, at) < MIN_POLL_GAP_MS)) return meterLog
  const poll: MeterPoll = { at, watts }
  return [...(meterLog ?? []).filter((each) => elapsedMs(each.at, poll.at) <= LOG_MS), poll]
}

/** Returns an outlet's draw at each poll since `from`, or undefined if it was off or unread at any time since. */
export function listSamples(state: State, { device, outlet }: DeviceRef, from: Instant): Sample[] | undefined {
  const maxGapMs = 1.5 * state.policy.deviceCheckMs + MIN_POLL_GAP_MS
  const samples: Sample[] = []
  for (const { at, watts: all } of state.liveDevices[device]?.meterLog ?? []) {
    if (elapsedMs(from, at) < 0) continue
    const watts = all[outlet]
    if (watts === undefined || elapsedMs(samples.at(-1)?.at ?? from, at) > maxGapMs) return undefined
    samples.push({ at, watts })
  }
  return samples
}

import type { Draft } from '../state/draft.ts'
import type { DeviceRef, OutletFault, OutletFaultKind, TimedOutletReading } from '../state/features/power.ts'
import { outletKey } from '../state/features/power.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { LiveDeviceState, OutletRecord } from '../state/types.ts'

const FAULT_MESSAGES: Readonly<Record<OutletFaultKind, readonly [effect: string, remedy: string]>> = {
  unreadable: ['cannot be used for power cycles', 'Use a device or a driver that reports the state of its outlets.'],
  locked: ['cannot be switched', 'Unlock it in the device settings.'],
  tripped: ['has tripped the device’s protection', 'Check the device and its load before you turn the outlet on.'],
  'auto-off': ['turns itself off after it is turned on', 'Disable the auto-off timer in the device settings.'],
  'stays-off': [
    'may stay off after its device loses power',
    'Set the outlet’s power-on behaviour to on, or to its last state, in the device settings.',
  ],
  'ignores-commands': ['has no working auto-on timer', 'Test it with `proxmox-watchdog outlets verify HOST`.'],
}

/**
 * Returns the faults that the driver reports in an outlet reading. Adds an `outlet-unreadable` fault if the outlet's
 * state is `unknown`.
 */
export function listOutletFaults(
  ref: DeviceRef,
  host: string,
  reading: Pick<TimedOutletReading, 'state' | 'faults'>,
): OutletFault[] {
  const unreadable =
    reading.state === 'unknown'
      ? [{ kind: 'unreadable', cause: 'the device does not report whether the outlet is on or off' } as const]
      : []
  return [...unreadable, ...(reading.faults ?? [])].map(({ kind, cause }) => {
    const [effect, remedy] = FAULT_MESSAGES[kind]
    return { code: `outlet-${kind}`, sentence: `Outlet ${outletKey(ref)} of ${host} ${effect}: ${cause}.`, remedy }
  })
}

/**
 * Returns the faults in a device's latest readings, by outlet, and emits an event for each new fault. Outlets that
 * power no host are ignored.
 */
export function observeFaults(
  draft: Draft,
  before: LiveDeviceState,
  readings: LiveDeviceState['readings'],
): LiveDeviceState['faults'] {
  let found: Record<string, readonly OutletFault[]> | undefined
  for (const outlet in readings) {
    const reading = readings[outlet] as TimedOutletReading
    if (reading.state !== 'unknown' && reading.faults === undefined) continue
    const ref = { device: before.device, outlet }
    const host = getPolicyIndex(draft.state.policy).hostsOnOutlet(outletKey(ref))[0]?.name
    if (host === undefined) continue
    // A smart-home hub or a BMC may briefly report an unknown state after a command. Treat it as a fault only if the
    // previous reading was unknown too.
    const wasUnknown = before.readings[outlet]?.state === 'unknown'
    const faults = listOutletFaults(ref, host, reading).filter(({ code }) => wasUnknown || code !== 'outlet-unreadable')
    if (faults.length === 0) continue
    found ??= {}
    found[outlet] = faults
    for (const { code, sentence, remedy } of faults) {
      if (before.faults?.[outlet]?.some((previousFault) => previousFault.code === code) === true) continue
      draft.report('outlet-fault', `${sentence} ${remedy}`, { ...ref, host })
    }
  }
  return found
}

/** Returns the reason why the device's protection turned the outlet off, or undefined if the reading shows no trip. */
export function getTripCause(reading: TimedOutletReading | undefined): string | undefined {
  return reading?.faults?.find(({ kind }) => kind === 'tripped')?.cause
}

/** Completes "The outlet was turned off". A restart of the device looks the same as a press of its button. */
export function describeTurnOffCause(record: Pick<OutletRecord, 'tripped'> | undefined): string {
  return record?.tripped === undefined
    ? 'without a command from the watchdog'
    : `by the device’s protection (${record.tripped})`
}

import type { Judgement } from '../../alert-catalog/own-types.ts'
import type { ConditionName } from '../../alert-catalog/table.ts'
import { turnedOffBy } from '../../power/outlet-faults.ts'
import { hostsOn, outletOf } from '../../power/outlets.ts'
import type { OutletFault } from '../../state/features/power.ts'
import type { DeviceNow } from '../../state/types.ts'
import type { Condition, Sight } from './condition.ts'

type OfDevices = Extract<
  ConditionName,
  | 'PowerDeviceUnreachable'
  | 'PowerDeviceCredentialsRefused'
  | 'PowerDeviceProtocolUnsupported'
  | 'PowerDeviceIdentityMismatch'
  | 'OutletCannotRecover'
  | 'OutletTripped'
  | 'OutletStaysOff'
  | 'KasaOutletHighPower'
>

const byDevices: Condition['isTouched'] = (before, after) => before.devicesNow !== after.devicesNow

const protection = ofFaults(['outlet-tripped'], 'has tripped', 'is no longer tripped')

export const deviceConditions: Record<OfDevices, Condition> = {
  PowerDeviceUnreachable: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable !== false) return now.reachable === true ? 'over' : 'unsure'
      // The device responds but rejects the request, which has its own alert.
      if (now.lastError?.code === REFUSED || now.lastError?.code === UNSUPPORTED) return 'over'
      return now.troubleTold ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} is not responding`,
    why: (sight, device) => `${lastError(sight, device)} Its hosts cannot be power-cycled until this is fixed.`,
    end(sight, device) {
      const now = sight.state.devicesNow[device]
      if (now?.reachable === true) return `${device} answers again.`
      return now?.lastError?.code === UNSUPPORTED
        ? `${device} answers, but with an unsupported protocol.`
        : `${device} answers, but refuses the watchdog’s credentials.`
    },
  },
  PowerDeviceCredentialsRefused: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable !== false) return now.reachable === true ? 'over' : 'unsure'
      // If the device does not respond at all, it is unknown whether the credentials are valid.
      return now.lastError?.code === REFUSED ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} refuses the watchdog’s credentials`,
    why: (sight, device) => `${lastError(sight, device)} Its hosts cannot be power-cycled until this is fixed.`,
    end: (_sight, device) => `${device} accepts the watchdog’s credentials again.`,
  },
  PowerDeviceProtocolUnsupported: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable === true || now.lastError?.code === REFUSED) return 'over'
      // Do not fire on the first failure, because a device that is starting up may send invalid responses.
      return now.troubleTold && now.lastError?.code === UNSUPPORTED ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} uses an unsupported protocol`,
    why: (sight, device) => `${lastError(sight, device)} Its hosts cannot be power-cycled until this is fixed.`,
    end: (_sight, device) => `${device} uses a supported protocol again.`,
  },
  PowerDeviceIdentityMismatch: {
    isTouched: byDevices,
    judge: ofDevice(({ identityOk }) => (identityOk === undefined ? 'unsure' : identityOk ? 'over' : 'holds')),
    summary: (_sight, device) => `${device} is not the power device that was pinned`,
    why: (sight, device) =>
      `It does not identify itself as ${sight.state.pins[device]?.deviceId ?? 'the pinned one'}: nothing is switched on it. If it was replaced, run proxmox-watchdog devices accept ${device}.`,
    end: (_sight, device) => `${device} is the pinned device.`,
  },
  OutletCannotRecover: ofFaults(
    ['outlet-unreadable', 'outlet-locked', 'outlet-auto-off'],
    'cannot recover its host',
    'can recover its host again',
  ),
  OutletStaysOff: ofFaults(['outlet-stays-off'], 'may stay off after a power loss', 'comes back on after a power loss'),
  OutletTripped: {
    ...protection,
    isTouched: (before, after) => before.devicesNow !== after.devicesNow || before.outlets !== after.outlets,
    // The alert keeps firing while the outlet is off, even if the device has cooled down.
    judge: (sight, key, record) => (isOffByTrip(sight, key) ? 'holds' : protection.judge(sight, key, record)),
    why: (sight, key, record) =>
      protection.why(sight, key, record) ||
      `Outlet ${key} was turned off ${turnedOffBy(sight.state.outlets[key])}. Check the device and its load before you turn it on.`,
  },
  KasaOutletHighPower: {
    isTouched: byDevices,
    judge(sight, subject) {
      const { device, outlet } = partsOf(subject)
      const maxWatts = sight.device(device)?.outlets.find((each) => each.outlet === outlet)?.maxWatts
      if (maxWatts === undefined) return 'ended'
      const now = sight.state.devicesNow[device]
      if (now?.highPower[outlet] !== undefined) return 'holds'
      const watts = now?.readings[outlet]?.watts
      return watts === undefined || watts > maxWatts ? 'unsure' : 'over'
    },
    summary: (_sight, subject) => `Outlet ${subject} draws more than its limit`,
    why(sight, subject) {
      const { device, outlet } = partsOf(subject)
      const maxWatts = sight.device(device)?.outlets.find((each) => each.outlet === outlet)?.maxWatts
      const watts = sight.state.devicesNow[device]?.readings[outlet]?.watts ?? 0
      return `It draws ${Math.round(watts)} W, its limit is ${maxWatts ?? 0} W.`
    },
    end: (_sight, subject) => `Outlet ${subject} is within its limit again.`,
  },
}

const UNSUPPORTED = 'protocol-unsupported'
const REFUSED = 'credentials-refused'

function ofDevice(judge: (now: DeviceNow) => Judgement) {
  return (sight: Sight, device: string): Judgement => {
    if (sight.device(device) === undefined) return 'ended'
    const now = sight.state.devicesNow[device]
    return now === undefined ? 'unsure' : judge(now)
  }
}

/** Builds a condition that is true while the last check of an outlet found one of these faults. */
function ofFaults(codes: readonly OutletFault['code'][], summary: string, end: string): Condition {
  const faultsOf = ({ state }: Sight, key: string) => {
    const { device, outlet } = partsOf(key)
    return (state.devicesNow[device]?.faults?.[outlet] ?? []).filter(({ code }) => codes.includes(code))
  }
  return {
    isTouched: byDevices,
    judge(sight, key) {
      const ref = partsOf(key)
      if (hostsOn(sight.state, ref).length === 0) return 'ended'
      if (faultsOf(sight, key).length > 0) return 'holds'
      // After a restart, the first reading of an unreadable outlet is not a fault yet.
      const state = sight.state.devicesNow[ref.device]?.readings[ref.outlet]?.state ?? 'unknown'
      return state === 'unknown' ? 'unsure' : 'over'
    },
    summary: (_sight, key) => `Outlet ${key} ${summary}`,
    why: (sight, key) =>
      faultsOf(sight, key)
        .map(({ sentence, remedy }) => `${sentence} ${remedy}`)
        .join(' '),
    end: (_sight, key) => `Outlet ${key} ${end}.`,
  }
}

function isOffByTrip({ state }: Sight, key: string): boolean {
  const record = state.outlets[key]
  if (record?.tripped === undefined || record.personOffSince === undefined) return false
  return hostsOn(state, partsOf(key)).length > 0 || outletOf(state, partsOf(key)) !== undefined
}

function lastError({ state }: Sight, device: string): string {
  const sentence = state.devicesNow[device]?.lastError?.sentence ?? `${device} cannot be used`
  return sentence.endsWith('.') ? sentence : `${sentence}.`
}

/** Splits `DEVICE/OUTLET` at the first slash. Device names cannot contain a slash. */
export function partsOf(key: string): { readonly device: string; readonly outlet: string } {
  const [device = '', ...outlet] = key.split('/')
  return { device, outlet: outlet.join('/') }
}

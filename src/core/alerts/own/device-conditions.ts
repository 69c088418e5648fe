import type { DeviceNow } from '../../state/types.ts'
import type { Condition, Sight } from './condition.ts'
import type { ConditionName } from './table.ts'
import type { Judgement } from './types.ts'

type OfDevices = Extract<
  ConditionName,
  | 'PowerDeviceUnreachable'
  | 'PowerDeviceCredentialsRefused'
  | 'PowerDeviceProtocolUnsupported'
  | 'PowerDeviceIdentityMismatch'
  | 'KasaOutletHighPower'
>

const byDevices: Condition['isTouched'] = (before, after) => before.devicesNow !== after.devicesNow

export const deviceConditions: Record<OfDevices, Condition> = {
  PowerDeviceUnreachable: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable !== false) return now.reachable === true ? 'over' : 'unsure'
      // It answers, if only to refuse us: that has its own alert.
      if (now.lastError?.code === REFUSED || now.lastError?.code === UNSUPPORTED) return 'over'
      return now.troubleTold ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} is not responding`,
    why: (sight, device) => `${lastError(sight, device)} None of its hosts can be recovered meanwhile.`,
    end(sight, device) {
      const now = sight.state.devicesNow[device]
      if (now?.reachable === true) return `${device} answers again.`
      return now?.lastError?.code === UNSUPPORTED
        ? `${device} answers, but in no supported protocol.`
        : `${device} answers, but refuses the watchdog’s credentials.`
    },
  },
  PowerDeviceCredentialsRefused: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable !== false) return now.reachable === true ? 'over' : 'unsure'
      // One that does not answer at all says nothing about credentials.
      return now.lastError?.code === REFUSED ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} refuses the watchdog’s credentials`,
    why: (sight, device) => `${lastError(sight, device)} None of its hosts can be recovered meanwhile.`,
    end: (_sight, device) => `${device} accepts the watchdog’s credentials again.`,
  },
  PowerDeviceProtocolUnsupported: {
    isTouched: byDevices,
    judge: ofDevice((now) => {
      if (now.reachable === true || now.lastError?.code === REFUSED) return 'over'
      // Not at the first failure: a device that is starting may answer anything.
      return now.troubleTold && now.lastError?.code === UNSUPPORTED ? 'holds' : 'unsure'
    }),
    summary: (_sight, device) => `The power device ${device} speaks no supported protocol`,
    why: (sight, device) => `${lastError(sight, device)} None of its hosts can be recovered meanwhile.`,
    end: (_sight, device) => `${device} speaks a supported protocol again.`,
  },
  PowerDeviceIdentityMismatch: {
    isTouched: byDevices,
    judge: ofDevice(({ identityOk }) => (identityOk === undefined ? 'unsure' : identityOk ? 'over' : 'holds')),
    summary: (_sight, device) => `${device} is not the power device that was pinned`,
    why: (sight, device) =>
      `It does not identify itself as ${sight.state.pins[device]?.deviceId ?? 'the pinned one'}: nothing is switched on it. If it was replaced: proxmox-watchdog devices accept ${device}.`,
    end: (_sight, device) => `${device} is the pinned device.`,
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

function lastError({ state }: Sight, device: string): string {
  const sentence = state.devicesNow[device]?.lastError?.sentence ?? `${device} cannot be used`
  return sentence.endsWith('.') ? sentence : `${sentence}.`
}

/** A device's name holds no slash. */
export function partsOf(key: string): { readonly device: string; readonly outlet: string } {
  const [device = '', ...outlet] = key.split('/')
  return { device, outlet: outlet.join('/') }
}

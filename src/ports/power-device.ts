import type { z } from 'zod'
import type { ReportedFault } from '../core/state/features/power.ts'
import type { SettingsSchema } from './settings.ts'

export { OFF_LEAVES_WITHIN_MS, type ReportedFault } from '../core/state/features/power.ts'

/** Why a device call failed. Stable: also a metric label. */
export const DEVICE_ERROR_CODES = [
  'unreachable',
  'timeout',
  'credentials-refused',
  'protocol-unsupported',
  'identity-mismatch',
  'malformed-answer',
  'no-such-outlet',
  'not-supported',
  'refused',
  'agent-failed',
  'aborted',
] as const
export type DeviceErrorCode = (typeof DEVICE_ERROR_CODES)[number]

/** `sentence` is for people and never holds a secret. */
export type DeviceError = {
  readonly code: DeviceErrorCode
  readonly sentence: string
  /** Whether a command may have reached the device all the same (a timeout after sending), or still may. */
  readonly mayHaveLanded: boolean
}

export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: DeviceError }

export function deviceFailure(error: DeviceError): Outcome<never> {
  return { ok: false, error }
}

export type OutletReading = {
  readonly outlet: string
  readonly state: 'on' | 'off' | 'unknown'
  /** Watts drawn; missing where there is no meter. */
  readonly watts?: number
  readonly alias?: string
  /** What the device's status and settings say against this outlet. Missing if there is nothing. */
  readonly faults?: readonly ReportedFault[]
}

/** Builds `faults` from the cause of each kind. Kinds whose cause is false or undefined are left out. */
export function reportedFaults(
  causes: Partial<Record<ReportedFault['kind'], string | false>>,
): readonly ReportedFault[] | undefined {
  const faults = Object.entries(causes).flatMap(([kind, cause]) => (cause ? [{ kind, cause } as ReportedFault] : []))
  return faults.length === 0 ? undefined : faults
}

export type DeviceIdentity = {
  /** What the device says of itself and cannot easily share with another: pinned on first use. */
  readonly deviceId: string
  readonly model: string
  readonly firmware?: string
  /** How it was spoken to, such as `klap-v2`. */
  readonly transport?: string
  readonly outlets: readonly OutletReading[]
}

/**
 * A power device. Calls are queued by the caller, one at a time a device. Every call ends within the driver's own
 * timeout or when `signal` aborts; expected failures are values. An acknowledgement is not success: `turnOff` and
 * `turnOn` read back and answer what they read.
 */
export interface PowerDevice {
  readonly name: string
  readonly driver: string
  /** What `readAll` leaves out is not there. Missing where a device may have outlets that it does not list. */
  readonly listsAll?: boolean
  /** Leaves the device ready for an order: what has to be set up before one can leave, such as a session, stands then. */
  identify(signal: AbortSignal): Promise<Outcome<DeviceIdentity>>
  /** All outlets; with `watts` where the device has a meter. */
  readAll(signal: AbortSignal): Promise<Outcome<readonly OutletReading[]>>
  read(outlet: string, signal: AbortSignal): Promise<Outcome<OutletReading>>
  /**
   * Nothing leaves for the device later than `withinMs` (`OFF_LEAVES_WITHIN_MS` where it is not given) after the call;
   * then it fails, with `mayHaveLanded` saying whether anything had left. When `signal` aborts, what can be taken back is.
   * `onAfterSeconds` repeats what `arm` was given, for devices whose timer can only be set along with the OFF.
   */
  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs?: number,
    onAfterSeconds?: number,
  ): Promise<Outcome<OutletReading>>
  turnOn(outlet: string, signal: AbortSignal): Promise<Outcome<OutletReading>>
  /** Arms a timer inside the device that turns the outlet on after `seconds`. Missing or `not-supported` where it cannot. */
  arm?(outlet: string, seconds: number, signal: AbortSignal): Promise<Outcome<void>>
  disarm?(outlet: string, signal: AbortSignal): Promise<Outcome<void>>
  close(): Promise<void>
}

/** `required`: a strip. `none`: one switch, such as a BMC. `names`: the only outlets that there are. */
export type Addressing = {
  readonly outlet: 'required' | 'none' | 'optional'
  readonly names?: readonly string[]
  /** The address of the machine through which the device is reached, if any. */
  readonly hub?: string
}

/** How a secret travels unencrypted: the address that it goes `to`, a phrase such as `over plain HTTP`, and what to do. */
export type SecretInClear = { readonly to: string; readonly how: string; readonly remedy: string }

/** Declares a kind of power device. */
export interface PowerDriver<Settings = unknown> {
  readonly driver: string
  /** Without `name`, `driver` and `outlets`, which belong to every device. */
  readonly schema: SettingsSchema<Settings>
  /** Whether a host must name an outlet of the device. `written` is not validated yet. */
  addressing(written: Readonly<Record<string, unknown>>): Addressing
  /** What the driver talks to (an address, a program): changing it retargets every host on the device. */
  endpoint(settings: Settings): string
  /** Undefined if these settings send no secret unencrypted. Missing if the driver never does. */
  secretInClear?(settings: Settings): SecretInClear | undefined
  /** The longest that one OFF or ON can take, retries included: ambiguity settles after this, milliseconds. */
  slowestCommandMs(settings: Settings): number
  /** Imports the implementation. Nothing is sent yet, and no secret is revealed. */
  create(name: string, settings: Settings): Promise<PowerDevice>
  /** Imports what `init` and `discover` need. Missing where a device is configured by hand. */
  setup?(): Promise<DeviceSetup<Settings>>
}

/** What the command line says about a device that is not configured yet. */
export type SetupTarget = {
  /** As it was typed. */
  readonly address: string
  readonly port?: number
  readonly username?: string
  /** Refers to the password or token; missing where none was given. */
  readonly secret?: { readonly env: string }
  /** From `--set`. They are added to the driver's section, and replace its keys of the same name. */
  readonly overrides: Readonly<Record<string, unknown>>
}

/** One key of a device's section. Without a value it is left out, or shown as a comment if it has an `example` (YAML). */
export type SectionKey = {
  readonly key: string
  readonly value: unknown
  readonly example?: string
  readonly comment?: string
}

/** `section` holds the keys that select it. */
export type HubSwitch = OutletReading & { readonly section?: readonly SectionKey[] }

export type Inspected = Omit<DeviceIdentity, 'outlets'> & { readonly outlets: readonly HubSwitch[] }

/** One IPv4 network of this machine. */
export type SearchedNetwork = {
  readonly bindAddress: string
  readonly broadcastAddress: string
  /** Where mDNS questions go. */
  readonly mdns: { readonly address: string; readonly port: number }
  /** Where SSDP searches go; none is made without it. */
  readonly ssdp?: { readonly address: string; readonly port: number }
  readonly waitMs: number
}

export type FoundDevice = {
  readonly address: string
  readonly model: string
  readonly port?: number
  readonly alias?: string
  readonly deviceId?: string
  readonly protocol?: string
  /** Why it cannot serve as a power device. */
  readonly unusable?: string
}

/** What `init` and `discover` need of a driver. The daemon never loads it. */
export interface DeviceSetup<Settings = unknown> {
  /** The device's name in a new configuration, such as `strip` or `bmc`. */
  readonly name: string
  readonly login: {
    /** The environment variable that holds the secret. */
    readonly variable: string
    readonly secret: 'password' | 'token'
    /** Whether the secret is always needed, only along with a user name, or once the device asks for it. */
    readonly needed: 'always' | 'with-username' | 'on-demand'
    readonly usernameVariable?: string
    /** Shown when the device asks for a login and none was given. */
    readonly hint: string
  }
  /** One sentence on how outlets are numbered or named. */
  readonly numbering?: string
  /** What is printed on the device beside an outlet. */
  label?(outlet: string): string
  /** The keys of its section. They are validated by the driver's schema, and the device is read with exactly these. */
  section(target: SetupTarget): Promise<Outcome<readonly SectionKey[]>>
  /** Lists what the device offers, where that is more than `identify` reports. */
  inspect?(settings: Settings): Promise<Outcome<Inspected>>
  /** For a hub, each of whose switches is a power device of its own: the keys that `inspect` needs to list them. */
  readonly hubSchema?: z.ZodType
  /** Missing where such devices do not announce themselves. */
  search?(network: SearchedNetwork): Promise<Outcome<readonly FoundDevice[]>>
}

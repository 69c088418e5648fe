import type { z } from 'zod'
import type { ReportedFault } from '../core/state/features/power.ts'
import type { SettingsSchema } from './settings.ts'

export { OFF_SEND_DEADLINE_MS, type ReportedFault } from '../core/state/features/power.ts'

/** Stable error codes for failed device calls. They are also used as metric label values. */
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

/** An error from a power device. Its `sentence` is shown to users and never contains a secret. */
export type DeviceError = {
  readonly code: DeviceErrorCode
  readonly sentence: string
  /**
   * True if the command may have reached the device despite the error, or may still reach it, as with a timeout after
   * sending.
   */
  readonly mayHaveTakenEffect: boolean
}

export type DeviceOutcome<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: DeviceError }

export function deviceFailure(error: DeviceError): DeviceOutcome<never> {
  return { ok: false, error }
}

export type OutletReading = {
  readonly outlet: string
  readonly state: 'on' | 'off' | 'unknown'
  /** The power draw in watts. Undefined if the outlet has no meter. */
  readonly watts?: number
  readonly alias?: string
  /**
   * The problems with this outlet that were detected from the device's status and settings. Undefined if there are
   * none.
   */
  readonly faults?: readonly ReportedFault[]
}

/**
 * Builds the list of faults from a map of fault kinds to causes. Entries whose cause is false or undefined are left
 * out.
 */
export function buildReportedFaults(
  causes: Partial<Record<ReportedFault['kind'], string | false>>,
): readonly ReportedFault[] | undefined {
  const faults = Object.entries(causes).flatMap(([kind, cause]) => (cause ? [{ kind, cause } as ReportedFault] : []))
  return faults.length === 0 ? undefined : faults
}

export type DeviceIdentity = {
  /**
   * The unique ID that the device reports. The watchdog records the ID on first contact, so that it can detect if a
   * different device later responds at the same address.
   */
  readonly deviceId: string
  readonly model: string
  readonly firmware?: string
  /** The protocol that was used, such as `klap-v2`. */
  readonly transport?: string
  readonly outlets: readonly OutletReading[]
}

/**
 * A client for a device that switches power, such as a power strip or a BMC. The caller serializes the calls to each
 * device. Every call returns within the driver's timeout or when `signal` aborts, and expected failures are returned as
 * values. A device's acknowledgement does not prove success, so `turnOff` and `turnOn` read the outlet's state back and
 * return it.
 */
export interface PowerDevice {
  readonly name: string
  readonly driver: string
  /**
   * True if `readAll` lists every outlet that exists. Undefined if the device may have outlets that it does not list.
   */
  readonly listsAllOutlets?: boolean
  /** Identifies the device and completes any setup that a command needs, such as opening a session. */
  identify(signal: AbortSignal): Promise<DeviceOutcome<DeviceIdentity>>
  /** Reads all outlets, including `watts` if the device has a meter. */
  readAll(signal: AbortSignal): Promise<DeviceOutcome<readonly OutletReading[]>>
  read(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>>
  /**
   * Switches an outlet off. The driver must send its requests within `withinMs` (default `OFF_SEND_DEADLINE_MS`) of the
   * call. Once that deadline has passed, the call fails, and `mayHaveTakenEffect` says whether anything was sent. If
   * `signal` aborts, the driver cancels whatever it still can. `onAfterSeconds` repeats the value passed to `arm`, for
   * devices whose timer can only be set together with the power-off.
   */
  turnOff(
    outlet: string,
    signal: AbortSignal,
    withinMs?: number,
    onAfterSeconds?: number,
  ): Promise<DeviceOutcome<OutletReading>>
  turnOn(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<OutletReading>>
  /**
   * Arms a timer in the device that turns the outlet on after `seconds`. If the device has no timer, the method is
   * undefined or fails with `not-supported`.
   */
  arm?(outlet: string, seconds: number, signal: AbortSignal): Promise<DeviceOutcome<void>>
  disarm?(outlet: string, signal: AbortSignal): Promise<DeviceOutcome<void>>
  close(): Promise<void>
}

/**
 * Describes how a device's outlets are addressed. `required` means that an outlet must be named, as on a power strip,
 * and `none` means that the device is a single switch, such as a BMC. If `names` is set, it lists all valid outlets.
 */
export type OutletAddressing = {
  readonly outlet: 'required' | 'none' | 'optional'
  readonly names?: readonly string[]
  /** The address of the machine through which the device is reached, if any. */
  readonly hub?: string
}

/**
 * Describes a secret that is sent unencrypted: its destination (`to`), a phrase such as `over plain HTTP` (`how`), and
 * the remedy.
 */
export type UnencryptedSecret = { readonly to: string; readonly how: string; readonly remedy: string }

/** A driver for one type of power device. */
export interface PowerDriver<Settings = unknown> {
  readonly driver: string
  /** The driver's settings, excluding `name`, `driver` and `outlets`, which are common to all devices. */
  readonly schema: SettingsSchema<Settings>
  /**
   * Returns how the device's outlets are addressed, including whether a host's configuration must name an outlet.
   * `rawSettings` has not been validated yet.
   */
  getAddressing(rawSettings: Readonly<Record<string, unknown>>): OutletAddressing
  /**
   * Returns the address or program that the driver talks to. Changing it affects every host that is connected to the
   * device.
   */
  endpoint(settings: Settings): string
  /**
   * Describes the secret that these settings would send unencrypted, or returns undefined if there is none. Drivers
   * that never send a secret unencrypted omit this method.
   */
  secretInClear?(settings: Settings): UnencryptedSecret | undefined
  /**
   * Returns the maximum duration of one power-off or power-on in milliseconds, including retries. After this time, a
   * command with an unknown outcome can no longer take effect.
   */
  slowestCommandMs(settings: Settings): number
  /** Loads the implementation and creates the device, without sending anything or reading any secret. */
  create(name: string, settings: Settings): Promise<PowerDevice>
  /**
   * Loads the code that the `init` and `discover` commands need. Undefined for devices that must be configured by hand.
   */
  setup?(): Promise<DeviceSetup<Settings>>
}

/** The command line options that describe a device that is not configured yet. */
export type SetupTarget = {
  /** The address as the user typed it. */
  readonly address: string
  readonly port?: number
  readonly username?: string
  /** A reference to the password or token. Undefined if none was given. */
  readonly secret?: { readonly env: string }
  /**
   * The values from `--set`. They are added to the device's configuration section and replace keys of the same name.
   */
  readonly overrides: Readonly<Record<string, unknown>>
}

/**
 * One key in a device's configuration section. A key without a value is omitted, or written as a comment if it has a
 * YAML `example`.
 */
export type ConfigSectionKey = {
  readonly key: string
  readonly value: unknown
  readonly example?: string
  readonly comment?: string
}

/** One switch that is reached through a smart home hub. `section` holds the configuration keys that select it. */
export type HubSwitch = OutletReading & { readonly section?: readonly ConfigSectionKey[] }

export type InspectedDevice = Omit<DeviceIdentity, 'outlets'> & { readonly outlets: readonly HubSwitch[] }

/** One IPv4 network of this machine. */
export type DiscoveryNetwork = {
  readonly bindAddress: string
  readonly broadcastAddress: string
  /** The destination of mDNS queries. */
  readonly mdns: { readonly address: string; readonly port: number }
  /** The destination of SSDP searches. If it is undefined, no SSDP search is sent. */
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
  /** The reason why the device cannot serve as a power device. */
  readonly unusable?: string
}

/** The part of a driver that the `init` and `discover` commands use. The daemon never loads it. */
export interface DeviceSetup<Settings = unknown> {
  /** The device's name in a new configuration, such as `strip` or `bmc`. */
  readonly name: string
  readonly login: {
    /** The environment variable that holds the secret. */
    readonly secretVariable: string
    readonly secretKind: 'password' | 'token'
    /**
     * When the secret is needed: always, only together with a user name, or only if the device requires authentication.
     */
    readonly requirement: 'always' | 'with-username' | 'on-demand'
    readonly usernameVariable?: string
    /** The hint that is shown when the device requires authentication and no credentials were given. */
    readonly hint: string
  }
  /** A one-sentence hint that explains how the device's outlets are numbered or named. */
  readonly outletNumberingHint?: string
  /** Returns the label that is printed next to an outlet on the device. */
  label?(outlet: string): string
  /**
   * Builds the device's configuration section. The caller applies the `--set` overrides, validates the result and uses
   * those same settings to query the device.
   */
  buildConfigSection(target: SetupTarget): Promise<DeviceOutcome<readonly ConfigSectionKey[]>>
  /**
   * Identifies the device and lists its outlets. Defined by drivers that can report more than `PowerDevice.identify`
   * does.
   */
  inspect?(settings: Settings): Promise<DeviceOutcome<InspectedDevice>>
  /**
   * The schema of the settings that `inspect` needs to list the switches of a smart home hub. Each switch is configured
   * as a separate power device.
   */
  readonly hubSchema?: z.ZodType
  /** Searches a network for devices. Undefined if this type of device does not announce itself on the network. */
  search?(network: DiscoveryNetwork): Promise<DeviceOutcome<readonly FoundDevice[]>>
}

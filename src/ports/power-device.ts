import type { z } from 'zod'
import type { OutletTimer, ReportedFault } from '../core/state/features/power.ts'
import type { ServerSetting, SettingsSchema } from './settings.ts'

export { OFF_COMMAND_SEND_DEADLINE_MS, type ReportedFault } from '../core/state/features/power.ts'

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
   * True if the device may have received the command, or may still receive it. For example, the request was sent but
   * then timed out.
   */
  readonly mayHaveTakenEffect: boolean
  /** True if the device was reached, but no trusted TLS connection could be made. */
  readonly isTlsFailure?: boolean
}

export type DeviceOutcome<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: DeviceError }

export function deviceFailure(error: DeviceError): DeviceOutcome<never> {
  return { ok: false, error }
}

export type OutletReading = {
  readonly outlet: string
  readonly state: 'on' | 'off' | 'unknown'
  /** The power draw in watts. Undefined if the outlet has no meter. */
  readonly watts?: number
  /** How long the outlet has had power without a break. A device that does not count that may report its uptime. */
  readonly onForMs?: number
  /** The state that the machine takes when it gets power, if its BMC reports that. */
  readonly restorePolicy?: 'on' | 'off' | 'last'
  readonly alias?: string
  /** The outlet's faults, as detected from the device's status and settings. Undefined if there are none. */
  readonly faults?: readonly ReportedFault[]
  readonly timer?: OutletTimer
}

/**
 * Converts a map from fault kind to cause into a list of faults. Entries whose cause is false or undefined are skipped.
 * Returns undefined if no faults remain.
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
 * A client for a device that switches power, such as a power strip or a BMC. The caller must not make concurrent calls
 * to the same device. Every call returns within the driver's timeout or when `signal` aborts. Expected failures are
 * returned, not thrown.
 *
 * `turnOff` and `turnOn` read the outlet's state back and return it, because an acknowledgement from the device does
 * not prove that the outlet switched.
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
   * Switches an outlet off. If `signal` aborts, the driver cancels as much of the command as possible.
   *
   * The driver must send its requests within `withinMs` of the call (default `OFF_COMMAND_SEND_DEADLINE_MS`). If it
   * misses this deadline, the call fails, and `mayHaveTakenEffect` reports whether anything was sent.
   *
   * `onAfterSeconds` is the delay that was passed to `arm`. Some devices need it here, because they can set their timer
   * only as part of the power-off command.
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
  /** The address of the server that controls the device, such as Home Assistant or a NUT server, if any. */
  readonly hub?: string
}

/**
 * Describes a secret that is sent unencrypted. `to` is the destination, `how` is a phrase such as `over plain HTTP`,
 * and `remedy` tells the user how to fix the problem.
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
   * Returns the address or program that the driver uses to reach the device. The value is part of the outlet mapping
   * hash of every host on the device. That hash identifies which outlets power a host.
   */
  endpoint(settings: Settings): string
  /** Returns the settings that name the servers to which the driver connects. */
  listServers(settings: Settings): readonly ServerSetting[]
  /**
   * Checks whether these settings would send a secret unencrypted. Returns the details if so, and undefined otherwise.
   * Drivers that never send a secret unencrypted omit this method.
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

/** The command line options for setting up a new device. */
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
 * One key in a device's configuration section. If `value` is undefined, the key is omitted from the generated YAML. If
 * `example` is set, such a key is written as a commented-out example instead.
 */
export type ConfigSectionKey = {
  readonly key: string
  readonly value: unknown
  readonly example?: string
  readonly comment?: string
}

/** One switch on a smart home hub. `section` contains the configuration keys that select this switch. */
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

export type DiscoveredPowerDevice = {
  readonly address: string
  readonly model: string
  readonly port?: number
  readonly alias?: string
  readonly deviceId?: string
  readonly protocol?: string
  /** The reason why the watchdog cannot use the discovered device to switch power. */
  readonly unusable?: string
}

/** Driver support for the `init` and `discover` commands. The daemon never loads this code. */
export interface DeviceSetup<Settings = unknown> {
  /** The name that a generated configuration uses for the device, such as `strip` or `bmc`. */
  readonly name: string
  readonly login: {
    /** The environment variable that holds the secret. */
    readonly secretVariable: string
    readonly secretKind: 'password' | 'token'
    /**
     * Specifies when the secret is required: always, when a user name is given (`with-username`), or when the device
     * asks for authentication (`on-demand`).
     */
    readonly credentialsPolicy: 'always' | 'with-username' | 'on-demand'
    readonly usernameVariable?: string
    /** The hint that is shown when the device requires authentication and no credentials were given. */
    readonly hint: string
  }
  /** A one-sentence hint that explains how the device's outlets are numbered or named. */
  readonly outletNumberingHint?: string
  /** Returns the label that is printed next to an outlet on the device. */
  label?(outlet: string): string
  /**
   * Builds the device's configuration section. The caller applies the `--set` overrides and validates the result. It
   * then queries the device with the validated settings.
   */
  buildConfigSection(target: SetupTarget): Promise<DeviceOutcome<readonly ConfigSectionKey[]>>
  /**
   * Identifies the device and lists its outlets. A driver implements this method if it can report more details than
   * `PowerDevice.identify` returns.
   */
  inspect?(settings: Settings): Promise<DeviceOutcome<InspectedDevice>>
  /**
   * The schema for connecting to a smart home hub. `inspect` needs these settings to list the hub's switches. Each
   * switch is configured as a separate power device.
   */
  readonly hubSchema?: z.ZodType
  /** Searches a network for devices. Undefined if this type of device does not announce itself on the network. */
  search?(network: DiscoveryNetwork): Promise<DeviceOutcome<readonly DiscoveredPowerDevice[]>>
}

import type { z } from 'zod'
import type { DeviceIdentity, Outcome, OutletReading } from './power-device.ts'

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

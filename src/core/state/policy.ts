import type { DeviceRef } from './features/power.ts'
import type { UpdatesPolicy } from './features/updates.ts'
import type { UpsPolicy } from './ups-policy.ts'

/**
 * The part of the configuration that the core needs. Times are in milliseconds and power is in watts. It never contains
 * a secret.
 */
export type Policy = {
  readonly mode: 'dry-run' | 'act'
  readonly intervalMs: number
  readonly failureThreshold: number
  /** The time that an outlet stays off in a power cycle, from the verified OFF to the ON. */
  readonly offHoldMs: number
  /** The time that a host is given to boot after its outlet is turned on. */
  readonly bootGraceMs: number
  readonly startupGraceMs: number
  readonly maxCyclesPerOutage: number
  readonly maxCyclesPerDay: number
  readonly clearAfterHealthyMs: number
  /** The minimum time between the end of one power cycle and the start of the next, across all hosts. */
  readonly cycleSpacingMs: number
  readonly onWedged: 'alert' | 'cycle'
  /** An alert is raised if a safety guard blocks the recovery of a dead host for longer than this. */
  readonly heldAlertAfterMs: number
  /**
   * An unresponsive host that draws at most this many watts is treated as shut down rather than hung. A value of 0
   * disables this check.
   */
  readonly standbyWatts: number
  /**
   * The duration of a mass outage (too many hosts of a cluster down at once) after which one host is power-cycled as a
   * test, provided that the reference targets respond.
   */
  readonly stormCanaryAfterMs: number
  /** The interval at which power devices are polled, so that a broken device is detected before it is needed. */
  readonly deviceCheckMs: number
  /**
   * The deadline for sending an OFF command. It is longer than the default, `OFF_SEND_DEADLINE_MS`, only if the
   * watchdog runs on an accelerated clock while the devices run in real time.
   */
  readonly offLeavesWithinMs?: number
  readonly hosts: readonly HostPolicy[]
  readonly references: readonly ReferencePolicy[]
  readonly devices: readonly DevicePolicy[]
  /** The names of the built-in alerts that are disabled. */
  readonly disabledAlerts?: readonly string[]
  /** The UPS configuration, or undefined if no UPS is configured. */
  readonly ups?: UpsPolicy
  /** The configuration of rolling updates, or undefined if they are disabled. */
  readonly updates?: UpdatesPolicy
}

/** The value of `hosts[].node` for a machine that is not a Proxmox node. */
export const NOT_A_NODE = 'none'

export type HostPolicy = {
  readonly name: string
  readonly address: string
  readonly cluster: string
  /**
   * The name of the host's Proxmox node, or `NOT_A_NODE`. If the field is undefined, the node is matched by the host's
   * name or address.
   */
  readonly node?: string
  /**
   * The host's probes, such as `icmp` or `https:8006`. `proves` is the part of the host that a reply shows to be alive.
   */
  readonly channels: readonly { readonly name: string; readonly proves: 'kernel' | 'userland' | 'none' }[]
  /**
   * The host's outlets, grouped into levels. The outlets of one level are switched together, and each later level is a
   * fallback. A host without outlets is only monitored.
   */
  readonly levels: readonly (readonly DeviceRef[])[]
  readonly mappingHash: string
  readonly wakeOnLan?: WakeOnLan
  /** Whether the watchdog runs on this host or in one of its guests. */
  readonly runsHere: boolean
  /**
   * If network rescue is enabled for this host, the time that the host is given to restore its own network after it
   * goes down.
   */
  readonly rescueWaitMs?: number
  /** The effective settings for this host, which may override the defaults. */
  readonly offHoldMs: number
  readonly bootGraceMs: number
  readonly onWedged: 'alert' | 'cycle'
}

/** The destination of a host's Wake-on-LAN packets. */
export type WakeOnLan = { readonly mac: string; readonly broadcast: string; readonly port: number }

/** A target that responds whenever the watchdog's own network is healthy, such as a gateway or a DNS server. */
export type ReferencePolicy = {
  readonly name: string
  readonly address: string
  readonly channels: readonly string[]
  /**
   * Whether this is a fallback reference target that was added automatically. It is used only if no reference targets
   * are configured and at most one host is expected to be running.
   */
  readonly standsIn?: true
}

export type DevicePolicy = {
  readonly name: string
  readonly driver: string
  /**
   * The longest time that one switching command can take. After this time, a command whose outcome is unknown can no
   * longer take effect.
   */
  readonly slowestCommandMs: number
  readonly outlets: readonly OutletPolicy[]
}

export type OutletPolicy = {
  readonly outlet: string
  readonly label?: string
  /** Whether only an operator who passes `--protected` may switch the outlet. */
  readonly protected: boolean
  readonly maxWatts?: number
}

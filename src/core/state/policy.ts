import type { Variables } from '../variable-advice.ts'
import type { DeviceRef } from './features/power.ts'
import type { WakeOnLan } from './features/starts.ts'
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
  /** How long an outlet stays off in a power cycle, measured from when it is confirmed to be off. */
  readonly offHoldMs: number
  /** A shorter off time for the first power cycle of an outage. */
  readonly firstOffHoldMs?: number
  /** The time that a host is given to boot after its outlet is turned on. */
  readonly bootGraceMs: number
  readonly startupGraceMs: number
  readonly maxCyclesPerOutage: number
  readonly maxCyclesPerDay: number
  readonly clearAfterHealthyMs: number
  /** The minimum time between the end of one power cycle and the start of the next, across all hosts. */
  readonly cycleSpacingMs: number
  readonly onWedged: 'alert' | 'cycle'
  /** Whether a host that may carry the watchdog may be power-cycled, on the terms of guards/own-host.ts. */
  readonly acceptSelfCut?: boolean
  /** Whether to start the hosts that a blackout took down. If undefined, only those with a configured address are. */
  readonly wakeAfterBlackout?: boolean
  /** Whether to start the daemons of Proxmox that have failed. */
  readonly startFailedServices?: boolean
  /** An alert is raised if a safety guard blocks the recovery of a dead host for longer than this. */
  readonly heldAlertAfterMs: number
  /**
   * An unresponsive host that draws at most this many watts is treated as shut down rather than hung. A value of 0
   * disables this check. If it is undefined, the limit is learned for each host.
   */
  readonly standbyWatts?: number
  /**
   * During a mass outage (too many hosts of a cluster down at once), the watchdog suspends power cycles. After this
   * much time, it power-cycles one host as a test. It does so only if the reference targets, such as the gateway,
   * respond.
   */
  readonly stormCanaryAfterMs: number
  /** The interval at which power devices are polled, so that a broken device is detected before it is needed. */
  readonly deviceCheckMs: number
  /**
   * Overrides `OFF_COMMAND_SEND_DEADLINE_MS`. A longer deadline is needed if the watchdog runs on an accelerated clock
   * while the devices run in real time.
   */
  readonly offLeavesWithinMs?: number
  /** Set if the watchdog's machine has no sudo. It changes only the commands that are advised. */
  readonly lacksSudo?: boolean
  /** Set if environment variables configure the watchdog. It changes only the advice. */
  readonly variables?: Variables
  readonly hosts: readonly HostPolicy[]
  readonly references: readonly ReferencePolicy[]
  readonly devices: readonly DevicePolicy[]
  /** The names of the built-in alerts that are disabled. */
  readonly disabledAlerts?: readonly string[]
  /** Which lost guests are brought back. Undefined if none is. */
  readonly guests?: { readonly restart: boolean; readonly startMissed: boolean }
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
   * The host's probes, such as `icmp` or `https:8006`. `proves` is the part of the host that must be working for the
   * probe to get a reply.
   */
  readonly channels: readonly { readonly name: string; readonly proves: 'kernel' | 'userland' | 'none' }[]
  /**
   * The host's outlets, in groups called levels. All outlets in a group are switched together. The first group is the
   * primary one, and the others are fallbacks. A host without outlets is monitored but never power-cycled.
   */
  readonly levels: readonly (readonly DeviceRef[])[]
  readonly mappingHash: string
  readonly wakeOnLan?: WakeOnLan
  /** Whether the watchdog runs on this host or in one of its guests. */
  readonly runsHere: boolean
  /** Whether the host is often off or asleep on purpose, so that its silence alone is not a failure. */
  readonly mayBeOff?: boolean
  /**
   * How long to postpone a power cycle so that the host can repair its own network. The field is set only if network
   * rescue is enabled for the host.
   */
  readonly rescueWaitMs?: number
  /** Whether the package for nodes starts pveproxy on this host after it has failed. */
  readonly retriesServices?: boolean
  /** Whether it would do so in act mode. It is undefined if `setup` has yet to add the package for this host. */
  readonly mayRetryServices?: boolean
  /** `offHoldMs`, `bootGraceMs` and `onWedged` default to the global settings and can be overridden per host. */
  readonly offHoldMs: number
  readonly bootGraceMs: number
  readonly onWedged: 'alert' | 'cycle'
}

/**
 * A reference target, such as a gateway or a DNS server. It is probed to check that the watchdog's own network is
 * working.
 */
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
   * The maximum duration of an ON or OFF command. If the device does not confirm a command, the command may still take
   * effect until this time has passed.
   */
  readonly slowestCommandMs: number
  readonly outlets: readonly OutletPolicy[]
}

export type OutletPolicy = {
  readonly outlet: string
  readonly label?: string
  /** Whether the outlet is protected. Switching a protected outlet requires an operator to pass `--protected`. */
  readonly protected: boolean
  readonly maxWatts?: number
}

import type { DeviceRef } from './features/power.ts'
import type { UpdatesPolicy } from './features/updates.ts'
import type { UpsPolicy } from './ups-policy.ts'

/** What the core needs to know of the configuration. Times in milliseconds, power in watts. Never holds a secret. */
export type Policy = {
  readonly mode: 'dry-run' | 'act'
  readonly intervalMs: number
  readonly failureThreshold: number
  /** How long a host that needs it stays off, between the verified OFF and the ON. */
  readonly offHoldMs: number
  /** How long after an ON a host may go without responding before it counts against it. */
  readonly bootGraceMs: number
  readonly startupGraceMs: number
  readonly maxCyclesPerOutage: number
  readonly maxCyclesPerDay: number
  readonly clearAfterHealthyMs: number
  /** Minimum time between the end of one cycle and the start of the next, over all hosts. */
  readonly cycleSpacingMs: number
  readonly onWedged: 'alert' | 'cycle'
  /** A guard that holds a dead host for longer than this is reported again, as an alert. */
  readonly heldAlertAfterMs: number
  /** A host that is not responding and draws this much or less is shut down rather than hung; 0 turns the guard off. */
  readonly standbyWatts: number
  /** A storm with good references lets one canary host through after this. */
  readonly stormCanaryAfterMs: number
  /** The time between two looks at each power device, so that a broken one is known before it is needed. */
  readonly deviceCheckMs: number
  /** `OFF_LEAVES_WITHIN_MS`, but on a clock that runs faster than the devices. */
  readonly offLeavesWithinMs?: number
  readonly hosts: readonly HostPolicy[]
  readonly references: readonly ReferencePolicy[]
  readonly devices: readonly DevicePolicy[]
  /** The watchdog's own alerts that are never raised, by name. */
  readonly disabledAlerts?: readonly string[]
  /** Missing where no UPS is configured. */
  readonly ups?: UpsPolicy
  /** Missing where rolling updates are not configured. */
  readonly updates?: UpdatesPolicy
}

/** The value of `hosts[].node` for a machine that is not a Proxmox node. */
export const NO_NODE = 'none'

export type HostPolicy = {
  readonly name: string
  readonly address: string
  readonly cluster: string
  /** The name of its Proxmox node, or `NO_NODE`. If it is missing, the node is found by name or address. */
  readonly node?: string
  /** Its probes by name, such as `icmp`, `https:8006`; each with what it can prove at best. */
  readonly channels: readonly { readonly name: string; readonly proves: 'kernel' | 'userland' | 'none' }[]
  /** Devices of one level act together; the next level is the fallback. Empty: the host is only watched. */
  readonly levels: readonly (readonly DeviceRef[])[]
  readonly mappingHash: string
  readonly wakeOnLan?: WakeOnLan
  /** The watchdog itself runs on this host or on a guest of it. */
  readonly runsHere: boolean
  /** Only of a node that rescues its own network: how long it is given for that once it is down. */
  readonly rescueWaitMs?: number
  /** Overrides of the defaults, for this host alone. */
  readonly offHoldMs: number
  readonly bootGraceMs: number
  readonly onWedged: 'alert' | 'cycle'
}

/** Where the magic packets for a host go. */
export type WakeOnLan = { readonly mac: string; readonly broadcast: string; readonly port: number }

/** Something that answers when the watchdog's own network is healthy: a gateway, a DNS server. */
export type ReferencePolicy = {
  readonly name: string
  readonly address: string
  readonly channels: readonly string[]
  /** Nobody has configured it: it stands in where no other target could answer. */
  readonly standsIn?: true
}

export type DevicePolicy = {
  readonly name: string
  readonly driver: string
  /** The longest that one switching command can take; ambiguity settles after this. */
  readonly slowestCommandMs: number
  readonly outlets: readonly OutletPolicy[]
}

export type OutletPolicy = {
  readonly outlet: string
  readonly label?: string
  /** Never switched but by an operator who says `--protected`. */
  readonly protected: boolean
  readonly maxWatts?: number
}

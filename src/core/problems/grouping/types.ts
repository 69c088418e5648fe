import type { AlertNames } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import type { DownList } from '../down/types.ts'
import type { Consequence, ProblemAlert, ProblemBase, ProblemKind, Site } from '../types.ts'

/**
 * The role of an alert in a problem.
 * - `cause`: the alert reports the problem itself.
 * - `step`: the alert reports an action that is being taken.
 * - `effect`: the alert is a consequence, and is listed under the cause.
 * - `expected`: like `effect`, but planned work causes it on purpose, so its warning and advice are not shown.
 * - `worse`: the alert is a consequence that requires an immediate notification.
 * - `person`: like `worse`, but the problem also cannot be resolved without an operator.
 * - `why`: the alert explains the problem after the fact, and does not keep the problem open.
 */
export type AlertRole = 'cause' | 'step' | 'effect' | 'expected' | 'worse' | 'person' | 'why'
export type ProblemMember = { readonly alert: ProblemAlert; readonly role: AlertRole }

/** A consequence that has no alert. `guests` has the IDs of the guests that it names, and `downGuests` of those that are down. */
export type CauseEffect = Consequence & { readonly guests?: readonly string[]; readonly downGuests?: readonly string[] }

export type CauseBase = ProblemBase & {
  /**
   * The hosts that this cause affects. Their alerts can be attributed to it. An outlet without a host is listed as
   * `outlet:DEVICE/OUTLET`.
   */
  readonly hosts?: readonly string[]
  /** The clusters that have lost a node because of this cause. */
  readonly clusters?: readonly string[]
  /** The labels of the alert from which this cause was derived. Undefined if the cause was derived from the state. */
  readonly labels?: Labels
  /** The labels of all those alerts, if there are several. */
  readonly allLabels?: readonly Labels[]
  /** Consequences that are computed from the watchdog's state. They can be shown before any alert has fired. */
  readonly effects?: readonly CauseEffect[]
  /** The names of the escalations that have occurred so far. Each one triggers a single notification. */
  readonly milestones?: readonly string[]
  /** True if the watchdog or Proxmox will repair the failure unaided. */
  readonly isHandled?: boolean
  /** True if the owner may have caused the failure on purpose, although nothing proves that. */
  readonly mayBeIntended?: boolean
  /** True while nothing is known to have failed. */
  readonly isPremature?: boolean
  /** True if the failure itself is over. Some of its consequences may remain. */
  readonly hasEnded?: boolean
  /** When a host or a guest went down. It is undefined if nothing is down. */
  readonly downMs?: number
  /** When the problem last took a turn for the better, such as the return of mains power. Earlier notices are outdated. */
  readonly improvedMs?: number
}

/**
 * Hosts have failed, or are out of reach.
 * - `host`: one host.
 * - `storm`: several hosts.
 * - `network`: the watchdog cannot reach its reference targets.
 * - `reboot`: the failure became known only through the boot that ended it.
 */
export type OutageCause = CauseBase & {
  readonly kind: 'host' | 'storm' | 'network' | 'reboot'
  /** The event that began the outage. It is undefined if a host has merely fallen silent. */
  readonly origin?: 'blackout' | 'network' | 'reboot'
  /** When a host booted after a failure that the watchdog did not see. */
  readonly bootedMs?: number
  /** The causes that an outage of several hosts consists of now. */
  readonly parts?: readonly CausePart[]
  /**
   * The time of the first failure, for a host that has failed several times in a row. Alerts from the earlier failures
   * are attributed to this cause too.
   */
  readonly firstMs?: number
  /** The time at which the host would have been power-cycled in act mode. */
  readonly wouldCycleMs?: number
}

/** `isPassing` is set if the part does not need the owner. */
type CausePart = Pick<CauseBase, 'id' | 'hosts'> & { readonly isPassing?: boolean }

/** The owner is working on a host or an outlet. */
export type WorkCause = CauseBase & {
  readonly kind: 'work'
  /** The names of alerts that are expected at this stage of the work. They do not escalate the problem. */
  readonly expects?: AlertNames
  /** When a host that was shut down fell silent. It is the current time until then. */
  readonly leftMs?: number
  /** True if a host has been switched on or woken, and has its time to boot. */
  readonly isBooting?: boolean
}

export type PowerCause = CauseBase & {
  readonly kind: 'power'
  /** True if the watchdog or its way out may stop, so that it cannot promise to call the owner later. */
  readonly mayFallSilent?: boolean
  /** The part of `detail` which says that the watchdog or its way out is about to stop. */
  readonly silence?: string
  /** Names this spell on battery. Each has its own last message. */
  readonly spell?: string
  /** True if `action` is only there because the watchdog may be unable to call later. */
  readonly isPrecaution?: boolean
  /** The title to show if the return takes too long. */
  readonly lateTitle?: string
}

export type UpdateCause = CauseBase & Pick<WorkCause, 'expects'> & { readonly kind: 'update' }

/** A `group` consists of similar alerts without a common root cause. Each of them triggers a notification. */
export type PlainCause = CauseBase & {
  readonly kind: 'storage' | 'unknown' | 'pause' | 'alert' | 'group'
  /** When the applications or the hung VMs of a group stopped answering. Their alerts begin minutes later. */
  readonly outageMs?: number
}

/** A failure or planned work that can explain alerts. */
export type Cause = OutageCause | WorkCause | PowerCause | UpdateCause | PlainCause

export function isOutage(cause: Cause): cause is OutageCause {
  return ['host', 'storm', 'network', 'reboot'].includes(cause.kind)
}

export function asOutage(cause: Cause): OutageCause | undefined {
  return isOutage(cause) ? cause : undefined
}

/** Returns the causes that a problem consists of. Only an outage can have several. */
export function listParts(cause: Cause): readonly CausePart[] {
  return asOutage(cause)?.parts ?? [cause]
}

/** Returns the time from which a cause explains alerts. */
export function getFirstMs(cause: Cause): number {
  return asOutage(cause)?.firstMs ?? cause.sinceMs
}

/** Returns the beginning of an outage, as messages, the page and `status` give it. */
export function getBeginMs(cause: Cause): number {
  return (cause.kind === 'group' ? cause.outageMs : undefined) ?? cause.sinceMs
}

/** The API has fewer kinds. */
export function toProblemKind({ kind }: Cause): ProblemKind {
  if (kind === 'work') return 'host'
  return kind === 'network' || kind === 'reboot' || kind === 'group' ? 'alert' : kind
}

/** How often the subject of a problem has been down. All times are wall clock times. */
export type Downtime = {
  /** When everything ran again. */
  readonly endedMs?: number
  /** The failures of the last day, including the current one. */
  readonly failuresMs: readonly number[]
  /** Those of them that were not a guest's own, and so bring no ring nearer. */
  readonly uncountedMs?: readonly number[]
}

/** The stored facts that the state does not have. */
export type ProblemMemory = {
  readonly down?: DownList
  /**
   * The guests that were on each failed host, in the form `main/qemu/100`, keyed by problem ID. The watchdog tracks
   * them because Proxmox does not record where a guest ran before HA moved it.
   */
  readonly previousGuestsByCause?: Readonly<Record<string, readonly string[]>>
  /** When each open problem began, keyed by problem ID. The state shows only the latest of several failures in a row. */
  readonly sinceMsByCause?: Readonly<Record<string, number | undefined>>
  /** The same, keyed by the IDs of their incidents. A guest's alert can outlast the cause with which its outage began. */
  readonly sinceMsByIncident?: Readonly<Record<number, number | undefined>>
  /** The stored downtime of each open problem, keyed by problem ID. */
  readonly downtimesByCause?: Readonly<Record<string, Downtime | undefined>>
}

/** The inputs, other than alerts, that are needed to build the list of problems. */
export type ProblemContext = Site & ProblemMemory

export const takesHostsDown = (cause: Cause) => isOutage(cause) || cause.kind === 'power'

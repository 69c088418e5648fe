import type { AlertRecord } from '../alert-catalog/own-types.ts'
import type { ObservedName } from '../alert-catalog/table.ts'
import type { Incoming } from '../alert-catalog/types.ts'
import type { EventCode, GuardCode, Hold, Severity } from '../codes.ts'
import type { At } from '../time.ts'
import type { ActionResult, PlanAction } from './features/cluster-actions.ts'
import type { DisarmRow } from './features/disarm.ts'
import type { Evidence, Verdict } from './features/evidence.ts'
import type { GuestRecord } from './features/guests.ts'
import type { InheritedDebt, PairNow } from './features/pair.ts'
import type { Command, CommandResult, OutletFault, PowerOperation, PowerRequest, Reading } from './features/power.ts'
import type { UpdateSight } from './features/update-observation.ts'
import type { UpdateAction, UpdateOrder, UpdateRun } from './features/updates.ts'
import type { LearnedTime, PowerOutage, UnitNow, UnitRow } from './features/ups.ts'
import type { PowerSite, UpsReading } from './features/ups-site.ts'
import type { Policy, WakeOnLan } from './policy.ts'

/** A host's story that must survive a restart. */
export type HostRecord = {
  readonly host: string
  readonly outage?: Outage
  /** Sticky: cleared by hand or by sustained health. */
  readonly lockout?: { readonly at: At; readonly sentence: string }
  /** When cycles of this host began, newest last, at most 32: for the rolling day. */
  readonly cycleTimes: readonly At[]
  readonly bootGraceUntil?: At
  /** When it first replied after its outlet was last turned on. */
  readonly backAt?: At
  /** It was turned on and has not replied yet: it gets Wake-on-LAN packets. */
  readonly waking?: { readonly since: At; readonly purpose: 'recovery' | 'operator'; readonly sentAt?: At }
  /** Why the mapping of host and outlet is not trusted; cleared by a verified cycle or by hand. */
  readonly mappingSuspect?: { readonly at: At; readonly sentence: string }
  readonly mappingVerifiedAt?: At
  /** Outlets that have shown that they feed it, by a supervised cycle or a recovery, as `DEVICE/OUTLET`. */
  readonly provenOutlets?: readonly string[]
  /** A supervised cycle is waiting for the host to answer again. */
  readonly verifying?: {
    readonly intent: string
    readonly outlets?: readonly string[]
    readonly sawSilence: boolean
    /** When its outlets were off, and since when they are on again. */
    readonly offAt?: At
    readonly since: At
    readonly until: At
  }
}

/** From the verdict `down` (or `wedged`) until health was sustained. */
export type Outage = {
  readonly id: string
  readonly startedAt: At
  readonly verdict: Verdict
  readonly cycles: number
  /** Cycles that dry-run only reported. */
  readonly wouldCycles: number
  readonly wouldCycleAt?: At
  readonly recoveredAt?: At
  /** When the host last stopped responding, if it had answered again since `startedAt`. */
  readonly relapsedAt?: At
  readonly limitTold?: boolean
  /** The outlets of its last cycle that was carried to its end. */
  readonly cycledBy?: readonly string[]
}

/** The power device seen on first use. */
export type Pin = {
  readonly device: string
  readonly deviceId: string
  readonly model: string
  readonly at: At
  readonly aliases: Readonly<Record<string, string>>
  /** All that it has; missing where its driver cannot list them. */
  readonly outlets?: readonly string[]
}

/** What is known of one outlet across restarts. */
export type OutletRecord = {
  readonly key: string
  /** Off, and not by us. */
  readonly personOffSince?: At
  /** Why the device's own protection turned it off. Kept until it is on again, since a device that cools down forgets. */
  readonly tripped?: string
  /** Off by this request, on purpose: turned on again when the request ends. */
  readonly offOnPurpose?: { readonly claim: string; readonly target: string; readonly by: string; readonly at: At }
  readonly lastState?: 'on' | 'off' | 'unknown'
  /** A timer inside the device could not be disarmed: until then it may turn the outlet on. */
  readonly timerUntil?: At
}

export type Meta = {
  readonly key: 'meta'
  readonly epoch: number
  readonly nextId: number
  /** The boot in which the watchdog last started, and when that boot began if an earlier start was in another one. */
  readonly lastBootId?: string
  readonly rebootedAt?: At
  readonly lastCycleEndedAt?: At
  readonly forcedDryRun?: string
  /** How many nodes each Proxmox cluster has, as it was last reported. */
  readonly clusterSizes?: Readonly<Record<string, number>>
  /** Which outlets have proven themselves is noted; missing in a state from before that. */
  readonly notesProofs?: boolean
  /** With several instances: what former leaders may still turn on, by outlet, and when the lead last changed. */
  readonly inheritedDebts?: Readonly<Record<string, InheritedDebt>>
  readonly takeovers?: readonly At[]
}

const rowsOfType = <Row>(): Record<string, Row> => ({})

/** The durable collections and the types of their rows. Every other list of them is derived from this one. */
const DURABLE_COLLECTIONS = {
  hosts: rowsOfType<HostRecord>(),
  claims: rowsOfType<PowerRequest>(),
  intents: rowsOfType<PowerOperation>(),
  commands: rowsOfType<Command>(),
  pins: rowsOfType<Pin>(),
  outlets: rowsOfType<OutletRecord>(),
  /** The watchdog's own alerts, by alert and what it is about. */
  alerts: rowsOfType<AlertRecord>(),
  upsUnits: rowsOfType<UnitRow>(),
  powerOutages: rowsOfType<PowerOutage>(),
  learnedTimes: rowsOfType<LearnedTime>(),
  updateRuns: rowsOfType<UpdateRun>(),
  /** Node watchdogs that are disarmed or have to be armed again, by `CLUSTER/NODE`. */
  disarms: rowsOfType<DisarmRow>(),
  /** Reset budgets and counts of VMs, by `CLUSTER/qemu/VMID`. */
  guestRecords: rowsOfType<GuestRecord>(),
  meta: rowsOfType<Meta>(),
}

export type Durable = typeof DURABLE_COLLECTIONS
export type DurableName = keyof Durable
export const DURABLE = Object.keys(DURABLE_COLLECTIONS) as readonly DurableName[]

/** Returns an object that has `make(name)` under the name of each durable collection. */
export function mapDurable<T>(make: (name: DurableName) => T): Record<DurableName, T> {
  return Object.fromEntries(DURABLE.map((name) => [name, make(name)])) as Record<DurableName, T>
}

/** What a fresh process reads back from its journal. */
export type Snapshot = { readonly [C in keyof Durable]: Durable[C] }

/** What is known of a host now. Lost at a restart on purpose: stale is nothing. */
export type HostNow = {
  readonly host: string
  readonly latest: Readonly<Record<string, Evidence>>
  readonly verdict: Verdict
  readonly verdictSince: At
  /** Rounds in a row without life. */
  readonly failures: number
  readonly unknownRounds: number
  /** Rounds in a row with kernel life but no userland life. */
  readonly wedgedRounds: number
  /** Since when it has not responded to probes while its peers see it as a member. */
  readonly contradictedSince?: At
  /** When the last probe was sent that was answered at all; and the last that was answered by the userland. */
  readonly lastLifeAt?: At
  readonly lastUserlandLifeAt?: At
  readonly healthySince?: At
  readonly refusals: readonly Hold<GuardCode>[]
  readonly refusedSince?: At
  readonly heldTold?: boolean
  /** The last operation for it that was given up before anything was cut, and how many in a row. */
  readonly abandoned?: { readonly at: At; readonly times: number; readonly sentence: string }
}

export type DeviceNow = {
  readonly device: string
  readonly reachable: boolean | undefined
  readonly since: At
  readonly lastError?: { readonly code: string; readonly sentence: string }
  readonly readings: Readonly<Record<string, Reading>>
  /** Since when an outlet has drawn more than its limit, by outlet. */
  readonly highPower: Readonly<Record<string, { readonly since: At; readonly told: boolean }>>
  /** The faults that the last check found in outlets that feed hosts, by outlet. */
  readonly faults?: Readonly<Record<string, readonly OutletFault[]>>
  readonly troubleTold: boolean
  readonly identityOk?: boolean
  readonly failures: number
}

export type RoundNow = {
  readonly key: 'now'
  readonly round: number
  readonly at: At
  /** When this process started; a lower bound for how long anything older has lasted. */
  readonly startedAt: At
  readonly graceFrom: At
  readonly lastTickAt: At
  readonly referencesAnswer: boolean | undefined
  readonly isolatedSince?: At
  /** Since when each cluster has had too many unresponsive hosts. */
  readonly storms: Readonly<Record<string, At>>
  readonly stormCanary?: { readonly host: string; readonly at: At }
  readonly storeOk: boolean
  readonly brokenChannels: readonly string[]
  readonly stopping: boolean
  /** Not all is known yet that an earlier process turned off. */
  readonly marksUnread?: boolean
  /** Missing on an instance that runs alone. */
  readonly pair?: PairNow
}

/** What other parts know and guards ask for: fed by later parts; a part that is not configured feeds nothing. */
export type Feeds = {
  /** What the nodes of each Proxmox cluster say, by the cluster of our hosts; missing until one has reported. */
  readonly peers: Readonly<Record<string, PeersView>>
  /** Clusters whose nodes are asked. */
  readonly peersConfigured: readonly string[]
  /** Of each of them at how many endpoints. */
  readonly peersAsked?: Readonly<Record<string, number>>
}

/** What the members of one Proxmox cluster say of our hosts. Hosts that are not nodes of it are not in it. */
export type PeersView = {
  /** When the view that is believed was read. */
  readonly at: At
  readonly quorate: boolean
  /** Hosts that are nodes of the cluster, there or away. */
  readonly nodes: readonly string[]
  /** The node of each host whose name differs from its node's. */
  readonly nodeNames?: Readonly<Record<string, string>>
  /** Hosts that may be nodes but are not matched to one, each with a sentence that says what to configure. */
  readonly unmatched?: Readonly<Record<string, string>>
  /** The node that runs the watchdog's guest, if it may be one of the unmatched hosts. */
  readonly ownNodeWithoutHost?: string
  /** Hosts that the quorate view sees as members. */
  readonly members: readonly string[]
  /** Who disagrees with whom, where the views do. */
  readonly viewsDisagree?: string
  readonly haBusy?: string
  /** The fenced node whose HA transition is the expected answer to its death. */
  readonly fencedNodes: readonly string[]
  readonly costsQuorum: readonly string[]
  readonly storageTrouble?: string
  /** Since when there is such trouble, whichever; noted when it is fed. */
  readonly storageTroubleSince?: At
  readonly tasks: Readonly<Record<string, string>>
  readonly cleanStops: Readonly<Record<string, { readonly kind: 'rebooting' | 'shut-down'; readonly at: At }>>
  readonly inMaintenance: readonly string[]
  /** Hosts that carry the guest with one of our own addresses. */
  readonly carriesUs: readonly string[]
  /** When the boot that runs on a host began, by the uptime that it reports itself, and when it reported that. */
  readonly boots?: Readonly<Record<string, { readonly at: At; readonly readAt: At }>>
  /** How many nodes the cluster has, configured as hosts or not. */
  readonly size?: number
  /** Of each host that is a node, what the other nodes say of it: never its own word. */
  readonly words?: Readonly<Record<string, PeersWord>>
}

export type PeersWord = {
  /** When the newest of them was read that counts. Missing where no other node was heard lately. */
  readonly at?: At
  /** One of them has quorum. */
  readonly quorate: boolean
  /** Those that saw it as a member when they were last asked. */
  readonly seenBy: readonly string[]
  /** Where none of them has quorum: who else might have it, while they are cut off. Missing until that is known. */
  readonly elsewhere?: Elsewhere
}

/** Votes that may be cast where nobody who answers sees it. */
export type Elsewhere = {
  readonly neededVotes: number
  /** Of configured hosts, by their names. */
  readonly hosts: Readonly<Record<string, number>>
  /** Those of them that were away long before, or were shut down in good order. */
  readonly awayBefore: readonly string[]
  /** Of the QDevice, and of nodes that are not configured hosts, by their names. */
  readonly others: Readonly<Record<string, number>>
}

export type Volatile = {
  hostsNow: Record<string, HostNow>
  devicesNow: Record<string, DeviceNow>
  roundNow: Record<string, RoundNow>
  feeds: Record<string, Feeds & { readonly key: 'feeds' }>
  upsNow: Record<string, UnitNow>
  powerSites: Record<string, PowerSite>
}

export type Collections = Durable & Volatile
export type CollectionName = keyof Collections

export type State = Readonly<{ [C in CollectionName]: Readonly<Collections[C]> }> & { readonly policy: Policy }

/** One row put (value) or removed (undefined). The only way in which state changes. */
export type Change = {
  [C in CollectionName]: {
    readonly collection: C
    readonly key: string
    readonly value: Collections[C][string] | undefined
  }
}[CollectionName]

/** A change to a collection whose rows a service decides on. The core stores them and may read them. */
export type ServiceChange = Extract<Change, { readonly collection: 'disarms' | 'guestRecords' }>

/** Something that happened and is reported: goes into the event history in the same transaction as the changes. */
export type Event = {
  readonly code: EventCode
  readonly severity: Severity
  readonly at: At
  readonly host?: string
  readonly device?: string
  readonly outlet?: string
  readonly intent?: string
  /** `CLUSTER/qemu/100`, for the labels of its notice. It is not stored. */
  readonly guest?: string
  readonly guards?: readonly string[]
  /** For people; says what happened, why, and what comes next. Never holds a secret. */
  readonly sentence: string
}

/** What a look at a whole power device found. */
export type DeviceLook =
  | {
      readonly kind: 'device-read'
      readonly device: string
      readonly identity?: { readonly deviceId: string; readonly model: string }
      readonly readings: Readonly<Record<string, Reading>>
      /** The device has no other outlets than these. */
      readonly areAll?: boolean
    }
  | { readonly kind: 'device-failed'; readonly device: string; readonly code: string; readonly sentence: string }

/** What goes into the core. */
export type Input =
  /** `unreadBreadcrumbs`: there are too many for the start. `lastId` is the highest number that one of their operations bears. */
  | {
      readonly kind: 'started'
      readonly breadcrumbs: readonly FoundBreadcrumb[]
      readonly storeLost?: string
      readonly unreadBreadcrumbs?: { readonly lastId: number }
    }
  /**
   * Comes first when all breadcrumbs that were too many for the start have been read, and then with part after part of
   * them.
   */
  | { readonly kind: 'marks-found'; readonly breadcrumbs: readonly FoundBreadcrumb[] }
  /** `moved`: hosts that are asked elsewhere or otherwise now. */
  | { readonly kind: 'configured'; readonly policy: Policy; readonly moved?: readonly string[] }
  | { readonly kind: 'round'; readonly round: number; readonly evidence: readonly Evidence[] }
  /** A probe outside the rounds: the last look before an OFF, or a mapping check. */
  | { readonly kind: 'probed'; readonly evidence: readonly Evidence[] }
  | DeviceLook
  /** Several at once: each decision goes through all hosts, whatever it is about. */
  | { readonly kind: 'devices-looked-at'; readonly looks: readonly DeviceLook[] }
  | { readonly kind: 'command-result'; readonly command: string; readonly result: CommandResult }
  | { readonly kind: 'operator'; readonly order: Order }
  | { readonly kind: 'fed'; readonly feeds: Feeds }
  | { readonly kind: 'ups-read'; readonly readings: readonly UpsReading[] }
  /** What a Proxmox cluster reports that a plan for a power failure needs. */
  | { readonly kind: 'power-site'; readonly site: PowerSite }
  | { readonly kind: 'action-result'; readonly action: string; readonly result: ActionResult }
  | { readonly kind: 'update-order'; readonly order: UpdateOrder }
  /** `run` and `turn`: as they were when the look began. */
  | { readonly kind: 'update-sight'; readonly run: string; readonly turn: number; readonly sight: UpdateSight }
  | { readonly kind: 'store'; readonly ok: boolean; readonly sentence: string }
  /** Something outside the core that is to be reported and kept: a refused configuration, a late round. */
  | {
      readonly kind: 'noted'
      readonly code: EventCode
      readonly sentence: string
      readonly host?: string
      readonly guest?: string
      /** Where it is not that of the code. */
      readonly severity?: Severity
    }
  /**
   * Another part says how it stands with one of its own alerts; nothing comes of saying the same again. After a start
   * each says again how it stands: what it says nothing of stays as it was.
   */
  | {
      readonly kind: 'observed'
      readonly name: ObservedName
      /** Which one, such as a channel; empty where there is only one. */
      readonly subject: string
      readonly holds: boolean
      /** Labels that the subject does not imply. An alert keeps those that it fired with. */
      readonly labels?: Readonly<Record<string, string>>
      /** Why it holds, or how it ended. For people, without secrets. */
      readonly sentence: string
    }
  | { readonly kind: 'service-changes'; readonly changes: readonly ServiceChange[] }
  | PairInput
  | { readonly kind: 'stopping' }
  | { readonly kind: 'wake' }

export type FoundBreadcrumb = {
  readonly intent: string
  readonly target: string
  readonly device: string
  readonly outlet: string
  readonly deviceId?: string
  readonly reason: string
  readonly offAt: At
  readonly holdMs: number
}

/** What an operator may ask for. `by` is who asked, for the history. */
export type Order = { readonly by: string } & (
  | {
      readonly order: 'switch'
      readonly target: string
      readonly goal: 'on' | 'off' | 'cycle'
      readonly reason: string
      readonly protected: boolean
      readonly verify?: boolean
      readonly holdMs?: number
      readonly untilMs?: number | 'release'
    }
  | { readonly order: 'pause'; readonly target: string; readonly forMs?: number; readonly reason: string }
  | { readonly order: 'resume'; readonly target: string }
  | { readonly order: 'postpone'; readonly forMs: number }
  | { readonly order: 'maintenance'; readonly host: string; readonly forMs: number; readonly reason: string }
  | { readonly order: 'maintenance-end'; readonly host: string }
  | { readonly order: 'clear-lockout'; readonly host: string }
  | { readonly order: 'accept-device'; readonly device: string }
)

/** What the engine does after the commit. `probe` asks hosts outside the rounds and answers with a `probed` input. */
export type Effect =
  | { readonly kind: 'command'; readonly command: Command }
  | { readonly kind: 'probe'; readonly hosts: readonly string[] }
  /** Asked of the world only once it is committed; answers with an `action-result` input. */
  | { readonly kind: 'action'; readonly action: PlanAction }
  | { readonly kind: 'update-action'; readonly action: UpdateAction }
  | ({ readonly kind: 'wake-on-lan'; readonly host: string } & WakeOnLan)
  | { readonly kind: 'breadcrumb-remove'; readonly intent: string }
  | {
      readonly kind: 'answer'
      readonly ok: boolean
      readonly code: string
      readonly sentence: string
      readonly intent?: string
    }

export type Decision = {
  /** The state with `changes` applied. */
  readonly state: State
  readonly changes: readonly Change[]
  readonly events: readonly Event[]
  /** What goes to the alerts' inbox in the same transaction, in its order. */
  readonly incoming: readonly Incoming[]
  readonly effects: readonly Effect[]
  /** When to wake the core if nothing else happens before. */
  readonly wakeAt?: At
}

export type Takeover = {
  readonly name: string
  /** Who led before; missing for the first leader. */
  readonly from?: string
  readonly leaseMs: number
  readonly breadcrumbs: readonly FoundBreadcrumb[]
}

export type PairInput = {
  readonly kind: 'pair'
  readonly pair: Omit<PairNow, 'aloneSince'>
  /** What makes the local rows equal to those in etcd. */
  readonly rows?: readonly Change[]
  readonly takeover?: Takeover
  /** Why the rows may be incomplete: nothing is switched automatically until an operator has looked. */
  readonly doubt?: string
  /** etcd has seen a whole lease pass that this instance has not. */
  readonly stoodStill?: boolean
}

import type { AlertFacts, AlertRecord } from '../alert-catalog/built-in-types.ts'
import type { ObservedAlertName } from '../alert-catalog/table.ts'
import type { Present } from '../alert-catalog/text.ts'
import type { InboxItem } from '../alert-catalog/types.ts'
import type { EventCode, GuardCode, Hold, Severity } from '../codes.ts'
import type { ClockStep, Instant } from '../time.ts'
import type { Words } from '../words.ts'
import type { ApplicationRecord, FirstScanRecord } from './features/applications.ts'
import type { ActionResult, PlanAction } from './features/cluster-actions.ts'
import type { DependencyMap } from './features/dependencies.ts'
import type { DisarmRow } from './features/disarm.ts'
import type { CleanStop, Evidence, HostStop, Verdict } from './features/evidence.ts'
import type { GuestRepair, LossCause, LostGuests, RepairAction } from './features/guest-repairs.ts'
import type { GuestRecord, RecordedReset } from './features/guests.ts'
import type { HardwareTimer } from './features/hardware-timer.ts'
import type { InheritedPowerOn, MultiInstanceStatus } from './features/pair.ts'
import type {
  Command,
  CommandResult,
  LearnedDraw,
  OutletFault,
  PlannedCycle,
  PowerOperation,
  PowerRequest,
  TimedOutletReading,
} from './features/power.ts'
import type { TimedBoot } from './features/presence.ts'
import type { RecoveryProof } from './features/proofs.ts'
import type { FailedService, ServiceRepair } from './features/service-repairs.ts'
import type { MacAddresses, OffCause, SeenRunning, StartAttempt, StartResult, WakeOnLan } from './features/starts.ts'
import type { UpdateObservation } from './features/update-observation.ts'
import type { UpdateAction, UpdateOrder, UpdateRun } from './features/updates.ts'
import type { LiveUpsState, MeasuredDurations, PowerOutage, StoredUpsState } from './features/ups.ts'
import type { PowerPlanCluster, UpsReading } from './features/ups-observation.ts'
import type { GuestReply, NodeWitnesses, Witness } from './features/witnesses.ts'
import type { Policy } from './policy.ts'

/** The part of a host's state that is persisted across watchdog restarts. */
export type HostRecord = {
  readonly host: string
  /** Set from a migration until `listFinishedRows` has completed the row. No other code reads it. */
  readonly awaitsConfiguration?: true
  readonly outage?: Outage
  /**
   * If set, the host is locked out of further power cycles. The lockout ends when an operator clears it or the host has
   * been healthy for `clearAfterHealthyMs`.
   */
  readonly lockout?: { readonly at: Instant; readonly sentence: string }
  /**
   * The start times of up to 32 power cycles, newest last. They are used to enforce the limit on cycles per 24 hours.
   */
  readonly cycleTimes: readonly Instant[]
  /** Those of the `cycleTimes` after which the host came back. Only messages use them. */
  readonly successfulCycleTimes?: readonly Instant[]
  /** The latest cut of the host's outlets. Only a pair stores it, because its instances do not share their events. */
  readonly lastCut?: { readonly at: Instant; readonly operation: string; readonly plannedAs?: PlannedCycle }
  /** The clean shutdown or reboot that took the host down. It is kept until the host is seen running. */
  readonly stop?: HostStop
  /** The owner's shutdown or reboot, while the node is still stopping its guests. Only a later process acts on it. */
  readonly announcedStop?: HostStop
  /**
   * The last reply of the services of a host that has announced a reboot. Unlike `stop`, it is kept until they reply
   * again, even if the node has rejoined its cluster. Only messages use it.
   */
  readonly rebootingSince?: Instant
  /** The time since which the host has been drawing only standby power. It is cleared when the power draw rises. */
  readonly standbySince?: Instant
  /** Whether the watchdog saw the host fall silent. It is stored only for a node whose peers are all off. */
  readonly isSilenceWatched?: boolean
  /** A time at which this node ran before it was left unwatched. It is kept until the node runs again. */
  readonly unwatchedSince?: Instant
  /** A time since which this node has missed no check, and no peer has booted. It tells a later process that nobody saw it fall silent. */
  readonly repliesSince?: Instant
  readonly draw?: LearnedDraw
  /** The first of a series of signs that the host is starting. It limits how long these signs can delay recovery. */
  readonly startingSince?: Instant
  readonly bootGraceUntil?: Instant
  /** When the meter first showed that the silent host was restarting by itself. It is kept until the host is up. */
  readonly restartSeenAt?: Instant
  /** The time of the host's first reply after its outlet was last turned on. */
  readonly backAt?: Instant
  /** Set while the watchdog is starting the host, which has not replied since it was turned on. */
  readonly waking?: StartAttempt
  readonly starts?: { readonly [After in OffCause]?: StartResult }
  readonly macs?: MacAddresses
  readonly seenRunning?: SeenRunning
  readonly witnesses?: NodeWitnesses
  /** The address at which the host has answered on port 8006. It says nothing about a host that has another one now. */
  readonly proxmoxPortAddress?: string
  /**
   * The reason why the host's configured outlets are suspected to be wrong. The field is cleared by an operator, or by
   * a power cycle that verifies the outlets. `isFromMeters` says that a reboot or shutdown has shown it, without harm.
   */
  readonly mappingSuspect?: { readonly at: Instant; readonly sentence: string; readonly isFromMeters?: true }
  /**
   * A warning that the last power cycle may have switched the wrong outlet. If the host does not boot in time, the
   * warning is moved to `mappingSuspect`.
   */
  readonly mappingDoubt?: string
  readonly mappingVerifiedAt?: Instant
  /**
   * The outlets that are known to power the host, as `DEVICE/OUTLET`. An outlet is added after a successful
   * verification power cycle or recovery.
   */
  readonly provenOutlets?: readonly string[]
  /** The `mappingHash` that the host had when a load test last confirmed its outlets. */
  readonly loadTestedMapping?: string
  /** The most recent tests and recoveries that brought the host back, newest last. */
  readonly proofs?: readonly RecoveryProof[]
  /** The node's last report on its hardware timer. It is undefined if the timer is off. */
  readonly timer?: HardwareTimer
  /** Set while the node is known to have no service that repairs its network. */
  readonly lacksNetworkRescue?: true
  /** Set after the host was power-cycled to verify its outlets, while the watchdog waits for it to come back. */
  readonly verifying?: {
    readonly operation: string
    readonly outlets: readonly string[]
    readonly stoppedResponding: boolean
    /**
     * The timestamps of the power cycle:
     * - `offAt`: the outlets were confirmed to be off.
     * - `onAt`: the outlets were turned on.
     * - `since`: the outlets were confirmed to be on.
     */
    readonly offAt?: Instant
    readonly onAt?: Instant
    readonly since: Instant
    readonly until: Instant
  }
}

/**
 * An outage of a host. It begins when the host is found down or hung, and ends once the host has been healthy for
 * `clearAfterHealthyMs`.
 */
export type Outage = {
  readonly id: string
  readonly startedAt: Instant
  readonly verdict: Verdict
  readonly cycles: number
  /** The number of power cycles that dry-run mode reported but did not carry out. */
  readonly wouldCycles: number
  readonly wouldCycleAt?: Instant
  /** The first of these since the host last failed. */
  readonly firstWouldCycleAt?: Instant
  readonly recoveredAt?: Instant
  /** The time of the most recent relapse, in which the host recovered but failed again before the outage ended. */
  readonly relapsedAt?: Instant
  readonly limitReported?: boolean
  /** For a host with `mayBeOff`, whether there is evidence that it has failed instead of being off or asleep. */
  readonly isConfirmed?: boolean
  /** The outlets that were switched in the last completed power cycle. */
  readonly cycledBy?: readonly string[]
  /** The time at which the last power cycle turned the outlets on. */
  readonly onAt?: Instant
  /** The time at which the last cut began, if it was a short one and is not yet known to have restarted the host. */
  readonly shortCutAt?: Instant
  /** Set if a short cut has left the host in standby. Its return then proves nothing. */
  readonly hasStayedOff?: true
  /** How long it took to detect the host's most recent failure, from its last reply until it was declared down. */
  readonly noticeMs?: number
}

/** The identity of a power device, recorded on first use. */
export type PinnedDeviceIdentity = {
  readonly device: string
  readonly deviceId: string
  readonly model: string
  readonly at: Instant
  readonly aliases: Readonly<Record<string, string>>
  /** All outlets of the device, or undefined if its driver cannot list them. */
  readonly outlets?: readonly string[]
  /** Whether a timer that is armed before the OFF was still running after it, by outlet, as of the last power cycle. */
  readonly timerSurvivedOff?: Readonly<Record<string, boolean>>
}

/** The stored state of one outlet. */
export type OutletRecord = {
  readonly key: string
  /** The time at which the outlet was first found off, if the watchdog did not turn it off. */
  readonly manuallyOffSince?: Instant
  /**
   * The reason why the device's built-in protection turned the outlet off. The reason is kept until the outlet is on
   * again, because a device stops reporting the fault once it has cooled down.
   */
  readonly tripped?: string
  /** The request that keeps the outlet off. The outlet is turned on again when the request ends. */
  readonly offOnPurpose?: {
    readonly request: string
    readonly target: string
    readonly by: string
    readonly at: Instant
  }
  readonly lastState?: 'on' | 'off' | 'unknown'
  /** Set if the device's auto-on timer could not be disarmed. The timer may turn the outlet on until this time. */
  readonly timerUntil?: Instant
}

export type Meta = {
  readonly key: 'meta'
  readonly epoch: number
  readonly nextId: number
  /**
   * The boot ID of the watchdog's machine, recorded at start-up. When the ID changes, `rebootedAt` is set to the
   * machine's boot time.
   */
  readonly lastBootId?: string
  readonly rebootedAt?: Instant
  readonly lastCycleEndedAt?: Instant
  readonly forcedDryRun?: string
  /** The last reported number of nodes in each Proxmox cluster. */
  readonly clusterSizes?: Readonly<Record<string, number>>
  /** The hosts that were last reported as the nodes of each Proxmox cluster. */
  readonly clusterNodes?: Readonly<Record<string, readonly string[]>>
  /** The first scan for applications in each Proxmox cluster. */
  readonly firstScans?: Readonly<Record<string, FirstScanRecord>>
  /** Defined from a migration until `listFinishedRows` has run. No other code reads it. */
  readonly awaitsConfiguration?: boolean
  /** The time at which the last weekly report was due, in Unix milliseconds. It is stored before the report is sent. */
  readonly reportDueMs?: number
  /** How many weekly reports have given each open risk in full, by the fingerprint of the risk. */
  readonly toldRisks?: Readonly<Record<string, number>>
  /**
   * The outlets that a previous leader may still turn on. This field and `takeovers` (the times of recent leader
   * changes) are used only with multiple watchdog instances.
   */
  readonly inheritedPowerOns?: Readonly<Record<string, InheritedPowerOn>>
  readonly takeovers?: readonly Instant[]
  /** The instance that made the latest takeover, unless it had been the leader before. */
  readonly successor?: string
}

const emptyCollection = <Row>(): Record<string, Row> => ({})

/**
 * The durable collections and the types of their rows. All other lists of durable collections are derived from this
 * object.
 */
const DURABLE_COLLECTIONS = {
  hosts: emptyCollection<HostRecord>(),
  requests: emptyCollection<PowerRequest>(),
  operations: emptyCollection<PowerOperation>(),
  commands: emptyCollection<Command>(),
  pins: emptyCollection<PinnedDeviceIdentity>(),
  outlets: emptyCollection<OutletRecord>(),
  /** The watchdog's own alerts, by name and subject. */
  alerts: emptyCollection<AlertRecord>(),
  upsUnits: emptyCollection<StoredUpsState>(),
  powerOutages: emptyCollection<PowerOutage>(),
  learnedTimes: emptyCollection<MeasuredDurations>(),
  updateRuns: emptyCollection<UpdateRun>(),
  /** Tracks the nodes whose fencing watchdog is disarmed or needs to be re-armed, keyed by `CLUSTER/NODE`. */
  disarms: emptyCollection<DisarmRow>(),
  /** The reset history of each VM, keyed by `CLUSTER/qemu/VMID`. It is used to enforce the reset limits. */
  guestRecords: emptyCollection<GuestRecord>(),
  /** The attempts to bring lost guests back, keyed by `CLUSTER/TYPE/VMID`. */
  guestRepairs: emptyCollection<GuestRepair>(),
  /** The applications of each guest and the owner's choices about them, keyed by `CLUSTER/TYPE/VMID`. */
  guestApplications: emptyCollection<ApplicationRecord>(),
  /** The attempts to start failed services, keyed by `CLUSTER/NODE/SERVICE`. */
  serviceRepairs: emptyCollection<ServiceRepair>(),
  dependencies: emptyCollection<DependencyMap>(),
  meta: emptyCollection<Meta>(),
}

export type DurableCollections = typeof DURABLE_COLLECTIONS
export type DurableCollectionName = keyof DurableCollections
export const DURABLE_COLLECTION_NAMES = Object.keys(DURABLE_COLLECTIONS) as readonly DurableCollectionName[]

/** Returns an object that maps the name of each durable collection to `make(name)`. */
export function mapDurableCollections<T>(make: (name: DurableCollectionName) => T): Record<DurableCollectionName, T> {
  return Object.fromEntries(DURABLE_COLLECTION_NAMES.map((name) => [name, make(name)])) as Record<
    DurableCollectionName,
    T
  >
}

/** The stored state that a new process reads from its journal. */
export type Snapshot = { readonly [C in keyof DurableCollections]: DurableCollections[C] }

/** The current state of a host. It is deliberately not persisted, because stale probe results are useless. */
export type LiveHostState = {
  readonly host: string
  readonly latest: Readonly<Record<string, Evidence>>
  readonly verdict: Verdict
  readonly verdictSince: Instant
  /** The number of consecutive probe rounds without a reply. */
  readonly failures: number
  readonly unknownRounds: number
  /** The number of consecutive probe rounds in which the host's kernel replied but its userland did not. */
  readonly wedgedRounds: number
  /**
   * The time since which the host has been failing its probes even though other nodes report it as a cluster member.
   */
  readonly contradictedSince?: Instant
  /** Set while the host is silent, but one of its guests responds. */
  readonly guestReply?: GuestReply
  /**
   * The send time of the last successful probe, also of one of its guests. `lastUserlandLifeAt` is the send time of the
   * last probe that the host's userland replied to.
   */
  readonly lastLifeAt?: Instant
  readonly lastUserlandLifeAt?: Instant
  readonly healthySince?: Instant
  /** Whether this process has seen the host up, and not merely its kernel responding. */
  readonly wasSeenUp?: boolean
  /** The time at which the host last came up after having been down. */
  readonly returnedAt?: Instant
  /** The time of the last reply before the host's most recent silence. */
  readonly silentAfter?: Instant
  /** The time at which the kernel alone last replied again after a silence. */
  readonly kernelBackAt?: Instant
  /** The time since which only the kernel has been replying, if the host appears to be booting. */
  readonly bootingSince?: Instant
  /** What the meter showed when the host last replied, or just before the watchdog cut its power. */
  readonly earlierWatts?: number
  readonly timedBoot?: TimedBoot
  readonly refusals: readonly Hold<GuardCode>[]
  readonly refusedSince?: Instant
  readonly holdReported?: boolean
  readonly isCutAnnounced?: true
  /** The last operation that was cancelled before cutting power, and the number of consecutive cancellations. */
  readonly abandoned?: { readonly at: Instant; readonly times: number; readonly sentence: string }
}

/** The draw of each outlet of a device that was on, at one poll. */
export type MeterPoll = { readonly at: Instant; readonly watts: Readonly<Record<string, number>> }

export type LiveDeviceState = {
  readonly device: string
  readonly reachable: boolean | undefined
  readonly since: Instant
  readonly lastError?: { readonly code: string; readonly sentence: string }
  readonly readings: Readonly<Record<string, TimedOutletReading>>
  /** The outlets that are above their power limit. `since` is when the outlet first exceeded the limit. */
  readonly highPower: Readonly<Record<string, { readonly since: Instant; readonly reported: boolean }>>
  /** The faults found by the last check, keyed by outlet. Only outlets that power hosts are included. */
  readonly faults?: Readonly<Record<string, readonly OutletFault[]>>
  readonly failureReported: boolean
  readonly identityOk?: boolean
  readonly failures: number
  /** The host that ran the device's hub when the device stopped responding, if HA manages that hub. */
  readonly hubHost?: string
  /** The number of polls in a row in which each outlet's draw has changed. */
  readonly meterChanges?: Readonly<Record<string, number>>
  /** The recent polls of the meters, oldest first. */
  readonly meterLog?: readonly MeterPoll[]
}

export type ProbeRoundState = {
  readonly key: 'now'
  readonly round: number
  readonly at: Instant
  /**
   * The start time of this process. It also gives a minimum age for timestamps from an earlier boot, which could
   * otherwise appear too recent if the wall clock was set back.
   */
  readonly startedAt: Instant
  readonly graceFrom: Instant
  readonly lastTickAt: Instant
  /** The latest forward step of the wall clock. */
  readonly clockStep?: ClockStep
  readonly referencesAnswer: boolean | undefined
  readonly isolatedSince?: Instant
  /** The failed host on which all reference targets run. It is set only while other evidence shows that the network works. */
  readonly failedReferenceCarrier?: string
  /** The time of the last round in which the gateway may not have been routing. */
  readonly routingInDoubtAt?: Instant
  /** The start time of each ongoing mass outage (too many unresponsive hosts), keyed by cluster. */
  readonly storms: Readonly<Record<string, Instant>>
  readonly stormCanary?: { readonly host: string; readonly at: Instant }
  readonly storeOk: boolean
  readonly brokenProbes: readonly string[]
  readonly stopping: boolean
  /**
   * Whether there are breadcrumb files left to read. A breadcrumb file records an outlet that an earlier process turned
   * off.
   */
  readonly hasUnreadBreadcrumbs?: boolean
  /** The state of the other instances, or undefined if the watchdog runs as a single instance. */
  readonly pair?: MultiInstanceStatus
}

/**
 * Cluster data for the safety guards, supplied by components outside the core. A component that is not configured
 * supplies no data.
 */
export type ClusterFeeds = {
  /**
   * The status of each Proxmox cluster, keyed by its configured name. A cluster has no entry until one of its nodes has
   * reported.
   */
  readonly peers: Readonly<Record<string, ClusterPeerStatus>>
  /** The clusters whose nodes are polled. */
  readonly peersConfigured: readonly string[]
  /** The number of API endpoints that are polled in each cluster. */
  readonly peersAsked?: Readonly<Record<string, number>>
  /** Why the login test failed, for each host that has its own SSH settings. */
  readonly loginFailures?: Readonly<Record<string, string>>
}

/**
 * The status of the configured hosts in one Proxmox cluster, as reported by the cluster's nodes. Hosts that do not
 * belong to the cluster are omitted.
 */
export type ClusterPeerStatus = {
  /**
   * The time at which this status was read from a node with quorum. If no such node can be trusted, the time of the
   * most recent poll is used.
   */
  readonly at: Instant
  readonly quorate: boolean
  /** The hosts that are nodes of the cluster, whether online or offline. */
  readonly nodes: readonly string[]
  /**
   * The Proxmox node name of each host, keyed by host name. Hosts that have the same name as their node are omitted.
   */
  readonly nodeNames?: Readonly<Record<string, string>>
  /**
   * The hosts that may be cluster nodes but could not be matched to a node. Each value is a message that explains what
   * to configure.
   */
  readonly unmatched?: Readonly<Record<string, string>>
  /**
   * The name of the node that runs the watchdog's guest, if that node could not be matched to a configured host. Any
   * host in `unmatched` could then be running the watchdog. Undefined if `unmatched` is empty.
   */
  readonly ownNodeWithoutHost?: string
  /** Those of the `unmatched` hosts whose node was removed from the cluster. Their machines may have another use now. */
  readonly formerNodes?: readonly string[]
  /** The hosts that are cluster members, according to the nodes that have quorum. */
  readonly members: readonly string[]
  /** A description of any disagreement between the nodes about the state of the cluster. */
  readonly viewsDisagree?: string
  readonly haBusy?: string
  /** Whether `haBusy` is not expected to end by itself. */
  readonly isHaStuck?: boolean
  /**
   * The hosts that HA is fencing. The `ha-transition` safety guard does not apply to these hosts, because HA is
   * expected to react to their failure.
   */
  readonly fencedNodes: readonly string[]
  /** The hosts that have lost quorum while HA was active, and are about to reset themselves. */
  readonly selfFencing?: readonly string[]
  /** Set if HA is known to have no resources and no active watchdog, so that no node can fence itself. */
  readonly isHaUnused?: true
  readonly costsQuorum: readonly string[]
  readonly storageTrouble?: string
  /** The names of the inactive storages and of the Ceph health checks behind `storageTrouble`. */
  readonly storageTroubleCauses?: readonly string[]
  /** Those of the causes that may affect each host's guests or tasks. A host has no entry if that is not known. */
  readonly storageTroubleByHost?: Readonly<Record<string, readonly string[]>>
  /** When each host was last listed with a cause in `storageTroubleByHost`. The core sets this field. */
  readonly storageUses?: readonly { readonly host: string; readonly cause: string; readonly at: Instant }[]
  /**
   * The time at which the cluster's current storage problems began. The core sets this field when it receives the
   * cluster's status.
   */
  readonly storageTroubleSince?: Instant
  readonly tasks: Readonly<Record<string, string>>
  readonly cleanStops: Readonly<Record<string, CleanStop>>
  /** The stops that the journals have announced for the hosts that are still online. */
  readonly announcedStops?: Readonly<Record<string, CleanStop>>
  /** The hosts whose journal showed a crash shortly before they stopped responding. */
  readonly crashedHosts?: readonly string[]
  readonly inMaintenance: readonly string[]
  /** The hosts on which the watchdog runs inside a guest, according to the dependency map. */
  readonly watchdogHosts: readonly string[]
  readonly boots?: Readonly<Record<string, HostBoot>>
  /** The number of nodes in the cluster, including those that are not configured as hosts. */
  readonly size?: number
  /** The other nodes' reports about each host, keyed by host name. A host's report about itself is excluded. */
  readonly words?: Readonly<Record<string, PeerReports>>
}

/** The current boot of a host. */
export type HostBoot = {
  /** The boot time, calculated from the uptime that the host reports. */
  readonly at: Instant
  /** When the uptime was read. */
  readonly readAt: Instant
  /** The host's last sign of life before this boot, if its journal shows a clean reboot. */
  readonly rebootBeganAt?: Instant
  /** Set if its journal shows a clean shutdown that upsmon did not order. */
  readonly followsShutdown?: true
}

export type PeerReports = {
  /** The time of the newest usable report, or undefined if no other node has reported recently. */
  readonly at?: Instant
  /** Whether one of the reporting nodes has quorum. */
  readonly quorate: boolean
  /** The nodes that saw the host as a member at their last poll. */
  readonly seenBy: readonly string[]
  /**
   * The votes of the unreachable nodes and the QDevice, or undefined if they are not known yet. After a network
   * partition, the unreachable nodes may have quorum even though the reporting nodes do not.
   */
  readonly elsewhere?: UnreachableVotes
}

/**
 * The quorum votes of cluster members that cannot be reached. These members may still be running on the other side of a
 * network partition.
 */
export type UnreachableVotes = {
  readonly neededVotes: number
  /** The votes of configured hosts, by name. */
  readonly hosts: Readonly<Record<string, number>>
  /**
   * The hosts that are assumed to be off, because they were shut down cleanly or were already offline before the
   * cluster lost quorum.
   */
  readonly awayBefore: readonly string[]
  /** The votes of the QDevice and of nodes that are not configured as hosts, by name. */
  readonly others: Readonly<Record<string, number>>
}

export type VolatileCollections = {
  liveHosts: Record<string, LiveHostState>
  liveDevices: Record<string, LiveDeviceState>
  liveRound: Record<string, ProbeRoundState>
  feeds: Record<string, ClusterFeeds & { readonly key: 'feeds' }>
  liveUps: Record<string, LiveUpsState>
  powerSites: Record<string, PowerPlanCluster>
}

export type Collections = DurableCollections & VolatileCollections
export type CollectionName = keyof Collections

export type State = Readonly<{ [C in CollectionName]: Readonly<Collections[C]> }> & { readonly policy: Policy }

/** Sets one row, or removes it if `value` is undefined. All state changes take this form. */
export type Change = {
  [C in CollectionName]: {
    readonly collection: C
    readonly key: string
    readonly value: Collections[C][string] | undefined
  }
}[CollectionName]

/** A state change that comes from a service outside the core. The core only stores and reads these rows. */
export type ServiceChange = Extract<
  Change,
  {
    readonly collection:
      | 'disarms'
      | 'guestRecords'
      | 'guestRepairs'
      | 'guestApplications'
      | 'dependencies'
      | 'learnedTimes'
      | 'meta'
  }
>

/** An event for the history. It is stored in the same transaction as the state changes. */
export type Event = {
  readonly code: EventCode
  readonly severity: Severity
  readonly at: Instant
  readonly host?: string
  readonly device?: string
  readonly outlet?: string
  readonly operation?: string
  /** The guest, such as `main/qemu/100`. It is used for notification labels, and is stored as a fact. */
  readonly guest?: string
  readonly guards?: readonly string[]
  readonly facts?: EventFacts
  /** A message that says what happened, why, and what comes next. It never contains a secret. */
  readonly sentence: string
}

/** The fields of an event that other code reads. Facts are stored, but are not part of the API. */
export type EventFacts = {
  /** The kind of action that an update has sent, such as `reboot`, or `shut-down` if the plan has shut a host down. */
  readonly action?: string
  /** The guest that the event is about, such as `main/qemu/100`. */
  readonly guest?: string
  /** The host that the guest was on at that time. */
  readonly guestHost?: string
  /** Set if an operator has ordered the reset of the guest. */
  readonly isOrdered?: true
  /** Set if the guest that is being reset has failed for the third time within a day. */
  readonly isRepeated?: true
  /** Set if a host is wedged because only its guests respond. */
  readonly hasGuestReply?: true
  /** Why the guest had to be brought back. */
  readonly loss?: LossCause
  /** Why power was cut, unless it was to recover a host that had failed. */
  readonly plannedAs?: PlannedCycle
  /** The wall clock times of a rebooted node's last sign of life and of its boot. */
  readonly absence?: {
    readonly fromMs: number
    readonly untilMs: number
    readonly cause: 'failure' | 'planned' | 'unknown'
  }
  /** The configured mode, at a start or a reload. */
  readonly mode?: Policy['mode']
  /** The names of what dry-run mode has kept the watchdog from shutting down, resetting or starting. */
  readonly spared?: readonly string[]
  /** The name of the UPS that was replaced. */
  readonly ups?: string
  /** The evidence on which a cut, shutdown or start rested, in a few lines for people. */
  readonly basis?: readonly string[]
}

/** The result of polling a power device. */
export type DevicePoll =
  | {
      readonly kind: 'device-read'
      readonly device: string
      readonly identity?: { readonly deviceId: string; readonly model: string }
      readonly readings: Readonly<Record<string, TimedOutletReading>>
      /** Whether the readings cover all outlets of the device. */
      readonly coversAllOutlets?: boolean
    }
  | { readonly kind: 'device-failed'; readonly device: string; readonly code: string; readonly sentence: string }

/** An input to the core. */
export type Input =
  /**
   * Signals that the process has started. Breadcrumb files record the outlets that an earlier process turned off. If
   * there are too many files to read at start-up, `unreadBreadcrumbs` is set. Its `lastId` is the highest operation ID
   * in the unread files.
   */
  | {
      readonly kind: 'started'
      readonly breadcrumbs: readonly LoadedBreadcrumb[]
      readonly stateLossReason?: string
      readonly unreadBreadcrumbs?: { readonly lastId: number }
    }
  /**
   * A batch of breadcrumb files, which record the outlets that an earlier process turned off. If there are too many
   * files to read at start-up, they are scanned in the background. After the scan, they are delivered in these batches.
   */
  | { readonly kind: 'marks-found'; readonly breadcrumbs: readonly LoadedBreadcrumb[] }
  /** A new configuration. `readdressedHosts` lists the hosts whose address or probes have changed. */
  | { readonly kind: 'configured'; readonly policy: Policy; readonly readdressedHosts?: readonly string[] }
  | { readonly kind: 'round'; readonly round: number; readonly evidence: readonly Evidence[] }
  /**
   * The results of extra probes that ran outside the regular probe rounds. For example, a host is probed just before an
   * OFF command, or to check its outlet mapping.
   */
  | { readonly kind: 'probed'; readonly evidence: readonly Evidence[] }
  | DevicePoll
  /** A batch of device polls. Batching saves CPU time, because each input causes the core to iterate over all hosts. */
  | { readonly kind: 'devices-looked-at'; readonly devicePolls: readonly DevicePoll[] }
  | { readonly kind: 'command-result'; readonly command: string; readonly result: CommandResult }
  | { readonly kind: 'operator'; readonly order: OperatorRequest }
  | { readonly kind: 'fed'; readonly feeds: ClusterFeeds }
  | { readonly kind: 'ups-read'; readonly readings: readonly UpsReading[] }
  /** The state of a Proxmox cluster, for the power failure plan. */
  | { readonly kind: 'logins-tested'; readonly failures: Readonly<Record<string, string>> }
  | { readonly kind: 'power-site'; readonly site: PowerPlanCluster }
  | { readonly kind: 'action-result'; readonly action: string; readonly result: ActionResult }
  | { readonly kind: 'guests-lost'; readonly lost: LostGuests }
  /** A person's order to start a guest that HA has given up on. */
  | ({ readonly kind: 'guest-repair-order' } & Pick<GuestRepair, 'cluster' | 'guest' | 'name' | 'node'>)
  | { readonly kind: 'services-failed'; readonly cluster: string; readonly services: readonly FailedService[] }
  | { readonly kind: 'update-order'; readonly order: UpdateOrder }
  | { readonly kind: 'macs-read'; readonly hosts: readonly { readonly host: string; readonly macs: MacAddresses }[] }
  | {
      readonly kind: 'witnesses-found'
      readonly host: string
      readonly node: string
      readonly list: readonly Witness[]
    }
  | { readonly kind: 'rescue-read'; readonly host: string; readonly isMissing: boolean }
  | { readonly kind: 'timer-read'; readonly host: string; readonly timer: HardwareTimer }
  /**
   * Host and cluster data for a rolling update. `run` is the update's ID, and `turn` is the value of its change counter
   * when data collection began. The core discards the data if either value is out of date.
   */
  | {
      readonly kind: 'update-observation'
      readonly run: string
      readonly turn: number
      readonly observation: UpdateObservation
    }
  | { readonly kind: 'store'; readonly ok: boolean; readonly sentence: string }
  /**
   * An event from outside the core, such as a rejected configuration or a late probe round. The core reports and stores
   * it.
   */
  | {
      readonly kind: 'noted'
      readonly code: EventCode
      readonly sentence: string
      readonly host?: string
      readonly guest?: string
      readonly facts?: EventFacts
      /** Set if the event reports a decision about the reset or the restart of a guest. */
      readonly reset?: RecordedReset
      /** Overrides the default severity of the event code. */
      readonly severity?: Severity
    }
  /**
   * The state of an alert that is evaluated by a component outside the core. Reporting the same state again has no
   * effect. After a restart, an alert keeps its stored state until its component reports it again.
   */
  | {
      readonly kind: 'observed'
      readonly name: ObservedAlertName
      /** The subject of the alert, such as a notification channel. It is empty if the alert has only one instance. */
      readonly subject: string
      readonly holds: boolean
      /** Additional labels for the alert. They do not change while the alert is firing. */
      readonly labels?: Readonly<Record<string, string>>
      readonly facts?: AlertFacts
      readonly present?: Present
      /** A message that says why the alert is firing or why it was resolved. It never contains a secret. */
      readonly sentence: Words
    }
  | { readonly kind: 'service-changes'; readonly changes: readonly ServiceChange[] }
  | MultiInstanceInput
  /** A power operation has finished waiting for the pending messages. */
  | { readonly kind: 'cut-announced'; readonly operation: string }
  | { readonly kind: 'stopping' }
  | { readonly kind: 'wake' }

export type LoadedBreadcrumb = {
  readonly operation: string
  readonly target: string
  readonly device: string
  readonly outlet: string
  readonly deviceId?: string
  readonly reason: string
  readonly offAt: Instant
  readonly holdMs: number
}

/** A request from an operator. `by` identifies the operator in the history. */
export type OperatorRequest = { readonly by: string } & (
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

/**
 * A side effect that the engine runs after the state changes are committed. The `probe` effect probes hosts outside the
 * regular probe rounds, and results in a `probed` input.
 */
export type Effect =
  | { readonly kind: 'command'; readonly command: Command }
  | { readonly kind: 'probe'; readonly hosts: readonly string[] }
  /**
   * A cluster action. It is sent only after the state changes are committed, and results in an `action-result` input.
   */
  | { readonly kind: 'action'; readonly action: PlanAction }
  | { readonly kind: 'repair-action'; readonly action: RepairAction }
  | { readonly kind: 'update-action'; readonly action: UpdateAction }
  | ({ readonly kind: 'wake-on-lan'; readonly host: string } & WakeOnLan)
  | { readonly kind: 'breadcrumb-remove'; readonly operation: string }
  | {
      readonly kind: 'answer'
      readonly ok: boolean
      readonly code: string
      readonly sentence: string
      readonly operation?: string
      readonly hasWarning?: boolean
    }

export type Decision = {
  /** The state with `changes` applied. */
  readonly state: State
  readonly changes: readonly Change[]
  readonly events: readonly Event[]
  /**
   * The alert updates and informational alerts to add to the inbox, in order. They are stored in the same transaction
   * as `changes`.
   */
  readonly incoming: readonly InboxItem[]
  readonly effects: readonly Effect[]
  /** The time at which the core must run again if no input arrives first. */
  readonly wakeAt?: Instant
}

export type Takeover = {
  readonly name: string
  /** The name of the previous leader, or undefined if this instance is the first leader. */
  readonly from?: string
  readonly leaseMs: number
  readonly breadcrumbs: readonly LoadedBreadcrumb[]
}

export type MultiInstanceInput = {
  readonly kind: 'pair'
  readonly pair: Omit<MultiInstanceStatus, 'aloneSince'>
  /** The changes that synchronize the local state with etcd. */
  readonly rows?: readonly Change[]
  readonly takeover?: Takeover
  /**
   * The reason why the stored state may be incomplete. If this is set, automatic power switching is suspended until an
   * operator resumes it.
   */
  readonly uncertaintyReason?: string
  /** Whether this process was stalled for so long that its etcd lease expired unnoticed. */
  readonly wasStalled?: boolean
}

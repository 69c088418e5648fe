import type { Alert } from './alerts.ts'
import type { ApplicationChoiceRequest } from './applications.ts'
import type { Cluster } from './cluster.ts'
import type { Event } from './events.ts'
import type { GuestApplicationRows } from './page-applications.ts'
import type { PatchRunResponse } from './patching.ts'
import type { OrderRequest, Outlet } from './power.ts'
import type { Problem } from './problems.ts'
import type { Protection } from './protection.ts'
import type { Host } from './status.ts'
import type { UpdateRunResponse } from './updates.ts'
import type { UpsUnit } from './ups.ts'

/**
 * The internal API routes of the web page. The page and the server are released together, so these routes may change in
 * any version. The browser also loads this file, so schemas must be imported as types only.
 */
export const PAGE_PATHS = {
  /** Returns the support file of the problem of `?alert=ID`, as a download. It needs the operator role. */
  support: '/api/v1/page/support',
  /**
   * Returns an `OverviewUpdate` with the full overview, or with the changes since `?after=VERSION`. The page polls this
   * route.
   */
  overview: '/api/v1/page/overview',
  /**
   * Streams `OverviewUpdate` objects as server-sent events. The first event is sent immediately. The route also accepts
   * `?after=VERSION`.
   */
  stream: '/api/v1/page/stream',
  /** Returns the measurements of a host as a `HostHistory`. The `range` query parameter is a key of `GRAPH_RANGES`. */
  history: '/api/v1/page/hosts/:host/history',
  /** Returns the guests of all clusters as a `GuestList`. */
  guests: '/api/v1/page/guests',
  /** Returns the applications of all guests as an `ApplicationList`. */
  applications: '/api/v1/page/applications',
  /** Returns the `GuestDetails` of one guest, which is selected by a query parameter such as `?id=CLUSTER/qemu/100`. */
  guest: '/api/v1/page/guest',
  /** Returns the `ProblemReport` for the alert in `?alert=ID`. */
  problem: '/api/v1/page/problem',
  /** Returns the `PastProblems`. */
  pastProblems: '/api/v1/page/past-problems',
  /** Returns the power failure forecast as a `PowerPlan`. This may take seconds on a large site. */
  plan: '/api/v1/page/plan',
  /**
   * Accepts an `Action` by POST and returns its `ActionPreview`. It changes nothing, but requires the operator role.
   */
  preview: '/api/v1/page/preview',
} as const

/**
 * The maximum interval between updates on an event stream. A longer gap means that the connection was lost or that a
 * proxy is buffering the stream.
 */
export const STREAM_HEARTBEAT_MS = 2_000

/** Unix milliseconds on the watchdog's clock. Compare it with `OverviewUpdate.now`, never with the browser's clock. */
export type ServerTimeMs = number

/**
 * The status level that selects a display colour. `info` is used for planned work, and `unknown` for states that are
 * neutral or not known yet.
 */
export type Tone = 'ok' | 'info' | 'unknown' | 'warning' | 'critical'

export const SEVERITY_TONE = {
  debug: 'unknown',
  info: 'info',
  warning: 'warning',
  critical: 'critical',
  emergency: 'critical',
} as const

const SEVERITY_ORDER: readonly Tone[] = ['critical', 'warning', 'info', 'unknown', 'ok']

/** Compares tones by severity, so that the most severe tone sorts first. */
export const compareTones = (a: Tone, b: Tone) => SEVERITY_ORDER.indexOf(a) - SEVERITY_ORDER.indexOf(b)

/** A sentence for display. If `due` is set, the page appends a countdown to that time. */
export type CountdownMessage = { readonly sentence: string; readonly due?: ServerTimeMs }
export type StatusMessage = { readonly tone: Tone; readonly sentence: string }

/** The parts of the overview that are sent in full whenever they change. */
export type OverviewSections = {
  /**
   * The state of the redundant watchdog instances, or null if there is only one. `leaderUrl` links to the leader's page
   * if this instance is not the leader.
   */
  readonly pair: { readonly instances: readonly StatusMessage[]; readonly leaderUrl?: string } | null
  /**
   * The summary at the top of the page. `problem` is the ID of the problem that the summary describes, if any. `note`
   * says what still works, or what is not watched.
   */
  readonly headline: StatusMessage & { readonly problem?: string; readonly note?: string }
  readonly guestCounts: GuestCounts
  /** The number of applications that would not ring, because their owner has not chosen yet. */
  readonly unansweredApplications: number
  /** The risks that the owner has not accepted, the gravest first. */
  readonly risks: readonly RiskRow[]
  readonly protection: readonly Protection[]
  /** The reasons why notifications are not being delivered, if any. The page shows them above everything else. */
  readonly undelivered: readonly StatusMessage[]
  readonly mode: {
    readonly state: 'armed' | 'paused' | 'dry-run'
    readonly sentence: string
    /**
     * True if the "resume all hosts" action has something to undo: the user has paused all hosts, or dry-run mode is
     * forced.
     */
    readonly resumable: boolean
  }
  readonly watchdog: {
    readonly version: string
    readonly started: ServerTimeMs
    readonly intervalMs: number
    readonly lastRound?: ServerTimeMs
    /** True if probe rounds have stopped. The host data is then outdated even though the page is connected. */
    readonly stale: boolean
    /** The names of the notification channels through which a test alert can be sent. */
    readonly channels: readonly string[]
    /** Says how to get to the shell in which the watchdog's commands work, if it runs in a container. */
    readonly shellHint?: string
  }
  /**
   * The status of the power failure plan, or null if the plan is not running. `next` describes the next stage that is
   * due.
   */
  readonly powerFailure: { readonly next?: CountdownMessage } | null
  /**
   * The UPS status, or null if no UPS is configured. `plan` describes each stage of the power failure plan in one
   * sentence.
   */
  readonly ups: { readonly units: readonly UpsUnitRow[]; readonly plan: readonly string[] } | null
  /** The state of host updates, or null if they are not configured. `hosts` lists the hosts that can be updated. */
  readonly updates: {
    readonly schedule: string
    readonly hosts: readonly string[]
    readonly securityOnly: boolean
    readonly windowClosed: boolean
    readonly run?: UpdateRunRow
  } | null
  /**
   * The pending package updates of each node. `packages` is undefined if the list of updates could not be read.
   * `isPartial` is set if it counts only Proxmox's own packages.
   */
  readonly pendingUpdates: readonly {
    readonly node: string
    readonly packages?: number
    readonly isPartial?: boolean
    readonly needsReboot: boolean
  }[]
  /** The latest guest patching run, or null until Ansible has reported one. */
  readonly patching: {
    readonly state: PatchRunResponse['state']
    readonly started: ServerTimeMs
    readonly sentences: readonly string[]
  } | null
  /**
   * Lists disarmed node watchdogs and active operator requests, such as pauses. Requests that already appear as
   * problems are omitted. `end` is the action that cancels the request or re-arms the node watchdog.
   */
  readonly requests: readonly { readonly id: string; readonly sentence: string; readonly end?: Action }[]
  readonly silences: readonly SilenceRow[]
  /** The total number of firing alerts, which may exceed the number of rows in the `alerts` table. */
  readonly firing: number
  /** The most recent events, newest first. A change in this list makes the page reload any open detail view. */
  readonly events: readonly Event[]
}

/** The parts of the overview that are sent row by row. Each table is in display order, with problems first. */
export type OverviewTables = {
  readonly problems: readonly ProblemRow[]
  readonly hosts: readonly HostRow[]
  readonly guests: readonly GuestTile[]
  readonly devices: readonly DeviceRow[]
  readonly clusters: readonly ClusterRow[]
  /** The firing alerts. */
  readonly alerts: readonly AlertRow[]
}

export type Overview = OverviewSections & OverviewTables

/** A row of the problems table. It describes either a problem or planned work, such as maintenance. */
export type ProblemRow = Pick<
  Problem,
  | 'id'
  | 'kind'
  | 'planned'
  | 'title'
  | 'detail'
  | 'doing'
  | 'action'
  | 'acknowledgedBy'
  | 'silenced'
  | 'runbook'
  | 'alerts'
> & {
  readonly tone: Tone
  readonly due?: { readonly what: string; readonly at: ServerTimeMs }
  readonly since: ServerTimeMs
  /** The consequences of the problem, most severe first. */
  readonly consequences: readonly StatusMessage[]
  /** The name of its first alert. Notices with the same name share a line. */
  readonly name?: string
  /** The screen of the problem's subject, such as its host. */
  readonly link?: { readonly screen: string; readonly id?: string }
  /** The alert by which an order names this problem. */
  readonly alert?: Pick<AlertRow, 'id' | 'silenceId'>
  /** The alert that "Ignore" is about. */
  readonly subjectAlert?: Pick<AlertRow, 'id' | 'ignorable'>
  /** The action that may resolve the problem. */
  readonly remedy?: Action
  /** The actions for the guests that are down, other than the problem's own subject. */
  readonly guestActions?: readonly GuestAction[]
  /** The remedies of its alerts. */
  readonly alertRemedies?: readonly AlertRemedy[]
  /** It is set for every problem of dead applications, and empty if none of their guests can be restarted now. */
  readonly restarts?: readonly RestartAction[]
  /** Set if its applications are in several guests, so that even a single restart has to name its guest. */
  readonly hasSeveralGuests?: boolean
  /** Set if each of its alerts has a remedy, which then takes the place of "Acknowledge". */
  readonly hasRemedyForAll?: boolean
  readonly downAfterOffers?: readonly DownAfterOffer[]
}

export type TimelineRow = StatusMessage & {
  readonly at: string
  /** The earlier rows that this one replaces, oldest first. The page shows them on request. */
  readonly folded?: readonly TimelineRow[]
  /** The evidence on which a cut, shutdown or start rested. */
  readonly basis?: readonly string[]
}

/** The history of a problem. Its `tone`, `title` and `lines` are shown if the overview no longer lists it. */
export type ProblemReport = Pick<ProblemRow, 'tone' | 'title' | 'link' | 'runbook'> & {
  /** The ID of the problem's row, until it has ended. A later problem may have the same ID. */
  readonly id?: string
  readonly ended?: ServerTimeMs
  /** Set if the problem has had its ending. One of its alerts, such as that about a reboot, may still be listed. */
  readonly isClosed?: true
  /** Set while the alert fires and is ignored. `rule` is the ID of the ignore rule, and `since` the alert's start. */
  readonly ignored?: { readonly rule: number; readonly since: ServerTimeMs }
  readonly lines: readonly string[]
  readonly timeline: readonly TimelineRow[]
  /** Says which channel got the newest post, and why that was as loud as it was. */
  readonly newestPost?: Pick<TimelineRow, 'at' | 'sentence'>
  readonly guests: readonly GuestRow[]
  readonly alerts: readonly Pick<Alert, 'id' | 'summary' | 'status' | 'severity'>[]
}

/** The characters that encode the result of each probe round in `HostRow.answers`. */
export const PROBE_RESULT_SYMBOLS = { all: '+', some: '~', none: '-', unknown: '?' } as const
export const PROBE_HISTORY_LENGTH = 30
/** The characters that encode each day in `HostRow.availability`. `brief` means an outage of less than an hour. */
export const AVAILABILITY_SYMBOLS = { up: '+', planned: 'p', brief: '~', down: '-', unknown: '?' } as const
export const AVAILABILITY_DAYS = 30

/** The time ranges of graphs, in milliseconds. */
export const GRAPH_RANGES = { hour: 3_600_000, day: 86_400_000, week: 604_800_000, month: 2_592_000_000 } as const
export type GraphRange = keyof typeof GRAPH_RANGES

export type HostRow = Pick<Host, 'address' | 'cluster' | 'verdict' | 'watchedOnly'> & {
  /** The name of the host. */
  readonly id: string
  /**
   * The text of the status badge. It is more detailed than `verdict`, because it also shows a missed probe round or
   * planned downtime.
   */
  readonly state: string
  readonly tone: Tone
  /** The start of the host's uptime if the host is up. Otherwise, the time when the host entered its current state. */
  readonly since?: ServerTimeMs
  /**
   * The results of the most recent probe rounds (at most `PROBE_HISTORY_LENGTH`), oldest first. Each round is encoded
   * as one character from `PROBE_RESULT_SYMBOLS`.
   */
  readonly answers: string
  /**
   * The host's availability over the last 30 UTC days. `days` has one character from `AVAILABILITY_SYMBOLS` per day.
   * `ratio` is undefined if nothing has been recorded.
   */
  readonly availability: { readonly ratio?: number; readonly downMs: number; readonly days: string }
  readonly watts?: number
  /** The time of the host's last successful recovery test or real recovery. */
  readonly proved?: ServerTimeMs
  readonly lockedOut: boolean
  /** True if this host is paused individually, regardless of whether all hosts are paused. */
  readonly paused: boolean
  readonly inMaintenance: boolean
  /** The warnings about this host's setup, such as an outlet that may be assigned incorrectly. */
  readonly remarks: readonly string[]
  /** The watchdog's next step for this host, or undefined if the host is healthy. */
  readonly next?: CountdownMessage
  readonly node?: NodeSummary
}

/** A summary of the Proxmox node that runs on a host. Optional fields are undefined while their values are unknown. */
export type NodeSummary = {
  readonly name: string
  readonly cpuRatio?: number
  readonly memoryRatio?: number
  /** The number of running guests. */
  readonly guests?: number
  /**
   * The state of the node's own watchdog timer, which HA uses for fencing. `idle` means that HA is not currently using
   * the timer on this node, although fencing has not been disarmed.
   */
  readonly fencing: 'armed' | 'idle' | 'disarmed' | 'unknown'
}

export type DeviceRow = StatusMessage & {
  /** The name of the device. */
  readonly id: string
  readonly driver: string
  readonly model?: string
  /**
   * True if the device's identity differs from the one recorded on first use. The user must then run `accept-device`.
   */
  readonly replaced: boolean
  /** True if the device is not responding. Its outlets then show their last known state. */
  readonly stale: boolean
  /** The outlets, in the order in which the device numbers them. */
  readonly outlets: readonly OutletRow[]
}

export type OutletRow = Pick<Outlet, 'outlet' | 'host' | 'state' | 'watts' | 'overLimit' | 'protected'> & {
  /** The name that identifies this outlet in a request to switch its power. */
  readonly target: string
  readonly label?: string
  /** The notes about this outlet, or an empty string if there are none. */
  readonly remarks: string
}

export type ClusterRow = Pick<Cluster, 'trusted'> & {
  /** The name of the cluster. */
  readonly id: string
  readonly tone: Tone
  /**
   * The quorum status, including how many node failures the cluster can tolerate, such as `survives 1 more failure`.
   */
  readonly quorum: StatusMessage & { readonly votes?: string; readonly margin?: string }
  /**
   * The name of a host that is a single point of failure. If this host fails, at least one of its HA guests cannot be
   * restarted on another node.
   */
  readonly weakHost?: string
  /** True if this is known to be one node that belongs to no cluster. */
  readonly isStandalone: boolean
  /** The address of Proxmox's interface on a node that responds. */
  readonly url?: string
  readonly qdevice?: StatusMessage
  readonly ha?: StatusMessage
  readonly ceph?: StatusMessage
  readonly guests: string
  readonly nodes: readonly { readonly name: string; readonly online: boolean | null; readonly tone: Tone }[]
  /**
   * The storages of the cluster. A shared storage is listed only once. `sentence` gives the usage, such as
   * `2.1 of 7.5 GiB`.
   */
  readonly storages: readonly (StatusMessage & { readonly name: string; readonly usedRatio?: number })[]
}

export type GuestAction = {
  readonly order: 'start-guest' | 'resume-guest' | 'reset-guest'
  readonly cluster: string
  /** An ID such as `qemu/100`. */
  readonly guest: string
  /** The guest's name, which is shown in the title of the confirmation dialog. */
  readonly name: string
}

export type RestartAction = Omit<GuestAction, 'order'> & { readonly order: 'restart-guest' }

/** Silences the alerts of the guest `id`, which has the form `CLUSTER/qemu/100`. */
export type MuteAction = {
  readonly order: 'mute-guest'
  readonly id: string
  readonly name: string
  readonly matchers: readonly string[]
  readonly forMs: number
}

export type RestartConsentAction = {
  readonly order: 'allow-restarts'
  readonly guests: readonly Pick<GuestAction, 'cluster' | 'guest'>[]
}

/** `name` is the application or the guest, for the title of the confirmation dialog. */
export type ApplicationAction = Omit<ApplicationChoiceRequest, 'by'> & {
  readonly order: 'choose-application'
  readonly name: string
}

/** The times for which the owner can allow the application `id` to be off. */
export type DownAfterOffer = Pick<ApplicationAction, 'cluster' | 'guest' | 'name'> & {
  readonly id: string
  readonly choicesMs: readonly number[]
}

type AlertRemedy =
  | ApplicationAction
  /** Acknowledges the alert `id`, which announces a restart. `name` is that of its guest. */
  | { readonly order: 'cancel-restart'; readonly id: number; readonly name: string }

export type GuestRow = {
  /** An ID of the form `CLUSTER/qemu/100`. */
  readonly id: string
  readonly cluster: string
  readonly vmid: number
  readonly name: string
  readonly node: string
  readonly tags: readonly string[]
  readonly state: string
  readonly tone: Tone
  readonly cpuRatio?: number
  readonly memoryRatio?: number
  /** How full a container's root disk or a VM's fullest file system is. */
  readonly diskRatio?: number
  /** The guest's HA state, or undefined if HA does not manage the guest. */
  readonly ha?: string
  readonly lastBackup?: ServerTimeMs
  readonly backupProblem?: 'failed' | 'overdue' | 'skipped'
  readonly action?: GuestAction
}

/** A guest on the overview. It has no load figures, because the feed sends a row again whenever it changes. */
export type GuestTile = Pick<
  GuestRow,
  'id' | 'vmid' | 'name' | 'node' | 'state' | 'tone' | 'lastBackup' | 'backupProblem'
> & {
  readonly group: 'trouble' | 'running' | 'stopped'
  /** The watched applications, with failing ones first. */
  readonly applications: readonly { readonly name: string; readonly state: string; readonly tone: Tone }[]
  /** The title of a problem that the other fields do not show, such as a full disk. */
  readonly problem?: string
}

/** These numbers cover all guests, also on a site that is too large to give each a tile. */
export type GuestCounts = Readonly<Record<GuestTile['group'], number>> & {
  readonly backupProblems: number
}

/** The guests of all clusters. `outdated` names the clusters for which only the last known state is available. */
export type GuestList = { readonly guests: readonly GuestRow[]; readonly outdated: readonly string[] }

export type GuestDetails = GuestRow & {
  /** The matchers that would silence all its alerts, and the silences on this guest that already do. */
  readonly muting: { readonly matchers: readonly string[]; readonly silenceIds: readonly number[] }
  readonly applications?: GuestApplicationRows
  /** Whether it would be brought back after a failure, and how to exempt it. A template has none. */
  readonly comeback?: {
    readonly cases: readonly {
      readonly title: string
      readonly verdict: 'yes' | 'no' | 'held' | 'ha' | 'unknown'
      readonly sentence: string
    }[]
    readonly exemption: string
  }
  readonly facts: readonly (readonly [name: string, value: string])[]
  /** The watchdog events and Proxmox tasks for this guest, newest first. */
  readonly events: readonly TimelineRow[]
}

export type UpdateRunRow = {
  /**
   * True if this run is a recovery test or load test of one host rather than an update. Tests reuse the update steps.
   */
  readonly isTest: boolean
  readonly state: UpdateRunResponse['state']
  /** The start time of the rolling update, or its end time once it has ended. */
  readonly since: ServerTimeMs
  readonly progress: string
  readonly doneRatio: number
  readonly sentences: readonly string[]
  /**
   * The hosts in the rolling update, or an empty list once the update has ended. For the host being updated, `since` is
   * the start of its current step.
   */
  readonly hosts: readonly {
    readonly name: string
    readonly text: string
    readonly tone: Tone
    readonly since?: ServerTimeMs
    readonly details: string
  }[]
}

export type UpsUnitRow = Omit<UpsUnit, 'since'> & { readonly tone: Tone; readonly since?: ServerTimeMs }

export type AlertRow = Pick<Alert, 'id' | 'severity' | 'name' | 'summary' | 'ignorable'> & {
  readonly started: ServerTimeMs
  readonly host?: string
  readonly acknowledgedBy?: string
  readonly muted?: 'silence' | 'ignore' | 'inhibition'
  /** The silence that mutes it, unless that is an ignore rule. */
  readonly silenceId?: number
  readonly remedy?: AlertRemedy
  readonly restart?: RestartAction
  readonly downAfterOffers?: readonly DownAfterOffer[]
  /** The matchers that would silence this alert. */
  readonly matchers: readonly string[]
}

/**
 * The maximum number of matchers per silence. This limit and the length limits in `VALID_MATCHER` ensure that the
 * page's silence requests pass validation.
 */
const MAX_MATCHERS = 32
const VALID_MATCHER = /^[\w.-]{1,200}="\P{Cc}{0,400}"$/u

/**
 * Converts an alert's labels to silence matchers. As many labels as possible are used, so that the silence does not
 * mute other alerts. Labels that cannot be expressed as a valid matcher are skipped.
 */
export function buildSilenceMatchers(labels: Alert['labels']): string[] {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .filter((matcher) => VALID_MATCHER.test(matcher))
    .slice(0, MAX_MATCHERS)
}

export type SilenceRow = {
  readonly id: number
  /** The name of the thing that is silenced or ignored. */
  readonly name: string
  readonly ends: ServerTimeMs
  /** Set only for an ignore rule. */
  readonly ignored?: true
  /** Set if the silence mutes a guest. */
  readonly guest?: { readonly id: string; readonly name: string }
  readonly by: string
  readonly comment: string
}

/**
 * An incremental update of the overview, to be merged with `applyUpdate`. A heartbeat is an update without `sections`
 * and `tables`.
 */
export type OverviewUpdate = {
  /**
   * An opaque version identifier. The page sends it back as `?after=` to receive only later changes. If the server has
   * restarted in the meantime, it responds with the full overview.
   */
  readonly version: string
  readonly now: ServerTimeMs
  readonly sections?: Partial<OverviewSections>
  readonly tables?: { readonly [Name in keyof OverviewTables]?: TableUpdate<OverviewTables[Name][number]> }
}

export type Row = { readonly id: string | number }

/**
 * The changes to one table. `rows` holds new and changed rows. `order` lists every ID if rows were added, removed or
 * moved.
 */
export type TableUpdate<T extends Row> = { readonly rows: readonly T[]; readonly order?: readonly T['id'][] }

/**
 * Merges an update into the overview. Unchanged parts keep their object identity, so that they need not be rendered
 * again.
 */
export function applyUpdate(previous: Overview | undefined, { sections, tables }: OverviewUpdate): Overview {
  if (previous !== undefined && sections === undefined && tables === undefined) return previous
  const mergedTables = Object.entries<TableUpdate<Row>>(tables ?? {}).map(([name, { rows, order }]) => {
    const previousRows: readonly Row[] = previous?.[name as keyof OverviewTables] ?? []
    const byId = new Map([...previousRows, ...rows].map((row) => [row.id, row]))
    return [name, order?.map((id) => byId.get(id)) ?? [...byId.values()]]
  })
  return { ...previous, ...sections, ...Object.fromEntries(mergedTables) }
}

/**
 * A host's recent measurements in uPlot's format: arrays of equal length, oldest sample first. Null marks a missing
 * measurement.
 */
export type HostHistory = {
  /** The sample times in Unix seconds. */
  readonly timesS: readonly number[]
  /** The response time of the fastest probe that got a reply. */
  readonly answerMs: readonly (number | null)[]
  readonly watts: readonly (number | null)[]
}

/**
 * The forecast that `ups plan` prints: what would happen if mains power failed now, or what will happen next in an
 * ongoing power failure.
 */
export type PowerPlan = {
  readonly title: string
  readonly risks: readonly StatusMessage[]
  /**
   * The expected steps. `afterMs` is relative to now. `supposed` is true if the step is an assumed external event, such
   * as the battery running out. It is false if the step is an action of the power failure plan.
   */
  readonly timeline: readonly { readonly afterMs: number; readonly sentence: string; readonly supposed: boolean }[]
  readonly hosts: readonly {
    readonly host: string
    /** The stage of the power failure plan that shuts the host down, or undefined if no stage does. */
    readonly stage?: string
    readonly offAfterMs?: number
    readonly lostPowerAfterMs?: number
    readonly backAfterMs?: number
  }[]
  /** Sentences that describe how the power failure plan affects each cluster's quorum and HA. */
  readonly clusters: readonly string[]
  /** Sentences that say why the order of the shutdown differs from the configured stages. */
  readonly order: readonly string[]
  readonly assumptions: readonly string[]
}

type WithoutCaller<T> = T extends unknown ? Omit<T, 'by'> : never
type NodeSelector = { readonly node: string; readonly cluster?: string }

type UpdateOptions = { readonly only?: readonly string[]; readonly securityOnly?: boolean; readonly now?: boolean }

export type UpdateAction =
  | (UpdateOptions & { readonly order: 'plan-update' })
  | (UpdateOptions & { readonly order: 'run-update' })
  | { readonly order: 'drain'; readonly host: string; readonly reason?: string }
  | { readonly order: 'pause-update' }
  | { readonly order: 'resume-update'; readonly now?: boolean }
  | { readonly order: 'abort-update'; readonly force?: boolean }

/**
 * An action that a user can take on the page. Each action maps to an API route, and its fields supply the route's path
 * parameters and request body.
 */
export type Action =
  | { readonly order: 'confirm-applications' }
  | RestartConsentAction
  | WithoutCaller<OrderRequest>
  | UpdateAction
  | GuestAction
  | RestartAction
  | MuteAction
  | AlertRemedy
  | { readonly order: 'acknowledge'; readonly id: number; readonly comment?: string }
  | {
      readonly order: 'silence'
      readonly matchers: readonly string[]
      readonly forMs: number
      readonly comment?: string
    }
  /** Ignores an alert for the subject `name`, or accepts a risk. */
  | { readonly order: 'ignore'; readonly id: number | string; readonly name?: string; readonly comment?: string }
  | { readonly order: 'silence-problem'; readonly id: number; readonly forMs: number; readonly comment?: string }
  | { readonly order: 'unacknowledge'; readonly id: number }
  | { readonly order: 'end-silence' | 'unignore' | 'unmute'; readonly id: number }
  | { readonly order: 'drill'; readonly channel?: string }
  | (NodeSelector & {
      readonly order: 'disarm'
      readonly forMs?: number
      readonly reason?: string
      readonly mode?: 'freeze' | 'ignore'
      readonly acceptsQuorumLoss?: boolean
    })
  | (NodeSelector & { readonly order: 'arm' })
  | { readonly order: 'rehearse' }
  /** Starts the power failure plan of this UPS now. */
  | { readonly order: 'force-shutdown'; readonly ups: string }

export type ActionPreview = {
  /** The effects that the action will have. */
  readonly will: readonly string[]
  /** The warnings from the safety checks. The user may proceed in spite of them. */
  readonly against: readonly string[]
  /** The reason why the action would be refused right now. */
  readonly refused?: { readonly code: string; readonly sentence: string }
  /**
   * The name that the user must type to confirm the action. It is set if the action cuts power or disables a safety
   * mechanism.
   */
  readonly typeToConfirm?: string
  /**
   * An opaque digest of the action's targets and warnings. Just before sending the action, the page requests a new
   * preview. If the digest has changed, the page shows the new preview and does not send the action.
   */
  readonly basis: string
  /** The POST request that carries out the action. The server adds the `by` field, which identifies the caller. */
  readonly call: { readonly path: string; readonly body: object }
}

/** A risk that the owner has not accepted. If the page can carry out the remedy, `actions` has its buttons. */
export type RiskRow = {
  readonly id: string
  readonly sentence: string
  readonly command?: string
  /** True if the card about recovery says the same. */
  readonly isRepeated: boolean
  readonly actions: readonly Action[]
}

import type { Hold } from '../../codes.ts'
import { DAY_MS, type Instant, MINUTE_MS } from '../../time.ts'

/** `dns` is a query over UDP. */
export const APPLICATION_PROTOCOLS = ['http', 'https', 'tcp', 'dns'] as const
export type ApplicationProtocol = (typeof APPLICATION_PROTOCOLS)[number]

/** `found` by the watchdog, `added` on the guest's screen, or `configured` in the file. */
export const APPLICATION_ORIGINS = ['found', 'added', 'configured'] as const

/** What the owner wants of a failure. An application that was added or configured always has `ring`. */
export const RING_CHOICES = ['undecided', 'ring', 'warn'] as const
export type RingChoice = (typeof RING_CHOICES)[number]

/** A path goes into a request line, so it may have only visible ASCII characters. */
export const APPLICATION_PATH = {
  pattern: /^\/[\x21-\x7e]{0,200}$/,
  message: 'the path must start with /, have no spaces and at most 200 characters',
}
export const APPLICATION_NAME = {
  pattern: /^[^\p{C}\p{Zl}\p{Zp}]{1,60}$/u,
  message: 'expected one line of at most 60 characters',
}

/** An application is down once it has failed for this long, unless its owner allows it more time. */
export const DOWN_AFTER_MS = 6 * MINUTE_MS
export const MAX_DOWN_AFTER_MS = 30 * DAY_MS

export type ApplicationEndpoint = {
  readonly protocol: ApplicationProtocol
  /** The host of a configured URL. Without it, the guest's own address is probed. */
  readonly host?: string
  readonly port: number
  readonly path: string
}

export type Application = ApplicationEndpoint & {
  /** Unique within its guest, such as `8096`, `80/health`, `53/udp` or `photos.example.com:443`. */
  readonly id: string
  /** Only the owner's name is stored. `withName` adds that of a title or a port. */
  readonly name?: string
  readonly origin: (typeof APPLICATION_ORIGINS)[number]
  /** Only `readChoice` says what follows from it. It is kept while the application is not watched. */
  readonly choice: RingChoice
  /** Set for a configured check that names no protocol. */
  readonly hasDefaultProtocol?: boolean
  /** Set if its failure alone justifies a restart of the guest. */
  readonly isEssential?: boolean
  /** Set if the owner has stopped watching it. It is kept, so that it is not found again. */
  readonly isIgnored?: boolean
  /** Whether a 401 limits its probe to the port. An answer in bulk stores this, and otherwise it does unless it rings. */
  readonly avoidsLogin?: boolean
  /** How long the owner allows it to be off. */
  readonly downAfterMs?: number
  /** The found application whose place this added one has taken. It returns if this one is deleted. */
  readonly replaced?: Application
  /** Set from a migration until `finishDns` has completed it. */
  readonly awaitsConfiguration?: boolean
  /** Set if a migration has ended its ring, until that has been reported. */
  readonly hasLostRing?: boolean
  /** Set if a migration has found that a router may have answered for it, until it has been removed. */
  readonly isDropped?: boolean
}

/** What the configuration says about the applications of one guest. */
export type ApplicationPolicy = {
  readonly discovers: boolean
  readonly checks: readonly Application[]
  /** If it is set, it outranks the choice on the guest's screen. */
  readonly mayRestart?: boolean
  /** It applies to all applications but the checks that have their own, and outranks the choices on the page. */
  readonly downAfterMs?: number
}

/** `guests` has the guests that the configuration lists, by VMID. */
export type ClusterApplicationPolicy = {
  readonly discovers: boolean
  readonly guests: ReadonlyMap<number, ApplicationPolicy>
}

/** A failure that follows an answer within an outage. It is lasting once it would be an outage by itself. */
export type Relapse = { readonly sinceMs: number; readonly isLasting: boolean }

/** An application that is down. Those that failed together share `outageMs`, also across guests. */
export type DownApplication = {
  readonly id: string
  readonly sinceMs: number
  readonly outageMs: number
  /** Set if it has been in a restart loop during this outage. */
  readonly isLooping?: true
}

/**
 * The current failure of an application that may be off for longer than usual, or whose guest has just booted. It outlasts
 * excuses and restarts.
 */
export type ApplicationAbsence = {
  readonly id: string
  readonly since: Instant
  /** Set during a restart loop, in which a single answer does not end the absence. */
  readonly isLooping?: true
}

/** A failure during the backup of the application's guest. It can lead to an alert, but to no restart. */
export type ApplicationStall = {
  readonly id: string
  /** The backup's task. */
  readonly upid: string
  readonly since: Instant
  /** A stall that has been reported outlasts its backup, until the application answers. */
  readonly isReported?: true
  readonly lostStorage?: LostStorage
  /** Set once `lostStorage` shows that the backup will not end. Such a stall outlasts its backup too. */
  readonly isDown?: true
}

/** A storage for backups that has gone away during a backup. */
export type LostStorage = { readonly name: string; readonly since: Instant }

/** What has been seen during a guest's backup. Any other excuse discards it. */
export type BackupObservations = {
  readonly upid: string
  /** Since when every probe has failed, by ID. */
  readonly failingSince: Readonly<Record<string, Instant>>
  /** The storages for backups that are active on the guest's node, and those that were earlier in this backup. */
  readonly activeStorages?: readonly string[]
  readonly lostStorages?: readonly LostStorage[]
  /** When the task's log was last requested, and the mode that it has shown. */
  readonly log?: { readonly at: Instant; readonly mode?: string }
}

export const RESTART_STAGES = ['announced', 'cancelled', 'sent', 'failed'] as const

/** The one restart that an outage may have, unless an operator orders another. */
export type ApplicationRestart = {
  readonly stage: (typeof RESTART_STAGES)[number]
  /** When this stage began. */
  readonly at: Instant
  /** When it was announced, or ordered without an announcement. */
  readonly announcedMs: number
  readonly outageMs: number
  readonly isOrdered?: true
  /** The applications that were overdue at its announcement, and have had neither an answer nor an excuse since. */
  readonly overdueIds?: readonly string[]
  /** Set if it counts as failed only because its owner, who had cancelled it, has to hear of the outage again. */
  readonly wasCancelled?: true
  /** Why it has failed. */
  readonly sentence?: string
  /** The failed restart of an earlier outage. It takes this one's place again if that outage lasts longer. */
  readonly earlier?: Omit<ApplicationRestart, 'earlier'>
}

/** What an announced restart waits for, by its latest decision. It has no time while it is held or not delivered. */
export type RestartWait = { readonly dueMs?: number; readonly hold?: Hold }

export function findFailedRestart(restart: ApplicationRestart | undefined): ApplicationRestart | undefined {
  return restart?.stage === 'failed' ? restart : restart?.earlier
}

/** A run records how the applications have replied since their guest booted. */
export type ApplicationRun = {
  readonly bootedAt: Instant
  readonly answeredIds: readonly string[]
  /** The applications that have sent a 503 since they last answered. */
  readonly unavailableIds: readonly string[]
}

export const PERIOD_STATES = ['up', 'down', 'unwatched'] as const

/**
 * A part of an application's history, which lasts until the next one begins. The last period counts only for as long as
 * the watchdog is known to have watched, so a history that is made up has to end with an `unwatched` period.
 */
export type ApplicationPeriod = { readonly state: (typeof PERIOD_STATES)[number]; readonly sinceMs: number }

/** The stored record of one guest's applications. It belongs to the guest's identity. */
export type ApplicationRecord = {
  readonly applications: readonly Application[]
  readonly mayRestart?: boolean
  /** When the owner last made a choice on the guest's screen. */
  readonly chosenMs?: number
  /** The address at which a watched application last answered. */
  readonly address?: string
  /** The IPv4 address that it had before `address`, if it has had only IPv6 addresses since. */
  readonly lostAddress?: { readonly address: string; readonly sinceMs: number }
  /** The applications that have sent a 401, by ID, also if they are not watched yet. `counted` ones lock their owner out. */
  readonly logins?: Readonly<Record<string, 'asked' | 'counted'>>
  /** The protocols of the ports that have been tried with and without TLS, by ID. */
  readonly protocols?: Readonly<Record<string, ApplicationProtocol>>
  /** The names in the titles of the start pages that have been read, by port. A name is empty if the page gave none. */
  readonly titleNames?: Readonly<Record<number, string>>
  /** The latest names that other titles have replaced. Old messages have them, so a support file has to hide them. */
  readonly formerTitleNames?: readonly string[]
  /** The ports whose start pages have asked for a password. Their probes may use a path that does not. */
  readonly lockedTitlePorts?: readonly number[]
  /** The open ports that are not watched, and spoke neither HTTP nor TLS in their latest scans, by ID. */
  readonly mutePorts?: Readonly<Record<string, { readonly scans: number; readonly scannedAt: Instant }>>
  /** The name servers that have resolved an outside name, by ID. */
  readonly resolvingIds?: readonly string[]
  readonly absences?: readonly ApplicationAbsence[]
  readonly stalls?: readonly ApplicationStall[]
  readonly run?: ApplicationRun
  readonly down: readonly DownApplication[]
  /** The periods of each application, by ID and oldest first. They are only displayed, and decide nothing. */
  readonly history?: Readonly<Record<string, readonly ApplicationPeriod[]>>
  readonly restart?: ApplicationRestart
  /** The restarts of the last day. */
  readonly restarts: readonly Instant[]
  /** The `outageMs` of the latest restart that was sent. It outlasts `restart`, so that the all-clear can name it. */
  readonly restartedOutageMs?: number
  /** The node's time at which a reboot was requested. While it is set, the guest is wanted even if it powers off. */
  readonly rebootRequestedS?: number
}

export const EMPTY_APPLICATION_RECORD: ApplicationRecord = { applications: [], down: [], restarts: [] }

/** The one scan of a cluster whose applications are watched without an hour of learning. */
export type FirstScanRecord = {
  /** Undefined while the scan is still to come. */
  readonly startedAt?: Instant
  readonly totalGuests: number
  /** The guests that had long been running at its start, and have not been scanned yet. */
  readonly waitingIds: readonly string[]
}

export type FirstScanProgress = { readonly scannedGuests: number; readonly totalGuests: number }

/** What Proxmox says about a guest's network and configuration right now. */
export type GuestNetwork = {
  /** The addresses on the cards whose MAC addresses are in the guest's configuration. */
  readonly addresses: readonly string[]
  /** Why the guest itself has not reported them. `addresses` then has only those of its configuration. */
  readonly error?: string
  /** Set if Proxmox has denied or failed the request, so that the guest itself was not asked. */
  readonly isWithheld?: boolean
  /** Set if a request has failed in a way that may pass. */
  readonly hasFailed?: boolean
  /** Set if this is an earlier answer, which stands while the request is failing. */
  readonly isLastAnswer?: boolean
  readonly hasVirtualCard?: boolean
  readonly hasPendingChanges?: boolean
}

/** The period in which a server's certificate is valid, in Unix time. */
export type CertificateDates = { readonly notBeforeS: number; readonly notAfterS: number }

/** A configured `https` URL. */
export type SecureUrl = {
  /** It has the form `VMID/ID`. */
  readonly key: string
  readonly host: string
  /** Undefined unless the URL is being probed, and its last probe has received a certificate. */
  readonly certificate?: CertificateDates
  /** Whether its guest is stopped. */
  readonly isStopped: boolean
}

export type ApplicationReply = {
  /** `unknown` means that the probe could not run. */
  readonly outcome: 'answered' | 'failed' | 'unknown'
  readonly detail: string
  readonly httpStatus?: number
  readonly isConnected?: boolean
  /** Set if no response came in time, or if a proxy says so with 504. */
  readonly isTimeout?: boolean
  /** Set if the port of a DNS is closed. A loss of the internet does not explain that. */
  readonly isRefused?: true
  readonly speaksTls?: boolean
  readonly certificate?: CertificateDates
  readonly namesTransmission?: boolean
  /** The IP address that was probed. */
  readonly address?: string
  /** Set if the address has replied at all, even with a refusal. */
  readonly isReachable?: boolean
  /** Set if a URL has led to another guest, such as a proxy, that is expected to be away. */
  readonly isExcused?: boolean
}

export type ApplicationHealth = {
  readonly reply: ApplicationReply
  /** Since when every probe has had this outcome. An excuse ends a series of failures. */
  readonly since?: Instant
  /** For how long the earlier series of failures since its last answer have lasted. */
  readonly earlierMs?: number
  /** The first failed probe since its last answer. Unset if this process has seen no answer. */
  readonly failedAt?: Instant
  /** The last probe before the current excuse. */
  readonly pausedAt?: Instant
  readonly instability?: Instability
}

/** A period that begins with a failed probe, and ends with five minutes of answers or with an excuse. */
export type Instability = {
  readonly since: Instant
  /** Its probes of the last 15 minutes, oldest first. */
  readonly probes: readonly { readonly at: Instant; readonly hasFailed: boolean; readonly isTimeout?: boolean }[]
}

/** The title of a start page. It is empty if the page has none, and undefined if the page could not be read. */
export type StartPageTitle = string | { readonly asksForPassword: true } | undefined

export type TitleReading = {
  readonly at: Instant
  /** A name that differs from the stored one, and since when every reading has given it. */
  readonly candidate?: { readonly name: string; readonly since: Instant }
}

/** What became of a query for an outside name. `refused` is any reply that may be intended, such as that of a block list. */
export type OutsideReply = 'resolved' | 'refused' | 'failed'

/** The latest query for an outside name, and since when every query has had this reply. */
export type OutsideQuery = { readonly reply: OutsideReply; readonly at: Instant; readonly since: Instant }

/** What has been seen of one guest's applications. It is kept only in memory. */
export type ApplicationObservations = {
  readonly health: Readonly<Record<string, ApplicationHealth | undefined>>
  readonly checkedAt?: Instant
  readonly scan?: { readonly at: Instant; readonly isReachable: boolean }
  readonly network?: GuestNetwork & { readonly at: Instant }
  /** The address that is probed, or the reason why there is none. */
  readonly address?: string
  readonly addressProblem?: Hold
  /** The reason why its applications are not expected to answer now. */
  readonly excuse?: Hold
  /** Set while a sleeping VM is probed. */
  readonly isAsleep?: boolean
  readonly backup?: BackupObservations
  /** The storages for backups that were active on its node when it was last probed outside a backup. */
  readonly activeStorages?: readonly string[]
  /** The periods that have not lasted long enough to be recorded, by ID. */
  readonly pendingPeriods?: Readonly<Record<string, ApplicationPeriod>>
  /** The latest request for each start page, by port. */
  readonly titleReadings?: Readonly<Record<number, TitleReading>>
  readonly outsideQueries?: Readonly<Record<string, OutsideQuery>>
  /** The latest reason not to restart it. */
  readonly restartHold?: Hold
  readonly restartWait?: RestartWait
}

/** Everything that is known about one guest's applications. */
export type GuestApplications = {
  readonly policy: ApplicationPolicy
  readonly record: ApplicationRecord
  readonly observations: ApplicationObservations
  /** The time since the guest's system last booted. */
  readonly uptimeMs: number
  readonly now: Instant
}

/** What is known about the buttons that cancel an announced restart. It is empty if there are none to wait for. */
export type CancelButtons = {
  /** Set if one of them could be heard before and cannot be now, or if its press has not been judged yet. */
  readonly isUnheard?: true
  /** For how long they have been heard without a break. */
  readonly heardForMs?: number
}

/** When the announcement of a restart was delivered, and whether the owner has acknowledged it or its outage. */
export type RestartAnnouncement = CancelButtons & {
  readonly sentMs?: number
  readonly isAcknowledged: boolean
  readonly isMuted?: boolean
}

/** The facts from which a restart is decided. The holds of the site come from the state. */
export type RestartEvidence = {
  /** Set if the decision is about an operator's order. */
  readonly isOrdered?: true
  readonly mayRestart: boolean
  readonly applications: readonly {
    readonly isDown: boolean
    /** Whether the current probes prove that too. */
    readonly isOverdue: boolean
    /** Whether the announcement has stored that proof, and nothing has contradicted it since. */
    readonly wasOverdue?: boolean
    /** Whether it is reported only for a restart loop, which does not count as `isDown`. */
    readonly isLooping?: boolean
    /** Whether it is down in the outage for which the restart was announced. */
    readonly isCause: boolean
    /** Whether it is down in an outage whose restart has failed. */
    readonly isUncured?: boolean
    readonly isAnswering: boolean
    readonly isEssential: boolean
    readonly protocol: ApplicationProtocol
    /** The position in this list of the application to which it only redirects. */
    readonly redirectsTo?: number
    readonly isInGuest: boolean
    readonly hasAnsweredInThisRun: boolean
    readonly wasUnavailable: boolean
    readonly isRefused?: true
  }[]
  /** Set if the guest is the watchdog's name server, or is tagged as one. */
  readonly isNameServer?: true
  /** Set while the internet is away, and for four minutes after. */
  readonly isInternetAway?: true
  readonly restart?: Pick<ApplicationRestart, 'stage' | 'at'>
  /** Set if the power or the guest’s node has failed since the restart was sent, so that its result cannot be judged. */
  readonly isInterrupted?: boolean
  readonly announcement?: RestartAnnouncement
  readonly recentRestarts: number
  /** A reason not to restart that lies in the guest or its cluster. */
  readonly blocker?: Hold
  readonly now: Instant
}

export const APPLICATION_STATES = ['up', 'failing', 'down', 'unknown', 'learning', 'ignored'] as const

/** The answers that a proxy also gives while everything behind it is dead. */
export const SHALLOW_ANSWERS = ['redirect', 'login'] as const

export type ApplicationStatus = Application & {
  /** A name for people, such as `Jellyfin (port 8096)`. */
  readonly title: string
  readonly url?: string
  /** `failing` has not lasted long enough to be `down`, and `learning` has not answered for an hour yet. */
  readonly state: (typeof APPLICATION_STATES)[number]
  /** The result of the last probe, or why there was none. */
  readonly detail?: string
  readonly down?: DownApplication
  readonly watchesOnly?: (typeof SHALLOW_ANSWERS)[number]
  readonly isRedirectToDeadPort?: boolean
  readonly history?: readonly ApplicationPeriod[]
  /** Whether it has been down since before a restart that has failed. */
  readonly isUncured?: boolean
  /** Whether the current probes prove that it is down. */
  readonly isProvenDown: boolean
  /** For how long its probes have failed since it last answered. A long time in which it was not probed does not count. */
  readonly failedForMs?: number
  /** Set once it has failed for long without being down. Unlike `failedForMs`, this goes on while it is not probed. */
  readonly absentSince?: Instant
  readonly relapse?: Relapse
  /** Whether it has answered its last probe. That is also known during a backup, in which its state is not. */
  readonly isAnswering?: boolean
  /** Set if `detail` is a good reply. An application is still down during its first minute of those. */
  readonly isDetailGood?: boolean
  readonly isRefused?: true
  readonly hasAnsweredSinceBoot?: boolean
  /** Set if it has not answered since a recent boot of its guest. */
  readonly isStarting?: boolean
  /** Set if it has failed for too long during a backup, and has not answered since. */
  readonly isStalled?: boolean
  /** Set if it has failed during a backup that has lost its storage, and has not answered since. */
  readonly hungBackup?: { readonly storage: string; readonly sinceMs: number }
  /** Whether a DNS resolves outside names, if that is known. */
  readonly outsideNames?: OutsideReply
  /** Set if it should have been probed, but could not be. */
  readonly isUnchecked: boolean
  readonly isDownAfterConfigured: boolean
}

/** Whether the failure of an application would restart its guest now. With `needsOthers`, all others have to fail too. */
export type RestartOutlook = { readonly needsOthers: boolean; readonly hold?: Hold }

/** The applications of one guest, for alerts and screens. */
export type ApplicationReport = {
  readonly applications: readonly ApplicationStatus[]
  readonly address?: string
  readonly isAddressConfirmed: boolean
  readonly lostAddress?: string
  /** The reason why none of its applications is watched. */
  readonly notWatched?: Hold
  readonly excuse?: Hold
  readonly downAfterMs?: number
  readonly mayRestart: boolean
  readonly isRestartConfigured: boolean
  /** Whether allowing restarts would mark the guest's DNS as essential. */
  readonly consentMarksDns?: boolean
  /** Set while the internet is away, and for four minutes after. */
  readonly isInternetAway?: boolean
  readonly isRebootOutstanding?: boolean
  readonly restartedOutageMs?: number
  readonly restart?: ApplicationRestart
  readonly restartHold?: Hold
  readonly restartWait?: RestartWait
}

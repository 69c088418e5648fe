import type { Finding } from '../core/audit/types.ts'
import type { ImageCheck } from '../core/images/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Says, Verdict } from '../core/state/features/evidence.ts'
import type { Event, Order, State } from '../core/state/types.ts'
import type { At } from '../core/time.ts'
import type { Alerting, Proof } from './alerting.ts'
import type { ClusterWatch } from './cluster.ts'
import type { GuestWatchdogs } from './guest-watchdog.ts'
import type { NodeWatchdogs } from './node-watchdog.ts'
import type { PairFace } from './pair.ts'
import type { Patching, PatchRuns } from './patching.ts'
import type { RebootsAnswer } from './reboots.ts'
import type { OrderAnswer, UpdatesControl } from './updates.ts'
import type { UpsControl } from './ups.ts'

/** Everything that a face (HTTP, the command line, the web page) may ask of the running watchdog. */
export interface Daemon {
  readonly about: About
  /** The alert path; missing where none runs. */
  readonly alerting?: Alerting
  /** The last rounds of each host; missing where none are kept. */
  readonly histories?: Histories
  /** Missing on an instance that runs alone. */
  readonly pair?: PairFace
  /** The whole state as of the last commit. Immutable: a later call answers another object. */
  state(): State
  now(): At
  /** What is thought of one host and what happens next; undefined for a name that is not watched. */
  explain(host: string): Explanation | undefined
  events(query: EventQuery): readonly StoredEvent[] | Promise<readonly StoredEvent[]>
  /** Puts an operator's order to the core and answers what it said, after the commit. Never rejects. */
  order(order: Order): Promise<OrderAnswer>
  health(): DaemonHealth
  /** Whether everything was seen to work, as reported in heartbeats; missing where nobody asks for that. */
  proof?(): Proof
  /** One entry for each probe of each host, each probe of each reference, and the loopback canary. */
  probeStats(): readonly ProbeStat[]
  /** The last check of container images; undefined before the first, and where none are configured. */
  images?(): ImageCheck | undefined
  /** The Proxmox clusters that are asked; missing where none is configured. */
  clusters?(): readonly ClusterWatch[]
  /**
   * Why a node of a Proxmox cluster rebooted: all that is known, or one (-1 is the newest). `node`: its name,
   * `CLUSTER/NODE`, or the host that it is. Missing where no cluster is configured.
   */
  reboots?(node: string, boot?: number): Promise<RebootsAnswer>
  /** What would reset a node, what the next loss costs, and what alerting depends on. Looks now; never rejects. */
  audit?(): Promise<readonly Finding[]>
  /** What Ansible asks for while it patches guests; loaded by the first call. */
  patching?(): Promise<Patching>
  patchRuns?(): PatchRuns
  /** Who disarms and arms the watchdogs of nodes; answers undefined where no cluster is configured. */
  nodeWatchdogs?(): NodeWatchdogs | undefined
  guestWatchdogs?(): GuestWatchdogs | undefined
  /** What may be asked about UPSes; answers undefined where none is configured. */
  upsControl?(): UpsControl | undefined
  /** Rolling updates; answers undefined where they are not configured. */
  updates?(): UpdatesControl | undefined
  /** Reads the configuration again, as SIGHUP does. A refused one leaves the old in force. */
  reload(): Promise<ReloadAnswer>
  /** Writes a consistent copy of the store to `file`, an absolute path that must not exist yet. */
  backup(file: string): Promise<BackupOutcome>
  /** The situation as `plan FILE` reads it. Holds no secret. */
  exportState(): unknown
  /** Called with each event, after its commit (or its failure to commit). Answers how to stop. */
  subscribe(listener: (event: Event) => void): () => void
}

export type About = {
  readonly version: string
  readonly startedAt: At
  readonly pid: number
  /** Where the configuration came from: an absolute path, or `environment`. */
  readonly configuration: string
  readonly stateDirectory: string
}

export type Explanation = {
  readonly host: string
  readonly verdict: Verdict
  /** Where it stands, in one sentence. */
  readonly sentence?: string
  /** Every guard that applies to this host, whether it holds or not, with what was seen. */
  readonly guards: readonly { readonly code: string; readonly holds: boolean; readonly sentence: string }[]
  /** What happens next and, where it is known, when. */
  readonly next: { readonly sentence: string; readonly at?: At }
}

/** `id` grows by one with each event and never repeats. */
export type StoredEvent = Event & { readonly id: number }

/** The newest `limit` that match, in the order of their ids; with `afterId` the first `limit` after it. */
export type EventQuery = {
  readonly host?: string
  readonly code?: string
  readonly intent?: string
  /** Not older than this, by the wall clock. */
  readonly sinceWallMs?: number
  readonly afterId?: number
  readonly limit: number
}

/** `live`: the loop is running and the store can be written. `ready`: the first round has also finished. */
export type DaemonHealth = {
  readonly live: boolean
  readonly ready: boolean
  /** A sentence for each thing that is wrong; empty where both are true. */
  readonly reasons: readonly string[]
  /** How late the last round started. */
  readonly loopLagMs: number
  readonly lastRoundAt?: At
  readonly rounds: number
  /** Rounds that started late or were lost. */
  readonly lateRounds: number
}

/** Counts since the process started. */
export type ProbeStat = {
  readonly of: 'host' | 'reference' | 'canary'
  /** The name of the host or the reference; `loopback` for the canary. */
  readonly target: string
  /** The probe within the target, such as `icmp` or `https:8006`. */
  readonly channel: string
  /** The kind of the probe, such as `icmp` or `https`. */
  readonly kind: string
  readonly last?: {
    readonly at: At
    readonly says: Says
    readonly durationMs: number
    readonly detail: string
  }
  /** How many answers said life, silence, and that the probe itself could not work. */
  readonly life: number
  readonly silence: number
  readonly broken: number
}

/** Which probes of a host replied in one round. `unknown`: none did, but one was broken. */
export type Replies = 'all' | 'some' | 'none' | 'unknown'

/** One round of one host. `answerMs`: of the fastest probe that replied. */
export type HostSample = { readonly at: At; readonly answerMs?: number; readonly watts?: number }

/** Oldest first; empty for a name that is not watched. */
export interface Histories {
  replies(host: string, rounds: number): readonly Replies[]
  samples(host: string): readonly HostSample[]
}

export type ReloadAnswer = { readonly ok: boolean; readonly sentence: string }

export type BackupOutcome = Result<unknown, CodedFailure>

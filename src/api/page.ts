import type { Alert } from './alerts.ts'
import type { Cluster } from './cluster.ts'
import type { Event } from './events.ts'
import type { PatchRunAnswer } from './patching.ts'
import type { OrderRequest, Outlet } from './power.ts'
import type { Host } from './status.ts'
import type { UpdateRunAnswer } from './updates.ts'
import type { UpsUnit } from './ups.ts'

/**
 * What the page asks beyond the documented API. Both ends ship together, so these may change with any version.
 * No schema is imported here but as a type: a browser loads this file.
 */
export const PAGE_PATHS = {
  /** GET: an `Update` with everything, or with `?after=VERSION` with what has changed since. For polling. */
  overview: '/api/v1/page/overview',
  /** GET: server-sent events, each `data` an `Update`. The first comes at once; it takes `?after=VERSION`, too. */
  stream: '/api/v1/page/stream',
  /** GET: `HostHistory`. */
  history: '/api/v1/page/hosts/:host/history',
  /** GET: `PowerPlan`. May take seconds on a large site. */
  plan: '/api/v1/page/plan',
  /** POST an `Action`: its `Preview`. Changes nothing, and is only for those who may act. */
  preview: '/api/v1/page/preview',
} as const

/** A stream sends an update at least this often, so a longer gap means a lost connection or a buffering proxy. */
export const HEARTBEAT_MS = 2_000

/** Unix milliseconds on the watchdog's clock. Compare it with `Update.now`, never with the browser's clock. */
export type Moment = number

/** `unknown`: neither good nor bad, or not known yet. */
export type Tone = 'ok' | 'unknown' | 'warning' | 'critical'

/** With `due`, it is shown with a countdown: see `withDue` in words/format.ts. */
export type Sentence = { readonly sentence: string; readonly due?: Moment }
export type Remark = { readonly tone: Tone; readonly sentence: string }

/** Parts of the overview that are sent whole when they change. */
export type Sections = {
  /** Null on an instance that runs alone. `leaderUrl`: the page of the leader, where that is another instance. */
  readonly pair: { readonly instances: readonly Remark[]; readonly leaderUrl?: string } | null
  /** The first thing on the page. `doing`: what is being done about it. `host`: whom that is about. */
  readonly headline: Remark & { readonly doing?: Sentence; readonly host?: string }
  /** What else is wrong, the worst first. */
  readonly troubles: readonly Remark[]
  /** Why notifications do not get through; empty where they do. Stands above everything. */
  readonly undelivered: readonly Remark[]
  readonly mode: {
    readonly state: 'armed' | 'paused' | 'dry-run'
    readonly sentence: string
    /** `resume` for `*` would end something: a pause, or a dry-run that was forced. */
    readonly resumable: boolean
  }
  readonly watchdog: {
    readonly version: string
    readonly started: Moment
    readonly intervalMs: number
    readonly lastRound?: Moment
    /** Rounds have stopped: what is shown of hosts is old, though the connection is good. */
    readonly stale: boolean
    /** Names of the notification channels, for a drill. */
    readonly channels: readonly string[]
  }
  /** The banner; `next.due` is what it counts down to. Null without a power failure. */
  readonly powerFailure: (Remark & { readonly since: Moment; readonly next?: Sentence }) | null
  /** Null where no UPS is configured. `plan`: a sentence for each stage. */
  readonly ups: { readonly units: readonly UnitRow[]; readonly plan: readonly string[] } | null
  /** Null where host updates are not configured. `hosts`: those that can be updated. */
  readonly updates: {
    readonly schedule: string
    readonly hosts: readonly string[]
    readonly securityOnly: boolean
    readonly windowClosed: boolean
    readonly run?: UpdateRunRow
  } | null
  /** Null until Ansible has reported a run. */
  readonly patching: {
    readonly state: PatchRunAnswer['state']
    readonly started: Moment
    readonly sentences: readonly string[]
  } | null
  /** Pauses, maintenance, outlets held off and disarmed node watchdogs. `end`: the action that ends it. */
  readonly requests: readonly { readonly id: string; readonly sentence: string; readonly end?: Action }[]
  readonly silences: readonly SilenceRow[]
  /** How many alerts are firing; `alerts` may hold fewer. */
  readonly firing: number
  /** The last few, newest first. When they change, open details are worth fetching again. */
  readonly events: readonly Event[]
}

/** Parts of the overview that are sent row by row. Each is in the order to show it in: trouble first. */
export type Tables = {
  readonly hosts: readonly HostRow[]
  readonly devices: readonly DeviceRow[]
  readonly clusters: readonly ClusterRow[]
  /** Guests that should run and do not. */
  readonly guestsDown: readonly GuestRow[]
  /** What is firing. */
  readonly alerts: readonly AlertRow[]
}

export type Overview = Sections & Tables

/** One character of `HostRow.answers` for each round. */
export const ANSWER = { all: '+', some: '~', none: '-', unknown: '?' } as const
export const BAR_ROUNDS = 30

export type HostRow = Pick<Host, 'address' | 'cluster' | 'verdict' | 'maxCycles' | 'watchedOnly'> & {
  /** Its name. */
  readonly id: string
  readonly tone: Tone
  readonly since?: Moment
  /** Which of its probes replied in up to `BAR_ROUNDS` rounds, oldest first: see `ANSWER`. */
  readonly answers: string
  readonly watts?: number
  /** Power cycles in this outage. */
  readonly cycles: number
  readonly lockedOut: boolean
  /** Paused by itself, not with all others. */
  readonly paused: boolean
  readonly inMaintenance: boolean
  /** What deserves attention, as `status` words it. */
  readonly remarks: readonly string[]
  /** What the watchdog does next; missing for a healthy host. */
  readonly next?: Sentence
  /** The Proxmox node that it is, in `cluster`: for graphs, reboots and its own watchdog. */
  readonly node?: string
}

export type DeviceRow = Remark & {
  /** Its name. */
  readonly id: string
  readonly driver: string
  readonly model?: string
  /** It is not the pinned device: `accept-device` applies. */
  readonly replaced: boolean
  /** It is not responding: its outlets are shown as they were last read. */
  readonly stale: boolean
  /** In the order of the device. */
  readonly outlets: readonly OutletRow[]
}

export type OutletRow = Pick<Outlet, 'outlet' | 'host' | 'state' | 'watts' | 'overLimit' | 'protected'> & {
  /** For a `switch` order. */
  readonly target: string
  readonly label?: string
  /** Empty where there is nothing to say. */
  readonly remarks: string
}

export type ClusterRow = Pick<Cluster, 'trusted'> & {
  /** Its name. */
  readonly id: string
  readonly tone: Tone
  /** With its margin: `survives 1 more failure`. */
  readonly quorum: Remark
  readonly qdevice?: Remark
  readonly ha?: Remark
  readonly ceph?: Remark
  readonly guests: string
  readonly nodes: readonly { readonly name: string; readonly online: boolean | null }[]
  /** A shared one stands once. `sentence`: `2.1 of 7.5 GiB`. */
  readonly storages: readonly (Remark & { readonly name: string; readonly usedRatio?: number })[]
  readonly troubles: readonly Remark[]
}

export type GuestRow = {
  /** `CLUSTER/qemu/100` */
  readonly id: string
  readonly cluster: string
  readonly vmid: number
  readonly name: string
  readonly node: string
}

export type UpdateRunRow = {
  readonly state: UpdateRunAnswer['state']
  /** Its start, and afterwards its end. */
  readonly since: Moment
  readonly progress: string
  readonly doneRatio: number
  readonly sentences: readonly string[]
  /** Empty once it has ended. `since`: of the host that is being updated, when its step began. */
  readonly hosts: readonly {
    readonly name: string
    readonly text: string
    readonly tone: Tone
    readonly since?: Moment
    readonly details: string
  }[]
}

export type UnitRow = Omit<UpsUnit, 'since'> & { readonly tone: Tone; readonly since?: Moment }

export type AlertRow = Pick<Alert, 'id' | 'severity' | 'name' | 'summary'> & {
  readonly started: Moment
  readonly host?: string
  readonly acknowledgedBy?: string
  readonly muted?: 'silence' | 'inhibition'
  /** For a silence of this alert. */
  readonly matchers: readonly string[]
}

/** As many and as long as the request for a silence takes. */
const MAX_MATCHERS = 32
const MATCHER = /^[\w.-]{1,200}="\P{Cc}{0,400}"$/u

/** Every label that a matcher can name, so that no other alert is silenced with it. */
export function matchersOf(labels: Alert['labels']): string[] {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .filter((matcher) => MATCHER.test(matcher))
    .slice(0, MAX_MATCHERS)
}

export type SilenceRow = {
  readonly id: number
  readonly matchers: readonly string[]
  readonly ends: Moment
  readonly by: string
  readonly comment: string
}

/** What has changed; a heartbeat has neither `sections` nor `tables`. Take it in with `applyUpdate`. */
export type Update = {
  /** Opaque, for `?after=`. One from before a restart is answered with everything. */
  readonly version: string
  readonly now: Moment
  readonly sections?: Partial<Sections>
  readonly tables?: { readonly [Name in keyof Tables]?: TableUpdate<Tables[Name][number]> }
}

export type Row = { readonly id: string | number }

/** `rows`: the new and the changed. `order`: every ID, where rows have come, gone or moved. */
export type TableUpdate<T extends Row> = { readonly rows: readonly T[]; readonly order?: readonly T['id'][] }

/** Whatever has not changed stays the same object, so that it need not be drawn again. */
export function applyUpdate(before: Overview | undefined, { sections, tables }: Update): Overview {
  if (before !== undefined && sections === undefined && tables === undefined) return before
  const changed = Object.entries<TableUpdate<Row>>(tables ?? {}).map(([name, { rows, order }]) => {
    const old: readonly Row[] = before?.[name as keyof Tables] ?? []
    const byId = new Map([...old, ...rows].map((row) => [row.id, row]))
    return [name, order?.map((id) => byId.get(id)) ?? [...byId.values()]]
  })
  return { ...before, ...sections, ...Object.fromEntries(changed) }
}

/** Columns of one length, oldest first, as uPlot takes them; null where nothing was measured. Lost in a restart. */
export type HostHistory = {
  /** Unix seconds. */
  readonly timesS: readonly number[]
  /** Of the fastest probe that replied. */
  readonly answerMs: readonly (number | null)[]
  readonly watts: readonly (number | null)[]
}

/** What `ups plan` says: what would happen if mains failed now, or how the present power failure continues. */
export type PowerPlan = {
  readonly title: string
  readonly risks: readonly Remark[]
  /** `afterMs`: from now. `supposed`: not done by the plan, but assumed to happen to it. */
  readonly timeline: readonly { readonly afterMs: number; readonly sentence: string; readonly supposed: boolean }[]
  readonly hosts: readonly {
    readonly host: string
    /** Missing for one that stays up. */
    readonly stage?: string
    readonly offAfterMs?: number
    readonly lostPowerAfterMs?: number
    readonly backAfterMs?: number
  }[]
  /** What becomes of quorum and HA. */
  readonly clusters: readonly string[]
  readonly assumptions: readonly string[]
}

type Unsigned<T> = T extends unknown ? Omit<T, 'by'> : never
type NodeName = { readonly node: string; readonly cluster?: string }

type UpdateOptions = { readonly only?: readonly string[]; readonly securityOnly?: boolean; readonly now?: boolean }

export type UpdateAction =
  | (UpdateOptions & { readonly order: 'plan-update' })
  | (UpdateOptions & { readonly order: 'run-update' })
  | { readonly order: 'pause-update' }
  | { readonly order: 'resume-update'; readonly now?: boolean }
  | { readonly order: 'abort-update'; readonly force?: boolean }

/** Something that a person may do. All but the orders have the fields of their route's path and body. */
export type Action =
  | Unsigned<OrderRequest>
  | UpdateAction
  | { readonly order: 'acknowledge'; readonly id: number; readonly comment?: string }
  | {
      readonly order: 'silence'
      readonly matchers: readonly string[]
      readonly forMs: number
      readonly comment?: string
    }
  | { readonly order: 'end-silence'; readonly id: number }
  | { readonly order: 'drill'; readonly channel?: string }
  | (NodeName & {
      readonly order: 'disarm'
      readonly forMs?: number
      readonly reason?: string
      readonly mode?: 'freeze' | 'ignore'
      readonly acceptsQuorumLoss?: boolean
    })
  | (NodeName & { readonly order: 'arm' })
  | { readonly order: 'rehearse' }
  /** Starts the shutdown plan of this UPS now. */
  | { readonly order: 'force-shutdown'; readonly ups: string }

export type Preview = {
  /** What it will do. */
  readonly will: readonly string[]
  /** What speaks against it, in the words of the guards. A person may go ahead in spite of these. */
  readonly against: readonly string[]
  /** Why it would be refused as things stand. */
  readonly refused?: { readonly code: string; readonly sentence: string }
  /** The name that must be typed first, since it cuts power or removes a safety net. */
  readonly typeToConfirm?: string
  /**
   * Opaque: what it acts on and which guards object. Preview again just before sending. If this differs, a reload or
   * another person has changed what was agreed to: show the new preview instead.
   */
  readonly basis: string
  /** What to POST to carry it out. The server adds `by`. */
  readonly call: { readonly path: string; readonly body: object }
}

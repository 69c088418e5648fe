import { NO_ATTEMPT } from '../actions/attempt.ts'
import type { EventCode } from '../codes.ts'
import { memoized } from '../state/derived.ts'
import type { Draft } from '../state/draft.ts'
import type { ClusterProgress, GuestProgress, HostProgress, PowerOutage, StageProgress } from '../state/features/ups.ts'
import type { PowerPlanCluster } from '../state/features/ups-site.ts'
import type { Event, State } from '../state/types.ts'
import type { UpsPolicy } from '../state/ups-policy.ts'
import type { At } from '../time.ts'

const MAX_OUTAGE_MESSAGES = 200

/** Edits the record of a power failure during one decision. The record is written once, at the end. */
export class OutageEditor {
  readonly draft: Draft
  readonly policy: UpsPolicy
  outage: PowerOutage
  readonly #originalOutage: PowerOutage

  constructor(draft: Draft, policy: UpsPolicy, outage: PowerOutage) {
    this.draft = draft
    this.policy = policy
    this.outage = outage
    this.#originalOutage = outage
  }

  get state(): State {
    return this.draft.state
  }

  get now(): At {
    return this.draft.now
  }

  save(): void {
    const isNew = this.state.powerOutages[this.outage.id] === undefined
    if (isNew || this.outage !== this.#originalOutage) this.draft.put('powerOutages', this.outage.id, this.outage)
  }

  set(part: Partial<PowerOutage>): void {
    this.outage = { ...this.outage, ...part }
  }

  setHost(host: string, part: Partial<HostProgress>): void {
    const before = this.outage.hosts[host]
    if (before === undefined) return
    this.set({ hosts: { ...this.outage.hosts, [host]: { ...before, ...part } } })
  }

  setGuest(key: string, guest: GuestProgress): void {
    this.set({ guests: { ...this.outage.guests, [key]: guest } })
  }

  setCluster(cluster: string, part: Partial<ClusterProgress>): void {
    const before = this.cluster(cluster)
    this.set({ clusters: { ...this.outage.clusters, [cluster]: { ...before, ...part } } })
  }

  setStage(index: number, part: Partial<StageProgress>): void {
    this.set({ stages: this.outage.stages.map((stage, at) => (at === index ? { ...stage, ...part } : stage)) })
  }

  cluster(cluster: string): ClusterProgress {
    return this.outage.clusters[cluster] ?? newClusterProgress(cluster)
  }

  site(cluster: string): PowerPlanCluster | undefined {
    return this.state.powerSites[cluster]
  }

  /** Returns all hosts of the power failure, in configuration order. */
  hosts(): readonly HostProgress[] {
    return Object.values(this.outage.hosts)
  }

  guestsOn(host: string): readonly GuestProgress[] {
    return guestsByHost(this.outage.guests).get(host) ?? []
  }

  /** Reports an event, and also stores it in the record of the power failure. */
  report(code: EventCode, sentence: string, about: Omit<Partial<Event>, 'code' | 'sentence' | 'at'> = {}): void {
    this.draft.report(code, sentence, about)
    const story = [...this.outage.timeline, { at: this.now, sentence }]
    this.set({ timeline: story.slice(-MAX_OUTAGE_MESSAGES) })
  }
}

const guestsByHost = memoized((guests: PowerOutage['guests']) =>
  Map.groupBy(Object.values(guests), (guest) => guest.host),
)

export function newClusterProgress(cluster: string): ClusterProgress {
  return {
    cluster,
    ha: 'armed',
    haServices: [],
    haAttempt: NO_ATTEMPT,
    ceph: 'clear',
    cephAttempt: NO_ATTEMPT,
    replicated: [],
    replicationAttempt: NO_ATTEMPT,
  }
}

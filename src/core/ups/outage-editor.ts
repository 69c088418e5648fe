import { INITIAL_ATTEMPT } from '../actions/attempt.ts'
import type { EventCode } from '../codes.ts'
import type { Draft } from '../state/draft.ts'
import type { ClusterProgress, GuestProgress, HostProgress, PowerOutage, StageProgress } from '../state/features/ups.ts'
import type { PowerPlanCluster } from '../state/features/ups-observation.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { Event, State } from '../state/types.ts'
import type { UpsPolicy } from '../state/ups-policy.ts'
import type { Instant } from '../time.ts'

const MAX_OUTAGE_MESSAGES = 200

/**
 * Accumulates changes to the record of a power failure while one input is processed. `save` writes the record once, at
 * the end.
 */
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

  get now(): Instant {
    return this.draft.now
  }

  save(): void {
    const isNew = this.state.powerOutages[this.outage.id] === undefined
    if (isNew || this.outage !== this.#originalOutage) this.draft.put('powerOutages', this.outage.id, this.outage)
  }

  set(patch: Partial<PowerOutage>): void {
    this.outage = { ...this.outage, ...patch }
  }

  setHost(host: string, patch: Partial<HostProgress>): void {
    const before = this.outage.hosts[host]
    if (before === undefined) return
    this.set({ hosts: { ...this.outage.hosts, [host]: { ...before, ...patch } } })
  }

  setGuest(key: string, guest: GuestProgress): void {
    this.set({ guests: { ...this.outage.guests, [key]: guest } })
  }

  setCluster(cluster: string, patch: Partial<ClusterProgress>): void {
    const before = this.cluster(cluster)
    this.set({ clusters: { ...this.outage.clusters, [cluster]: { ...before, ...patch } } })
  }

  setStage(index: number, patch: Partial<StageProgress>): void {
    this.set({
      stages: this.outage.stages.map((stage, stageIndex) => (stageIndex === index ? { ...stage, ...patch } : stage)),
    })
  }

  cluster(cluster: string): ClusterProgress {
    return this.outage.clusters[cluster] ?? newClusterProgress(cluster)
  }

  getClusterState(cluster: string): PowerPlanCluster | undefined {
    return this.state.powerSites[cluster]
  }

  /** Returns the progress of every host in the power failure plan, in configuration order. */
  hosts(): readonly HostProgress[] {
    return Object.values(this.outage.hosts)
  }

  listHostGuests(host: string): readonly GuestProgress[] {
    return guestsByHost(this.outage.guests).get(host) ?? []
  }

  /** Reports an event, and also stores it in the record of the power failure. */
  report(code: EventCode, sentence: string, details: Omit<Partial<Event>, 'code' | 'sentence' | 'at'> = {}): void {
    this.draft.report(code, sentence, details)
    const timeline = [...this.outage.timeline, { at: this.now, sentence }]
    this.set({ timeline: timeline.slice(-MAX_OUTAGE_MESSAGES) })
  }
}

export const guestsByHost = memoizeByIdentity((guests: PowerOutage['guests']) =>
  Map.groupBy(Object.values(guests), (guest) => guest.host),
)

export function newClusterProgress(cluster: string): ClusterProgress {
  return {
    cluster,
    ha: 'armed',
    haServices: [],
    haAttempt: INITIAL_ATTEMPT,
    ceph: 'clear',
    cephAttempt: INITIAL_ATTEMPT,
    replicated: [],
    replicationAttempt: INITIAL_ATTEMPT,
  }
}

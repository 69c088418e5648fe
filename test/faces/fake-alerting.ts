import type { AlertUpdate, Delivery, InboxItem, Incident, Silence } from '../../src/core/alert-catalog/types.ts'
import type { Risk } from '../../src/core/risk-catalog/risk.ts'
import type { DeliveryQuery, IncidentQuery } from '../../src/ports/alert-store.ts'
import type {
  Alerting,
  AlertingResponse,
  AlertingStatus,
  ChannelTestResult,
  DrillReport,
  IncidentDetail,
  IncomingHeartbeat,
  SilenceRequest,
  WebhookAuth,
} from '../../src/ports/alerting.ts'
import type { CommitOutcome } from '../../src/ports/journal.ts'
import type { EventDeliveryState } from '../../src/ports/relay-peer.ts'

const DONE: AlertingResponse = { ok: true, code: 'done', sentence: 'Done.' }

/** A call that the fake recorded: the method name, followed by its arguments. */
export type RecordedCall = readonly [string, ...unknown[]]

/** A fake `Alerting` that returns the data a test gives it, and records the calls it receives. */
export class FakeAlerting implements Alerting {
  incidents: Incident[] = []
  details: Record<number, Partial<IncidentDetail>> = {}
  outbox: Delivery[] = []
  silenced: Silence[] = []
  legs: ChannelTestResult[] = []
  known: Partial<AlertingStatus> = {}
  answer: AlertingResponse = DONE
  commit: CommitOutcome = { ok: true }
  keys: Readonly<Record<string, EventDeliveryState>> = {}
  expected: readonly string[] = ['home']
  readonly taken: InboxItem[] = []
  readonly beats: (readonly [string, IncomingHeartbeat])[] = []
  readonly asked: RecordedCall[] = []
  readonly counted: Record<string, Record<string, number>> = {}

  get alerts(): AlertUpdate[] {
    return this.taken.filter((incoming) => incoming.kind === 'alert')
  }

  status(): AlertingStatus {
    return {
      channels: [],
      inbox: 0,
      firing: {},
      heartbeatsOut: [],
      heartbeatsIn: [],
      hookRequestCounts: this.counted,
      ...this.known,
    }
  }

  list({ status, limit, beforeId }: IncidentQuery): readonly Incident[] {
    return this.incidents
      .filter((each) => (status === undefined || each.status === status) && each.id < (beforeId ?? Infinity))
      .sort((one, other) => other.id - one.id)
      .slice(0, limit)
  }

  getIncident(id: number): IncidentDetail | undefined {
    const incident = this.incidents.find((each) => each.id === id)
    if (incident === undefined) return undefined
    return { incident, timeline: [], deliveries: [], inhibitedCount: 0, ...this.details[id] }
  }

  deliveries({ states, channel, limit, beforeId }: DeliveryQuery): readonly Delivery[] {
    return this.outbox
      .filter(
        (each) =>
          (states === undefined || states.includes(each.state)) &&
          (channel === undefined || each.channel === channel) &&
          each.id < (beforeId ?? Infinity),
      )
      .slice(0, limit)
  }

  acknowledge(id: number, by: string, comment: string): AlertingResponse {
    this.asked.push(['acknowledge', id, by, comment])
    return this.answer
  }

  unacknowledge(id: number, by: string): AlertingResponse {
    this.asked.push(['unacknowledge', id, by])
    return this.answer
  }

  listReach(id: number): readonly Incident[] {
    return this.incidents.filter((each) => each.id === id)
  }

  silences(): readonly Silence[] {
    return this.silenced
  }

  createSilence(request: SilenceRequest): AlertingResponse & { readonly id?: number } {
    this.asked.push(['silence', request])
    return this.answer.ok ? { ...this.answer, id: 7 } : this.answer
  }

  planSilence(): undefined {
    return undefined
  }

  silenceProblem(id: number, request: Omit<SilenceRequest, 'matchers'>): AlertingResponse & { readonly id?: number } {
    this.asked.push(['silenceProblem', id, request])
    return this.answer.ok ? { ...this.answer, id: 7 } : this.answer
  }

  ignore(id: number, by: string, comment: string): AlertingResponse & { readonly id?: number } {
    this.asked.push(['ignore', id, by, comment])
    return this.answer.ok ? { ...this.answer, id: 7 } : this.answer
  }

  acceptRisk(
    id: string,
    _risks: readonly Risk[],
    by: string,
    comment: string,
  ): AlertingResponse & { readonly id?: number } {
    this.asked.push(['acceptRisk', id, by, comment])
    return this.answer.ok ? { ...this.answer, id: 7 } : this.answer
  }

  endSilence(id: number, by: string): AlertingResponse {
    this.asked.push(['endSilence', id, by])
    return this.answer
  }

  replay(which: { readonly ids?: readonly number[]; readonly channel?: string }, by: string): AlertingResponse {
    this.asked.push(['replay', which, by])
    return this.answer
  }

  async test(channel: string | undefined): Promise<readonly ChannelTestResult[]> {
    this.asked.push(['test', channel])
    return this.legs
  }

  async drill(channel: string | undefined): Promise<DrillReport> {
    this.asked.push(['drill', channel])
    return { startedMs: Date.UTC(2025, 2, 1, 12), ok: this.legs.every(({ ok }) => ok), legs: this.legs }
  }

  /** Resolves in a later turn of the event loop, as a real commit does. */
  accept(incoming: readonly InboxItem[]): Promise<CommitOutcome> {
    return new Promise((resolve) => {
      setImmediate(() => {
        if (this.commit.ok) this.taken.push(...incoming)
        resolve(this.commit)
      })
    })
  }

  async receiveHeartbeat(name: string, beat: IncomingHeartbeat): Promise<AlertingResponse> {
    if (!this.commit.ok) return this.commit
    if (!this.expected.includes(name)) {
      return { ok: false, code: 'unknown', sentence: 'No heartbeat of this name is expected.' }
    }
    this.beats.push([name, beat])
    return { ok: true, code: 'taken', sentence: 'Taken.' }
  }

  getEventDeliveryStates(keys: readonly string[]): Readonly<Record<string, EventDeliveryState>> {
    return Object.fromEntries(keys.map((key) => [key, this.keys[key] ?? 'unknown']))
  }

  countWebhookResult(hook: string, result: string): void {
    this.counted[hook] ??= {}
    const counts = this.counted[hook]
    counts[result] = (counts[result] ?? 0) + 1
  }
}

export const HOOK_TOKEN = 'correct-horse-battery'
export const RELAY_TOKEN = 'shared-by-both-relays'

/**
 * Returns a gate that accepts the test token as a bearer token, a basic password or a query parameter. The relay has
 * its own token.
 */
export function fakeGate(over: Partial<WebhookAuth> = {}): WebhookAuth {
  const shows = (wanted: string) => (authorization: string | undefined, query?: string) =>
    authorization === `Bearer ${wanted}` ||
    authorization === `Basic ${Buffer.from(`am:${wanted}`).toString('base64')}` ||
    query === wanted
  return {
    check: shows(HOOK_TOKEN),
    checkRelay: shows(RELAY_TOKEN),
    maxBodyBytes: 64 * 1024,
    ...over,
  }
}

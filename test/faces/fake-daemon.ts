import { EVENT_CODES, type EventCode } from '../../src/core/codes.ts'
import type { Risk } from '../../src/core/risk-catalog/risk.ts'
import type { Event, OperatorRequest, State } from '../../src/core/state/types.ts'
import type { Instant } from '../../src/core/time.ts'
import type { ReportedHealth } from '../../src/ports/alerting.ts'
import type { ClusterWatch } from '../../src/ports/cluster.ts'
import type {
  Daemon,
  DaemonHealth,
  EventQuery,
  HostExplanation,
  ProbeStats,
  StoredEvent,
} from '../../src/ports/daemon.ts'
import type { NodeWatchdogs } from '../../src/ports/node-watchdog.ts'
import type { OrderResponse } from '../../src/ports/updates.ts'
import { ago, HOUR, NOON, SECOND } from './clock.ts'
import { FakeAlerting } from './fake-alerting.ts'
import { healthySiteState } from './situation.ts'

/** A fake `Daemon` that returns the state a test gives it, and records the orders it receives. */
export class FakeDaemon implements Daemon {
  readonly info = {
    version: '0.1.0',
    startedAt: ago(50 * HOUR),
    pid: process.pid,
    configuration: '/etc/proxmox-watchdog/watchdog.yaml',
    stateDirectory: '/var/lib/proxmox-watchdog',
  }
  alerting: FakeAlerting | undefined = new FakeAlerting()
  watched: readonly ClusterWatch[] = []
  watchdogs: NodeWatchdogs | undefined
  found: readonly Risk[] = []
  proved: ReportedHealth = { isHealthy: true, reasons: [] }
  readonly orders: OperatorRequest[] = []
  readonly history: StoredEvent[] = []
  readonly #listeners = new Set<(event: Event) => void>()
  current: State
  answer: (order: OperatorRequest) => OrderResponse = () => ({ ok: true, code: 'claim-made', sentence: 'Recorded.' })
  nextSteps: Record<string, { sentence: string; at?: Instant }> = {}
  wrong: Partial<DaemonHealth> = {}
  storeWorks = true
  clock: Instant = NOON

  constructor(state: State = healthySiteState()) {
    this.current = state
  }

  state(): State {
    return this.current
  }

  now(): Instant {
    return this.clock
  }

  explain(host: string): HostExplanation | undefined {
    const known = this.current.liveHosts[host]
    if (!this.current.policy.hosts.some(({ name }) => name === host)) return undefined
    return {
      host,
      verdict: known?.verdict ?? ('unknown' as const),
      guards: [
        { code: 'host-alive', holds: known?.verdict === 'up', sentence: `icmp answered 12 s ago.` },
        { code: 'storm', holds: false, sentence: '1 of 4 hosts of home is not responding; 1 is allowed.' },
      ],
      next: this.nextSteps[host] ?? { sentence: 'Nothing: it answers.' },
    }
  }

  events(query: EventQuery): readonly StoredEvent[] {
    const matching = this.history.filter(
      (event) =>
        (query.host === undefined ||
          event.host === query.host ||
          (query.includesGuests && event.facts?.guestHost === query.host)) &&
        (query.code === undefined || event.code === query.code) &&
        (query.operation === undefined || event.operation === query.operation) &&
        (query.sinceWallMs === undefined || event.at.wallMs >= query.sinceWallMs) &&
        (query.untilWallMs === undefined || event.at.wallMs < query.untilWallMs) &&
        (query.afterId === undefined || event.id > query.afterId),
    )
    return query.afterId === undefined ? matching.slice(-query.limit) : matching.slice(0, query.limit)
  }

  async order(order: OperatorRequest): Promise<OrderResponse> {
    this.orders.push(order)
    return this.answer(order)
  }

  health(): DaemonHealth {
    return {
      live: true,
      ready: true,
      reasons: [],
      loopLagMs: 3,
      lastRoundAt: ago(12 * SECOND),
      rounds: 120,
      lateRounds: 0,
      ...this.wrong,
    }
  }

  checkHealth(): ReportedHealth {
    return this.proved
  }

  clusters(): readonly ClusterWatch[] {
    return this.watched
  }

  async audit(): Promise<readonly Risk[]> {
    return this.found
  }

  nodeWatchdogs(): NodeWatchdogs | undefined {
    return this.watchdogs
  }

  probeStats(): readonly ProbeStats[] {
    const stat = (
      targetKind: ProbeStats['targetKind'],
      target: string,
      channel: string,
      outcome: 'life' | 'silence',
    ): ProbeStats => ({
      targetKind,
      target,
      channel,
      kind: channel.replace(/:.*/, ''),
      last: { at: ago(12 * SECOND), outcome, durationMs: outcome === 'life' ? 0.4 : 5000, detail: outcome },
      replyCount: outcome === 'life' ? 120 : 112,
      silence: outcome === 'life' ? 0 : 8,
      errorCount: 0,
    })
    const hosts = this.current.policy.hosts.flatMap(({ name, channels }) =>
      channels.map((channel) =>
        stat('host', name, channel.name, this.current.liveHosts[name]?.verdict === 'down' ? 'silence' : 'life'),
      ),
    )
    const references = this.current.policy.references.map(({ name }) => stat('reference', name, 'icmp', 'life'))
    return [...hosts, ...references, stat('canary', 'loopback', 'icmp', 'life')]
  }

  async reload() {
    return { ok: false, sentence: 'watchdog.yaml:3:7: intervall is not known; did you mean interval?' }
  }

  async backup(file: string) {
    return file.startsWith('/nowhere')
      ? { ok: false as const, code: 'missing', sentence: `${file} cannot be written: its folder does not exist.` }
      : { ok: true as const }
  }

  exportState(): unknown {
    return { format: 'situation', state: this.current }
  }

  subscribe(listener: (event: Event) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  get listeners(): number {
    return this.#listeners.size
  }

  /**
   * Reports an event as a commit would: it is added to the history (if the store works), and then sent to the
   * listeners.
   */
  report(code: EventCode, sentence: string, about: Partial<Event> = {}): void {
    const event: Event = { code, severity: EVENT_CODES[code][0], at: this.clock, sentence, ...about }
    if (this.storeWorks) this.history.push({ ...event, id: this.history.length + 1 })
    for (const listener of this.#listeners) listener(event)
  }
}

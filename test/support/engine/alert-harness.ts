import { setImmediate } from 'node:timers/promises'
import type { InboxItem, Incident } from '../../../src/core/alert-catalog/types.ts'
import type { AlertPolicy } from '../../../src/core/alerts/policy.ts'
import { AlertPath } from '../../../src/engine/alerting/alert-path.ts'
import type { AlertingObservation, AlertPathDeps } from '../../../src/engine/alerting/deps.ts'
import { transactOrThrow } from '../store/alerts/samples.ts'
import { FakeChannel } from './alert-channel.ts'
import { alertPolicy } from './alert-samples.ts'
import { MemoryAlertStore } from './alert-store.ts'
import { ManualClock } from './manual-clock.ts'

const MAX_EVENT_LOOP_ITERATIONS = 60

export type AlertHarnessOptions = Partial<Omit<AlertPathDeps, 'policy' | 'store' | 'clock'>> & {
  readonly policy?: Partial<AlertPolicy>
  readonly store?: MemoryAlertStore
  readonly clock?: SkewableClock
}

/** A manual clock whose wall time a test can also change. */
export class SkewableClock extends ManualClock {
  /** The offset of the wall clock from the true time. */
  wallClockOffsetMs = 0

  override now() {
    const now = super.now()
    return { ...now, wallMs: now.wallMs + this.wallClockOffsetMs }
  }

  /**
   * Waits until no work is scheduled for the next event loop iteration, so that long chains of asynchronous work finish
   * before the clock advances.
   */
  override async settle(): Promise<void> {
    for (let turn = 0; turn < MAX_EVENT_LOOP_ITERATIONS; turn += 1) {
      await setImmediate()
      if (!process.getActiveResourcesInfo().includes('Immediate')) return
    }
  }
}

/** Runs the whole alert pipeline in virtual time, with a fake for each notification channel in the alert policy. */
export class AlertHarness {
  readonly clock: SkewableClock
  readonly store: MemoryAlertStore
  readonly policy: AlertPolicy
  readonly channels: ReadonlyMap<string, FakeChannel>
  readonly observations: AlertingObservation[] = []
  readonly logMessages: string[] = []
  readonly path: AlertPath

  constructor(options: AlertHarnessOptions = {}) {
    const { policy, store = new MemoryAlertStore(), clock = new SkewableClock(), ...rest } = options
    this.clock = clock
    this.store = store
    this.policy = alertPolicy(policy)
    this.channels = new Map(this.policy.channels.map(({ name }) => [name, new FakeChannel(name)]))
    this.path = new AlertPath({
      clock,
      store,
      policy: this.policy,
      channels: [...this.channels.values()],
      minuteOfDay: (wallMs) => Math.floor(wallMs / 60_000) % 1_440,
      random: () => 0.5,
      sender: 'watchdog',
      onObservation: (observation) => this.observations.push(observation),
      log: (_level, sentence) => this.logMessages.push(sentence),
      ...rest,
    })
  }

  async start(): Promise<this> {
    this.path.start()
    await this.clock.advance(0)
    return this
  }

  channel(name: string): FakeChannel {
    const found = this.channels.get(name)
    if (found === undefined) throw new TypeError(`no channel ${name}`)
    return found
  }

  /** Submits alerts and waits for the pipeline to process them. */
  async submitAlerts(...incoming: InboxItem[]): Promise<void> {
    await this.path.accept(incoming)
    await this.clock.advance(1)
  }

  advance(ms: number): Promise<void> {
    return this.clock.advance(ms)
  }

  get wallMs(): number {
    return this.clock.now().wallMs
  }

  /** Returns the newest incident with this alert name. */
  incident(name: string): Incident {
    const found = this.store.listIncidents({ limit: 1_000 }).find(({ labels }) => labels.alertname === name)
    if (found === undefined) throw new TypeError(`no incident ${name}`)
    return found
  }

  /** Returns the timeline of the newest incident with this alert name, as lines such as `fired: HostDown fires`. */
  timeline(name: string): readonly string[] {
    return this.timelineOf(this.incident(name).id).map(({ kind, sentence }) => `${kind}: ${sentence}`)
  }

  timelineOf(incident: number) {
    return transactOrThrow(this.store, (rows) => rows.timeline(incident, 100))
  }

  async stop(): Promise<void> {
    const now = new AbortController()
    now.abort()
    const stopped = this.path.stop(now.signal)
    await this.clock.advance(0)
    await stopped
  }
}

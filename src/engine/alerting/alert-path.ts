import type { AlertUpdate, Delivery, InboxItem, Incident, Silence } from '../../core/alert-catalog/types.ts'
import { composeReportMessage, type ReportContent } from '../../core/alerts/delivery/compose.ts'
import type { AlertPolicy } from '../../core/alerts/policy.ts'
import { selectReceivers } from '../../core/alerts/routing/routing.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import type { ProblemMemory } from '../../core/problems/grouping/types.ts'
import type { ProblemSilencePlan } from '../../core/problems/silences.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import type { CancelButtons } from '../../core/state/features/applications.ts'
import { getRoundState } from '../../core/state/initial.ts'
import type { AlertStore, ChannelQueue, DeliveryQuery, DueTimeLimits, IncidentQuery } from '../../ports/alert-store.ts'
import {
  type Alerting,
  type AlertingResponse,
  type AlertingStatus,
  type ChannelStatus,
  type ChannelTestOptions,
  type ChannelTestResult,
  type DrillReport,
  type IncidentDetail,
  type IncomingHeartbeat,
  type ProblemSilenceRequest,
  REMOVED_CHANNEL_TYPE,
  type SilenceRequest,
} from '../../ports/alerting.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import type { EventDeliveryState } from '../../ports/relay-peer.ts'
import { ButtonService } from './buttons/service.ts'
import { FirstChannelBackfill, RemovedChannelTracker } from './delivery/dead-letters.ts'
import { DirectDelivery } from './delivery/direct.ts'
import { Relay } from './delivery/relay.ts'
import { ChannelWorkerPool } from './delivery/worker-pool.ts'
import { type AlertingSetup, type AlertPathDeps, buildAlertingSetup, type ReloadableAlertDeps } from './deps.ts'
import { withCurrentTexts } from './descriptions.ts'
import { Dispatcher } from './dispatcher.ts'
import { MutingSweep } from './intake/incidents.ts'
import { MuteTracker } from './intake/muting.ts'
import { planSilence } from './intake/problem-silences.ts'
import {
  executeAccept,
  executeAcknowledge,
  executeIgnore,
  executeReplay,
  executeSilence,
  executeSilenceProblem,
  executeSubjectChanges,
  executeUnacknowledge,
  executeUnsilence,
  unwrapCommandResult,
} from './operator-commands.ts'
import { readDownList } from './problems/down-list.ts'
import { listReach } from './problems/reach.ts'
import { readIncidentProblems, readProblemsSince, readRecords, recallOpenProblems } from './problems/records.ts'
import { AlertHealthReporter, UplinkMonitor } from './proof/channel-health.ts'
import { DrillRunner, TestMessageSender } from './proof/drills.ts'
import {
  type AfterCommitEffects,
  type AlertTransaction,
  STORE_RETRY_MS,
  StormDetector,
  TransactionRunner,
} from './transaction-runner.ts'

/** The maximum number of alerts per inbox row. A row is always processed as a whole. */
const MAX_ALERTS_PER_ROW = 50
const MAX_SHOWN_TIMELINE_ENTRIES = 500
const MAX_SHOWN_DELIVERIES = 200
const MAX_RELAY_KEYS = 2_000
/** `flush` delays a shutdown on battery, so it must be short. */
const FLUSH_TIMEOUT_MS = 3_000
const FLUSH_POLL_MS = 250

/**
 * The alert pipeline. It stores incoming alerts, turns them into incidents, routes them, and delivers them to channels,
 * escalating until a user has been notified. The engine calls `wake` after it has written its own alerts to the inbox,
 * and `notifyDirectly` if that write failed.
 */
export class AlertPath implements Alerting {
  #deps: AlertPathDeps
  #setup: AlertingSetup
  readonly #muting = new MuteTracker()
  readonly #closing = new AbortController()
  readonly #hookCounts = new WebhookRequestCounter()
  readonly #uplink = new UplinkMonitor()
  readonly #mutingSweep = new MutingSweep()
  readonly #removedChannels = new RemovedChannelTracker()
  readonly #firstChannelBackfill = new FirstChannelBackfill()
  readonly #healthReporter: AlertHealthReporter
  readonly #transactions: TransactionRunner
  readonly #relay: Relay
  readonly #directDelivery: DirectDelivery
  readonly #testMessageSender: TestMessageSender
  readonly #drills: DrillRunner
  readonly #buttons: ButtonService
  readonly #workers: ChannelWorkerPool
  readonly #dispatcher: Dispatcher
  readonly #stormDetector = new StormDetector()
  #running: Promise<void> = Promise.resolve()
  #isRecovered = false

  constructor(deps: AlertPathDeps) {
    this.#deps = deps
    this.#setup = buildAlertingSetup(deps)
    const { clock, store, random, log } = deps
    const setup = () => this.#setup
    this.#healthReporter = new AlertHealthReporter(clock, (observation) => this.#deps.onObservation(observation))
    const observe = this.#healthReporter.observe
    this.#transactions = new TransactionRunner({
      clock,
      store,
      muting: this.#muting,
      stormDetector: this.#stormDetector,
      setup,
      effects: this.#createEffects(),
      log,
    })
    const transactions = this.#transactions
    this.#relay = new Relay(clock, deps.peer, this.#closing.signal)
    const queueJob: ChannelWorkerPool['queueJob'] = (channel, job) => this.#workers.queueJob(channel, job)
    this.#directDelivery = new DirectDelivery({
      clock,
      setup,
      random,
      log,
      queueJob: (channel, job) => queueJob(channel, job) === true,
      canStore: () => this.#canStore(),
    })
    this.#testMessageSender = new TestMessageSender({
      clock,
      random,
      queueJob,
      forwardsToWatchdog: (channel) => this.#setup.forwardsToWatchdog(channel),
      closeSignal: this.#closing.signal,
    })
    const localMinuteOfDay = (wallMs: number) => this.#deps.minuteOfDay(wallMs, this.#deps.timeZone)
    this.#drills = new DrillRunner(
      {
        clock,
        transactions,
        setup,
        testMessageSender: this.#testMessageSender,
        random,
        observe,
        onTestRing: deps.onTestRing,
        localMinuteOfDay,
      },
      deps.drill,
    )
    this.#buttons = new ButtonService({
      ...{ clock, transactions, setup, log },
      isLeader: deps.isLeader ?? (() => true),
      remedies: deps.remedies,
      closeSignal: this.#closing.signal,
      wakeDispatcher: () => this.#dispatcher.wake(),
      sendNotice: async (channel, content) => {
        // A report would link to the page of the weekly report.
        const sender = { ...this.#setup.senderInfo, pageUrl: undefined }
        const message = composeReportMessage(content, sender, transactions.nowMs())
        const { ok, sentence } = await this.#testMessageSender.sendToChannel(channel, message)
        return ok ? { ok } : { ok, sentence }
      },
    })
    this.#workers = new ChannelWorkerPool({
      issueButtons: (channel, outgoing) => this.#buttons.issue(channel, outgoing),
      clock,
      store,
      setup,
      transactions,
      random,
      observe,
      log,
      otherDeliveryPaths: {
        relay: this.#relay,
        wasSentDirectly: (channel, event) => this.#directDelivery.wasSent(channel, event),
      },
      onOutcome: (channel, outcome) => {
        if (!outcome.ok && deps.lacksAddress?.(channel.name)) return
        const wasDown = this.#uplink.isDown
        const observation = this.#uplink.recordAttempt(channel, outcome, clock.now().monoMs)
        if (observation !== undefined) observe(observation)
        if (wasDown && !this.#uplink.isDown) this.#drills.repeatNow()
      },
      removedChannels: this.#removedChannels,
      onChannelRemoved: () => this.#dispatcher.wake(),
    })
    this.#dispatcher = new Dispatcher({
      clock,
      transactions,
      relay: this.#relay,
      buttons: this.#buttons,
      sweep: this.#mutingSweep,
      removedChannels: this.#removedChannels,
      firstChannelBackfill: this.#firstChannelBackfill,
      observe,
      log,
    })
  }

  get policy(): AlertPolicy {
    return this.#setup.policy
  }

  /**
   * Recovers the state of the previous process and starts the pipeline. Recovery is retried until the store is
   * writable. Meanwhile the channels send from memory.
   */
  start(): void {
    this.#workers.applySetup(this.#setup)
    this.#running = this.#run()
  }

  /**
   * Stops the pipeline. Waits until the notifier calls in flight have finished, or until `signal` aborts. Unsent
   * messages stay on disk.
   */
  async stop(signal: AbortSignal): Promise<void> {
    this.#closing.abort()
    this.#dispatcher.close()
    const drills = this.#drills.stop()
    await Promise.all([this.#running, this.#workers.stop(signal)])
    await drills
  }

  /**
   * Applies a new configuration without losing messages. Messages queued for a removed channel move to the next
   * escalation step.
   */
  reconfigure(changes: ReloadableAlertDeps): void {
    this.#deps = { ...this.#deps, ...changes }
    this.#setup = buildAlertingSetup(this.#deps)
    this.#muting.invalidate()
    this.#relay.setPeer(this.#deps.peer)
    this.#uplink.pruneChannels(this.#setup.isPresent)
    this.#workers.applySetup(this.#setup)
    this.#drills.applySettings(this.#deps.drill)
    this.#mutingSweep.schedule('firing')
    this.#firstChannelBackfill.inspect()
    this.#dispatcher.wake()
  }

  /** Wakes the dispatcher after alerts were added to the inbox, or the site has changed. */
  wake(): void {
    this.#dispatcher.wake()
  }

  /** Sends the waiting messages without their grouping delay, and waits up to `limitMs` for their delivery. */
  async flush(limitMs = FLUSH_TIMEOUT_MS): Promise<void> {
    const { clock, store } = this.#deps
    const { signal } = this.#closing
    if (signal.aborted) return
    const startMs = clock.now().monoMs
    if (this.#isRecovered) this.#expediteStoredMessages()
    const isAwaited = ({ channel, queued }: ChannelQueue) => {
      const isKnownToFail = this.#workers.get(channel)?.health.told === true
      return (
        queued > 0 && clock.now().monoMs - startMs < (isKnownToFail ? Math.min(limitMs, FLUSH_TIMEOUT_MS) : limitMs)
      )
    }
    const isSendingStored = () => this.#isRecovered && store.queues().some(isAwaited)
    const isSendingDirectly = () => this.#workers.hasDirectWork() && clock.now().monoMs - startMs < limitMs
    while (!signal.aborted && (isSendingStored() || isSendingDirectly())) await clock.sleep(FLUSH_POLL_MS, signal)
  }

  #expediteStoredMessages(): void {
    this.#dispatcher.drainInbox()
    this.#endDelays()
    this.#dispatcher.dispatchNow()
    // The posts that the problems have just queued have a delay of their own.
    this.#endDelays()
    for (const { channel } of this.#deps.store.queues()) this.#workers.wake(channel, true)
  }

  #endDelays(): void {
    this.#transactions.run((tx) => tx.rows.clampDueTimes(tx.nowMs, { ...computeDueTimeLimits(tx), groupingDelayMs: 0 }))
  }

  /** Re-evaluates muting after the silences in the store were replaced by those of another instance. */
  handleSilencesChanged(): void {
    this.#mutingSweep.schedule('firing')
    this.#dispatcher.wake()
  }

  /** Sends the watchdog's own alerts from memory, on a best-effort basis, when they could not be stored. */
  notifyDirectly(incoming: readonly InboxItem[]): void {
    this.#directDelivery.report(incoming)
  }

  async accept(incoming: readonly InboxItem[]): Promise<CommitOutcome> {
    const { store, heartbeatsIn } = this.#deps
    const nowMs = this.#transactions.nowMs()
    this.#stormDetector.recordArrival(this.#deps.clock.now().monoMs)
    // Pass heartbeat alerts directly to the heartbeat monitor, and store all other items in the inbox.
    const itemsToStore = incoming.filter(
      (item) => item.kind === 'note' || heartbeatsIn?.consumeHeartbeatAlert(item, nowMs) !== true,
    )
    const rows: Promise<CommitOutcome>[] = []
    for (let offset = 0; offset < itemsToStore.length; offset += MAX_ALERTS_PER_ROW)
      rows.push(store.accept(itemsToStore.slice(offset, offset + MAX_ALERTS_PER_ROW), nowMs))
    const outcomes = await Promise.all(rows)
    this.#dispatcher.wake()
    return outcomes.find(({ ok }) => !ok) ?? { ok: true }
  }

  async receiveHeartbeat(name: string, beat: IncomingHeartbeat): Promise<AlertingResponse> {
    const response = this.#deps.heartbeatsIn?.recordHeartbeat(name, beat, this.#transactions.nowMs())
    return response ?? { ok: false, code: 'unknown', sentence: `No incoming heartbeat named ${name} is configured.` }
  }

  readCancelButtons(incidentId: number): CancelButtons {
    return this.#buttons.readCancelButtons(incidentId)
  }

  status(): AlertingStatus {
    const { store, heartbeatsIn, heartbeatsOut } = this.#deps
    const { lastReport, lastSuccessAtMs: okMs, dueMs } = this.#drills
    return {
      channels: listChannelStatuses(this.#setup, this.#workers, this.#buttons, store.queues()),
      inbox: store.inboxSize(),
      firing: this.#muting.countFiring(),
      ignored: this.#muting.countIgnored() || undefined,
      drill: lastReport,
      lastSuccessfulDrillAtMs: okMs,
      drillDueAtMs: dueMs,
      heartbeatsOut: heartbeatsOut?.() ?? [],
      heartbeatsIn: heartbeatsIn?.status() ?? [],
      hookRequestCounts: this.#hookCounts.all(),
    }
  }

  list(query: IncidentQuery): readonly Incident[] {
    return withCurrentTexts(this.#setup, this.#deps.store.listIncidents(query))
  }

  recallProblems(): ProblemMemory {
    // Bypass the transaction runner, which would treat a successful read as proof that the store is writable.
    const result = this.#deps.store.transact((rows) => ({
      ...recallOpenProblems(readRecords(rows)),
      down: readDownList(rows),
    }))
    return result.ok ? result.value : {}
  }

  getProblems(id: number) {
    const result = this.#deps.store.transact((rows) => readIncidentProblems(rows, id))
    return result.ok ? result.value : { records: [], incidents: [] }
  }

  getProblemsSince(sinceMs: number) {
    return readProblemsSince(this.#deps.store, sinceMs)
  }

  getIncident(id: number): IncidentDetail | undefined {
    const { store } = this.#deps
    const result = this.#transactions.run(({ rows }) => {
      const [incident] = withCurrentTexts(this.#setup, rows.incidents([id]))
      return (
        incident && {
          incident,
          timeline: rows.timeline(id, MAX_SHOWN_TIMELINE_ENTRIES),
          inhibitedCount: rows.countInhibitedBy(id),
        }
      )
    })
    if (!result.ok || result.value === undefined) return undefined
    return { ...result.value, deliveries: store.listDeliveries({ incident: id, limit: MAX_SHOWN_DELIVERIES }) }
  }

  deliveries(query: DeliveryQuery): readonly Delivery[] {
    return this.#deps.store.listDeliveries(query)
  }

  acknowledge(id: number, by: string, comment: string): AlertingResponse {
    return unwrapCommandResult(this.#transactions.run((tx) => executeAcknowledge(tx, id, by, comment)))
  }

  unacknowledge(id: number, by: string): AlertingResponse {
    return unwrapCommandResult(this.#transactions.run((tx) => executeUnacknowledge(tx, id, by)))
  }

  listReach(id: number): readonly Incident[] {
    const result = this.#transactions.run((tx) => tx.rows.incidents([id]).flatMap((named) => listReach(tx, named)))
    return result.ok ? result.value : []
  }

  hasChannelFor(alert: Pick<Incident, 'labels' | 'severity'>): boolean {
    const { routing, policy } = this.#setup
    const names = selectReceivers(routing, alert)
    return policy.receivers.some(({ name, chain }) => names.includes(name) && chain.flat().length > 0)
  }

  silences(): readonly Silence[] {
    // Bypass the transaction runner. It treats every successful transaction as proof that the store is writable, so
    // each read by the web page would make a full disk appear to have recovered.
    const result = this.#deps.store.transact((rows) => rows.silences(this.#transactions.nowMs()))
    return result.ok ? result.value : []
  }

  isGuestMuted(cluster: string, guestId: string): boolean {
    return this.#muting.isGuestMuted(cluster, guestId, this.#transactions.nowMs())
  }

  createSilence(request: SilenceRequest): AlertingResponse & { readonly id?: number } {
    return unwrapCommandResult(this.#transactions.run((tx) => executeSilence(tx, request)))
  }

  planSilence(alertId: number): ProblemSilencePlan | undefined {
    const result = this.#transactions.run((tx) => planSilence(tx, alertId))
    return result.ok ? result.value : undefined
  }

  silenceProblem(alertId: number, request: ProblemSilenceRequest): AlertingResponse & { readonly id?: number } {
    return unwrapCommandResult(this.#transactions.run((tx) => executeSilenceProblem(tx, alertId, request)))
  }

  ignore(alertId: number, by: string, comment: string): AlertingResponse & { readonly id?: number } {
    return unwrapCommandResult(this.#transactions.run((tx) => executeIgnore(tx, alertId, by, comment)))
  }

  acceptRisk(
    id: string,
    risks: readonly Risk[],
    by: string,
    comment: string,
  ): AlertingResponse & { readonly id?: number } {
    return unwrapCommandResult(this.#transactions.run((tx) => executeAccept(tx, id, risks, by, comment)))
  }

  /** Returns a sentence for each ignore rule that ended or moved, or undefined if nothing could be saved. */
  applySubjectChanges(changes: readonly SubjectChange[]): readonly string[] | undefined {
    const result = this.#transactions.run((tx) => executeSubjectChanges(tx, changes))
    return result.ok ? result.value : undefined
  }

  endSilence(id: number, by: string): AlertingResponse {
    return unwrapCommandResult(this.#transactions.run((tx) => executeUnsilence(tx, id, by)))
  }

  replay(filter: { readonly ids?: readonly number[]; readonly channel?: string }, by: string): AlertingResponse {
    return executeReplay(
      {
        store: this.#deps.store,
        transactions: this.#transactions,
        setup: this.#setup,
        observe: this.#healthReporter.observe,
        recordOrder: (sentence) => this.#deps.onOrder?.(sentence),
      },
      filter,
      by,
    )
  }

  test(channel: string | undefined, options?: ChannelTestOptions): Promise<readonly ChannelTestResult[]> {
    return this.#drills.test(channel, options)
  }

  drill(channel: string | undefined): Promise<DrillReport> {
    return this.#drills.drill(channel)
  }

  sendReport(channel: string, content: ReportContent): Promise<ChannelTestResult> {
    const message = composeReportMessage(content, this.#setup.senderInfo, this.#transactions.nowMs())
    return this.#testMessageSender.sendToChannel(channel, message)
  }

  getEventDeliveryStates(keys: readonly string[]): Readonly<Record<string, EventDeliveryState>> {
    const result = this.#transactions.run(({ rows }) =>
      keys.slice(0, MAX_RELAY_KEYS).map((key) => [key, rows.getEventDeliveryState(key)] as const),
    )
    // If the lookup fails, no event is reported as delivered, so the other relay delivers the events itself.
    return Object.fromEntries(result.ok ? result.value : [])
  }

  countWebhookResult(hook: string, result: string): void {
    this.#hookCounts.increment(hook, result)
  }

  #canStore(): boolean {
    const site = this.#setup.site?.()
    return this.#isRecovered && (site === undefined || getRoundState(site.state).storeOk)
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps
    for (;;) {
      const recovered = recoverState(this.#transactions, this.#deps.store, this.#removedChannels)
      if (recovered !== undefined) {
        this.#isRecovered = true
        this.#dispatcher.drainInbox()
        this.#workers.openOutboxes(recovered.channels)
        this.#drills.start(recovered.drill)
        this.#resolveStaleChannelAlerts()
        break
      }
      await clock.sleep(STORE_RETRY_MS, this.#closing.signal)
      if (this.#closing.signal.aborted) return
    }
    await this.#dispatcher.run()
  }

  /**
   * Resolves stale alerts about failing channels and undelivered messages at startup. The previous process may have
   * exited before it could report that a channel had recovered.
   */
  #resolveStaleChannelAlerts(): void {
    const channelsWithDeadLetters = new Set(
      this.#deps.store.queues().flatMap((queue) => (queue.dead > 0 ? [queue.channel] : [])),
    )
    for (const { name: channel } of this.#setup.policy.channels) {
      if (this.#workers.get(channel)?.health.told !== true) {
        this.#healthReporter.observe({
          code: 'channel-works',
          channel,
          sentence: `The channel ${channel} has no known failures.`,
        })
      }
      if (!channelsWithDeadLetters.has(channel)) {
        this.#healthReporter.observe({
          code: 'dead-letter-gone',
          channel,
          sentence: `${channel} has no undelivered messages left.`,
        })
      }
    }
  }

  #createEffects(): AfterCommitEffects {
    return {
      wakeChannel: (channel, urgent) => this.#workers.wake(channel, urgent),
      observe: (observation) => this.#healthReporter.observe(observation),
      reevaluateMuting: (offset) => {
        this.#mutingSweep.schedule(offset)
        this.#dispatcher.wake()
      },
      recordOrder: (sentence, subject) => this.#deps.onOrder?.(sentence, subject),
      onDrillAlertReceived: (update: AlertUpdate) => this.#testMessageSender.handleDrillAlert(update),
    }
  }
}

export type RecoveredState = { readonly channels: ReadonlyMap<string, unknown>; readonly drill: unknown }

const MAX_QUIET_HOURS_MS = 90_000_000

/**
 * Recovers the state that the previous process left in the store. Requeues interrupted deliveries and clamps due times
 * that are too far in the future. Returns undefined if the store is not writable yet.
 */
function recoverState(
  transactions: TransactionRunner,
  store: AlertStore,
  removedChannels: RemovedChannelTracker,
): RecoveredState | undefined {
  const result = transactions.run((tx) => {
    const { rows, nowMs } = tx
    rows.requeueInFlightDeliveries(nowMs)
    rows.clampDueTimes(nowMs, computeDueTimeLimits(tx))
    return { channels: new Map(rows.listRecords('channel')), drill: rows.listRecords('drill')[0]?.[1], setup: tx.setup }
  })
  if (!result.ok) return undefined
  const { channels, drill, setup } = result.value
  for (const { channel, queued } of store.queues())
    if (queued > 0 && !setup.isPresent(channel)) removedChannels.add(channel)
  return { channels, drill }
}

/**
 * Returns how far in the future each kind of work may be due at startup. Without these limits, setting the clock back
 * while the daemon is down would postpone the work.
 *
 * The limit for deliveries is 0, so they are due immediately. A backoff requested by a notification service still
 * applies, because it is stored with the channel.
 */
function computeDueTimeLimits({ setup }: AlertTransaction): DueTimeLimits {
  const { policy, relayWaitMs } = setup
  return {
    deliveryMs: 0,
    groupingDelayMs: Math.max(policy.groupWaitMs, relayWaitMs),
    quietHoursDelayMs: MAX_QUIET_HOURS_MS + relayWaitMs,
    stepMs: Math.max(0, ...policy.receivers.map(({ escalateAfterMs }) => escalateAfterMs)),
    reminderMs: Math.max(MAX_QUIET_HOURS_MS, 2 * policy.remindEveryMs),
  }
}

/** Returns the status of every configured channel, and of removed channels that still have messages. */
function listChannelStatuses(
  setup: AlertingSetup,
  workers: ChannelWorkerPool,
  buttons: ButtonService,
  queues: readonly ChannelQueue[],
): AlertingStatus['channels'] {
  const queuesByChannel = new Map(queues.map((queue) => [queue.channel, queue]))
  const names = [...new Set([...setup.policy.channels.map(({ name }) => name), ...queuesByChannel.keys()])]
  return names.flatMap((channel): ChannelStatus[] => {
    const queue = queuesByChannel.get(channel) ?? { channel, queued: 0, dead: 0 }
    const policy = setup.channel(channel)
    if (policy === undefined && queue.queued + queue.dead === 0) return []
    const worker = workers.get(channel)
    return [
      {
        ...queue,
        type: policy?.type ?? REMOVED_CHANNEL_TYPE,
        local: policy?.local ?? false,
        lastDeliveredMs: worker?.health.lastDeliveredMs,
        failingSinceMs: worker?.health.failingSinceMs,
        lastError: worker?.health.lastError,
        ...(worker?.counts ?? { delivered: 0, failures: {} }),
        servers: worker?.serverStatus,
        buttonFailure: buttons.getFailure(channel)?.sentence,
      },
    ]
  })
}

const MAX_HOOK_NAMES = 50

/**
 * Counts the requests to each incoming webhook by result. The webhook names and results come from fixed sets, but the
 * number of counters is limited as a precaution.
 */
class WebhookRequestCounter {
  readonly #counts = new Map<string, Map<string, number>>()

  increment(hook: string, result: string): void {
    const results = this.#counts.get(hook) ?? new Map<string, number>()
    if (!this.#counts.has(hook) && this.#counts.size >= MAX_HOOK_NAMES) return
    if (!results.has(result) && results.size >= MAX_HOOK_NAMES) return
    this.#counts.set(hook, results)
    results.set(result, (results.get(result) ?? 0) + 1)
  }

  all(): Readonly<Record<string, Readonly<Record<string, number>>>> {
    return Object.fromEntries([...this.#counts].map(([hook, results]) => [hook, Object.fromEntries(results)]))
  }
}

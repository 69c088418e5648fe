import { composeTestMessage } from '../../../core/alerts/delivery/compose.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Notifier } from '../../../ports/notifier.ts'
import type { AlertingSetup } from '../deps.ts'
import type { AlertTransaction, TransactionRunner } from '../transaction-runner.ts'
import { ChannelWorker, type ChannelWorkerDeps, callNotifier } from './channel-worker.ts'
import type { RemovedChannelTracker } from './dead-letters.ts'
import type { DirectJob } from './direct.ts'

type ChannelWorkerPoolDeps = ChannelWorkerDeps & {
  readonly removedChannels: RemovedChannelTracker
  readonly onChannelRemoved: () => void
}

/**
 * How long shutdown waits for messages in flight. It must be short, because container engines kill a process ten
 * seconds after asking it to stop.
 */
const STOP_TIMEOUT_MS = 5_000

/** Runs one worker per channel, and starts and stops workers as the configuration changes. */
export class ChannelWorkerPool {
  readonly #deps: ChannelWorkerPoolDeps
  readonly #workers = new Map<string, ChannelWorker>()
  /** The pending shutdowns of removed workers and replaced notifiers. */
  readonly #pendingShutdowns = new Set<Promise<void>>()
  readonly #shutdownAbort = new AbortController()
  #areOutboxesOpen = false

  constructor(deps: ChannelWorkerPoolDeps) {
    this.#deps = deps
  }

  get(channel: string): Pick<ChannelWorker, 'health' | 'counts' | 'serverStatus'> | undefined {
    return this.#workers.get(channel)
  }

  wake(channel: string, urgent: boolean): void {
    this.#workers.get(channel)?.wake(urgent)
  }

  queueJob(channel: string, job: DirectJob): boolean | undefined {
    return this.#workers.get(channel)?.queueDirectJob(job)
  }

  hasDirectWork(): boolean {
    return [...this.#workers.values()].some((worker) => worker.hasDirectWork)
  }

  /**
   * Lets the workers send stored deliveries. Call it once those of the previous process have been recovered.
   * `storedHealth` holds the health of each channel as stored by that process.
   */
  openOutboxes(storedHealth: ReadonlyMap<string, unknown>): void {
    this.#areOutboxesOpen = true
    for (const [name, worker] of this.#workers) worker.openOutbox(storedHealth.get(name))
  }

  /** Starts, updates and stops workers to match the configuration. */
  applySetup(setup: AlertingSetup): void {
    for (const policy of setup.policy.channels) {
      const notifier = setup.notifier(policy.name)
      if (notifier === undefined) continue
      this.#deps.removedChannels.remove(policy.name)
      const worker = this.#workers.get(policy.name)
      if (worker === undefined) this.#startWorker(setup, policy.name, notifier)
      else {
        const oldNotifier = worker.notifier
        const released = worker.replaceNotifier(policy, notifier)
        this.#trackShutdown(oldNotifier === notifier ? released : released.then(() => oldNotifier.close()))
      }
    }
    for (const [name, worker] of this.#workers) if (!setup.isPresent(name)) this.#stopWorker(name, worker)
  }

  /**
   * Stops all workers. Notifier calls in flight are abandoned after `STOP_TIMEOUT_MS`, or earlier if `signal` aborts.
   * The abandoned messages are sent again after the next restart.
   */
  async stop(signal: AbortSignal): Promise<void> {
    const ended = new AbortController()
    const aborted = new Promise<void>((resolve) => {
      this.#shutdownAbort.signal.addEventListener('abort', () => resolve(), { once: true })
    })
    if (signal.aborted) this.#shutdownAbort.abort()
    else signal.addEventListener('abort', () => this.#shutdownAbort.abort(), { once: true, signal: ended.signal })
    const pendingChannels = new Set<string>()
    void this.#abortAfterTimeout(pendingChannels, ended.signal)
    const stopped = [...this.#workers].map(async ([name, worker]) => {
      pendingChannels.add(name)
      await worker.stop(this.#shutdownAbort.signal)
      pendingChannels.delete(name)
    })
    await Promise.all(stopped)
    const closed = Promise.all([
      ...[...this.#workers.values()].map(({ notifier }) => notifier.close()),
      ...this.#pendingShutdowns,
    ])
    await Promise.race([closed, aborted])
    ended.abort()
  }

  async #abortAfterTimeout(pendingChannels: ReadonlySet<string>, ended: AbortSignal): Promise<void> {
    const { clock, log } = this.#deps
    await clock.sleep(STOP_TIMEOUT_MS * clock.pace, ended)
    if (ended.aborted || this.#shutdownAbort.signal.aborted) return
    const channelNames = [...pendingChannels].join(', ')
    if (channelNames !== '')
      log('warn', `No reply from ${channelNames} yet. The pending messages will be sent again at the next start.`)
    this.#shutdownAbort.abort()
  }

  #startWorker(setup: AlertingSetup, name: string, notifier: Notifier): void {
    const policy = setup.channel(name)
    if (policy === undefined) return
    const worker = new ChannelWorker(policy, notifier, this.#deps)
    this.#workers.set(name, worker)
    if (this.#areOutboxesOpen) worker.openOutbox(undefined)
    worker.start()
  }

  /**
   * Stops the worker of a removed channel. The channel's queued deliveries are not rerouted until the notifier call in
   * flight has finished.
   */
  #stopWorker(name: string, worker: ChannelWorker): void {
    this.#workers.delete(name)
    const ended = worker
      .stop(this.#shutdownAbort.signal)
      .then(() => withdrawOpenMessages(worker.notifier, this.#deps, this.#shutdownAbort.signal))
      .then(() => worker.notifier.close())
      .then(() => {
        if (this.#workers.has(name)) return
        this.#deps.removedChannels.add(name)
        this.#deps.onChannelRemoved()
      })
    this.#trackShutdown(ended)
  }

  #trackShutdown(shutdown: Promise<void>): void {
    const tracked = shutdown.catch(() => undefined).finally(() => this.#pendingShutdowns.delete(tracked))
    this.#pendingShutdowns.add(tracked)
  }
}

const MAX_INCIDENTS_TO_WITHDRAW = 1_000

/**
 * Withdraws the unresolved messages of a channel that is being removed. Some services repeat a message until it is
 * acknowledged, and the watchdog could no longer cancel the message once the channel is gone.
 */
async function withdrawOpenMessages(
  notifier: Notifier,
  { transactions, clock }: { readonly transactions: TransactionRunner; readonly clock: Clock },
  stopSignal: AbortSignal,
): Promise<void> {
  if (notifier.edits !== 'end') return
  const result = transactions.run((tx) => ({
    refs: takeOpenMessageRefs(tx, notifier.name),
    // A withdrawal request must contain a message, so use a placeholder. The placeholder is never displayed.
    message: composeTestMessage('test', 'gone', tx.setup.senderInfo, tx.nowMs),
  }))
  if (!result.ok) return
  const { refs, message } = result.value
  for (const edit of refs)
    await callNotifier(notifier, { message, isPlainText: true, edit, isSilentEdit: true }, clock, stopSignal)
}

function takeOpenMessageRefs({ rows }: AlertTransaction, channel: string): readonly string[] {
  const refs: string[] = []
  for (const { id } of rows.firingIncidents(0, MAX_INCIDENTS_TO_WITHDRAW)) {
    for (
      let message = rows.findPostedMessage(channel, id);
      message !== undefined;
      message = rows.findPostedMessage(channel, id)
    ) {
      refs.push(message.ref)
      rows.removeMessage(channel, message.ref)
    }
  }
  return refs
}

import { composeTestMessage } from '../../../core/alerts/delivery/compose.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Notifier } from '../../../ports/notifier.ts'
import type { AlertTransaction, TransactionRunner } from '../ledger.ts'
import type { AlertingSetup } from '../parts.ts'
import { ChannelWorker, callNotifier, type WorkerParts } from './channel-worker.ts'
import type { RemovedChannels } from './dead-letters.ts'
import type { DirectJob } from './direct.ts'

type ChannelWorkerPoolParts = WorkerParts & { readonly gone: RemovedChannels; readonly onGone: () => void }

/**
 * How long shutdown waits for messages in flight. It must be short, because container engines kill a process ten
 * seconds after asking it to stop.
 */
const STOP_TIMEOUT_MS = 5_000

/** Runs one worker per channel, and starts and stops workers as the configuration changes. */
export class ChannelWorkerPool {
  readonly #parts: ChannelWorkerPoolParts
  readonly #workers = new Map<string, ChannelWorker>()
  /** The pending shutdowns of removed workers and replaced notifiers. */
  readonly #pendingShutdowns = new Set<Promise<void>>()
  readonly #shutdownAbort = new AbortController()

  constructor(parts: ChannelWorkerPoolParts) {
    this.#parts = parts
  }

  get(channel: string): Pick<ChannelWorker, 'health' | 'counts' | 'servers'> | undefined {
    return this.#workers.get(channel)
  }

  wake(channel: string, urgent: boolean): void {
    this.#workers.get(channel)?.wake(urgent)
  }

  queueJob(channel: string, job: DirectJob): boolean | undefined {
    return this.#workers.get(channel)?.queueDirectJob(job)
  }

  /** Starts, updates and stops workers to match the configuration. `kept` holds the stored health of each channel. */
  applySetup(setup: AlertingSetup, kept: ReadonlyMap<string, unknown>): void {
    for (const policy of setup.policy.channels) {
      const notifier = setup.notifier(policy.name)
      if (notifier === undefined) continue
      this.#parts.gone.remove(policy.name)
      const worker = this.#workers.get(policy.name)
      if (worker === undefined) this.#startWorker(setup, policy.name, notifier, kept.get(policy.name))
      else {
        const before = worker.notifier
        const unused = worker.replaceNotifier(policy, notifier)
        this.#trackShutdown(before === notifier ? unused : unused.then(() => before.close()))
      }
    }
    for (const [name, worker] of this.#workers) if (!setup.isThere(name)) this.#stopWorker(name, worker)
  }

  /**
   * Gives calls in flight a few seconds to finish, or until `signal` aborts, and then abandons them. The next process
   * resends the abandoned messages.
   */
  async stop(signal: AbortSignal): Promise<void> {
    const ended = new AbortController()
    const aborted = new Promise<void>((resolve) => {
      this.#shutdownAbort.signal.addEventListener('abort', () => resolve(), { once: true })
    })
    if (signal.aborted) this.#shutdownAbort.abort()
    else signal.addEventListener('abort', () => this.#shutdownAbort.abort(), { once: true, signal: ended.signal })
    const waiting = new Set<string>()
    void this.#abortAfterTimeout(waiting, ended.signal)
    const stopped = [...this.#workers].map(async ([name, worker]) => {
      waiting.add(name)
      await worker.stop(this.#shutdownAbort.signal)
      waiting.delete(name)
    })
    await Promise.all(stopped)
    const closed = Promise.all([
      ...[...this.#workers.values()].map(({ notifier }) => notifier.close()),
      ...this.#pendingShutdowns,
    ])
    await Promise.race([closed, aborted])
    ended.abort()
  }

  async #abortAfterTimeout(waiting: ReadonlySet<string>, ended: AbortSignal): Promise<void> {
    const { clock, log } = this.#parts
    await clock.sleep(STOP_TIMEOUT_MS * clock.pace, ended)
    if (ended.aborted || this.#shutdownAbort.signal.aborted) return
    const late = [...waiting].join(', ')
    if (late !== '')
      log('warn', `No reply from ${late} yet. The pending messages will be sent again at the next start.`)
    this.#shutdownAbort.abort()
  }

  #startWorker(setup: AlertingSetup, name: string, notifier: Notifier, kept: unknown): void {
    const policy = setup.channel(name)
    if (policy === undefined) return
    const worker = new ChannelWorker(policy, notifier, this.#parts)
    this.#workers.set(name, worker)
    worker.start(kept)
  }

  /**
   * Stops the worker of a removed channel. Its queued deliveries are only rerouted after the call in flight has
   * finished.
   */
  #stopWorker(name: string, worker: ChannelWorker): void {
    this.#workers.delete(name)
    const ended = worker
      .stop(this.#shutdownAbort.signal)
      .then(() => withdrawOpenMessages(worker.notifier, this.#parts, this.#shutdownAbort.signal))
      .then(() => worker.notifier.close())
      .then(() => {
        if (this.#workers.has(name)) return
        this.#parts.gone.add(name)
        this.#parts.onGone()
      })
    this.#trackShutdown(ended)
  }

  #trackShutdown(leaving: Promise<void>): void {
    const tracked = leaving.catch(() => undefined).finally(() => this.#pendingShutdowns.delete(tracked))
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
  { ledger, clock }: { readonly ledger: TransactionRunner; readonly clock: Clock },
  stop: AbortSignal,
): Promise<void> {
  if (notifier.edits !== 'end') return
  const open = ledger.run((work) => ({
    refs: takeOpenMessageRefs(work, notifier.name),
    // The request requires a message, but this one is never displayed.
    message: composeTestMessage('test', 'gone', work.setup.speaker, work.nowMs),
  }))
  if (!open.ok) return
  const { refs, message } = open.value
  for (const edit of refs) await callNotifier(notifier, { message, plain: true, edit, update: true }, clock, stop)
}

function takeOpenMessageRefs({ rows }: AlertTransaction, channel: string): readonly string[] {
  const refs: string[] = []
  for (const { id } of rows.firingIncidents(0, MAX_INCIDENTS_TO_WITHDRAW)) {
    for (let shown = rows.messageOf(channel, id); shown !== undefined; shown = rows.messageOf(channel, id)) {
      refs.push(shown.ref)
      rows.forgetMessage(channel, shown.ref)
    }
  }
  return refs
}

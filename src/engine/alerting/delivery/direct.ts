import type { AlertEventKind, AlertUpdate, Incident, Incoming } from '../../../core/alert-catalog/types.ts'
import { firstLast, postsOf } from '../../../core/alerts/delivery/chain.ts'
import { compose, threadOf } from '../../../core/alerts/delivery/compose.ts'
import { waitMs } from '../../../core/alerts/delivery/outcome.ts'
import { asState, stateInPassing } from '../../../core/alerts/delivery/states.ts'
import { newIncident } from '../../../core/alerts/incidents/incident.ts'
import { isQuiet, receiversFor } from '../../../core/alerts/routing/routing.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Message, ReadBack, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import type { LogLevel, Setup } from '../parts.ts'

/** What speaks to a channel out of turn: drills, tests, and what could not be written down. */
export type DirectJob = {
  /** Monotonic; not before. */
  readonly notBeforeMs: number
  readonly run: (line: Line) => Promise<void>
  /** The worker stops, and it will not be run. */
  readonly cancel: () => void
}

export type Line = {
  readonly send: (request: SendRequest) => Promise<SendOutcome>
  /** Undefined where the channel cannot be looked at. */
  readonly readBack: ((ref: string) => Promise<ReadBack>) | undefined
}

export type DirectParts = {
  readonly clock: Clock
  readonly setup: () => Setup
  readonly random: () => number
  readonly log: (level: LogLevel, sentence: string) => void
  /** Answers whether the channel has room for it. */
  readonly give: (channel: string, job: DirectJob) => boolean
}

const MAX_TRIES = 6
const MAX_REMEMBERED = 2_000

/** What happened to an alert, as its source said it. */
export type Fact = Pick<Incident, 'fingerprint' | 'startsMs'> & { readonly kind: AlertEventKind }

type State = 'waiting' | 'sent' | 'left'

/**
 * Notifies alerts of ours straight from memory while the state cannot be written. Who was notified is remembered, so that the
 * delivery which follows once it can be written again is not sent a second time.
 */
export class DirectDelivery {
  readonly #parts: DirectParts
  /** By channel and key. */
  readonly #states = new Map<string, State>()

  constructor(parts: DirectParts) {
    this.#parts = parts
  }

  report(incoming: readonly Incoming[]): void {
    for (const update of incoming) if (update.kind === 'alert') this.#report(update)
  }

  /**
   * Whether a channel was notified of an event of an incident. To be asked before a delivery of it leaves: what still waits in
   * memory is left to that delivery.
   */
  wasSent(channel: string, fact: Fact): boolean {
    if (this.#states.size === 0) return false
    const id = idOf(channel, factOf(fact))
    const state = this.#states.get(id)
    if (state === 'waiting') this.#states.set(id, 'left')
    return state === 'sent'
  }

  #report(update: AlertUpdate): void {
    const { setup, clock } = this.#parts
    const now = setup()
    const { policy, routing } = now
    if (update.source === 'own' && policy.disabled.includes(update.labels.alertname ?? '')) return
    const wallMs = clock.now().wallMs
    // It is in the inbox once that can be written, and waits for the morning there.
    if (isQuiet(policy.quietHours, update.severity, now.quietMinute(wallMs))) return
    const key = factOf({ ...update, kind: update.status })
    for (const name of receiversFor(routing, update)) {
      const receiver = now.receiver(name)
      if (receiver === undefined) continue
      const last = firstLast(receiver, update.severity, 0)
      for (const { channel } of postsOf(receiver, 0, last, now.isThere)) {
        this.#give(channel, key, messageOf(update, now, wallMs, now.keepsStates(channel)), 1, 0)
      }
    }
  }

  #give(channel: string, key: string, message: Message, attempt: number, inMs: number): void {
    const id = idOf(channel, key)
    if (attempt === 1 && this.#states.has(id)) return
    this.#remember(id, 'waiting')
    const given = this.#parts.give(channel, {
      notBeforeMs: this.#parts.clock.now().monoMs + inMs,
      run: (line) => this.#send(channel, key, message, attempt, line),
      cancel: () => undefined,
    })
    if (given) return
    this.#states.delete(id)
    this.#parts.log('error', `${message.title}: it could be neither stored nor delivered by ${channel}.`)
  }

  async #send(channel: string, key: string, message: Message, attempt: number, line: Line): Promise<void> {
    const id = idOf(channel, key)
    if (this.#states.get(id) !== 'waiting') return
    const outcome = await line.send({ message, plain: attempt > 1 && attempt % 2 === 0 })
    if (outcome.ok) return this.#remember(id, 'sent')
    if (this.#states.get(id) !== 'waiting') return
    if (outcome.advice === 'never' || attempt >= MAX_TRIES) {
      this.#states.delete(id)
      this.#parts.log('error', `${message.title}: it could not be delivered by ${channel}: ${outcome.sentence}`)
      return
    }
    const inMs = waitMs(attempt, this.#parts.random(), outcome.retryAfterMs)
    this.#give(channel, key, message, attempt + 1, inMs)
  }

  #remember(id: string, state: State): void {
    this.#states.delete(id)
    this.#states.set(id, state)
    for (const oldest of this.#states.keys()) {
      if (this.#states.size <= MAX_REMEMBERED) break
      this.#states.delete(oldest)
    }
  }
}

function messageOf(update: AlertUpdate, { speaker }: Setup, wallMs: number, isState: boolean): Message {
  const { endsMs } = update
  const incident: Incident = {
    ...newIncident(update, update.status, wallMs),
    endsMs,
    id: 0,
  }
  const state = isState ? stateInPassing(update.status) : undefined
  const shown = isState ? asState(incident) : incident
  const message = compose(
    { id: 0, createdMs: wallMs, digest: false },
    [{ incident: shown, event: update.status, story: [], folded: 0, state }],
    { thread: threadOf(incident), late: undefined },
    speaker,
  )
  return { ...message, key: `m-${update.fingerprint}-${update.status}-${Math.round(update.startsMs).toString(36)}` }
}

/** The incident that it will be has no row yet. */
function factOf({ fingerprint, kind, startsMs }: Fact): string {
  return `${fingerprint}:${kind}:${startsMs}`
}

function idOf(channel: string, key: string): string {
  return JSON.stringify([channel, key])
}

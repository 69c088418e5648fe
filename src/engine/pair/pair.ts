import type { ObservedName } from '../../core/alert-catalog/table.ts'
import type { DecisionStep } from '../../core/decide.ts'
import { decidePaired } from '../../core/pair/decide.ts'
import { localInstant } from '../../core/pair/pair-time.ts'
import { isShared, rowKey } from '../../core/pair/rows.ts'
import { FLAPPING_TAKEOVERS, FLAPPING_WINDOW_MS, isFlapping } from '../../core/pair/takeover.ts'
import { durationText } from '../../core/phrase.ts'
import { failure } from '../../core/result.ts'
import type { Command } from '../../core/state/features/power.ts'
import type { Decision, Input, State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import { type Leadership, NO_LONGER_LEADER, type PairControl, type PairStatus, type Permit } from '../../ports/pair.ts'
import { Election } from './election.ts'
import { type PairParts, tickMsOf } from './parts.ts'
import type { Term } from './term.ts'

/** Exposes the leader election of one instance to the engine and the user interfaces. */
export class Pair implements Leadership, PairControl {
  readonly #parts: PairParts
  readonly #election: Election
  readonly #closing = new AbortController()
  #running: Promise<unknown> = Promise.resolve()

  constructor(parts: PairParts) {
    this.#parts = parts
    this.#election = new Election(parts)
  }

  get term(): Term | undefined {
    return this.#election.term
  }

  /** Starts the instance as a follower. `storeLost` is the reason why its local rows are incomplete, if they are. */
  start(storeLost: string | undefined): void {
    this.#election.begin(storeLost)
    // The loops run separately, so that an unresponsive etcd delays neither stepping down nor switching an outlet on.
    this.#running = Promise.all([this.#repeat(() => this.#election.tick()), this.#repeat(() => this.#watch())])
  }

  async stop(signal: AbortSignal): Promise<void> {
    const { clock, settings, store } = this.#parts
    await this.term?.permit()
    while (this.#election.debts.expedite() && !signal.aborted) await clock.sleep(tickMsOf(settings), signal)
    this.#closing.abort()
    await this.#running
    await this.#election.leave()
    store.close()
  }

  decide(state: State, input: Input, now: At, slice?: DecisionStep): Decision {
    const decision = decidePaired(state, input, now, slice)
    const { term } = this
    if (term === undefined) return decision
    // Rows that were just adopted from etcd do not need to be written back.
    const adopted =
      input.kind === 'pair' ? new Set<unknown>(input.rows?.flatMap<unknown>(({ value }) => value ?? [])) : undefined
    for (const change of decision.changes) {
      if (isShared(change) && adopted?.has(change.value) !== true)
        term.put(rowKey(change.collection, change.key), change.value)
    }
    for (const effect of decision.effects) {
      if (effect.kind === 'command' && effect.command.op === 'off') this.#election.debts.issued(effect.command.intent)
    }
    const ended = input.kind === 'command-result' ? state.commands[input.command] : undefined
    if (ended?.op === 'off') void this.#confirmOff(term, ended)
    return decision
  }

  refusal(): string | undefined {
    return this.term === undefined ? this.#election.refusal() : undefined
  }

  async permit(): Promise<Permit> {
    return this.term?.permit() ?? failure('not-leader', this.#election.refusal() ?? '')
  }

  async permitCommand({ op, intent }: Command): Promise<Permit> {
    if (op === 'identify' || op === 'read') return { ok: true }
    if (op === 'on' || op === 'disarm') return this.#permitOn()
    const permit = await this.permit()
    if (op === 'off' && permit.ok) this.#election.debts.permitted(intent)
    return permit
  }

  status(): PairStatus {
    const { role, leader, head, trouble, roster, replica, term } = this.#election
    const sinceMs = term?.sinceMs ?? (head?.by === leader?.name ? head?.sinceMs : undefined)
    const { anchor } = replica
    const since =
      sinceMs === undefined || anchor === undefined ? undefined : localInstant(sinceMs, anchor, this.#parts.clock.now())
    return {
      name: this.#parts.settings.name,
      role,
      leader: leader && { name: leader.name, url: leader.url, since },
      trouble,
      degradation: trouble === undefined ? roster.degradation() : undefined,
      mismatch: trouble === undefined ? roster.mismatch() : undefined,
      uncopiedRows: term?.uncopied ?? 0,
      transactionMs: term?.tookMs,
      instances: roster.instances(role, leader?.name, trouble === undefined),
    }
  }

  /**
   * Allows a power-on even if etcd is unreachable. It is only refused if etcd reports promptly that this instance is no
   * longer the leader.
   */
  async #permitOn(): Promise<Permit> {
    const { clock, settings } = this.#parts
    const { term } = this
    if (this.#election.trouble === undefined) {
      const answered = new AbortController()
      await Promise.race([this.permit(), clock.sleep(settings.leaseMs / 3, answered.signal)])
      answered.abort()
    }
    return term !== undefined && term === this.term ? { ok: true } : NO_LONGER_LEADER
  }

  async #confirmOff(term: Term, { intent }: Command): Promise<void> {
    const permit = await term.permit()
    const isCutting = Object.values(this.#parts.state().commands).some(
      (each) => each.intent === intent && each.op === 'off',
    )
    if (permit.ok && !isCutting) this.#election.debts.mayBeLate.delete(intent)
  }

  async #repeat(work: () => void | Promise<void>): Promise<void> {
    const { clock, settings } = this.#parts
    const { signal } = this.#closing
    while (!signal.aborted) {
      await work()
      await clock.sleep(tickMsOf(settings), signal)
    }
  }

  #watch(): void {
    const { state, clock, settings } = this.#parts
    const election = this.#election
    election.watchLease()
    election.debts.step()
    if (!election.hasAsked) return
    const { trouble, role, roster } = election
    const leaderless =
      role === 'detached'
        ? `${settings.name} cannot find a leader, so it will not switch off or shut down anything.`
        : undefined
    const unavailable =
      trouble === undefined
        ? leaderless
        : `${settings.name} cannot use etcd, so it will not switch anything off. ${trouble}`
    this.#observe('WatchdogEtcdUnavailable', settings.name, unavailable)
    if (role !== 'leader' || trouble !== undefined) return
    const flapping = `The leader has changed ${FLAPPING_TAKEOVERS} times within ${durationText(FLAPPING_WINDOW_MS)}.`
    this.#observe('WatchdogPairFlapping', '', isFlapping(state(), clock.now()) ? flapping : undefined)
    this.#observe('WatchdogPairDegraded', '', roster.degradation())
    this.#observe('WatchdogPairMismatch', '', roster.mismatch())
  }

  /** Raises an alert with `sentence` as its text, or resolves it if `sentence` is undefined. */
  #observe(name: ObservedName, subject: string, sentence: string | undefined): void {
    const { alerts, policy } = this.#parts.state()
    const row = alerts[`${name}/${subject}`]
    const holds = sentence !== undefined
    const isReworded = holds && row?.state === 'pending' && row.raised?.sentence !== sentence
    if (policy.disabledAlerts?.includes(name) === true || (holds === (row?.raised?.holds === true) && !isReworded))
      return
    this.#parts.feed({ kind: 'observed', name, subject, holds, sentence: sentence ?? '' })
  }
}

import type { ObservedAlertName } from '../../core/alert-catalog/table.ts'
import type { DecisionStep } from '../../core/decide.ts'
import { formatDurationText, withoutFigures } from '../../core/format.ts'
import { decideWithMultipleInstances } from '../../core/pair/decide.ts'
import { isReplicatedChange, rowKey } from '../../core/pair/rows.ts'
import { toLocalInstant } from '../../core/pair/shared-clock.ts'
import { FLAPPING_TAKEOVER_COUNT, FLAPPING_WINDOW_MS, isFlapping } from '../../core/pair/takeover.ts'
import { failure } from '../../core/result.ts'
import type { Command } from '../../core/state/features/power.ts'
import type { Decision, Input, State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { formatWords } from '../../core/words.ts'
import {
  type Leadership,
  type LeadershipCheckResult,
  NO_LONGER_LEADER,
  type PairControl,
  type PairStatus,
} from '../../ports/pair.ts'
import { etcdPollIntervalMs, type PairDeps } from './deps.ts'
import { Election } from './election.ts'
import type { LeadershipTerm } from './term.ts'

/** Exposes the leader election of one instance to the engine and the user interfaces. */
export class LeadershipCoordinator implements Leadership, PairControl {
  readonly #deps: PairDeps
  readonly #election: Election
  readonly #closing = new AbortController()
  #running: Promise<unknown> = Promise.resolve()

  constructor(deps: PairDeps) {
    this.#deps = deps
    this.#election = new Election(deps)
  }

  get term(): LeadershipTerm | undefined {
    return this.#election.term
  }

  /** Starts the instance as a follower. If the local state is incomplete, `stateLossReason` gives the reason. */
  start(stateLossReason: string | undefined): void {
    this.#election.begin(stateLossReason)
    // The election and the health check run in separate loops, so that an unresponsive etcd cannot delay stepping down
    // or switching an outlet back on.
    this.#running = Promise.all([
      this.#runEveryTick(() => this.#election.tick()),
      this.#runEveryTick(() => this.#checkHealth()),
    ])
  }

  async stop(signal: AbortSignal): Promise<void> {
    const { clock, settings, store } = this.#deps
    await this.term?.permit()
    while (this.#election.pendingPowerOns.skipRemainingOffTime() && !signal.aborted)
      await clock.sleep(etcdPollIntervalMs(settings), signal)
    this.#closing.abort()
    await this.#running
    await this.#election.leave()
    store.close()
  }

  decide(state: State, input: Input, now: Instant, step?: DecisionStep): Decision {
    const decision = decideWithMultipleInstances(state, input, now, step)
    const { term } = this
    if (term === undefined) return decision
    // Rows that were just adopted from etcd do not need to be written back.
    const adoptedRows =
      input.kind === 'pair' ? new Set<unknown>(input.rows?.flatMap<unknown>(({ value }) => value ?? [])) : undefined
    for (const change of decision.changes) {
      if (isReplicatedChange(change) && adoptedRows?.has(change.value) !== true)
        term.put(rowKey(change.collection, change.key), change.value)
    }
    for (const effect of decision.effects) {
      if (effect.kind === 'command' && effect.command.op === 'off')
        this.#election.pendingPowerOns.recordPowerOffIssued(effect.command.operation)
    }
    const completedCommand = input.kind === 'command-result' ? state.commands[input.command] : undefined
    if (completedCommand?.op === 'off') void this.#confirmPowerOff(term, completedCommand)
    return decision
  }

  getRefusalReason(): string | undefined {
    return this.term === undefined ? this.#election.getRefusalReason() : undefined
  }

  async permit(): Promise<LeadershipCheckResult> {
    return this.term?.permit() ?? failure('not-leader', this.#election.getRefusalReason() ?? '')
  }

  async authorizeCommand({ op, operation }: Command): Promise<LeadershipCheckResult> {
    if (op === 'identify' || op === 'read') return { ok: true }
    if (op === 'on' || op === 'disarm') return this.#permitPowerOn()
    const permit = await this.permit()
    if (op === 'off' && permit.ok) this.#election.pendingPowerOns.recordPowerOffPermitted(operation)
    return permit
  }

  status(): PairStatus {
    const { role, leader, head, etcdError, roster, replica, term } = this.#election
    const sinceMs = term?.sinceMs ?? (head?.by === leader?.name ? head?.sinceMs : undefined)
    const { clockMapping } = replica
    const since =
      sinceMs === undefined || clockMapping === undefined
        ? undefined
        : toLocalInstant(sinceMs, clockMapping, this.#deps.clock.now())
    return {
      name: this.#deps.settings.name,
      role,
      leader: leader && { name: leader.name, url: leader.url, since },
      etcdError,
      degradation: etcdError === undefined ? roster.degradation() : undefined,
      mismatch: etcdError === undefined ? roster.describeMismatch() : undefined,
      unreplicatedRowCount: term?.unreplicatedRowCount ?? 0,
      lastTransactionDurationMs: term?.lastTransactionDurationMs,
      instances: roster.instances(role, leader?.name, etcdError === undefined),
    }
  }

  /**
   * Permits a power-on command unless this instance has lost the leadership. An unreachable etcd does not block the
   * command: the wait for etcd is limited to a third of the lease period.
   */
  async #permitPowerOn(): Promise<LeadershipCheckResult> {
    const { clock, settings } = this.#deps
    const { term } = this
    if (this.#election.etcdError === undefined) {
      const timeoutAbort = new AbortController()
      await Promise.race([this.permit(), clock.sleep(settings.leaseMs / 3, timeoutAbort.signal)])
      timeoutAbort.abort()
    }
    return term !== undefined && term === this.term ? { ok: true } : NO_LONGER_LEADER
  }

  async #confirmPowerOff(term: LeadershipTerm, { operation }: Command): Promise<void> {
    const permit = await term.permit()
    const isPowerOffPending = Object.values(this.#deps.state().commands).some(
      (command) => command.operation === operation && command.op === 'off',
    )
    if (permit.ok && !isPowerOffPending) this.#election.pendingPowerOns.offMayBeInFlight.delete(operation)
  }

  async #runEveryTick(work: () => void | Promise<void>): Promise<void> {
    const { clock, settings } = this.#deps
    const { signal } = this.#closing
    while (!signal.aborted) {
      await work()
      await clock.sleep(etcdPollIntervalMs(settings), signal)
    }
  }

  #checkHealth(): void {
    const { state, clock, settings } = this.#deps
    const election = this.#election
    election.checkLeaderTimeout()
    election.pendingPowerOns.step()
    if (!election.hasContactedEtcd) return
    const { etcdError, role, roster } = election
    const noLeaderMessage =
      role === 'detached'
        ? `${settings.name} cannot find a leader, so it will not switch off or shut down anything.`
        : undefined
    const unavailableMessage =
      etcdError === undefined
        ? noLeaderMessage
        : `${settings.name} cannot use etcd, so it will not switch anything off. ${etcdError}`
    this.#setAlert('WatchdogEtcdUnavailable', settings.name, unavailableMessage)
    if (role !== 'leader' || etcdError !== undefined) return
    const flappingMessage = `The leader has changed ${FLAPPING_TAKEOVER_COUNT} times within ${formatDurationText(FLAPPING_WINDOW_MS)}.`
    this.#setAlert('WatchdogPairFlapping', '', isFlapping(state(), clock.now()) ? flappingMessage : undefined)
    this.#setAlert('WatchdogPairDegraded', '', roster.degradation())
    this.#setAlert('WatchdogPairMismatch', '', roster.describeMismatch())
  }

  /** Raises an alert with `sentence` as its text, or resolves it if `sentence` is undefined. */
  #setAlert(name: ObservedAlertName, subject: string, sentence: string | undefined): void {
    const { alerts, policy } = this.#deps.state()
    const row = alerts[`${name}/${subject}`]
    const isFiring = sentence !== undefined
    const stored = formatWords(row?.raised?.sentence ?? '')
    const hasNewMessage =
      isFiring && (row?.state === 'pending' ? stored !== sentence : withoutFigures(stored) !== withoutFigures(sentence))
    if (
      policy.disabledAlerts?.includes(name) === true ||
      (isFiring === (row?.raised?.holds === true) && !hasNewMessage)
    )
      return
    this.#deps.dispatch({ kind: 'observed', name, subject, holds: isFiring, sentence: sentence ?? '' })
  }
}

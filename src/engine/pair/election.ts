import { findHealthierMember } from '../../core/pair/members.ts'
import {
  type EtcdEntries,
  HEAD_KEY,
  type HeadRecord,
  LEADER_KEY,
  type Leader,
  LIVE_KEY_PREFIX,
  parseHead,
  parseLeader,
  ROWS_KEY_PREFIX,
  whyEtcdPrefixUnusable,
} from '../../core/pair/records.ts'
import { isSharedKey, sharedRows } from '../../core/pair/rows.ts'
import { durationText } from '../../core/phrase.ts'
import { failure } from '../../core/result.ts'
import type { MultiInstanceStatus, Role } from '../../core/state/features/pair.ts'
import { metaOf, roundOf } from '../../core/state/initial.ts'
import type { PairInput } from '../../core/state/types.ts'
import type { SharedStoreResult } from '../../ports/pair.ts'
import { PendingPowerOns } from './debts.ts'
import type { PairParts } from './parts.ts'
import { Replica } from './replica.ts'
import { Roster } from './roster.ts'
import { LeadershipTerm } from './term.ts'

const DONE = { ok: true } as const

/**
 * Determines whether this instance is the leader or a follower. The instance only acts as leader while etcd confirms
 * its leadership. The local clock can end a leadership term, but never start or extend one.
 */
export class Election {
  role: Role = 'follower'
  term: LeadershipTerm | undefined
  leader: Leader | undefined
  head: HeadRecord | undefined
  hasContactedEtcd = false
  readonly roster: Roster
  readonly replica: Replica
  readonly pendingPowerOns: PendingPowerOns
  readonly #parts: PairParts
  #lease: string | undefined
  /** The etcd lease of a leadership term that has ended. No other instance can become leader until it is revoked. */
  #leaseToRevoke: string | undefined
  #etcdError: string | undefined
  #stateLossReason: string | undefined
  /** The last time at which etcd showed a leader to follow, or confirmed this instance as leader. */
  #leaderSeenMs: number
  /** The last time at which no other instance was healthier than this one. */
  #lastHealthiestMs: number
  #isSyncedWithLeader = false
  #tickWaiters: (() => void)[] = []

  constructor(parts: PairParts) {
    this.#parts = parts
    this.roster = new Roster(parts)
    this.replica = new Replica(parts)
    this.pendingPowerOns = new PendingPowerOns(parts, {
      isInformed: () => this.#isSyncedWithLeader,
      refresh: () => new Promise((resolve) => this.#tickWaiters.push(resolve)),
    })
    this.#leaderSeenMs = this.#nowMs()
    this.#lastHealthiestMs = this.#leaderSeenMs
  }

  /** The reason why etcd cannot be used. */
  get trouble(): string | undefined {
    return this.#etcdError ?? this.term?.trouble
  }

  /** Returns the reason why this instance must not cut power now, if any. */
  refusal(): string | undefined {
    const { name } = this.#parts.settings
    const { leader, trouble } = this
    if (trouble !== undefined) return `${name} cannot use etcd. ${trouble}`
    if (this.term !== undefined) return undefined
    if (leader === undefined || leader.name === name)
      return 'There is no leader at the moment. Try again in a few seconds.'
    return `${name} is not the leader. Send the request to ${leader.name}${leader.url === undefined ? '' : ` (${leader.url})`}.`
  }

  begin(storeLost: string | undefined): void {
    this.#stateLossReason = storeLost
    this.#leaderSeenMs = this.#nowMs()
    this.#reportState()
    this.pendingPowerOns.load()
  }

  async leave(): Promise<void> {
    if (this.term !== undefined) this.replica.advanceTo(this.term.count)
    this.term?.end('The watchdog is stopping.')
    if (this.#lease !== undefined) await this.#parts.store.revoke(this.#lease)
  }

  /** Runs one election cycle: renews the lease, reads etcd, and then leads or follows. */
  async tick(): Promise<void> {
    const awaiting = this.#tickWaiters.splice(0)
    const done = await this.#syncWithEtcd()
    this.hasContactedEtcd = true
    this.#etcdError = done.ok ? undefined : done.sentence
    if (!done.ok) this.#isSyncedWithLeader = false
    if (this.term !== undefined && this.trouble === undefined) this.#leaderSeenMs = this.#nowMs()
    this.#reportStateIfChanged()
    for (const resolve of awaiting) resolve()
  }

  /**
   * Switches this instance to running on its own if no instance has been seen as the leader for a whole lease period.
   */
  checkLeaderTimeout(): void {
    const { leaseMs, name } = this.#parts.settings
    if (this.role === 'detached' || this.#nowMs() - this.#leaderSeenMs < leaseMs) return
    // If the last etcd request succeeded, the timeout means that this process was suspended. In that case etcd is
    // queried again before an alert is raised.
    const wasSuspended = this.trouble === undefined && (this.term !== undefined || this.#isSyncedWithLeader)
    this.#stepDown(`etcd has not confirmed its leadership for ${durationText(leaseMs)}.`)
    if (wasSuspended) {
      this.#leaderSeenMs = this.#nowMs()
      return
    }
    this.leader = undefined
    this.replica.discard()
    this.#setRole('detached')
    const sentence = `${name} has not seen a leader for ${durationText(leaseMs)}. It will keep monitoring and alerting on its own, but will not switch anything off.`
    this.#parts.feed({ kind: 'noted', code: 'pair-detached', sentence })
  }

  async #syncWithEtcd(): Promise<SharedStoreResult> {
    const held = await this.#renewOrGrantLease()
    if (!held.ok) return held
    const { lease } = held
    const askedAt = this.#parts.clock.now()
    const live = await this.#read([LIVE_KEY_PREFIX])
    // The term and its lease may have ended in the meantime.
    if (!live.ok || this.#lease !== lease) return live
    const { entries } = live
    this.leader = parseLeader(entries.get(LEADER_KEY))
    this.head = parseHead(entries.get(HEAD_KEY))
    const hasJoined = this.roster.take(entries, lease)
    if (this.term === undefined) this.replica.syncClock(this.head, askedAt)
    this.roster.countAheadOfEtcd = this.term === undefined ? this.replica.countIfAheadOfEtcd(this.head) : undefined
    const done = await (this.term === undefined ? this.#follow(lease) : this.#lead(this.term, entries, hasJoined))
    return done.ok && this.#lease === lease ? this.roster.publish(entries, lease) : done
  }

  async #read(folders: readonly string[]): Promise<SharedStoreResult<{ entries: EtcdEntries }>> {
    const read = await this.#parts.store.read(folders)
    const unusable = read.ok ? whyEtcdPrefixUnusable(read.entries) : undefined
    return unusable === undefined ? read : failure('unusable', unusable)
  }

  async #renewOrGrantLease(): Promise<SharedStoreResult<{ lease: string }>> {
    const { store } = this.#parts
    const lease = this.#lease
    if (lease !== undefined) {
      const renewed = await store.renew(lease)
      if (!renewed.ok) return renewed
      if (renewed.isAlive) return { ok: true, lease }
      this.#handleLostLease('Its etcd lease has expired.')
      this.#lease = undefined
    }
    if (this.#leaseToRevoke !== undefined) {
      const revoked = await store.revoke(this.#leaseToRevoke)
      if (!revoked.ok) return revoked
      this.#leaseToRevoke = undefined
    }
    const granted = await store.grant()
    if (granted.ok) this.#lease = granted.lease
    return granted
  }

  async #follow(lease: string): Promise<SharedStoreResult> {
    const { replica, leader, head } = this
    // This instance may already hold the leader key, for example if it won an election but the response was lost.
    if (leader?.lease === lease) return this.#takeOver(lease)
    if (leader === undefined || !replica.canAdopt(head)) {
      this.#isSyncedWithLeader = false
      return leader === undefined && this.#mayCampaign() ? this.#campaign(lease) : DONE
    }
    if (!replica.isCurrent(head)) {
      const all = await this.#read([LIVE_KEY_PREFIX, ROWS_KEY_PREFIX])
      if (!all.ok) return all
      const newest = parseHead(all.entries.get(HEAD_KEY))
      if (!replica.canAdopt(newest)) return DONE
      this.#setRole('follower', { rows: replica.adopt(all.entries, newest).changes })
    }
    replica.advanceTo(head.count)
    this.#isSyncedWithLeader = true
    this.#leaderSeenMs = this.#nowMs()
    return DONE
  }

  /**
   * Reports whether this instance should try to become leader now. A healthier instance gets a head start, but only for
   * a limited time.
   */
  #mayCampaign(): boolean {
    const { observer, leaseMs } = this.#parts.settings
    if (observer || roundOf(this.#parts.state()).stopping) return false
    return (
      findHealthierMember(this.roster.own(), this.roster.others()) === undefined ||
      this.#nowMs() - this.#leaderSeenMs > leaseMs / 3
    )
  }

  async #campaign(lease: string): Promise<SharedStoreResult> {
    const { settings, about, store } = this.#parts
    const own: Leader = { name: settings.name, lease, url: about().url }
    const done = await store.write({
      expect: { [LEADER_KEY]: undefined },
      put: [[LEADER_KEY, JSON.stringify(own)]],
      lease,
    })
    return done.ok && done.isWritten ? this.#takeOver(lease) : done
  }

  async #takeOver(lease: string): Promise<SharedStoreResult> {
    const { settings, state } = this.#parts
    const all = await this.#read([LIVE_KEY_PREFIX, ROWS_KEY_PREFIX])
    if (!all.ok) {
      this.#retireLease()
      return all
    }
    const { entries } = all
    this.leader = parseLeader(entries.get(LEADER_KEY))
    if (this.leader?.lease !== lease || roundOf(state()).stopping) return DONE
    const { rows, doubt, ...position } = this.replica.inherit(entries, this.#stateLossReason)
    const term = new LeadershipTerm(this.#parts, {
      ...position,
      entries,
      whole: rows !== undefined,
      onLost: (sentence) => this.#handleLostLease(sentence),
      onTrouble: () => this.#reportStateIfChanged(),
    })
    if (rows === undefined) {
      for (const path of entries.keys()) if (isSharedKey(path)) term.put(path, undefined)
      for (const [path, row] of sharedRows(state())) term.put(path, row)
    }
    this.term = term
    this.#etcdError = undefined
    this.#stateLossReason = undefined
    this.#isSyncedWithLeader = false
    this.roster.countAheadOfEtcd = undefined
    this.#leaderSeenMs = this.#nowMs()
    this.#lastHealthiestMs = this.#leaderSeenMs
    const { name, leaseMs } = settings
    const takeover = {
      name,
      leaseMs,
      from: parseHead(entries.get(HEAD_KEY))?.by,
      breadcrumbs: this.pendingPowerOns.release(),
    }
    this.#setRole('leader', { rows, doubt, takeover })
    this.pendingPowerOns.adoptInheritedOperations()
    term.replicatePending()
    return DONE
  }

  async #lead(term: LeadershipTerm, entries: EtcdEntries, hasJoined: boolean): Promise<SharedStoreResult> {
    if (entries.get(LEADER_KEY) !== term.key) {
      this.#handleLostLease('Its leader key is no longer in etcd.')
      return DONE
    }
    this.replica.advanceTo(term.count)
    this.#detectRestoredEtcd(term)
    // Write to etcd when another instance joins, because the new instance needs a fresh timestamp to estimate its
    // offset from the leader's clock.
    if (hasJoined) void term.permit()
    else term.replicatePending()
    await this.#stepDownIfUnhealthy(term)
    return DONE
  }

  /**
   * Detects that etcd was restored from a backup before this instance became the leader. The only sign of this is that
   * another instance has seen more transactions than etcd contains.
   */
  #detectRestoredEtcd(term: LeadershipTerm): void {
    const witness = this.roster.others().find(({ ahead = 0 }) => ahead > term.count)
    if (witness === undefined) return
    term.skipTo(witness.ahead ?? 0)
    const doubt = `etcd was emptied or restored from a backup: ${witness.name} has seen changes that are now missing from it.`
    if (metaOf(this.#parts.state()).forcedDryRun === undefined) this.#reportState({ doubt })
  }

  /**
   * Gives up the leadership if another instance has been healthier for some time. The delay shows whether the other
   * instance develops the same problem.
   */
  async #stepDownIfUnhealthy(term: LeadershipTerm): Promise<void> {
    const { intervalMs, deviceCheckMs } = this.#parts.state().policy
    const own = this.roster.own()
    const fitter = findHealthierMember(own, this.roster.others())
    if (fitter === undefined) this.#lastHealthiestMs = this.#nowMs()
    const patienceMs = 2 * Math.max(intervalMs, deviceCheckMs) + this.#parts.settings.leaseMs
    if (fitter === undefined || this.#nowMs() - this.#lastHealthiestMs < patienceMs) return
    const problem = own.problems.find((each) => !fitter.problems.includes(each))
    if ((await term.permit()).ok) this.#stepDown(`It ${problem}, and ${fitter.name} does not have this problem.`)
  }

  /**
   * Handles the loss of the etcd lease. If no etcd error preceded the loss, this machine and its clocks must have been
   * frozen.
   */
  #handleLostLease(sentence: string): void {
    const stoodStill = this.trouble === undefined
    this.#stepDown(sentence)
    if (stoodStill) this.#reportState({ stoodStill })
  }

  #stepDown(why: string): void {
    const { term } = this
    if (term === undefined) return
    const sentence = `${this.#parts.settings.name} is no longer the leader. ${why}`
    this.#etcdError = this.trouble
    this.term = undefined
    this.leader = undefined
    this.#leaderSeenMs = this.#nowMs()
    this.#retireLease()
    term.end(sentence)
    this.replica.advanceTo(term.count)
    this.#setRole('follower')
    this.pendingPowerOns.load()
    this.#parts.feed({ kind: 'noted', code: 'pair-stepped-down', sentence })
  }

  #retireLease(): void {
    this.#leaseToRevoke = this.#lease
    this.#lease = undefined
  }

  #setRole(role: Role, more: Partial<PairInput> = {}): void {
    const isNew = role !== this.role
    this.role = role
    this.#reportState(more)
    if (isNew) this.#parts.onChange('role')
    if (more.rows !== undefined) this.#parts.onChange('rows')
  }

  /** Sends the election state to the core only if it has changed, because each decision iterates over all hosts. */
  #reportStateIfChanged(): void {
    const fed = roundOf(this.#parts.state()).pair
    if (fed?.refusal !== this.refusal() || !areObservationsEqual(fed?.vantages ?? {}, this.roster.vantages()))
      this.#reportState()
  }

  #reportState(more: Partial<PairInput> = {}): void {
    const { witnesses, aloneForMs, whenAlone } = this.#parts.settings
    const policy = { witnesses, aloneForMs, whenAlone }
    const pair = { role: this.role, policy, refusal: this.refusal(), vantages: this.roster.vantages() }
    this.#parts.feed({ ...more, kind: 'pair', pair })
  }

  #nowMs(): number {
    return this.#parts.clock.now().monoMs
  }
}

function areObservationsEqual(one: MultiInstanceStatus['vantages'], other: MultiInstanceStatus['vantages']): boolean {
  return [...Object.keys(one), ...Object.keys(other)].every((name) => one[name] === other[name])
}

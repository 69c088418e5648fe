import { formatDurationText } from '../../core/format.ts'
import { type ConvertedEntries, convertEtcdEntries, OLD_ROWS_KEY_PREFIX } from '../../core/migration/etcd.ts'
import { findHealthierMember, shouldOlderMemberLead } from '../../core/pair/members.ts'
import {
  checkEtcdPrefix,
  type EtcdEntries,
  HEAD_KEY,
  type HeadRecord,
  LEADER_KEY,
  type Leader,
  LIVE_KEY_PREFIX,
  parseHead,
  parseLeader,
  ROWS_KEY_PREFIX,
} from '../../core/pair/records.ts'
import { isSharedKey, sharedRows } from '../../core/pair/rows.ts'
import { failure } from '../../core/result.ts'
import type { InstanceRole, MultiInstanceStatus } from '../../core/state/features/pair.ts'
import { getMeta, getRoundState } from '../../core/state/initial.ts'
import type { MultiInstanceInput } from '../../core/state/types.ts'
import type { SharedStoreResult } from '../../ports/pair.ts'
import type { PairDeps } from './deps.ts'
import { PendingPowerOns } from './pending-power-ons.ts'
import { Replica } from './replica.ts'
import { InstanceRoster } from './roster.ts'
import { LeadershipTerm } from './term.ts'

const OK = { ok: true } as const
const SNAPSHOT_KEY_PREFIXES = [LIVE_KEY_PREFIX, ROWS_KEY_PREFIX, OLD_ROWS_KEY_PREFIX]

/**
 * Determines whether this instance is the leader or a follower. The instance only acts as leader while etcd confirms
 * its leadership. The local clock can end a leadership term, but never start or extend one.
 */
export class Election {
  role: InstanceRole = 'follower'
  term: LeadershipTerm | undefined
  leader: Leader | undefined
  head: HeadRecord | undefined
  hasContactedEtcd = false
  readonly roster: InstanceRoster
  readonly replica: Replica
  readonly pendingPowerOns: PendingPowerOns
  readonly #deps: PairDeps
  #lease: string | undefined
  /** The etcd lease of a leadership term that has ended. No other instance can become leader until it is revoked. */
  #leaseToRevoke: string | undefined
  #etcdError: string | undefined
  #stateLossReason: string | undefined
  /** When this instance last saw a leader in etcd, either another instance or itself. */
  #leaderSeenMs: number
  /** When this instance first found the leader key missing. Undefined while there is a leader. */
  #vacantSinceMs: number | undefined
  /** The last time that no other instance was healthier than this one. */
  #lastHealthiestMs: number
  #isSyncedWithLeader = false
  #tickWaiters: (() => void)[] = []

  constructor(deps: PairDeps) {
    this.#deps = deps
    this.roster = new InstanceRoster(deps)
    this.replica = new Replica(deps)
    this.pendingPowerOns = new PendingPowerOns(deps, {
      hasLeaderState: () => this.#isSyncedWithLeader,
      refresh: () => new Promise((resolve) => this.#tickWaiters.push(resolve)),
    })
    this.#leaderSeenMs = this.#nowMs()
    this.#lastHealthiestMs = this.#leaderSeenMs
  }

  /** The reason why etcd cannot be used. */
  get etcdError(): string | undefined {
    return this.#etcdError ?? this.term?.lastError
  }

  /** Returns the reason why this instance must not cut power now, if any. */
  getRefusalReason(): string | undefined {
    const { name } = this.#deps.settings
    const { leader, etcdError } = this
    if (etcdError !== undefined) return `${name} cannot use etcd. ${etcdError}`
    if (this.term !== undefined) return undefined
    if (leader === undefined || leader.name === name)
      return 'There is no leader at the moment. Try again in a few seconds.'
    return `${name} is not the leader. Send the request to ${leader.name}${leader.url === undefined ? '' : ` (${leader.url})`}.`
  }

  begin(stateLossReason: string | undefined): void {
    this.#stateLossReason = stateLossReason
    this.#leaderSeenMs = this.#nowMs()
    this.#reportState()
    this.pendingPowerOns.load()
  }

  async leave(): Promise<void> {
    if (this.term !== undefined) this.replica.advanceTo(this.term.transactionCount)
    this.term?.end('The watchdog is stopping.')
    if (this.#lease !== undefined) await this.#deps.store.revoke(this.#lease)
  }

  /** Runs one election cycle: renews the lease, reads etcd, and then leads or follows. */
  async tick(): Promise<void> {
    const waiters = this.#tickWaiters.splice(0)
    const result = await this.#syncWithEtcd()
    this.hasContactedEtcd = true
    this.#etcdError = result.ok ? undefined : result.sentence
    if (!result.ok) this.#isSyncedWithLeader = false
    if (this.term !== undefined && this.etcdError === undefined) this.#leaderSeenMs = this.#nowMs()
    this.#reportStateIfChanged()
    for (const resolve of waiters) resolve()
  }

  /**
   * Switches this instance to the `detached` role if it has not seen a leader for a whole lease period. A detached
   * instance keeps monitoring and alerting, but does not switch anything off.
   */
  checkLeaderTimeout(): void {
    const { leaseMs, name } = this.#deps.settings
    if (this.role === 'detached' || this.#nowMs() - this.#leaderSeenMs < leaseMs) return
    // If the last etcd request succeeded, the timeout means that this process was suspended. In that case etcd is
    // queried again before an alert is raised.
    const wasSuspended = this.etcdError === undefined && (this.term !== undefined || this.#isSyncedWithLeader)
    this.#stepDown(`Its leadership has not been confirmed by etcd for ${formatDurationText(leaseMs)}.`)
    if (wasSuspended) {
      this.#leaderSeenMs = this.#nowMs()
      return
    }
    this.leader = undefined
    this.replica.discard()
    this.#setRole('detached')
    const sentence = `${name} has not seen a leader for ${formatDurationText(leaseMs)}. It will keep monitoring and alerting on its own, but will not switch anything off.`
    this.#deps.dispatch({ kind: 'noted', code: 'pair-detached', sentence })
  }

  async #syncWithEtcd(): Promise<SharedStoreResult> {
    const leaseResult = await this.#renewOrGrantLease()
    if (!leaseResult.ok) return leaseResult
    const { lease } = leaseResult
    const requestedAt = this.#deps.clock.now()
    const liveKeys = await this.#read([LIVE_KEY_PREFIX])
    // Stop if the read failed, or if this instance gave up its lease while the read was in progress.
    if (!liveKeys.ok || this.#lease !== lease) return liveKeys
    const { entries } = liveKeys
    this.leader = parseLeader(entries.get(LEADER_KEY))
    this.head = parseHead(entries.get(HEAD_KEY))
    this.#vacantSinceMs = this.leader === undefined ? (this.#vacantSinceMs ?? this.#nowMs()) : undefined
    const hasJoined = this.roster.update(entries, lease)
    if (this.term === undefined) this.replica.syncClock(this.head, requestedAt)
    this.roster.transactionCountIfAhead =
      this.term === undefined ? this.replica.getTransactionCountIfAhead(this.head) : undefined
    const result = await (this.term === undefined ? this.#follow(lease) : this.#lead(this.term, entries, hasJoined))
    return result.ok && this.#lease === lease ? this.roster.publish(entries, lease) : result
  }

  /** Reads the keys under `prefixes`, and returns them in today's format. */
  async #read(prefixes: readonly string[]): Promise<SharedStoreResult<ConvertedEntries>> {
    const { store, removeOldSecrets } = this.#deps
    const read = await store.read(prefixes)
    if (!read.ok) return read
    const unusableReason = checkEtcdPrefix(read.entries)
    if (unusableReason !== undefined) return failure('unusable', unusableReason)
    return { ok: true, ...convertEtcdEntries(read.entries, removeOldSecrets) }
  }

  async #renewOrGrantLease(): Promise<SharedStoreResult<{ lease: string }>> {
    const { store } = this.#deps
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
    if (leader === undefined || !replica.canLoadSnapshot(head)) {
      this.#isSyncedWithLeader = false
      return leader === undefined && this.#mayCampaign() ? this.#campaign(lease) : OK
    }
    if (!replica.isCurrent(head)) {
      const snapshot = await this.#read(SNAPSHOT_KEY_PREFIXES)
      if (!snapshot.ok) return snapshot
      const latestHead = parseHead(snapshot.entries.get(HEAD_KEY))
      if (!replica.canLoadSnapshot(latestHead)) return OK
      this.#setRole('follower', { rows: replica.loadSnapshot(snapshot.entries, latestHead).changes })
    }
    replica.advanceTo(head.count)
    this.#isSyncedWithLeader = true
    this.#leaderSeenMs = this.#nowMs()
    return OK
  }

  /**
   * Reports whether this instance should try to become leader now. If another instance is healthier, this one waits for
   * a third of the lease period so that the healthier instance can win the election. It waits for two thirds if an older
   * instance should lead, because that one may itself be waiting for a healthier one.
   */
  #mayCampaign(): boolean {
    const { observer, leaseMs } = this.#deps.settings
    if (observer || getRoundState(this.#deps.state()).stopping) return false
    const [self, others, nowMs] = [this.roster.localMember(), this.roster.others(), this.#nowMs()]
    if (shouldOlderMemberLead(self, others, this.head))
      return nowMs - (this.#vacantSinceMs ?? nowMs) > (2 * leaseMs) / 3
    return findHealthierMember(self, others) === undefined || nowMs - this.#leaderSeenMs > leaseMs / 3
  }

  async #campaign(lease: string): Promise<SharedStoreResult> {
    const { settings, describeInstance, store } = this.#deps
    const self: Leader = { name: settings.name, lease, url: describeInstance().url }
    const result = await store.write({
      expect: { [LEADER_KEY]: undefined },
      put: [[LEADER_KEY, JSON.stringify(self)]],
      lease,
    })
    return result.ok && result.isWritten ? this.#takeOver(lease) : result
  }

  async #takeOver(lease: string): Promise<SharedStoreResult> {
    const { settings, state } = this.#deps
    const snapshot = await this.#read(SNAPSHOT_KEY_PREFIXES)
    if (!snapshot.ok) {
      this.#retireLease()
      return snapshot
    }
    const { entries, conversion } = snapshot
    this.leader = parseLeader(entries.get(LEADER_KEY))
    if (this.leader?.lease !== lease || getRoundState(state()).stopping) return OK
    const { rows, uncertaintyReason, ...position } = this.replica.inherit(entries, this.#stateLossReason)
    const term = new LeadershipTerm(this.#deps, {
      ...position,
      entries,
      conversion,
      isFullyReplicated: rows !== undefined,
      onLeadershipLost: (sentence) => this.#handleLostLease(sentence),
      onWriteStatusChange: () => this.#reportStateIfChanged(),
    })
    if (rows === undefined) {
      for (const path of entries.keys()) if (isSharedKey(path)) term.put(path, undefined)
      for (const [path, row] of sharedRows(state())) term.put(path, row)
    }
    this.term = term
    this.#etcdError = undefined
    this.#stateLossReason = undefined
    this.#isSyncedWithLeader = false
    this.roster.transactionCountIfAhead = undefined
    this.#leaderSeenMs = this.#nowMs()
    this.#lastHealthiestMs = this.#leaderSeenMs
    const { name, leaseMs } = settings
    const takeover = {
      name,
      leaseMs,
      from: parseHead(entries.get(HEAD_KEY))?.by,
      breadcrumbs: this.pendingPowerOns.release(),
    }
    this.#setRole('leader', { rows, uncertaintyReason, takeover })
    this.pendingPowerOns.adoptInheritedOperations()
    term.replicatePending()
    return OK
  }

  async #lead(term: LeadershipTerm, entries: EtcdEntries, hasJoined: boolean): Promise<SharedStoreResult> {
    if (entries.get(LEADER_KEY) !== term.key) {
      this.#handleLostLease('Its leader key is no longer in etcd.')
      return OK
    }
    this.replica.advanceTo(term.transactionCount)
    this.#detectRestoredEtcd(term)
    // Write to etcd when another instance joins, because the new instance needs a fresh timestamp to estimate its
    // offset from the leader's clock.
    if (hasJoined) void term.permit()
    else term.replicatePending()
    await this.#stepDownIfUnhealthy(term)
    return OK
  }

  /**
   * Checks whether etcd was restored from a backup before this instance became the leader. A restore is detectable only
   * if another instance has seen more transactions than etcd now contains.
   */
  #detectRestoredEtcd(term: LeadershipTerm): void {
    const aheadMember = this.roster.others().find(({ ahead = 0 }) => ahead > term.transactionCount)
    if (aheadMember === undefined) return
    term.advanceTransactionCount(aheadMember.ahead ?? 0)
    const uncertaintyReason = `etcd was emptied or restored from a backup: ${aheadMember.name} has seen changes that etcd no longer has.`
    if (getMeta(this.#deps.state()).forcedDryRun === undefined) this.#reportState({ uncertaintyReason })
  }

  /**
   * Gives up the leadership if another instance has been healthier for a whole grace period. The grace period avoids a
   * pointless handover if the other instance is about to detect the same problem.
   */
  async #stepDownIfUnhealthy(term: LeadershipTerm): Promise<void> {
    const { intervalMs, deviceCheckMs } = this.#deps.state().policy
    const self = this.roster.localMember()
    const healthierMember = findHealthierMember(self, this.roster.others())
    if (healthierMember === undefined) this.#lastHealthiestMs = this.#nowMs()
    const gracePeriodMs = 2 * Math.max(intervalMs, deviceCheckMs) + this.#deps.settings.leaseMs
    if (healthierMember === undefined || this.#nowMs() - this.#lastHealthiestMs < gracePeriodMs) return
    const problem = self.problems.find((candidate) => !healthierMember.problems.includes(candidate))
    if ((await term.permit()).ok)
      this.#stepDown(`It ${problem}, and ${healthierMember.name} does not have this problem.`)
  }

  /**
   * Steps down after the etcd lease was lost. If there was no etcd error, this machine and its clocks must have been
   * frozen. In that case, it also reports a stall to the core.
   */
  #handleLostLease(sentence: string): void {
    const wasStalled = this.etcdError === undefined
    this.#stepDown(sentence)
    if (wasStalled) this.#reportState({ wasStalled })
  }

  #stepDown(reason: string): void {
    const { term } = this
    if (term === undefined) return
    const sentence = `${this.#deps.settings.name} is no longer the leader. ${reason}`
    this.#etcdError = this.etcdError
    this.term = undefined
    this.leader = undefined
    this.#leaderSeenMs = this.#nowMs()
    this.#retireLease()
    term.end(sentence)
    this.replica.advanceTo(term.transactionCount)
    this.#setRole('follower')
    this.pendingPowerOns.load()
    this.#deps.dispatch({ kind: 'noted', code: 'pair-stepped-down', sentence })
  }

  #retireLease(): void {
    this.#leaseToRevoke = this.#lease
    this.#lease = undefined
  }

  #setRole(role: InstanceRole, extraFields: Partial<MultiInstanceInput> = {}): void {
    const hasChanged = role !== this.role
    this.role = role
    this.#reportState(extraFields)
    if (hasChanged) this.#deps.onChange('role')
    if (extraFields.rows !== undefined) this.#deps.onChange('rows')
  }

  /**
   * Sends the election state to the core if it has changed. Unchanged state is not sent, because every input makes the
   * core iterate over all hosts.
   */
  #reportStateIfChanged(): void {
    const reportedStatus = getRoundState(this.#deps.state()).pair
    if (
      reportedStatus?.refusal !== this.getRefusalReason() ||
      (reportedStatus?.olderInstances ?? []).join() !== this.roster.listOlderNames().join() ||
      !areObservationsEqual(reportedStatus?.vantages ?? {}, this.roster.getPeerVerdicts())
    )
      this.#reportState()
  }

  #reportState(extraFields: Partial<MultiInstanceInput> = {}): void {
    const { witnesses, aloneForMs, whenAlone } = this.#deps.settings
    const policy = { witnesses, aloneForMs, whenAlone }
    const observers = this.roster.others().flatMap(({ name, observer }) => (observer ? name : []))
    const pair = {
      role: this.role,
      policy,
      refusal: this.getRefusalReason(),
      vantages: this.roster.getPeerVerdicts(),
      observers,
      olderInstances: this.roster.listOlderNames(),
      otherPlaces: this.roster.others().flatMap(({ observer, places }) => (observer ? [] : places)),
    }
    this.#deps.dispatch({ ...extraFields, kind: 'pair', pair })
  }

  #nowMs(): number {
    return this.#deps.clock.now().monoMs
  }
}

function areObservationsEqual(a: MultiInstanceStatus['vantages'], b: MultiInstanceStatus['vantages']): boolean {
  return [...Object.keys(a), ...Object.keys(b)].every((name) => a[name] === b[name])
}

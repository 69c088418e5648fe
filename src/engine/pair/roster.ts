import { listOwnPlaces } from '../../core/dependencies/instances.ts'
import {
  buildSharedVerdicts,
  describeDegradedInstances,
  describeInstanceMismatch,
  differingConfigSections,
  listInstanceProblems,
  listOlderMembers,
} from '../../core/pair/members.ts'
import {
  ETCD_FORMAT_VERSION,
  type EtcdEntries,
  MEMBERS_KEY_PREFIX,
  type Member,
  type ProbeReportRecord,
  parseMember,
  parseReport,
  REPORTS_KEY_PREFIX,
} from '../../core/pair/records.ts'
import type { InstanceRole, MultiInstanceStatus, SharedVerdicts } from '../../core/state/features/pair.ts'
import { getRoundState } from '../../core/state/initial.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import type { InstanceStatus, SharedStoreResult } from '../../ports/pair.ts'
import { etcdPollIntervalMs, type PairDeps } from './deps.ts'

/** Limits how many instances are remembered, because a container may get a new name each time it starts. */
const MAX_KNOWN_INSTANCES = 32

type OtherInstance = {
  readonly member: Member
  readonly firstSeenAt: Instant
  readonly lastSeenAt: Instant
  readonly rawReport: string | undefined
  readonly reportedAt: Instant
  readonly hostVerdicts: SharedVerdicts
}

/**
 * Tracks the other watchdog instances and their probe results, and publishes this instance's status and probe results
 * to etcd.
 */
export class InstanceRoster {
  /** This instance's transaction count, if it is higher than the count in etcd. Otherwise undefined. */
  transactionCountIfAhead: number | undefined
  readonly #deps: PairDeps
  /** The running instances, keyed by lease. A restarted instance appears twice until its old lease expires. */
  #runningInstances = new Map<string, OtherInstance>()
  /** The newest record of each instance, keyed by name, including instances that have left. */
  readonly #knownInstances = new Map<string, OtherInstance>()
  #report:
    | { readonly round: number; readonly graceFrom: Instant; readonly text: string; readonly hosts: SharedVerdicts }
    | undefined

  constructor(deps: PairDeps) {
    this.#deps = deps
  }

  localMember(): Member {
    const { settings, describeInstance, state } = this.#deps
    const { name, observer } = settings
    const { intervalMs } = state().policy
    return {
      name,
      observer,
      ...describeInstance(),
      format: ETCD_FORMAT_VERSION,
      intervalMs,
      problems: listInstanceProblems(state()),
      ahead: this.transactionCountIfAhead,
      places: listOwnPlaces(state()),
    }
  }

  others(): Member[] {
    const names = new Set([...this.#runningInstances.values()].map(({ member }) => member.name))
    return [...this.#knownInstances.values()].map(({ member }) => member).filter(({ name }) => names.has(name))
  }

  /** Returns the names of the running instances that cannot read the format which this one writes. */
  listOlderNames(): string[] {
    return listOlderMembers(this.others()).map(({ name }) => name)
  }

  /** Updates the roster from etcd. Returns true if an instance has joined. */
  update(entries: EtcdEntries, ownLease: string | undefined): boolean {
    const now = this.#deps.clock.now()
    const before = this.#runningInstances
    this.#runningInstances = new Map()
    for (const [path, text] of entries) {
      const lease = path.slice(MEMBERS_KEY_PREFIX.length)
      const member = path.startsWith(MEMBERS_KEY_PREFIX) && lease !== ownLease ? parseMember(text) : undefined
      if (member === undefined) continue
      const previous = before.get(lease)
      const rawReport = entries.get(`${REPORTS_KEY_PREFIX}${lease}`)
      const reportState =
        previous !== undefined && previous.rawReport === rawReport
          ? previous
          : { reportedAt: now, hostVerdicts: parseReport(rawReport) }
      this.#runningInstances.set(lease, {
        ...reportState,
        member,
        rawReport,
        firstSeenAt: previous?.firstSeenAt ?? now,
        lastSeenAt: now,
      })
    }
    for (const other of [...this.#runningInstances.values()].sort(
      (a, b) => a.reportedAt.monoMs - b.reportedAt.monoMs,
    )) {
      if (other.member.name !== this.#deps.settings.name) this.#knownInstances.set(other.member.name, other)
    }
    for (const [name, { lastSeenAt }] of this.#knownInstances)
      if (this.#knownInstances.size > MAX_KNOWN_INSTANCES && lastSeenAt !== now) this.#knownInstances.delete(name)
    return [...this.#runningInstances.keys()].some((lease) => !before.has(lease))
  }

  /**
   * Writes this instance's member record and probe report to etcd if they differ from the values in `entries`. The
   * probe report usually changes once per probe round.
   */
  async publish(entries: EtcdEntries, lease: string): Promise<SharedStoreResult> {
    const records = [
      [`${MEMBERS_KEY_PREFIX}${lease}`, JSON.stringify(this.localMember())],
      [`${REPORTS_KEY_PREFIX}${lease}`, this.#ownReport().text],
    ] as const
    const put = records.filter(([path, text]) => entries.get(path) !== text)
    return put.length === 0 ? { ok: true } : this.#deps.store.write({ expect: {}, put, lease })
  }

  /**
   * Returns the other instances' unexpired probe results. They expire after 2 * (the sender's probe interval + the etcd
   * poll interval), measured on the local clock.
   */
  getPeerVerdicts(): MultiInstanceStatus['vantages'] {
    const { clock, settings } = this.#deps
    const freshInstances = [...this.#knownInstances].filter(
      ([, { member, reportedAt }]) =>
        elapsedMs(reportedAt, clock.now()) <= 2 * (member.intervalMs + etcdPollIntervalMs(settings)),
    )
    return Object.fromEntries(freshInstances.map(([name, { hostVerdicts: verdicts }]) => [name, verdicts]))
  }

  degradation(): string | undefined {
    const others = this.others()
    const missingNames = [...this.#knownInstances.keys()].filter((name) => !others.some((other) => other.name === name))
    return describeDegradedInstances(this.localMember(), others, missingNames, this.#deps.settings.witnesses)
  }

  describeMismatch(): string | undefined {
    const { clock, settings } = this.#deps
    const runningInstances = [...this.#runningInstances.values()]
    const isSettled = runningInstances.every(
      ({ firstSeenAt }) => elapsedMs(firstSeenAt, clock.now()) > 2 * settings.leaseMs,
    )
    return describeInstanceMismatch(
      this.localMember(),
      isSettled ? runningInstances.map(({ member }) => member) : this.others(),
    )
  }

  /**
   * Returns the status of all instances. If `isCurrent` is false, etcd cannot be read, and the roles of the other
   * instances are reported as unknown.
   */
  instances(role: InstanceRole, leader: string | undefined, isCurrent: boolean): InstanceStatus[] {
    const self = this.localMember()
    const verdictsByInstance = this.getPeerVerdicts()
    const runningInstances = this.others()
    const getRole = (member: Member): InstanceStatus['role'] => {
      if (member === self) return self.observer ? 'observer' : role
      if (!isCurrent) return 'unknown'
      if (!runningInstances.includes(member)) return 'not-responding'
      if (member.observer) return 'observer'
      return member.name === leader ? 'leader' : 'follower'
    }
    return [{ member: self, lastSeenAt: this.#deps.clock.now() }, ...this.#knownInstances.values()]
      .map(({ member, lastSeenAt }) => {
        const { name, version, url, problems } = member
        const verdicts = member === self ? this.#ownReport().hosts : (verdictsByInstance[name] ?? {})
        return {
          name,
          version,
          url,
          problems,
          role: getRole(member),
          differences: differingConfigSections(self, member),
          lastSeenAt,
          hostVerdicts: verdicts,
        }
      })
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  #ownReport() {
    const { state, clock, measureReachability } = this.#deps
    const { round, graceFrom } = getRoundState(state())
    if (this.#report?.round !== round || this.#report.graceFrom !== graceFrom) {
      const report: ProbeReportRecord = { round, hosts: buildSharedVerdicts(state(), clock.now(), measureReachability) }
      this.#report = { ...report, graceFrom, text: JSON.stringify(report) }
    }
    return this.#report
  }
}

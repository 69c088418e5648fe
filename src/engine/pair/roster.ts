import {
  describeDegradedInstances,
  describeInstanceMismatch,
  differingConfigSections,
  instanceProblemsOf,
  sharedVerdictsOf,
} from '../../core/pair/members.ts'
import {
  type EtcdEntries,
  MEMBERS_KEY_PREFIX,
  type Member,
  type ProbeReportRecord,
  parseMember,
  parseReport,
  REPORTS_KEY_PREFIX,
} from '../../core/pair/records.ts'
import type { MultiInstanceStatus, Role, SharedVerdicts } from '../../core/state/features/pair.ts'
import { roundOf } from '../../core/state/initial.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import type { InstanceStatus, SharedStoreResult } from '../../ports/pair.ts'
import { etcdPollIntervalMs, type PairParts } from './parts.ts'

/** The number of remembered instances is limited, because containers may get a new name at each start. */
const MAX_KNOWN_INSTANCES = 32

type OtherInstance = {
  readonly member: Member
  readonly firstAt: At
  readonly heardAt: At
  readonly report: string | undefined
  readonly reportedAt: At
  readonly sightings: SharedVerdicts
}

/** Tracks the other instances and their observations, and publishes this instance's own records. */
export class Roster {
  /** The highest transaction count that this instance has seen. It is only set if the count in etcd is lower. */
  countAheadOfEtcd: number | undefined
  readonly #parts: PairParts
  /** The running instances, keyed by lease. A restarted instance appears twice until its old lease expires. */
  #runningInstances = new Map<string, OtherInstance>()
  /** The newest record of each instance, keyed by name, including instances that have left. */
  readonly #knownInstances = new Map<string, OtherInstance>()
  #report:
    | { readonly round: number; readonly graceFrom: At; readonly text: string; readonly hosts: SharedVerdicts }
    | undefined

  constructor(parts: PairParts) {
    this.#parts = parts
  }

  own(): Member {
    const { settings, about, state } = this.#parts
    const { name, observer } = settings
    const { intervalMs } = state().policy
    return {
      name,
      observer,
      ...about(),
      intervalMs,
      problems: instanceProblemsOf(state()),
      ahead: this.countAheadOfEtcd,
    }
  }

  others(): Member[] {
    const names = new Set([...this.#runningInstances.values()].map(({ member }) => member.name))
    return [...this.#knownInstances.values()].map(({ member }) => member).filter(({ name }) => names.has(name))
  }

  /** Updates the roster from etcd. Returns true if an instance has joined. */
  take(entries: EtcdEntries, ownLease: string | undefined): boolean {
    const now = this.#parts.clock.now()
    const before = this.#runningInstances
    this.#runningInstances = new Map()
    for (const [path, text] of entries) {
      const lease = path.slice(MEMBERS_KEY_PREFIX.length)
      const member = path.startsWith(MEMBERS_KEY_PREFIX) && lease !== ownLease ? parseMember(text) : undefined
      if (member === undefined) continue
      const was = before.get(lease)
      const report = entries.get(`${REPORTS_KEY_PREFIX}${lease}`)
      const seen =
        was !== undefined && was.report === report ? was : { reportedAt: now, sightings: parseReport(report) }
      this.#runningInstances.set(lease, { ...seen, member, report, firstAt: was?.firstAt ?? now, heardAt: now })
    }
    for (const other of [...this.#runningInstances.values()].sort(
      (a, b) => a.reportedAt.monoMs - b.reportedAt.monoMs,
    )) {
      if (other.member.name !== this.#parts.settings.name) this.#knownInstances.set(other.member.name, other)
    }
    for (const [name, { heardAt }] of this.#knownInstances)
      if (this.#knownInstances.size > MAX_KNOWN_INSTANCES && heardAt !== now) this.#knownInstances.delete(name)
    return [...this.#runningInstances.keys()].some((lease) => !before.has(lease))
  }

  /**
   * Writes this instance's records to etcd if they differ from `entries`, which usually happens once per probe round.
   */
  async publish(entries: EtcdEntries, lease: string): Promise<SharedStoreResult> {
    const records = [
      [`${MEMBERS_KEY_PREFIX}${lease}`, JSON.stringify(this.own())],
      [`${REPORTS_KEY_PREFIX}${lease}`, this.#ownReport().text],
    ] as const
    const put = records.filter(([path, text]) => entries.get(path) !== text)
    return put.length === 0 ? { ok: true } : this.#parts.store.write({ expect: {}, put, lease })
  }

  /**
   * Returns the recent probe results of the other instances. A report is valid for two probe intervals of the instance
   * that sent it, measured on the local clock.
   */
  vantages(): MultiInstanceStatus['vantages'] {
    const { clock, settings } = this.#parts
    const fresh = [...this.#knownInstances].filter(
      ([, { member, reportedAt }]) =>
        elapsedMs(reportedAt, clock.now()) <= 2 * (member.intervalMs + etcdPollIntervalMs(settings)),
    )
    return Object.fromEntries(fresh.map(([name, { sightings }]) => [name, sightings]))
  }

  degradation(): string | undefined {
    const others = this.others()
    const gone = [...this.#knownInstances.keys()].filter((name) => !others.some((other) => other.name === name))
    return describeDegradedInstances(this.own(), others, gone, this.#parts.settings.witnesses)
  }

  mismatch(): string | undefined {
    const { clock, settings } = this.#parts
    const present = [...this.#runningInstances.values()]
    const isSettled = present.every(({ firstAt }) => elapsedMs(firstAt, clock.now()) > 2 * settings.leaseMs)
    return describeInstanceMismatch(this.own(), isSettled ? present.map(({ member }) => member) : this.others())
  }

  /**
   * Returns the status of all instances. `isCurrent` means that etcd is readable, so the data about the others is up to
   * date.
   */
  instances(role: Role, leader: string | undefined, isCurrent: boolean): InstanceStatus[] {
    const own = this.own()
    const vantages = this.vantages()
    const present = this.others()
    const roleOf = (member: Member): InstanceStatus['role'] => {
      if (member === own) return own.observer ? 'observer' : role
      if (!isCurrent) return 'unknown'
      if (!present.includes(member)) return 'not-responding'
      if (member.observer) return 'observer'
      return member.name === leader ? 'leader' : 'follower'
    }
    return [{ member: own, heardAt: this.#parts.clock.now() }, ...this.#knownInstances.values()]
      .map(({ member, heardAt }) => {
        const { name, version, url, problems } = member
        const sightings = member === own ? this.#ownReport().hosts : (vantages[name] ?? {})
        return {
          name,
          version,
          url,
          problems,
          role: roleOf(member),
          differences: differingConfigSections(own, member),
          heardAt,
          sightings,
        }
      })
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  #ownReport() {
    const { state, clock, measure } = this.#parts
    const { round, graceFrom } = roundOf(state())
    if (this.#report?.round !== round || this.#report.graceFrom !== graceFrom) {
      const report: ProbeReportRecord = { round, hosts: sharedVerdictsOf(state(), clock.now(), measure) }
      this.#report = { ...report, graceFrom, text: JSON.stringify(report) }
    }
    return this.#report
  }
}

import { REFERENCE_PREFIX } from '../core/evidence/observe.ts'
import type { Evidence, Proof } from '../core/state/features/evidence.ts'
import type { Clock } from '../ports/clock.ts'
import type { ProbeStat } from '../ports/daemon.ts'
import type { HostProber, Probe, ProbeAnswer, ProbeTarget } from '../ports/probe.ts'

/** One probe of a monitored host or of a reference target. */
export type RoundTarget = {
  /** The name of the probed host, or `reference:NAME` for a reference target. */
  readonly of: string
  readonly name: string
  readonly kind: string
  readonly address: string
  readonly settings: unknown
  readonly proves: Proof
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }
type MutableProbeStat = Mutable<Omit<ProbeStat, 'last'>> & { last?: Mutable<NonNullable<ProbeStat['last']>> }

/** The request and the counters of one target. They are created once and reused in every round. */
type PreparedTarget = { readonly of: string; readonly asked: ProbeTarget; readonly stat: MutableProbeStat }
type TargetsOfKind = {
  readonly kind: string
  readonly targets: readonly PreparedTarget[]
  readonly asked: readonly ProbeTarget[]
}

/** The time by which a probe may exceed its deadline before it counts as broken. */
const DEADLINE_GRACE_MS = 500

/**
 * Probes all targets of a round concurrently, with one call per probe kind, and converts the results into the core's
 * input format.
 */
export class ProbeRounds implements HostProber {
  readonly #targets: readonly PreparedTarget[]
  readonly #targetsByKind: readonly TargetsOfKind[]
  readonly #probes: Readonly<Record<string, Probe>>
  readonly #clock: Clock
  readonly #instanceName: string

  constructor(parts: {
    readonly targets: readonly RoundTarget[]
    readonly probes: Readonly<Record<string, Probe>>
    readonly clock: Clock
    readonly vantage: string
  }) {
    this.#targets = parts.targets.map(prepareTarget)
    this.#targetsByKind = groupByKind(this.#targets)
    this.#probes = parts.probes
    this.#clock = parts.clock
    this.#instanceName = parts.vantage
  }

  async ask(
    round: number,
    deadlineMs: number,
    signal: AbortSignal,
    hosts?: readonly string[],
  ): Promise<readonly Evidence[]> {
    const wanted = hosts === undefined ? undefined : new Set(hosts)
    const kinds =
      wanted === undefined ? this.#targetsByKind : groupByKind(this.#targets.filter(({ of }) => wanted.has(of)))
    const evidence = await Promise.all(kinds.map((kind) => this.#probeKind(kind, round, deadlineMs, signal)))
    // `concat` is used because `flat` is many times slower.
    return ([] as Evidence[]).concat(...evidence)
  }

  stats(): readonly ProbeStat[] {
    return this.#targets.map(({ stat }) => stat)
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#probes).map((probe) => probe.close()))
  }

  async #probeKind(
    { kind, targets, asked }: TargetsOfKind,
    round: number,
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<Evidence[]> {
    const sentAt = this.#clock.now()
    // Convert to real time, because probes do not follow the simulator's accelerated clock.
    const answers = await this.#runProbe(kind, asked, deadlineMs / this.#clock.pace, signal)
    const receivedAt = this.#clock.now()
    return targets.map(({ of: host, stat }, at): Evidence => {
      const answer = answers[at] as ProbeAnswer
      updateCounters(stat, answer, receivedAt)
      const { says, proves, detail, noSuchName } = answer
      const { channel } = stat
      const evidence = { host, vantage: this.#instanceName, channel, round, says, proves, sentAt, receivedAt, detail }
      return noSuchName === true ? { ...evidence, noSuchName } : evidence
    })
  }

  /**
   * Runs all probes of one kind. If the implementation throws or misses its deadline, it counts as broken and does not
   * delay the other kinds.
   */
  async #runProbe(
    kind: string,
    targets: readonly ProbeTarget[],
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<readonly ProbeAnswer[]> {
    const giveUp = new AbortController()
    const abort = () => giveUp.abort()
    let grace: NodeJS.Timeout | undefined
    const late = new Promise<ProbeAnswer[]>((resolve) => {
      const begin = () => {
        grace = setTimeout(resolve, DEADLINE_GRACE_MS, [])
      }
      giveUp.signal.addEventListener('abort', begin, { once: true })
    })
    // The listener is managed by hand, because AbortSignal.any would leak memory on a signal that lives as long as the
    // process.
    signal.addEventListener('abort', abort, { once: true })
    if (signal.aborted) abort()
    const timer = setTimeout(abort, deadlineMs + DEADLINE_GRACE_MS)
    try {
      const probe = this.#probes[kind] as Probe
      const answers = await Promise.race([probe.round(targets, deadlineMs, giveUp.signal), late])
      return sortByTargetOrder(targets, answers)
    } catch (error) {
      const detail = `the probe failed: ${error instanceof Error ? error.message : String(error)}`
      return targets.map(({ id }) => ({ ...brokenProbe(id), detail }))
    } finally {
      clearTimeout(timer)
      clearTimeout(grace)
      signal.removeEventListener('abort', abort)
    }
  }
}

function prepareTarget(target: RoundTarget): PreparedTarget {
  const { of, name, address, settings } = target
  return { of, asked: { id: `${of}/${name}`, address, settings }, stat: emptyProbeStat(target) }
}

function groupByKind(all: readonly PreparedTarget[]): TargetsOfKind[] {
  const byKind = Map.groupBy(all, ({ stat }) => stat.kind)
  return [...byKind].map(([kind, targets]) => ({ kind, targets, asked: targets.map(({ asked }) => asked) }))
}

/** Returns one result per target, in target order. A probe may return its results in any order or omit some. */
function sortByTargetOrder(targets: readonly ProbeTarget[], answers: readonly ProbeAnswer[]): readonly ProbeAnswer[] {
  if (answers.length === targets.length && targets.every(({ id }, at) => answers[at]?.id === id)) return answers
  const byId = new Map(answers.map((answer) => [answer.id, answer]))
  return targets.map(({ id }) => byId.get(id) ?? brokenProbe(id))
}

/**
 * Updates the counters in place, because allocating a new object for every probe in every round would burden the
 * garbage collector.
 */
function updateCounters(
  stat: MutableProbeStat,
  { says, durationMs, detail }: ProbeAnswer,
  at: Evidence['receivedAt'],
): void {
  stat.last ??= { at, says, durationMs, detail }
  stat.last.at = at
  stat.last.says = says
  stat.last.durationMs = durationMs
  stat.last.detail = detail
  if (says === 'life') stat.life += 1
  else if (says === 'silence') stat.silence += 1
  else stat.broken += 1
}

function brokenProbe(id: string): ProbeAnswer {
  return { id, says: 'probe-broken', proves: 'none', durationMs: 0, detail: 'the probe did not finish in time' }
}

function emptyProbeStat({ of, name, kind }: RoundTarget): MutableProbeStat {
  const reference = of.startsWith(REFERENCE_PREFIX)
  return {
    of: reference ? 'reference' : 'host',
    target: reference ? of.slice(REFERENCE_PREFIX.length) : of,
    channel: name,
    kind,
    life: 0,
    silence: 0,
    broken: 0,
  }
}

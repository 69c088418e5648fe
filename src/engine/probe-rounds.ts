import { REFERENCE_PREFIX } from '../core/evidence/own-network.ts'
import type { Evidence, LivenessLevel } from '../core/state/features/evidence.ts'
import type { Clock } from '../ports/clock.ts'
import type { ProbeStats } from '../ports/daemon.ts'
import type { HostProber, Probe, ProbeResult, ProbeTarget } from '../ports/probe.ts'

/** One probe of a monitored host or of a reference target. */
export type RoundTarget = {
  /** The name of the probed host, or `reference:NAME` for a reference target. */
  readonly owner: string
  readonly name: string
  readonly kind: string
  readonly address: string
  readonly settings: unknown
  readonly livenessLevel: LivenessLevel
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }
type MutableProbeStat = Mutable<Omit<ProbeStats, 'last'>> & { last?: Mutable<NonNullable<ProbeStats['last']>> }

/** A target's probe request and its statistics. Both objects are created once and reused in every probe round. */
type PreparedTarget = { readonly owner: string; readonly probeTarget: ProbeTarget; readonly stat: MutableProbeStat }
type ProbeKindGroup = {
  readonly kind: string
  readonly targets: readonly PreparedTarget[]
  readonly probeTargets: readonly ProbeTarget[]
}

/** How long a probe may overrun its deadline before it is treated as broken. */
const DEADLINE_GRACE_MS = 500

/**
 * Probes all targets of a round concurrently, with one call per probe kind, and converts the results into the core's
 * input format.
 */
export class RoundProber implements HostProber {
  readonly #targets: readonly PreparedTarget[]
  readonly #targetsByKind: readonly ProbeKindGroup[]
  readonly #probes: Readonly<Record<string, Probe>>
  readonly #clock: Clock
  readonly #instanceName: string

  constructor(deps: {
    readonly targets: readonly RoundTarget[]
    readonly probes: Readonly<Record<string, Probe>>
    readonly clock: Clock
    readonly instanceName: string
  }) {
    this.#targets = deps.targets.map(prepareTarget)
    this.#targetsByKind = groupByKind(this.#targets)
    this.#probes = deps.probes
    this.#clock = deps.clock
    this.#instanceName = deps.instanceName
  }

  async runRound(
    round: number,
    deadlineMs: number,
    signal: AbortSignal,
    hosts?: readonly string[],
  ): Promise<readonly Evidence[]> {
    const requestedHosts = hosts === undefined ? undefined : new Set(hosts)
    const groups =
      requestedHosts === undefined
        ? this.#targetsByKind
        : groupByKind(this.#targets.filter(({ owner }) => requestedHosts.has(owner)))
    const evidence = await Promise.all(groups.map((kind) => this.#probeKind(kind, round, deadlineMs, signal)))
    // `concat` is many times faster than `flat`.
    return ([] as Evidence[]).concat(...evidence)
  }

  stats(): readonly ProbeStats[] {
    return this.#targets.map(({ stat }) => stat)
  }

  async close(): Promise<void> {
    await Promise.all(Object.values(this.#probes).map((probe) => probe.close()))
  }

  async #probeKind(
    { kind, targets, probeTargets }: ProbeKindGroup,
    round: number,
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<Evidence[]> {
    const sentAt = this.#clock.now()
    // Convert to real time, because probes do not follow the simulator's accelerated clock.
    const results = await runProbeWithDeadline(
      this.#probes[kind] as Probe,
      probeTargets,
      deadlineMs / this.#clock.pace,
      signal,
    )
    const receivedAt = this.#clock.now()
    return targets.map(({ owner: host, stat }, index): Evidence => {
      const result = results[index] as ProbeResult
      updateCounters(stat, result, receivedAt)
      const { outcome, proves, detail, noSuchName } = result
      const { channel } = stat
      const evidence = {
        host,
        vantage: this.#instanceName,
        channel,
        round,
        says: outcome,
        proves,
        sentAt,
        receivedAt,
        detail,
      }
      return noSuchName === true ? { ...evidence, noSuchName } : evidence
    })
  }
}

/**
 * Runs all probes of one kind. If the implementation throws or misses its deadline, the probe is reported as broken
 * for every target. Enforcing the deadline keeps a hung probe from delaying the other kinds.
 */
export async function runProbeWithDeadline(
  probe: Probe | Promise<Probe>,
  targets: readonly ProbeTarget[],
  deadlineMs: number,
  signal: AbortSignal,
): Promise<readonly ProbeResult[]> {
  const deadlineAbort = new AbortController()
  const abort = () => deadlineAbort.abort()
  let graceTimer: NodeJS.Timeout | undefined
  const graceExpired = new Promise<ProbeResult[]>((resolve) => {
    const startGraceTimer = () => {
      graceTimer = setTimeout(resolve, DEADLINE_GRACE_MS, [])
    }
    deadlineAbort.signal.addEventListener('abort', startGraceTimer, { once: true })
  })
  // Add and remove the listener explicitly, because `AbortSignal.any` would leak memory on a signal that lives as
  // long as the process.
  signal.addEventListener('abort', abort, { once: true })
  if (signal.aborted) abort()
  const timer = setTimeout(abort, deadlineMs + DEADLINE_GRACE_MS)
  try {
    const ready = probe instanceof Promise ? await probe : probe
    const results = await Promise.race([ready.round(targets, deadlineMs, deadlineAbort.signal), graceExpired])
    return sortByTargetOrder(targets, results)
  } catch (error) {
    const detail = `the probe failed: ${error instanceof Error ? error.message : String(error)}`
    return targets.map(({ id }) => ({ ...probeErrorResult(id), detail }))
  } finally {
    clearTimeout(timer)
    clearTimeout(graceTimer)
    signal.removeEventListener('abort', abort)
  }
}

/** Returns a prober that runs the rounds of several at the same time. */
export function combineProbers(...probers: readonly HostProber[]): HostProber {
  return {
    async runRound(...round) {
      const evidence = await Promise.all(probers.map((prober) => prober.runRound(...round)))
      return ([] as Evidence[]).concat(...evidence)
    },
  }
}

function prepareTarget(target: RoundTarget): PreparedTarget {
  const { owner, name, address, settings } = target
  return { owner, probeTarget: { id: `${owner}/${name}`, address, settings }, stat: emptyProbeStat(target) }
}

function groupByKind(preparedTargets: readonly PreparedTarget[]): ProbeKindGroup[] {
  const byKind = Map.groupBy(preparedTargets, ({ stat }) => stat.kind)
  return [...byKind].map(([kind, targets]) => ({
    kind,
    targets,
    probeTargets: targets.map(({ probeTarget }) => probeTarget),
  }))
}

/** Returns one result per target, in target order. A probe may return its results in any order or omit some. */
function sortByTargetOrder(targets: readonly ProbeTarget[], results: readonly ProbeResult[]): readonly ProbeResult[] {
  if (results.length === targets.length && targets.every(({ id }, index) => results[index]?.id === id)) return results
  const byId = new Map(results.map((result) => [result.id, result]))
  return targets.map(({ id }) => byId.get(id) ?? probeErrorResult(id))
}

/** Adds a probe result to `stat`. The object is modified in place to avoid an allocation per probe. */
function updateCounters(
  stat: MutableProbeStat,
  { outcome, durationMs, detail }: ProbeResult,
  at: Evidence['receivedAt'],
): void {
  stat.last ??= { at, outcome, durationMs, detail }
  stat.last.at = at
  stat.last.outcome = outcome
  stat.last.durationMs = durationMs
  stat.last.detail = detail
  if (outcome === 'life') stat.replyCount += 1
  else if (outcome === 'silence') stat.silence += 1
  else stat.errorCount += 1
}

function probeErrorResult(id: string): ProbeResult {
  return { id, outcome: 'probe-broken', proves: 'none', durationMs: 0, detail: 'the probe did not finish in time' }
}

function emptyProbeStat({ owner, name, kind }: RoundTarget): MutableProbeStat {
  const isReference = owner.startsWith(REFERENCE_PREFIX)
  return {
    targetKind: isReference ? 'reference' : 'host',
    target: isReference ? owner.slice(REFERENCE_PREFIX.length) : owner,
    channel: name,
    kind,
    replyCount: 0,
    silence: 0,
    errorCount: 0,
  }
}

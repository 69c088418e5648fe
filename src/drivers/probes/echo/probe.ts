import { isIP, isIPv6 } from 'node:net'
import type { Probe, ProbeAnswer, ProbeTarget } from '../../../ports/probe.ts'
import type { ProbeDeps } from '../deps.ts'
import type { IcmpSettings } from '../icmp.ts'
import { createResolver, type LookupResult, type Resolver } from '../resolve.ts'
import { fpingRound } from './fping.ts'
import { MAX_PING_TARGETS, runPings } from './ping.ts'
import {
  type EchoReport,
  type EchoResult,
  inconclusiveReport,
  interpretEchoReport,
  isLoopback,
  LOOPBACK_ADDRESSES,
} from './report.ts'

/** The part of the deadline that is reserved for processing the results. */
const DEADLINE_MARGIN_MS = 100
/** The maximum fraction of the deadline that name lookups may use. */
const DNS_DEADLINE_FRACTION = 0.25

export class IcmpProbe implements Probe<IcmpSettings> {
  readonly kind = 'icmp'
  /**
   * True if fping got no reply even from the loopback address, while ping works. Without raw socket privileges, as in a
   * container, fping may fail to run or (in version 5.1) receive nothing.
   */
  #fpingGetsNoReplies = false
  readonly #resolve: Resolver
  readonly #env: Readonly<Record<string, string>>

  constructor({ resolve = createResolver(), env = {} }: ProbeDeps) {
    this.#resolve = resolve
    this.#env = env
  }

  async round(
    targets: readonly ProbeTarget<IcmpSettings>[],
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<ProbeAnswer[]> {
    if (targets.length === 0) return []
    const endsMs = performance.now() + deadlineMs - DEADLINE_MARGIN_MS
    const { addressOf, unresolved } = await this.#resolveAddresses(targets, deadlineMs * DNS_DEADLINE_FRACTION)
    const addresses = withLoopbackFirst(new Set(addressOf.values()))
    const judge = await this.#pingAll(addresses, targets, endsMs, signal)
    // An IP address maps to itself. The results are built in a single pass, because there may be ten thousand.
    return targets.map(({ id, address: name }) => {
      const address = addressOf.get(name)
      return address === undefined ? lookupFailureResult(id, unresolved.get(name)) : { id, ...judge(address) }
    })
  }

  async close(): Promise<void> {}

  async #resolveAddresses(targets: readonly ProbeTarget[], timeoutMs: number) {
    const addressOf = new Map<string, string>()
    const unresolved = new Map<string, LookupFailure>()
    const names = new Set<string>()
    for (const { address } of targets) {
      if (isIP(address) === 0) names.add(address)
      else addressOf.set(address, address)
    }
    const lookups = [...names].map(async (name) => {
      const resolved = await this.#resolve(name, timeoutMs)
      if (resolved.ok) addressOf.set(name, resolved.address)
      else unresolved.set(name, resolved)
    })
    await Promise.all(lookups)
    return { addressOf, unresolved }
  }

  async #pingAll(
    addresses: readonly string[],
    targets: readonly ProbeTarget<IcmpSettings>[],
    endsMs: number,
    signal: AbortSignal,
  ): Promise<(address: string) => EchoResult> {
    let timeoutMs = 0
    let retries = 0
    for (const { settings } of targets) {
      timeoutMs = Math.max(timeoutMs, settings.timeout)
      retries = Math.max(retries, settings.retries)
    }
    const report = this.#fpingGetsNoReplies
      ? 'deaf'
      : await fpingRound({ addresses, timeoutMs, retries, endsMs, signal, env: this.#env })
    if (typeof report === 'object' && report.answeredMs.size > 0) return interpretEchoReport(report)
    const isThere = report !== 'missing'
    const pinged = await this.#fallBackToPing(isThere, addresses, timeoutMs, endsMs, signal)
    const pingHears = pinged.answeredMs.size > 0
    this.#fpingGetsNoReplies = isThere && pingHears
    return interpretEchoReport(pingHears || typeof report !== 'object' ? pinged : report)
  }

  async #fallBackToPing(
    fpingIsThere: boolean,
    addresses: readonly string[],
    timeoutMs: number,
    endsMs: number,
    signal: AbortSignal,
  ): Promise<EchoReport> {
    if (addresses.filter((address) => !isLoopback(address)).length > MAX_PING_TARGETS) {
      return inconclusiveReport(
        fpingIsThere
          ? FPING_NO_REPLIES_MESSAGE
          : `fping is not installed; install it to ping more than ${MAX_PING_TARGETS} targets`,
      )
    }
    const report = await runPings(addresses, timeoutMs, endsMs - performance.now(), signal, this.#env)
    if (report !== 'missing') return report
    return inconclusiveReport(fpingIsThere ? FPING_NO_REPLIES_MESSAGE : 'neither fping nor ping is installed')
  }
}

/** The error message for the case that fping receives no replies and ping cannot be used instead. */
const FPING_NO_REPLIES_MESSAGE = 'fping receives no replies; grant it the NET_RAW capability'

/**
 * Puts the loopback addresses first, so that they are pinged even if not all addresses fit. `::1` is only added for
 * IPv6 targets, because not every host has it.
 */
function withLoopbackFirst(addresses: Set<string>): string[] {
  const [four, six] = LOOPBACK_ADDRESSES
  const canaries: string[] = [four]
  for (const address of addresses) {
    if (!isIPv6(address)) continue
    canaries.push(six)
    break
  }
  for (const canary of canaries) addresses.delete(canary)
  return [...canaries, ...addresses]
}

type LookupFailure = Extract<LookupResult, { ok: false }>

function lookupFailureResult(id: string, why: LookupFailure | undefined): ProbeAnswer {
  const detail = why?.sentence ?? 'could not resolve the hostname'
  const noSuchName = why?.noSuchName === true ? { noSuchName: true } : {}
  return { id, says: 'probe-broken', proves: 'none', durationMs: 0, detail, ...noSuchName }
}

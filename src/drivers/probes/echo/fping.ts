import { type ChildOutcome, runChild } from '../../../io/process/run-child.ts'
import { type FpingPlan, planFping } from './fping-plan.ts'
import { type EchoReport, inconclusiveReport, isLoopback, LOOPBACK_ADDRESSES } from './report.ts'

export type FpingRoundOptions = {
  /**
   * The addresses to ping. The loopback addresses come first, so that they are pinged even if there is not enough time
   * for all addresses.
   */
  readonly addresses: readonly string[]
  readonly timeoutMs: number
  readonly retries: number
  readonly endsMs: number
  readonly signal: AbortSignal
  readonly env: Readonly<Record<string, string>>
}

const INTERVAL_TOO_SHORT_MESSAGE = 'the probe interval is too short to wait for ping replies'

/**
 * Pings the addresses in up to two fping runs, each a single process. The first run pings every address once. The
 * second run retries the addresses that did not reply, if any, and also pings the loopback addresses. A host is never
 * reported as not responding based on the first run alone.
 */
export async function runFpingRound(round: FpingRoundOptions): Promise<EchoReport | 'missing'> {
  const { addresses, timeoutMs, retries, endsMs, signal, env } = round
  const budgetMs = endsMs - performance.now()
  const plan = planFping(addresses.length, timeoutMs, [2, retries + 1], budgetMs)
  if (!plan) return inconclusiveReport(INTERVAL_TOO_SHORT_MESSAGE)
  const targets = addresses.slice(0, plan.capacity)
  const skippedAddresses = new Set(addresses.slice(plan.capacity))

  const firstRun = await pingAllOnce({ addresses: targets, plan, budgetMs, signal, env })
  if (firstRun === 'missing') return 'missing'
  if (firstRun.unreliableReason !== undefined) return { ...firstRun, waitedMs: 0, skippedAddresses }
  const pending = targets.filter((address) => !firstRun.rttMsByAddress.has(address))
  if (pending.length === 0) return { ...firstRun, waitedMs: 0, skippedAddresses }

  // Ping the loopback addresses again as a self-test. If loopback does not reply in this run, the other missing replies
  // cannot be trusted.
  const retryCandidates = [...targets.filter(isLoopback), ...pending.filter((address) => !isLoopback(address))]
  const retryBudgetMs = endsMs - performance.now()
  const retryPlan = planFping(
    retryCandidates.length,
    timeoutMs - plan.attemptTimeoutMs,
    [1, plan.tries - 1],
    retryBudgetMs,
  )
  if (!retryPlan) return { ...firstRun, unreliableReason: INTERVAL_TOO_SHORT_MESSAGE, waitedMs: 0, skippedAddresses }
  const retryTargets = retryCandidates.slice(0, retryPlan.capacity)
  const retryRun = await pingWithRetries({
    addresses: retryTargets,
    plan: retryPlan,
    budgetMs: retryBudgetMs,
    signal,
    env,
  })
  if (retryRun === 'missing')
    return { ...firstRun, unreliableReason: 'fping was uninstalled during the check', waitedMs: 0, skippedAddresses }
  const waitedMs = plan.attemptTimeoutMs + retryPlan.attemptTimeoutMs * retryPlan.tries
  return { ...mergeRuns(firstRun, retryRun), waitedMs, skippedAddresses }
}

function mergeRuns(firstRun: FpingRun, retryRun: FpingRun): FpingRun {
  const rttMsByAddress = new Map(firstRun.rttMsByAddress)
  for (const loopback of LOOPBACK_ADDRESSES) rttMsByAddress.delete(loopback)
  for (const [address, ms] of retryRun.rttMsByAddress) rttMsByAddress.set(address, ms)
  return { ...retryRun, rttMsByAddress }
}

/** The parsed output of one fping run. */
type FpingRun = {
  /** The round-trip time in milliseconds of each address that replied. */
  readonly rttMsByAddress: ReadonlyMap<string, number>
  readonly unansweredAddresses: ReadonlySet<string>
  /** The addresses that fping could not send to, with the system's error message. */
  readonly sendErrorsByAddress: ReadonlyMap<string, string>
  /** The reason why missing replies in this run cannot be trusted, or undefined if they can. */
  readonly unreliableReason: string | undefined
}

export type FpingRunOptions = {
  /** The IP addresses to ping, without duplicates. */
  readonly addresses: readonly string[]
  readonly plan: FpingPlan
  /** The time limit. fping is killed early enough to have exited by then. */
  readonly budgetMs: number
  readonly signal: AbortSignal
  readonly env: Readonly<Record<string, string>>
}

const KILL_GRACE_MS = 100
const REAP_TIMEOUT_MS = 150
/** An upper bound for one line of output, including an address and an ICMP error. */
const MAX_LINE_BYTES = 256
const ALIVE_MARKER = ' is alive'
const UNREACHABLE_MARKER = ' is unreachable'
const SEND_ERROR_MARKER = ': error while sending ping: '

/**
 * Sends one echo request to each address and parses fping's summary, which is cheap even for many addresses. In the
 * summary, a local send error looks the same as a missing reply. The result therefore lists only the addresses that
 * replied.
 */
async function pingAllOnce(options: FpingRunOptions): Promise<FpingRun | 'missing'> {
  const child = await runFping(options, ['-q', '-C', '1', '-p', formatWholeMs(options.plan.attemptTimeoutMs)])
  if (isNotInstalled(child)) return 'missing'
  const rttMsByAddress = parseFpingSummary(child.stderr)
  return {
    rttMsByAddress,
    unansweredAddresses: new Set(),
    sendErrorsByAddress: new Map(),
    unreliableReason: findFpingFailure(child, 0),
  }
}

/**
 * Sends up to `plan.tries` echo requests to each address until it replies. fping prints and flushes a line for every
 * address and every send error, so the output is usable even if fping is killed. `-B 1` gives every attempt the same
 * timeout.
 */
async function pingWithRetries(options: FpingRunOptions): Promise<FpingRun | 'missing'> {
  const child = await runFping(options, ['-e', '-r', `${options.plan.tries - 1}`, '-B', '1'])
  if (isNotInstalled(child)) return 'missing'
  const { rttMsByAddress, unansweredAddresses } = parseFpingStatusLines(child.stdout)
  return {
    rttMsByAddress,
    unansweredAddresses,
    sendErrorsByAddress: parseSendErrors(child.stderr),
    unreliableReason: findFpingFailure(child, unansweredAddresses.size),
  }
}

/** Runs fping with the addresses on standard input. It avoids `-f`, which older versions allow only for root. */
function runFping(
  { addresses, plan, budgetMs, signal, env }: FpingRunOptions,
  args: readonly string[],
): Promise<ChildOutcome> {
  // The interval is rounded down, so that the run does not take longer than planned.
  const interval = `${Math.floor(plan.intervalMs * 10) / 10}`
  return runChild({
    command: 'fping',
    args: [...args, '-t', formatWholeMs(plan.attemptTimeoutMs), '-i', interval],
    stdin: `${addresses.join('\n')}\n`,
    timeoutMs: Math.max(0, budgetMs - KILL_GRACE_MS - REAP_TIMEOUT_MS),
    killGraceMs: KILL_GRACE_MS,
    reapTimeoutMs: REAP_TIMEOUT_MS,
    signal,
    maxOutputBytes: 65_536 + addresses.length * MAX_LINE_BYTES * plan.tries,
    env,
  })
}

const formatWholeMs = (ms: number) => `${Math.max(10, Math.floor(ms))}`

const isNotInstalled = ({ termination }: ChildOutcome) =>
  termination.kind === 'not-started' && termination.code === 'ENOENT'

/** Parses lines of the form `ADDRESS : 0.04` and `ADDRESS : -`, which fping pads to align the colons. */
export function parseFpingSummary(stderr: string): Map<string, number> {
  const answeredMs = new Map<string, number>()
  for (let start = 0; start < stderr.length;) {
    let end = stderr.indexOf('\n', start)
    if (end === -1) end = stderr.length
    const colon = stderr.indexOf(' : ', start)
    if (colon !== -1 && colon < end) {
      const ms = Number(stderr.slice(colon + 3, end))
      if (Number.isFinite(ms)) answeredMs.set(stderr.slice(start, stderr.indexOf(' ', start)), ms)
    }
    start = end + 1
  }
  return answeredMs
}

/** Parses lines of the form `ADDRESS is alive (0.04 ms)` and `ADDRESS is unreachable`, and ignores all others. */
export function parseFpingStatusLines(stdout: string): {
  rttMsByAddress: Map<string, number>
  unansweredAddresses: Set<string>
} {
  const rttMsByAddress = new Map<string, number>()
  const unansweredAddresses = new Set<string>()
  for (let start = 0; start < stdout.length;) {
    let end = stdout.indexOf('\n', start)
    if (end === -1) end = stdout.length
    const spaceIndex = stdout.indexOf(' ', start)
    if (spaceIndex > start && spaceIndex < end) {
      if (stdout.startsWith(ALIVE_MARKER, spaceIndex)) {
        const ms = Number.parseFloat(stdout.slice(spaceIndex + ALIVE_MARKER.length + 2, end))
        rttMsByAddress.set(stdout.slice(start, spaceIndex), Number.isFinite(ms) ? ms : 0)
      } else if (stdout.startsWith(UNREACHABLE_MARKER, spaceIndex))
        unansweredAddresses.add(stdout.slice(start, spaceIndex))
    }
    start = end + 1
  }
  return { rttMsByAddress, unansweredAddresses }
}

/** Parses lines of the form `ADDRESS: error while sending ping: REASON`. */
function parseSendErrors(stderr: string): Map<string, string> {
  const unsent = new Map<string, string>()
  for (
    let index = stderr.indexOf(SEND_ERROR_MARKER);
    index !== -1;
    index = stderr.indexOf(SEND_ERROR_MARKER, index + 1)
  ) {
    const end = stderr.indexOf('\n', index)
    const reason = stderr.slice(index + SEND_ERROR_MARKER.length, end === -1 ? undefined : end)
    unsent.set(stderr.slice(stderr.lastIndexOf('\n', index) + 1, index), reason)
  }
  return unsent
}

/**
 * Returns the reason why a run cannot be trusted, if any. fping exits with 0 if all hosts are alive, 1 if some are
 * unreachable, 2 if some were not found, 3 for invalid arguments, and 4 if a system call failed.
 */
function findFpingFailure(
  { termination, stderr, timedOut, aborted }: ChildOutcome,
  unansweredCount: number,
): string | undefined {
  if (aborted) return 'the check was cancelled'
  if (timedOut) return 'fping hung and was killed'
  if (termination.kind === 'not-started') return termination.sentence
  if (termination.kind === 'unkillable') return 'fping hung and could not be killed'
  if (termination.kind === 'signalled') return `fping was killed by ${termination.signal} during the check`
  if (termination.exitCode === 1 || termination.exitCode === 2) return undefined
  if (termination.exitCode === 0)
    return unansweredCount === 0 ? undefined : 'fping reported unreachable hosts but exited with code 0'
  const reason = firstLine(stderr)
  return `fping failed with exit code ${termination.exitCode}${reason === '' ? '' : `: ${reason}`}`
}

/** Returns the first line of an external program's error output, shortened and limited to printable characters. */
export function firstLine(text: string): string {
  const line = text.trimStart().split('\n', 1)[0] ?? ''
  return line.replace(/[^\x20-\x7e]/g, '.').slice(0, 160)
}

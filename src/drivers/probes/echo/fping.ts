import { type ChildOutcome, runChild } from '../../../io/process/run-child.ts'
import { type FpingPlan, planFping } from './fping-plan.ts'
import { type EchoReport, inconclusiveReport, isLoopback, LOOPBACK_ADDRESSES } from './report.ts'

export type FpingRound = {
  /**
   * The addresses to ping. The loopback addresses come first, so that they are pinged even if not all addresses fit.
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
 * Pings all addresses once, then pings those that did not reply in a second run, together with the loopback addresses.
 * The second run is skipped if all replied. Only the second run can prove that a host is not responding. Each run is a
 * single process.
 */
export async function fpingRound(round: FpingRound): Promise<EchoReport | 'missing'> {
  const { addresses, timeoutMs, retries, endsMs, signal, env } = round
  const budgetMs = endsMs - performance.now()
  const plan = planFping(addresses.length, timeoutMs, [2, retries + 1], budgetMs)
  if (!plan) return inconclusiveReport(INTERVAL_TOO_SHORT_MESSAGE)
  const asked = addresses.slice(0, plan.capacity)
  const leftOut = new Set(addresses.slice(plan.capacity))

  const swept = await pingAllOnce({ addresses: asked, plan, budgetMs, signal, env })
  if (swept === 'missing') return 'missing'
  if (swept.distrust !== undefined) return { ...swept, waitedMs: 0, leftOut }
  const pending = asked.filter((address) => !swept.answeredMs.has(address))
  if (pending.length === 0) return { ...swept, waitedMs: 0, leftOut }

  // The loopback addresses are pinged again, because missing replies are trusted only if loopback replies in the same
  // run.
  const again = [...asked.filter(isLoopback), ...pending.filter((address) => !isLoopback(address))]
  const lookMs = endsMs - performance.now()
  const lookPlan = planFping(again.length, timeoutMs - plan.tryMs, [1, plan.tries - 1], lookMs)
  if (!lookPlan) return { ...swept, distrust: INTERVAL_TOO_SHORT_MESSAGE, waitedMs: 0, leftOut }
  const fitting = again.slice(0, lookPlan.capacity)
  const looked = await pingWithRetries({ addresses: fitting, plan: lookPlan, budgetMs: lookMs, signal, env })
  if (looked === 'missing')
    return { ...swept, distrust: 'fping was uninstalled during the check', waitedMs: 0, leftOut }
  const waitedMs = plan.tryMs + lookPlan.tryMs * lookPlan.tries
  return { ...mergeRuns(swept, looked), waitedMs, leftOut }
}

function mergeRuns(swept: FpingRun, looked: FpingRun): FpingRun {
  const answeredMs = new Map(swept.answeredMs)
  for (const canary of LOOPBACK_ADDRESSES) answeredMs.delete(canary)
  for (const [address, ms] of looked.answeredMs) answeredMs.set(address, ms)
  return { ...looked, answeredMs }
}

/** The parsed output of one fping run. */
type FpingRun = {
  /** The round-trip time in milliseconds of each address that replied. */
  readonly answeredMs: ReadonlyMap<string, number>
  readonly unanswered: ReadonlySet<string>
  /** The addresses that fping could not send to, with the system's error message. */
  readonly unsent: ReadonlyMap<string, string>
  /** The reason why missing replies in this run cannot be trusted, or undefined if they can. */
  readonly distrust: string | undefined
}

export type FpingCall = {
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
 * Sends one echo request to each address and reads a single summary, which is cheap for any number of addresses. The
 * summary does not distinguish a missing reply from a request that the local system refused to send, so only the
 * replies are used.
 */
async function pingAllOnce(call: FpingCall): Promise<FpingRun | 'missing'> {
  const child = await runFping(call, ['-q', '-C', '1', '-p', formatWholeMs(call.plan.tryMs)])
  if (isNotInstalled(child)) return 'missing'
  const answeredMs = readSummary(child.stderr)
  return { answeredMs, unanswered: new Set(), unsent: new Map(), distrust: unreliableReason(child, 0) }
}

/**
 * Sends up to `plan.tries` echo requests to each address until it replies. fping prints a line for every address and
 * every send error, and flushes each line, so the output is usable even if it dies. `-B 1` gives every attempt the same
 * timeout.
 */
async function pingWithRetries(call: FpingCall): Promise<FpingRun | 'missing'> {
  const child = await runFping(call, ['-e', '-r', `${call.plan.tries - 1}`, '-B', '1'])
  if (isNotInstalled(child)) return 'missing'
  const { answeredMs, unanswered } = readStatusLines(child.stdout)
  return {
    answeredMs,
    unanswered,
    unsent: parseSendErrors(child.stderr),
    distrust: unreliableReason(child, unanswered.size),
  }
}

/** Runs fping with the addresses on standard input. It avoids `-f`, which older versions allow only for root. */
function runFping(
  { addresses, plan, budgetMs, signal, env }: FpingCall,
  args: readonly string[],
): Promise<ChildOutcome> {
  // The interval is rounded down, so that the run does not take longer than planned.
  const interval = `${Math.floor(plan.intervalMs * 10) / 10}`
  return runChild({
    command: 'fping',
    args: [...args, '-t', formatWholeMs(plan.tryMs), '-i', interval],
    stdin: `${addresses.join('\n')}\n`,
    timeoutMs: Math.max(0, budgetMs - KILL_GRACE_MS - REAP_TIMEOUT_MS),
    killGraceMs: KILL_GRACE_MS,
    reapMs: REAP_TIMEOUT_MS,
    signal,
    maxOutputBytes: 65_536 + addresses.length * MAX_LINE_BYTES * plan.tries,
    env,
  })
}

const formatWholeMs = (ms: number) => `${Math.max(10, Math.floor(ms))}`

const isNotInstalled = ({ end }: ChildOutcome) => end.kind === 'not-started' && end.code === 'ENOENT'

/** Parses lines of the form `ADDRESS : 0.04` and `ADDRESS : -`, which fping pads to align the colons. */
export function readSummary(stderr: string): Map<string, number> {
  const answeredMs = new Map<string, number>()
  for (let start = 0; start < stderr.length; ) {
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
export function readStatusLines(stdout: string): { answeredMs: Map<string, number>; unanswered: Set<string> } {
  const answeredMs = new Map<string, number>()
  const unanswered = new Set<string>()
  for (let start = 0; start < stdout.length; ) {
    let end = stdout.indexOf('\n', start)
    if (end === -1) end = stdout.length
    const blank = stdout.indexOf(' ', start)
    if (blank > start && blank < end) {
      if (stdout.startsWith(ALIVE_MARKER, blank)) {
        const ms = Number.parseFloat(stdout.slice(blank + ALIVE_MARKER.length + 2, end))
        answeredMs.set(stdout.slice(start, blank), Number.isFinite(ms) ? ms : 0)
      } else if (stdout.startsWith(UNREACHABLE_MARKER, blank)) unanswered.add(stdout.slice(start, blank))
    }
    start = end + 1
  }
  return { answeredMs, unanswered }
}

/** Parses lines of the form `ADDRESS: error while sending ping: REASON`. */
function parseSendErrors(stderr: string): Map<string, string> {
  const unsent = new Map<string, string>()
  for (let at = stderr.indexOf(SEND_ERROR_MARKER); at !== -1; at = stderr.indexOf(SEND_ERROR_MARKER, at + 1)) {
    const end = stderr.indexOf('\n', at)
    const reason = stderr.slice(at + SEND_ERROR_MARKER.length, end === -1 ? undefined : end)
    unsent.set(stderr.slice(stderr.lastIndexOf('\n', at) + 1, at), reason)
  }
  return unsent
}

/**
 * Returns the reason why a run cannot be trusted, if any. fping exits with 0 if all hosts are alive, 1 if some are
 * unreachable, 2 if some were not found, 3 for invalid arguments, and 4 if a system call failed.
 */
function unreliableReason({ end, stderr, timedOut, aborted }: ChildOutcome, unanswered: number): string | undefined {
  if (aborted) return 'the check was cancelled'
  if (timedOut) return 'fping hung and was killed'
  if (end.kind === 'not-started') return end.sentence
  if (end.kind === 'unkillable') return 'fping hung and could not be killed'
  if (end.kind === 'signalled') return `fping was killed by ${end.signal} during the check`
  if (end.exitCode === 1 || end.exitCode === 2) return undefined
  if (end.exitCode === 0)
    return unanswered === 0 ? undefined : 'fping reported unreachable hosts but exited with code 0'
  const reason = firstLine(stderr)
  return `fping failed with exit code ${end.exitCode}${reason === '' ? '' : `: ${reason}`}`
}

/** Returns the first line of an external program's error output, shortened and limited to printable characters. */
export function firstLine(text: string): string {
  const line = text.trimStart().split('\n', 1)[0] ?? ''
  return line.replace(/[^\x20-\x7e]/g, '.').slice(0, 160)
}

import { runChild } from '../../../io/process/run-child.ts'
import { requiredConcurrency } from '../socket/round.ts'
import { firstLine } from './fping.ts'
import { type EchoReport, isUnreachableError } from './report.ts'

/**
 * The maximum number of targets for the `ping` fallback. Running one process per address costs about fifty times as
 * much as running fping, which is only acceptable for a small site.
 */
export const MAX_PING_TARGETS = 64
const DEFAULT_PING_CONCURRENCY = 16
/** The time allowed for each process to start and exit. */
const PROCESS_OVERHEAD_MS = 300

/**
 * Runs one `ping` process per address, as a fallback if fping is missing or receives no replies. The options `-c 1 -w
 * SECONDS` send one echo request per second until the first reply, and work with both iputils and BusyBox.
 */
export async function runPings(
  addresses: readonly string[],
  timeoutMs: number,
  budgetMs: number,
  signal: AbortSignal,
  env: Readonly<Record<string, string>> = {},
): Promise<EchoReport | 'missing'> {
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000))
  const waitSeconds = Math.min(seconds, Math.floor((budgetMs - PROCESS_OVERHEAD_MS) / 1000))
  const report: PingResults = {
    rttMsByAddress: new Map(),
    unansweredAddresses: new Set(),
    sendErrorsByAddress: new Map(),
    isProgramMissing: false,
  }
  if (waitSeconds < seconds / 2) {
    return { ...report, unreliableReason: 'the probe interval is too short for ping; install fping', waitedMs: 0 }
  }
  const processTimeoutMs = waitSeconds * 1000 + PROCESS_OVERHEAD_MS
  let next = 0
  const worker = async () => {
    for (let address = addresses[next++]; address !== undefined; address = addresses[next++]) {
      await pingOne(address, waitSeconds, processTimeoutMs, signal, env, report)
    }
  }
  await Promise.all(
    Array.from(
      { length: requiredConcurrency(addresses.length, processTimeoutMs, budgetMs, DEFAULT_PING_CONCURRENCY) },
      worker,
    ),
  )
  if (report.isProgramMissing) return 'missing'
  return {
    ...report,
    unreliableReason: signal.aborted ? 'the check was cancelled' : undefined,
    waitedMs: waitSeconds * 1000,
  }
}

type PingResults = {
  readonly rttMsByAddress: Map<string, number>
  readonly unansweredAddresses: Set<string>
  readonly sendErrorsByAddress: Map<string, string>
  isProgramMissing: boolean
}

async function pingOne(
  address: string,
  seconds: number,
  timeoutMs: number,
  signal: AbortSignal,
  env: Readonly<Record<string, string>>,
  report: PingResults,
): Promise<void> {
  const args = ['-n', '-q', '-c', '1', '-w', `${seconds}`, address]
  const child = await runChild({ command: 'ping', args, timeoutMs, killGraceMs: 50, reapTimeoutMs: 100, signal, env })
  if (child.termination.kind === 'not-started') {
    if (child.termination.code === 'ENOENT') report.isProgramMissing = true
    else report.sendErrorsByAddress.set(address, child.termination.sentence)
    return
  }
  const code = child.termination.kind === 'exited' ? child.termination.exitCode : undefined
  if (code === 0 && /\b1 (packets )?received\b/.test(child.stdout)) {
    report.rttMsByAddress.set(address, Number.parseFloat(/= ([\d.]+)\//.exec(child.stdout)?.[1] ?? '0'))
    return
  }
  const errorLine = firstLine(child.stderr)
  if (errorLine !== '') report.sendErrorsByAddress.set(address, errorLine)
  // Exit code 1 means that there was no reply, but BusyBox also uses that code for every other failure. Check the
  // packet statistics to tell the two cases apart.
  const isTotalLoss = code === 1 && /\b100% packet loss\b/.test(child.stdout)
  if (isTotalLoss || (errorLine !== '' && isUnreachableError(errorLine))) report.unansweredAddresses.add(address)
}

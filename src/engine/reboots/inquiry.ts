import { classifyReboot } from '../../core/reboots/classify.ts'
import { elapsedMs } from '../../core/time.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import { collectRebootCases, type DetectedBoot } from './evidence.ts'
import type { RebootWatchParts } from './parts.ts'
import { type BootLogs, readBootLogs } from './read-boots.ts'

/**
 * The delay before retrying to read the journal. A node that has just booted may accept API requests before it can
 * serve them all.
 */
const RETRY_MS = 15_000
const DEFAULT_DOWNTIME_S = 900

export type RebootInvestigation = {
  /**
   * Returns the data about the newly detected boot. It is called before each attempt to read the journal, because more
   * data may be available by then.
   */
  readonly begun: () => DetectedBoot
  /** The cluster client for reading the journal, or undefined if reading journals is not allowed. */
  readonly watch: ClusterWatch | undefined
  /** The offset of the node's clock from the watchdog's clock. */
  readonly skewS: number
  /** How long to keep retrying if the journal cannot be read. */
  readonly patienceMs: number
}

/**
 * Determines the cause of each reboot, oldest first. If the node's journal cannot be read, only the other evidence is
 * used. Returns undefined if `signal` aborts.
 */
export async function investigateReboots(
  parts: RebootWatchParts,
  inquiry: RebootInvestigation,
  signal: AbortSignal,
): Promise<readonly RebootRecord[] | undefined> {
  const boots =
    inquiry.watch === undefined ? undefined : await readBootLogsWithRetry(parts, inquiry, inquiry.watch, signal)
  if (signal.aborted) return undefined
  const begun = inquiry.begun()
  const { cluster, node } = begun
  return collectRebootCases(parts, begun, boots).map(({ evidence, ...about }) => {
    return { cluster, node, ...about, verdict: classifyReboot(evidence) }
  })
}

async function readBootLogsWithRetry(
  { clock, log }: RebootWatchParts,
  { begun, skewS, patienceMs }: RebootInvestigation,
  watch: ClusterWatch,
  signal: AbortSignal,
): Promise<BootLogs | undefined> {
  const since = clock.now()
  for (;;) {
    const { node, bootedMs, bootId, before } = begun()
    const query = {
      bootedS: Math.floor(bootedMs / 1000 + skewS),
      gapS: downtimeS(bootedMs, before),
      bootId,
      cursor: before?.cursor,
    }
    const outcome = await readBootLogs(watch, node, query, signal)
    if (signal.aborted) return undefined
    if (outcome.ok) return outcome.value
    const isFinal = outcome.code === 'forbidden' || outcome.code === 'not-supported'
    if (isFinal || elapsedMs(since, clock.now()) >= patienceMs) {
      log?.('warn', `Cannot read the journal of ${node} to find out why it rebooted: ${outcome.sentence}`)
      return undefined
    }
    await clock.sleep(RETRY_MS, signal)
    if (signal.aborted) return undefined
  }
}

function downtimeS(bootedMs: number, before: NodeObservation | undefined): number {
  return before === undefined ? DEFAULT_DOWNTIME_S : Math.max(0, Math.ceil((bootedMs - before.seenMs) / 1000))
}

import { classifyReboot } from '../../core/reboots/classify.ts'
import { elapsedMs } from '../../core/time.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeObservation, RebootRecord } from '../../ports/journal-tails.ts'
import type { RebootWatchDeps } from './deps.ts'
import { collectRebootEvidence, type DetectedBoot } from './evidence.ts'
import { type BootLogs, readBootLogs } from './read-boots.ts'

/**
 * The delay between attempts to read the journal. Retries are needed because the API may be only partly available right
 * after a node boots.
 */
const RETRY_MS = 15_000
const DEFAULT_DOWNTIME_S = 900

export type RebootInvestigation = {
  /**
   * Returns the data about the newly detected boot. It is called before each attempt to read the journal, because more
   * data may be available by then.
   */
  readonly getDetectedBoot: () => DetectedBoot
  /** The cluster client for reading the journal, or undefined if reading journals is not allowed. */
  readonly watch: ClusterWatch | undefined
  /** The offset of the node's clock from the watchdog's clock. */
  readonly clockSkewSeconds: number
  /** How long to keep retrying if the journal cannot be read. */
  readonly retryTimeoutMs: number
}

/**
 * Determines the cause of each reboot, oldest first. If the node's journal cannot be read, only the other evidence is
 * used. Returns undefined if `signal` aborts.
 */
export async function investigateReboots(
  deps: RebootWatchDeps,
  investigation: RebootInvestigation,
  signal: AbortSignal,
): Promise<readonly RebootRecord[] | undefined> {
  const boots =
    investigation.watch === undefined
      ? undefined
      : await readBootLogsWithRetry(deps, investigation, investigation.watch, signal)
  if (signal.aborted) return undefined
  const detectedBoot = investigation.getDetectedBoot()
  const { cluster, node } = detectedBoot
  return collectRebootEvidence(deps, detectedBoot, boots).map(({ evidence, ...details }) => {
    return { cluster, node, ...details, verdict: classifyReboot(evidence) }
  })
}

async function readBootLogsWithRetry(
  { clock, log }: RebootWatchDeps,
  { getDetectedBoot, clockSkewSeconds, retryTimeoutMs }: RebootInvestigation,
  watch: ClusterWatch,
  signal: AbortSignal,
): Promise<BootLogs | undefined> {
  const startedAt = clock.now()
  for (;;) {
    const { node, bootedMs, bootId, previousObservation } = getDetectedBoot()
    const query = {
      bootedAtS: Math.floor(bootedMs / 1000 + clockSkewSeconds),
      gapS: estimateDowntimeS(bootedMs, previousObservation),
      bootId,
      cursor: previousObservation?.cursor,
    }
    const outcome = await readBootLogs(watch, node, query, signal)
    if (signal.aborted) return undefined
    if (outcome.ok) return outcome.value
    const isFinal = outcome.code === 'forbidden' || outcome.code === 'not-supported'
    if (isFinal || elapsedMs(startedAt, clock.now()) >= retryTimeoutMs) {
      log?.('warn', `Cannot read the journal of ${node} to find out why it rebooted: ${outcome.sentence}`)
      return undefined
    }
    await clock.sleep(RETRY_MS, signal)
    if (signal.aborted) return undefined
  }
}

function estimateDowntimeS(bootedMs: number, before: NodeObservation | undefined): number {
  return before === undefined ? DEFAULT_DOWNTIME_S : Math.max(0, Math.ceil((bootedMs - before.seenMs) / 1000))
}

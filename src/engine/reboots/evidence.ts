import { extractEventEvidence, getRebootHistoryWindow, type RebootWindow } from '../../core/reboots/event-evidence.ts'
import { firstJournalLine, lastJournalLine, msBetweenLines, parseJournalLine } from '../../core/reboots/journal-line.ts'
import type { BootRecord, ExternalEvidence, RebootEvidence } from '../../core/reboots/types.ts'
import { HOUR_MS } from '../../core/time.ts'
import type { JournalTailStore, NodeKey, NodeObservation } from '../../ports/journal-tails.ts'
import type { RebootWatchDeps } from './deps.ts'
import type { BootLogs } from './read-boots.ts'

/** A newly detected boot, with the available data about the previous one. */
export type DetectedBoot = NodeKey & {
  readonly host?: string
  readonly bootId?: string
  readonly bootedMs: number
  /** How far the node's clock is ahead of the watchdog's. */
  readonly clockSkewMs?: number
  readonly kernel?: string
  /** The last observation from the previous boot. Undefined if the node was never observed before. */
  readonly previousObservation?: NodeObservation
  /** The other nodes of the cluster. */
  readonly peers: readonly string[]
  /** The latest boots of those that have reported their uptime, except for planned reboots. */
  readonly peerBootsMs: readonly number[]
}

/** The evidence for one reboot, ready to be classified. */
export type RebootEvidenceBundle = {
  readonly evidence: RebootEvidence
  /** The time at which the node booted again. */
  readonly atMs: number
  readonly lastLifeMs?: number
  readonly bootId?: string
}

/** The longest expected gap between the last journal line of an idle node and its reboot. */
const MAX_JOURNAL_IDLE_MS = 2 * HOUR_MS
const LAST_SEEN_TOLERANCE_MS = 30_000
const MAX_USUAL_SKEW_MS = 60_000
const DEFAULT_DOWNTIME_MS = 900_000
const NETCONSOLE_LOOKBACK_MS = 60_000
const NETCONSOLE_LOOKAHEAD_MS = 2_000

/**
 * Collects the evidence for each reboot since the node was last seen, oldest first.
 *
 * Journal timestamps use the node's clock and must be converted to the watchdog's clock. The reference point is the
 * first line of the current boot, whose time is calculated from the node's uptime.
 */
export function collectRebootEvidence(
  deps: RebootWatchDeps,
  detectedBoot: DetectedBoot,
  boots: BootLogs | undefined,
): readonly RebootEvidenceBundle[] {
  const { previousObservation, bootedMs } = detectedBoot
  const origin = firstJournalLine(boots?.currentBoot ?? [])
  const toWallMs = (lines: readonly string[], find: typeof lastJournalLine): number | undefined => {
    const line = find(lines)
    return line === undefined || origin === undefined ? undefined : bootedMs - msBetweenLines(line, origin)
  }
  const earlierBoots = boots?.previousBootLogs ?? []
  const reboots = earlierBoots.map((lines, index) => {
    const next = earlierBoots[index + 1]
    const endMs = toWallMs(lines, lastJournalLine)
    return {
      lines,
      endMs,
      atMs: next === undefined ? bootedMs : (toWallMs(next, firstJournalLine) ?? bootedMs),
      nextBootLines: next ?? boots?.currentBoot ?? [],
    }
  })
  const sinceMs = previousObservation === undefined ? undefined : previousObservation.seenMs - LAST_SEEN_TOLERANCE_MS
  const newReboots = reboots.filter(({ atMs }, index) => {
    return index === reboots.length - 1 || (sinceMs !== undefined && atMs > sinceMs)
  })
  if (newReboots.length === 0) {
    return [
      buildEvidenceBundle(
        deps,
        detectedBoot,
        { lines: [], atMs: bootedMs, nextBootLines: boots?.currentBoot ?? [] },
        { isFirst: true, isLast: true },
      ),
    ]
  }
  return newReboots.map((reboot, index) => {
    return buildEvidenceBundle(deps, detectedBoot, reboot, {
      isFirst: index === 0,
      isLast: index === newReboots.length - 1,
    })
  })
}

type Reboot = {
  readonly lines: readonly string[]
  readonly endMs?: number
  readonly atMs: number
  readonly nextBootLines: readonly string[]
}

/**
 * Builds the evidence for one reboot. A node may have rebooted several times since it was last seen: `isFirst` is true
 * for the earliest of those reboots, and `isLast` is true for the most recent one.
 */
function buildEvidenceBundle(
  deps: RebootWatchDeps,
  detectedBoot: DetectedBoot,
  { lines, endMs, atMs, nextBootLines }: Reboot,
  { isFirst, isLast }: { readonly isFirst: boolean; readonly isLast: boolean },
): RebootEvidenceBundle {
  const { node, previousObservation, kernel, bootId, clockSkewMs = 0 } = detectedBoot
  const seenMs = isFirst ? previousObservation?.seenMs : undefined
  // If these journal lines end long before the node was last seen, they belong to an older boot. In that case, the
  // journal has no record of the boot that the watchdog last observed.
  const isOlderBoot = endMs !== undefined && seenMs !== undefined && endMs < seenMs - MAX_JOURNAL_IDLE_MS
  const previous: BootRecord | undefined = isOlderBoot || lines.length === 0 ? undefined : { lines, endMissing: false }
  const findLastLifeMs = (lastSeenMs: number | undefined) => {
    const aliveTimes = [lastSeenMs, isOlderBoot ? undefined : endMs].filter((ms) => ms !== undefined)
    return aliveTimes.length === 0 ? undefined : Math.min(atMs, Math.max(...aliveTimes))
  }
  // A watchdog without a clock battery boots with an old time, by which it has seen the node only a moment ago. The
  // window for evidence is not moved, because the stored events have the right time.
  const behindMs = clockSkewMs > MAX_USUAL_SKEW_MS ? clockSkewMs : 0
  const lastLifeMs = findLastLifeMs(seenMs === undefined ? undefined : seenMs - behindMs)
  const window = { fromMs: findLastLifeMs(seenMs) ?? atMs - DEFAULT_DOWNTIME_MS, untilMs: atMs }
  const copiedLines =
    isFirst && previousObservation?.bootId !== undefined
      ? deps.journalTails.tail(detectedBoot, previousObservation.bootId)
      : []
  const kernels = parseKernelReleases(isFirst && isLast ? previousObservation?.kernel : undefined, kernel)
  return {
    atMs,
    lastLifeMs,
    ...(isLast && bootId !== undefined ? { bootId } : {}),
    evidence: {
      node,
      previous,
      ...(nextBootLines.length === 0 ? {} : { currentBoot: { lines: nextBootLines, endMissing: true } }),
      ...(copiedLines.length === 0 ? {} : { copy: { lines: copiedLines, endMissing: true } }),
      external: {
        ...collectExternalEvidence(deps, detectedBoot, window),
        ...(isFirst && previousObservation?.haActive !== undefined ? { haActive: previousObservation.haActive } : {}),
        kernels,
      },
    },
  }
}

function collectExternalEvidence(
  deps: RebootWatchDeps,
  detectedBoot: DetectedBoot,
  window: RebootWindow,
): ExternalEvidence {
  const { journalTails, listEvents, clock, getExternalEvidence } = deps
  const { host } = detectedBoot
  const peers = findPeerHaLogLines(journalTails, detectedBoot, window, clock.now().wallMs)
  const peerEvidence = peers.length === 0 ? {} : { peerLines: peers }
  if (host === undefined) return peerEvidence
  const netconsoleLines = journalTails
    .kernelLines(host, window.fromMs - NETCONSOLE_LOOKBACK_MS)
    ?.filter(({ atMs }) => atMs <= window.untilMs + NETCONSOLE_LOOKAHEAD_MS)
  return {
    ...getExternalEvidence?.(host, window, detectedBoot.peerBootsMs),
    ...extractEventEvidence(host, window, listEvents(getRebootHistoryWindow(window))),
    ...peerEvidence,
    ...(netconsoleLines === undefined ? {} : { netconsole: netconsoleLines.map(({ text }) => text) }),
  }
}

/** Matches the release in a kernel string from the API, such as `Linux 6.14.8-2-pve #1 SMP ...`. */
const KERNEL_RELEASE_PATTERN = /\d+\.\d+\.\S+/

function parseKernelReleases(before: string | undefined, after: string | undefined): ExternalEvidence['kernels'] {
  const oldRelease = KERNEL_RELEASE_PATTERN.exec(before ?? '')?.[0]
  const newRelease = KERNEL_RELEASE_PATTERN.exec(after ?? '')?.[0]
  return oldRelease === undefined || newRelease === undefined ? undefined : { before: oldRelease, after: newRelease }
}

/**
 * How far past the time of a reboot to search the other nodes' journals. The HA manager does not react until a minute
 * or two after a node disappears.
 */
const PEER_LOG_WINDOW_MS = 600_000
/**
 * Allows for errors in the timestamps of another node's journal. The conversion to the watchdog's clock assumes that
 * the newest line was just logged, but on an idle node it may be older.
 */
const PEER_LOG_TOLERANCE_MS = 600_000
const MAX_PEER_LINES = 20

/**
 * Searches the local copies of the other nodes' journals for HA manager messages about `node`. Returns the lines from
 * around the given time window.
 */
function findPeerHaLogLines(
  tails: JournalTailStore,
  { cluster, node, peers }: NodeKey & { readonly peers: readonly string[] },
  { fromMs, untilMs }: RebootWindow,
  nowMs: number,
): readonly string[] {
  return peers
    .flatMap((peer) => {
      const observation = tails.getObservation({ cluster, node: peer })
      if (observation?.bootId === undefined) return []
      const lines = tails.tail({ cluster, node: peer }, observation.bootId)
      const newest = lastJournalLine(lines)
      if (newest === undefined) return []
      return lines.filter((text) => {
        if (!text.includes(`'${node}'`)) return false
        const line = parseJournalLine(text)
        if (line?.identifier !== 'pve-ha-crm') return false
        const atMs = nowMs - msBetweenLines(line, newest)
        return atMs >= fromMs - PEER_LOG_TOLERANCE_MS && atMs <= untilMs + PEER_LOG_WINDOW_MS + PEER_LOG_TOLERANCE_MS
      })
    })
    .slice(-MAX_PEER_LINES)
}

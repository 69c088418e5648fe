import { type BootLogTail, toEvidenceLines } from './boot-log-tail.ts'
import { parseJournalLine } from './journal-line.ts'
import { findLastMatch, findLogMatches, type LogMatch } from './log-matches.ts'
import { KERNEL } from './patterns.ts'
import type { Confidence, EvidenceLine, RebootDiagnosis, RebootEvidence } from './types.ts'

/**
 * How far back from the end of the log to search for the cause of a reset. The watchdog device resets the node ten
 * seconds after a watchdog-mux client expires, so much older lines are unrelated to the reset.
 */
const FENCE_EVIDENCE_WINDOW_MS = 90_000
/**
 * watchdog-mux logs a warning ten seconds before a client times out. If the last log line is more than this long after
 * the warning, the client is assumed to have recovered.
 */
const EXPIRY_WARNING_WINDOW_MS = 15_000
/**
 * How far back from the end of the log to search for a loss of quorum. An active watchdog resets the node within about
 * 86 s of losing quorum. The last 30 s of the log may not have reached the disk.
 */
const QUORUM_LOSS_WINDOW_MS = 120_000
const STALL_EVIDENCE_WINDOW_MS = 300_000
/** A message such as `Journal stopped` indicates a shutdown only if it is among the last `MAX_TRAILING_LINES` lines. */
const MAX_TRAILING_LINES = 3

/** The rules that diagnose a reboot from the previous boot's log, ordered from the most to the least conclusive. */
export const JOURNAL_RULES: readonly ((tail: BootLogTail, evidence: RebootEvidence) => RebootDiagnosis | undefined)[] =
  [detectCleanStop, detectPanicOrSysrq, detectSelfFence, inferUnloggedSelfFence, detectStall]

/**
 * Returns the confidence of a diagnosis that is based on indirect evidence: `probable`, or `possible` if the end of the
 * log is missing.
 */
function getIndirectEvidenceConfidence({ endMissing }: BootLogTail): Confidence {
  return endMissing ? 'possible' : 'probable'
}

/**
 * Detects a clean reboot or shutdown from the last log lines. The kernel message `watchdog did not stop` is ignored
 * here. A clean shutdown logs it too, when systemd takes over the watchdog device.
 */
function detectCleanStop(tail: BootLogTail, { currentBoot, external }: RebootEvidence): RebootDiagnosis | undefined {
  const journalStop = matchIfAtEndOfLog(tail, findLastMatch(tail.evidence, 'journal-stopped'))
  const target = findLastMatch(tail.evidence, 'rebooting', 'powering-off')
  const isTargetRecent = target !== undefined && (tail.getTimeToLogEndMs(target) ?? Infinity) < FENCE_EVIDENCE_WINDOW_MS
  // During a shutdown, rsyslog stops long before systemd finishes. A syslog file therefore ends with the reboot request
  // and rsyslog's exit message.
  const syslogStop = matchIfAtEndOfLog(tail, findLastMatch(tail.evidence, 'syslog-stopped'))
  const isOrderlyStop = isTargetRecent && (target.line.identifier === 'systemd' || syslogStop !== undefined)
  if (journalStop === undefined && !isOrderlyStop) return undefined
  const lines = toEvidenceLines(tail, target, journalStop ?? syslogStop)
  const confidence = journalStop === undefined ? 'probable' : 'certain'
  if (target?.kind === 'powering-off') return { cause: 'clean-shutdown', confidence, lines }
  const kernelBanner =
    currentBoot === undefined ? undefined : findLastMatch(findLogMatches(currentBoot.lines), 'kernel-version')
  const before = external.kernels?.before ?? parseKernelVersion(findLastMatch(tail.evidence, 'kernel-version'))
  const after = external.kernels?.after ?? parseKernelVersion(kernelBanner)
  if (before === undefined || after === undefined || before === after)
    return { cause: 'clean-reboot', confidence, lines }
  const kernelChangeLine: EvidenceLine =
    kernelBanner === undefined
      ? { source: 'watchdog', text: `The kernel changed from ${before} to ${after}.` }
      : { source: 'current', text: kernelBanner.line.text }
  return { cause: 'update', confidence, lines: [...lines, kernelChangeLine] }
}

/**
 * Returns `match` if it is among the last lines of the log. A stop message earlier in the log does not indicate a
 * shutdown, because journald logs the same message when it restarts.
 */
function matchIfAtEndOfLog({ lines }: BootLogTail, match: LogMatch | undefined): LogMatch | undefined {
  return match !== undefined && lines.length - match.index <= MAX_TRAILING_LINES ? match : undefined
}

const parseKernelVersion = (match: LogMatch | undefined) => match?.line.message.split(' ')[2]

function detectPanicOrSysrq(tail: BootLogTail): RebootDiagnosis | undefined {
  // The kernel logs nothing after a panic or a SysRq reset, so ignore such messages if the log continues after them.
  const recentMatches = tail.evidence.filter((match) => (tail.getTimeToLogEndMs(match) ?? 0) < FENCE_EVIDENCE_WINDOW_MS)
  const panic = findLastMatch(recentMatches, 'panic')
  if (panic !== undefined) return { cause: 'panic', confidence: 'certain', lines: toEvidenceLines(tail, panic) }
  const reset = findLastMatch(recentMatches, 'sysrq-reset')
  return reset && { cause: 'hard-reset', confidence: 'certain', lines: toEvidenceLines(tail, reset) }
}

/** Detects from the last watchdog-mux messages that the node fenced itself, meaning that its HA watchdog reset it. */
function detectSelfFence(tail: BootLogTail): RebootDiagnosis | undefined {
  const { evidence } = tail
  // Ignore the messages from before the last restart of watchdog-mux.
  const muxStartIndex = findLastMatch(evidence, 'mux-started')?.index ?? -1
  const recentMatches = evidence.filter(
    (match) => match.index > muxStartIndex && (tail.getTimeToLogEndMs(match) ?? Infinity) < FENCE_EVIDENCE_WINDOW_MS,
  )
  const quorumLoss = findUnrecoveredQuorumLoss(tail)
  const cause = quorumLoss === undefined ? 'ha-client-expired' : 'quorum-loss-fence'
  const expiryWarning = findLastMatch(recentMatches, 'mux-warned')
  const expiry = findLastMatch(recentMatches, 'mux-expired')
  if (expiry !== undefined) {
    const lines = toEvidenceLines(tail, quorumLoss, findLastMatch(evidence, 'lock-lost'), expiryWarning, expiry)
    return { cause, confidence: 'certain', lines }
  }
  const clientDeath = findLastMatch(recentMatches, 'mux-client-died')
  if (clientDeath !== undefined)
    return { cause: 'ha-client-died', confidence: 'certain', lines: toEvidenceLines(tail, clientDeath) }
  const muxExit = detectWatchdogMuxExit(tail, recentMatches)
  if (muxExit !== undefined) return muxExit
  if (expiryWarning === undefined || (tail.getTimeToLogEndMs(expiryWarning) ?? Infinity) > EXPIRY_WARNING_WINDOW_MS)
    return undefined
  return {
    cause,
    confidence: getIndirectEvidenceConfidence(tail),
    lines: toEvidenceLines(tail, quorumLoss, expiryWarning),
  }
}

/**
 * Detects a reset that was triggered by the watchdog device. The log shows either that watchdog-mux exited without
 * closing the device, or that the softdog driver fired.
 */
function detectWatchdogMuxExit(tail: BootLogTail, recentMatches: readonly LogMatch[]): RebootDiagnosis | undefined {
  const exit = findLastMatch(recentMatches, 'mux-exit-active')
  if (exit !== undefined) {
    const terminateRequest = findLastMatch(recentMatches, 'mux-terminate')
    const confidence = terminateRequest === undefined ? 'probable' : 'certain'
    return { cause: 'watchdog-daemon-stopped', confidence, lines: toEvidenceLines(tail, terminateRequest, exit) }
  }
  const deviceLeftOpen = findLastMatch(recentMatches, 'device-not-stopped')
  const muxKill = findLastMatch(recentMatches, 'mux-killed')
  if (muxKill !== undefined) {
    return {
      cause: 'watchdog-daemon-crashed',
      confidence: 'certain',
      lines: toEvidenceLines(tail, deviceLeftOpen, muxKill),
    }
  }
  const softdogReset = findLastMatch(recentMatches, 'softdog-fired')
  if (softdogReset !== undefined)
    return { cause: 'watchdog-reset', confidence: 'certain', lines: toEvidenceLines(tail, softdogReset) }
  if (deviceLeftOpen === undefined || hasOnlyKernelLines(tail)) return undefined
  return {
    cause: 'watchdog-reset',
    confidence: getIndirectEvidenceConfidence(tail),
    lines: toEvidenceLines(tail, deviceLeftOpen),
  }
}

/**
 * Reports whether a log has only kernel lines, as kern.log does. In such a log, the message `watchdog did not stop`
 * could also come from a clean shutdown.
 */
function hasOnlyKernelLines({ lines }: BootLogTail): boolean {
  return lines.every((text) => (parseJournalLine(text)?.identifier ?? KERNEL) === KERNEL)
}

export function findUnrecoveredQuorumLoss({ evidence }: BootLogTail): LogMatch | undefined {
  const quorumLoss = findLastMatch(evidence, 'quorum-lost')
  const quorumRegained = findLastMatch(evidence, 'quorum-back')
  return quorumLoss !== undefined && (quorumRegained === undefined || quorumRegained.index < quorumLoss.index)
    ? quorumLoss
    : undefined
}

/**
 * Infers a self-fence if the node lost quorum shortly before the reset while HA was active. The log may not show the
 * fence itself, because older versions of watchdog-mux do not flush their expiry message to disk.
 */
function inferUnloggedSelfFence(tail: BootLogTail, { external }: RebootEvidence): RebootDiagnosis | undefined {
  const quorumLoss = findUnrecoveredQuorumLoss(tail)
  if (quorumLoss === undefined || (tail.getTimeToLogEndMs(quorumLoss) ?? Infinity) > QUORUM_LOSS_WINDOW_MS)
    return undefined
  if (!wasWatchdogOpen(tail) && external.haActive !== true) return undefined
  const lines = toEvidenceLines(
    tail,
    findLastMatch(tail.evidence, 'ha-active'),
    quorumLoss,
    findLastMatch(tail.evidence, 'lock-lost'),
  )
  return { cause: 'quorum-loss-fence', confidence: getIndirectEvidenceConfidence(tail), lines }
}

/**
 * Reports whether the log shows that the HA local resource manager (LRM) left its watchdog open. The cluster resource
 * manager (CRM) is ignored, because its watchdog does not fire on quorum loss.
 */
export function wasWatchdogOpen({ evidence }: BootLogTail): boolean {
  const lrmMatches = evidence.filter(({ line }) => line.identifier === 'pve-ha-lrm')
  const lastOpen = findLastMatch(lrmMatches, 'ha-active')
  const lastClose = findLastMatch(lrmMatches, 'ha-closed')
  return lastOpen !== undefined && (lastClose === undefined || lastClose.index < lastOpen.index)
}

function detectStall(tail: BootLogTail): RebootDiagnosis | undefined {
  const stalls = tail.evidence.filter((match) => {
    return match.kind === 'stall' && (tail.getTimeToLogEndMs(match) ?? Infinity) < STALL_EVIDENCE_WINDOW_MS
  })
  if (stalls.length === 0) return undefined
  return {
    cause: 'host-stall',
    confidence: getIndirectEvidenceConfidence(tail),
    lines: toEvidenceLines(tail, ...stalls.slice(-3)),
  }
}

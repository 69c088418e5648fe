import { type Clue, cluesIn, lastClue } from './clues.ts'
import { parseLine } from './journal-line.ts'
import { type BootLogTail, evidenceLinesOf } from './one-record.ts'
import { KERNEL } from './patterns.ts'
import type { Confidence, EvidenceLine, RebootDiagnosis, RebootEvidence } from './types.ts'

/**
 * Log lines older than this cannot explain a reset, because the watchdog device fires ten seconds after a watchdog-mux
 * client expires.
 */
const FENCE_EVIDENCE_WINDOW_MS = 90_000
/**
 * watchdog-mux warns ten seconds before a client expires. If the log continues for longer than this, the client
 * recovered.
 */
const EXPIRY_WARNING_WINDOW_MS = 15_000
/** An active watchdog resets the node at most about 86 s after it loses quorum, and the last 30 s may not be synced. */
const QUORUM_LOSS_WINDOW_MS = 120_000
const STALL_EVIDENCE_WINDOW_MS = 300_000
/** The number of late log lines that may still follow the message `Journal stopped`. */
const MAX_TRAILING_LINES = 3

/** The rules that examine the boot's own log, ordered from conclusive evidence to mere warning signs. */
export const JOURNAL_RULES: readonly ((end: BootLogTail, evidence: RebootEvidence) => RebootDiagnosis | undefined)[] = [
  detectCleanStop,
  detectPanicOrSysrq,
  detectSelfFence,
  inferUnloggedSelfFence,
  detectStall,
]

/** Returns the confidence of circumstantial evidence, which is lower if the end of the log is missing. */
function indirectEvidenceConfidence({ endMissing }: BootLogTail): Confidence {
  return endMissing ? 'possible' : 'probable'
}

/**
 * Detects a clean stop from the last log lines. The kernel logs `watchdog did not stop` in that case too, because
 * systemd takes over the watchdog device.
 */
function detectCleanStop(end: BootLogTail, { current, also }: RebootEvidence): RebootDiagnosis | undefined {
  const stopped = clueIfAtEndOfLog(end, lastClue(end.clues, 'journal-stopped'))
  const target = lastClue(end.clues, 'rebooting', 'powering-off')
  const stands = target !== undefined && (end.beforeEndMs(target) ?? Infinity) < FENCE_EVIDENCE_WINDOW_MS
  // During a shutdown, rsyslog stops long before systemd finishes. A syslog file therefore ends with the reboot request
  // and rsyslog's exit message.
  const syslog = clueIfAtEndOfLog(end, lastClue(end.clues, 'syslog-stopped'))
  const isInOrder = stands && (target.line.identifier === 'systemd' || syslog !== undefined)
  if (stopped === undefined && !isInOrder) return undefined
  const lines = evidenceLinesOf(end, target, stopped ?? syslog)
  const confidence = stopped === undefined ? 'probable' : 'certain'
  if (target?.kind === 'powering-off') return { cause: 'clean-shutdown', confidence, lines }
  const booted = current === undefined ? undefined : lastClue(cluesIn(current.lines), 'kernel-version')
  const before = also.kernels?.before ?? kernelVersionOf(lastClue(end.clues, 'kernel-version'))
  const after = also.kernels?.after ?? kernelVersionOf(booted)
  if (before === undefined || after === undefined || before === after)
    return { cause: 'clean-reboot', confidence, lines }
  const shown: EvidenceLine =
    booted === undefined
      ? { source: 'watchdog', text: `The kernel changed from ${before} to ${after}.` }
      : { source: 'current', text: booted.line.text }
  return { cause: 'update', confidence, lines: [...lines, shown] }
}

/**
 * Returns the log line only if it is among the last ones, because journald logs the same message when it is merely
 * restarted.
 */
function clueIfAtEndOfLog({ lines }: BootLogTail, clue: Clue | undefined): Clue | undefined {
  return clue !== undefined && lines.length - clue.index <= MAX_TRAILING_LINES ? clue : undefined
}

const kernelVersionOf = (clue: Clue | undefined) => clue?.line.message.split(' ')[2]

function detectPanicOrSysrq(end: BootLogTail): RebootDiagnosis | undefined {
  // The kernel logs nothing after a panic or a SysRq reset, so ignore such messages if the log continues after them.
  const words = end.clues.filter((clue) => (end.beforeEndMs(clue) ?? 0) < FENCE_EVIDENCE_WINDOW_MS)
  const panic = lastClue(words, 'panic')
  if (panic !== undefined) return { cause: 'panic', confidence: 'certain', lines: evidenceLinesOf(end, panic) }
  const reset = lastClue(words, 'sysrq-reset')
  return reset && { cause: 'hard-reset', confidence: 'certain', lines: evidenceLinesOf(end, reset) }
}

/** Detects a self-fence from the last messages of watchdog-mux. */
function detectSelfFence(end: BootLogTail): RebootDiagnosis | undefined {
  const { clues } = end
  // Ignore the messages from before the last restart of watchdog-mux.
  const since = lastClue(clues, 'mux-started')?.index ?? -1
  const recent = clues.filter(
    (clue) => clue.index > since && (end.beforeEndMs(clue) ?? Infinity) < FENCE_EVIDENCE_WINDOW_MS,
  )
  const quorum = findUnrecoveredQuorumLoss(end)
  const cause = quorum === undefined ? 'ha-client-expired' : 'quorum-loss-fence'
  const warned = lastClue(recent, 'mux-warned')
  const expired = lastClue(recent, 'mux-expired')
  if (expired !== undefined) {
    const lines = evidenceLinesOf(end, quorum, lastClue(clues, 'lock-lost'), warned, expired)
    return { cause, confidence: 'certain', lines }
  }
  const died = lastClue(recent, 'mux-client-died')
  if (died !== undefined) return { cause: 'ha-client-died', confidence: 'certain', lines: evidenceLinesOf(end, died) }
  const ended = detectWatchdogMuxExit(end, recent)
  if (ended !== undefined) return ended
  if (warned === undefined || (end.beforeEndMs(warned) ?? Infinity) > EXPIRY_WARNING_WINDOW_MS) return undefined
  return { cause, confidence: indirectEvidenceConfidence(end), lines: evidenceLinesOf(end, quorum, warned) }
}

/** Detects that watchdog-mux exited without closing the watchdog device, or that the device reset the node. */
function detectWatchdogMuxExit(end: BootLogTail, recent: readonly Clue[]): RebootDiagnosis | undefined {
  const exit = lastClue(recent, 'mux-exit-active')
  if (exit !== undefined) {
    const asked = lastClue(recent, 'mux-terminate')
    const confidence = asked === undefined ? 'probable' : 'certain'
    return { cause: 'watchdog-daemon-stopped', confidence, lines: evidenceLinesOf(end, asked, exit) }
  }
  const open = lastClue(recent, 'device-not-stopped')
  const killed = lastClue(recent, 'mux-killed')
  if (killed !== undefined) {
    return { cause: 'watchdog-daemon-crashed', confidence: 'certain', lines: evidenceLinesOf(end, open, killed) }
  }
  const fired = lastClue(recent, 'softdog-fired')
  if (fired !== undefined) return { cause: 'watchdog-reset', confidence: 'certain', lines: evidenceLinesOf(end, fired) }
  if (open === undefined || hasOnlyKernelLines(end)) return undefined
  return { cause: 'watchdog-reset', confidence: indirectEvidenceConfidence(end), lines: evidenceLinesOf(end, open) }
}

/**
 * Reports whether a log has only kernel lines, as kern.log does. In such a log, the message `watchdog did not stop`
 * could also come from a clean shutdown.
 */
function hasOnlyKernelLines({ lines }: BootLogTail): boolean {
  return lines.every((text) => (parseLine(text)?.identifier ?? KERNEL) === KERNEL)
}

export function findUnrecoveredQuorumLoss({ clues }: BootLogTail): Clue | undefined {
  const lost = lastClue(clues, 'quorum-lost')
  const back = lastClue(clues, 'quorum-back')
  return lost !== undefined && (back === undefined || back.index < lost.index) ? lost : undefined
}

/**
 * Infers that the node's watchdog reset it if the node had recently lost quorum while HA was active. This is needed
 * because older versions of watchdog-mux do not flush their expiry message to disk.
 */
function inferUnloggedSelfFence(end: BootLogTail, { also }: RebootEvidence): RebootDiagnosis | undefined {
  const quorum = findUnrecoveredQuorumLoss(end)
  if (quorum === undefined || (end.beforeEndMs(quorum) ?? Infinity) > QUORUM_LOSS_WINDOW_MS) return undefined
  if (!watchdogWasOpen(end) && also.haActive !== true) return undefined
  const lines = evidenceLinesOf(end, lastClue(end.clues, 'ha-active'), quorum, lastClue(end.clues, 'lock-lost'))
  return { cause: 'quorum-loss-fence', confidence: indirectEvidenceConfidence(end), lines }
}

/**
 * Reports whether the log shows that the LRM left its watchdog open. The CRM's watchdog does not fire on quorum loss.
 */
export function watchdogWasOpen({ clues }: BootLogTail): boolean {
  const ofLrm = clues.filter(({ line }) => line.identifier === 'pve-ha-lrm')
  const opened = lastClue(ofLrm, 'ha-active')
  const closed = lastClue(ofLrm, 'ha-closed')
  return opened !== undefined && (closed === undefined || closed.index < opened.index)
}

function detectStall(end: BootLogTail): RebootDiagnosis | undefined {
  const blocked = end.clues.filter((clue) => {
    return clue.kind === 'stall' && (end.beforeEndMs(clue) ?? Infinity) < STALL_EVIDENCE_WINDOW_MS
  })
  if (blocked.length === 0) return undefined
  return {
    cause: 'host-stall',
    confidence: indirectEvidenceConfidence(end),
    lines: evidenceLinesOf(end, ...blocked.slice(-3)),
  }
}

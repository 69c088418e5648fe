import { firstJournalLine, msBetweenLines } from './journal-line.ts'
import { findLastMatch, findLogMatches, findNetconsoleMatches, type LogMatch } from './log-matches.ts'
import type { LogMatchKind } from './patterns.ts'
import type { Confidence, EvidenceLine, RebootCause, RebootDiagnosis, RebootEvidence } from './types.ts'

const NETCONSOLE_CAUSES: readonly (readonly [LogMatchKind, RebootCause, Confidence])[] = [
  ['panic', 'panic', 'certain'],
  ['sysrq-reset', 'hard-reset', 'certain'],
  ['softdog-fired', 'watchdog-reset', 'certain'],
  // The confidence is `probable` rather than `certain`, because `reboot -f` logs the same message without stopping any
  // services.
  ['kernel-restarts', 'clean-reboot', 'probable'],
  ['kernel-powers-off', 'clean-shutdown', 'probable'],
  ['stall', 'host-stall', 'probable'],
  ['device-not-stopped', 'watchdog-reset', 'probable'],
]

/**
 * Determines the cause of a reboot from netconsole output. Netconsole sends kernel messages over UDP, so it captures
 * those that never reach the journal.
 */
export function diagnoseFromNetconsole({ external }: RebootEvidence): RebootDiagnosis | undefined {
  const matches = findNetconsoleMatches(external.netconsole ?? [])
  for (const [kind, cause, confidence] of NETCONSOLE_CAUSES) {
    const found = matches.findLast((match) => match.kind === kind)
    if (found !== undefined) return { cause, confidence, lines: [{ source: 'netconsole', text: found.text }] }
  }
  return undefined
}

/** Infers the cause of a reboot from the records of outlets, UPSes, management controllers and other hosts. */
export function diagnoseFromExternalEvidence({
  external,
  previous,
  copy,
}: RebootEvidence): RebootDiagnosis | undefined {
  if (previous === undefined && copy === undefined && external.netconsole === undefined) return undefined
  const buildDiagnosis = (cause: RebootCause, confidence: Confidence, text: string): RebootDiagnosis => {
    return { cause, confidence, lines: [{ source: 'watchdog', text }] }
  }
  if (external.outletOff !== undefined) return buildDiagnosis('power-loss', 'certain', external.outletOff)
  if (external.upsLost !== undefined) return buildDiagnosis('power-loss', 'certain', external.upsLost)
  if (external.controller !== undefined) return buildDiagnosis('hard-reset', 'certain', external.controller)
  return external.blackout === undefined ? undefined : buildDiagnosis('power-loss', 'probable', external.blackout)
}

/**
 * Evidence about the previous boot is logged early in the current boot, so only this initial period is searched. Later
 * messages refer to the current boot or to a mounted snapshot.
 */
const EARLY_BOOT_WINDOW_MS = 120_000

export function findEarlyBootMatches({ currentBoot }: RebootEvidence): readonly LogMatch[] {
  const lines = currentBoot?.lines ?? []
  const firstLine = firstJournalLine(lines)
  if (firstLine === undefined) return []
  return findLogMatches(lines).filter(({ line }) => {
    const ms = line.uptimeS === undefined ? msBetweenLines(firstLine, line) : line.uptimeS * 1000
    return ms <= EARLY_BOOT_WINDOW_MS
  })
}

/**
 * Determines the cause of a reboot from the kernel's last messages. The proxmox-watchdog-node package reads them from
 * pstore at the next boot.
 */
export function diagnoseFromPstore(evidence: RebootEvidence): RebootDiagnosis | undefined {
  const match = findLastMatch(findEarlyBootMatches(evidence), 'pstore-panic', 'pstore-softdog')
  if (match === undefined) return undefined
  const cause = match.kind === 'pstore-panic' ? 'panic' : 'watchdog-reset'
  return { cause, confidence: 'certain', lines: [{ source: 'current', text: match.line.text }] }
}

/**
 * Detects hardware errors that the kernel logs at the next boot. The processor (machine checks) and the firmware (BERT)
 * keep their error records across a reset.
 */
export function detectHardwareError(evidence: RebootEvidence): RebootDiagnosis | undefined {
  const matches = findEarlyBootMatches(evidence)
  const fatalError = findLastMatch(matches, 'hardware-failed')
  const loggedError = findLastMatch(matches, 'hardware-logged')
  const evidenceLines = [loggedError, fatalError].flatMap((match) => {
    return match === undefined ? [] : [{ source: 'current' as const, text: match.line.text }]
  })
  if (fatalError !== undefined) return { cause: 'hardware-error', confidence: 'probable', lines: evidenceLines }
  // Corrected errors do not cause a reset.
  if (loggedError === undefined || findLastMatch(matches, 'hardware-harmless') !== undefined) return undefined
  return { cause: 'hardware-error', confidence: 'possible', lines: evidenceLines }
}

const FENCE_ACKNOWLEDGED_PATTERN = /fencing: acknowledged - got agent lock for node '/

/**
 * Returns the log line in which another node acquired this node's HA lock. The line shows that HA was active on this
 * node, but not why the node went down.
 */
export function findPeerFenceLine({ external }: RebootEvidence): EvidenceLine | undefined {
  const text = external.peerLines?.find((line) => FENCE_ACKNOWLEDGED_PATTERN.test(line))
  return text === undefined ? undefined : { source: 'peers', text }
}

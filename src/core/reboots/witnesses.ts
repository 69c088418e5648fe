import { type Clue, cluesIn, lastClue, netconsoleClues } from './clues.ts'
import { firstJournalLine, msBetweenLines } from './journal-line.ts'
import type { ClueKind } from './patterns.ts'
import type { Confidence, EvidenceLine, RebootCause, RebootDiagnosis, RebootEvidence } from './types.ts'

const NETCONSOLE_CAUSES: readonly (readonly [ClueKind, RebootCause, Confidence])[] = [
  ['panic', 'panic', 'certain'],
  ['sysrq-reset', 'hard-reset', 'certain'],
  ['softdog-fired', 'watchdog-reset', 'certain'],
  // A clean reboot is only probable here, because `reboot -f` logs the same message without stopping any services
  // first.
  ['kernel-restarts', 'clean-reboot', 'probable'],
  ['kernel-powers-off', 'clean-shutdown', 'probable'],
  ['stall', 'host-stall', 'probable'],
  ['device-not-stopped', 'watchdog-reset', 'probable'],
]

/**
 * Finds the cause in netconsole, which sends the kernel's last messages by UDP even if they never reach the journal.
 */
export function diagnoseFromNetconsole({ also }: RebootEvidence): RebootDiagnosis | undefined {
  const clues = netconsoleClues(also.netconsole ?? [])
  for (const [kind, cause, confidence] of NETCONSOLE_CAUSES) {
    const found = clues.findLast((clue) => clue.kind === kind)
    if (found !== undefined) return { cause, confidence, lines: [{ source: 'netconsole', text: found.text }] }
  }
  return undefined
}

/** Infers the cause of a reboot from the records of outlets, UPSes, management controllers and other hosts. */
export function diagnoseFromExternalEvidence({ also, previous, copy }: RebootEvidence): RebootDiagnosis | undefined {
  if (previous === undefined && copy === undefined && also.netconsole === undefined) return undefined
  const finding = (cause: RebootCause, confidence: Confidence, text: string): RebootDiagnosis => {
    return { cause, confidence, lines: [{ source: 'watchdog', text }] }
  }
  if (also.outletOff !== undefined) return finding('power-loss', 'certain', also.outletOff)
  if (also.upsLost !== undefined) return finding('power-loss', 'certain', also.upsLost)
  if (also.controller !== undefined) return finding('hard-reset', 'certain', also.controller)
  const together = also.diedTogether ?? []
  if (together.length === 0) return undefined
  return finding('power-loss', 'probable', `These hosts went down within the same 30 s: ${together.join(', ')}.`)
}

/**
 * Only lines from this early in a boot count as evidence about the previous boot. Later ones refer to the current boot
 * or to a mounted snapshot.
 */
const EARLY_BOOT_WINDOW_MS = 120_000

export function earlyCluesOfNextBoot({ current }: RebootEvidence): readonly Clue[] {
  const lines = current?.lines ?? []
  const begin = firstJournalLine(lines)
  if (begin === undefined) return []
  return cluesIn(lines).filter(({ line }) => {
    const ms = line.uptimeS === undefined ? msBetweenLines(begin, line) : line.uptimeS * 1000
    return ms <= EARLY_BOOT_WINDOW_MS
  })
}

/** Finds the cause in the kernel's last messages, which the node package reads from pstore at the next boot. */
export function diagnoseFromPstore(evidence: RebootEvidence): RebootDiagnosis | undefined {
  const clue = lastClue(earlyCluesOfNextBoot(evidence), 'pstore-panic', 'pstore-softdog')
  if (clue === undefined) return undefined
  const cause = clue.kind === 'pstore-panic' ? 'panic' : 'watchdog-reset'
  return { cause, confidence: 'certain', lines: [{ source: 'current', text: clue.line.text }] }
}

/** Detects hardware errors, which survive a reset in the processor (machine checks) and in the firmware (BERT). */
export function detectHardwareError(evidence: RebootEvidence): RebootDiagnosis | undefined {
  const clues = earlyCluesOfNextBoot(evidence)
  const failed = lastClue(clues, 'hardware-failed')
  const logged = lastClue(clues, 'hardware-logged')
  const shown = [logged, failed].flatMap((clue) => {
    return clue === undefined ? [] : [{ source: 'current' as const, text: clue.line.text }]
  })
  if (failed !== undefined) return { cause: 'hardware-error', confidence: 'probable', lines: shown }
  // Corrected errors do not cause a reset.
  if (logged === undefined || lastClue(clues, 'hardware-harmless') !== undefined) return undefined
  return { cause: 'hardware-error', confidence: 'possible', lines: shown }
}

const FENCE_ACKNOWLEDGED_PATTERN = /fencing: acknowledged - got agent lock for node '/

/**
 * Returns the log line in which another node acquired this node's HA lock. The line shows that HA was active on this
 * node, but not why the node went down.
 */
export function findPeerFenceLine({ also }: RebootEvidence): EvidenceLine | undefined {
  const text = also.peerLines?.find((line) => FENCE_ACKNOWLEDGED_PATTERN.test(line))
  return text === undefined ? undefined : { source: 'peers', text }
}

import { type Clue, cluesIn, lastClue } from './clues.ts'
import type { ClueKind } from './patterns.ts'

/** The signs of an imminent reset or shutdown in the journal of a running node. */
export type LiveJournalWarnings = {
  /** The warning that the node's watchdog will reset it unless HA resumes feeding the watchdog. */
  readonly fence?: FenceWarning
  /** True if HA recovered after the last warning of an imminent reset. */
  readonly fenceOver?: true
  /** True if watchdog-mux was restarted, which cancels any countdown of the previous process. */
  readonly muxRestarted?: true
  /** The kind of stop and the line that shows it, if the node is being stopped cleanly. */
  readonly stop?: { readonly kind: 'rebooting' | 'shut-down'; readonly line: string }
}

export type FenceWarning = {
  readonly sentence: string
  readonly line: string
  /**
   * True if the warning applies only while the LRM has its watchdog open. An idle LRM has no watchdog that could
   * expire.
   */
  readonly ofActiveLrm?: true
  /** True if HA can no longer prevent the reset. */
  readonly isCertain?: true
}

/**
 * After these messages, watchdog-mux never feeds the watchdog device again (pve-ha-manager, src/watchdog-mux.c,
 * `update_watchdog`).
 */
const IRREVERSIBLE_RESET_CLUES: readonly ClueKind[] = ['mux-expired', 'mux-client-died', 'mux-exit-active']
const MUX_RESTART_CLUES: readonly ClueKind[] = ['mux-started', 'mux-exit-clean']

/** Examines the journal lines since the last poll, which was at most a minute ago. */
export function scanLiveJournal(node: string, lines: readonly string[]): LiveJournalWarnings {
  const clues = cluesIn(lines)
  const stop = detectStopInProgress(clues)
  const restart = lastClue(clues, ...MUX_RESTART_CLUES)
  const certain = unlessCancelledBy(lastClue(clues, ...IRREVERSIBLE_RESET_CLUES), restart)
  const healthy = lastClue(clues.filter(isNotFromCrm), 'ha-active', 'ha-closed', 'lock-back', 'mux-averted') ?? restart
  const danger =
    certain ?? unlessCancelledBy(unlessCancelledBy(lastClue(clues, 'mux-warned', 'lock-lost'), healthy), restart)
  return {
    ...(danger === undefined ? {} : { fence: fenceWarningOf(node, danger) }),
    ...(danger === undefined && healthy !== undefined ? { fenceOver: true as const } : {}),
    ...(restart === undefined ? {} : { muxRestarted: true as const }),
    stop,
  }
}

/** Returns `clue`, or undefined if the log line `end` comes after it and so cancels it. */
function unlessCancelledBy(clue: Clue | undefined, end: Clue | undefined): Clue | undefined {
  return clue !== undefined && end !== undefined && end.index > clue.index ? undefined : clue
}

/**
 * Reports whether a log line comes from a program other than the HA cluster resource manager (CRM), whose watchdog is
 * independent of the local resource manager's.
 */
function isNotFromCrm({ line }: Clue): boolean {
  return line.identifier !== 'pve-ha-crm'
}

function fenceWarningOf(node: string, danger: Clue): FenceWarning {
  return {
    sentence: describeImminentReset(node, danger),
    line: danger.line.text,
    ...(danger.kind === 'lock-lost' ? { ofActiveLrm: true as const } : {}),
    ...(IRREVERSIBLE_RESET_CLUES.includes(danger.kind) ? { isCertain: true as const } : {}),
  }
}

/**
 * Describes the imminent reset. A watchdog-mux client expires after 60 s, with a warning at 50 s, and the device fires
 * 10 s after it was last fed.
 */
function describeImminentReset(node: string, { kind }: Clue): string {
  switch (kind) {
    case 'lock-lost':
      return `${node}: HA has lost its lock. Unless it regains the lock, the node will reset itself in about a minute.`
    case 'mux-warned':
      return `${node}: HA has not fed the watchdog for 50 s. Unless it resumes, the node will reset itself in about 20 s.`
    default:
      return `${node}: watchdog-mux has stopped feeding the watchdog device. The node will reset within seconds.`
  }
}

function detectStopInProgress(clues: readonly Clue[]): LiveJournalWarnings['stop'] {
  // Prefer systemd's message to the LRM's, because some shutdown policies log a reboot as a shutdown.
  const system = lastClue(clues, 'rebooting', 'powering-off')
  if (system !== undefined) {
    return { kind: system.kind === 'rebooting' ? 'rebooting' : 'shut-down', line: system.line.text }
  }
  const lrm = lastClue(clues, 'lrm-reboots', 'lrm-shuts-down', 'shutdown-asked')
  if (lrm === undefined) return undefined
  // If the kind of stop is unknown, assume a shutdown, so that a node that was switched off on purpose is left alone.
  return { kind: lrm.kind === 'lrm-reboots' ? 'rebooting' : 'shut-down', line: lrm.line.text }
}

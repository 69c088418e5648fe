import { findLastMatch, findLogMatches, type LogMatch } from './log-matches.ts'
import type { LogMatchKind } from './patterns.ts'

/** The signs of an imminent reset or shutdown in the journal of a running node. */
export type LiveJournalWarnings = {
  /** Set if the node's watchdog device is about to reset the node because HA has stopped feeding the device. */
  readonly fence?: FenceWarning
  /** True if HA recovered after the last warning of an imminent reset. */
  readonly isFenceAverted?: true
  /** True if watchdog-mux was restarted. A restart cancels a pending reset. */
  readonly wasWatchdogMuxRestarted?: true
  /** True if the node has woken from sleep, which ends its stop without a reboot. */
  readonly hasWoken?: true
  /** Set if the node is rebooting, shutting down cleanly or going to sleep. `line` is the log line that shows it. */
  readonly stop?: { readonly kind: 'rebooting' | 'shut-down'; readonly line: string }
}

export type FenceWarning = {
  readonly sentence: string
  readonly line: string
  /**
   * True if the warning applies only while HA's local resource manager (LRM) has its watchdog open. An idle LRM has
   * closed its watchdog, so it cannot cause a reset.
   */
  readonly requiresActiveLrm?: true
  /** True if HA can no longer prevent the reset. */
  readonly isResetInevitable?: true
}

/**
 * After these messages, watchdog-mux never feeds the watchdog device again (pve-ha-manager, src/watchdog-mux.c,
 * `update_watchdog`).
 */
const IRREVERSIBLE_RESET_KINDS: readonly LogMatchKind[] = ['mux-expired', 'mux-client-died', 'mux-exit-active']
const MUX_RESTART_KINDS: readonly LogMatchKind[] = ['mux-started', 'mux-exit-clean']

/**
 * Scans a running node's journal for signs of an imminent reset or shutdown. `lines` are the lines logged since the
 * last poll, which was at most a minute ago.
 */
export function scanLiveJournal(node: string, lines: readonly string[]): LiveJournalWarnings {
  const matches = findLogMatches(lines)
  const stop = detectStopInProgress(matches)
  const restart = findLastMatch(matches, ...MUX_RESTART_KINDS)
  const irreversibleReset = unlessCancelledBy(findLastMatch(matches, ...IRREVERSIBLE_RESET_KINDS), restart)
  const recovery =
    findLastMatch(matches.filter(isNotFromCrm), 'ha-active', 'ha-closed', 'lock-back', 'mux-averted') ?? restart
  const resetWarning =
    irreversibleReset ??
    unlessCancelledBy(unlessCancelledBy(findLastMatch(matches, 'mux-warned', 'lock-lost'), recovery), restart)
  return {
    ...(resetWarning === undefined ? {} : { fence: buildFenceWarning(node, resetWarning) }),
    ...(resetWarning === undefined && recovery !== undefined ? { isFenceAverted: true as const } : {}),
    ...(restart === undefined ? {} : { wasWatchdogMuxRestarted: true as const }),
    ...(stop === undefined && findLastMatch(matches, 'awake') ? { hasWoken: true as const } : {}),
    stop,
  }
}

/** Reports whether the lines show a kernel panic, a locked-up CPU or a hung network card that has not recovered. */
export function showsCrash(lines: readonly string[]): boolean {
  const matches = findLogMatches(lines)
  const isFatal = ({ kind, line }: LogMatch) =>
    kind === 'panic' || (kind === 'stall' && /lockup|rcu/i.test(line.message))
  return matches.some(isFatal) || findLastMatch(matches, 'card-hang', 'link-up')?.kind === 'card-hang'
}

/** upsmon always logs this line before it runs its shutdown command (`doshutdown` in NUT's clients/upsmon.c). */
export function showsUpsmonShutdown(lines: readonly string[]): boolean {
  return lines.some((line) => line.endsWith(': Executing automatic power-fail shutdown'))
}

/** Returns `match`, or undefined if `cancellation` was logged after it. */
function unlessCancelledBy(match: LogMatch | undefined, cancellation: LogMatch | undefined): LogMatch | undefined {
  return match !== undefined && cancellation !== undefined && cancellation.index > match.index ? undefined : match
}

/**
 * Returns false for log lines from the HA cluster resource manager (CRM). The CRM's watchdog is independent of the
 * watchdog of the local resource manager (LRM).
 */
function isNotFromCrm({ line }: LogMatch): boolean {
  return line.identifier !== 'pve-ha-crm'
}

function buildFenceWarning(node: string, resetWarning: LogMatch): FenceWarning {
  return {
    sentence: describeImminentReset(node, resetWarning),
    line: resetWarning.line.text,
    ...(resetWarning.kind === 'lock-lost' ? { requiresActiveLrm: true as const } : {}),
    ...(IRREVERSIBLE_RESET_KINDS.includes(resetWarning.kind) ? { isResetInevitable: true as const } : {}),
  }
}

/**
 * Returns a message that warns of an imminent reset. The times in the message follow from the watchdog-mux timeouts.
 * watchdog-mux logs a warning after 50 s without an update from HA, and stops feeding the watchdog device after 60 s.
 * The device resets the node 10 s later.
 */
function describeImminentReset(node: string, { kind }: LogMatch): string {
  switch (kind) {
    case 'lock-lost':
      return `${node}: HA has lost its lock. Unless it regains the lock, the node will reset itself in about a minute.`
    case 'mux-warned':
      return `${node}: HA has not fed the node’s watchdog timer for 50 s. Unless HA recovers, the node will reset itself in about 20 s.`
    default:
      return `${node}: watchdog-mux has stopped feeding the watchdog device. The node will reset within seconds.`
  }
}

function detectStopInProgress(matches: readonly LogMatch[]): LiveJournalWarnings['stop'] {
  // Check systemd's message first. With some HA shutdown policies, the local resource manager (LRM) logs a reboot as a
  // shutdown.
  const sleep = unlessCancelledBy(findLastMatch(matches, 'sleeping'), findLastMatch(matches, 'awake'))
  const systemdStop = findLastMatch(matches, 'rebooting', 'powering-off') ?? sleep
  if (systemdStop !== undefined) {
    return { kind: systemdStop.kind === 'rebooting' ? 'rebooting' : 'shut-down', line: systemdStop.line.text }
  }
  const lrmStop = findLastMatch(matches, 'lrm-reboots', 'lrm-shuts-down', 'shutdown-asked')
  if (lrmStop === undefined) return undefined
  // If the log does not show whether this is a reboot or a shutdown, assume a shutdown. This avoids power-cycling a
  // node that was shut down on purpose.
  return { kind: lrmStop.kind === 'lrm-reboots' ? 'rebooting' : 'shut-down', line: lrmStop.line.text }
}

import { type JournalLine, parseJournalLine } from './journal-line.ts'
import { KERNEL, LOG_PATTERNS, type LogMatchKind } from './patterns.ts'

export type LogMatch = { readonly kind: LogMatchKind; readonly line: JournalLine; readonly index: number }

/**
 * Returns the lines of one boot that may explain a reboot, in order. Timestamps are ignored, because the clock may have
 * jumped.
 */
export function findLogMatches(lines: readonly string[]): LogMatch[] {
  const matches: LogMatch[] = []
  lines.forEach((text, index) => {
    const line = parseJournalLine(text)
    if (line === undefined) return
    // Skip lines that only claim to be from the kernel. Any program can log as `kernel`, but real kernel lines have no
    // PID.
    if (line.identifier === KERNEL && line.pid !== undefined) return
    const kind = classifyMessage(line.identifier, line.message)
    if (kind !== undefined) matches.push({ kind, line, index })
  })
  return matches
}

function classifyMessage(identifier: string, message: string): LogMatchKind | undefined {
  return LOG_PATTERNS.find(
    ({ programPattern, messagePattern }) => programPattern.test(identifier) && messagePattern.test(message),
  )?.kind
}

/** Matches the prefix of `[ 5401.1] text`, or of `[ 5401.1][ T1] text` if the kernel is built to log the caller. */
const PLAIN_NETCONSOLE_PREFIX = /^\[\s*\d+\.\d+\](?:\[[^\]]*\])? ?/
/**
 * Matches the prefix of an extended netconsole line such as `2,471,28773688,-;text`, which may start with the kernel
 * release. The first number is the syslog priority (facility × 8 + level).
 */
const EXTENDED_NETCONSOLE_PREFIX = /^(?:[^,;\s]+,)?(\d+),\d+,\d+,[^;]*;/
/**
 * A line with this syslog priority value or higher was written to /dev/kmsg by a user-space program, not by the kernel.
 */
const FIRST_USERSPACE_PRIORITY = 8

/**
 * Returns the netconsole lines that may explain a reboot. The lines may be in the plain or the extended format
 * (`2,471,28773688,-;softdog: ...`).
 */
export function findNetconsoleMatches(
  lines: readonly string[],
): { readonly kind: LogMatchKind; readonly text: string }[] {
  return lines.flatMap((text) => {
    const header = EXTENDED_NETCONSOLE_PREFIX.exec(text)
    if (header !== null && Number(header[1]) >= FIRST_USERSPACE_PRIORITY) return []
    const kind = classifyMessage(KERNEL, text.slice((header ?? PLAIN_NETCONSOLE_PREFIX.exec(text) ?? [''])[0].length))
    return kind === undefined ? [] : [{ kind, text }]
  })
}

export function findLastMatch(matches: readonly LogMatch[], ...kinds: readonly LogMatchKind[]): LogMatch | undefined {
  return matches.findLast(({ kind }) => kinds.includes(kind))
}

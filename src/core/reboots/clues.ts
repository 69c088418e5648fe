import { type JournalLine, parseLine } from './journal-line.ts'
import { CLUE_PATTERNS, type ClueKind, KERNEL } from './patterns.ts'

export type Clue = { readonly kind: ClueKind; readonly line: JournalLine; readonly index: number }

/**
 * Returns the lines of one boot that may explain a reboot, in order. Timestamps are ignored, because the clock may have
 * jumped.
 */
export function cluesIn(lines: readonly string[]): Clue[] {
  const clues: Clue[] = []
  lines.forEach((text, index) => {
    const line = parseLine(text)
    if (line === undefined) return
    // Any program can log as `kernel`, but its lines then carry a PID.
    if (line.identifier === KERNEL && line.pid !== undefined) return
    const kind = clueKindOf(line.identifier, line.message)
    if (kind !== undefined) clues.push({ kind, line, index })
  })
  return clues
}

function clueKindOf(identifier: string, message: string): ClueKind | undefined {
  return CLUE_PATTERNS.find(({ by, says }) => by.test(identifier) && says.test(message))?.kind
}

/** Matches the prefix of `[ 5401.1] text`, or of `[ 5401.1][ T1] text` if the kernel is built to log the caller. */
const PLAIN_NETCONSOLE_PREFIX = /^\[\s*\d+\.\d+\](?:\[[^\]]*\])? ?/
/**
 * Matches the prefix of `2,471,28773688,-;text`, with an optional kernel release. The first number is facility × 8 +
 * level.
 */
const EXTENDED_NETCONSOLE_PREFIX = /^(?:[^,;\s]+,)?(\d+),\d+,\d+,[^;]*;/
/** Priorities from this value upward come from programs that write to /dev/kmsg, not from the kernel. */
const FIRST_USERSPACE_PRIORITY = 8

/**
 * Returns the netconsole lines that may explain a reboot. The lines may be in the plain or the extended format
 * (`2,471,28773688,-;softdog: ...`).
 */
export function netconsoleClues(lines: readonly string[]): { readonly kind: ClueKind; readonly text: string }[] {
  return lines.flatMap((text) => {
    const header = EXTENDED_NETCONSOLE_PREFIX.exec(text)
    if (header !== null && Number(header[1]) >= FIRST_USERSPACE_PRIORITY) return []
    const kind = clueKindOf(KERNEL, text.slice((header ?? PLAIN_NETCONSOLE_PREFIX.exec(text) ?? [''])[0].length))
    return kind === undefined ? [] : [{ kind, text }]
  })
}

export function lastClue(clues: readonly Clue[], ...kinds: readonly ClueKind[]): Clue | undefined {
  return clues.findLast(({ kind }) => kinds.includes(kind))
}

import { firstJournalLine, type JournalLine, msBetweenLines, parseJournalLine } from './journal-line.ts'
import { findLogMatches } from './log-matches.ts'
import { KERNEL } from './patterns.ts'

/**
 * The separator that journal readers print between two boots: `-- Reboot --`, or `-- Boot 0f7c... --` in journalctl.
 */
const BOOT_SEPARATOR = /^-- (?:Reboot|Boot [0-9a-f]{32}) --\s*$/
const KERNEL_BANNER = /^Linux version \S/
/** A fast filter for lines that may start a boot. Only these lines are parsed. */
const POSSIBLE_BOOT_START = /Linux version |^\S*\[ *\d+\.\d{3,9}[\] ]|kernel: \[ *\d/

/**
 * A drop in uptime indicates a new boot only if it exceeds this tolerance, because lines can be logged slightly out of
 * order.
 */
const REORDER_TOLERANCE_S = 10
/**
 * At boot, rsyslog may log user-space messages before the first kernel message. This is the maximum time between them.
 */
const MAX_KERNEL_BANNER_DELAY_MS = 2_000
/** The minimum time between the last log line of one boot and the first log line of the next. */
const BOOT_GAP_MS = 3_000

/** Splits the lines of consecutive boots into one non-empty list per boot, oldest first. */
export function splitBoots(lines: readonly string[]): readonly (readonly string[])[] {
  const boots: string[][] = [[]]
  const detector = new BootBoundaryDetector()
  for (const text of lines) {
    const boundary = detector.inspect(text)
    if (boundary !== 'none' && boots.at(-1)?.length !== 0) {
      boots.push(boundary === 'before-it' ? extractNextBootLines(boots.at(-1) ?? [], text) : [])
    }
    if (boundary !== 'it') boots.at(-1)?.push(text)
  }
  return boots.filter((boot) => boot.length > 0)
}

/** Detects the boundaries between boots, one line at a time. */
class BootBoundaryDetector {
  #uptimeS = 0

  /**
   * Classifies a log line. Returns `'it'` for a boot separator, `'before-it'` for the first line of a new boot, and
   * `'none'` otherwise.
   */
  inspect(text: string): 'none' | 'it' | 'before-it' {
    if (text.startsWith('-- ') && BOOT_SEPARATOR.test(text)) {
      this.#uptimeS = 0
      return 'it'
    }
    if (!POSSIBLE_BOOT_START.test(text)) return 'none'
    const line = parseJournalLine(text)
    if (line === undefined || (line.identifier === KERNEL && line.pid !== undefined)) return 'none'
    const { uptimeS } = line
    const uptimeDropped = uptimeS !== undefined && uptimeS + REORDER_TOLERANCE_S < this.#uptimeS
    if (uptimeS !== undefined) this.#uptimeS = uptimeS
    // Some journal readers print no separator between boots, but every boot starts with the kernel's version line.
    return uptimeDropped || isKernelBanner(line) ? 'before-it' : 'none'
  }
}

const isKernelBanner = ({ identifier, message }: JournalLine) => identifier === KERNEL && KERNEL_BANNER.test(message)

/**
 * Removes and returns the trailing lines of `boot` that belong to the next boot. Programs may log such lines just
 * before the next boot's first kernel message (`firstKernelLine`).
 */
function extractNextBootLines(boot: string[], firstKernelLine: string): string[] {
  const bootStart = parseJournalLine(firstKernelLine)
  // User-space messages can precede a boot's first kernel message only in syslog files. Kernel lines in those files
  // have both a host name and an uptime.
  if (bootStart?.uptimeS === undefined || bootStart.host === undefined) return []
  let earlyLineCount = 0
  for (let index = boot.length - 1; index > 0; index -= 1) {
    const line = parseJournalLine(boot[index] ?? '')
    const beforeMs = line === undefined ? 0 : msBetweenLines(line, bootStart)
    if (beforeMs > MAX_KERNEL_BANNER_DELAY_MS || line?.identifier === KERNEL) {
      const next = parseJournalLine(boot[index + 1] ?? '')
      const isGap = line !== undefined && next !== undefined && msBetweenLines(line, next) >= BOOT_GAP_MS
      return isGap ? boot.splice(boot.length - earlyLineCount) : []
    }
    earlyLineCount += 1
  }
  return []
}

/** The number of lines that are kept from the start and from the end of each boot. */
const MAX_LINES = 4_000
/**
 * The maximum number of HA and quorum lines to keep from the middle of a boot's log. All other lines in the middle are
 * discarded. Even an HA line that is days old can show that the node's watchdog device was open.
 */
const MAX_OLDER_HA_LINES = 2_000
const HA_PROGRAM_PATTERN = /corosync|pmxcfs|pve-cluster|pve-ha-|watchdog-mux/
const MAX_LINE_LENGTH = 4_096

/**
 * Collects the logs of the most recent boots. A full log may not fit in memory, so only the start, the end and the
 * HA-related lines of each boot are kept.
 */
export class RecentBootsCollector {
  readonly #boundaryDetector = new BootBoundaryDetector()
  readonly #maxBoots: number
  #boots: BootLineBuffer[] = []
  #currentBoot = new BootLineBuffer([])

  constructor(maxBoots = 2) {
    this.#maxBoots = maxBoots
  }

  addLine(rawText: string): void {
    const text = rawText.length > MAX_LINE_LENGTH ? rawText.slice(0, MAX_LINE_LENGTH) : rawText
    const boundary = this.#boundaryDetector.inspect(text)
    if (boundary !== 'none') {
      const earlyLines = boundary === 'before-it' ? extractNextBootLines(this.#currentBoot.lastLines, text) : []
      // Skip text that contains no journal lines, such as a login banner, so that it is not counted as a boot.
      if (this.#currentBoot.hasJournalLines) this.#boots = [...this.#boots, this.#currentBoot].slice(1 - this.#maxBoots)
      this.#currentBoot = new BootLineBuffer(earlyLines)
    }
    if (boundary !== 'it') this.#currentBoot.addLine(text)
  }

  /** Returns one non-empty list of lines per boot, oldest first. */
  get boots(): readonly (readonly string[])[] {
    return [...this.#boots, this.#currentBoot].map(({ lines }) => lines).filter((lines) => lines.length > 0)
  }
}

/** Copies a string, because a slice would keep its whole parent string in memory. */
const cloneString = (text: string) => JSON.parse(JSON.stringify(text)) as string

class BootLineBuffer {
  readonly #firstLines: string[] = []
  #olderHaLines: string[] = []
  lastLines: string[]

  constructor(lines: string[]) {
    this.lastLines = lines
  }

  get hasJournalLines(): boolean {
    return firstJournalLine(this.lastLines) !== undefined
  }

  get lines(): readonly string[] {
    return [...this.#firstLines, ...this.#olderHaLines, ...this.lastLines]
  }

  addLine(text: string): void {
    this.lastLines.push(text)
    if (this.lastLines.length < 2 * MAX_LINES) return
    const evictedLines = this.lastLines.slice(0, MAX_LINES)
    this.lastLines = this.lastLines.slice(MAX_LINES)
    if (this.#firstLines.length === 0) {
      this.#firstLines.push(...evictedLines)
      return
    }
    const haLines = findLogMatches(evictedLines.filter((line) => HA_PROGRAM_PATTERN.test(line))).map(({ line }) =>
      cloneString(line.text),
    )
    this.#olderHaLines = [...this.#olderHaLines, ...haLines].slice(-MAX_OLDER_HA_LINES)
  }
}

import { cluesIn } from './clues.ts'
import { firstJournalLine, type JournalLine, msBetweenLines, parseLine } from './journal-line.ts'
import { KERNEL } from './patterns.ts'

/**
 * The separator that journal readers print between two boots: `-- Reboot --`, or `-- Boot 0f7c... --` in journalctl.
 */
const BOOT_SEPARATOR = /^-- (?:Reboot|Boot [0-9a-f]{32}) --\s*$/
const KERNEL_BANNER = /^Linux version \S/
/** A fast filter for lines that may start a boot. Only these lines are parsed. */
const POSSIBLE_BOOT_START = /Linux version |^\S*\[ *\d+\.\d{3,9}[\] ]|kernel: \[ *\d/

/** Lines can be logged slightly out of order, so the uptime must drop by more than this to indicate a new boot. */
const REORDER_TOLERANCE_S = 10
/** After a boot, rsyslog may log messages from programs for up to this long before it logs the first kernel message. */
const MAX_KERNEL_BANNER_DELAY_MS = 2_000
/** The minimum gap in the log between two boots. */
const BOOT_GAP_MS = 3_000

/** Splits the lines of consecutive boots into one non-empty list per boot, oldest first. */
export function splitBoots(lines: readonly string[]): readonly (readonly string[])[] {
  const boots: string[][] = [[]]
  const borders = new BootBoundaryDetector()
  for (const text of lines) {
    const border = borders.look(text)
    if (border !== 'none' && boots.at(-1)?.length !== 0) {
      boots.push(border === 'before-it' ? takeLinesOfNextBoot(boots.at(-1) ?? [], text) : [])
    }
    if (border !== 'it') boots.at(-1)?.push(text)
  }
  return boots.filter((boot) => boot.length > 0)
}

/** Detects the boundaries between boots, one line at a time. */
class BootBoundaryDetector {
  #uptimeS = 0

  /** Returns `it` if the line is a separator, and `before-it` if it is the first line of a new boot. */
  look(text: string): 'none' | 'it' | 'before-it' {
    if (text.startsWith('-- ') && BOOT_SEPARATOR.test(text)) {
      this.#uptimeS = 0
      return 'it'
    }
    if (!POSSIBLE_BOOT_START.test(text)) return 'none'
    const line = parseLine(text)
    if (line === undefined || (line.identifier === KERNEL && line.pid !== undefined)) return 'none'
    const { uptimeS } = line
    const wentBack = uptimeS !== undefined && uptimeS + REORDER_TOLERANCE_S < this.#uptimeS
    if (uptimeS !== undefined) this.#uptimeS = uptimeS
    // Some readers print no separators, but every boot starts with the kernel's version line.
    return wentBack || isKernelBanner(line) ? 'before-it' : 'none'
  }
}

const isKernelBanner = ({ identifier, message }: JournalLine) => identifier === KERNEL && KERNEL_BANNER.test(message)

/**
 * Removes and returns the trailing lines of `boot` that belong to the next boot, whose first kernel line is `first`.
 */
function takeLinesOfNextBoot(boot: string[], first: string): string[] {
  const begin = parseLine(first)
  // Only syslog interleaves boots, and only its lines have both a host and a kernel timestamp.
  if (begin?.uptimeS === undefined || begin.host === undefined) return []
  let early = 0
  for (let index = boot.length - 1; index > 0; index -= 1) {
    const line = parseLine(boot[index] ?? '')
    const beforeMs = line === undefined ? 0 : msBetweenLines(line, begin)
    if (beforeMs > MAX_KERNEL_BANNER_DELAY_MS || line?.identifier === KERNEL) {
      const next = parseLine(boot[index + 1] ?? '')
      const isGap = line !== undefined && next !== undefined && msBetweenLines(line, next) >= BOOT_GAP_MS
      return isGap ? boot.splice(boot.length - early) : []
    }
    early += 1
  }
  return []
}

/** The number of lines that are kept from the start and from the end of each boot. */
const MAX_LINES = 4_000
/**
 * The number of older log lines about HA and quorum that are kept. A line that is days old can still show that the
 * node's watchdog device was open.
 */
const MAX_OLDER_HA_LINES = 2_000
const HA_PROGRAM_PATTERN = /corosync|pmxcfs|pve-cluster|pve-ha-|watchdog-mux/
const MAX_LINE_LENGTH = 4_096

/**
 * Keeps the first lines, last lines and relevant HA lines of the newest boots, because the whole log may not fit in
 * memory.
 */
export class RecentBootsCollector {
  readonly #boundaryDetector = new BootBoundaryDetector()
  readonly #maxBoots: number
  #boots: BootLineBuffer[] = []
  #currentBoot = new BootLineBuffer([])

  constructor(max = 2) {
    this.#maxBoots = max
  }

  take(whole: string): void {
    const text = whole.length > MAX_LINE_LENGTH ? whole.slice(0, MAX_LINE_LENGTH) : whole
    const border = this.#boundaryDetector.look(text)
    if (border !== 'none') {
      const early = border === 'before-it' ? takeLinesOfNextBoot(this.#currentBoot.end, text) : []
      // Skip text that contains no journal lines, such as a login banner, so that it is not counted as a boot.
      if (this.#currentBoot.hasJournalLines) this.#boots = [...this.#boots, this.#currentBoot].slice(1 - this.#maxBoots)
      this.#currentBoot = new BootLineBuffer(early)
    }
    if (border !== 'it') this.#currentBoot.take(text)
  }

  /** Returns one non-empty list of lines per boot, oldest first. */
  get boots(): readonly (readonly string[])[] {
    return [...this.#boots, this.#currentBoot].map(({ lines }) => lines).filter((lines) => lines.length > 0)
  }
}

/** Copies a string, because a slice would keep its whole parent string in memory. */
const detachedCopyOf = (text: string) => JSON.parse(JSON.stringify(text)) as string

class BootLineBuffer {
  readonly #firstLines: string[] = []
  #olderHaLines: string[] = []
  end: string[]

  constructor(lines: string[]) {
    this.end = lines
  }

  get hasJournalLines(): boolean {
    return firstJournalLine(this.end) !== undefined
  }

  get lines(): readonly string[] {
    return [...this.#firstLines, ...this.#olderHaLines, ...this.end]
  }

  take(text: string): void {
    this.end.push(text)
    if (this.end.length < 2 * MAX_LINES) return
    const old = this.end.slice(0, MAX_LINES)
    this.end = this.end.slice(MAX_LINES)
    if (this.#firstLines.length === 0) {
      this.#firstLines.push(...old)
      return
    }
    const clues = cluesIn(old.filter((line) => HA_PROGRAM_PATTERN.test(line))).map(({ line }) =>
      detachedCopyOf(line.text),
    )
    this.#olderHaLines = [...this.#olderHaLines, ...clues].slice(-MAX_OLDER_HA_LINES)
  }
}

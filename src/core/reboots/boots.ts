import { cluesIn } from './clues.ts'
import { betweenMs, firstLine, type JournalLine, parseLine } from './journal-line.ts'
import { KERNEL } from './patterns.ts'

/**
 * The separator that journal readers print between two boots: `-- Reboot --`, or `-- Boot 0f7c... --` in journalctl.
 */
const BOOT_SEPARATOR = /^-- (?:Reboot|Boot [0-9a-f]{32}) --\s*$/
const KERNEL_BANNER = /^Linux version \S/
/** A fast filter for lines that may start a boot. Only these lines are parsed. */
const MAY_BEGIN = /Linux version |^\S*\[ *\d+\.\d{3,9}[\] ]|kernel: \[ *\d/

/** Lines can be logged slightly out of order, so the uptime must drop by more than this to indicate a new boot. */
const OUT_OF_ORDER_S = 10
/** After a boot, rsyslog may log messages from programs for up to this long before it logs the first kernel message. */
const BEFORE_BANNER_MS = 2_000
/** The minimum gap in the log between two boots. */
const BOOT_GAP_MS = 3_000

/** Splits the lines of consecutive boots into one non-empty list per boot, oldest first. */
export function splitBoots(lines: readonly string[]): readonly (readonly string[])[] {
  const boots: string[][] = [[]]
  const borders = new BootBoundaryDetector()
  for (const text of lines) {
    const border = borders.look(text)
    if (border !== 'none' && boots.at(-1)?.length !== 0) {
      boots.push(border === 'before-it' ? earlyLines(boots.at(-1) ?? [], text) : [])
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
    if (!MAY_BEGIN.test(text)) return 'none'
    const line = parseLine(text)
    if (line === undefined || (line.identifier === KERNEL && line.pid !== undefined)) return 'none'
    const { uptimeS } = line
    const wentBack = uptimeS !== undefined && uptimeS + OUT_OF_ORDER_S < this.#uptimeS
    if (uptimeS !== undefined) this.#uptimeS = uptimeS
    // Some readers print no separators, but every boot starts with the kernel's version line.
    return wentBack || isKernelBanner(line) ? 'before-it' : 'none'
  }
}

const isKernelBanner = ({ identifier, message }: JournalLine) => identifier === KERNEL && KERNEL_BANNER.test(message)

/**
 * Removes and returns the trailing lines of `boot` that belong to the next boot, whose first kernel line is `first`.
 */
function earlyLines(boot: string[], first: string): string[] {
  const begin = parseLine(first)
  // Only syslog interleaves boots, and only its lines have both a host and a kernel timestamp.
  if (begin?.uptimeS === undefined || begin.host === undefined) return []
  let early = 0
  for (let index = boot.length - 1; index > 0; index -= 1) {
    const line = parseLine(boot[index] ?? '')
    const beforeMs = line === undefined ? 0 : betweenMs(line, begin)
    if (beforeMs > BEFORE_BANNER_MS || line?.identifier === KERNEL) {
      const next = parseLine(boot[index + 1] ?? '')
      const isGap = line !== undefined && next !== undefined && betweenMs(line, next) >= BOOT_GAP_MS
      return isGap ? boot.splice(boot.length - early) : []
    }
    early += 1
  }
  return []
}

/** The number of lines that are kept from the start and from the end of each boot. */
const MAX_LINES = 4_000
/**
 * The number of older HA and quorum lines that are kept. A line from days earlier can show that a watchdog was open.
 */
const MAX_OLD_CLUES = 2_000
const MAY_BE_OLD_CLUE = /corosync|pmxcfs|pve-cluster|pve-ha-|watchdog-mux/
const MAX_CHARACTERS = 4_096

/**
 * Keeps the first lines, last lines and relevant HA lines of the newest boots, because the whole log may not fit in
 * memory.
 */
export class NewestBoots {
  readonly #borders = new BootBoundaryDetector()
  readonly #max: number
  #boots: KeptBoot[] = []
  #newest = new KeptBoot([])

  constructor(max = 2) {
    this.#max = max
  }

  take(whole: string): void {
    const text = whole.length > MAX_CHARACTERS ? whole.slice(0, MAX_CHARACTERS) : whole
    const border = this.#borders.look(text)
    if (border !== 'none') {
      const early = border === 'before-it' ? earlyLines(this.#newest.end, text) : []
      // A login banner before the journal does not count as a boot.
      if (this.#newest.isReadable) this.#boots = [...this.#boots, this.#newest].slice(1 - this.#max)
      this.#newest = new KeptBoot(early)
    }
    if (border !== 'it') this.#newest.take(text)
  }

  /** Returns one non-empty list of lines per boot, oldest first. */
  get boots(): readonly (readonly string[])[] {
    return [...this.#boots, this.#newest].map(({ lines }) => lines).filter((lines) => lines.length > 0)
  }
}

/** Copies a string, because a slice would keep its whole parent string in memory. */
const copyOf = (text: string) => JSON.parse(JSON.stringify(text)) as string

class KeptBoot {
  readonly #begin: string[] = []
  #clues: string[] = []
  end: string[]

  constructor(lines: string[]) {
    this.end = lines
  }

  get isReadable(): boolean {
    return firstLine(this.end) !== undefined
  }

  get lines(): readonly string[] {
    return [...this.#begin, ...this.#clues, ...this.end]
  }

  take(text: string): void {
    this.end.push(text)
    if (this.end.length < 2 * MAX_LINES) return
    const old = this.end.slice(0, MAX_LINES)
    this.end = this.end.slice(MAX_LINES)
    if (this.#begin.length === 0) {
      this.#begin.push(...old)
      return
    }
    const clues = cluesIn(old.filter((line) => MAY_BE_OLD_CLUE.test(line))).map(({ line }) => copyOf(line.text))
    this.#clues = [...this.#clues, ...clues].slice(-MAX_OLD_CLUES)
  }
}

import { cluesIn } from './clues.ts'
import { betweenMs, firstLine, type JournalLine, parseLine } from './journal-line.ts'
import { KERNEL } from './patterns.ts'

/** What a reader of journals puts between two boots: `-- Reboot --`, and journalctl `-- Boot 0f7c... --`. */
const BORDER = /^-- (?:Reboot|Boot [0-9a-f]{32}) --\s*$/
const FIRST_WORDS = /^Linux version \S/
/** A cheap look for lines that may begin a boot: only those are taken apart. */
const MAY_BEGIN = /Linux version |^\S*\[ *\d+\.\d{3,9}[\] ]|kernel: \[ *\d/

/** Lines are written a moment after they were said: the uptime goes back by more than that with a new boot. */
const OUT_OF_ORDER_S = 10
/** rsyslog hears the programs of a new boot before it has read the kernel's first words, */
const BEFORE_FIRST_WORDS_MS = 2_000
/** and between two boots nobody says anything while the machine starts. */
const BOOT_GAP_MS = 3_000

/** Lines of several boots in a row, oldest first, as one list a boot. None is empty. */
export function splitBoots(lines: readonly string[]): readonly (readonly string[])[] {
  const boots: string[][] = [[]]
  const borders = new Borders()
  for (const text of lines) {
    const border = borders.look(text)
    if (border !== 'none' && boots.at(-1)?.length !== 0) {
      boots.push(border === 'before-it' ? earlyLines(boots.at(-1) ?? [], text) : [])
    }
    if (border !== 'it') boots.at(-1)?.push(text)
  }
  return boots.filter((boot) => boot.length > 0)
}

/** Finds where a boot begins, by one line after the other. */
class Borders {
  #uptimeS = 0

  /** `it`: the line is only a border. */
  look(text: string): 'none' | 'it' | 'before-it' {
    if (text.startsWith('-- ') && BORDER.test(text)) {
      this.#uptimeS = 0
      return 'it'
    }
    if (!MAY_BEGIN.test(text)) return 'none'
    const line = parseLine(text)
    if (line === undefined || (line.identifier === KERNEL && line.pid !== undefined)) return 'none'
    const { uptimeS } = line
    const wentBack = uptimeS !== undefined && uptimeS + OUT_OF_ORDER_S < this.#uptimeS
    if (uptimeS !== undefined) this.#uptimeS = uptimeS
    // A reader that draws no borders: the kernel's first words are the first line of each boot.
    return wentBack || isFirstWords(line) ? 'before-it' : 'none'
  }
}

const isFirstWords = ({ identifier, message }: JournalLine) => identifier === KERNEL && FIRST_WORDS.test(message)

/** Takes what stands at the end of a boot, but was said by the next one, whose first words of the kernel are `first`. */
function earlyLines(boot: string[], first: string): string[] {
  const begin = parseLine(first)
  // Only syslog has the kernel's own time in it, and mixes the two.
  if (begin?.uptimeS === undefined || begin.host === undefined) return []
  let early = 0
  for (let index = boot.length - 1; index > 0; index -= 1) {
    const line = parseLine(boot[index] ?? '')
    const beforeMs = line === undefined ? 0 : betweenMs(line, begin)
    if (beforeMs > BEFORE_FIRST_WORDS_MS || line?.identifier === KERNEL) {
      const next = parseLine(boot[index + 1] ?? '')
      const isGap = line !== undefined && next !== undefined && betweenMs(line, next) >= BOOT_GAP_MS
      return isGap ? boot.splice(boot.length - early) : []
    }
    early += 1
  }
  return []
}

/** Of one boot, at its start and at its end. */
const MAX_LINES = 4_000
/** Of HA and quorum, from days before the end: whether a watchdog was open says one of them. */
const MAX_OLD_CLUES = 2_000
const MAY_BE_OLD_CLUE = /corosync|pmxcfs|pve-cluster|pve-ha-|watchdog-mux/
const MAX_CHARACTERS = 4_096

/** The newest boots of a record that may be larger than the memory: the start, the clues and the end of each. */
export class NewestBoots {
  readonly #borders = new Borders()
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
      // What a login says before the journal begins is not a boot.
      if (this.#newest.isReadable) this.#boots = [...this.#boots, this.#newest].slice(1 - this.#max)
      this.#newest = new KeptBoot(early)
    }
    if (border !== 'it') this.#newest.take(text)
  }

  /** One list a boot, oldest first, none of them empty. */
  get boots(): readonly (readonly string[])[] {
    return [...this.#boots, this.#newest].map(({ lines }) => lines).filter((lines) => lines.length > 0)
  }
}

/** A line that was cut out of a larger text keeps all of that in memory. */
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

import { wrap } from '../../core/layout.ts'
import { list } from '../../core/phrase.ts'
import type { Event } from '../../core/state/types.ts'
import type { Arrival } from './lab-channel.ts'

export type Pair = readonly [name: string, words: string]

/** Words that have less room than this stand below their name. */
const MIN_WORDS = 30

/** Not shown to the person watching; they are in the event history. */
const QUIET = new Set([
  'watchdog-started',
  'identity-pinned',
  'configuration-loaded',
  'claim-made',
  'watchdog-stopping',
])
const MARK: Record<Event['severity'], string> = { debug: '·', info: '·', warning: '!', critical: '✖' }
const COLOUR: Record<Event['severity'], string> = { debug: '2', info: '0', warning: '33', critical: '31;1' }
const GOOD = new Set([
  'host-up',
  'host-recovered',
  'cycle-done',
  'outlets-turning-on',
  'outage-closed',
  'mapping-verified',
  'ups-on-mains',
  'ups-heard',
  'power-mains-back',
])

/** A host that boots after a power cycle does not respond, and is not cycled for that. Everybody expects it. */
function isWaiting({ code, guards }: Event): boolean {
  return code === 'refused' && guards?.some((guard) => guard === 'boot-grace' || guard === 'cycle-in-flight') === true
}

/** Prints what happens, one line each, in the lab's own time. */
export class Narrator {
  readonly #write: (text: string) => void
  readonly #colour: boolean
  readonly #columns: number
  readonly #startMs: number
  #strangers = new Set<string>()
  #greeted: readonly string[] = []

  constructor(options: {
    readonly write: (text: string) => void
    readonly colour: boolean
    readonly columns: number
    readonly startMs: number
  }) {
    this.#write = options.write
    this.#colour = options.colour
    this.#columns = Math.min(options.columns || 120, 120)
    this.#startMs = options.startMs
  }

  /** The first answers of these hosts are shown in one line, once all of them have come. */
  greet(hosts: readonly string[]): void {
    this.#greeted = hosts
    this.#strangers = new Set(hosts)
  }

  /** The lab's own words: what was done to it. */
  stage(atMs: number, sentence: string): void {
    this.#line(atMs, this.#paint('36', '>'), '36', sentence)
  }

  narrate(event: Event): void {
    if (QUIET.has(event.code) || isWaiting(event)) return
    if (event.code === 'host-up' && event.host !== undefined && this.#strangers.delete(event.host)) {
      if (this.#strangers.size > 0) return
      return this.#line(event.at.monoMs, this.#paint('32', '✔'), '', `${list(this.#greeted)} are up.`)
    }
    const code = GOOD.has(event.code) ? '32' : COLOUR[event.severity]
    const mark = GOOD.has(event.code) ? '✔' : MARK[event.severity]
    this.#line(event.at.monoMs, this.#paint(code, mark), '', event.sentence)
  }

  /** A message that arrived in the lab's channel. */
  arrived(atMs: number, { how, text }: Arrival): void {
    this.#line(atMs, this.#paint('35', how === 'posted' ? '✉' : '✎'), '35', `discord: ${text}`)
  }

  heading(text: string): void {
    this.#write(`\n${this.#paint('1', text)}\n`)
  }

  /** A line as it stands; what is too long for the terminal goes on below, indented as it began. */
  plain(text: string): void {
    this.#write(`${wrap(text, this.#columns, /^ */.exec(text)?.[0] ?? '')}\n`)
  }

  /** Something and what it is, beside each other as far as there is room. */
  pairs(pairs: readonly Pair[]): void {
    const width = Math.max(...pairs.map(([name]) => name.length))
    const beside = width + MIN_WORDS <= this.#columns
    for (const [name, words] of pairs) {
      const indent = ' '.repeat(beside ? width + 4 : 6)
      const text = beside ? `  ${name.padEnd(width)}  ${words}` : `  ${name}\n${indent}${words}`
      for (const line of text.split('\n')) this.#write(`${wrap(line, this.#columns, indent)}\n`)
    }
  }

  #line(atMs: number, mark: string, colour: string, sentence: string): void {
    const clock = clockOf(atMs - this.#startMs)
    const indent = ' '.repeat(12)
    const words = wrap(sentence, this.#columns - indent.length, '')
    const text = words
      .split('\n')
      .map((line) => (colour === '' ? line : this.#paint(colour, line)))
      .join(`\n${indent}`)
    this.#write(`  ${clock}  ${mark} ${text}\n`)
  }

  #paint(code: string, text: string): string {
    return this.#colour && code !== '0' ? `\x1b[${code}m${text}\x1b[0m` : text
  }
}

/** `mm:ss` of the lab's time. */
function clockOf(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const minutes = Math.floor(seconds / 60)
  return `${String(minutes).padStart(2, '0')}:${String(seconds % 60).padStart(2, '0')}`
}

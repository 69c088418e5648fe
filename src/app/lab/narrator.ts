import { formatList } from '../../core/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Event } from '../../core/state/types.ts'
import type { ChannelUpdate } from './lab-channel.ts'

export type LabelledRow = readonly [name: string, words: string]

type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'magenta' | 'cyan'
/**
 * A function that colours text. It must come from the CLI, because the CLI escapes any terminal control sequences that
 * it did not generate itself.
 */
export type ColourFunction = (style: Style | undefined, text: string) => string

/**
 * The minimum width of the description column. If the terminal is too narrow, each description is printed below its
 * name instead.
 */
const MIN_DESCRIPTION_COLUMNS = 30
const INDENT = ' '.repeat(12)

/** These events are not printed. They still appear in the event history. */
const HIDDEN_EVENTS = new Set([
  'watchdog-started',
  'identity-pinned',
  'configuration-loaded',
  'claim-made',
  'cycle-planned',
  'outlets-turning-on',
  'watchdog-stopping',
])
const SEVERITY_MARKS: Record<Event['severity'], string> = { debug: '·', info: '·', warning: '!', critical: '✖' }
const SEVERITY_COLOURS = { debug: 'dim', info: undefined, warning: 'yellow', critical: 'red' } as const
const SUCCESS_EVENTS = new Set([
  'host-up',
  'host-recovered',
  'cycle-done',
  'guest-started',
  'outage-closed',
  'mapping-verified',
  'ups-on-mains',
  'ups-heard',
  'power-mains-back',
])

/**
 * Reports whether the event is an expected refusal of a power cycle. A refusal is expected while the host is booting or
 * is already being power-cycled.
 */
function isExpectedCycleRefusal({ code, guards }: Event): boolean {
  return code === 'refused' && guards?.some((guard) => guard === 'boot-grace' || guard === 'cycle-in-flight') === true
}

/**
 * Removes the list of probes and their errors from a message. The `events` and `explain` commands still show the list.
 */
function stripProbeDetails(sentence: string): string {
  return sentence.replace(/(?:: | \()(?:tcp|https?):\d+: .*/, '.')
}

/** Prints one line per event, with a timestamp in simulated time. */
export class Narrator {
  /** Whether edits of Discord messages are printed. The guided tour hides them to keep its output short. */
  showMessageEdits = true
  /** Whether Discord messages are printed in full, instead of only their headlines. */
  showMessageBodies = false
  readonly #write: (text: string) => void
  readonly #paint: ColourFunction
  readonly #columns: number
  readonly #startMs: number
  #pendingHosts = new Set<string>()
  #groupedHosts: readonly string[] = []

  constructor(options: {
    readonly write: (text: string) => void
    readonly paint: ColourFunction
    readonly columns: number
    readonly startMs: number
  }) {
    this.#write = options.write
    this.#paint = options.paint
    this.#columns = Math.min(options.columns || 120, 120)
    this.#startMs = options.startMs
  }

  /** Prints a single line once all of the given hosts are up, instead of the first `host-up` event of each host. */
  groupInitialHostUpEvents(hosts: readonly string[]): void {
    this.#groupedHosts = hosts
    this.#pendingHosts = new Set(hosts)
  }

  /** Prints a line that describes a change made to the lab, such as an injected fault. */
  printLabChange(atMs: number, sentence: string): void {
    this.#printLine(atMs, this.#paint('cyan', '>'), 'cyan', sentence)
  }

  narrate(event: Event): void {
    if (HIDDEN_EVENTS.has(event.code) || isExpectedCycleRefusal(event)) return
    if (event.code === 'host-up' && event.host !== undefined && this.#pendingHosts.delete(event.host)) {
      if (this.#pendingHosts.size > 0) return
      return this.#printLine(
        event.at.monoMs,
        this.#paint('green', '✔'),
        undefined,
        `${formatList(this.#groupedHosts)} are up.`,
      )
    }
    const style = SUCCESS_EVENTS.has(event.code) ? 'green' : SEVERITY_COLOURS[event.severity]
    const mark = SUCCESS_EVENTS.has(event.code) ? '✔' : SEVERITY_MARKS[event.severity]
    this.#printLine(event.at.monoMs, this.#paint(style, mark), undefined, stripProbeDetails(event.sentence))
  }

  /** Prints a message that was posted or edited in the lab's Discord channel. */
  printChannelMessage(atMs: number, { kind, text, body }: ChannelUpdate): void {
    if (kind === 'changed' && !this.showMessageEdits) return
    this.#printLine(atMs, this.#paint('magenta', kind === 'posted' ? '✉' : '✎'), 'magenta', `discord: ${text}`)
    if (!this.showMessageBodies) return
    for (const line of body.split('\n').filter(Boolean)) this.printWithoutTimestamp(`${INDENT}${line}`)
  }

  printPhoneMessage(atMs: number, text: string): void {
    this.#printLine(atMs, this.#paint('magenta', '✉'), 'magenta', `phone: ${text}`)
  }

  printHeading(text: string): void {
    this.#write(`\n${this.#paint('bold', text)}\n`)
  }

  /** Prints text without a timestamp. Long lines wrap and keep their indentation. */
  printWithoutTimestamp(text: string): void {
    this.#write(`${wrap(text, this.#columns, /^ */.exec(text)?.[0] ?? '')}\n`)
  }

  /** Prints text that the user will copy, and that must therefore stay on one line. */
  printUnwrapped(text: string): void {
    this.#write(`${text}\n`)
  }

  /** Prints names and their descriptions, in two columns if the terminal is wide enough. */
  printColumns(pairs: readonly LabelledRow[]): void {
    const width = Math.max(...pairs.map(([name]) => name.length))
    const fitsSideBySide = width + MIN_DESCRIPTION_COLUMNS <= this.#columns
    for (const [name, description] of pairs) {
      const indent = ' '.repeat(fitsSideBySide ? width + 4 : 6)
      const text = fitsSideBySide ? `  ${name.padEnd(width)}  ${description}` : `  ${name}\n${indent}${description}`
      for (const line of text.split('\n')) this.#write(`${wrap(line, this.#columns, indent)}\n`)
    }
  }

  #printLine(atMs: number, mark: string, style: Style | undefined, sentence: string): void {
    const timestamp = formatElapsed(atMs - this.#startMs)
    const description = wrap(sentence, this.#columns - INDENT.length, '')
    const text = description
      .split('\n')
      .map((line) => this.#paint(style, line))
      .join(`\n${INDENT}`)
    this.#write(`  ${timestamp}  ${mark} ${text}\n`)
  }
}

/** Formats the elapsed simulated time as `mm:ss`. */
function formatElapsed(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  const minutes = Math.floor(seconds / 60)
  return `${String(minutes).padStart(2, '0')}:${String(seconds % 60).padStart(2, '0')}`
}

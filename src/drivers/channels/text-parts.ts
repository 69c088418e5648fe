import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { escapeAndTruncate, noEscape } from './fit.ts'
import { alertLines, oneLine, severityLabel, titleContainsSummary, titleLine } from './wording.ts'

/**
 * The size limits of one post. `size` measures text as the channel does. It must be monotonic and at least the text's
 * length.
 */
export type TextLimits = {
  readonly maxTitle: number
  readonly maxText: number
  size(text: string): number
}

/** One post, which holds the message's alerts from `first` (inclusive) to `next` (exclusive). */
export type TextPart = {
  readonly title: string
  readonly text: string
  readonly first: number
  readonly next: number
  readonly alerts: readonly MessageAlert[]
}

/** If the alerts do not fit in one post, they are shortened to fit in about this many posts. */
const TARGET_POST_COUNT = 2
/** An alert is never shortened below this size, so that its summary stays readable. */
const MIN_ALERT_SIZE = 200
/** If truncating a line would leave less than this size, the line is dropped instead. */
const MIN_LINE_SIZE = 20
const PARAGRAPH_SEPARATOR = '\n\n'

/**
 * Splits a message into plain-text posts for channels with a length limit, starting at the alert with index `from`. An
 * alert is never split across posts and keeps at least the start of its summary. Resuming at the `next` of an earlier
 * post yields the same remaining posts.
 */
export function textParts(message: Message, limits: TextLimits, from = 0): readonly TextPart[] {
  const { size, maxText } = limits
  const footer = truncateToSize(oneLine(`— ${message.sender}`), Math.floor(maxText / 8), size)
  const late = truncateToSize(oneLine(message.late ?? ''), Math.floor(maxText / 4), size)
  const room = maxText - size(footer) - size(PARAGRAPH_SEPARATOR)
  const blocks = renderAlertBlocks(message, room - size(late) - size(PARAGRAPH_SEPARATOR), size).slice(from)
  const parts: TextPart[] = []
  let first = from
  let texts = late === '' || from > 0 ? [] : [late]
  const close = (next: number) => {
    const alerts = message.alerts.slice(first, next)
    const text = [...texts, footer].join(PARAGRAPH_SEPARATOR)
    parts.push({ title: titleOf(message, first, next, limits), text, first, next, alerts })
    texts = []
    first = next
  }
  for (const [index, block] of blocks.entries()) {
    if (first < from + index && size([...texts, block].join(PARAGRAPH_SEPARATOR)) > room) close(from + index)
    texts.push(block)
  }
  close(message.alerts.length)
  return parts
}

/** Renders each alert as a block of lines that fits in one post. */
function renderAlertBlocks(message: Message, room: number, size: TextLimits['size']): string[] {
  const blocks = message.alerts.map((alert) => linesOf(alert, message))
  const total = blocks.reduce((sum, lines) => sum + size(lines.join('\n')) + size(PARAGRAPH_SEPARATOR), 0)
  const share = Math.floor((room * TARGET_POST_COUNT) / Math.max(1, blocks.length)) - size(PARAGRAPH_SEPARATOR)
  const max = total <= room ? room : Math.min(room, Math.max(MIN_ALERT_SIZE, share))
  return blocks.map((lines) => fitLines(lines, max, size))
}

function fitLines(lines: readonly string[], max: number, size: TextLimits['size']): string {
  let text = ''
  for (const line of lines) {
    const whole = text === '' ? line : `${text}\n${line}`
    if (size(whole) > max) {
      const readable = text === '' || max - size(`${text}\n`) >= MIN_LINE_SIZE
      return readable ? truncateToSize(whole, max, size) : text
    }
    text = whole
  }
  return text
}

function linesOf(alert: MessageAlert, message: Message): string[] {
  const lines = alertLines(alert, message)
  return titleContainsSummary(message) ? lines : [oneLine(`${severityLabel(alert)} ${alert.summary}`), ...lines]
}

function titleOf(message: Message, first: number, next: number, { maxTitle, size }: TextLimits): string {
  const all = message.alerts.length
  const which = first === 0 && next === all ? '' : ` (${first + 1}–${next} of ${all})`
  return `${truncateToSize(titleLine(message), maxTitle - size(which), size)}${which}`
}

function truncateToSize(text: string, max: number, size: TextLimits['size']): string {
  return escapeAndTruncate(text, max, noEscape, size)
}

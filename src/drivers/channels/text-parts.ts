import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { escapeAndTruncate, noEscape } from './escape-and-truncate.ts'
import { alertLines, oneLine, severityLabel, titleContainsSummary, titleLine } from './format.ts'

/**
 * The size limits of one post. `measure` returns the size of a text in the channel's own unit. Its result must be at
 * least `text.length`, and must not decrease as the text grows.
 */
export type TextLimits = {
  readonly maxTitleSize: number
  readonly maxText: number
  measure(text: string): number
}

/** One post, which holds the message's alerts from `startIndex` (inclusive) to `endIndex` (exclusive). */
export type TextPart = {
  readonly title: string
  readonly text: string
  readonly startIndex: number
  readonly endIndex: number
  readonly alerts: readonly MessageAlert[]
}

/** If the alerts do not fit in one post, they are shortened to fit in about this many posts. */
const TARGET_POST_COUNT = 2
/** An alert is never shortened below this size, so that its summary stays readable. */
const MIN_ALERT_SIZE = 200
/** The minimum size of a truncated line. If less space is left, the line is dropped. */
const MIN_LINE_SIZE = 20
const PARAGRAPH_SEPARATOR = '\n\n'
const REST_OF_REPORT = 'For the rest, run `proxmox-watchdog report`.'

/**
 * Splits a message into plain-text posts for channels with a length limit, starting with the alert at `startIndex`. An
 * alert is never split across posts. A long alert is truncated, but the start of its summary is always kept. A retry
 * can pass the `endIndex` of the last sent post as `startIndex`, and the remaining posts will be the same.
 */
export function splitIntoTextParts(message: Message, limits: TextLimits, startIndex = 0): readonly TextPart[] {
  const { measure, maxText } = limits
  const footer = truncateToSize(oneLine(`— ${message.sender}`), Math.floor(maxText / 8), measure)
  const delayNote = truncateToSize(oneLine(message.late ?? ''), Math.floor(maxText / 4), measure)
  const availableSize = maxText - measure(footer) - measure(PARAGRAPH_SEPARATOR)
  const blocks = renderAlertBlocks(
    message,
    availableSize - measure(delayNote) - measure(PARAGRAPH_SEPARATOR),
    measure,
  ).slice(startIndex)
  const parts: TextPart[] = []
  let first = startIndex
  let texts = delayNote === '' || startIndex > 0 ? [] : [delayNote]
  const flushPart = (endIndex: number) => {
    const alerts = message.alerts.slice(first, endIndex)
    const text = [...texts, footer].join(PARAGRAPH_SEPARATOR)
    parts.push({ title: formatPartTitle(message, first, endIndex, limits), text, startIndex: first, endIndex, alerts })
    texts = []
    first = endIndex
  }
  for (const [index, block] of blocks.entries()) {
    if (first < startIndex + index && measure([...texts, block].join(PARAGRAPH_SEPARATOR)) > availableSize)
      flushPart(startIndex + index)
    texts.push(block)
  }
  flushPart(message.alerts.length)
  return parts
}

/** Renders each alert as a block of lines that fits in one post. */
function renderAlertBlocks(message: Message, availableSize: number, size: TextLimits['measure']): string[] {
  const blocks = message.alerts.map((alert) => renderAlertLines(alert, message))
  const total = blocks.reduce((sum, lines) => sum + size(lines.join('\n')) + size(PARAGRAPH_SEPARATOR), 0)
  const share = Math.floor((availableSize * TARGET_POST_COUNT) / Math.max(1, blocks.length)) - size(PARAGRAPH_SEPARATOR)
  const max = total <= availableSize ? availableSize : Math.min(availableSize, Math.max(MIN_ALERT_SIZE, share))
  const shorten = message.kind === 'report' ? fitReportLines : fitLines
  return blocks.map((lines) => shorten(lines, max, size))
}

/** Leaves out the last lines of a weekly report that is too long, so that no advice ends in the middle. */
function fitReportLines(lines: readonly string[], max: number, size: TextLimits['measure']): string {
  const kept = [...lines]
  let text = kept.join('\n')
  while (size(text) > max && kept.pop() !== undefined) text = [...kept, REST_OF_REPORT].join('\n')
  return truncateToSize(text, max, size)
}

function fitLines(lines: readonly string[], max: number, size: TextLimits['measure']): string {
  let text = ''
  for (const line of lines) {
    const candidate = text === '' ? line : `${text}\n${line}`
    if (size(candidate) > max) {
      const readable = text === '' || max - size(`${text}\n`) >= MIN_LINE_SIZE
      return readable ? truncateToSize(candidate, max, size) : text
    }
    text = candidate
  }
  return text
}

function renderAlertLines(alert: MessageAlert, message: Message): string[] {
  const lines = alertLines(alert, message)
  return titleContainsSummary(message) ? lines : [oneLine(`${severityLabel(alert)} ${alert.summary}`), ...lines]
}

function formatPartTitle(message: Message, first: number, next: number, { maxTitleSize, measure }: TextLimits): string {
  const alertCount = message.alerts.length
  const rangeSuffix = first === 0 && next === alertCount ? '' : ` (${first + 1}–${next} of ${alertCount})`
  return `${truncateToSize(titleLine(message), maxTitleSize - measure(rangeSuffix), measure)}${rangeSuffix}`
}

function truncateToSize(text: string, max: number, size: TextLimits['measure']): string {
  return escapeAndTruncate(text, max, noEscape, size)
}

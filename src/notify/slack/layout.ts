import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { type Escape, longestBeginning } from '../fit.ts'
import { linesWithoutLinks, links } from '../links.ts'
import { type Part, packed, share, written } from '../parts.ts'
import { alertLines, isAllInTitle, mark, oneLine, titleLine } from '../wording.ts'

/** Of 50 blocks that a message may have: three for each alert, and the head. */
const MAX_ALERTS = 15
/** The documentation names no limit over all blocks. There is one a little above 13,000: `msg_blocks_too_long`. */
const MAX_IN_BLOCKS = 9000
/** Longer text is not shown well: https://docs.slack.dev/changelog/2018-truncating-really-long-messages */
const MAX_PLAIN = 4000
/** Of 3000 in a section; so three go into one post. */
const MAX_OF_AN_ALERT = 2900
const MAX_TITLE = 400
const MAX_LATE = 400

/** `text` is what notifications show, and all that there is without `blocks`; `mrkdwn: false`: its markup is text. */
export type Post = { readonly text: string; readonly mrkdwn: false; readonly blocks?: readonly Block[] }

export type Layout = { readonly message: Message; readonly plain: boolean; readonly mention: readonly string[] }

/**
 * The posts that hold the alerts from the one numbered `from` on. A long alert is cut, and the more so the more of them
 * there are; none is left out. The same alerts come in the same posts wherever it begins.
 */
export function partsFrom(from: number, layout: Layout): Iterable<Part<Post>> {
  return layout.plain ? plainParts(from, layout) : richParts(from, layout)
}

function* richParts(from: number, layout: Layout): Generator<Part<Post>> {
  const { message } = layout
  const max = share(message.alerts.length, { total: 40_000, min: 400, max: MAX_OF_AN_ALERT })
  const bodies = written(message.alerts.slice(from), (alert) => blocksOf(alert, message, max))
  const text = longestBeginning(titleLine(message), MAX_TITLE, asText)
  let isFirst = from === 0
  for (const group of packed(bodies, { count: MAX_ALERTS, size: MAX_IN_BLOCKS, sizeOf })) {
    const body = group.flatMap((blocks, nth) => (nth === 0 ? blocks : [DIVIDER, ...blocks]))
    yield { alerts: group.length, body: { text, mrkdwn: false, blocks: [...headOf(layout, isFirst), ...body] } }
    isFirst = false
  }
}

function headOf({ message, mention }: Layout, isFirst: boolean): Block[] {
  const title = titleLine(message)
  if (!isFirst) return [header(title, ' (continued)')]
  const pinged = mentions(message, mention)
  return [
    header(title),
    ...(pinged === '' ? [] : [markup(pinged)]),
    ...(message.late === undefined || oneLine(message.late) === '' ? [] : [section(oneLine(message.late), MAX_LATE)]),
  ]
}

/** One alert in at most `max` characters. Links that would leave too little for words stay text. */
function blocksOf(alert: MessageAlert, message: Message, max: number): Block[] {
  const head = isAllInTitle(message) ? [] : [oneLine(`${mark(alert)} ${alert.summary}`)]
  const found = links(alert)
  const row = found.length === 0 ? [] : [linkRow(found)]
  if (sizeOf(row) > max / 3) return [section([...head, ...alertLines(alert, message)].join('\n'), max)]
  return [section([...head, ...linesWithoutLinks(alert, message)].join('\n'), max - sizeOf(row)), ...row]
}

function* plainParts(from: number, { message, mention }: Layout): Generator<Part<Post>> {
  const title = longestBeginning(titleLine(message), MAX_TITLE, asText)
  const late = longestBeginning(oneLine(message.late ?? ''), MAX_LATE, asText)
  const first = [mentions(message, mention), title, late].filter((line) => line !== '').join('\n')
  const next = `${title} (continued)`
  const room = MAX_PLAIN - Math.max(first.length, next.length)
  const max = share(message.alerts.length, { total: 20_000, min: 400, max: room - 2 })
  const texts = written(message.alerts.slice(from), (alert) => {
    const head = isAllInTitle(message) ? [] : [oneLine(`${mark(alert)} ${alert.summary}`)]
    return longestBeginning([...head, ...alertLines(alert, message)].join('\n'), max, asText)
  })
  let head = from === 0 ? first : next
  for (const group of packed(texts, { count: MAX_PLAIN, size: room, sizeOf: (text) => text.length + 2 })) {
    yield { alerts: group.length, body: { text: [head, ...group].join('\n\n'), mrkdwn: false } }
    head = next
  }
}

function mentions({ kind, status }: Message, mention: readonly string[]): string {
  const rings = kind === 'test' || (kind === 'alerts' && status === 'firing')
  return rings ? [...new Set(mention)].map(pingOf).join(' ') : ''
}

function pingOf(mention: string): string {
  const [kind, id] = mention.split(':')
  if (id === undefined) return `<!${kind}>`
  return kind === 'user' ? `<@${id}>` : `<!subteam^${id}>`
}

/** No markup: `*`, `_` and `:fire:` stay what they are. */
type PlainText = { readonly type: 'plain_text'; readonly text: string; readonly emoji: false }
/** `verbatim`: nothing in it becomes a link or a mention by itself. */
type Markup = { readonly type: 'mrkdwn'; readonly text: string; readonly verbatim: true }

/** The few kinds of https://docs.slack.dev/reference/block-kit/blocks that are used. */
type Block =
  | { readonly type: 'header'; readonly text: PlainText }
  | { readonly type: 'section'; readonly text: PlainText | Markup }
  | { readonly type: 'context'; readonly elements: readonly Markup[] }
  | { readonly type: 'divider' }

const MAX_HEADER = 150
const DIVIDER: Block = { type: 'divider' }

export function header(text: string, ending = ''): Block {
  const beginning = longestBeginning(text, MAX_HEADER - ending.length, asText)
  return { type: 'header', text: { type: 'plain_text', text: `${beginning}${ending}`, emoji: false } }
}

/** Text from outside, of at most 3000 characters. */
export function section(text: string, max: number): Block {
  return { type: 'section', text: { type: 'plain_text', text: longestBeginning(text, max, asText), emoji: false } }
}

/** Markup that the watchdog wrote itself. */
export function markup(text: string): Block {
  return { type: 'section', text: { type: 'mrkdwn', text, verbatim: true } }
}

function linkRow(links: readonly { readonly word: string; readonly address: string }[]): Block {
  const elements = links.map(({ word, address }) => {
    // `&` is the only one of the characters to be escaped that is in an address.
    return { type: 'mrkdwn', text: `<${address.replaceAll('&', '&amp;')}|${word}>`, verbatim: true } as const
  })
  return { type: 'context', elements }
}

/** How many characters of text are in it. */
function sizeOf(blocks: readonly Block[]): number {
  return blocks.reduce((sum, block) => {
    if (block.type === 'divider') return sum
    const texts = block.type === 'context' ? block.elements : [block.text]
    return texts.reduce((size, { text }) => size + text.length, sum)
  }, 0)
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }

/**
 * Text from outside: Slack reads a control sequence, such as a mention or a link, only between `<` and `>`.
 * https://docs.slack.dev/messaging/formatting-message-text#escaping
 */
const asText: Escape = (character) => ENTITIES[character] ?? character

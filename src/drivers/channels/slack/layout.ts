import type { Message, MessageAlert } from '../../../ports/notifier.ts'
import { type EscapeFunction, escapeAndTruncate } from '../escape-and-truncate.ts'
import { alertLines, oneLine, severityLabel, titleContainsSummary, titleLine } from '../format.ts'
import { alertLinks, linesWithoutLinks } from '../links.ts'
import { type MessagePart, mapLazily, packIntoGroups, sizePerAlert } from '../message-parts.ts'

/** Slack allows 50 blocks per post. Each alert needs up to three blocks, and the rest are reserved for the heading. */
const MAX_ALERTS_PER_POST = 15
/** Slack has an undocumented limit of just over 13,000 characters for all blocks (`msg_blocks_too_long`). */
const MAX_TOTAL_BLOCK_LENGTH = 9000
/**
 * Slack recommends at most this many characters per message
 * (https://docs.slack.dev/changelog/2018-truncating-really-long-messages).
 */
const MAX_PLAIN_TEXT_LENGTH = 4000
/** Slack allows 3000 characters per section. This slightly lower limit lets three alerts fit in one post. */
const MAX_ALERT_LENGTH = 2900
const MAX_TITLE_LENGTH = 400
const MAX_DELAY_NOTE_LENGTH = 400

/**
 * The body of a post. `text` appears in notifications, and is the whole message if there are no `blocks`. Setting
 * `mrkdwn` to false disables markup in `text`.
 */
export type Post = { readonly text: string; readonly mrkdwn: false; readonly blocks?: readonly Block[] }

export type LayoutOptions = {
  readonly message: Message
  readonly isPlainText: boolean
  readonly mention: readonly string[]
}

/**
 * Splits the alerts into posts, starting at `startIndex`. If there are many alerts, each is shortened, but none is
 * omitted. A retry can resume at the first unsent alert, and the remaining posts will be the same.
 */
export function splitIntoSlackPosts(startIndex: number, layout: LayoutOptions): Iterable<MessagePart<Post>> {
  return layout.isPlainText ? buildPlainTextPosts(startIndex, layout) : buildBlockPosts(startIndex, layout)
}

function* buildBlockPosts(startIndex: number, layout: LayoutOptions): Generator<MessagePart<Post>> {
  const { message } = layout
  const max = sizePerAlert(message.alerts.length, { total: 40_000, min: 400, max: MAX_ALERT_LENGTH })
  const bodies = mapLazily(message.alerts.slice(startIndex), (alert) => buildAlertBlocks(alert, message, max))
  const text = escapeAndTruncate(titleLine(message), MAX_TITLE_LENGTH, escapeText)
  let isFirst = startIndex === 0
  for (const group of packIntoGroups(bodies, {
    count: MAX_ALERTS_PER_POST,
    size: MAX_TOTAL_BLOCK_LENGTH,
    measureSize: blocksLength,
  })) {
    const body = group.flatMap((blocks, index) => (index === 0 ? blocks : [DIVIDER, ...blocks]))
    yield {
      alertCount: group.length,
      body: { text, mrkdwn: false, blocks: [...buildHeadingBlocks(layout, isFirst), ...body] },
    }
    isFirst = false
  }
}

function buildHeadingBlocks({ message, mention }: LayoutOptions, isFirst: boolean): Block[] {
  const title = titleLine(message)
  if (!isFirst) return [headerBlock(title, ' (continued)')]
  const mentions = formatMentions(message, mention)
  return [
    headerBlock(title),
    ...(mentions === '' ? [] : [markupSection(mentions)]),
    ...(message.late === undefined || oneLine(message.late) === ''
      ? []
      : [sectionBlock(oneLine(message.late), MAX_DELAY_NOTE_LENGTH)]),
  ]
}

/**
 * Renders one alert in at most `max` characters. Links are rendered as text if they would take more than a third of
 * `max`.
 */
function buildAlertBlocks(alert: MessageAlert, message: Message, max: number): Block[] {
  const heading = titleContainsSummary(message) ? [] : [oneLine(`${severityLabel(alert)} ${alert.summary}`)]
  const links = alertLinks(alert)
  const row = links.length === 0 ? [] : [linksBlock(links)]
  if (blocksLength(row) > max / 3) return [sectionBlock([...heading, ...alertLines(alert, message)].join('\n'), max)]
  return [sectionBlock([...heading, ...linesWithoutLinks(alert, message)].join('\n'), max - blocksLength(row)), ...row]
}

function* buildPlainTextPosts(startIndex: number, { message, mention }: LayoutOptions): Generator<MessagePart<Post>> {
  const title = escapeAndTruncate(titleLine(message), MAX_TITLE_LENGTH, escapeText)
  const delayNote = escapeAndTruncate(oneLine(message.late ?? ''), MAX_DELAY_NOTE_LENGTH, escapeText)
  const firstHeading = [formatMentions(message, mention), title, delayNote].filter((line) => line !== '').join('\n')
  const continuedHeading = `${title} (continued)`
  const availableLength = MAX_PLAIN_TEXT_LENGTH - Math.max(firstHeading.length, continuedHeading.length)
  const max = sizePerAlert(message.alerts.length, { total: 20_000, min: 400, max: availableLength - 2 })
  const texts = mapLazily(message.alerts.slice(startIndex), (alert) => {
    const heading = titleContainsSummary(message) ? [] : [oneLine(`${severityLabel(alert)} ${alert.summary}`)]
    return escapeAndTruncate([...heading, ...alertLines(alert, message)].join('\n'), max, escapeText)
  })
  let heading = startIndex === 0 ? firstHeading : continuedHeading
  for (const group of packIntoGroups(texts, {
    count: MAX_PLAIN_TEXT_LENGTH,
    size: availableLength,
    measureSize: (text) => text.length + 2,
  })) {
    yield { alertCount: group.length, body: { text: [heading, ...group].join('\n\n'), mrkdwn: false } }
    heading = continuedHeading
  }
}

function formatMentions({ kind, status, isSilent }: Message, mention: readonly string[]): string {
  const shouldMention = kind === 'test' || (kind === 'alerts' && status === 'firing' && isSilent !== true)
  return shouldMention ? [...new Set(mention)].map(formatMention).join(' ') : ''
}

function formatMention(mention: string): string {
  const [kind, id] = mention.split(':')
  if (id === undefined) return `<!${kind}>`
  return kind === 'user' ? `<@${id}>` : `<!subteam^${id}>`
}

/** A text object without markup, in which `*`, `_` and `:fire:` are shown literally. */
type PlainText = { readonly type: 'plain_text'; readonly text: string; readonly emoji: false }
/** A text object with markup. `verbatim` stops Slack from creating links and mentions automatically. */
type Markup = { readonly type: 'mrkdwn'; readonly text: string; readonly verbatim: true }

/** The block types that this channel uses (https://docs.slack.dev/reference/block-kit/blocks). */
type Block =
  | { readonly type: 'header'; readonly text: PlainText }
  | { readonly type: 'section'; readonly text: PlainText | Markup }
  | { readonly type: 'context'; readonly elements: readonly Markup[] }
  | { readonly type: 'divider' }

const MAX_HEADER_LENGTH = 150
const DIVIDER: Block = { type: 'divider' }

export function headerBlock(text: string, suffix = ''): Block {
  const truncated = escapeAndTruncate(text, MAX_HEADER_LENGTH - suffix.length, escapeText)
  return { type: 'header', text: { type: 'plain_text', text: `${truncated}${suffix}`, emoji: false } }
}

/** Builds a section from untrusted text. `max` must not exceed 3000 characters. */
export function sectionBlock(text: string, max: number): Block {
  return { type: 'section', text: { type: 'plain_text', text: escapeAndTruncate(text, max, escapeText), emoji: false } }
}

/** Builds a section from trusted markup that the watchdog generated. */
export function markupSection(text: string): Block {
  return { type: 'section', text: { type: 'mrkdwn', text, verbatim: true } }
}

function linksBlock(links: readonly { readonly label: string; readonly address: string }[]): Block {
  const elements = links.map(({ label, address }) => {
    // Only `&` needs escaping, because `<` and `>` are already percent-encoded in the URL.
    return { type: 'mrkdwn', text: `<${address.replaceAll('&', '&amp;')}|${label}>`, verbatim: true } as const
  })
  return { type: 'context', elements }
}

/** Returns the number of text characters in the blocks. */
function blocksLength(blocks: readonly Block[]): number {
  return blocks.reduce((sum, block) => {
    if (block.type === 'divider') return sum
    const texts = block.type === 'context' ? block.elements : [block.text]
    return texts.reduce((size, { text }) => size + text.length, sum)
  }, 0)
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }

/**
 * Escapes untrusted text. Slack recognises mentions, links and other control sequences only between `<` and `>`
 * (https://docs.slack.dev/messaging/formatting-message-text#escaping).
 */
const escapeText: EscapeFunction = (character) => ENTITIES[character] ?? character

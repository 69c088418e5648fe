import type { Button } from '../../../ports/buttons.ts'
import type { Message, MessageAlert } from '../../../ports/notifier.ts'
import { type EscapeFunction, escapeAndTruncate } from '../escape-and-truncate.ts'
import { oneLine, severityLabel, titleContainsSummary, titleLine } from '../format.ts'
import { alertLinks, linesWithoutLinks } from '../links.ts'
import { type MessagePart, mapLazily, packIntoGroups, sizePerAlert } from '../message-parts.ts'

/**
 * The maximum number of characters in a message, not counting markup (https://core.telegram.org/bots/api#sendmessage).
 */
const MAX_TEXT_LENGTH = 4096
const MAX_TITLE_LENGTH = 300
const MAX_DELAY_NOTE_LENGTH = 300
const MAX_HEADLINE_LENGTH = 300

export type Post = {
  readonly text: string
  readonly parse_mode?: 'HTML'
  readonly disable_notification?: true
  readonly reply_markup?: Keyboard
}

type Keyboard = { readonly inline_keyboard: { readonly text: string; readonly callback_data: string }[][] }

/**
 * Splits the alerts into posts, starting at `startIndex`. In a message with many alerts, each alert is shortened, but
 * none is omitted. A retry can resume at the first unsent alert, and the remaining posts will be the same. The
 * buttons go under the last post.
 */
export function* splitIntoTelegramPosts(
  startIndex: number,
  message: Message,
  plain: boolean,
  buttons: readonly Button[] = [],
): Generator<MessagePart<Post>> {
  const format = plain ? PLAIN_FORMAT : HTML_FORMAT
  const title = format.bold(format.text(titleLine(message), MAX_TITLE_LENGTH))
  const delayNote = format.text(oneLine(message.late ?? ''), MAX_DELAY_NOTE_LENGTH)
  const firstHeading = delayNote === '' ? title : `${title}\n${delayNote}`
  const continuedHeading = `${title} (continued)`
  const availableLength =
    MAX_TEXT_LENGTH - Math.max(format.measureSize(firstHeading), format.measureSize(continuedHeading))
  const max = sizePerAlert(message.alerts.length, { total: 20_000, min: 500, max: availableLength - 2 })
  const texts = mapLazily(message.alerts.slice(startIndex), (alert) => renderAlert(alert, message, format, max))
  let heading = startIndex === 0 ? firstHeading : continuedHeading
  let remainingCount = message.alerts.length - startIndex
  for (const group of packIntoGroups(texts, {
    count: MAX_TEXT_LENGTH,
    size: availableLength,
    measureSize: (text) => format.measureSize(text) + 2,
  })) {
    const text = [heading, ...group].join('\n\n')
    const post: Post = plain ? { text } : { text, parse_mode: 'HTML' }
    remainingCount -= group.length
    yield { alertCount: group.length, body: remainingCount === 0 ? addButtons(post, buttons) : post }
    heading = continuedHeading
  }
}

/** Gives each button its own row, so that a phone has room for its label. */
function addButtons(post: Post, buttons: readonly Button[]): Post {
  if (buttons.length === 0) return post
  const rows = buttons.map(({ label, key }) => [{ text: oneLine(label), callback_data: key }])
  return { ...post, reply_markup: { inline_keyboard: rows } }
}

/** Renders the silent answer to a press. */
export function renderAnswer(text: string): Post {
  return { text: PLAIN_FORMAT.text(oneLine(text), MAX_TEXT_LENGTH), disable_notification: true }
}

/**
 * Renders one alert in at most `max` characters. Links are omitted if they would take more than half of the space left
 * after the heading.
 */
function renderAlert(alert: MessageAlert, message: Message, format: TextFormat, max: number): string {
  const heading = titleContainsSummary(message)
    ? ''
    : `${format.bold(format.text(oneLine(`${severityLabel(alert)} ${alert.summary}`), MAX_HEADLINE_LENGTH))}\n`
  const links = alertLinks(alert).map(({ label, address }) => format.link(label, address))
  const row = links.length === 0 ? '' : `\n${links.join(format === HTML_FORMAT ? ' · ' : '\n')}`
  const remainingLength = max - format.measureSize(heading)
  const linksSuffix = format.measureSize(row) <= remainingLength / 2 ? row : ''
  const lines = linesWithoutLinks(alert, message).join('\n')
  return `${heading}${format.text(lines, remainingLength - format.measureSize(linksSuffix))}${linksSuffix}`
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }
/** An invisible character that prevents an `@name` from being treated as a mention. */
const WORD_JOINER = '\u2060'

/**
 * Escapes untrusted text for `parse_mode` HTML (https://core.telegram.org/bots/api#html-style). Telegram treats `@name`
 * as a mention in every mode and has no escape for it, so a word joiner is inserted.
 */
const escapeHtml: EscapeFunction = (character, index, text) =>
  ENTITIES[character] ?? escapeMention(character, index, text)

/** Neutralizes mentions in untrusted text. */
const escapeMention: EscapeFunction = (character, index, text) => {
  if (character !== '@' || !/[A-Za-z]/.test(text[index + 1] ?? '') || /\w/.test(text[index - 1] ?? '')) return character
  return `@${WORD_JOINER}`
}

/** Matches an `@` in a URL that Telegram would treat as a mention. In a URL, the `@` can be percent-encoded. */
const MENTION_IN_URL = /(?<!\w)@(?=[A-Za-z])/g

type TextFormat = {
  /** Escapes untrusted text and truncates it to `max` characters, not counting markup. */
  text(raw: string, max: number): string
  bold(formatted: string): string
  link(label: string, address: string): string
  measureSize(formatted: string): number
}

const HTML_FORMAT: TextFormat = {
  text: (raw, max) => escapeAndTruncate(raw, max, escapeHtml, (piece) => (piece.startsWith('&') ? 1 : piece.length)),
  bold: (formatted) => `<b>${formatted}</b>`,
  link: (label, address) => `<a href="${address.replaceAll('&', '&amp;')}">${label}</a>`,
  measureSize: (formatted) => formatted.replace(/<[^>]*>/g, '').replace(/&\w+;/g, '&').length,
}

const PLAIN_FORMAT: TextFormat = {
  text: (raw, max) => escapeAndTruncate(raw, max, escapeMention),
  bold: (formatted) => formatted,
  link: (label, address) => `${label}: ${address.replace(MENTION_IN_URL, '%40')}`,
  measureSize: (formatted) => formatted.length,
}

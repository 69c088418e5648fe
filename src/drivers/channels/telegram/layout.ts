import type { Message, MessageAlert } from '../../../ports/notifier.ts'
import { type EscapeFunction, escapeAndTruncate } from '../fit.ts'
import { alertLinks, linesWithoutLinks } from '../links.ts'
import { type MessagePart, mapLazily, packIntoGroups, sizePerAlert } from '../parts.ts'
import { oneLine, severityLabel, titleContainsSummary, titleLine } from '../wording.ts'

/**
 * The maximum number of characters in a message, not counting markup (https://core.telegram.org/bots/api#sendmessage).
 */
const MAX_TEXT_LENGTH = 4096
const MAX_TITLE_LENGTH = 300
const MAX_DELAY_NOTE_LENGTH = 300
const MAX_HEADLINE_LENGTH = 300

export type Post = { readonly text: string; readonly parse_mode?: 'HTML' }

/**
 * Splits the alerts from index `from` onward into posts. Alerts are shortened more if there are many, but none is
 * omitted. A retry that starts at a later post groups the remaining alerts in the same way.
 */
export function* partsFrom(from: number, message: Message, plain: boolean): Generator<MessagePart<Post>> {
  const form = plain ? PLAIN_FORMAT : HTML_FORMAT
  const title = form.bold(form.text(titleLine(message), MAX_TITLE_LENGTH))
  const late = form.text(oneLine(message.late ?? ''), MAX_DELAY_NOTE_LENGTH)
  const first = late === '' ? title : `${title}\n${late}`
  const next = `${title} (continued)`
  const room = MAX_TEXT_LENGTH - Math.max(form.sizeOf(first), form.sizeOf(next))
  const max = sizePerAlert(message.alerts.length, { total: 20_000, min: 500, max: room - 2 })
  const texts = mapLazily(message.alerts.slice(from), (alert) => renderAlert(alert, message, form, max))
  let head = from === 0 ? first : next
  for (const group of packIntoGroups(texts, {
    count: MAX_TEXT_LENGTH,
    size: room,
    sizeOf: (text) => form.sizeOf(text) + 2,
  })) {
    const text = [head, ...group].join('\n\n')
    yield { alerts: group.length, body: plain ? { text } : { text, parse_mode: 'HTML' } }
    head = next
  }
}

/** Renders one alert in at most `max` characters. Links are omitted if they would take too much of the room. */
function renderAlert(alert: MessageAlert, message: Message, form: TextFormat, max: number): string {
  const head = titleContainsSummary(message)
    ? ''
    : `${form.bold(form.text(oneLine(`${severityLabel(alert)} ${alert.summary}`), MAX_HEADLINE_LENGTH))}\n`
  const found = alertLinks(alert).map(({ word, address }) => form.link(word, address))
  const row = found.length === 0 ? '' : `\n${found.join(form === HTML_FORMAT ? ' · ' : '\n')}`
  const left = max - form.sizeOf(head)
  const kept = form.sizeOf(row) <= left / 2 ? row : ''
  const lines = linesWithoutLinks(alert, message).join('\n')
  return `${head}${form.text(lines, left - form.sizeOf(kept))}${kept}`
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }
/** An invisible character that prevents an `@name` from being treated as a mention. */
const WORD_JOINER = '\u2060'

/**
 * Escapes untrusted text for `parse_mode` HTML (https://core.telegram.org/bots/api#html-style). Telegram treats `@name`
 * as a mention in every mode and has no escape for it, so a word joiner is inserted.
 */
const escapeHtml: EscapeFunction = (character, at, text) => ENTITIES[character] ?? escapeMention(character, at, text)

/** Neutralizes mentions in untrusted text. */
const escapeMention: EscapeFunction = (character, at, text) => {
  if (character !== '@' || !/[A-Za-z]/.test(text[at + 1] ?? '') || /\w/.test(text[at - 1] ?? '')) return character
  return `@${WORD_JOINER}`
}

/** Matches an `@` that would start a mention inside a URL, where it can be percent-encoded instead. */
const MENTION_IN_URL = /(?<!\w)@(?=[A-Za-z])/g

type TextFormat = {
  /** Escapes untrusted text and truncates it to `max` characters, not counting markup. */
  text(from: string, max: number): string
  bold(written: string): string
  link(word: string, address: string): string
  sizeOf(written: string): number
}

const HTML_FORMAT: TextFormat = {
  text: (from, max) => escapeAndTruncate(from, max, escapeHtml, (piece) => (piece.startsWith('&') ? 1 : piece.length)),
  bold: (written) => `<b>${written}</b>`,
  link: (word, address) => `<a href="${address.replaceAll('&', '&amp;')}">${word}</a>`,
  sizeOf: (written) => written.replace(/<[^>]*>/g, '').replace(/&\w+;/g, '&').length,
}

const PLAIN_FORMAT: TextFormat = {
  text: (from, max) => escapeAndTruncate(from, max, escapeMention),
  bold: (written) => written,
  link: (word, address) => `${word}: ${address.replace(MENTION_IN_URL, '%40')}`,
  sizeOf: (written) => written.length,
}

import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { type Escape, longestBeginning } from '../fit.ts'
import { linesWithoutLinks, links } from '../links.ts'
import { type Part, packed, share, written } from '../parts.ts'
import { isAllInTitle, mark, oneLine, titleLine } from '../wording.ts'

/** Characters of a message, after its markup was read: https://core.telegram.org/bots/api#sendmessage */
const MAX_TEXT = 4096
const MAX_TITLE = 300
const MAX_LATE = 300
const MAX_HEADLINE = 300

export type Post = { readonly text: string; readonly parse_mode?: 'HTML' }

/**
 * The posts that hold the alerts from the one numbered `from` on. A long alert is cut, and the more so the more of them
 * there are; none is left out. The same alerts come in the same posts wherever it begins.
 */
export function* partsFrom(from: number, message: Message, plain: boolean): Generator<Part<Post>> {
  const form = plain ? PLAIN : HTML
  const title = form.bold(form.text(titleLine(message), MAX_TITLE))
  const late = form.text(oneLine(message.late ?? ''), MAX_LATE)
  const first = late === '' ? title : `${title}\n${late}`
  const next = `${title} (continued)`
  const room = MAX_TEXT - Math.max(form.sizeOf(first), form.sizeOf(next))
  const max = share(message.alerts.length, { total: 20_000, min: 500, max: room - 2 })
  const texts = written(message.alerts.slice(from), (alert) => textOf(alert, message, form, max))
  let head = from === 0 ? first : next
  for (const group of packed(texts, { count: MAX_TEXT, size: room, sizeOf: (text) => form.sizeOf(text) + 2 })) {
    const text = [head, ...group].join('\n\n')
    yield { alerts: group.length, body: plain ? { text } : { text, parse_mode: 'HTML' } }
    head = next
  }
}

/** One alert in at most `max` characters. Links that would leave too little for words are left out. */
function textOf(alert: MessageAlert, message: Message, form: Form, max: number): string {
  const head = isAllInTitle(message)
    ? ''
    : `${form.bold(form.text(oneLine(`${mark(alert)} ${alert.summary}`), MAX_HEADLINE))}\n`
  const found = links(alert).map(({ word, address }) => form.link(word, address))
  const row = found.length === 0 ? '' : `\n${found.join(form === HTML ? ' · ' : '\n')}`
  const left = max - form.sizeOf(head)
  const kept = form.sizeOf(row) <= left / 2 ? row : ''
  const lines = linesWithoutLinks(alert, message).join('\n')
  return `${head}${form.text(lines, left - form.sizeOf(kept))}${kept}`
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' }
/** Nothing to see, and no name of anybody any more. */
const WORD_JOINER = '\u2060'

/**
 * Text from outside, for `parse_mode` HTML: https://core.telegram.org/bots/api#html-style. A name after an `@` would be
 * called, whatever the mode; no escape is known for that.
 */
const inHtml: Escape = (character, at, text) => ENTITIES[character] ?? withoutCall(character, at, text)

/** The same without a mode. */
const withoutCall: Escape = (character, at, text) => {
  if (character !== '@' || !/[A-Za-z]/.test(text[at + 1] ?? '') || /\w/.test(text[at - 1] ?? '')) return character
  return `@${WORD_JOINER}`
}

/** The same in an address, where the mark has another spelling that means the same. */
const NAME_IN_ADDRESS = /(?<!\w)@(?=[A-Za-z])/g

type Form = {
  /** Text from outside in at most `max` characters as they are counted: after the markup was read. */
  text(from: string, max: number): string
  bold(written: string): string
  link(word: string, address: string): string
  sizeOf(written: string): number
}

const HTML: Form = {
  text: (from, max) => longestBeginning(from, max, inHtml, (piece) => (piece.startsWith('&') ? 1 : piece.length)),
  bold: (written) => `<b>${written}</b>`,
  link: (word, address) => `<a href="${address.replaceAll('&', '&amp;')}">${word}</a>`,
  sizeOf: (written) => written.replace(/<[^>]*>/g, '').replace(/&\w+;/g, '&').length,
}

const PLAIN: Form = {
  text: (from, max) => longestBeginning(from, max, withoutCall),
  bold: (written) => written,
  link: (word, address) => `${word}: ${address.replace(NAME_IN_ADDRESS, '%40')}`,
  sizeOf: (written) => written.length,
}

import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { asItIs, type Escape, longestBeginning, startsLine } from '../fit.ts'
import { linesWithoutLinks, links } from '../links.ts'
import { type Part, packed, share, written } from '../parts.ts'
import { alertLines, COLOURS, isAllInTitle, isMoment, mark, oneLine, titleLine } from '../wording.ts'

const MAX_EMBEDS = 10
const MAX_IN_EMBEDS = 6000
const MAX_CONTENT = 2000

/** The body of a post. In an edit, an empty `content` or `embeds` clears the previous value. */
export type Post = {
  readonly content: string
  readonly embeds: readonly Embed[]
  readonly allowed_mentions: AllowedMentions
}

export type Layout = { readonly message: Message; readonly plain: boolean; readonly mention: readonly string[] }

/**
 * Splits the alerts from index `from` onward into posts. The more alerts there are, the more each is truncated, but
 * none is omitted. Resuming at a later post yields the same grouping.
 */
export function partsFrom(from: number, layout: Layout): Iterable<Part<Post>> {
  return layout.plain ? plainParts(from, layout) : richParts(from, layout)
}

function* richParts(from: number, { message, mention }: Layout): Generator<Part<Post>> {
  const max = share(message.alerts.length, { total: 30_000, min: 580, max: 5900 })
  const embeds = written(message.alerts.slice(from), (alert) => embedOf(alert, message, max))
  let isFirst = from === 0
  for (const group of packed(embeds, { count: MAX_EMBEDS, size: MAX_IN_EMBEDS, sizeOf })) {
    const { text, mentions } = headOf(message, mention, isFirst, false)
    yield { alerts: group.length, body: { content: text, embeds: group, allowed_mentions: mentions } }
    isFirst = false
  }
}

function* plainParts(from: number, { message, mention }: Layout): Generator<Part<Post>> {
  const first = headOf(message, mention, true, true)
  const next = headOf(message, mention, false, true)
  const room = MAX_CONTENT - Math.max(first.text.length, next.text.length)
  const max = share(message.alerts.length, { total: 10_000, min: 300, max: room - 2 })
  const texts = written(message.alerts.slice(from), (alert) => {
    return longestBeginning(plainAlert(alert, message), max, asText)
  })
  let head = from === 0 ? first : next
  for (const group of packed(texts, { count: MAX_CONTENT, size: room, sizeOf: (text) => text.length + 2 })) {
    const content = [head.text, ...group].join('\n\n')
    yield { alerts: group.length, body: { content, embeds: [], allowed_mentions: head.mentions } }
    head = next
  }
}

function plainAlert(alert: MessageAlert, message: Message): string {
  const head = isAllInTitle(message) ? [] : [oneLine(`${mark(alert)} ${alert.summary}`)]
  return [...head, ...alertLines(alert, message)].join('\n')
}

const MAX_TITLE = 300
const MAX_LATE = 300

/**
 * The API's list of allowed mentions. It is always sent, because Discord otherwise pings everyone named in the text.
 */
type AllowedMentions = {
  readonly parse: readonly 'everyone'[]
  readonly roles: readonly string[]
  readonly users: readonly string[]
}

export const NOBODY: AllowedMentions = { parse: [], roles: [], users: [] }

export type Head = { readonly text: string; readonly mentions: AllowedMentions }

/** Returns the heading of a post. Only the first post carries the mentions and the note about late delivery. */
function headOf(message: Message, mention: readonly string[], isFirst: boolean, titled: boolean): Head {
  const title = titled || !isAllInTitle(message) || message.kind !== 'alerts' ? titleLine(message) : ''
  if (!isFirst)
    return { text: `**${longestBeginning(titleLine(message), MAX_TITLE, asText)}** (continued)`, mentions: NOBODY }
  const pinged = rings(message) ? [...new Set(mention)] : []
  const bold = title === '' ? '' : `**${longestBeginning(title, MAX_TITLE, asText)}**`
  const late = message.late === undefined ? '' : longestBeginning(oneLine(message.late), MAX_LATE, asText)
  const first = [...pinged.map(pingOf), bold].filter((word) => word !== '').join(' ')
  return { text: [first, late].filter((line) => line !== '').join('\n'), mentions: allowed(pinged) }
}

function rings({ kind, status }: Message): boolean {
  return kind === 'test' || (kind === 'alerts' && status === 'firing')
}

function pingOf(mention: string): string {
  const [kind, id] = mention.split(':')
  if (id === undefined) return `@${kind}`
  return kind === 'role' ? `<@&${id}>` : `<@${id}>`
}

function allowed(mentions: readonly string[]): AllowedMentions {
  const idsOf = (kind: string) => mentions.flatMap((mention) => mention.match(`^${kind}:(\\d+)$`)?.[1] ?? [])
  const all = mentions.some((mention) => !mention.includes(':'))
  return { parse: all ? ['everyone'] : [], roles: idsOf('role'), users: idsOf('user') }
}

/**
 * The embed limits are documented at https://docs.discord.com/developers/resources/message#embed-object-embed-limits
 */
const MAX = { title: 256, description: 4096, fields: 25, name: 256, value: 1024 }
const MAX_FOOTER = 80

type Field = { readonly name: string; readonly value: string; readonly inline: true }
/** An embed. It has no `url`, because Discord shows only the first of several embeds with the same URL. */
type Embed = {
  readonly title: string
  readonly description: string
  readonly color: number
  readonly fields: readonly Field[]
  readonly footer: { readonly text: string }
  readonly timestamp?: string
}

/** Renders one alert as an embed with at most `max` characters in total. `max` must be at least 500. */
export function embedOf(alert: MessageAlert, message: Message, max: number): Embed {
  const title = longestBeginning(oneLine(`${mark(alert)} ${alert.summary}`), MAX.title, asText)
  const footer = longestBeginning(oneLine(`${message.sender} · incident ${alert.incident}`), MAX_FOOTER, asItIs)
  const left = max - title.length - footer.length
  const linked = linkLine(alert, left / 3)
  const fields = fieldsOf(alert, Math.floor(left / 3))
  const used = sizeOfFields(fields) + linked.length
  const lines = linesWithoutLinks(alert, message).join('\n')
  const atMs = alert.endsMs ?? alert.startsMs
  return {
    title,
    description: `${longestBeginning(lines, Math.min(left - used, MAX.description - linked.length), asText)}${linked}`,
    color: alert.status === 'resolved' ? COLOURS.resolved : COLOURS[alert.severity],
    fields,
    footer: { text: footer },
    ...(isMoment(atMs) ? { timestamp: new Date(atMs).toISOString() } : {}),
  }
}

/** Returns the number of characters that count towards the limit for all embeds of a post. */
export function sizeOf({ title, description, fields, footer }: Embed): number {
  return title.length + description.length + footer.text.length + sizeOfFields(fields)
}

function sizeOfFields(fields: readonly Field[]): number {
  return fields.reduce((sum, { name, value }) => sum + name.length + value.length, 0)
}

/** Returns the line of links, or an empty string if it would leave too little room for the text. */
function linkLine(alert: MessageAlert, max: number): string {
  const line = links(alert).map(({ word, address }) => `[${word}](${address})`)
  const text = line.length === 0 ? '' : `\n${line.join(' · ')}`
  return text.length <= max ? text : ''
}

/** Renders as many labels as fit in `room` characters. */
function fieldsOf({ labels }: MessageAlert, room: number): Field[] {
  const fields: Field[] = []
  let used = 0
  for (const [label, content] of Object.entries(labels)) {
    if (label === 'alertname' || label === 'severity') continue
    const name = longestBeginning(oneLine(label), Math.min(MAX.name, Math.floor(room / 2)), asText)
    const value = longestBeginning(oneLine(content), Math.min(MAX.value, Math.floor(room / 2)), asText)
    if (name === '' || value === '') continue
    used += name.length + value.length
    if (used > room || fields.length === MAX.fields) break
    fields.push({ name, value, inline: true })
  }
  return fields
}

/** These characters can start markup, a mention (`<@1>`, `@everyone`), a masked link or a custom emoji (`<:x:1>`). */
const ANYWHERE = new Set('\\*_~|`[]<>@')
/** At the start of a line, these characters begin a heading, subtext or a list. */
const AT_LINE_START = new Set('#-+')

/**
 * Escapes untrusted text so that Discord shows it literally (https://support.discord.com/hc/en-us/articles/210298617).
 */
const asText: Escape = (character, at, text) => {
  if (ANYWHERE.has(character)) return `\\${character}`
  if (AT_LINE_START.has(character) && startsLine(at, text)) return `\\${character}`
  // Escaping the colon prevents a URL from becoming a link.
  if (character === ':' && text.startsWith('://', at)) return '\\:'
  return character
}

import type { Message, MessageAlert } from '../../../ports/notifier.ts'
import { type EscapeFunction, escapeAndTruncate, isAtLineStart, noEscape } from '../escape-and-truncate.ts'
import {
  alertLines,
  isValidTimestamp,
  oneLine,
  SEVERITY_COLOURS,
  severityLabel,
  titleContainsSummary,
  titleLine,
} from '../format.ts'
import { alertLinks, linesWithoutLinks } from '../links.ts'
import { type MessagePart, mapLazily, packIntoGroups, sizePerAlert } from '../message-parts.ts'

const MAX_EMBEDS = 10
const MAX_TOTAL_EMBED_LENGTH = 6000
const MAX_CONTENT_LENGTH = 2000

/** The body of a post. In an edit, an empty `content` or `embeds` clears the previous value. */
export type Post = {
  readonly content: string
  readonly embeds: readonly Embed[]
  readonly allowed_mentions: AllowedMentions
  readonly flags?: number
}

export type LayoutOptions = {
  readonly message: Message
  readonly isPlainText: boolean
  readonly mention: readonly string[]
}

/**
 * Splits the alerts into posts, starting at index `from`. If there are many alerts, each is shortened rather than any
 * being omitted. A retry that resumes at `from` groups the remaining alerts the same way as the first attempt.
 */
export function splitIntoPosts(from: number, layout: LayoutOptions): Iterable<MessagePart<Post>> {
  const isReport = layout.message.kind === 'report'
  const posts = isReport || layout.isPlainText ? buildPlainTextPosts(from, layout) : buildEmbedPosts(from, layout)
  return isReport || layout.message.isSilent === true ? suppressNotifications(posts) : posts
}

/** The message flag for a post that triggers no push or desktop notification. */
const SUPPRESS_NOTIFICATIONS = 1 << 12

function* suppressNotifications(posts: Iterable<MessagePart<Post>>): Generator<MessagePart<Post>> {
  for (const post of posts) yield { ...post, body: { ...post.body, flags: SUPPRESS_NOTIFICATIONS } }
}

function* buildEmbedPosts(from: number, { message, mention }: LayoutOptions): Generator<MessagePart<Post>> {
  const max = sizePerAlert(message.alerts.length, { total: 30_000, min: 580, max: 5900 })
  const embeds = mapLazily(message.alerts.slice(from), (alert) => buildEmbed(alert, message, max))
  let isFirst = from === 0
  for (const group of packIntoGroups(embeds, {
    count: MAX_EMBEDS,
    size: MAX_TOTAL_EMBED_LENGTH,
    measureSize: embedLength,
  })) {
    const { text, mentions } = renderHeading(message, mention, isFirst, false)
    yield { alertCount: group.length, body: { content: text, embeds: group, allowed_mentions: mentions } }
    isFirst = false
  }
}

function* buildPlainTextPosts(from: number, { message, mention }: LayoutOptions): Generator<MessagePart<Post>> {
  const first = renderHeading(message, mention, true, true)
  const next = renderHeading(message, mention, false, true)
  const maxLength = MAX_CONTENT_LENGTH - Math.max(first.text.length, next.text.length)
  const max = sizePerAlert(message.alerts.length, { total: 10_000, min: 300, max: maxLength - 2 })
  const texts = mapLazily(message.alerts.slice(from), (alert) => {
    return escapeAndTruncate(formatPlainAlert(alert, message), max, escapeMarkdown)
  })
  let head = from === 0 ? first : next
  for (const group of packIntoGroups(texts, {
    count: MAX_CONTENT_LENGTH,
    size: maxLength,
    measureSize: (text) => text.length + 2,
  })) {
    const content = [head.text, ...group].join('\n\n')
    yield { alertCount: group.length, body: { content, embeds: [], allowed_mentions: head.mentions } }
    head = next
  }
}

function formatPlainAlert(alert: MessageAlert, message: Message): string {
  const head = titleContainsSummary(message) ? [] : [oneLine(`${severityLabel(alert)} ${alert.summary}`)]
  return [...head, ...alertLines(alert, message)].join('\n')
}

const MAX_TITLE_LENGTH = 300
const MAX_DELAY_NOTE_LENGTH = 300

/**
 * The API's list of allowed mentions. It is always sent, because Discord otherwise pings everyone named in the text.
 */
type AllowedMentions = {
  readonly parse: readonly 'everyone'[]
  readonly roles: readonly string[]
  readonly users: readonly string[]
}

export const NO_MENTIONS: AllowedMentions = { parse: [], roles: [], users: [] }

export type PostHeading = { readonly text: string; readonly mentions: AllowedMentions }

/** Returns the heading of a post. Only the first post carries the mentions and the note about late delivery. */
function renderHeading(
  message: Message,
  mention: readonly string[],
  isFirst: boolean,
  alwaysShowTitle: boolean,
): PostHeading {
  const title = alwaysShowTitle || !titleContainsSummary(message) || message.kind !== 'alerts' ? titleLine(message) : ''
  if (!isFirst)
    return {
      text: `**${escapeAndTruncate(titleLine(message), MAX_TITLE_LENGTH, escapeMarkdown)}** (continued)`,
      mentions: NO_MENTIONS,
    }
  const activeMentions = shouldMention(message) ? [...new Set(mention)] : []
  const boldTitle = title === '' ? '' : `**${escapeAndTruncate(title, MAX_TITLE_LENGTH, escapeMarkdown)}**`
  const delayNote =
    message.late === undefined ? '' : escapeAndTruncate(oneLine(message.late), MAX_DELAY_NOTE_LENGTH, escapeMarkdown)
  const firstLine = [...activeMentions.map(formatMention), boldTitle].filter((token) => token !== '').join(' ')
  return {
    text: [firstLine, delayNote].filter((line) => line !== '').join('\n'),
    mentions: allowedMentions(activeMentions),
  }
}

function shouldMention({ kind, status, planned, isSilent }: Message): boolean {
  return kind === 'test' || (kind === 'alerts' && status === 'firing' && planned !== true && isSilent !== true)
}

function formatMention(mention: string): string {
  const [kind, id] = mention.split(':')
  if (id === undefined) return `@${kind}`
  return kind === 'role' ? `<@&${id}>` : `<@${id}>`
}

function allowedMentions(mentions: readonly string[]): AllowedMentions {
  const extractIds = (kind: string) => mentions.flatMap((mention) => mention.match(`^${kind}:(\\d+)$`)?.[1] ?? [])
  const mentionsEveryone = mentions.some((mention) => !mention.includes(':'))
  return { parse: mentionsEveryone ? ['everyone'] : [], roles: extractIds('role'), users: extractIds('user') }
}

/**
 * The embed limits are documented at https://docs.discord.com/developers/resources/message#embed-object-embed-limits
 */
const EMBED_LIMITS = { title: 256, description: 4096, fields: 25, name: 256, value: 1024 }
const MAX_FOOTER_LENGTH = 80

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
export function buildEmbed(alert: MessageAlert, message: Message, max: number): Embed {
  const title = escapeAndTruncate(
    oneLine(`${severityLabel(alert)} ${alert.summary}`),
    EMBED_LIMITS.title,
    escapeMarkdown,
  )
  const footer = escapeAndTruncate(
    oneLine(`${message.sender} · incident ${alert.incident}`),
    MAX_FOOTER_LENGTH,
    noEscape,
  )
  const remainingLength = max - title.length - footer.length
  const linksText = linkLine(alert, remainingLength / 3)
  const fields = labelFields(alert, Math.floor(remainingLength / 3))
  const usedLength = fieldsLength(fields) + linksText.length
  const lines = linesWithoutLinks(alert, message).join('\n')
  const atMs = alert.endsMs ?? alert.startsMs
  return {
    title,
    description: `${escapeAndTruncate(lines, Math.min(remainingLength - usedLength, EMBED_LIMITS.description - linksText.length), escapeMarkdown)}${linksText}`,
    color: alert.status === 'resolved' ? SEVERITY_COLOURS.resolved : SEVERITY_COLOURS[alert.severity],
    fields,
    footer: { text: footer },
    ...(isValidTimestamp(atMs) ? { timestamp: new Date(atMs).toISOString() } : {}),
  }
}

/**
 * Returns the number of characters in an embed, as Discord counts them. Discord limits the total across all embeds in a
 * post.
 */
export function embedLength({ title, description, fields, footer }: Embed): number {
  return title.length + description.length + footer.text.length + fieldsLength(fields)
}

function fieldsLength(fields: readonly Field[]): number {
  return fields.reduce((sum, { name, value }) => sum + name.length + value.length, 0)
}

/** Returns a line with the alert's links, or an empty string if that line would be longer than `max`. */
function linkLine(alert: MessageAlert, max: number): string {
  const links = alertLinks(alert).map(({ label: token, address }) => `[${token}](${address})`)
  const text = links.length === 0 ? '' : `\n${links.join(' · ')}`
  return text.length <= max ? text : ''
}

/** Renders as many labels as fit in `maxLength` characters. */
function labelFields({ labels }: MessageAlert, maxLength: number): Field[] {
  const fields: Field[] = []
  let usedLength = 0
  for (const [label, content] of Object.entries(labels)) {
    if (label === 'alertname' || label === 'severity') continue
    const name = escapeAndTruncate(
      oneLine(label),
      Math.min(EMBED_LIMITS.name, Math.floor(maxLength / 2)),
      escapeMarkdown,
    )
    const value = escapeAndTruncate(
      oneLine(content),
      Math.min(EMBED_LIMITS.value, Math.floor(maxLength / 2)),
      escapeMarkdown,
    )
    if (name === '' || value === '') continue
    usedLength += name.length + value.length
    if (usedLength > maxLength || fields.length === EMBED_LIMITS.fields) break
    fields.push({ name, value, inline: true })
  }
  return fields
}

/** These characters can start markup, a mention (`<@1>`, `@everyone`), a masked link or a custom emoji (`<:x:1>`). */
const MARKUP_CHARACTERS = new Set('\\*_~|`[]<>@')
/** At the start of a line, these characters begin a heading, subtext or a list. */
const LINE_START_MARKUP = new Set('#-+')

/**
 * Escapes untrusted text so that Discord shows it literally (https://support.discord.com/hc/en-us/articles/210298617).
 */
const escapeMarkdown: EscapeFunction = (character, at, text) => {
  if (MARKUP_CHARACTERS.has(character)) return `\\${character}`
  if (LINE_START_MARKUP.has(character) && isAtLineStart(at, text)) return `\\${character}`
  // Escaping the colon prevents a URL from becoming a link.
  if (character === ':' && text.startsWith('://', at)) return '\\:'
  return character
}

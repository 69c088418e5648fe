/** A validation error, with the field path and the error code that Discord's API uses. */
export type FormError = { readonly at: string; readonly code: string }

export type DiscordEmbed = {
  readonly title?: string
  readonly description?: string
  readonly url?: string
  readonly color?: number
  readonly timestamp?: string
  readonly footer?: { readonly text: string }
  readonly author?: { readonly name: string }
  readonly fields?: readonly { readonly name: string; readonly value: string; readonly inline?: boolean }[]
}

export type AllowedMentions = {
  readonly parse?: readonly ('roles' | 'users' | 'everyone')[]
  readonly roles?: readonly string[]
  readonly users?: readonly string[]
}

export type DiscordBody = {
  readonly content?: string | null
  readonly username?: string
  readonly avatar_url?: string
  readonly embeds?: readonly DiscordEmbed[]
  readonly allowed_mentions?: AllowedMentions
  readonly flags?: number
}

const SUPPRESS_EMBEDS = 1 << 2
const SUPPRESS_NOTIFICATIONS = 1 << 12

type JsonObject = Readonly<Record<string, unknown>>

/**
 * Validates a request body against Discord's documented rules for webhooks and messages, and returns the first error.
 * As in Discord, length limits apply after whitespace is trimmed.
 */
export function findFormError(body: JsonObject, isEdit = false): FormError | undefined {
  const { content, username, avatar_url: avatar, embeds, allowed_mentions: mentions } = body
  return (
    (content === null ? undefined : validateText(content, 'content', 0, 2000)) ??
    validateText(username, 'username', 1, 80) ??
    (typeof username === 'string' && /clyde|discord/i.test(username)
      ? { at: 'username', code: 'USERNAME_INVALID_CONTAINS' }
      : undefined) ??
    validateUrl(avatar, 'avatar_url') ??
    validateEmbeds(embeds) ??
    validateMentions(mentions) ??
    validateFlags(body.flags, isEdit ? SUPPRESS_EMBEDS : SUPPRESS_EMBEDS | SUPPRESS_NOTIFICATIONS)
  )
}

/** The emulator refuses a flag that the request may not set, although Discord itself might ignore it. */
function validateFlags(flags: unknown, allowed: number): FormError | undefined {
  if (flags === undefined || flags === null) return undefined
  const isValid = typeof flags === 'number' && (flags & allowed) === flags
  return isValid ? undefined : { at: 'flags', code: 'BASE_TYPE_CHOICES' }
}

function validateEmbeds(embeds: unknown): FormError | undefined {
  if (embeds === undefined || embeds === null) return undefined
  if (!Array.isArray(embeds)) return { at: 'embeds', code: 'LIST_TYPE_CONVERT' }
  if (embeds.length > 10) return { at: 'embeds', code: 'BASE_TYPE_MAX_LENGTH' }
  for (const [index, embed] of embeds.entries()) {
    const error = validateEmbed(embed, `embeds.${index}`)
    if (error !== undefined) return error
  }
  const total = (embeds as DiscordEmbed[]).reduce((sum, embed) => sum + embedTextLength(embed), 0)
  return total > 6000 ? { at: 'embeds', code: 'MAX_EMBED_SIZE_EXCEEDED' } : undefined
}

function validateEmbed(embed: unknown, at: string): FormError | undefined {
  if (!isJsonObject(embed)) return { at, code: 'MODEL_TYPE_CONVERT' }
  const { title, description, url, color, timestamp, footer, author, fields } = embed
  if ([title, description, fields, footer, author].every((part) => part === undefined)) {
    return { at, code: 'BASE_TYPE_REQUIRED' }
  }
  return (
    validateText(title, `${at}.title`, 0, 256) ??
    validateText(description, `${at}.description`, 0, 4096) ??
    validateUrl(url, `${at}.url`) ??
    validateColor(color, `${at}.color`) ??
    validateTimestamp(timestamp, `${at}.timestamp`) ??
    validateRequiredText(footer, 'text', `${at}.footer`, 2048) ??
    validateRequiredText(author, 'name', `${at}.author`, 256) ??
    validateFields(fields, `${at}.fields`)
  )
}

function validateFields(fields: unknown, at: string): FormError | undefined {
  if (fields === undefined) return undefined
  if (!Array.isArray(fields)) return { at, code: 'LIST_TYPE_CONVERT' }
  if (fields.length > 25) return { at, code: 'BASE_TYPE_MAX_LENGTH' }
  for (const [index, field] of fields.entries()) {
    const error =
      validateRequiredText(field, 'name', `${at}.${index}`, 256) ??
      validateRequiredText(field, 'value', `${at}.${index}`, 1024)
    if (error !== undefined) return error
  }
  return undefined
}

function validateMentions(mentions: unknown): FormError | undefined {
  if (mentions === undefined) return undefined
  if (!isJsonObject(mentions)) return { at: 'allowed_mentions', code: 'MODEL_TYPE_CONVERT' }
  const parse = mentions.parse ?? []
  if (!Array.isArray(parse) || parse.some((kind) => !['roles', 'users', 'everyone'].includes(kind))) {
    return { at: 'allowed_mentions.parse', code: 'BASE_TYPE_CHOICES' }
  }
  for (const kind of ['roles', 'users']) {
    const ids = mentions[kind] ?? []
    const at = `allowed_mentions.${kind}`
    if (!Array.isArray(ids) || ids.some((id) => typeof id !== 'string' || !/^\d+$/.test(id))) {
      return { at, code: 'NUMBER_TYPE_COERCE' }
    }
    if (ids.length > 100) return { at, code: 'BASE_TYPE_MAX_LENGTH' }
    if (new Set(ids).size < ids.length) return { at, code: 'SET_TYPE_ALREADY_CONTAINS_VALUE' }
    if (ids.length > 0 && parse.includes(kind)) return { at, code: 'MESSAGE_ALLOWED_MENTIONS_PARSE_EXCLUSIVE' }
  }
  return undefined
}

function embedTextLength({ title, description, footer, author, fields = [] }: DiscordEmbed): number {
  const texts = [title, description, footer?.text, author?.name, ...fields.flatMap(({ name, value }) => [name, value])]
  return texts.reduce((sum, text) => sum + (text?.trim().length ?? 0), 0)
}

function validateText(value: unknown, at: string, minLength: number, maxLength: number): FormError | undefined {
  if (value === undefined) return undefined
  if (typeof value !== 'string') return { at, code: 'STRING_TYPE_CONVERT' }
  const { length } = value.trim()
  if (length < minLength) return { at, code: 'BASE_TYPE_REQUIRED' }
  return length > maxLength ? { at, code: 'BASE_TYPE_MAX_LENGTH' } : undefined
}

/**
 * Validates an optional object in an embed, such as the footer. If the object is present, its `key` property must be a
 * non-empty string.
 */
function validateRequiredText(value: unknown, key: string, at: string, maxLength: number): FormError | undefined {
  if (value === undefined) return undefined
  if (!isJsonObject(value)) return { at, code: 'MODEL_TYPE_CONVERT' }
  return value[key] === undefined
    ? { at: `${at}.${key}`, code: 'BASE_TYPE_REQUIRED' }
    : validateText(value[key], `${at}.${key}`, 1, maxLength)
}

function validateColor(value: unknown, at: string): FormError | undefined {
  const isValid =
    value === undefined || (Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 0xff_ff_ff)
  return isValid ? undefined : { at, code: 'NUMBER_TYPE_COERCE' }
}

function validateTimestamp(value: unknown, at: string): FormError | undefined {
  const ISO_TIMESTAMP_PATTERN = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/
  const isValid =
    value === undefined ||
    (typeof value === 'string' && ISO_TIMESTAMP_PATTERN.test(value) && !Number.isNaN(Date.parse(value)))
  return isValid ? undefined : { at, code: 'DATE_TIME_TYPE_PARSE' }
}

function validateUrl(value: unknown, at: string): FormError | undefined {
  if (value === undefined || (typeof value === 'string' && /^https?:$/.test(URL.parse(value)?.protocol ?? ''))) {
    return undefined
  }
  return { at, code: 'URL_TYPE_INVALID_URL' }
}

function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

import type {
  ChannelEmulator,
  ChannelReply,
  ChannelRequest,
} from '../../../../src/lab/servers/channels/channel-server.ts'

export type PushoverMessage = Readonly<Record<string, string>>

export type PushoverOptions = {
  /** The application token. Like the user key, it consists of 30 letters and digits. */
  readonly token?: string
  readonly user?: string
  /** The number of messages allowed per month. */
  readonly monthlyLimit?: number
  /** The Unix time in seconds at which the monthly quota resets. */
  readonly quotaResetAtSeconds?: number
}

const SOUNDS =
  'pushover bike bugle cashregister classical cosmic falling gamelan incoming intermission magic mechanical pianobar siren spacealarm tugboat alien climb persistent echo updown vibrate none'.split(
    ' ',
  )
const CANCEL_PATH_PATTERN = /^\/1\/receipts\/(?:cancel_by_tag\/([^/]+)|([A-Za-z0-9]{30})\/cancel)\.json$/
const MAX_RETRIES = 50
const MAX_CHARACTERS = { title: 250, message: 1024, url: 512, url_title: 100 }

/**
 * Emulates Pushover's message API as pushover.net/api describes it. Like the real service, it lists all validation
 * errors in one response. It records the messages that it accepts.
 */
export class PushoverEmulator implements ChannelEmulator {
  readonly name = 'pushover'
  readonly messages: PushoverMessage[] = []
  /** The emergency messages that repeat until they are acknowledged, keyed by receipt. */
  readonly activeEmergencyMessages = new Map<string, PushoverMessage>()
  readonly token: string
  readonly user: string
  readonly #monthlyLimit: number
  readonly #quotaResetSeconds: number
  #requestCount = 0

  constructor(options: PushoverOptions = {}) {
    this.token = options.token ?? 'aLabApplicationToken0000000001'
    this.user = options.user ?? 'uLabUserKey0000000000000000001'
    this.#monthlyLimit = options.monthlyLimit ?? 10_000
    this.#quotaResetSeconds = options.quotaResetAtSeconds ?? 2_000_000_000
  }

  reply(request: ChannelRequest): ChannelReply {
    const [, tag, receipt] = CANCEL_PATH_PATTERN.exec(request.path) ?? []
    const isCancel = tag !== undefined || receipt !== undefined
    if (request.method !== 'POST' || (!isCancel && request.path !== '/1/messages.json')) {
      return { status: 404, body: 'Not Found' }
    }
    const form = parseForm(request)
    if (form.token !== this.token) {
      return this.#badRequestReply({ token: 'invalid' }, ['application token is invalid, see https://pushover.net/api'])
    }
    if (isCancel) return this.#cancelEmergency(tag, receipt)
    if (form.user !== this.user) {
      return this.#badRequestReply({ user: 'invalid' }, [
        'user identifier is not a valid user, group, or subscribed user key',
      ])
    }
    const [field, ...errors] = [...validateForm(form)]
    if (field !== undefined)
      return this.#badRequestReply(
        { [field.name]: 'invalid' },
        [field, ...errors].map((error) => error.message),
      )
    if (this.messages.length >= this.#monthlyLimit) return this.rateLimitReply()
    this.messages.push(form)
    if (form.priority !== '2') return this.#jsonReply(200, { status: 1 })
    const id = `r${this.#requestCount}`.padEnd(30, '0')
    this.activeEmergencyMessages.set(id, form)
    return this.#jsonReply(200, { status: 1, receipt: id })
  }

  /** Cancels emergency messages. Cancelling by tag succeeds and returns a count even if no message matches. */
  #cancelEmergency(tag: string | undefined, receipt = ''): ChannelReply {
    if (tag === undefined) {
      if (this.activeEmergencyMessages.delete(receipt)) return this.#jsonReply(200, { status: 1 })
      return this.#jsonReply(404, {
        receipt: 'not found',
        errors: ['receipt not found; may be invalid or expired'],
        status: 0,
      })
    }
    const tagged = [...this.activeEmergencyMessages].filter(([, { tags = '' }]) => tags.split(',').includes(tag))
    for (const [id] of tagged) this.activeEmergencyMessages.delete(id)
    return this.#jsonReply(200, { status: 1, canceled: tagged.length })
  }

  rateLimitReply(): ChannelReply {
    return this.#jsonReply(429, {
      status: 0,
      errors: [`application has exceeded its limit of ${this.#monthlyLimit} messages`],
    })
  }

  #badRequestReply(field: Readonly<Record<string, string>>, errors: readonly string[]): ChannelReply {
    return this.#jsonReply(400, { ...field, errors, status: 0 })
  }

  #jsonReply(status: number, body: object): ChannelReply {
    this.#requestCount += 1
    return {
      status,
      headers: {
        'content-type': 'application/json; charset=utf-8',
        'x-limit-app-limit': String(this.#monthlyLimit),
        'x-limit-app-remaining': String(Math.max(0, this.#monthlyLimit - this.messages.length)),
        'x-limit-app-reset': String(this.#quotaResetSeconds),
      },
      body: JSON.stringify({
        ...body,
        request: `00000000-0000-4000-8000-${String(this.#requestCount).padStart(12, '0')}`,
      }),
    }
  }
}

/** Returns for how long an emergency message repeats. Pushover accepts an `expire` that its cap on retries cuts short. */
export function computeRepeatSeconds({ retry, expire }: PushoverMessage): number {
  return Math.min(Number(expire), Number(retry) * MAX_RETRIES)
}

function parseForm({ headers, text }: ChannelRequest): PushoverMessage {
  const isForm = /^application\/x-www-form-urlencoded\b/.test(headers['content-type'] ?? '')
  return isForm ? Object.fromEntries(new URLSearchParams(text)) : {}
}

function* validateForm(form: PushoverMessage): Generator<{ readonly name: string; readonly message: string }> {
  if ((form.message ?? '').trim() === '') yield { name: 'message', message: 'message cannot be blank' }
  for (const [name, max] of Object.entries(MAX_CHARACTERS)) {
    if ([...(form[name] ?? '')].length > max) yield { name, message: `${name} is longer than ${max} characters` }
  }
  if (!/^(?:-[12]|[012])$/.test(form.priority ?? '0')) yield { name: 'priority', message: 'priority is invalid' }
  if (form.priority === '2') {
    const retry = parseWholeNumber(form.retry)
    const expire = parseWholeNumber(form.expire)
    if (retry === undefined || retry < 30)
      yield { name: 'retry', message: 'retry must be supplied and at least 30 seconds' }
    if (expire === undefined || expire < 1 || expire > 10_800) {
      yield { name: 'expire', message: 'expire must be supplied and at most 10800 seconds' }
    }
  }
  if (form.sound !== undefined && !SOUNDS.includes(form.sound))
    yield { name: 'sound', message: 'sound name is invalid' }
  if (form.device !== undefined && !/^[A-Za-z0-9_-]{1,25}(?:,[A-Za-z0-9_-]{1,25})*$/.test(form.device)) {
    yield { name: 'device', message: 'device name is invalid' }
  }
}

function parseWholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined
}

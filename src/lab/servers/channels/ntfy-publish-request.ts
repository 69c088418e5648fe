export type NtfyAction = {
  readonly action: string
  readonly label: string
  readonly url?: string
  readonly method?: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

type PublishRequest = {
  readonly topic: string
  readonly message: string
  readonly title?: string
  readonly priority?: number
  readonly tags?: readonly string[]
  readonly click?: string
  readonly actions?: readonly NtfyAction[]
  readonly sequence_id?: string
}

/** A message as subscribers see it. */
export type NtfyMessage = PublishRequest & { readonly id: string; readonly time: number; readonly event: 'message' }

type ParsedPublishRequest =
  { readonly publishRequest: PublishRequest } | { readonly code: number; readonly error: string }

const TOPIC_NAME_PATTERN = /^[-_A-Za-z0-9]{1,64}$/
const MAX_ACTIONS = 3
const FIELD_VALIDATORS: Readonly<Record<string, (value: unknown) => boolean>> = {
  topic: isString,
  message: isString,
  title: isString,
  priority: Number.isInteger,
  tags: (value) => Array.isArray(value) && value.every(isString),
  click: isString,
  actions: Array.isArray,
  sequence_id: isString,
}

/**
 * Parses a publish request. If it is invalid, returns the same error as the real ntfy server. Unknown fields are
 * ignored.
 */
export function parsePublishRequest(
  text: string,
  limits: { maxMessageBytes: number; titleLimit: number | undefined },
): ParsedPublishRequest {
  const failure = (code: number, error: string) => ({ code, error })
  const body = parseObject(text)
  if (body === undefined || Object.entries(body).some(([key, value]) => FIELD_VALIDATORS[key]?.(value) === false)) {
    return failure(40_024, 'invalid request: request body must be valid JSON')
  }
  const { topic, title, priority = 0, tags = [], click, actions = [], sequence_id } = body as Partial<PublishRequest>
  if (topic === undefined || !TOPIC_NAME_PATTERN.test(topic)) return failure(40_009, 'invalid request: topic invalid')
  if (priority < 0 || priority > 5) return failure(40_007, 'invalid priority parameter')
  const actionProblem = actionError(actions)
  if (actionProblem !== undefined) return failure(40_018, `invalid request: actions invalid, ${actionProblem}`)
  if (sequence_id !== undefined && !TOPIC_NAME_PATTERN.test(sequence_id))
    return failure(40_049, 'invalid request: sequence ID invalid')
  if (limits.titleLimit !== undefined && Buffer.byteLength(title ?? '') > limits.titleLimit) {
    return failure(40_057, 'invalid request: title too long')
  }
  const message = String(body.message ?? '').trim() || 'triggered'
  if (Buffer.byteLength(String(body.message ?? '')) > limits.maxMessageBytes) {
    return failure(40_014, 'invalid request: attachments not allowed')
  }
  return {
    publishRequest: {
      topic,
      message,
      ...(title === undefined || title === '' ? {} : { title: decodeRfc2047(title) }),
      ...(priority === 0 ? {} : { priority }),
      ...(tags.length === 0 ? {} : { tags: tags.join(',').split(',') }),
      click,
      ...(actions.length === 0 ? {} : { actions }),
      sequence_id,
    },
  }
}

function actionError(actions: readonly NtfyAction[]): string | undefined {
  if (actions.length > MAX_ACTIONS) return `only ${MAX_ACTIONS} actions allowed`
  for (const { action, label, url, method = 'POST', body } of actions) {
    if (!['view', 'broadcast', 'http'].includes(action)) return `action '${action}' unknown`
    if (!isString(label) || label === '') return "parameter 'label' is required"
    if (action !== 'broadcast' && (!isString(url) || url === '')) return `parameter 'url' is required for '${action}'`
    if (body && /^(?:GET|HEAD)$/i.test(method)) return `parameter 'body' cannot be set if method is ${method}`
  }
  return undefined
}

/** Decodes RFC 2047 encoded words. ntfy does this because it converts the JSON fields to headers internally. */
function decodeRfc2047(title: string): string {
  return title.replace(/=\?utf-8\?([bq])\?([^?]*)\?=/gi, (_, encoding: string, text: string) =>
    encoding.toLowerCase() === 'b'
      ? Buffer.from(text, 'base64').toString('utf8')
      : text
          .replaceAll('_', ' ')
          .replace(/=([0-9a-f]{2})/gi, (_match, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))),
  )
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}

function isString(value: unknown): value is string {
  return typeof value === 'string'
}

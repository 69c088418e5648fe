import { heartbeatBody } from '../../api/hooks.ts'
import { isRecord } from '../../core/json.ts'
import type { IncomingHeartbeat } from '../../ports/alerting.ts'
import { bodyTooLargeMessage, validateInput } from '../responses.ts'
import { coerceToString, truncateWithEllipsis } from './conversion.ts'
import type { Hook, HookContext } from './hook.ts'
import { acceptedReply, errorReply, type HookReply, unavailableReply } from './hook.ts'
import { parseBody } from './parse-body.ts'

const MAX_BODY_BYTES = 64 * 1024
const MAX_REASONS = 100
const MAX_REASON_LENGTH = 2000
const UNHEALTHY_STATUS = /^(?:ill|fail\w*|down|err\w*|bad|critical|not ok|false)$/i

/**
 * The webhook at `/heartbeats/NAME`. Every authorized request is recorded as a heartbeat. The request body may report
 * that the sender is unhealthy and list the reasons.
 */
export const heartbeatHook: Hook = {
  label: 'heartbeats',
  methods: ['POST', 'GET', 'HEAD'],
  disabledMessage: 'No incoming heartbeats are configured. List their senders under `deadman.expect`.',
  maxBodyBytes: MAX_BODY_BYTES,
  isAuthorized: (gate, { name, authorization, token }) =>
    gate.checkHeartbeat === undefined
      ? gate.check?.(authorization, token)
      : gate.checkHeartbeat(name, authorization, token),
  handle: handleHeartbeat,
}

/** Records a heartbeat. A request with an oversized body still proves that the sender is alive. */
async function handleHeartbeat({ alerting, call, bytes, oversizedBody }: HookContext): Promise<HookReply> {
  const parsed = parseHeartbeat(bytes, call)
  const { heartbeat } = parsed
  const bodyError =
    oversizedBody === undefined
      ? parsed.validationError
      : `${bodyTooLargeMessage(oversizedBody.size, oversizedBody.maxBytes)}.`
  const result = await alerting.receiveHeartbeat(call.name, heartbeat)
  if (result.ok)
    return acceptedReply(bodyError === undefined ? result : { ...result, sentence: `${result.sentence} ${bodyError}` })
  if (result.code === 'unknown') return errorReply('not-found', result.sentence, 'invalid')
  return unavailableReply(result.sentence)
}

/**
 * Parses a heartbeat from a request body, which may be empty or invalid. The sender is treated as healthy unless the
 * body explicitly reports an unhealthy status.
 */
function parseHeartbeat(
  bytes: Buffer,
  { form }: HookContext['call'],
): { readonly heartbeat: IncomingHeartbeat; readonly validationError?: string } {
  if (bytes.length === 0) return { heartbeat: { isHealthy: true, reasons: [] } }
  const body = parseBody(bytes, form)
  const validation = validateInput(heartbeatBody, body.ok ? body.value : undefined)
  if (validation.ok) {
    const { status, reasons, sender } = validation.value
    return { heartbeat: { isHealthy: status !== 'ill', reasons, sender } }
  }
  const bodyError = `Could not parse the request body: ${body.ok ? validation.sentence : body.sentence}`
  const fields = body.ok && isRecord(body.value) ? body.value : {}
  // If the body could not be parsed, for example because it was truncated, search its raw text for the status.
  const status = coerceToString(fields.status) || (/status["']?\s*[:=]\s*["']?([\w ]+)/i.exec(body.text)?.[1] ?? '')
  const reasons = (Array.isArray(fields.reasons) ? fields.reasons : [fields.reasons])
    .map((reason) => truncateWithEllipsis(coerceToString(reason), MAX_REASON_LENGTH))
    .filter((reason) => reason !== '')
  return {
    validationError: bodyError,
    heartbeat: { isHealthy: !UNHEALTHY_STATUS.test(status.trim()), reasons: reasons.slice(0, MAX_REASONS) },
  }
}

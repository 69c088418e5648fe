import { heartbeatBody } from '../../api/hooks.ts'
import { isRecord } from '../../core/json.ts'
import type { IncomingHeartbeat } from '../../ports/alerting.ts'
import { bodyTooLarge, parse } from '../answers.ts'
import { coerceToString, truncateWithEllipsis } from './converted.ts'
import type { Hook, HookContext } from './hook.ts'
import { acceptedReply, errorReply, type HookReply, unavailableReply } from './hook.ts'
import { parseBody } from './parse-body.ts'

const MAX_BODY_BYTES = 64 * 1024
const MAX_REASONS = 100
const MAX_REASON_LENGTH = 2000
const UNHEALTHY_STATUS = /^(?:ill|fail\w*|down|err\w*|bad|critical|not ok|false)$/i

/**
 * The hook at `/heartbeats/NAME`. Any request counts as a heartbeat. Its body may report that the sender is unhealthy,
 * and why.
 */
export const heartbeatHook: Hook = {
  label: 'heartbeats',
  methods: ['POST', 'GET', 'HEAD'],
  closed: 'No incoming heartbeats are configured. List their senders under `deadman.expect`.',
  maxBodyBytes: MAX_BODY_BYTES,
  admits: (gate, { name, authorization, token }) =>
    gate.checkHeartbeat === undefined
      ? gate.check?.(authorization, token)
      : gate.checkHeartbeat(name, authorization, token),
  take: handleHeartbeat,
}

/** Records a heartbeat. A request with an oversized body still proves that the sender is alive. */
async function handleHeartbeat({ alerting, call, bytes, excess }: HookContext): Promise<HookReply> {
  const read = parseHeartbeat(bytes, call)
  const { beat } = read
  const wrong = excess === undefined ? read.wrong : `${bodyTooLarge(excess.size, excess.maxBytes)}.`
  const answer = await alerting.heartbeat(call.name, beat)
  if (answer.ok)
    return acceptedReply(wrong === undefined ? answer : { ...answer, sentence: `${answer.sentence} ${wrong}` })
  if (answer.code === 'unknown') return errorReply('not-found', answer.sentence, 'invalid')
  return unavailableReply(answer.sentence)
}

/** Reads a heartbeat from any body, even an invalid one. The sender counts as unhealthy only if it says so. */
function parseHeartbeat(
  bytes: Buffer,
  { form }: HookContext['call'],
): { readonly beat: IncomingHeartbeat; readonly wrong?: string } {
  if (bytes.length === 0) return { beat: { well: true, reasons: [] } }
  const said = parseBody(bytes, form)
  const strict = parse(heartbeatBody, said.ok ? said.value : undefined)
  if (strict.ok) {
    const { status, reasons, sender } = strict.value
    return { beat: { well: status !== 'ill', reasons, sender } }
  }
  const wrong = `Could not parse the request body: ${said.ok ? strict.sentence : said.sentence}`
  const fields = said.ok && isRecord(said.value) ? said.value : {}
  // A truncated body may still contain the status.
  const status = coerceToString(fields.status) || (/status["']?\s*[:=]\s*["']?([\w ]+)/i.exec(said.text)?.[1] ?? '')
  const reasons = (Array.isArray(fields.reasons) ? fields.reasons : [fields.reasons])
    .map((reason) => truncateWithEllipsis(coerceToString(reason), MAX_REASON_LENGTH))
    .filter((reason) => reason !== '')
  return { wrong, beat: { well: !UNHEALTHY_STATUS.test(status.trim()), reasons: reasons.slice(0, MAX_REASONS) } }
}

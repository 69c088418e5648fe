import { setImmediate as nextTurn } from 'node:timers/promises'
import { isRecord } from '../../core/json.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import { type BatchPosition, type ConvertedPayload, rejectPayload } from './converted.ts'
import {
  acceptedReply,
  errorReply,
  type Hook,
  type HookContext,
  type HookReply,
  type OversizedBody,
  unavailableReply,
} from './hook.ts'
import { parseBody } from './parse-body.ts'
import {
  describeOversizedBody,
  oversizedBodyAlert,
  type UnreadableRequest,
  unreadableRequestAlert,
  wereAlertsDropped,
} from './unread.ts'

type AlertHookName = UnreadableRequest['hook']

const MAX_REASONS = 6
/** The maximum number of unreadable alerts kept from one payload. This is more than a notification shows. */
const MAX_UNPARSED_ALERTS = 100

/**
 * Returns a hook that accepts alerts in the format that `convert` parses, and forwards anything else as text.
 * `comesAgain` is true if the sender retries rejected requests.
 */
export function alertHook(
  source: AlertHookName,
  convert: PayloadConverter,
  { comesAgain }: { readonly comesAgain: boolean },
): Hook {
  return {
    label: source,
    methods: comesAgain ? ['POST'] : ['POST', 'PUT'],
    closed: 'Hooks are not configured. To enable them, set a token under `hooks`.',
    admits: (gate, { authorization, token }) => gate.check?.(authorization, token),
    take: (taking) => receiveAlerts(source, convert, comesAgain, taking),
    async lost({ alerting, call, nowMs, bytes }, why, isWhole) {
      // A truncated request is not reported if its sender will retry it.
      if (!isWhole && comesAgain) return
      const { text } = parseBody(bytes, call.form)
      // A request that was rejected before its body was read may be repeated often, so notifications about it are
      // rate-limited in the same way as for senders that retry.
      const unread = { hook: source, why, text, comesAgain: comesAgain || bytes.length === 0 }
      await alerting.accept([unreadableRequestAlert(unread, call, nowMs)])
    },
  }
}

/** The running totals for one request body. */
type BodyTotals = { accepted: number; rejected: number; readonly reasons: string[]; readonly unread: unknown[] }

/** Converts and stores the alerts of a request. It responds only after they are on disk. */
async function receiveAlerts(
  hook: AlertHookName,
  convert: PayloadConverter,
  comesAgain: boolean,
  taking: HookContext,
): Promise<HookReply> {
  const { alerting, nowMs, call, bytes, excess } = taking
  const parsed = parseBody(bytes, call.form)
  const taken: BodyTotals = { accepted: 0, rejected: 0, reasons: parsed.ok ? [...parsed.notes] : [], unread: [] }
  let outcome: CommitOutcome = { ok: true }
  if (parsed.ok) {
    for await (const part of convertInBatches(convert, parsed.value, nowMs)) {
      addToTotals(taken, part)
      if (part.incoming.length > 0) outcome = await alerting.accept(part.incoming)
      if (!outcome.ok) break
    }
  } else {
    addToTotals(taken, rejectPayload(parsed.sentence.replace(/\.$/, '')))
  }
  const ours = excess === undefined ? [] : [oversizedBodyAlert({ hook, comesAgain }, excess, taken.accepted, taking)]
  if (taken.rejected > 0) {
    const text = taken.unread.length === 0 ? parsed.text : JSON.stringify(taken.unread, null, 1)
    ours.push(unreadableRequestAlert({ hook, why: taken.reasons.join('; '), text, comesAgain }, call, nowMs))
  }
  if (outcome.ok && ours.length > 0) outcome = await alerting.accept(ours)
  return outcome.ok
    ? buildHookReply(taken, excess)
    : unavailableReply(`The alerts could not be stored: ${outcome.sentence}`)
}

function addToTotals(taken: BodyTotals, { incoming, rejected, reasons, unread = [] }: ConvertedPayload): void {
  taken.accepted += incoming.length
  taken.rejected += rejected
  taken.reasons.push(...reasons.slice(0, MAX_REASONS - taken.reasons.length))
  taken.unread.push(...unread.slice(0, MAX_UNPARSED_ALERTS - taken.unread.length))
}

function buildHookReply(
  { accepted: count, rejected, reasons }: BodyTotals,
  excess: OversizedBody | undefined,
): HookReply {
  if (excess !== undefined && wereAlertsDropped(excess, count)) {
    return errorReply('too-large', describeOversizedBody(excess, count), 'too-large', { connection: 'close' })
  }
  if (count === 0) return errorReply('bad-request', `${reasons.join('; ')}. It was forwarded as text.`, 'invalid')
  const long = excess === undefined ? [] : [describeOversizedBody(excess, count)]
  const body = { accepted: count, rejected, reasons: [...long, ...reasons] }
  return acceptedReply(body, ...(rejected === 0 ? [] : (['invalid'] as const)))
}

/** The maximum number of alerts converted in one turn of the event loop, so that probe rounds stay on time. */
const BATCH_SIZE = 500

type PayloadConverter = (payload: unknown, nowMs: number, part?: BatchPosition) => ConvertedPayload

/** Converts the alerts of a payload in batches. */
async function* convertInBatches(
  convert: PayloadConverter,
  payload: unknown,
  nowMs: number,
): AsyncGenerator<ConvertedPayload> {
  const around = isRecord(payload) ? payload : undefined
  const alerts = around === undefined ? payload : around.alerts
  if (!Array.isArray(alerts) || alerts.length <= BATCH_SIZE) {
    yield convert(payload, nowMs)
    return
  }
  for (let first = 0; first < alerts.length; first += BATCH_SIZE) {
    const some = alerts.slice(first, first + BATCH_SIZE)
    const isLast = first + BATCH_SIZE >= alerts.length
    // Only the last batch keeps `truncatedAlerts`, so that the truncation is reported once.
    const part = around === undefined ? some : { ...around, alerts: some, ...(isLast ? {} : { truncatedAlerts: 0 }) }
    yield convert(part, nowMs, { first, of: alerts.length })
    await nextTurn()
  }
}

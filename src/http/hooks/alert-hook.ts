import { setImmediate as nextTurn } from 'node:timers/promises'
import { isRecord } from '../../core/json.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import { type BatchPosition, type ConvertedPayload, rejectPayload } from './conversion.ts'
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
} from './unreadable-request.ts'

type AlertHookName = UnreadableRequest['hook']

const MAX_REASONS = 6
/** The maximum number of rejected alerts to keep from one payload. This is already more than fits in a notification. */
const MAX_UNPARSED_ALERTS = 100

/**
 * Returns a webhook that parses alerts with `convert`. If a body cannot be parsed, the webhook raises an alert that
 * contains the body as text. `isRetriedBySender` is true if the sender retries rejected requests.
 */
export function createAlertHook(
  source: AlertHookName,
  convert: PayloadConverter,
  { isRetriedBySender }: { readonly isRetriedBySender: boolean },
): Hook {
  return {
    label: source,
    methods: isRetriedBySender ? ['POST'] : ['POST', 'PUT'],
    disabledMessage: 'Hooks are not configured. To enable them, set a token under `hooks`.',
    isAuthorized: (gate, { authorization, token }) => gate.check?.(authorization, token),
    handle: (context) => receiveAlerts(source, convert, isRetriedBySender, context),
    async handleUnreadable({ alerting, call, nowMs, bytes }, reason, isComplete) {
      // A truncated request is not reported if its sender will retry it.
      if (!isComplete && isRetriedBySender) return
      const { text } = parseBody(bytes, call.form)
      // If `bytes` is empty, the request was rejected before its body was read. Such requests may repeat often. Treat
      // them as retries, so that they raise at most one alert per hour.
      const unreadableRequest = {
        hook: source,
        reason,
        text,
        isRetriedBySender: isRetriedBySender || bytes.length === 0,
      }
      await alerting.accept([unreadableRequestAlert(unreadableRequest, call, nowMs)])
    },
  }
}

/** The running totals for one request body. */
type AlertIngestTotals = {
  accepted: number
  rejected: number
  readonly reasons: string[]
  readonly rejectedAlerts: unknown[]
}

/** Converts and stores the alerts of a request. Success is reported to the sender only after the alerts are on disk. */
async function receiveAlerts(
  hook: AlertHookName,
  convert: PayloadConverter,
  isRetriedBySender: boolean,
  context: HookContext,
): Promise<HookReply> {
  const { alerting, nowMs, call, bytes, oversizedBody } = context
  const parsed = parseBody(bytes, call.form)
  const totals: AlertIngestTotals = {
    accepted: 0,
    rejected: 0,
    reasons: parsed.ok ? [...parsed.notes] : [],
    rejectedAlerts: [],
  }
  let outcome: CommitOutcome = { ok: true }
  if (parsed.ok) {
    for await (const batch of convertInBatches(convert, parsed.value, nowMs)) {
      addToTotals(totals, batch)
      if (batch.incoming.length > 0) outcome = await alerting.accept(batch.incoming)
      if (!outcome.ok) break
    }
  } else {
    addToTotals(totals, rejectPayload(parsed.sentence.replace(/\.$/, '')))
  }
  const warningAlerts =
    oversizedBody === undefined
      ? []
      : [oversizedBodyAlert({ hook, isRetriedBySender }, oversizedBody, totals.accepted, context)]
  if (totals.rejected > 0) {
    const text = totals.rejectedAlerts.length === 0 ? parsed.text : JSON.stringify(totals.rejectedAlerts, null, 1)
    warningAlerts.push(
      unreadableRequestAlert({ hook, reason: totals.reasons.join('; '), text, isRetriedBySender }, call, nowMs),
    )
  }
  if (outcome.ok && warningAlerts.length > 0) outcome = await alerting.accept(warningAlerts)
  return outcome.ok
    ? buildHookReply(totals, oversizedBody)
    : unavailableReply(`The alerts could not be stored: ${outcome.sentence}`)
}

function addToTotals(
  totals: AlertIngestTotals,
  { incoming, rejected, reasons, rejectedAlerts: unreadableRequest = [] }: ConvertedPayload,
): void {
  totals.accepted += incoming.length
  totals.rejected += rejected
  totals.reasons.push(...reasons.slice(0, MAX_REASONS - totals.reasons.length))
  totals.rejectedAlerts.push(...unreadableRequest.slice(0, MAX_UNPARSED_ALERTS - totals.rejectedAlerts.length))
}

function buildHookReply(
  { accepted: count, rejected, reasons }: AlertIngestTotals,
  excess: OversizedBody | undefined,
): HookReply {
  if (excess !== undefined && wereAlertsDropped(excess, count)) {
    return errorReply('too-large', describeOversizedBody(excess, count), 'too-large', { connection: 'close' })
  }
  if (count === 0)
    return errorReply('bad-request', `${reasons.join('; ')}. The request body was forwarded as text.`, 'invalid')
  const oversizeReasons = excess === undefined ? [] : [describeOversizedBody(excess, count)]
  const body = { accepted: count, rejected, reasons: [...oversizeReasons, ...reasons] }
  return acceptedReply(body, ...(rejected === 0 ? [] : (['invalid'] as const)))
}

/** The maximum number of alerts to convert per event loop iteration, so that large payloads do not delay probes. */
const BATCH_SIZE = 500

type PayloadConverter = (payload: unknown, nowMs: number, batch?: BatchPosition) => ConvertedPayload

/** Converts the alerts of a payload in batches. */
async function* convertInBatches(
  convert: PayloadConverter,
  payload: unknown,
  nowMs: number,
): AsyncGenerator<ConvertedPayload> {
  const envelope = isRecord(payload) ? payload : undefined
  const alerts = envelope === undefined ? payload : envelope.alerts
  if (!Array.isArray(alerts) || alerts.length <= BATCH_SIZE) {
    yield convert(payload, nowMs)
    return
  }
  for (let startIndex = 0; startIndex < alerts.length; startIndex += BATCH_SIZE) {
    const batchAlerts = alerts.slice(startIndex, startIndex + BATCH_SIZE)
    const isLast = startIndex + BATCH_SIZE >= alerts.length
    // Only the last batch keeps `truncatedAlerts`, so that the truncation is reported once.
    const batch =
      envelope === undefined
        ? batchAlerts
        : { ...envelope, alerts: batchAlerts, ...(isLast ? {} : { truncatedAlerts: 0 }) }
    yield convert(batch, nowMs, { startIndex, total: alerts.length })
    await nextTurn()
  }
}

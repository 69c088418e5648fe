import { setImmediate as nextTurn } from 'node:timers/promises'
import { isRecord } from '../../core/json.ts'
import type { CommitOutcome } from '../../ports/journal.ts'
import { type Converted, type Part, rejectedWhole } from './converted.ts'
import { accepted, type Excess, type Hook, type HookReply, type HookTaking, refusal, unavailable } from './hook.ts'
import { parseBody } from './parse-body.ts'
import { excessAlert, excessSentence, isLossy, type Unread, unreadAlert } from './unread.ts'

type Source = Unread['hook']

const MAX_REASONS = 6
/** The maximum number of unreadable alerts kept from one payload. This is more than a notification shows. */
const MAX_UNREAD = 100

/**
 * Returns a hook that accepts alerts in the format that `convert` parses, and forwards anything else as text.
 * `comesAgain` is true if the sender retries rejected requests.
 */
export function alertHook(source: Source, convert: Convert, { comesAgain }: { readonly comesAgain: boolean }): Hook {
  return {
    label: source,
    methods: comesAgain ? ['POST'] : ['POST', 'PUT'],
    closed: 'Hooks are not configured. To enable them, set a token under `hooks`.',
    admits: (gate, { authorization, token }) => gate.check?.(authorization, token),
    take: (taking) => takeAlerts(source, convert, comesAgain, taking),
    async lost({ alerting, call, nowMs, bytes }, why, isWhole) {
      // A sender that retries will send a truncated request again.
      if (!isWhole && comesAgain) return
      const { text } = parseBody(bytes, call.form)
      // A request that is rejected before its body is read may be repeated any number of times.
      const unread = { hook: source, why, text, comesAgain: comesAgain || bytes.length === 0 }
      await alerting.accept([unreadAlert(unread, call, nowMs)])
    },
  }
}

/** The running totals for one request body. */
type Taken = { accepted: number; rejected: number; readonly reasons: string[]; readonly unread: unknown[] }

/** Converts and stores the alerts of a request. It responds only after they are on disk. */
async function takeAlerts(hook: Source, convert: Convert, comesAgain: boolean, taking: HookTaking): Promise<HookReply> {
  const { alerting, nowMs, call, bytes, excess } = taking
  const parsed = parseBody(bytes, call.form)
  const taken: Taken = { accepted: 0, rejected: 0, reasons: parsed.ok ? [...parsed.notes] : [], unread: [] }
  let outcome: CommitOutcome = { ok: true }
  if (parsed.ok) {
    for await (const part of inParts(convert, parsed.value, nowMs)) {
      note(taken, part)
      if (part.incoming.length > 0) outcome = await alerting.accept(part.incoming)
      if (!outcome.ok) break
    }
  } else {
    note(taken, rejectedWhole(parsed.sentence.replace(/\.$/, '')))
  }
  const ours = excess === undefined ? [] : [excessAlert({ hook, comesAgain }, excess, taken.accepted, taking)]
  if (taken.rejected > 0) {
    const text = taken.unread.length === 0 ? parsed.text : JSON.stringify(taken.unread, null, 1)
    ours.push(unreadAlert({ hook, why: taken.reasons.join('; '), text, comesAgain }, call, nowMs))
  }
  if (outcome.ok && ours.length > 0) outcome = await alerting.accept(ours)
  return outcome.ok ? replyTo(taken, excess) : unavailable(`The alerts could not be stored: ${outcome.sentence}`)
}

function note(taken: Taken, { incoming, rejected, reasons, unread = [] }: Converted): void {
  taken.accepted += incoming.length
  taken.rejected += rejected
  taken.reasons.push(...reasons.slice(0, MAX_REASONS - taken.reasons.length))
  taken.unread.push(...unread.slice(0, MAX_UNREAD - taken.unread.length))
}

function replyTo({ accepted: count, rejected, reasons }: Taken, excess: Excess | undefined): HookReply {
  if (excess !== undefined && isLossy(excess, count)) {
    return refusal('too-large', excessSentence(excess, count), 'too-large', { connection: 'close' })
  }
  if (count === 0) return refusal('bad-request', `${reasons.join('; ')}. It was forwarded as text.`, 'invalid')
  const long = excess === undefined ? [] : [excessSentence(excess, count)]
  const body = { accepted: count, rejected, reasons: [...long, ...reasons] }
  return accepted(body, ...(rejected === 0 ? [] : (['invalid'] as const)))
}

/** The maximum number of alerts converted in one turn of the event loop, so that probe rounds stay on time. */
const MAX_AT_ONCE = 500

type Convert = (payload: unknown, nowMs: number, part?: Part) => Converted

/** Converts the alerts of a payload in batches. */
async function* inParts(convert: Convert, payload: unknown, nowMs: number): AsyncGenerator<Converted> {
  const around = isRecord(payload) ? payload : undefined
  const alerts = around === undefined ? payload : around.alerts
  if (!Array.isArray(alerts) || alerts.length <= MAX_AT_ONCE) {
    yield convert(payload, nowMs)
    return
  }
  for (let first = 0; first < alerts.length; first += MAX_AT_ONCE) {
    const some = alerts.slice(first, first + MAX_AT_ONCE)
    const isLast = first + MAX_AT_ONCE >= alerts.length
    // Only the last batch keeps `truncatedAlerts`, so that the truncation is reported once.
    const part = around === undefined ? some : { ...around, alerts: some, ...(isLast ? {} : { truncatedAlerts: 0 }) }
    yield convert(part, nowMs, { first, of: alerts.length })
    await nextTurn()
  }
}

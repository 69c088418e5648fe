import type { Delivery } from '../../api/deliveries.ts'
import type { Canvas } from '../text/canvas.ts'
import type { Style } from '../text/paint.ts'
import { span, until } from '../text/span.ts'
import { type Cell, table } from '../text/table.ts'
import { ALERT_STYLE, brief } from './alerts.ts'

const MAX_REASON = 100

const STATE_STYLE: Readonly<Record<Delivery['state'], Style | undefined>> = {
  queued: 'yellow',
  sending: 'cyan',
  delivered: 'green',
  merged: 'green',
  dropped: 'dim',
  dead: 'red',
}

/** The messages about one alert. */
export function messagesTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'CHANNEL' },
    { title: 'RECEIVER', spare: 3 },
    { title: 'STEP', right: true, spare: 4 },
    { title: 'STATE' },
    { title: 'AGE', right: true },
    { title: 'TRIES', right: true, spare: 2 },
    { title: 'REMARKS', prose: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    delivery.channel,
    delivery.receiver,
    String(delivery.step + 1),
    { text: delivery.state, style: STATE_STYLE[delivery.state] },
    span(delivery.created.agoMs),
    String(delivery.attempts),
    remarks(delivery),
  ])
  return table(columns, rows, canvas)
}

/** Dead letters, with the numbers that `alerts replay` takes. */
export function deadLettersTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'ID', right: true },
    { title: 'CHANNEL' },
    { title: 'RECEIVER', spare: 3 },
    { title: 'SEVERITY' },
    { title: 'AGE', right: true },
    { title: 'TRIES', right: true, spare: 2 },
    { title: 'REASON', prose: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    String(delivery.id),
    delivery.channel,
    delivery.receiver,
    { text: delivery.severity, style: ALERT_STYLE[delivery.severity] },
    span(delivery.created.agoMs),
    String(delivery.attempts),
    reasonOf(delivery) || 'it expired',
  ])
  return table(columns, rows, canvas)
}

function remarks(delivery: Delivery): string {
  const { state, delivered, created, due, digest, plain } = delivery
  const parts = [
    state === 'delivered' && delivered !== undefined ? `within ${span(created.agoMs - delivered.agoMs)}` : '',
    digest ? 'in the digest' : '',
    plain ? 'as plain text' : '',
    state === 'queued' && due !== undefined ? `next try ${until(due.inMs)}` : '',
    state === 'delivered' ? '' : reasonOf(delivery),
  ]
  return parts.filter((part) => part !== '').join('; ')
}

function reasonOf({ lastError }: Delivery): string {
  return lastError === undefined ? '' : `${lastError.code}: ${brief(lastError.sentence, MAX_REASON)}`
}

import { compose, lateSentence, type NotifiedIncident, threadOf } from '../../../core/alerts/delivery/compose.ts'
import {
  editOf,
  incidentsOf,
  mayEdit,
  onlyUpdates,
  priorityOf,
  weightiest,
} from '../../../core/alerts/delivery/events.ts'
import { isRest, withoutParts } from '../../../core/alerts/delivery/outcome.ts'
import { asState, stateOf } from '../../../core/alerts/delivery/states.ts'
import { eventOf, isFromHook } from '../../../core/alerts/incidents/incident.ts'
import type { AlertEvent, Delivery, Incident } from '../../../core/alerts/types.ts'
import type { Message } from '../../../ports/notifier.ts'
import { reviewNotification } from '../grouping/notifications.ts'
import { addLines, type Work } from '../ledger.ts'
import type { Fact } from './direct.ts'
import type { Relay } from './relay.ts'

/** Queued deliveries that are told by the one that is sent: these incidents of them. */
export type Merged = { readonly delivery: number; readonly incidents: readonly number[] }

/** A message as it leaves, and what else it says; kept as `frozen` where only a part of it has left. */
export type Sent = {
  readonly message: Message
  readonly incidents: readonly number[]
  readonly merged: readonly Merged[]
  readonly edit?: string
  /** With `edit`: it only changes what is there. */
  readonly update?: boolean
}

export type Prepared =
  /** Nothing is due; `dueMs`: when something is. */
  | { readonly kind: 'idle'; readonly dueMs?: number }
  /** Something was put away without sending it: look again. */
  | { readonly kind: 'again' }
  /** The other relay must be asked about these first. */
  | { readonly kind: 'ask'; readonly keys: readonly string[] }
  | { readonly kind: 'send'; readonly delivery: Delivery; readonly sent: Sent }

const AGAIN: Prepared = { kind: 'again' }
const MAX_MERGED = 50
const STORY_LINES = 20
const BEHIND_MS = 1_000

/** Picks the next delivery of a channel, writes it down as being sent, and composes what it says. */
export function prepareDelivery(work: Work, channel: string, elsewhere: NotifiedElsewhere): Prepared {
  const { rows, nowMs } = work
  const delivery = rows.nextDelivery(channel, nowMs)
  if (delivery === undefined) {
    const dueMs = rows.nextDeliveryMs(channel)
    return { kind: 'idle', dueMs }
  }
  const begun = sentBefore(delivery)
  if (begun !== undefined) return sending(work, delivery, begun)
  const ask = keysToAsk(work, delivery, elsewhere)
  if (ask.length > 0) return { kind: 'ask', keys: ask }
  if (dropTold(work, delivery, elsewhere)) return AGAIN
  const events = rows.deliveryEvents(delivery.id)
  const others = rows
    .queuedAbout(channel, incidentsOf(events), delivery.id, MAX_MERGED)
    .filter((other) => !isRest(other))
  const before = others.find(({ progress }) => progress !== undefined)
  if (before !== undefined) return behind(work, delivery, before)
  const updates = onlyUpdates(events)
  // A message that is yet to come tells it anyway.
  if (updates && others.length > 0) return drop(work, delivery)
  return prepareMessage(work, delivery, events, others)
}

/** The first that waits is due now. */
export function bringForward({ rows, nowMs }: Work, channel: string): void {
  const first = rows.nextDelivery(channel, Number.MAX_SAFE_INTEGER)
  if (first !== undefined && first.dueMs > nowMs) rows.updateDelivery({ ...first, dueMs: nowMs })
}

function prepareMessage(
  work: Work,
  delivery: Delivery,
  events: readonly AlertEvent[],
  others: readonly Delivery[],
): Prepared {
  const { rows, setup } = work
  const { channel } = delivery
  const incidents = new Set(incidentsOf(events))
  const merged = others.map((other) => ({ id: other.id, events: rows.deliveryEvents(other.id) }))
  const all = [...events, ...merged.flatMap((other) => other.events.filter(({ incident }) => incidents.has(incident)))]
  const shownBy = (incident: number) => rows.messageOf(channel, incident)
  const edit = setup.edits(channel) !== false && mayEdit(all) ? editOf(events, shownBy) : undefined
  if (edit === undefined && onlyUpdates(all)) return drop(work, delivery)
  const told = toldIncidents(work, all, setup.keepsStates(channel))
  if (told.length === 0) return drop(work, delivery)
  const thread = threadOf(firstShown(work, channel, told))
  const late = edit === undefined && !delivery.digest ? lateSentence(delivery, work.nowMs) : undefined
  const message = compose(delivery, told, { thread, late }, setup.speaker)
  return sending(work, delivery, {
    message,
    incidents: told.map(({ incident }) => incident.id),
    merged: [
      ...merged.map((other) => ({
        delivery: other.id,
        incidents: incidentsOf(other.events).filter((incident) => incidents.has(incident)),
      })),
      ...endsToldWith(work, delivery, all, told),
    ],
    ...(edit === undefined ? {} : { edit, update: onlyUpdates(all) }),
  })
}

/**
 * A message about something that is over by now tells its end, too. That is noted like any other delivery that is told
 * with this one, or the end would be told a second time when its turn comes.
 */
function endsToldWith(
  { rows, nowMs }: Work,
  delivery: Delivery,
  events: readonly AlertEvent[],
  told: readonly NotifiedIncident[],
): readonly Merged[] {
  const ends = told
    .filter(({ incident }) => incident.status === 'resolved')
    .map(({ incident }) => eventOf(incident, 'resolved', incident.endsMs ?? incident.updatedMs))
    .filter(({ key }) => !events.some((event) => event.key === key))
  if (ends.length === 0) return []
  const { id: _, lastError: __, ...rest } = withoutParts(delivery)
  const priority = priorityOf([{ kind: 'resolved', severity: delivery.severity }], false)
  const end = rows.insertDelivery({ ...rest, priority, state: 'queued', dueMs: nowMs, attempts: 0, plain: false }, ends)
  return end === undefined ? [] : [{ delivery: end.id, incidents: incidentsOf(ends) }]
}

function toldIncidents({ rows }: Work, events: readonly AlertEvent[], asStates: boolean): readonly NotifiedIncident[] {
  const shown = weightiest(events)
  const incidents = new Map(rows.incidents(incidentsOf(shown)).map((incident) => [incident.id, incident]))
  return shown.flatMap(({ incident: id, kind }): NotifiedIncident[] => {
    const incident = incidents.get(id)
    if (incident === undefined) return []
    const folded = incident.status === 'firing' ? rows.foldedInto(id) : 0
    const state = asStates ? stateOf(incident, events) : undefined
    if (asStates && state === undefined && firesAnew(rows, incident)) return []
    const story = rows.timeline(id, STORY_LINES)
    return [
      {
        incident: asStates ? asState(incident) : incident,
        event: kind,
        story,
        folded,
        state,
      },
    ]
  })
}

/** Where alerts are states, the end of one that fires again by now would end that. */
function firesAnew(rows: Work['rows'], { id, status, fingerprint }: Incident): boolean {
  const last = status === 'resolved' ? rows.lastIncident(fingerprint) : undefined
  return last !== undefined && last.id !== id && last.status === 'firing' && last.told
}

/** The oldest incident of the message that shows one of these already; so that a thread stays one as alerts join and end. */
function firstShown({ rows }: Work, channel: string, told: readonly NotifiedIncident[]) {
  const ids = told.flatMap(({ incident }) => [incident.id, ...(rows.messageOf(channel, incident.id)?.incidents ?? [])])
  const first = told[0]?.incident
  return rows.incidents([Math.min(...ids)])[0] ?? first ?? { fingerprint: 'none', startsMs: 0 }
}

function sending(work: Work, delivery: Delivery, sent: Sent): Prepared {
  const next: Delivery = { ...delivery, state: 'sending', attempts: delivery.attempts + 1 }
  work.rows.updateDelivery(next)
  return { kind: 'send', delivery: next, sent }
}

/** What is half told is told to its end before anything else is said of the same. */
function behind(work: Work, delivery: Delivery, before: Delivery): Prepared {
  work.rows.updateDelivery({ ...delivery, dueMs: Math.max(before.dueMs, work.nowMs) + BEHIND_MS })
  return AGAIN
}

function drop(work: Work, delivery: Delivery): Prepared {
  work.rows.updateDelivery({ ...delivery, state: 'dropped' })
  return AGAIN
}

function sentBefore({ frozen, progress }: Delivery): Sent | undefined {
  if (frozen === undefined || progress === undefined) return undefined
  try {
    return JSON.parse(frozen) as Sent
  } catch {
    return undefined
  }
}

/** Who may have told an event already, other than by a delivery of ours. */
export type NotifiedElsewhere = {
  readonly relay: Relay
  /** Told straight from memory while the state could not be written. What was not told yet is left to the delivery. */
  readonly toldDirectly: (channel: string, fact: Fact) => boolean
}

/** We were down for that long, or the channel was: the other relay may have told it meanwhile. */
const OLD_MS = 60_000

/** The events of a delivery that the other relay must be asked about before they are told. */
function keysToAsk(work: Work, delivery: Delivery, { relay }: NotifiedElsewhere): readonly string[] {
  return hookEvents(work, delivery, relay)
    .filter(({ key }) => relay.verdict(key) === 'ask' || relay.verdict(key) === 'asking')
    .map(({ key }) => key)
}

/** Takes out of a delivery what was told elsewhere. Answers whether nothing of it is left to tell. */
function dropTold(work: Work, delivery: Delivery, elsewhere: NotifiedElsewhere): boolean {
  const { rows } = work
  const { relay, toldDirectly } = elsewhere
  const events = rows.deliveryEvents(delivery.id)
  const byOther = new Set(
    hookEvents(work, delivery, relay)
      .filter(({ key }) => relay.verdict(key) === 'delivered')
      .map(({ key }) => key),
  )
  const incidents = new Map(rows.incidents(incidentsOf(events)).map((incident) => [incident.id, incident]))
  const isDirect = ({ incident: id, kind }: AlertEvent) => {
    const incident = incidents.get(id)
    return incident !== undefined && toldDirectly(delivery.channel, { ...incident, kind })
  }
  const directly = new Set(events.filter(isDirect).map(({ key }) => key))
  if (byOther.size + directly.size === 0) return false
  const told = incidentsOf(events).filter((incident) =>
    events.every((event) => event.incident !== incident || byOther.has(event.key) || directly.has(event.key)),
  )
  if (told.length === 0) return false
  addLines(work, told, [{ kind: 'sent', sentence: sentenceOf(delivery.channel, byOther.size > 0) }])
  if (told.length < incidentsOf(events).length) {
    rows.removeDeliveryEvents(delivery.id, told)
    return false
  }
  const state = byOther.size > 0 ? 'dropped' : 'delivered'
  rows.updateDelivery({ ...delivery, state, ...(state === 'delivered' ? { deliveredMs: work.nowMs } : {}) })
  reviewNotification(work, delivery.notification)
  return true
}

function sentenceOf(channel: string, byOther: boolean): string {
  return byOther
    ? `The other relay has told it; ${channel} is not given it again.`
    : `It was told by ${channel} while the state could not be written.`
}

function hookEvents({ rows, nowMs }: Work, delivery: Delivery, relay: Relay): readonly AlertEvent[] {
  if (!relay.isThere || nowMs - delivery.createdMs < OLD_MS) return []
  const events = rows.deliveryEvents(delivery.id).filter(({ kind }) => kind !== 'update')
  const fromHooks = new Set(
    rows
      .incidents(incidentsOf(events))
      .filter(isFromHook)
      .map(({ id }) => id),
  )
  return events.filter(({ incident }) => fromHooks.has(incident))
}

import type { FollowUp } from '../alerts/delivery/events.ts'
import type { Interruption } from '../guests/order-warnings.ts'
import type { GuestRemedy } from '../guests/remedies.ts'
import { isRecord } from '../json.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../time.ts'

// This file says what a button's key stands for, and how often it may be pressed.

/** The guest as it was when its remedy was offered. `identity` tells it from a later guest with the same ID. */
export type RemedyTarget = {
  readonly cluster: string
  readonly guest: string
  readonly node: string
  readonly identity: string
}
export type Remedy = {
  readonly order: GuestRemedy
  readonly target: RemedyTarget
  /** The interruptions that its message has named. */
  readonly named: readonly Interruption[]
}

/** An offer is the order behind a button. It lives for as long as one of its `incidents` fires. */
export type Offer = { readonly incidents: readonly number[] } & (
  | Remedy
  | { readonly order: 'acknowledge' | 'cancel-restart'; readonly target?: undefined }
)

/** A press that has been read, and is still owed its reply. It has no `reply` until it has been judged. */
export type OpenPress = { readonly id: string; readonly user?: string; readonly reply?: string }

export type KeyRecord = {
  readonly hash: string
  readonly channel: string
  readonly offer: Offer
  readonly madeMs: number
  /** The presses that have been read, whatever became of them. */
  readonly pressIds: readonly string[]
  readonly openPresses?: readonly OpenPress[]
  /** Set once the presses of its channel could be read. Only a key that cancels a restart has this. */
  readonly wasHeard?: true
  /** A press that waits for the first readings after a start. It joins `pressIds` when that wait is over. */
  readonly waitingPressId?: string
  /** When this key, or another one for the same order, has acted. */
  readonly usedMs?: number
  /** The follow-ups that its press may still need. */
  readonly owed?: readonly FollowUp[]
  /** Set if its remedy could not be carried out, so that there is no result to wait for. */
  readonly hasFailed?: boolean
  /** When its incidents were found to have ended. It never acts again, and is kept only so that a press is answered. */
  readonly endedMs?: number
  /** Set once a press has been told that the key has ended. */
  readonly isEndAnswered?: boolean
}

export const BUTTON_LABELS: Readonly<Record<Offer['order'], string>> = {
  acknowledge: 'Acknowledge',
  'cancel-restart': 'Cancel the restart',
  start: 'Start guest',
  resume: 'Resume VM',
  restart: 'Restart guest',
  reset: 'Reset VM',
}

const MAX_PRESS_AGE_MS = 5 * MINUTE_MS
const MAX_ANSWERS = 3
/** Every press costs a write, so a key that is flooded is no longer heard. */
const MAX_PRESSES = 100
const LISTEN_AFTER_END_MS = HOUR_MS
/** An old ring stays on the phone, beside the one for the next failure. */
const KEEP_AFTER_END_MS = DAY_MS

export function isNewPress({ pressIds, isEndAnswered }: KeyRecord, pressId: string): boolean {
  return !isEndAnswered && !pressIds.includes(pressId) && pressIds.length < MAX_PRESSES
}

/** Records a press as read, so that it can neither run nor be answered when it is read again. */
export function withPress(key: KeyRecord, pressId: string): KeyRecord {
  const waitingPressId = key.waitingPressId === pressId ? undefined : key.waitingPressId
  return { ...key, pressIds: [...key.pressIds, pressId], waitingPressId }
}

export function withoutOpenPress(key: KeyRecord, pressId: string): KeyRecord {
  const others = key.openPresses?.filter(({ id }) => id !== pressId) ?? []
  return { ...key, openPresses: others.length === 0 ? undefined : others }
}

export function withOpenPress(key: KeyRecord, press: OpenPress): KeyRecord {
  return { ...key, openPresses: [...(withoutOpenPress(key, press.id).openPresses ?? []), press] }
}

/** A cancellation only prevents something, so it is safe at any age, and is carried out even after an interruption. */
export const isCancellation = ({ offer }: KeyRecord) => offer.order === 'cancel-restart'

export const isTooLate = (key: KeyRecord, ageMs: number) => ageMs > MAX_PRESS_AGE_MS && !isCancellation(key)

/** This limits the answers to presses that do nothing. The press that acts is always answered. */
export const mayAnswer = ({ pressIds }: KeyRecord) => pressIds.length < MAX_ANSWERS

const measureEndedMs = ({ endedMs }: KeyRecord, nowMs: number) => Math.abs(nowMs - (endedMs ?? nowMs))

export const isListenedFor = (key: KeyRecord, nowMs: number) => measureEndedMs(key, nowMs) < LISTEN_AFTER_END_MS

export const isExpired = (key: KeyRecord, nowMs: number) => measureEndedMs(key, nowMs) >= KEEP_AFTER_END_MS

export const sharesIncident = (a: Offer, b: Offer) => a.incidents.some((id) => b.incidents.includes(id))

/** Reports whether nothing is left for `offer` to do once `used` has acted. */
export function isUsedUpBy(offer: Offer, used: Offer): boolean {
  if (offer.order !== used.order) return false
  if (offer.target === undefined) return offer.incidents.every((id) => used.incidents.includes(id))
  return offer.target.guest === used.target?.guest && sharesIncident(offer, used)
}

export function isKeyRecord(value: unknown): value is KeyRecord {
  if (!isRecord(value) || !isRecord(value.offer) || !Array.isArray(value.pressIds)) return false
  return Array.isArray(value.offer.incidents) && Object.hasOwn(BUTTON_LABELS, String(value.offer.order))
}

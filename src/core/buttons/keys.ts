import type { FollowUp } from '../alerts/delivery/events.ts'
import type { GuestRemedy } from '../guests/remedies.ts'
import { isRecord } from '../json.ts'
import { MINUTE_MS } from '../time.ts'

// This file says what a button's key stands for, and how often it may be pressed.

/** The guest as it was when its remedy was offered. `identity` tells it from a later guest with the same ID. */
export type RemedyTarget = {
  readonly cluster: string
  readonly guest: string
  readonly node: string
  readonly identity: string
}
export type Remedy = { readonly order: GuestRemedy; readonly target: RemedyTarget }

/** An offer is the order behind a button. It lives for as long as one of its `incidents` fires. */
export type Offer = { readonly incidents: readonly number[] } & (
  | Remedy
  | { readonly order: 'acknowledge' | 'cancel-restart'; readonly target?: undefined }
)

export type KeyRecord = {
  readonly hash: string
  readonly channel: string
  readonly offer: Offer
  readonly madeMs: number
  /** The presses that have been read, whatever became of them. */
  readonly pressIds: readonly string[]
  /** When this key, or another one for the same order, has acted. */
  readonly usedMs?: number
  /** The follow-ups that its press may still need. */
  readonly owed?: readonly FollowUp[]
  /** Set if its remedy could not be carried out, so that there is no result to wait for. */
  readonly hasFailed?: boolean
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

export function isNewPress({ pressIds }: KeyRecord, press: { readonly id: string; readonly ageMs: number }): boolean {
  return press.ageMs <= MAX_PRESS_AGE_MS && !pressIds.includes(press.id) && pressIds.length < MAX_PRESSES
}

export const mayAnswer = ({ pressIds }: KeyRecord) => pressIds.length < MAX_ANSWERS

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

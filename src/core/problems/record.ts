import type { AlertSeverity } from '../alert-catalog/types.ts'
import { isRecord } from '../json.ts'
import type { Cause, Role } from './types.ts'

/** What the alert path stores about one occurrence of a problem, so that its messages continue after a restart. */
export type ProblemRecord = {
  /** A number that no other stored record has. It is at least the ID of the first incident. */
  readonly key: number
  /** The cause as it was last seen. */
  readonly cause: Cause
  /** Its incidents. One that has `left` outlasted the cause, and is now reported by itself. */
  readonly members: readonly { readonly id: number; readonly role: Role; readonly left?: true }[]
  /** The guests that were on the failed host. */
  readonly guests: readonly string[]
  /** How often it has turned from planned work into a failure. */
  readonly failures?: number
  /** The time since which the cause has been gone. The problem ends once its consequences have settled. */
  readonly goneMs?: number
  readonly ending?: Ending
  readonly channels: Readonly<Record<string, ChannelRecord>>
}

/** The summary of a problem that has ended. */
export type Ending = {
  readonly atMs: number
  readonly title: string
  readonly lines: readonly string[]
  /** False if something was not restored, so that the end is not good news. */
  readonly isClean: boolean
}

/** What one channel has been sent about a problem. */
export type ChannelRecord = {
  /** The messages that can still be edited or withdrawn, oldest first. */
  readonly refs: readonly string[]
  /** Those of them that only point to a newer message. */
  readonly superseded?: readonly string[]
  /** The turns for the worse that have been posted. */
  readonly news: readonly string[]
  /** The severity and the time of the last post. */
  readonly severity: AlertSeverity
  readonly postedMs: number
  /** A digest of what the newest message says, and the time of its last change. */
  readonly shown: string
  readonly shownMs: number
  /** The digest for which an update was last queued. */
  readonly queued?: string
  readonly ended?: true
}

/** Checks the shape of a stored record. The alerts of a damaged one are sent as ordinary messages. */
export function isProblemRecord(value: unknown): value is ProblemRecord {
  if (!isRecord(value) || !isRecord(value.cause) || !isRecord(value.channels)) return false
  const { key, cause, members, guests, channels } = value
  const isChannel = (each: unknown) => isRecord(each) && Array.isArray(each.refs) && Array.isArray(each.news)
  const hasLists = Array.isArray(members) && members.every(isRecord) && Array.isArray(guests)
  return (
    typeof key === 'number' && typeof cause.title === 'string' && hasLists && Object.values(channels).every(isChannel)
  )
}

export function channelRecordOf({ channels }: ProblemRecord, channel: string): ChannelRecord | undefined {
  return Object.hasOwn(channels, channel) ? channels[channel] : undefined
}

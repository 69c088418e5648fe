import type { AlertSeverity } from '../../alert-catalog/types.ts'
import { isRecord } from '../../json.ts'
import type { AlertRole, Cause, Downtime } from './types.ts'

/** The stored state of one occurrence of a problem. It allows notifications to continue after a restart. */
export type ProblemRecord = {
  /** A key that is unique among the stored records. It is never less than the ID of the problem's first incident. */
  readonly key: number
  /** The most recent snapshot of the problem's cause. */
  readonly cause: Cause
  /** The problem's incidents. `left` is set if an incident outlasted the cause and is now reported separately. */
  readonly members: readonly { readonly id: number; readonly role: AlertRole; readonly left?: true }[]
  /** The guests that were on the failed hosts. */
  readonly guests: readonly string[]
  /** The names of the applications that were down, if any were. */
  readonly applicationNames?: readonly string[]
  /** The number of times that planned work has turned into a failure during this problem. */
  readonly failures?: number
  /**
   * The time at which the cause disappeared. The problem may stay open a while longer, so that its other alerts can
   * resolve.
   */
  readonly goneMs?: number
  readonly downtime?: Downtime
  /** When the down record of each thing that the problem has taken down ended, by its key. It is null until then. */
  readonly downEndsMs?: Readonly<Record<string, number | null>>
  /** The reasons for which a ring has been sent along each receiver's chain. Undefined until there is a reason. */
  readonly calls?: readonly { readonly receiver: string; readonly reason: RingReason }[]
  /** The keys of the records that this one has absorbed. Queued messages may still refer to them. */
  readonly formerKeys?: readonly number[]
  readonly ending?: ResolutionSummary
  readonly channels: Readonly<Record<string, ChannelRecord>>
}

/**
 * A reason to wake the owner. A ring with `failureMs` covers everything that the failure of that time has taken down.
 * - `failure`: something has been down for too long, or nothing will repair it.
 * - `no-return`: the site is on battery, and the owner may have to bring it back. A mere precaution has no `failureMs`.
 * - `interruption`: there is trouble on battery, or the network is gone. It is not known yet what will stay down.
 * - `repeats`: this is at least the third failure of a day.
 * - `harm`: an alert reports more than the failure itself would explain.
 */
export type RingReason =
  | { readonly kind: 'failure'; readonly failureMs: number }
  | { readonly kind: 'no-return'; readonly failureMs?: number; readonly spell?: string }
  | { readonly kind: 'interruption' }
  | { readonly kind: 'repeats'; readonly failureMs?: number }
  | { readonly kind: 'harm'; readonly incident?: number }

/** The summary of a problem that has ended. */
/** `guest` is an ID such as `qemu/100`, and `title` names the application with its guest. */
export type AwaitedApplication = {
  readonly cluster: string
  readonly guest: string
  readonly id: string
  readonly title: string
}

export type ResolutionSummary = {
  /** When the last of its alerts and consequences ended. */
  readonly atMs: number
  /** When the outage itself was over. Messages and the page give this time, since an alert can outlast it by minutes. */
  readonly overMs: number
  readonly writtenMs?: number
  readonly title: string
  /** The title without the guests that are still down. */
  readonly plainTitle?: string
  readonly lines: readonly string[]
  /** The IDs of the guests whose return the title or the lines report. */
  readonly namedGuests?: readonly string[]
  /** The guests that the title calls down, and what is known about each. */
  readonly calledDown?: { readonly guests: readonly string[]; readonly sentences: readonly string[] }
  /** The guests that were not back when it was written, in the form `main/qemu/100`. */
  readonly missingGuests?: readonly string[]
  /** The applications that ring, and had not responded since their guest's start when it was written. */
  readonly awaitedApplications?: readonly AwaitedApplication[]
  /** The guests of a group, such as `web1 (100)`. They may be deleted later. */
  readonly guestTitles?: readonly string[]
  /** How many guests of the failed hosts had started again, how many had not, and when the last one had. */
  readonly guests?: { readonly back: number; readonly down: number; readonly backMs?: number }
  /** Whether everything returned to normal. If false, the summary is sent as a warning. */
  readonly isClean: boolean
  /** The consequences that remain, other than the problem's own alerts. */
  readonly stillOpen?: readonly string[]
  /** Set if each thing that remains is posted by an alert of its own, so that the summary need not notify. */
  readonly isQuiet?: boolean
  /** Set for a message only, if what the summary reports as back is down again. */
  readonly isRelapsed?: true
  /** Set if nothing had failed after all, so that only a channel that has heard of the problem needs the summary. */
  readonly isFalseAlarm?: boolean
}

/** A sentence without a period, and the incident that it is about. */
export type RingTopic = { readonly sentence: string; readonly incident?: number }

/** Tracks the messages that have been sent to one channel about a problem. */
export type ChannelRecord = {
  /** References to the messages that can still be edited or withdrawn, oldest first. */
  readonly refs: readonly string[]
  /** The entries of `refs` that have been edited to point to a newer message. */
  readonly superseded?: readonly string[]
  /** Deduplication keys for the escalations, alerts and acknowledgements that have already been posted. */
  readonly news: readonly string[]
  /** The reasons for which the channel has accepted a ring. */
  readonly rings?: readonly RingReason[]
  /** The keys of the alerts and guests that its posts have named. */
  readonly named?: readonly string[]
  /** The topics of its rings. A ring about the cause itself has none. */
  readonly ringTopics?: readonly RingTopic[]
  /** The severity of the last post. `postedMs` is the time at which it was sent. */
  readonly severity: AlertSeverity
  readonly postedMs: number
  /** A digest of the newest message's content. `shownMs` is the time at which that message last changed. */
  readonly shown: string
  readonly shownMs: number
  /** The digest of the most recently queued message update. It is cleared when a message has been sent. */
  readonly queued?: string
  /** Set if a post has been held back, for example until the end of quiet hours. */
  readonly isDeferred?: true
  /** Set while a post waits for the end of quiet hours, so that the timeline can say so. It decides nothing. */
  readonly isHeldByQuietHours?: true
  readonly ended?: true
}

/** Returns undefined if a stored record is corrupt. Its alerts are then sent as ordinary messages. */
export function parseProblemRecord(value: unknown): ProblemRecord | undefined {
  return isProblemRecord(value) ? value : undefined
}

function isProblemRecord(value: unknown): value is ProblemRecord {
  if (!isRecord(value) || !isRecord(value.cause) || !isRecord(value.channels)) return false
  const { key, cause, members, guests, channels } = value
  const isChannel = (entry: unknown) => isRecord(entry) && Array.isArray(entry.refs) && Array.isArray(entry.news)
  const hasLists = Array.isArray(members) && members.every(isRecord) && Array.isArray(guests)
  return (
    typeof key === 'number' && typeof cause.title === 'string' && hasLists && Object.values(channels).every(isChannel)
  )
}

export function getChannelRecord({ channels }: ProblemRecord, channel: string): ChannelRecord | undefined {
  return Object.hasOwn(channels, channel) ? channels[channel] : undefined
}

export function listCalledReasons(
  { calls = [] }: ProblemRecord,
  isReceiver: (name: string) => boolean,
): readonly RingReason[] {
  return calls.filter(({ receiver }) => isReceiver(receiver)).map(({ reason }) => reason)
}

/** Joins two problems that have turned out to be one. The messages of both then belong to `kept`. */
export function mergeRecords(kept: ProblemRecord, other: ProblemRecord): ProblemRecord {
  const channels = { ...other.channels, ...kept.channels }
  for (const [channel, theirs] of Object.entries(other.channels)) {
    const ours = getChannelRecord(kept, channel)
    if (ours !== undefined) channels[channel] = mergeChannelRecords(ours, theirs)
  }
  return {
    ...kept,
    channels,
    members: [...kept.members, ...other.members],
    guests: [...new Set([...kept.guests, ...other.guests])],
    downEndsMs: { ...other.downEndsMs, ...kept.downEndsMs },
    formerKeys: [...(kept.formerKeys ?? []), other.key, ...(other.formerKeys ?? [])],
    downtime: countFailures(other) > countFailures(kept) ? other.downtime : kept.downtime,
    calls: kept.calls?.concat(other.calls ?? []) ?? other.calls,
  }
}

const countFailures = ({ downtime }: ProblemRecord) => downtime?.failuresMs.length ?? 0

function mergeChannelRecords(a: ChannelRecord, b: ChannelRecord): ChannelRecord {
  const [older, newer] = a.postedMs < b.postedMs ? [a, b] : [b, a]
  return {
    ...newer,
    refs: [...older.refs, ...newer.refs],
    superseded: [...(older.superseded ?? []), ...(newer.superseded ?? [])],
    news: [...new Set([...older.news, ...newer.news])],
    rings: [...(older.rings ?? []), ...(newer.rings ?? [])],
    named: older.named?.concat(newer.named ?? []) ?? newer.named,
    ringTopics: [...(older.ringTopics ?? []), ...(newer.ringTopics ?? [])],
    isDeferred: older.isDeferred ?? newer.isDeferred,
  }
}

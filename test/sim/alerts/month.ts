import type { AlertSeverity } from '../../../src/core/alert-catalog/types.ts'

/**
 * The temporary failure modes of a channel. With `part` it accepts one alert of a message and then fails. With `lost`
 * it accepts the message but the response is lost.
 */
export const MOODS = [
  'unreachable',
  'rate-limited',
  'server-error',
  'hang',
  'lost',
  'not-found',
  'plain-only',
  'part',
  'throws',
] as const
export type Mood = (typeof MOODS)[number]

/** The points at which a process can crash: before or after a commit, or before or after a message arrives. */
export type CrashPoint = 'before-commit' | 'after-commit' | 'before-arrival' | 'after-arrival'

/** Everything that happens in a month, as data. Times are minutes of virtual time. */
export type Happening =
  | {
      readonly kind: 'alert'
      readonly atMin: number
      readonly name: string
      readonly host: string
      readonly source: 'own' | 'alertmanager'
      readonly severity: AlertSeverity
      readonly forMin: number
      /** The minutes after which the severity increases. */
      readonly louderAfterMin?: number
      /** The interval in minutes at which the source repeats the alert. */
      readonly everyMin?: number
    }
  | {
      readonly kind: 'notice'
      readonly atMin: number
      readonly name: string
      readonly host: string
      readonly severity: AlertSeverity
    }
  | { readonly kind: 'note'; readonly atMin: number; readonly host: string }
  | {
      readonly kind: 'mood'
      readonly atMin: number
      readonly forMin: number
      readonly channel: string
      readonly mood: Mood
    }
  | { readonly kind: 'silence'; readonly atMin: number; readonly forMin: number; readonly host: string }
  | { readonly kind: 'acknowledge'; readonly atMin: number }
  | { readonly kind: 'clock'; readonly atMin: number; readonly byMin: number }
  | {
      readonly kind: 'crash'
      readonly atMin: number
      readonly point: CrashPoint
      readonly after: number
      readonly downMin: number
    }
  | { readonly kind: 'stop'; readonly atMin: number; readonly downMin: number }
  | { readonly kind: 'disk-full'; readonly atMin: number; readonly forMin: number }
  | { readonly kind: 'reload'; readonly atMin: number; readonly without: string }

/** The configuration of the site and the events of the month. */
export type Month = {
  readonly quietHours: boolean
  readonly groupWaitS: number
  readonly remindHours: number
  readonly inhibits: boolean
  readonly untilAcknowledged: boolean
  readonly lengthMin: number
  /** Compresses all events into the start of the month so that they overlap. A value of 10 means the first tenth. */
  readonly squeeze: number
  readonly happenings: readonly Happening[]
}

import { MINUTE_MS } from '../../site.ts'
import type { Finding } from '../findings.ts'
import type { GuestHistory, Period } from '../guest-history.ts'
import type { Faces } from './faces.ts'

/** A post that leaves this soon after a change may have been decided before it. */
export const IN_FLIGHT_MS = MINUTE_MS

/** A post or an edit, as the owner reads it. */
export type Note = {
  readonly channel: string
  readonly atMs: number
  /** The number of the post on its channel, which its edits share. */
  readonly post: number
  readonly isEdit: boolean
  readonly loudness: 'ring' | 'sound' | 'silent'
  /** Whether it is marked as resolved. */
  readonly isEnding: boolean
  readonly title: string
  /** The lines below the title. */
  readonly details: string
}

/** All that promises 2 to 7 are judged by. It ends when one of their assumptions fails, such as at a power failure. */
export type GuestRecord = {
  readonly endMs: number
  /** The guests that the promises cover. */
  readonly guests: readonly GuestHistory[]
  /** The times in which no watchdog ran, or quiet hours held the posts that do not ring. */
  readonly pauses: readonly Period[]
  /** The times in which a backup of any guest was running. */
  readonly backupJobs: readonly Period[]
  readonly notes: readonly Note[]
  readonly faces: readonly Faces[]
}

export type Breach = Pick<Finding, 'kind' | 'subject' | 'sentence' | 'atMs'>

/** A reader follows one guest on one channel. */
export type Reader = { readonly record: GuestRecord; readonly guest: GuestHistory; readonly notes: readonly Note[] }

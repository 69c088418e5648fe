import type { FailureOutlook } from '../core/guests/applications/outlook.ts'
import type { ApplicationView, GuestApplicationsView } from './applications.ts'

export type ApplicationRow = ApplicationView & {
  readonly name?: string
  /** The address that opens it in a browser. It never has a query. */
  readonly url?: string
  readonly outlook: FailureOutlook
}

export type GuestApplicationRows = Omit<GuestApplicationsView, 'applications'> & {
  readonly applications: readonly ApplicationRow[]
  /** How many of them "Let them ring" covers. */
  readonly confirmableCount: number
  /** Whether the guest runs without a watched application. */
  readonly isUnwatched: boolean
  /** Whether "Allow restarts" lists the guest. */
  readonly isConsentOffered: boolean
}

export type ApplicationList = { readonly guests: readonly GuestApplicationRows[]; readonly isFirstScan?: boolean }

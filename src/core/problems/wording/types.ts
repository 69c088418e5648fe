import type { AlertSeverity } from '../../alert-catalog/types.ts'
import type { ClockStep } from '../../time.ts'
import type { Words } from '../../words.ts'
import type { ProblemRecord, RingTopic } from '../grouping/record.ts'
import type { Situation } from '../grouping/situation.ts'
import type { Cause } from '../grouping/types.ts'
import type { Problem, ProblemAlert, TimeFormatter } from '../types.ts'

export type MessageContext = Situation & {
  readonly record: ProblemRecord
  /** The number of alerts inhibited by this problem's alerts. */
  readonly inhibitedCount: number
  readonly formatTime: TimeFormatter
  readonly clockStep?: ClockStep
}

export type Outline = {
  readonly context: MessageContext
  /** The problem's cause, reworded if it has cleared. */
  readonly cause: Cause
  readonly problem: Problem
  readonly title: string
  /** The alerts that deserve a description. `lead` is the one that gives the title. */
  readonly urgent: readonly ProblemAlert[]
  readonly lead?: ProblemAlert
}

/** The text of a message about a problem. */
export type ProblemText = {
  readonly title: string
  readonly lines: readonly Words[]
  readonly status: 'firing' | 'resolved' | 'notice'
  /** The severity of what the text says. A rule of `loudness/` replaces it with that of the message. */
  readonly severity: AlertSeverity
  readonly planned: boolean
  readonly isReminder: boolean
  /** The line that calls the owner to act, if there is one. */
  readonly actionLine?: Words
  /** The advice that the lines give. */
  readonly advice?: readonly Words[]
  /** The reason for which the owner is needed. It is set only if the closing message would not show it. */
  readonly topic?: RingTopic
  /** The ID of the incident whose restart the message announces. Such a message ignores quiet hours. */
  readonly announcedIncidentId?: number
  /** The ID of the incident that the message links to. */
  readonly primaryIncidentId?: number
  readonly acknowledgedBy?: string
}

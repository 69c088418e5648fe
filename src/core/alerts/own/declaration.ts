import type { AlertDefinition, AlertFacts, Gravity } from '../../alert-catalog/built-in-types.ts'
import type { AlertSeverity } from '../../alert-catalog/types.ts'
import type { EventCode } from '../../codes.ts'
import type { Event } from '../../state/types.ts'
import type { AlertContext, Condition } from './condition.ts'
import type { TriggerName } from './triggers.ts'

/** Raises or clears an alert because of an event. It is called for every event, and returns undefined to ignore it. */
type EventHandler = (
  context: AlertContext,
  event: Event,
) => { subject: string; holds: boolean; sentence: string; facts?: AlertFacts } | undefined

/** An alert that fires and later resolves. Each kind must say what opens it. */
export type LastingAlert = AlertDefinition &
  Condition & { readonly onEvent?: EventHandler } & (
    | { readonly kind: 'condition'; readonly trigger: TriggerName }
    | { readonly kind: 'raised'; readonly onEvent: EventHandler }
  )

/** One occurrence of a notice. */
export type Notice = { readonly subject: string; readonly message: string; readonly severity?: AlertSeverity }

type NoticeSources = {
  /** The events that send the notice, with their sentence as its message and their guest or host as its subject. */
  readonly events: readonly [EventCode, ...EventCode[]]
  /** Finds the notices that follow from changed operations or outlets, without an event. */
  find(context: AlertContext): readonly Notice[]
}

type NoticeFields = Gravity &
  Pick<AlertDefinition, 'about' | 'means'> &
  Partial<NoticeSources> &
  (Pick<NoticeSources, 'events'> | Pick<NoticeSources, 'find'>) & {
    readonly keepFiringMs?: number
    /** Returns what differs from the usual notice for an event, or undefined to send none. */
    refine?(context: AlertContext, event: Event): Partial<Notice> | undefined
    summary(subject: string, message: string, code?: EventCode): string
  }

export type NoticeAlert = AlertDefinition & NoticeFields & { readonly kind: 'notice' }

/** The whole declaration of one of the watchdog's own alerts. */
export type OwnAlert = LastingAlert | NoticeAlert

export function notice(fields: NoticeFields): NoticeAlert {
  return { kind: 'notice', forMs: 0, keepFiringMs: 0, ...fields }
}

/** Sends a notice as a warning if its event is one, such as an update that left work unfinished. */
export function warnIfEventDoes(_context: AlertContext, { severity }: Event): Partial<Notice> {
  return severity === 'warning' ? { severity } : {}
}

const MAX_SUMMARY_LENGTH = 120

/** Returns the first clause of a message, shortened for use as a summary. */
export function firstClause(_subject: string, message: string): string {
  const first = message.split(/[:.](?: |$)/)[0] ?? message
  return first.length <= MAX_SUMMARY_LENGTH ? first : `${first.slice(0, MAX_SUMMARY_LENGTH - 1)}…`
}

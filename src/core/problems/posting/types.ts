import type { AlertEventKind, AlertSeverity } from '../../alert-catalog/types.ts'
import type { FollowUp } from '../../alerts/delivery/events.ts'
import type { ChannelRecord, RingReason, RingTopic } from '../grouping/record.ts'
import type { Situation } from '../grouping/situation.ts'
import type { MessageForm } from '../loudness/facts.ts'
import type { Loudness } from '../loudness/rules.ts'
import type { MessageContext, ProblemText } from '../wording/types.ts'

/**
 * An alert event that has been routed to the notification channel. `isUnmuteReminder` marks the reminder that is sent
 * when a silence expires.
 */
export type RoutedAlertEvent = {
  readonly incident: number
  readonly kind: AlertEventKind
  readonly atMs: number
  readonly isUnmuteReminder?: boolean
  /** See `EventTag`. */
  readonly isRoutine?: boolean
  readonly isWorse?: boolean
}

export type NotificationContext = MessageContext & {
  /** The alert events to notify the channel about. Empty if an existing message is only being refreshed. */
  readonly events: readonly RoutedAlertEvent[]
  /** Set if one of the events follows up on the press of a button. */
  readonly followUp?: FollowUp
  /** The reasons for which the receivers of this channel have been called. */
  readonly calls: readonly RingReason[]
  readonly channel: string
  readonly channelRecord: ChannelRecord | undefined
  readonly messageEditSupport: boolean | 'end'
  /** True if a program, such as a siren, follows unless the reader of this channel acknowledges. */
  readonly precedesProgram?: boolean
  /** True if the channel has just rung for the same failing disk, in another problem. */
  readonly hasRungForDisk?: boolean
  /** True if the leader of a pair has inherited the problem from this instance, and posts about it. */
  readonly isHandedOver?: boolean
  readonly remindEveryMs: number
  readonly ringMode: RingMode
}

export type RatedText = ProblemText & Loudness

/** `rings` are the reasons for which the post rings for the first time. */
export type PostDecision = {
  readonly text: ProblemText
  readonly news: readonly string[]
  readonly isPost: boolean
  readonly rings: readonly RingReason[]
  /** Gives `text`, or an addendum that takes its place, the loudness that the rules choose. */
  readonly rate: (text: ProblemText, form: MessageForm) => RatedText
}

export type RingMode = {
  /** Decides whether an open problem gets a new post, and gathers the facts for its loudness. */
  readonly decide: (context: NotificationContext) => PostDecision
  /** Lists the reasons to ring although no alert has changed. */
  readonly listCalls: (situation: Situation) => readonly RingReason[]
  /** Lists the reasons that are still due, although the problem has ended before its ring could reach the channel. */
  readonly listOwedRings: (context: NotificationContext) => readonly RingReason[]
  /** Whether a message for which the owner is not needed is silent, and may wait. */
  readonly mayBeSilent: boolean
  /** Whether the stake of an alert decides how loud its messages are, how soon they come, and how often. */
  readonly weighsStakes: boolean
}

/**
 * Describes how to send a message and how to update the `ChannelRecord` afterwards. The options must be serializable,
 * because they are stored if the message is only partly sent.
 */
export type ProblemSendOptions = {
  /**
   * A `post` notifies the recipients and an `edit` does not. On a channel that cannot edit messages, an `edit`
   * withdraws the message instead.
   */
  readonly how: 'post' | 'edit'
  /** The channel's ID for an existing message. An `edit` changes that message, and a `post` replaces it. */
  readonly ref?: string
  readonly news: readonly string[]
  readonly named?: readonly string[]
  readonly rings?: readonly RingReason[]
  readonly ringTopic?: RingTopic
  /** The keys of the things that are down, and that this ring covers. */
  readonly covers?: readonly string[]
  /** Set if the post only names newcomers. It neither replaces the last post nor delays the next reminder. */
  readonly isAddendum?: true
  readonly severity: AlertSeverity
  readonly shown: string
  readonly isEnd: boolean
  /** Set if this edit replaces the text of an earlier message with a pointer to the newest message. */
  readonly isSuperseded?: true
}

export type ProblemMessage = {
  readonly sendOptions: ProblemSendOptions
  readonly text: RatedText
  /** False if the message carries an alert that is due, and must be as prompt as that alert would have been. */
  readonly mayWait: boolean
  /** True if nothing is down, so that an earlier ring is no reason to post in quiet hours. */
  readonly isUnhurried: boolean
}

import type { Message, MessageAlert } from '../alerts/message.ts'
import { formatShortList } from '../format.ts'
import { formatMessageLines } from '../problems/wording/commands.ts'
import { pointsToButton, type Words } from '../words.ts'
import { BUTTON_LABELS, type Offer } from './keys.ts'
import type { RemedyChoice } from './offers.ts'

// A message is worded before its buttons are chosen. This file makes its text agree with them.

const PLACE = 'under this message'
const MAX_TITLES = 4
const SHOWN_TITLES = 3

/** `wording` has the lines of each of the message's alerts, with their actions. */
export type WordedMessage = {
  readonly message: Message
  readonly wording?: readonly (readonly Words[])[]
  readonly hasPage: boolean
}

/** Points to the buttons of a message. It also names what its remedy interrupts, or says why it has none. */
export function describeButtons(
  { message, wording, hasPage }: WordedMessage,
  offers: readonly Offer[],
  choice: RemedyChoice | undefined,
): Message {
  const canCancel = offers.some(({ order }) => order === 'cancel-restart')
  const subject = message.alerts.find(({ incident }) => choice?.offer.incidents.includes(incident)) ?? message.alerts[0]
  const alerts = message.alerts.map((alert, index) => {
    const pointTo = (order: Offer['order']) => pointToOrder(wording?.[index] ?? [], order, hasPage)
    const lines = alert.problem?.lines ?? [alert.description]
    if (canCancel) return withLines(alert, pointTo('cancel-restart') ?? lines)
    if (choice === undefined || alert !== subject) return alert
    // In a message about several guests, the advice may be for another one than the button.
    const pointed = choice.isOffered && choice.isOnlyGuest ? pointTo(choice.offer.order) : undefined
    return withLines(alert, [...(pointed ?? lines), ...describeRemedy(choice, pointed !== undefined)])
  })
  return { ...message, alerts }
}

/** Returns undefined if no line advises the order. */
function pointToOrder(lines: readonly Words[], order: Offer['order'], hasPage: boolean): string[] | undefined {
  const button = { order, name: `${formatLabel(order)} ${PLACE}` }
  return lines.some((line) => pointsToButton(line, button)) ? formatMessageLines(lines, hasPage, { button }) : undefined
}

function withLines(alert: MessageAlert, lines: readonly string[]): MessageAlert {
  return { ...alert, description: lines.join(' '), problem: alert.problem && { ...alert.problem, lines } }
}

function describeRemedy(choice: RemedyChoice, isAdvised: boolean): readonly string[] {
  const { order, named } = choice.offer
  const label = formatLabel(order)
  if (!choice.isOffered)
    return choice.reason === undefined ? [] : [`This message has no ${label} button, because ${choice.reason}.`]
  const titles = named.map(({ title }) => title)
  const interrupted = formatShortList(titles, MAX_TITLES, SHOWN_TITLES)
  if (isAdvised) return named.length === 0 ? [] : [`The restart also interrupts ${interrupted}.`]
  const consequence = named.length === 0 ? '' : `, which also interrupts ${interrupted}`
  return [`${label} ${PLACE} ${order}s ${choice.guestName}${consequence}.`]
}

const formatLabel = (order: Offer['order']) => `“${BUTTON_LABELS[order]}”`

import type { Message, MessageAlert } from '../alerts/message.ts'
import { formatShortList } from '../format.ts'
import { BUTTON_LABELS, type Offer } from './keys.ts'
import type { RemedyChoice } from './offers.ts'

// A message is worded before its buttons are chosen. This file makes its text agree with them.

const PLACE = 'under this message'
const MAX_TITLES = 4
const SHOWN_TITLES = 3

/** The advice that sends its reader elsewhere for an order, and the words that then lead to the button. */
const OTHER_ADVICE: Readonly<Record<Offer['order'], readonly (readonly [advice: RegExp, lead: string])[]>> = {
  acknowledge: [],
  'cancel-restart': [[/acknowledge this alert in the watchdog/, 'press']],
  restart: [[/choose "Restart guest" in the watchdog’s web UI/, 'press']],
  reset: [[/press “Reset VM” in the watchdog’s web UI/, 'press']],
  resume: [
    [/press “Resume” for guest \d+ in the web UI/, 'press'],
    [/run `qm resume \d+`/, 'press'],
  ],
  start: [
    [/press Start in the watchdog’s web UI/, 'press'],
    [/start the guests in the watchdog’s web UI or in Proxmox/, 'press'],
    [/Start it in the watchdog’s web UI or in Proxmox/, 'Press'],
    [/It has to be started by hand/, 'To start it, press'],
    [/start it in Proxmox/, 'press'],
    [/Start the guest(?: in Proxmox)?(?=,)/, 'Press'],
    [/(?<=and then )start the guest/, 'press'],
  ],
}

/** Points to the button that cancels an announced restart. */
export function describeCancellation(message: Message, offers: readonly Offer[]): Message {
  if (!offers.some(({ order }) => order === 'cancel-restart')) return message
  const reword = (lines: readonly string[]) => lines.map((line) => pointToButton(line, 'cancel-restart'))
  return { ...message, alerts: message.alerts.map((alert) => rewordAlert(alert, reword)) }
}

/** Names a message's remedy and what that interrupts, or says why it has none. */
export function describeRemedy(message: Message, choice: RemedyChoice | undefined): Message {
  if (choice === undefined) return message
  const subject = message.alerts.find(({ incident }) => choice.offer.incidents.includes(incident)) ?? message.alerts[0]
  const reword = (lines: readonly string[]) => rewordLines(lines, choice)
  const alerts = message.alerts.map((alert) => (alert === subject ? rewordAlert(alert, reword) : alert))
  return { ...message, alerts }
}

function rewordAlert(alert: MessageAlert, reword: (lines: readonly string[]) => readonly string[]): MessageAlert {
  const { problem, description } = alert
  const lines = reword(problem?.lines ?? [description])
  return { ...alert, description: lines.join(' '), problem: problem && { ...problem, lines } }
}

function rewordLines(lines: readonly string[], choice: RemedyChoice): readonly string[] {
  const { order, named } = choice.offer
  const label = formatLabel(order)
  if (!choice.isOffered)
    return choice.reason === undefined
      ? lines
      : [...lines, `This message has no ${label} button, because ${choice.reason}.`]
  const titles = named.map(({ title }) => title)
  const interrupted = formatShortList(titles, MAX_TITLES, SHOWN_TITLES)
  // In a message about several guests, the advice may be for another one than the button.
  const reworded = choice.isOnlyGuest ? lines.map((line) => pointToButton(line, order)) : lines
  if (reworded.some((line, index) => line !== lines[index]))
    return named.length === 0 ? reworded : [...reworded, `The restart also interrupts ${interrupted}.`]
  const consequence = named.length === 0 ? '' : `, which also interrupts ${interrupted}`
  return [...lines, `${label} ${PLACE} ${order}s ${choice.guestName}${consequence}.`]
}

const formatLabel = (order: Offer['order']) => `“${BUTTON_LABELS[order]}”`

function pointToButton(line: string, order: Offer['order']): string {
  const button = `${formatLabel(order)} ${PLACE}`
  return OTHER_ADVICE[order].reduce((text, [advice, lead]) => text.replace(advice, `${lead} ${button}`), line)
}

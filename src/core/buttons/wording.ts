import type { Message, MessageAlert } from '../alerts/message.ts'
import { formatShortList } from '../format.ts'
import type { GuestRemedy } from '../guests/remedies.ts'
import { BUTTON_LABELS } from './keys.ts'
import type { RemedyChoice } from './offers.ts'

// A message is worded before its buttons are chosen. This file makes its text agree with them.

const PLACE = 'under this message'
const MAX_TITLES = 4
const SHOWN_TITLES = 3

/** The advice that sends its reader to the page for an order, and the verb that then leads to the button. */
const PAGE_ADVICE: Readonly<Record<GuestRemedy, readonly (readonly [advice: RegExp, verb: string])[]>> = {
  restart: [[/choose "Restart guest" in the watchdog’s web UI/, 'press']],
  reset: [[/press “Reset VM” in the watchdog’s web UI/, 'press']],
  resume: [
    [/press “Resume” for guest \d+ in the web UI/, 'press'],
    [/Press “Resume” for guest \d+ in the web UI/, 'Press'],
  ],
  start: [
    [/press Start in the watchdog’s web UI/, 'press'],
    [/start the guests in the watchdog’s web UI or in Proxmox/, 'press'],
    [/Start it in the watchdog’s web UI or in Proxmox/, 'Press'],
  ],
}

/** Names a message's remedy and what that interrupts, or says why it has none. */
export function describeRemedy(message: Message, choice: RemedyChoice | undefined): Message {
  if (choice === undefined) return message
  const subject = message.alerts.find(({ incident }) => choice.offer.incidents.includes(incident)) ?? message.alerts[0]
  const alerts = message.alerts.map((alert) => (alert === subject ? rewordAlert(alert, choice) : alert))
  return { ...message, alerts }
}

function rewordAlert(alert: MessageAlert, choice: RemedyChoice): MessageAlert {
  const { problem, description } = alert
  const lines = rewordLines(problem?.lines ?? [description], choice)
  return { ...alert, description: lines.join(' '), problem: problem && { ...problem, lines } }
}

function rewordLines(lines: readonly string[], choice: RemedyChoice): readonly string[] {
  const { order, named = [] } = choice.offer
  const label = `“${BUTTON_LABELS[order]}”`
  if (!choice.isOffered)
    return choice.reason === undefined
      ? lines
      : [...lines, `This message has no ${label} button, because ${choice.reason}.`]
  const titles = named.map(({ title }) => title)
  const interrupted = formatShortList(titles, MAX_TITLES, SHOWN_TITLES)
  // In a message about several guests, the advice may be for another one than the button.
  const reworded = choice.isOnlyGuest ? lines.map((line) => pointToButton(line, order, label)) : lines
  if (reworded.some((line, index) => line !== lines[index]))
    return named.length === 0 ? reworded : [...reworded, `The restart also interrupts ${interrupted}.`]
  const consequence = named.length === 0 ? '' : `, which also interrupts ${interrupted}`
  return [...lines, `${label} ${PLACE} ${order}s ${choice.guestName}${consequence}.`]
}

function pointToButton(line: string, order: GuestRemedy, label: string): string {
  return PAGE_ADVICE[order].reduce((text, [advice, verb]) => text.replace(advice, `${verb} ${label} ${PLACE}`), line)
}

import { type Condition, findPhase, type GuestHistory } from '../guest-history.ts'
import type { Note } from './record.ts'

// The promises read what a text says about a guest with these functions.

/** A text is about a guest itself, or about its application. */
export type Thing = 'guest' | 'application'
export type Statement = { readonly thing: Thing; readonly says: 'down' | 'stopped' | 'well' | 'gone' }

type Named = Pick<GuestHistory, 'name' | 'vmid'>

/** These texts name a guest, but do not say whether it works. */
const OTHER_TOPICS = /backup of .* (?:failed|succeeded)|backed up|newer message/i
const STATE_WORDS = /\b(?:down|hung|frozen|stopped|killed|removed|again|back|no sign of life|no longer)\b/
const APPLICATION_WORDS =
  /\bapplications?\b|\bport \d|will be restarted|\brestart of\b|\bname server\b|\bnot (?:answering|responding)\b/i
const KEEPS_FAILING =
  /keeps (?:failing|crashing)|\b(?:third|\d+(?:rd|th)) (?:time|failure)|\b\d+ times\b|restart loop|flapping/i

export const names = (text: string, { name, vmid }: Named) =>
  new RegExp(`\\b(?:${name}|(?:qemu/|lxc/|[Gg]uest |VM )${vmid})\\b`).test(text)

export const findThing = (text: string): Thing => (APPLICATION_WORDS.test(text) ? 'application' : 'guest')

export const worksIn = (condition: Condition, thing: Thing) =>
  condition === 'works' || (thing === 'guest' && condition === 'application down')

/** Reports whether a text is only about applications that work, while another one of their guest is dead. */
export function namesOnlyLivePorts(text: string, guest: GuestHistory, atMs: number): boolean {
  const named = [...text.matchAll(/\bport (\d+)/gi)].map(([, port]) => Number(port))
  const { ports = [] } = guest.deadPorts?.findLast((each) => each.atMs <= atMs) ?? {}
  const isPartlyDown = findPhase(guest, atMs)?.condition === 'application down' && ports.length > 0
  return isPartlyDown && named.length > 0 && !named.some((port) => ports.includes(port))
}

export const saysKeepsFailing = (note: Note, guest: Named) =>
  names(`${note.title}\n${note.details}`, guest) && KEEPS_FAILING.test(`${note.title}\n${note.details}`)

/** Returns what a post or an edit says about a guest, by its title or else by the first sentence about its state. */
export function readNote({ title, details, isEnding }: Note, guest: Named): Statement | undefined {
  if (OTHER_TOPICS.test(title) || /^There is a newer message/.test(details)) return undefined
  const [ended = '', stillOpen = ''] = details.split(/Still open:|Meanwhile:/)
  const openLine = stillOpen.split('\n').find((line) => names(line, guest) && !OTHER_TOPICS.test(line))
  if (isEnding && openLine !== undefined) return readSentence(openLine, false)
  const sentences = ended.split(/\n|(?<=\.) /).filter((each) => STATE_WORDS.test(each))
  const line = [title, ...sentences].find((each) => names(each, guest) && !OTHER_TOPICS.test(each))
  return line === undefined ? undefined : readSentence(line, isEnding)
}

function readSentence(sentence: string, isEnding: boolean): Statement {
  const thing = findThing(sentence)
  if (/was removed|no longer watched/.test(sentence)) return { thing, says: 'gone' }
  if (/stopped on purpose|is (?:now )?stopped|was stopped|was shut down/.test(sentence))
    return { thing: 'guest', says: 'stopped' }
  const isWell = /answers again|(?:running|responding|responds) again|is back|brought back/.test(sentence)
  return { thing, says: isWell || isEnding ? 'well' : 'down' }
}

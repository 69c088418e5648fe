import type { AlertFacts } from '../alert-catalog/built-in-types.ts'
import { formatGuestName } from '../format.ts'
import type { GuestMove, HostUpdate, SentAction } from './features/updates.ts'
import type { Event } from './types.ts'

// Released versions stored some facts only inside sentences. This is the only file that reads such text, and it does so
// only for rows that lack the field. An older instance of a pair still reads those phrases from our rows, so
// test/released-text.test.ts checks that we keep writing them.

/** Returns the facts of a raised alert. */
export function getAlertFacts(subject: string, raised: { sentence?: string; facts?: AlertFacts } = {}): AlertFacts {
  const { sentence = '', facts } = raised
  if (facts !== undefined) return facts
  const [, vmid] = /(?:^|\/)(?:qemu|lxc)\/(\d+)$/.exec(subject) ?? []
  return {
    guestTitle: vmid && new RegExp(`\\S+ \\(${vmid}\\)`).exec(withShortGuestNames(sentence))?.[0],
    serial: /, serial (\S*?)\)/.exec(sentence)?.[1],
    smartdMessages: sentence.split(/"|; /),
  }
}

/** Rewrites `web1 (qemu/100)` as `web1 (100)`. */
export function withShortGuestNames(text: string): string {
  return text.replace(/ \((?:qemu|lxc)\/(\d+)\)/g, ' ($1)')
}

/** Removes the first step, which used to be stored as a part of an alert's sentence. */
export function withoutFirstStep(sentence: string, firstStep: string): string {
  return sentence.replace(` ${firstStep}`, '')
}

export const formatLeftToHaNote = (name: string) => `HA did not move ${name} on request, so it chose the node itself.`
export const formatSkippedTestNote = (host: string, reason: string) =>
  `The recovery of ${host} was not tested. ${reason}`
export const formatUpdateProgress = (activity: string, host: string, what: string) => `${activity} ${host}: ${what}.`

/** Reports whether an update has left the choice of a guest's node to HA. */
export function isLeftToHa({ leftToHa = [], notes }: HostUpdate, { guest, name }: GuestMove): boolean {
  return leftToHa.includes(guest) || notes.includes(formatLeftToHaNote(name))
}

/** Reports whether an update has decided against the recovery test of a host. */
export function wasTestSkipped({ testSkipped, notes, host }: HostUpdate): boolean {
  return testSkipped ?? notes.some((note) => note.startsWith(formatSkippedTestNote(host, '').trim()))
}

/** Reports whether the error of a dead letter says that no channel was configured. */
export const saysNoChannel = (sentence = '') => sentence.startsWith('No channel of the receiver')

export const FORMER_LOOPED_BACK_NOTE = 'It came back by Alertmanager.'

/** Reports whether `sent` is the action with this key and description. */
export function isSameAction(sent: SentAction | undefined, key: string, what: string): boolean {
  return sent?.key === undefined ? sent?.what === what : sent.key === key
}

/** Reports whether an event says that an update has rebooted its host. */
export function isUpdateReboot({ code, facts, sentence, host }: Event): boolean {
  if (code !== 'update-progress') return false
  return facts ? facts.action === 'reboot' || facts.action === 'timer-test' : sentence.includes(`: reboot ${host}`)
}

/**
 * Returns a test for whether an event is about a guest. An event without that fact counts if it names the guest. A bare
 * ID such as `qemu/100` names it only if `isIdUnique` is true, because different clusters can use the same ID.
 */
export function createGuestEventFilter(
  cluster: string,
  { id, vmid, name }: { readonly id: string; readonly vmid: number; readonly name: string },
  isIdUnique: boolean,
): (event: Event) => boolean {
  const idPattern = new RegExp(`\\b(?:qemu/|lxc/|vm:|ct:)${vmid}\\b`)
  const titles = [formatGuestName({ id, name }), `${name} (${vmid})`, `${name} (${id})`]
  return ({ facts, sentence }) =>
    facts?.guest === undefined
      ? titles.some((title) => sentence.includes(title)) || (isIdUnique && idPattern.test(sentence))
      : facts.guest === `${cluster}/${id}`
}

/** Returns the names of the applications that an alert reports. `detail` is that of its problem. */
export function findApplicationNames({ name, summary }: { name?: string; summary: string }, detail = ''): string[] {
  if (name !== 'PveApplicationRestart') return findNamesInSentence(summary)
  // Version 0.8.0 named the applications with their probes, and 0.9.0 in its first sentence.
  const probed = [...detail.matchAll(/(?:fail|;) for (.+?): /g)].flatMap(([, list = '']) => splitTitles(list))
  const named = findNamesInSentence(detail.split(' The probes of ')[0] ?? '')
  return named.length > 0 ? named : probed
}

function findNamesInSentence(sentence: string): string[] {
  const [, several] = /^In \S+ \(\d+\), (.+?) do not answer\./.exec(sentence) ?? []
  const [, one] =
    /^(?:The application on )?(.+?) in \S+ \(\d+\)(?: in cluster \S+)? (?:is down|has stopped)/.exec(sentence) ?? []
  return splitTitles(several ?? one ?? '').filter((name) => name !== '')
}

const splitTitles = (list: string) =>
  list.split(/(?<=[\d)])(?:,| and) /).map((title) => title.replace(/ \(port .+\)$/, ''))

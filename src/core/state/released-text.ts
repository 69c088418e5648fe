import type { GuestMove, HostUpdate, SentAction } from './features/updates.ts'

// Released versions stored some facts only inside sentences. This is the only file that reads such text, and it does so
// only for rows that lack the field. An older instance of a pair still reads those phrases from our rows, so
// test/released-text.test.ts checks that we keep writing them.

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

/** Reports whether `sent` is the action with this key and description. */
export function isSameAction(sent: SentAction | undefined, key: string, what: string): boolean {
  return sent?.key === undefined ? sent?.what === what : sent.key === key
}

import { MINUTE_MS } from '../../site.ts'
import {
  contains,
  findPhase,
  type GuestHistory,
  lengthOf,
  listOutages,
  listWorkingPhases,
  overlapsAny,
  type Phase,
} from '../guest-history.ts'
import { LAG_MS } from '../statement-rules.ts'
import { names, namesOnlyLivePorts, readNote, type Statement, worksIn } from './reading.ts'
import { type Breach, IN_FLIGHT_MS, type Note, type Reader } from './record.ts'

// Promise 6: the last word is true.

/** The manual ends the alert about a killed guest once that has run for ten minutes. */
const ALL_CLEAR_MS = { usual: 5 * MINUTE_MS, killed: 11 * MINUTE_MS, 'kept failing': 35 * MINUTE_MS }
/** A guest has kept failing if this many outages have ended within this time. */
const FLAPPING = [
  { count: 2, withinMs: 20 * MINUTE_MS },
  { count: 3, withinMs: 60 * MINUTE_MS },
]
const LONGEST_SILENCE_MS = 35 * MINUTE_MS

export const listFalseWords = (reader: Reader): Breach[] => [
  ...listMissingAllClears(reader),
  ...listFalseAllClears(reader),
  ...listStaleAllClears(reader),
  ...listMutedPosts(reader),
]

/** Returns the newest thing that the channel shows about the guest. An edit replaces what its post had said. */
function findLastWord({ notes, guest }: Reader, atMs: number): (Statement & Note) | undefined {
  const sent = notes.filter((note) => note.atMs <= atMs)
  const shown = sent.filter((note) => sent.findLast(({ post }) => post === note.post) === note)
  const note = shown.findLast((each) => readNote(each, guest) !== undefined)
  const statement = note && readNote(note, guest)
  return statement && { ...note, ...statement }
}

function findWaitMs({ record, guest }: Reader, { fromMs }: Phase): number {
  const endsMs = listOutages(guest).map(({ toMs }) => toMs)
  const countWithin = (ms: number) => endsMs.filter((endMs) => endMs <= fromMs && endMs > fromMs - ms).length
  if (FLAPPING.some(({ count, withinMs }) => countWithin(withinMs) >= count)) return ALL_CLEAR_MS['kept failing']
  const aroundStart = { fromMs: fromMs - ALL_CLEAR_MS.usual, toMs: fromMs + ALL_CLEAR_MS.usual }
  const wasKilled = record.notes.some(
    ({ atMs, title, details }) =>
      contains(aroundStart, atMs) && [title, details].some((text) => /killed/.test(text) && names(text, guest)),
  )
  return ALL_CLEAR_MS[wasKilled ? 'killed' : 'usual']
}

/** Returns the time by which a working guest must have had its all-clear. The time begins again after each excuse. */
function findAllClearDueMs(reader: Reader, phase: Phase): number {
  const { record, guest } = reader
  const waitMs = findWaitMs(reader, phase)
  let fromMs = phase.fromMs
  for (const excuse of [...record.pauses, ...guest.mutes, ...guest.backups].toSorted((a, b) => a.fromMs - b.fromMs))
    if (overlapsAny([excuse], { fromMs, toMs: fromMs + waitMs })) fromMs = excuse.toMs
  return fromMs + waitMs
}

const isLeftOffByHa = ({ isUnderHa }: GuestHistory, phase: Phase | undefined) =>
  isUnderHa === true && phase?.condition === 'stopped' && phase.by === 'owner'

function listMissingAllClears(reader: Reader): Breach[] {
  const { record, guest } = reader
  return listWorkingPhases(guest).flatMap((phase) => {
    const [dueMs, endMs] = [findAllClearDueMs(reader, phase), Math.min(phase.toMs, record.endMs)]
    if (dueMs > endMs) return []
    return [dueMs, endMs].flatMap((atMs) => {
      const word = findLastWord(reader, atMs)
      if (word?.says !== 'down' && word?.says !== 'stopped') return []
      if (word.isEnding && isLeftOffByHa(guest, findPhase(guest, word.atMs))) return []
      const minutes = Math.floor((atMs - phase.fromMs) / MINUTE_MS)
      const sentence = `${guest.name} has worked for ${minutes} minutes, and the last word is "${word.title}"`
      return { kind: word.isEnding ? 'last word outdated' : 'no all-clear', subject: guest.name, atMs, sentence }
    })
  })
}

function listFalseAllClears({ record, notes, guest }: Reader): Breach[] {
  return notes.flatMap((note) => {
    const { atMs, title } = note
    const { thing = 'guest', says } = readNote(note, guest) ?? {}
    const breach = { subject: guest.name, atMs }
    const isChosen = guest.choices?.some(({ fromMs, toMs }) => atMs >= fromMs && atMs <= toMs + LAG_MS)
    if (says === 'gone' && !isChosen)
      return { ...breach, kind: 'called removed', sentence: `"${title}", but it is still watched` }
    // A post that could not leave earlier is judged as of then.
    const pause = record.pauses.find(({ toMs }) => toMs <= atMs && atMs - toMs < LAG_MS)
    const lately = { fromMs: (pause?.fromMs ?? atMs) - LAG_MS, toMs: atMs }
    const hasWorked = overlapsAny(
      guest.phases.filter(({ condition }) => worksIn(condition, thing) || (thing === 'guest' && condition === 'boots')),
      lately,
    )
    if (says !== 'well' || hasWorked || namesOnlyLivePorts(title, guest, atMs)) return []
    return { ...breach, kind: 'called well', sentence: `"${title}", but the ${thing} had not worked for three minutes` }
  })
}

/** Promise 1 has waived the ring if the owner has stopped the guest, but an all-clear must not remain the last word. */
function listStaleAllClears(reader: Reader): Breach[] {
  const { record, guest } = reader
  return guest.phases.flatMap((phase) => {
    const period = { fromMs: phase.fromMs, toMs: phase.fromMs + LONGEST_SILENCE_MS }
    if (phase.by !== 'owner' || lengthOf(phase) < LONGEST_SILENCE_MS || period.toMs > record.endMs) return []
    if (isLeftOffByHa(guest, phase)) return []
    const word = findLastWord(reader, period.toMs)
    if (record.pauses.some((pause) => contains(pause, period.toMs))) return []
    if (word?.says !== 'well' || overlapsAny([...guest.mutes, ...guest.backups], period)) return []
    const sentence = `${guest.name} has been stopped for 35 minutes, and the last word is "${word.title}"`
    return { kind: 'last word outdated', subject: guest.name, atMs: period.toMs, sentence }
  })
}

function listMutedPosts({ notes, guest }: Reader): Breach[] {
  return notes.flatMap(({ atMs, title, details, isEdit }) => {
    const isMuted = guest.mutes.some(({ fromMs, toMs }) => atMs > fromMs + IN_FLIGHT_MS && atMs < toMs)
    const isAboutCause = /^(?:pve\d|Storage|The backup)\b/.test(title)
    if (isEdit || !isMuted || isAboutCause || !names(`${title}\n${details}`, guest)) return []
    return {
      kind: 'named while muted',
      subject: guest.name,
      atMs,
      sentence: `"${title}" names ${guest.name}, which is muted`,
    }
  })
}

import { MINUTE_MS } from '../../site.ts'
import { APPLICATION_DEADLINE_MS, CONSOLE_MS } from '../guest-deadlines.ts'
import {
  contains,
  findPhase,
  type GuestHistory,
  lengthOf,
  listConsoleTimes,
  listFailures,
  listOutages,
  listWaivers,
  overlapsAny,
  type Period,
  type Phase,
  SEEN_WORKING_MS,
} from '../guest-history.ts'
import { LAG_MS } from '../statement-rules.ts'
import { isSurelyOwn } from './own-failures.ts'
import { names, readNote, saysKeepsFailing } from './reading.ts'
import { type Breach, IN_FLIGHT_MS, type Reader } from './record.ts'
import { wasRepairedInTime } from './rings.ts'

// Promises 3 to 5 also say when the owner must hear of a guest, sooner than promise 1 demands.

/** By then, a first failure of each kind has been posted. */
const POSTED_MS: Partial<Record<Phase['condition'], number>> = {
  'application down': 7.9 * MINUTE_MS,
  stopped: 5.9 * MINUTE_MS,
  frozen: 5.9 * MINUTE_MS,
  hung: 10 * MINUTE_MS,
}

export const listSilences = (reader: Reader): Breach[] => [
  ...listHeldRings(reader),
  ...listQuietThirdFailures(reader),
  ...listUntoldFailures(reader),
]

/** Reports whether the owner's word, a backup or an absent watchdog could explain a silence in this time. */
function isExcused({ record, guest }: Reader, period: Period): boolean {
  const excuses = [...listWaivers(guest), ...guest.backups, ...guest.acknowledgements, ...record.pauses]
  return period.toMs > record.endMs || overlapsAny(excuses, period)
}

/** `period` begins with a failure. */
const wasBehindConsole = ({ consoles }: GuestHistory, period: Period) =>
  overlapsAny(listConsoleTimes(consoles, period.fromMs), period)

const listPosts = ({ notes, guest }: Reader, period: Period) =>
  notes.filter((note) => !note.isEdit && contains(period, note.atMs) && readNote(note, guest)?.says === 'down')

/** A ring that has waited for a console is due two minutes after that is closed, unless a restart is announced instead. */
function listHeldRings(reader: Reader): Breach[] {
  const { notes, guest } = reader
  return notes.flatMap(({ atMs, title, details, loudness, isEdit }) => {
    if (isEdit || loudness !== 'silent' || !names(title, guest) || !/console is open/.test(details)) return []
    const closedMs = Math.max(atMs, ...guest.consoles.filter(({ fromMs }) => fromMs <= atMs).map(({ toMs }) => toMs))
    const waiting = { fromMs: atMs, toMs: closedMs + CONSOLE_MS['after its end'] + IN_FLIGHT_MS }
    const phase = findPhase(guest, atMs)
    const isReopened = guest.consoles.some(({ fromMs }) => contains(waiting, fromMs))
    if (phase?.condition !== 'application down' || phase.toMs < waiting.toMs || isReopened) return []
    const isTold = listPosts(reader, { ...waiting, fromMs: phase.fromMs }).some((post) => post.loudness !== 'silent')
    if (isTold || isExcused(reader, waiting)) return []
    const sentence = `the console of ${guest.name} has been closed for three minutes, and its ring is still held`
    return { kind: 'held by a closed console', subject: guest.name, atMs: waiting.toMs, sentence }
  })
}

/** Only own failures count that the watchdog has repaired or reported, because it cannot see every short one. */
function listQuietThirdFailures(reader: Reader): Breach[] {
  const { guest, notes } = reader
  const failures = listFailures(guest)
  const outages = listOutages(guest).filter(
    (outage) =>
      failures.some(({ fromMs }) => fromMs === outage.fromMs) &&
      isSurelyOwn(guest, outage) &&
      (wasRepairedInTime(guest, outage) || listPosts(reader, outage).length > 0),
  )
  const third = outages[2]
  if (third === undefined || !third.isOver) return []
  const period = { fromMs: third.fromMs, toMs: third.toMs + LAG_MS }
  if (isExcused(reader, period) || wasBehindConsole(guest, period)) return []
  if (third.phases.some(({ by }) => by === 'owner')) return []
  const hasRung = notes.some(
    (note) => note.loudness === 'ring' && contains(period, note.atMs) && readNote(note, guest) !== undefined,
  )
  if (hasRung || wasToldItKeepsFailing(reader, third.fromMs)) return []
  const sentence = `${guest.name} has failed for the third time, and no post has rung`
  return [{ kind: 'third failure not rung', subject: guest.name, atMs: period.toMs, sentence }]
}

const wasToldItKeepsFailing = ({ notes, guest }: Reader, byMs: number) =>
  notes.some((note) => note.atMs <= byMs && saysKeepsFailing(note, guest))

function listUntoldFailures(reader: Reader): Breach[] {
  const { guest } = reader
  return listFailures(guest).flatMap((failure) => {
    const postedMs = POSTED_MS[failure.condition] ?? Number.POSITIVE_INFINITY
    const wasToldBefore = listPosts(reader, { fromMs: 0, toMs: failure.fromMs }).length > 0
    if (!wasToldBefore || lengthOf(failure) < postedMs || !isFurtherFailure(guest, failure)) return []
    const lasts = lengthOf(failure) >= APPLICATION_DEADLINE_MS
    const period = {
      fromMs: failure.fromMs,
      toMs: failure.fromMs + Math.min(lengthOf(failure), APPLICATION_DEADLINE_MS),
    }
    if (isExcused(reader, period) || wasToldItKeepsFailing(reader, period.toMs)) return []
    if (failure.condition !== 'stopped' && wasBehindConsole(guest, period)) return []
    const posts = listPosts(reader, period)
    if (lasts ? posts.some(({ loudness }) => loudness !== 'silent') : posts.length > 0) return []
    const sentence = `${guest.name} has failed again (${failure.condition}), and no post has ${lasts ? 'made a sound' : 'said so'}`
    return { kind: 'further failure not told', subject: guest.name, atMs: period.toMs, sentence }
  })
}

/** A guest that fails while its application is down already is part of the same failure, unless it had been started. */
function isFurtherFailure({ phases, starts }: GuestHistory, failure: Phase): boolean {
  const before = phases[phases.indexOf(failure) - 1]
  if (before === undefined) return false
  if (before.condition === 'works') return lengthOf(before) >= SEEN_WORKING_MS
  const wasStarted = starts.some(({ atMs }) => Math.abs(atMs - before.fromMs) < MINUTE_MS)
  return failure.condition === 'stopped' && wasStarted && lengthOf(before) >= MINUTE_MS
}

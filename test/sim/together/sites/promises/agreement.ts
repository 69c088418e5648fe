import { MINUTE_MS } from '../../site.ts'
import { findOutage, findPhase, type GuestHistory } from '../guest-history.ts'
import { LAG_MS } from '../statement-rules.ts'
import type { Faces } from './faces.ts'
import { findThing, names, namesOnlyLivePorts, type Thing } from './reading.ts'
import type { Breach, GuestRecord } from './record.ts'

// Promise 7: the faces agree.

/** Two readings that are further apart do not show that a contradiction has lasted between them. */
const MAX_READING_GAP_MS = 1.5 * MINUTE_MS

type Face = 'tile' | 'headline' | 'status' | 'guests' | 'history'
type Claim = { readonly face: Face; readonly thing: Thing; readonly works: boolean; readonly text: string }
type Contradiction = {
  readonly key: string
  readonly kind: Breach['kind']
  readonly subject: string
  readonly sentence: string
}

const FACE_NAMES: Record<Face, string> = {
  tile: 'its tile',
  headline: 'the page',
  status: '`status`',
  guests: '`guests`',
  history: 'the history',
}
/** Any other state, such as `starting`, `unknown` or a lock, says neither. */
const WORKS_BY_STATE: Readonly<Record<string, boolean>> = {
  ...{ running: true, up: true },
  ...{ down: false, DOWN: false, stopped: false, hung: false, frozen: false, 'io-error': false, failing: false },
}
const TROUBLE =
  /\b(?:is|are) (?:down|hung|frozen|not answering)|no sign of life|will be restarted|will be left off|not respond/

/** A summary without these words, and without a problem of the guest, says that all is well. */
const SHORTFALLS: Record<Thing, RegExp> = {
  guest: /\d+ of \d+ guest|is unknown/,
  application: /\d+ of \d+ application|is unknown|not checked/,
}

/** Lists the contradictions that have lasted for more than three minutes. */
export function listDisagreements(record: GuestRecord): Breach[] {
  return record.faces.flatMap(({ atMs }, index) =>
    listLastingContradictions(record, index)
      .filter(({ forMs }) => forMs > LAG_MS && atMs <= record.endMs)
      .map(({ kind, subject, sentence }) => ({ kind, subject, sentence, atMs })),
  )
}

/** Reports whether the newest reading has a contradiction that may still end in time. */
export function isContradictionPending(record: GuestRecord): boolean {
  const known = listDisagreements(record)
  return listContradictions(record, record.faces.length - 1).some(
    ({ kind, subject }) => !known.some((each) => each.kind === kind && each.subject === subject),
  )
}

function listLastingContradictions(record: GuestRecord, index: number) {
  const timeOf = (each: number) => record.faces[each]?.atMs ?? Number.NEGATIVE_INFINITY
  return listContradictions(record, index).map((contradiction) => {
    const isIn = (each: number) => listContradictions(record, each).some(({ key }) => key === contradiction.key)
    let first = index
    while (timeOf(first) - timeOf(first - 1) <= MAX_READING_GAP_MS && isIn(first - 1)) first -= 1
    return { ...contradiction, forMs: timeOf(index) - timeOf(first) }
  })
}

function listContradictions({ faces, guests }: GuestRecord, index: number): Contradiction[] {
  const reading = faces[index]
  if (reading === undefined) return []
  return guests.flatMap((guest) => {
    const claims = listClaims(reading, guest)
    const { good = [], bad = [] } = Object.groupBy(claims, ({ works }) => (works ? 'good' : 'bad'))
    // An application cannot work in a guest that does not.
    const pairs = good.flatMap((a) =>
      bad.filter((b) => a.thing === b.thing || a.thing === 'application').map((b) => [a, b]),
    )
    return pairs.map(([a, b]) => ({
      key: `${guest.name} ${a.face} ${b.face}`,
      kind: chooseKind(a, b, claims),
      subject: guest.name,
      sentence: `${FACE_NAMES[a.face]} says "${a.text}", but ${FACE_NAMES[b.face]} says "${b.text}"`,
    }))
  })
}

/** The face that differs from the guest's tile gives a contradiction its name. */
function chooseKind(good: Claim, bad: Claim, claims: readonly Claim[]): Breach['kind'] {
  if (good.face === 'history') return 'history disagrees'
  if (good.face === 'headline' || good.face === 'status') return 'summary disagrees'
  const isDownOnTile = claims.some(({ face, thing, works }) => face === 'tile' && thing === 'guest' && !works)
  if (good.face === 'guests' ? isDownOnTile : bad.face === 'guests') return 'guests disagrees'
  return 'problem disagrees'
}

function listClaims(faces: Faces, guest: GuestHistory): Claim[] {
  const fromState = (face: Face, thing: Thing, text = ''): Claim[] =>
    WORKS_BY_STATE[text] === undefined ? [] : [{ face, thing, text, works: WORKS_BY_STATE[text] }]
  const fromTitles = (face: Face, titles: readonly string[]): Claim[] =>
    titles
      .filter((text) => names(text, guest) && TROUBLE.test(text))
      .map((text) => ({ face, thing: findThing(text), text, works: false }))
  const tile = faces.page.tiles.find(({ name }) => name === guest.name)
  const row = faces.guests.find((line) => names(line, guest))
  // The lines of `status` that are not indented begin with the title of a problem.
  const statusTitles = faces.status
    .split('\n')
    .map((line) => line.split('. ')[0] ?? '')
    .filter((line) => /^\S/.test(line))
  const troubles = [...fromTitles('headline', faces.page.titles), ...fromTitles('status', statusTitles)]
  const [headline = ''] = faces.page.titles
  // A summary leaves out the guests that are meant to be stopped.
  const things: Thing[] =
    tile?.state === 'stopped' ? [] : tile?.applications.length ? ['guest', 'application'] : ['guest']
  const fromSummary = (face: Face, text: string): Claim[] =>
    things
      .filter((thing) => !troubles.some((claim) => claim.face === face) && !SHORTFALLS[thing].test(text))
      .map((thing) => ({ face, thing, text: text.split('\n')[0] ?? '', works: true }))
  return [
    ...fromState('tile', 'guest', tile?.state),
    ...fromState('tile', 'application', findWorstState(tile?.applications ?? [])),
    ...troubles,
    ...(/\bup\b/.test(headline) ? fromSummary('headline', headline) : []),
    ...fromSummary('status', faces.status),
    ...fromState('guests', 'guest', row?.split(/ {2,}/)[3]),
    ...listHistoryClaims(faces, guest),
  ]
}

/** A past problem says that its thing works if it is about the present outage, and no open problem has followed it. */
function listHistoryClaims({ atMs, history, page }: Faces, guest: GuestHistory): Claim[] {
  const outage = findOutage(guest, atMs)
  const newest = history.find(({ sentence }) => names(sentence, guest))
  if (newest === undefined || outage === undefined || findPhase(guest, atMs)?.condition === 'works') return []
  const isFollowed = page.titles.slice(1).some((title) => names(title, guest))
  const saysBack = /back after|(?:was|were) down for/.test(newest.sentence)
  if (newest.atMs < outage.fromMs - MINUTE_MS / 2 || isFollowed || !saysBack) return []
  if (namesOnlyLivePorts(newest.sentence, guest, atMs)) return []
  return [{ face: 'history', thing: findThing(newest.sentence), text: newest.sentence, works: true }]
}

/** The applications of a guest work only if all of them do. */
function findWorstState(states: readonly string[]): string | undefined {
  const findState = (works: boolean | undefined) => states.find((state) => WORKS_BY_STATE[state] === works)
  return findState(false) ?? findState(undefined) ?? findState(true)
}

import type { AlertUpdate, Incoming } from '../../../core/alert-catalog/types.ts'
import { isRepeated, withoutOccurrence, withoutSeverity } from '../../../core/alerts/delivery/states.ts'
import { eventKey } from '../../../core/alerts/incidents/incident.ts'
import { takeNote, takeReturn, takeUpdate } from '../../../core/alerts/incidents/take-update.ts'
import type { InboxRow } from '../../../ports/alert-store.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Work } from '../ledger.ts'
import { writeStep } from './incidents.ts'

const MAX_ROWS = 64
/** After so long a turn takes no further row. */
const TURN_MS = 4
/** Rows that failed and are left where they are; more than this means that it is not the rows. */
const MAX_SKIPPED = 100

/** Takes rows out of the inbox, a few a turn. A row that fails stays in the inbox and keeps no other from its way. */
export class InboxSlice {
  readonly #clock: Clock
  readonly #skipped = new Set<number>()
  /** After an internal error: so many rows, one a turn, to find the one that causes it. */
  #singly = 0
  #at: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Answers whether there is more. */
  take(work: Work): boolean {
    const begunMs = this.#clock.now().monoMs
    this.#at = undefined
    const singly = Math.max(0, this.#singly - 1)
    work.after(() => {
      this.#singly = singly
    })
    // Twice as many each time: a row may hold one alert or fifty, and what is read and not taken is read again.
    for (let count = 1; count <= MAX_ROWS; count *= 2) {
      const rows = work.rows.inbox(count + this.#skipped.size).filter(({ id }) => !this.#skipped.has(id))
      for (const row of rows) {
        this.#at = row.id
        takeRow(work, row)
        if (this.#singly > 0 || this.#clock.now().monoMs - begunMs > TURN_MS) return true
      }
      if (rows.length < count) return false
    }
    return true
  }

  /**
   * After a turn that threw: `looking` for the row that causes the error, or which it was; that one is skipped until the
   * next start. Undefined where it is no row.
   */
  failed(): number | 'looking' | undefined {
    const at = this.#at
    if (at === undefined || this.#skipped.size >= MAX_SKIPPED) return undefined
    if (this.#singly === 0) {
      this.#singly = MAX_ROWS
      return 'looking'
    }
    this.#skipped.add(at)
    return at
  }
}

const STORY_LINES = 50

/** Turns a row of the inbox into incidents and their events, and removes it. */
function takeRow(work: Work, row: InboxRow): void {
  const heardMs = Math.min(row.receivedMs, work.nowMs)
  for (const incoming of row.incoming) takeIncoming(work, incoming, heardMs)
  work.rows.removeInbox([row.id])
}

function takeIncoming(work: Work, incoming: Incoming, heardMs: number): void {
  const { rows } = work
  if (incoming.kind === 'note') {
    const { host, device } = incoming
    const about = rows.ownIncidentsAbout({ host, device })
    for (const step of takeNote(incoming, about)) writeStep(work, step, heardMs)
    return
  }
  if (incoming.source === 'drill') return work.after(() => work.effects.canaryReturned(incoming))
  for (const step of stepsOf(work, incoming, heardMs)) writeStep(work, step, heardMs)
}

function stepsOf(work: Work, heard: AlertUpdate, heardMs: number) {
  const { rows, setup } = work
  const mayReturn = setup.policy.channels.some(({ loops }) => loops)
  const update = mayReturn ? asItLeft(rows, heard) : heard
  const { fingerprint, status } = update
  const bare = withoutOccurrence(heard)
  const moment = bare && asItLeft(rows, bare)
  const shown = moment && rows.lastIncident(moment.fingerprint)
  if (moment !== undefined && shown !== undefined) {
    return [takeReturn(moment, shown, rows.timeline(shown.id, STORY_LINES))]
  }
  const known = {
    firing: rows.firingIncident(fingerprint),
    last: rows.lastIncident(fingerprint),
    wasNotified: () => {
      const key = eventKey({ ...update, id: 0 }, status, heardMs)
      return setup.routing.receivers.some((receiver) => rows.knowsEvent(receiver, key))
    },
    mayReturn,
    story: (incident: number) => rows.timeline(incident, STORY_LINES),
  }
  return takeUpdate(update, known, heardMs)
}

/** What Alertmanager brings back with a severity that only we have given it is the alert that we know without. */
function asItLeft(rows: Work['rows'], update: AlertUpdate): AlertUpdate {
  if (update.source !== 'alertmanager' || rows.lastIncident(update.fingerprint) !== undefined) return update
  const bare = withoutSeverity(update)
  const known = bare && rows.lastIncident(bare.fingerprint)
  const isOurs = known !== undefined && isRepeated(known) && known.labels.severity === undefined
  return bare !== undefined && isOurs ? bare : update
}

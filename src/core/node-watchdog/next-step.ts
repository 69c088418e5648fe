import { letGo } from '../actions/shared-settings.ts'
import { list } from '../phrase.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import { elapsedMs, reached } from '../time.ts'
import { act, isMasked, LOOK_LIMIT_MS, muxRuns, stepForGood } from './for-good.ts'
import { isDisarmedByPerson, needsHa, refusal } from './refuse.ts'
import type { Sight, Step } from './types.ts'

/** The time that HA gets to release the watchdogs. After that, everything is armed again. */
export const RELEASE_LIMIT_MS = 900_000
/** The interval at which a request is repeated, in case it was lost. */
export const ASK_AGAIN_MS = 30_000

/** Returns the row with its goal changed to `armed` if its deadline has passed, whichever step it is at. */
export function turned(row: DisarmRow, sight: Pick<Sight, 'now'>): DisarmRow {
  if (row.goal === 'armed' || row.rearmAt === undefined || !reached(row.rearmAt, sight.now)) return row
  const isLate = row.settledAt === undefined && !row.forGood
  const sentence = isLate
    ? `Do not start work on ${row.node}: the requested time ran out before HA had released every watchdog. It is being armed again.`
    : 'The requested time is over. It is being armed again.'
  return armedAgain(row, sight, sentence)
}

export function armedAgain(row: DisarmRow, { now }: Pick<Sight, 'now'>, note: string): DisarmRow {
  const { askedAt: _, settledAt: __, ...rest } = row
  return { ...rest, goal: 'armed', since: now, note }
}

/** Returns the next step. It is deterministic and relies only on observed state. */
export function nextStep(row: DisarmRow, sight: Sight): Step {
  return row.goal === 'armed' ? stepToArmed(row, sight) : stepToDisarmed(row, sight)
}

function stepToDisarmed(row: DisarmRow, sight: Sight): Step {
  const { node } = row
  if (row.settledAt !== undefined && !row.forGood) return { do: 'wait', sentence: row.note }
  const isPersons = !row.haAsked && isDisarmedByPerson(sight)
  if (!row.haAsked && !row.muxTouched) {
    const no = refusal(row, sight)
    if (no !== undefined) return { do: 'turn-back', ...no }
    const isHeld = sight.armed === 'disarmed' || sight.holding.length > 0
    if (!isPersons && (needsHa(sight) || (!row.forGood && isHeld))) return { do: 'disarm-ha' }
  }
  const waiting = row.haAsked || isPersons ? awaitRelease(row, sight) : undefined
  if (waiting !== undefined) return waiting
  if (row.forGood) return stepForGood(row, sight)
  const until = 'Until it is armed again, no node fences itself, and HA starts and moves no guests.'
  const mode = sight.owners.find(({ undoes }) => undoes)?.mode
  const before = isPersons
    ? ' It was disarmed by hand before, so the watchdog will not arm it at the deadline.'
    : mode === undefined
      ? ''
      : ` It was disarmed before, and stays in mode ${mode}.`
  return { do: 'settle', sentence: `HA in cluster ${row.cluster} is disarmed for work on ${node}. ${until}${before}` }
}

/** Returns the step to take while HA has not released the watchdogs, or undefined once it has. */
function awaitRelease(row: DisarmRow, sight: Sight): Step | undefined {
  if (row.settledAt !== undefined) return undefined
  if (sight.trusted && sight.armed === 'disarmed' && sight.holding.length === 0) return undefined
  if (elapsedMs(row.since, sight.now) > RELEASE_LIMIT_MS) {
    const sentence = `HA in cluster ${row.cluster} did not release the watchdogs in time and is being armed again. ${stand(sight)}`
    return { do: 'turn-back', code: 'not-released', sentence }
  }
  const lost = sight.trusted && (sight.armed === 'armed' || sight.armed === 'standby')
  if (lost && sight.busy === undefined && mayAskAgain(row, sight)) return { do: 'disarm-ha' }
  return { do: 'wait', sentence: stand(sight) }
}

export function mayAskAgain({ askedAt }: DisarmRow, { now }: Sight): boolean {
  return askedAt === undefined || elapsedMs(askedAt, now) >= ASK_AGAIN_MS
}

function stand({ trusted, armed, holding, busy }: Sight): string {
  if (!trusted) return 'The HA status is unknown: no node with quorum has reported it recently.'
  if (armed !== 'disarmed') return `HA is ${armed}.${busy === undefined ? '' : ` ${busy}`}`
  return `HA is disarmed, but ${list(holding)} still ${holding.length === 1 ? 'holds its watchdog' : 'hold their watchdogs'}.`
}

/** Restores the node's watchdog first, because HA needs it, and then arms HA. It retries indefinitely. */
function stepToArmed(row: DisarmRow, sight: Sight): Step {
  if (row.muxTouched) {
    const step = muxBack(row, sight)
    if (step !== undefined) return step
  }
  return row.haAsked ? haBack(row, sight) : done(row, 'Its watchdog is back in its previous state.')
}

function muxBack({ node }: DisarmRow, { inside, now }: Sight): Step | undefined {
  if (inside === undefined || elapsedMs(inside.at, now) > LOOK_LIMIT_MS) return { do: 'look' }
  if (!inside.ok) return { do: 'wait', sentence: inside.sentence }
  const { facts } = inside
  if (isMasked(facts)) return act('unmask-mux', `Unmasking watchdog-mux on ${node}.`)
  if (muxRuns(facts)) return undefined
  if (facts.marker) {
    const sentence = `A stale /run/watchdog-mux.active keeps watchdog-mux on ${node} from starting. Reboot the node.`
    return { do: 'wait', sentence }
  }
  return act('start-mux', `Starting watchdog-mux on ${node}.`)
}

function haBack(row: DisarmRow, sight: Sight): Step {
  const { cluster } = row
  const next = letGo(sight.owners)
  if (next.do === 'leave') return done(row, staysDisarmed(cluster, next.reason))
  if (sight.trusted && (sight.armed === 'armed' || sight.armed === 'standby')) {
    return done(row, `HA in cluster ${cluster} is armed again.`)
  }
  if (next.do === 'wait') return { do: 'wait', sentence: staysDisarmed(cluster, next.reason) }
  if (mayAskAgain(row, sight)) return { do: 'arm-ha' }
  const stands = sight.trusted ? `its state is ${sight.armed}` : 'no node with quorum has reported its state recently'
  return { do: 'wait', sentence: `Waiting for HA in cluster ${cluster} to be armed; ${stands}.` }
}

export function staysDisarmed(cluster: string, reason: string): string {
  return `HA in cluster ${cluster} stays disarmed for ${reason}, and is armed again after that.`
}

function done({ node }: DisarmRow, sentence: string): Step {
  return { do: 'forget', sentence: `${node}: ${sentence}` }
}

import { list } from '../phrase.ts'
import { elapsedMs } from '../time.ts'
import { act, isMasked, LOOK_LIMIT_MS, muxRuns } from './for-good.ts'
import type { DisarmRow, Sight, Step } from './types.ts'

const ASK_AGAIN_MS = 30_000

/** First the node's own watchdog, so that HA finds it; then HA. It is never given up. */
export function stepToArmed(row: DisarmRow, sight: Sight): Step {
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
  if (sight.others.length > 0) {
    return done(row, `HA in cluster ${cluster} stays disarmed for work on ${list(sight.others)}.`)
  }
  if (sight.trusted && (sight.armed === 'armed' || sight.armed === 'standby')) {
    return done(row, `HA in cluster ${cluster} is armed again.`)
  }
  const { askedAt } = row
  if (askedAt === undefined || elapsedMs(askedAt, sight.now) >= ASK_AGAIN_MS) return { do: 'arm-ha' }
  const stands = sight.trusted ? `its state is ${sight.armed}` : 'no node with quorum has reported its state recently'
  return { do: 'wait', sentence: `Waiting for HA in cluster ${cluster} to be armed; ${stands}.` }
}

function done({ node }: DisarmRow, sentence: string): Step {
  return { do: 'forget', sentence: `${node}: ${sentence}` }
}

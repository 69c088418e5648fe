import { sanitizeLine } from '../../core/visible.ts'
import type { Cluster, GuestCountSummary, Ha, Quorum } from '../cluster.ts'
import { count } from './format.ts'
import { describeUnrecoverable } from './what-if.ts'

/**
 * Highlights part of a sentence. The command line prints it in the given colour, and the web page derives a status
 * level from the colour.
 */
export type Colorizer = (colour: 'green' | 'yellow' | 'red', text: string) => string

/** Describes the state of a cluster, such as `has quorum: 3 of 3 votes, 2 needed; survives 1 more failure`. */
export function describeClusterState({ trusted, viewsAgree, nodes, quorum }: Cluster, paint: Colorizer): string {
  const lost = nodes.some(({ standing }) => standing === 'no-quorum') ? 'has NO QUORUM' : 'is NOT RESPONDING'
  const standing = trusted ? paint('green', 'has quorum') : paint('red', lost)
  const alone = trusted && viewsAgree === null && nodes.length > 1 ? ' according to the only node that responds' : ''
  const votes = quorum === undefined ? '' : `: ${describeQuorum(quorum, paint)}`
  return `${standing}${alone}${votes}`
}

/**
 * Describes the quorum votes of a cluster and how many node failures it can survive, such as `3 of 3 votes, 2 needed;
 * survives 1 more failure`.
 */
export function describeQuorum(quorum: Quorum, paint: Colorizer): string {
  const { votesPresent, votesExpected, votesNeeded, survivesFailures, qdevice, qdeviceVotes } = quorum
  const ofQdevice = qdevice === 'connected' ? ` (${qdeviceVotes} from the QDevice)` : ''
  const votes = `${votesPresent} of ${count(votesExpected, 'vote')}${ofQdevice}, ${votesNeeded} needed`
  const margin =
    survivesFailures === 0
      ? paint('red', 'CANNOT survive another failure')
      : paint(votesPresent < votesExpected ? 'yellow' : 'green', `survives ${count(survivesFailures, 'more failure')}`)
  const caveat = describeUnrecoverable(quorum)
  if (caveat === undefined) return `${votes}; ${margin}`
  return `${votes}; ${margin}, ${survivesFailures === 0 ? 'and' : 'but'} ${paint('yellow', caveat)}`
}

export function describeQdeviceFailure(
  { qdevice, qdeviceVotes, qdeviceWords: words }: Quorum,
  paint: Colorizer,
): string {
  const detail = words === undefined ? '' : ` (${sanitizeLine(words)})`
  return `${paint('red', qdevice.toUpperCase())}, ${count(qdeviceVotes, 'vote')} missing${detail}`
}

export function isHaUnused({ armed, services }: Ha): boolean {
  return services.length === 0 && (armed === 'standby' || armed === 'unknown')
}

/**
 * Describes the HA state of a cluster. Failed services are omitted if the list of problems already shows them. Older
 * watchdog versions do not send that list.
 */
export function describeHa({ armed, master, services }: Ha, troublesListed: boolean, paint: Colorizer): string {
  const isOnTop = (state: string) => troublesListed && (state === 'error' || state === 'fence')
  const odd = services.filter(({ state, requested }) => state !== (requested ?? 'started') && !isOnTop(state))
  const state =
    armed === 'unknown' ? [] : [armed === 'disarmed' || armed === 'disarming' ? paint('yellow', armed) : armed]
  const chief = master === undefined ? [] : [`master ${sanitizeLine(master)}`]
  const all = services.length === 0 ? 'no services' : `${count(services.length, 'service')}`
  const wrong = odd.map(({ sid, node, state: is, requested }) => {
    return paint(
      'yellow',
      sanitizeLine(`${sid} on ${node} is ${is}${requested === undefined ? '' : `, should be ${requested}`}`),
    )
  })
  return [[...state, ...chief, all].join(', '), ...wrong].join('; ')
}

export function describeCeph({ health }: NonNullable<Cluster['ceph']>, paint: Colorizer): string {
  return paint(health === 'HEALTH_OK' ? 'green' : health === 'HEALTH_WARN' ? 'yellow' : 'red', sanitizeLine(health))
}

/**
 * Summarizes the guests, such as `4 running, 1 stopped, 1 template`. Guests that are down are reported in the list of
 * problems.
 */
export function guestsLine(guests: GuestCountSummary, paint: Colorizer): string {
  const { running, frozen, stopped, unknown, templates, locked, notBackedUp } = guests
  const numbers = [
    `${running} running`,
    ...(frozen === undefined ? [] : [paint('yellow', `${frozen} paused or frozen`)]),
    ...(stopped === 0 ? [] : [`${stopped} stopped`]),
    ...(unknown === 0 ? [] : [paint('yellow', `${unknown} unknown`)]),
    ...(templates === 0 ? [] : [count(templates, 'template')]),
  ]
  return [
    numbers.join(', '),
    ...(locked.length === 0 ? [] : [`locked: ${abbreviateIds(locked)}`]),
    ...(notBackedUp === undefined || notBackedUp === 0
      ? []
      : [paint('yellow', `${notBackedUp} without an enabled backup job`)]),
  ].join('; ')
}

const MAX_LISTED_IDS = 8

function abbreviateIds(ids: readonly string[]): string {
  const shown = ids.slice(0, MAX_LISTED_IDS).map(sanitizeLine).join(', ')
  return ids.length > MAX_LISTED_IDS ? `${shown} and ${ids.length - MAX_LISTED_IDS} more` : shown
}

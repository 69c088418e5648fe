import { sanitizeLine } from '../../core/escape.ts'
import { formatCommaList } from '../../core/format.ts'
import type { Cluster, GuestCountSummary, HaStatusResponse, Quorum } from '../cluster.ts'
import { formatCount } from './format.ts'
import { describeUnrecoverableGuests } from './what-if.ts'

/** Highlights part of a sentence. */
export type Colorizer = (colour: 'green' | 'yellow' | 'red', text: string) => string

/** Describes the state of a cluster, such as `has quorum: 3 of 3 votes, 2 needed; survives 1 more failure`. */
export function describeClusterState(cluster: Cluster, colorize: Colorizer): string {
  const { quorum } = cluster
  return `${describeStanding(cluster, colorize)}${quorum === undefined ? '' : `: ${describeQuorum(quorum, colorize)}`}`
}

const shout = (words: string) => words.toUpperCase()

export function describeStanding({ trusted, viewsAgree, nodes }: Cluster, colorize: Colorizer, stress = shout): string {
  const hasNoQuorum = nodes.some(({ standing }) => standing === 'no-quorum')
  if (!trusted) return colorize('red', hasNoQuorum ? `has ${stress('no quorum')}` : `is ${stress('not responding')}`)
  const note = viewsAgree === null && nodes.length > 1 ? ' according to the only responding node' : ''
  return `${colorize('green', 'has quorum')}${note}`
}

/** Describes the votes and the margin, such as `3 of 3 votes, 2 needed; survives 1 more failure`. */
export function describeQuorum(quorum: Quorum, colorize: Colorizer): string {
  return `${describeVotes(quorum)}; ${describeMargin(quorum, colorize)}`
}

export function describeVotes({ votesPresent, votesExpected, votesNeeded, qdevice, qdeviceVotes }: Quorum): string {
  const qdeviceNote = qdevice === 'connected' ? ` (${qdeviceVotes} from the QDevice)` : ''
  return `${votesPresent} of ${formatCount(votesExpected, 'vote')}${qdeviceNote}, ${votesNeeded} needed`
}

export function describeMargin(quorum: Quorum, colorize: Colorizer, stress = shout): string {
  const { votesPresent, votesExpected, survivesFailures } = quorum
  const margin =
    survivesFailures === 0
      ? colorize('red', `${stress('cannot')} survive another failure`)
      : colorize(
          votesPresent < votesExpected ? 'yellow' : 'green',
          `survives ${formatCount(survivesFailures, 'more failure')}`,
        )
  const caveat = describeUnrecoverableGuests(quorum)
  if (caveat === undefined) return margin
  return `${margin}, ${survivesFailures === 0 ? 'and' : 'but'} ${colorize('yellow', caveat)}`
}

export function describeQdeviceFailure(
  { qdevice, qdeviceVotes, qdeviceWords: qdeviceDetail }: Quorum,
  colorize: Colorizer,
): string {
  const detail = qdeviceDetail === undefined ? '' : ` (${sanitizeLine(qdeviceDetail)})`
  return `${colorize('red', qdevice.toUpperCase())}, ${formatCount(qdeviceVotes, 'vote')} missing${detail}`
}

export function isHaUnused({ armed, services }: HaStatusResponse): boolean {
  return services.length === 0 && (armed === 'standby' || armed === 'unknown')
}

/**
 * Describes the HA state of a cluster. Set `problemsListed` if the caller also shows the cluster's list of problems.
 * Failed services are then omitted to avoid showing them twice.
 */
export function describeHaStatus(
  { armed, master, services }: HaStatusResponse,
  problemsListed: boolean,
  colorize: Colorizer,
): string {
  const isListedAsProblem = (state: string) => problemsListed && (state === 'error' || state === 'fence')
  const unexpectedServices = services.filter(
    ({ state, requested }) => state !== (requested ?? 'started') && !isListedAsProblem(state),
  )
  const state =
    armed === 'unknown' ? [] : [armed === 'disarmed' || armed === 'disarming' ? colorize('yellow', armed) : armed]
  const masterLabel = master === undefined ? [] : [`master ${sanitizeLine(master)}`]
  const serviceCount = services.length === 0 ? 'no services' : `${formatCount(services.length, 'service')}`
  const warnings = unexpectedServices.map(({ sid, node, state: actualState, requested }) => {
    return colorize(
      'yellow',
      sanitizeLine(
        `${sid} on ${node} is in state ${actualState}${requested === undefined ? '' : `, should be ${requested}`}`,
      ),
    )
  })
  return [[...state, ...masterLabel, serviceCount].join(', '), ...warnings].join('; ')
}

export function describeCeph({ health }: NonNullable<Cluster['ceph']>, colorize: Colorizer): string {
  return colorize(health === 'HEALTH_OK' ? 'green' : health === 'HEALTH_WARN' ? 'yellow' : 'red', sanitizeLine(health))
}

/**
 * Summarizes the guests, such as `4 running, 1 stopped, 1 template`. Guests that are down are not highlighted here,
 * because they are reported in the cluster's list of problems.
 */
export function formatGuestCounts(guests: GuestCountSummary, colorize: Colorizer): string {
  const { running, frozen, stopped, unknown, templates, locked, notBackedUp } = guests
  const counts = [
    `${running} running`,
    ...(frozen === undefined ? [] : [colorize('yellow', `${frozen} paused or frozen`)]),
    ...(stopped === 0 ? [] : [`${stopped} stopped`]),
    ...(unknown === 0 ? [] : [colorize('yellow', `${unknown} unknown`)]),
    ...(templates === 0 ? [] : [formatCount(templates, 'template')]),
  ]
  return [
    counts.join(', '),
    ...(locked.length === 0 ? [] : [`locked: ${formatCommaList(locked.map(sanitizeLine), MAX_LISTED_IDS)}`]),
    ...(notBackedUp === undefined || notBackedUp === 0
      ? []
      : [colorize('yellow', `${notBackedUp} without an enabled backup job`)]),
  ].join('; ')
}

const MAX_LISTED_IDS = 8

import type { NodeModel } from '../../cluster/model-types.ts'
import { formatList } from '../../format.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { keepFiringUntil, quietPeriodStart } from './persistent-faults.ts'
import { plannedAbsenceReason } from './planned-downtime.ts'

// The API does not report the state of corosync's links, so this check reads the link states from each node's journal.

const LINK_FLAPS_THRESHOLD: Threshold = {
  key: 'linkFlaps',
  unit: 'count',
  default: 3,
  scope: ['node'],
  description:
    'How many times a corosync link may go down and come back up within an hour before PveCorosyncLinkFlapping fires.',
}

/**
 * One link from a node to one peer. `loggedAtMs` is the time in the journal, and `at` is when the line was received.
 */
type Link = {
  readonly peerId: number
  readonly link: string
  readonly isUp: boolean
  /**
   * True if all links to the peer are down, for example because the peer is rebooting. Other alerts cover that case.
   */
  readonly isPeerLost: boolean
  readonly loggedAtMs: number
  readonly flaps: readonly { readonly loggedAtMs: number; readonly at: Instant }[]
}
/** `configured` lists the link numbers in corosync.conf, if corosync has logged them. */
type LinkStates = { readonly links: readonly Link[]; readonly configured?: readonly string[] }

const MAX_LINKS = 256
const MAX_FLAPS = 100
/**
 * If all links to a peer go down, the outage is counted as a flap only if it ends within this time. A longer outage may
 * mean that the peer rebooted.
 */
const MAX_FLAP_MS = 30_000

/**
 * These patterns match kronosnet's link state messages (libknet/threads_heartbeat.c). The "Resetting MTU" message is
 * treated as "link up", because kronosnet logs it whenever a link comes up (links.c).
 */
const LINK_CHANGE = /host: (?<peer>\d+) link: (?<link>\d+) is (?<state>up|down)/
const LINK_JOINED = /Resetting MTU for link (?<link>\d+) because host (?<peer>\d+) joined/

const linkStatesReading: JournalReading<LinkStates> = {
  name: 'corosync-links',
  linePattern: / link: \d+ is |Resetting MTU for link|has no active links|Configured link number/,
  update(before = { links: [] }, { identifier, message, timeMs }, { now }) {
    if (identifier !== 'corosync') return before
    const configured = /Configured link number (\d+)/.exec(message)?.[1]
    if (configured !== undefined) {
      // corosync logs all its link numbers in ascending order at each start and reload. Any stored number that is not
      // lower than this one must be from an earlier start or reload, so drop it.
      return { ...before, configured: [...(before.configured ?? []).filter((entry) => entry < configured), configured] }
    }
    const lostPeerId = Number(/host: (\d+) has no active links/.exec(message)?.[1])
    const { peer, link, state } = (LINK_CHANGE.exec(message) ?? LINK_JOINED.exec(message))?.groups ?? {}
    const links =
      link === undefined
        ? before.links.map((entry) => (entry.peerId === lostPeerId ? { ...entry, isPeerLost: true } : entry))
        : applyLinkChange(before.links, { peerId: Number(peer), link, isUp: state !== 'down', loggedAtMs: timeMs }, now)
    return { ...before, links }
  },
}

function applyLinkChange(links: readonly Link[], change: Omit<Link, 'isPeerLost' | 'flaps'>, now: Instant): Link[] {
  const { peerId, link, isUp, loggedAtMs } = change
  const last = links.find((entry) => entry.peerId === peerId && entry.link === link)
  const flaps = (last?.flaps ?? []).filter((flap) => Math.abs(loggedAtMs - flap.loggedAtMs) < HOUR).slice(-MAX_FLAPS)
  const isBackUp = isUp && last?.isUp === false && !flaps.some((flap) => flap.loggedAtMs === last.loggedAtMs)
  if (isBackUp && (!last.isPeerLost || loggedAtMs - last.loggedAtMs <= MAX_FLAP_MS))
    flaps.push({ loggedAtMs: last.loggedAtMs, at: now })
  const others = links.flatMap((entry) => {
    if (entry === last) return []
    if (entry.peerId !== peerId || !entry.isPeerLost) return [entry]
    // `entry` is another link to the same peer, recorded while the peer was unreachable. If `change` is a link coming
    // up, the peer is reachable again. If it is a link going down, the peer must have reconnected unnoticed in the
    // meantime. `entry` is then outdated, so drop it.
    return isUp ? [{ ...entry, isPeerLost: false }] : []
  })
  return [...others, { ...change, isPeerLost: false, flaps }].slice(-MAX_LINKS)
}

type NodeLink = Link & { readonly node: NodeModel; readonly peer: NodeModel }

function listNodeLinks(context: ClusterContext): NodeLink[] {
  const { nodes } = context.model
  return nodes.flatMap((node) => {
    const { links = [], configured } = context.journal(linkStatesReading, node.name) ?? {}
    return links.flatMap((link) => {
      const peer = nodes.find(({ nodeId }) => nodeId === link.peerId)
      const isUsed = peer !== undefined && peer !== node && configured?.includes(link.link) !== false
      return isUsed ? [{ ...link, node, peer }] : []
    })
  })
}

function isLinkRemoved(context: ClusterContext, link: string): boolean {
  const { nodes, trusted } = context.model
  if (trusted && nodes.length < 2) return true
  return nodes.some(({ name }) => context.journal(linkStatesReading, name)?.configured?.includes(link) === false)
}

/**
 * Merges the affected links into one finding per link number. One bad cable shows up in the journal of every node, but
 * should raise only one alert.
 */
function findingsPerLink(
  context: ClusterContext,
  affected: readonly NodeLink[],
  describe: (link: string, nodesText: string) => string,
): Finding[] {
  return [...Map.groupBy(affected, ({ link }) => link)].map(([link, groupLinks]) => {
    const reasons = groupLinks.map(
      ({ node, peer }) => plannedAbsenceReason(node, context) ?? plannedAbsenceReason(peer, context),
    )
    const suppressedBy = reasons.includes(undefined) ? undefined : reasons[0]
    return { subject: link, sentence: describe(link, describeAffectedNodes(groupLinks)), suppressedBy }
  })
}

/**
 * Describes which nodes the affected links connect. If all links share one node, that node is named first, because the
 * fault is probably there.
 */
function describeAffectedNodes(links: readonly NodeLink[]): string {
  const pairs = links.map(({ node, peer }) => [node.name, peer.name])
  const names = [...new Set(pairs.flat())].toSorted()
  const common = names.length > 2 ? names.find((name) => pairs.every((pair) => pair.includes(name))) : undefined
  if (common === undefined) return `between ${formatList(names)}`
  return `from ${common} to ${formatList(names.filter((name) => name !== common))}`
}

const TROUBLESHOOTING_HINT =
  'Run `corosync-cfgtool -n` on these nodes, then check the cable, switch port and network card for that link.'

const linkDown: CheckAlert = {
  severity: 'warning',
  subjectKind: ['link'],
  description: 'A corosync link between two online nodes is down, so the cluster depends on its other links.',
  firstStep: TROUBLESHOOTING_HINT,
  forMs: 3 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (_, { link }) => `Corosync link ${link} is down`,
  findProblems(context) {
    const down = listNodeLinks(context).filter(
      ({ isUp, isPeerLost, node, peer }) => !isUp && !isPeerLost && node.online && peer.online,
    )
    return findingsPerLink(context, down, (link, nodesText) => `Corosync link ${link} is down ${nodesText}.`)
  },
  isKnown: keepFiringUntil('PveCorosyncLinkDown', (context, { subject }) => {
    const groupLinks = listNodeLinks(context).filter(({ link }) => link === subject)
    return isLinkRemoved(context, subject) || (groupLinks.length > 0 && groupLinks.every(({ isUp }) => isUp))
  }),
  describeResolution: (link, context) =>
    `Corosync link ${link} is ${isLinkRemoved(context, link) ? 'no longer configured' : 'up again'}.`,
}

const countRecentFlaps = ({ flaps }: Link, now: Instant) => flaps.filter(({ at }) => elapsedMs(at, now) < HOUR).length

const linkFlapping: CheckAlert = {
  severity: 'warning',
  subjectKind: ['link'],
  description: 'A corosync link has gone down and come back up more than `thresholds.linkFlaps` times within an hour.',
  firstStep: TROUBLESHOOTING_HINT,
  forMs: 0,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { link }) => `Corosync link ${link} is flapping`,
  findProblems(context) {
    const getFlapLimit = ({ name }: NodeModel) => context.threshold(LINK_FLAPS_THRESHOLD, { node: name })
    return findingsPerLink(
      context,
      listNodeLinks(context).filter(
        (nodeLink) =>
          countRecentFlaps(nodeLink, context.now) > Math.max(getFlapLimit(nodeLink.node), getFlapLimit(nodeLink.peer)),
      ),
      (link, nodesText) =>
        `Corosync link ${link} keeps dropping ${nodesText}. A node that loses all its links can be fenced.`,
    )
  },
  isKnown: keepFiringUntil(
    'PveCorosyncLinkFlapping',
    (context, { subject, since }) =>
      elapsedMs(quietPeriodStart(context, since), context.now) >= HOUR &&
      listNodeLinks(context).every(
        (nodeLink) => nodeLink.link !== subject || countRecentFlaps(nodeLink, context.now) === 0,
      ),
  ),
  describeResolution: (link) => `Corosync link ${link} has not flapped for an hour.`,
}

export const corosyncLinks: Check = {
  name: 'corosync-links',
  title: 'Corosync links',
  area: 'nodes',
  journals: [linkStatesReading],
  thresholds: [LINK_FLAPS_THRESHOLD],
  applies: ({ model }) => model.nodes.length > 1,
  alerts: { PveCorosyncLinkDown: linkDown, PveCorosyncLinkFlapping: linkFlapping },
  metrics: {
    proxmox_watchdog_cluster_corosync_link_up: {
      help: 'Whether the link from the node to the peer is up; absent until corosync logs a change.',
      labels: ['node', 'peer', 'link'],
      samples: (context) =>
        buildMetricSamples(listNodeLinks(context), ({ node, peer, link, isUp }) => [
          { node: node.name, peer: peer.name, link },
          isUp,
        ]),
    },
    proxmox_watchdog_cluster_corosync_link_flaps: {
      help: 'Number of times the link from the node to the peer went down and came back up in the last hour.',
      labels: ['node', 'peer', 'link'],
      samples: (context) =>
        buildMetricSamples(listNodeLinks(context), (nodeLink) => [
          { node: nodeLink.node.name, peer: nodeLink.peer.name, link: nodeLink.link },
          countRecentFlaps(nodeLink, context.now),
        ]),
    },
  },
}

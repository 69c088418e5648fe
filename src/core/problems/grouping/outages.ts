import { getDependencies, listServices } from '../../dependencies/queries.ts'
import { getRoundState } from '../../state/initial.ts'
import { elapsedMs, MINUTE_MS } from '../../time.ts'
import { formatWords } from '../../words.ts'
import { findCheckContext } from '../down/site.ts'
import { formatNameList, formatNamesWithState } from '../format.ts'
import { describeMissingGuests } from './guests.ts'
import { listAlertHosts } from './subjects.ts'
import { type Cause, isOutage, listParts, type OutageCause, type ProblemContext } from './types.ts'

// An outage can take several hosts down, and shows differently on each of them. This file tells it as one problem.

/** Failures that begin within this time of each other are taken to have the same cause. */
export const SAME_OUTAGE_MS = 3 * MINUTE_MS

/** The network is not to blame if a reference target has gone down with a host or a guest. */
export function findNetworkOutage({ state, now }: ProblemContext, others: readonly Cause[]): Cause | undefined {
  const { isolatedSince } = getRoundState(state)
  if (isolatedSince === undefined) return undefined
  const providers = listServices(getDependencies(state), 'reference').flatMap((service) => service.providers)
  const isExplained = providers.some(({ host = '', guest }) =>
    others.some(({ hosts, kind }) => hosts?.includes(host) || (kind === 'power' && guest?.isStopped)),
  )
  if (isExplained) return undefined
  return {
    ...{ id: 'network', kind: 'network', origin: 'network', planned: false, severity: 'critical' },
    title: 'The watchdog has lost its network',
    detail: 'None of its reference targets is reachable, so it will not power-cycle any host.',
    ...(elapsedMs(isolatedSince, now) < MINUTE_MS
      ? { isPremature: true, isHandled: true }
      : { action: 'Check the switch, the router and the watchdog’s own connection.' }),
    sinceMs: isolatedSince.wallMs,
    downMs: isolatedSince.wallMs,
  }
}

/** Describes a failure that became known only through the boot that ended it. `reported` is the alert about that boot. */
export function describeReboot(site: ProblemContext, reported: Cause): Cause {
  const { labels = {}, cluster } = reported
  const context = findCheckContext(site, cluster)
  const reboot = context?.evidence.reboots?.[labels.node ?? '']
  const bootedMs = reboot?.at.wallMs ?? reported.sinceMs
  const hosts = listAlertHosts(site, labels)
  const sinceMs = bootedMs - (reboot?.awayMs ?? 0)
  const hasAnyRunThrough = context?.model.nodes.some(
    ({ uptimeS = 0 }) => uptimeS * 1000 > site.now.wallMs - sinceMs + MINUTE_MS,
  )
  const isBlackout = reboot?.verdict.cause === 'power-loss' && !hasAnyRunThrough
  const cause: OutageCause = {
    ...{ ...reported, hosts, clusters: [cluster ?? ''], hasEnded: true, sinceMs, bootedMs },
    kind: 'reboot',
    origin: 'reboot',
    ...(isBlackout && { origin: 'blackout', title: formatBlackoutTitle(hosts) }),
  }
  const { effects, isWaiting } = describeMissingGuests(site, cause)
  return { ...cause, effects, downMs: isWaiting ? bootedMs : undefined }
}

const formatBlackoutTitle = (hosts: readonly string[]) => `Blackout: ${formatNameList(hosts)} lost power`

/** Reports whether `cause` is a part of the problem that `known` describes. */
export function isSameProblem(known: Cause, cause: Cause): boolean {
  const parts = listParts(known)
  if (parts.some(({ id }) => id === cause.id)) return true
  if (!isOutage(known) || !isOutage(cause)) return false
  const hosts = new Set(parts.flatMap((part) => part.hosts ?? []))
  if (cause.hosts?.some((host) => hosts.has(host))) return true
  // A watchdog that went down too finds the other hosts silent at its own start, however long the outage was.
  const listTimes = ({ sinceMs, bootedMs = sinceMs }: OutageCause) => [sinceMs, bootedMs]
  return listTimes(known).some((a) => listTimes(cause).some((b) => Math.abs(a - b) < SAME_OUTAGE_MS))
}

/** Adds what `other` shows about an outage to its description. */
export function widenOutage(known: Cause, other: Cause): Cause {
  if (!isOutage(known) || !isOutage(other)) return known
  if (other.hosts?.some((host) => !known.hosts?.includes(host))) return combineOutage(known, [known, other])
  if (other.origin === 'blackout' && known.origin !== 'blackout' && known.parts !== undefined)
    return { ...known, origin: 'blackout', title: formatBlackoutTitle(known.hosts ?? []), detail: '' }
  return other.origin === 'blackout' || other.origin === 'network' ? { ...known, origin: other.origin } : known
}

/** Describes an outage by the parts that it has now. `known` is its earlier description, whose hosts it keeps. */
export function combineOutage(known: OutageCause, current: readonly OutageCause[]): OutageCause {
  const all = [known, ...current]
  const [lead = known, ...others] = current.toSorted((a, b) => rankPart(b) - rankPart(a))
  const hosts = [...new Set(all.flatMap((cause) => cause.hosts ?? []))].sort()
  const origin = (['blackout', 'network', 'reboot'] as const).find((each) => all.some((cause) => cause.origin === each))
  const history = {
    origin,
    sinceMs: Math.min(...all.map(({ sinceMs }) => sinceMs)),
    bootedMs: known.bootedMs ?? lead.bootedMs,
  }
  if (others.length === 0 && hosts.length === (lead.hosts?.length ?? 0)) return { ...lead, ...history }
  const lasting = current.filter(({ hasEnded }) => !hasEnded)
  const downHosts = [...new Set(lasting.flatMap((cause) => cause.hosts ?? []))]
  const clusters = [...new Set(all.flatMap((cause) => cause.clusters ?? []))]
  const title = formatOutageTitle(lead, origin, hosts, downHosts)
  const shownParts = lasting.filter((part) => part.title !== title && part.labels === undefined)
  return {
    ...{ ...lead, ...history, hosts, clusters, title, kind: 'storm', host: undefined },
    id: known.parts === undefined ? `outage/${known.id}` : known.id,
    cluster: clusters.length === 1 ? clusters[0] : undefined,
    parts: current.flatMap(
      ({ parts, id, hosts, isHandled, hasEnded, action }) =>
        parts ?? { id, hosts, isPassing: (isHandled || hasEnded) && action === undefined },
    ),
    ...(title !== lead.title && lasting.length > 0 && describeSeveral(lasting)),
    isPremature: current.every(({ isPremature }) => isPremature),
    isHandled: lasting.every(({ isHandled }) => isHandled),
    downMs: current.find(({ downMs }) => downMs !== undefined)?.downMs,
    milestones: lasting.length > 1 ? downHosts.map((host) => `down-${host}`) : lead.milestones,
    effects: [
      ...shownParts.map(({ title, doing, severity }) => ({ severity, sentence: doing ? `${title}. ${doing}` : title })),
      ...current.flatMap(({ effects = [] }) => effects),
    ],
  }
}

/** The part that explains the most leads. An alert knows less about a host than the state does. */
function rankPart({ hasEnded, origin, labels, kind, action }: OutageCause): number {
  if (hasEnded) return 0
  if (origin === 'network') return 5
  if (labels !== undefined) return 1
  if (kind === 'storm') return 4
  return action === undefined ? 2 : 3
}

function formatOutageTitle(
  lead: OutageCause,
  origin: OutageCause['origin'],
  hosts: readonly string[],
  down: readonly string[],
) {
  if (origin === 'blackout') return formatBlackoutTitle(hosts)
  if (lead.hasEnded && origin !== 'network') return `${formatNameList(hosts)} have rebooted unexpectedly`
  const isComplete = lead.origin === 'network' || (lead.hosts?.length ?? 0) === down.length
  return isComplete ? lead.title : formatNamesWithState(down, 'not responding')
}

/** The texts of a part call its host "it", which is unclear under a title about several. */
function describeSeveral(parts: readonly OutageCause[]): Partial<OutageCause> {
  const byAction = Map.groupBy(parts, ({ action }) => action && formatWords(action))
  const actions = [...byAction].flatMap(([action, group]) => {
    const names = formatNameList(group.flatMap(({ host }) => host ?? []))
    return action === undefined ? [] : `${names && `For ${names}: `}${action}`
  })
  return { detail: '', doing: undefined, due: undefined, action: actions.join(' ') || undefined }
}

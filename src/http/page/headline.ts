import type { OverviewSections, ProblemRow } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import { formatHealthySummary, formatIsolationNotice } from '../../api/text/status.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { formatCount, formatList } from '../../core/format.ts'
import type { AssessedGuest } from './guest-tiles.ts'

type Headline = OverviewSections['headline']

type Site = {
  readonly status: Status
  readonly models: readonly ClusterModel[]
  readonly guests: readonly AssessedGuest[]
}

/**
 * Chooses the headline of the page. In order of preference, it shows:
 * 1. A warning that the watchdog is unhealthy or isolated.
 * 2. The first serious problem.
 * 3. Planned work in progress.
 * 4. The number of firing alerts that are not listed.
 * 5. How many hosts, guests and applications are up. In the three cases before, this becomes the note.
 */
export function buildHeadline(site: Site, problems: readonly ProblemRow[], unlistedAlerts: number): Headline {
  const { health } = site.status
  // If the watchdog is unhealthy or isolated, the rest of the page is unreliable, so report that first.
  const [watchdogWarning] = health.live
    ? formatIsolationNotice(site.status)
    : [`The watchdog is unhealthy. ${health.reasons.join(' ')}`]
  if (watchdogWarning !== undefined) return { tone: 'critical', sentence: watchdogWarning }
  const topProblem =
    problems.find(({ kind, tone }) => kind === 'power' || tone === 'critical' || tone === 'warning') ??
    problems.find(({ kind, planned }) => planned && kind !== 'pause')
  // On a quiet site, one missed probe is no sign of trouble.
  const summary = summarizeSite(site, topProblem === undefined ? 1 : 0)
  const note = summary.sentence
  if (topProblem !== undefined)
    return { tone: topProblem.tone, sentence: `${topProblem.title}.`, problem: topProblem.id, note }
  if (unlistedAlerts === 0) return summary
  const alerts = formatCount(unlistedAlerts, 'older alert is', 'older alerts are')
  return { tone: 'warning', sentence: `${alerts} firing but not listed.`, note }
}

type Tally = { readonly noun: string; readonly up: number; readonly total: number }

function tally<T>(noun: string, things: readonly T[], isUp: (thing: T) => boolean): Tally {
  return { noun, up: things.filter(isUp).length, total: things.length }
}

function summarizeSite(site: Site, toleratedMisses: number): Headline {
  const { hosts, health } = site.status
  const guests = site.guests.filter(({ tile, isWatched }) => isWatched && tile.group !== 'stopped')
  const applications = guests.flatMap(({ tile, isExcused }) =>
    tile.applications.filter(({ state }) => state !== 'off' && !(isExcused && state === 'unknown')),
  )
  const tallies = [
    tally('host', hosts, ({ verdict, failures }) => verdict === 'up' && failures <= toleratedMisses),
    tally('guest', guests, ({ isUp }) => isUp),
    tally('application', applications, ({ tone }) => tone === 'ok'),
  ].filter(({ total }) => total > 0)
  if (!health.ready || tallies.length === 0)
    return { tone: 'unknown', sentence: formatHealthySummary(hosts, health.ready) }
  const isAllUp = tallies.every(({ up, total }) => up === total)
  return {
    tone: isAllUp && listUnreadClusters(site).length === 0 ? 'ok' : 'unknown',
    sentence: isAllUp && guests.length === 0 ? formatHealthySummary(hosts, true) : formatTallies(tallies),
    note: listBlindSpots(site).join(' ') || undefined,
  }
}

function formatTallies(tallies: readonly Tally[]): string {
  const parts = tallies.map(({ noun, up, total }) => `${up < total ? `${up} of ` : ''}${formatCount(total, noun)}`)
  const isSingular = tallies.length === 1 && tallies[0]?.total === 1
  return `${formatList(parts)} ${isSingular ? 'is' : 'are'} up.`
}

const listUnreadClusters = ({ models }: Site) => models.flatMap(({ cluster, trusted }) => (trusted ? [] : cluster))

/** Says what the summary does not cover. */
function listBlindSpots(site: Site): string[] {
  if (site.models.length === 0) return ['Guests and applications are not watched.']
  const unreadClusters = listUnreadClusters(site)
  const running = site.guests.filter(({ isUp }) => isUp)
  const silenced = running.filter(({ isWatched }) => !isWatched).length
  const bare = running.filter(
    ({ tile, isWatched, runsWatchdog }) => isWatched && !runsWatchdog && tile.applications.length === 0,
  ).length
  const excused = running.flatMap(({ tile, isExcused }) => (isExcused ? tile.applications : []))
  const unchecked = excused.filter(({ state }) => state === 'unknown').length
  const off = running.flatMap(({ tile }) => tile.applications).filter(({ state }) => state === 'off').length
  return [
    unreadClusters.length > 0 && `The state of the guests in ${formatList(unreadClusters)} is unknown.`,
    off > 0 && `${formatCount(off, 'application is', 'applications are')} off, as you allow.`,
    unchecked > 0 && `${formatCount(unchecked, 'application is', 'applications are')} not checked now.`,
    silenced > 0 && `${formatCount(silenced, 'guest is', 'guests are')} not watched because of a tag.`,
    bare > 0 && `No application is watched in ${formatCount(bare, 'guest')}.`,
  ].filter((sentence) => sentence !== false)
}

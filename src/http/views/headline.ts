import type { AlertRow, OverviewSections, ProblemRow } from '../../api/page.ts'
import type { Host, Status, Summary } from '../../api/status.ts'
import { formatHealthySummary, formatIsolationNotice } from '../../api/text/status.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { formatCount, formatList, formatShortList } from '../../core/format.ts'
import type { FirstScanProgress } from '../../core/state/features/applications.ts'
import { MINUTE_MS } from '../../core/time.ts'
import { mapInSteps } from '../../io/event-loop.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { WatchedClusterModel } from './cluster-models.ts'
import { type AssessedGuest, assessGuests } from './guest-tiles.ts'
import { buildProblemRows } from './problem-rows.ts'
import { findTopProblem, isUnreadable } from './top-problem.ts'

/** The maximum number of alerts that the page lists, starting with the newest. For older alerts it shows only a count. */
export const MAX_PAGE_ALERTS = 200

/** After this time, a cluster that has not been read is no longer explained by the watchdog's start. */
const MAX_STARTING_MS = 2 * MINUTE_MS

type Headline = OverviewSections['headline']
type Counts = Omit<Summary, 'needsOwner'>

type Site = {
  readonly status: Status
  readonly models: readonly ClusterModel[]
  readonly guests: readonly AssessedGuest[]
  readonly firstScan: FirstScanProgress | undefined
  readonly topProblem: ProblemRow | undefined
  readonly unreadableClusters: readonly string[]
}

/**
 * Returns the headline of the page and of `status`, its summary for dashboards, and the problems and guests that they
 * sum up. `alerts` only give the problems their buttons.
 */
export async function assessSite(
  daemon: Daemon,
  status: Status,
  clusters: readonly WatchedClusterModel[],
  alerts: readonly AlertRow[] = [],
) {
  const models = clusters.map(({ model }) => model)
  const problems = buildProblemRows(status, models, alerts, daemon.state(), daemon.now())
  const guests = (await mapInSteps(models, (model) => assessGuests(daemon, model, problems))).flat()
  const firstScan = daemon.applicationChoices?.()?.getFirstScan()
  const unreadableClusters = listUnreadableClusters(models, status)
  const topProblem = findTopProblem(problems, status, unreadableClusters)
  const site = { status, models, guests, firstScan, topProblem, unreadableClusters }
  const counts = countSite(site)
  const headline = buildHeadline(site, counts)
  const summary: Summary = { needsOwner: assessNeedForOwner(site, problems, headline, counts), ...counts }
  return { headline, summary, problems, guests }
}

/** Just after the watchdog's start, a cluster counts as unreadable only if a request to it has failed. */
function listUnreadableClusters(models: readonly ClusterModel[], { started }: Status): string[] {
  const hasFailed = ({ unreachableEndpointErrors, nodes }: ClusterModel) =>
    Object.keys(unreachableEndpointErrors).length > 0 || nodes.some(({ errors }) => errors.status !== undefined)
  return models
    .filter((model) => isUnreadable(model) && (started.agoMs > MAX_STARTING_MS || hasFailed(model)))
    .map(({ cluster }) => cluster)
}

/** If the watchdog is unhealthy or isolated, everything else that it reports is unreliable. */
function findWatchdogWarning(status: Status): string | undefined {
  const { live, reasons } = status.health
  return live ? formatIsolationNotice(status)[0] : `The watchdog is unhealthy. ${reasons.join(' ')}`
}

function countUnlistedAlerts({ health }: Status): number {
  const firingCount = Object.values(health.alerting?.firing ?? {}).reduce((sum, count) => sum + count, 0)
  return Math.max(0, firingCount - MAX_PAGE_ALERTS)
}

/**
 * The owner is needed now for what is red, and later for an amber problem that waits for a person. As in the headline,
 * an acknowledged problem still counts, and a silenced one does not.
 */
function assessNeedForOwner(site: Site, problems: readonly ProblemRow[], { tone }: Headline, counts: Counts) {
  const waitingIds = new Set(site.status.problems.filter(({ needsPerson }) => needsPerson).map(({ id }) => id))
  const critical = problems.filter((problem) => problem.tone === 'critical')
  // A node is red for a few seconds before the probes show whether it can be repaired. No alert has fired by then.
  const isConfirmed = ({ id, alerts }: ProblemRow) => waitingIds.has(id) || alerts.length > 0
  if (findWatchdogWarning(site.status) !== undefined || critical.some(isConfirmed)) return 'yes'
  if (critical.length > 0 || tone === 'unknown' || mayMissProblems(site, counts)) return 'unknown'
  return problems.some((problem) => problem.tone === 'warning' && waitingIds.has(problem.id)) ? 'later' : 'no'
}

function mayMissProblems({ status, models, firstScan }: Site, counts: Counts): boolean {
  // Only the leader probes applications and evaluates the checks.
  if (status.pair !== undefined && status.pair.role !== 'leader') return true
  // The first round can end before the applications have been listed.
  if (!status.health.ready || status.health.rounds < 2 || firstScan !== undefined) return true
  if (status.health.alerting === undefined || countUnlistedAlerts(status) > 0) return true
  return models.some(({ trusted }) => !trusted) || Object.values(counts).some(({ unknown }) => unknown > 0)
}

/**
 * Chooses the headline. In order of preference, it shows:
 * 1. A warning that the watchdog is unhealthy or isolated.
 * 2. The first serious problem, or else planned work in progress.
 * 3. That Proxmox cannot be read, if no problem says so.
 * 4. The number of firing alerts that are not listed.
 * 5. The applications that are failing, but are not down yet.
 * 6. The progress of the first scan for applications.
 * 7. How many hosts, guests and applications are up. In cases 2 to 5, this becomes the note.
 */
function buildHeadline(site: Site, counts: Counts): Headline {
  const { status, topProblem } = site
  const watchdogWarning = findWatchdogWarning(status)
  if (watchdogWarning !== undefined) return { tone: 'critical', sentence: watchdogWarning }
  const summary = describeCounts(site, counts)
  const note = summary.sentence
  if (topProblem !== undefined)
    return { tone: topProblem.tone, sentence: `${topProblem.title}.`, problem: topProblem.id, note }
  if (site.unreadableClusters.length > 0) return describeUnreadable(site, note)
  const unlistedAlerts = countUnlistedAlerts(status)
  if (unlistedAlerts === 0) return describeFailing(site, note) ?? describeFirstScan(site) ?? summary
  const alerts = formatCount(unlistedAlerts, 'older alert is', 'older alerts are')
  return { tone: 'warning', sentence: `${alerts} firing but not listed.`, note }
}

function describeUnreadable({ models, unreadableClusters }: Site, note: string): Headline {
  const subject = models.length === 1 ? 'Proxmox' : `Proxmox in ${formatList(unreadableClusters)}`
  return { tone: 'unknown', sentence: `The watchdog cannot see ${subject}.`, note }
}

function describeFailing({ guests }: Site, summary: string): Headline | undefined {
  const names = guests.flatMap(({ failingApplications }) => failingApplications)
  if (names.length === 0) return undefined
  return {
    tone: 'warning',
    sentence: `${formatShortList(names, 2, 1)} ${names.length === 1 ? 'is' : 'are'} not responding.`,
    note: `That is not an outage yet. ${summary}`,
  }
}

function describeFirstScan({ firstScan, models, status }: Site): Headline | undefined {
  const isRead = models.every(({ trusted }) => trusted)
  if (firstScan === undefined || (!isRead && status.started.agoMs > MAX_STARTING_MS)) return undefined
  const { scannedGuests, totalGuests } = firstScan
  // After a restart, the scan may have no guest left, and only probes the applications that it has found.
  if (scannedGuests === totalGuests)
    return {
      tone: 'info',
      sentence: 'The watchdog is reading your guests from Proxmox.',
      note: 'Next, it looks for their applications, and you choose which of them ring.',
    }
  return {
    tone: 'info',
    sentence: `Looking for applications: ${scannedGuests} of ${formatCount(totalGuests, 'guest')} done.`,
    note: 'Next, you choose which of them ring.',
  }
}

/** A host, guest or application that cannot be read is `unknown`, and counts as neither up nor down. */
type Standing = 'up' | 'down' | 'unknown'
type Tally = Readonly<Record<Standing, number>>
type NamedTally = Tally & { readonly noun: string }

function countSite({ status, guests: allGuests, topProblem }: Site): Counts {
  const isReliable = status.health.ready && findWatchdogWarning(status) === undefined
  const count = (standings: readonly Standing[]) => tally(isReliable ? standings : standings.map(() => 'unknown'))
  // On a quiet site, one missed probe is no sign of trouble.
  const toleratedMisses = topProblem === undefined ? 1 : 0
  const guests = allGuests.filter(({ isWatched, isResting }) => isWatched && !isResting)
  return {
    hosts: count(status.hosts.map((host) => getHostStanding(host, toleratedMisses))),
    guests: count(guests.map(getGuestStanding)),
    applications: count(guests.flatMap(listApplicationStandings)),
  }
}

function tally(standings: readonly Standing[]): Tally {
  const { up = [], down = [], unknown = [] } = Object.groupBy(standings, (standing) => standing)
  return { up: up.length, down: down.length, unknown: unknown.length }
}

const isEmpty = ({ up, down, unknown }: Tally) => up + down + unknown === 0

function getHostStanding({ verdict, failures }: Host, toleratedMisses: number): Standing {
  if (verdict === 'unknown') return 'unknown'
  return verdict === 'up' && failures <= toleratedMisses ? 'up' : 'down'
}

function getGuestStanding({ tile, isUp }: AssessedGuest): Standing {
  if (tile.state === 'unknown') return 'unknown'
  return isUp ? 'up' : 'down'
}

function listApplicationStandings(guest: AssessedGuest): Standing[] {
  const isGuestDown = getGuestStanding(guest) === 'down'
  return guest.tile.applications.flatMap(({ state }) => {
    if (state === 'off' || (state === 'unknown' && guest.isExcused)) return []
    if (state === 'unknown' && !isGuestDown) return 'unknown'
    return state === 'up' ? 'up' : 'down'
  })
}

function describeCounts(site: Site, counts: Counts): Headline {
  const { hosts, health } = site.status
  if (!health.ready || Object.values(counts).every(isEmpty))
    return { tone: 'unknown', sentence: formatHealthySummary(hosts, health.ready) }
  const tallies = [
    { noun: 'host', ...counts.hosts },
    { noun: 'guest', ...counts.guests },
    { noun: 'application', ...counts.applications },
  ]
  const isAllUp = tallies.every(({ down, unknown }) => down + unknown === 0)
  const sentences = [...describeKnown(tallies), ...describeUnknown(tallies)]
  return {
    tone: isAllUp && site.models.every(({ trusted }) => trusted) ? 'ok' : 'unknown',
    sentence: isAllUp && isEmpty(counts.guests) ? formatHealthySummary(hosts, true) : sentences.join(' '),
    note: listBlindSpots(site).join(' ') || undefined,
  }
}

function describeKnown(tallies: readonly NamedTally[]): string[] {
  const known = tallies.filter(({ up, down }) => up + down > 0)
  const parts = known.map(({ noun, up, down }) => `${down > 0 ? `${up} of ` : ''}${formatCount(up + down, noun)}`)
  const total = known.reduce((sum, { up, down }) => sum + up + down, 0)
  return total === 0 ? [] : [`${formatList(parts)} ${total === 1 ? 'is' : 'are'} up.`]
}

function describeUnknown(tallies: readonly NamedTally[]): string[] {
  const parts = tallies.flatMap(({ noun, unknown }) => (unknown > 0 ? formatCount(unknown, noun) : []))
  return parts.length === 0 ? [] : [`The state of ${formatList(parts)} is unknown.`]
}

/** Says what the summary does not cover. */
function listBlindSpots(site: Site): string[] {
  if (site.models.length === 0) return ['Guests and applications are not watched.']
  const unknownGuests = site.guests.filter((guest) => guest.isWatched && getGuestStanding(guest) === 'unknown')
  const isCounted = (cluster: string) => unknownGuests.some(({ tile }) => tile.id.startsWith(`${cluster}/`))
  const unreadClusters = site.models.flatMap(({ cluster, trusted }) => (trusted || isCounted(cluster) ? [] : cluster))
  const running = site.guests.filter(({ isUp }) => isUp)
  const silenced = running.filter(({ isWatched }) => !isWatched).length
  const bare = site.guests.filter(({ lacksApplication }) => lacksApplication)
  // The watchdog's own guest needs no application, and a tag is mentioned anyway.
  const isBareWorthNoting = bare.some(({ isWatched, runsWatchdog }) => isWatched && !runsWatchdog)
  const excused = running.flatMap(({ tile, isExcused }) => (isExcused ? tile.applications : []))
  const unchecked = excused.filter(({ state }) => state === 'unknown').length
  const off = running.flatMap(({ tile }) => tile.applications).filter(({ state }) => state === 'off').length
  return [
    unreadClusters.length > 0 && `The state of the guests in ${formatList(unreadClusters)} is unknown.`,
    off > 0 && `${formatCount(off, 'application is', 'applications are')} off, as you allow.`,
    unchecked > 0 && `${formatCount(unchecked, 'application is', 'applications are')} not checked now.`,
    silenced > 0 && `${formatCount(silenced, 'guest is', 'guests are')} not watched because of a tag.`,
    isBareWorthNoting && `No application is watched in ${formatCount(bare.length, 'guest')}.`,
  ].filter((sentence) => sentence !== false)
}

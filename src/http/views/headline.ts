import type { AlertRow, OverviewSections, ProblemRow } from '../../api/page.ts'
import type { Host, Status, Summary } from '../../api/status.ts'
import { formatHealthySummary, formatIsolationNotice } from '../../api/text/status.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { formatCount, formatList, formatShortList } from '../../core/format.ts'
import type { FirstScanProgress } from '../../core/state/features/applications.ts'
import { getMeta } from '../../core/state/initial.ts'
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
  /** True until the first scan of every cluster has begun. */
  readonly isFirstScanDue: boolean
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
  const { firstScans } = getMeta(daemon.state())
  const isFirstScanDue = models.some(({ cluster }) => firstScans?.[cluster]?.startedAt === undefined)
  const site = { status, models, guests, firstScan, isFirstScanDue, topProblem, unreadableClusters }
  const counts = countSite(site, isExpected)
  const headline = buildHeadline(site)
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
  const firingCount = Object.values(health.alerting?.firing ?? {}).reduce((total, count) => total + count, 0)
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
function buildHeadline(site: Site): Headline {
  const { status, topProblem } = site
  const watchdogWarning = findWatchdogWarning(status)
  if (watchdogWarning !== undefined) return { tone: 'critical', sentence: watchdogWarning }
  const summary = describeCounts(site)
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

function describeFirstScan({ firstScan, isFirstScanDue, models, status }: Site): Headline | undefined {
  const isRead = models.every(({ trusted }) => trusted)
  if (firstScan === undefined || (!isRead && status.started.agoMs > MAX_STARTING_MS)) return undefined
  const { scannedGuests, totalGuests } = firstScan
  // After a restart, the scan may have no guest left, and only probes the applications that it has found.
  if (scannedGuests === totalGuests && !isFirstScanDue) return undefined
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
/** `total` also has those that are not checked now, so that it does not change whenever their state does. */
type NamedTally = Tally & { readonly noun: string; readonly total: number }

const isExpected = ({ isWatched, isResting }: AssessedGuest) => isWatched && !isResting
/** A guest that is away with its node needs nobody, so a dashboard leaves it out. The headline counts it, as it does the node. */
const isInHeadline = (guest: AssessedGuest) => isExpected(guest) || (guest.isWatched && guest.absence === 'node')

function countSite({ status, guests: allGuests, topProblem }: Site, isCounted: typeof isExpected): Counts {
  const isReliable = status.health.ready && findWatchdogWarning(status) === undefined
  const count = (standings: readonly Standing[]) => tally(isReliable ? standings : standings.map(() => 'unknown'))
  // On a quiet site, one missed probe is no sign of trouble.
  const toleratedMisses = topProblem === undefined ? 1 : 0
  const guests = allGuests.filter(isCounted)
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

const sum = ({ up, down, unknown }: Tally) => up + down + unknown
const isEmpty = (counted: Tally) => sum(counted) === 0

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

function describeCounts(site: Site): Headline {
  const { hosts, health } = site.status
  const counts = countSite(site, isInHeadline)
  if (!health.ready || Object.values(counts).every(isEmpty))
    return { tone: 'unknown', sentence: formatHealthySummary(hosts, health.ready) }
  const running = site.guests.filter(({ isUp, isWatched }) => isUp && isWatched)
  const { excused = [], others = [] } = Object.groupBy(running, ({ isExcused }) => (isExcused ? 'excused' : 'others'))
  const inTask = listGuestsInTask(site)
  const uncheckedCount = countUnprobed([...excused, ...inTask])
  const tallies = [
    { noun: 'host', ...counts.hosts, total: sum(counts.hosts) },
    { noun: 'guest', ...counts.guests, total: sum(counts.guests) + inTask.length },
    { noun: 'application', ...counts.applications, total: sum(counts.applications) + uncheckedCount },
  ]
  const isAllUp = tallies.every(({ down, unknown }) => down + unknown === 0)
  const sentences = [
    ...describeKnown(tallies),
    ...describeUnknown(counts, countUnprobed(others)),
    ...describeUnprobed(others),
  ]
  return {
    tone: isAllUp && site.models.every(({ trusted }) => trusted) ? 'ok' : 'unknown',
    sentence: isAllUp && isEmpty(counts.guests) ? formatHealthySummary(hosts, true) : sentences.join(' '),
    note: listBlindSpots(site).join(' ') || undefined,
  }
}

const listGuestsInTask = ({ guests }: Site) =>
  guests.filter(({ isWatched, absence }) => isWatched && absence === 'task')

function describeKnown(tallies: readonly NamedTally[]): string[] {
  const known = tallies.filter(({ up, down }) => up + down > 0)
  const parts = known.map(({ noun, up, total }) => `${up < total ? `${up} of ` : ''}${formatCount(total, noun)}`)
  const isSingular = known.length === 1 && known[0]?.total === 1
  return known.length === 0 ? [] : [`${formatList(parts)} ${isSingular ? 'is' : 'are'} up.`]
}

/** The `unprobed` applications of running guests have a sentence of their own. */
function describeUnknown({ hosts, guests, applications }: Counts, unprobed: number): string[] {
  const unlisted = applications.unknown - unprobed
  const parts = [formatCount(guests.unknown, 'guest'), ...(unlisted > 0 ? [formatCount(unlisted, 'application')] : [])]
  return [
    hosts.unknown > 0 && `The state of ${formatCount(hosts.unknown, 'host')} is unknown.`,
    guests.unknown > 0 &&
      `The state of ${formatList(parts)} is unknown, because the watchdog has no recent status from Proxmox.`,
  ].filter((sentence) => sentence !== false)
}

const DURING_TASK = 'during a backup, a migration or another task'
const WHILE_HOST_IS_AWAY = 'while a host is down, starting or in maintenance'
/** These words complete "is not checked", by the code of the reason. The guest's screen explains any other. */
const UNPROBED_WORDS: Readonly<Record<string, string>> = {
  locked: DURING_TASK,
  task: DURING_TASK,
  node: WHILE_HOST_IS_AWAY,
  host: WHILE_HOST_IS_AWAY,
  'not-leader': 'by this instance, which is not the leader',
  'power-failure': 'during a power failure',
  'guest-patching': 'while a guest is being patched',
  storage: 'while a storage is unavailable',
  'self-isolated': 'while the watchdog’s network is down',
}

function countUnprobed(guests: readonly AssessedGuest[]): number {
  return guests.flatMap(({ tile }) => tile.applications).filter(({ state }) => state === 'unknown').length
}

/** Says why the applications of running guests are not checked, with one sentence for each reason. */
function describeUnprobed(guests: readonly AssessedGuest[]): string[] {
  const byReason = Map.groupBy(guests, ({ unprobedReason: code }) =>
    code === undefined ? 'yet' : (UNPROBED_WORDS[code] ?? 'now'),
  )
  return [...byReason].flatMap(([reason, some]) => {
    const count = countUnprobed(some)
    return count === 0 ? [] : `${formatCount(count, 'application is', 'applications are')} not checked ${reason}.`
  })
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
  const inTask = listGuestsInTask(site).length
  const off = running.flatMap(({ tile }) => tile.applications).filter(({ state }) => state === 'off').length
  return [
    unreadClusters.length > 0 && `The state of the guests in ${formatList(unreadClusters)} is unknown.`,
    off > 0 && `${formatCount(off, 'application is', 'applications are')} off, as you allow.`,
    inTask > 0 && `${formatCount(inTask, 'guest is', 'guests are')} off ${DURING_TASK}.`,
    ...describeUnprobed(running.filter(({ isExcused }) => isExcused)),
    silenced > 0 && `${formatCount(silenced, 'guest is', 'guests are')} not watched because of a tag.`,
    isBareWorthNoting && `No application is watched in ${formatCount(bare.length, 'guest')}.`,
  ].filter((sentence) => sentence !== false)
}

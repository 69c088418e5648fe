import {
  compareTones,
  type GuestRow,
  type GuestTile,
  type Overview,
  type ProblemRow,
  type Tone,
} from '../../api/page.ts'
import { isOffByHabit } from '../../api/text/down-after.ts'
import { isWaived, listTroubledGuests, type AssessedGuest as TroubledGuest } from '../../core/assessment/assess.ts'
import {
  type GuestReport,
  isUnwatchedGuest,
  isWatched,
  listGuestReports,
} from '../../core/checks/guests/application-results.ts'
import { isSilenced, shouldRun } from '../../core/cluster/guest-state.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import { getDependencies, isWatchdogGuest } from '../../core/dependencies/queries.ts'
import type { ApplicationStatus } from '../../core/state/features/applications.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getCheckContext, getGuestRuns } from './cluster-models.ts'
import { buildGuestRows } from './guest-rows.ts'

/** A larger group of guests is only counted. Of those in trouble, this many still get a tile. */
export const MAX_GUEST_TILES = 60

export type AssessedGuest = {
  readonly tile: GuestTile
  readonly isUp: boolean
  /** True if the guest is off and is meant to be. A warning changes that only if a reboot of its node has left it off. */
  readonly isResting: boolean
  /** What keeps a guest off for now: its node, which is away or has yet to start it, or a task such as a migration. */
  readonly absence: 'node' | 'task' | undefined
  /** True if the guest runs without a watched application. */
  readonly lacksApplication: boolean
  /** False if a tag silences the guest's alerts. */
  readonly isWatched: boolean
  /** True if its applications are not probed for an everyday reason, such as a backup. */
  readonly isExcused: boolean
  /** The code of the reason why its applications are not probed. It is undefined before their first probe. */
  readonly unprobedReason: string | undefined
  readonly runsWatchdog: boolean
  /** The names of its applications that fail, but not for long enough to be down. */
  readonly failingApplications: readonly string[]
}

const EVERYDAY_EXCUSES: readonly unknown[] = ['locked', 'task', 'not-leader']

export const isTrouble = ({ tone }: { tone: Tone }) => tone === 'critical' || tone === 'warning'
const isUp = ({ tone }: GuestRow) => tone === 'ok' || tone === 'info'

export function assessGuests(daemon: Daemon, model: ClusterModel, problems: readonly ProblemRow[]): AssessedGuest[] {
  const guests = model.guests.filter(({ template }) => !template)
  const reports = new Map(listGuestReports(getCheckContext(model)).map((report) => [report.guest.vmid, report]))
  const problemsByGuest = indexByGuest(problems.filter(isTrouble))
  const dependencies = getDependencies(daemon.state())
  const ownGuests = guests.filter(({ id }) => isWatchdogGuest(dependencies, model.cluster, id))
  const assessments = new Map(listTroubledGuests(getCheckContext(model)).map((each) => [each.guest.vmid, each]))
  return buildGuestRows(daemon, model, guests).map((row) => {
    const report = reports.get(row.vmid)
    const tile = buildTile(row, report, problemsByGuest.get(row.id))
    const assessment = assessments.get(row.vmid)
    const isLeftOff = assessment?.isLeftOff === true && !hasMissedBoot(assessment, model)
    const isResting = tile.group === 'stopped' || (row.tone === 'unknown' && isLeftOff)
    return {
      tile,
      isUp: isUp(row),
      isResting,
      absence: isResting && assessment ? explainAbsence(assessment, model) : undefined,
      lacksApplication: report === undefined ? isUp(row) : isUnwatchedGuest(report),
      isWatched: !isSilenced(row),
      isExcused: isUp(row) && EVERYDAY_EXCUSES.includes(report?.excuse?.code),
      unprobedReason: findUnprobedReason(report),
      runsWatchdog: ownGuests.some(({ vmid }) => vmid === row.vmid),
      failingApplications: isUp(row) ? listFailingApplications(report) : [],
    }
  })
}

/** Reports whether a guest was shut down with its node, and that node has booted since. */
function hasMissedBoot({ guest, stop }: TroubledGuest, model: ClusterModel): boolean {
  return stop?.cause === 'node-stop' && stop.atS < (getNodeTimes(model, guest.node).bootedS ?? 0)
}

function explainAbsence(assessment: TroubledGuest, model: ClusterModel): AssessedGuest['absence'] {
  const { guest, condition, stop, stoppedMs, isLeftOff, excuses } = assessment
  if (stop?.cause === 'node-stop' && !hasMissedBoot(assessment, model)) return 'node'
  if (isLeftOff || isWaived(assessment)) return undefined
  // A node can be gone before its guests are seen to stop.
  const wasRunning = stoppedMs === undefined && getGuestRuns(model)?.[guest.id]?.seenS !== undefined
  if (condition === 'node-down' && wasRunning) return 'node'
  if (shouldRun(guest) !== true) return undefined
  return excuses.some(({ code }) => code === 'task') ? 'task' : 'node'
}

/** Returns the first problem that links to each guest, or has a button for it. */
function indexByGuest(problems: readonly ProblemRow[]): ReadonlyMap<string, ProblemRow> {
  const entries = problems.flatMap((problem) => {
    const { link, guestActions = [] } = problem
    const linked = link?.screen === 'guest' && link.id !== undefined ? [link.id] : []
    const ids = [...linked, ...guestActions.map(({ cluster, guest }) => `${cluster}/${guest}`)]
    return ids.map((id) => [id, problem] as const)
  })
  return new Map(entries.toReversed())
}

function findUnprobedReason(report: GuestReport | undefined): string | undefined {
  const { excuse, notWatched, applications = [] } = report ?? {}
  return (excuse ?? notWatched)?.code ?? (applications.some(({ isUnchecked }) => isUnchecked) ? 'unchecked' : undefined)
}

function listFailingApplications(report: GuestReport | undefined): string[] {
  if (report === undefined) return []
  return report.applications
    .filter((application) => application.state === 'failing' && !isOffByHabit(application))
    .map(({ name, host, id }) => `${name ?? host ?? `Port ${id}`} in ${report.guest.name}`)
}

function buildTile(row: GuestRow, report: GuestReport | undefined, problem: ProblemRow | undefined): GuestTile {
  const { id, vmid, name, node, state, lastBackup, backupProblem } = row
  const isProbed = isUp(row) && report?.notWatched === undefined
  const applications = (report?.applications ?? [])
    .filter(isWatched)
    .map((application) => toTileApplication(application, isProbed))
    .sort((a, b) => compareTones(a.tone, b.tone))
  const failure = [row, ...applications].find(isTrouble)
  const troubleTone = (failure ?? problem)?.tone
  return {
    ...{ id, vmid, name, node, state, lastBackup, backupProblem, applications },
    tone: troubleTone ?? row.tone,
    group: troubleTone !== undefined ? 'trouble' : isUp(row) ? 'running' : 'stopped',
    problem: failure === undefined ? problem?.title : undefined,
  }
}

const APPLICATION_TONES: Readonly<Record<string, Tone>> = {
  up: 'ok',
  failing: 'warning',
  down: 'critical',
}

function toTileApplication(application: ApplicationStatus, isProbed: boolean): GuestTile['applications'][number] {
  const probedState = isOffByHabit(application) ? 'off' : application.state
  const state = isProbed ? probedState : 'unknown'
  return { name: application.name ?? application.title, state, tone: APPLICATION_TONES[state] ?? 'unknown' }
}

/** Tiles with applications are taller, so they share their rows. */
function rankTile({ backupProblem, applications }: GuestTile): number {
  if (backupProblem !== undefined) return 0
  return applications.length > 0 ? 1 : 2
}

export function buildGuestSections(guests: readonly AssessedGuest[]): Pick<Overview, 'guests' | 'guestCounts'> {
  const tiles = guests.map(({ tile }) => tile).sort((a, b) => rankTile(a) - rankTile(b) || a.vmid - b.vmid)
  const { trouble = [], running = [], stopped = [] } = Object.groupBy(tiles, ({ group }) => group)
  return {
    guests: [
      ...trouble.sort((a, b) => compareTones(a.tone, b.tone)).slice(0, MAX_GUEST_TILES),
      ...(trouble.length + running.length > MAX_GUEST_TILES ? [] : running),
      ...(stopped.length > MAX_GUEST_TILES ? [] : stopped),
    ],
    guestCounts: {
      trouble: trouble.length,
      running: running.length,
      stopped: stopped.length,
      backupProblems: tiles.filter(({ backupProblem }) => backupProblem !== undefined).length,
    },
  }
}

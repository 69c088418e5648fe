import {
  compareTones,
  type GuestRow,
  type GuestTile,
  type Overview,
  type ProblemRow,
  type Tone,
} from '../../api/page.ts'
import { isOffByHabit } from '../../api/text/down-after.ts'
import { assessGuest } from '../../core/assessment/assess.ts'
import {
  type GuestReport,
  isUnwatchedGuest,
  isWatched,
  listGuestReports,
} from '../../core/checks/guests/application-results.ts'
import { isSilenced } from '../../core/cluster/guest-state.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { getDependencies, isWatchdogGuest } from '../../core/dependencies/queries.ts'
import type { ApplicationStatus } from '../../core/state/features/applications.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getCheckContext } from './cluster-models.ts'
import { buildGuestRows } from './guest-rows.ts'

/** A larger group of guests is only counted. Of those in trouble, this many still get a tile. */
export const MAX_GUEST_TILES = 60

export type AssessedGuest = {
  readonly tile: GuestTile
  readonly isUp: boolean
  /** True if the guest is off and is meant to be, even if it has a warning. */
  readonly isResting: boolean
  /** True if the guest runs without a watched application. */
  readonly lacksApplication: boolean
  /** False if a tag silences the guest's alerts. */
  readonly isWatched: boolean
  /** True if its applications are not probed for an everyday reason, such as a backup. */
  readonly isExcused: boolean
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
  const isLeftOff = ({ vmid }: GuestRow) =>
    guests.some((guest) => guest.vmid === vmid && assessGuest(guest, getCheckContext(model)).isLeftOff)
  return buildGuestRows(daemon, model, guests).map((row) => {
    const report = reports.get(row.vmid)
    const tile = buildTile(row, report, problemsByGuest.get(row.id))
    return {
      tile,
      isUp: isUp(row),
      isResting: tile.group === 'stopped' || (row.tone === 'unknown' && isLeftOff(row)),
      lacksApplication: report === undefined ? isUp(row) : isUnwatchedGuest(report),
      isWatched: !isSilenced(row),
      isExcused: isUp(row) && EVERYDAY_EXCUSES.includes(report?.excuse?.code),
      runsWatchdog: ownGuests.some(({ vmid }) => vmid === row.vmid),
      failingApplications: isUp(row) ? listFailingApplications(report) : [],
    }
  })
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

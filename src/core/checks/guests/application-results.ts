import { readChoice } from '../../assessment/assess.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import type { Hold } from '../../codes.ts'
import { formatCount, formatGuestName, stripFinalPeriod } from '../../format.ts'
import type { ApplicationReport, ApplicationStatus } from '../../state/features/applications.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import type { CheckMetric, CheckRow, ClusterContext } from '../frame/check.ts'

// This file turns the applications of all guests into rows, metrics and counts. It runs only on request.

export type GuestReport = ApplicationReport & { readonly guest: GuestModel }
export type ApplicationCounts = Readonly<Record<'watched' | 'down' | 'unknown' | 'unwatchedGuests', number>> & {
  readonly unanswered?: number
  readonly portOnly?: number
  readonly redirectOrLoginOnly?: number
}

export function buildGuestReports({ model, evidence: { applications } }: ClusterContext): readonly GuestReport[] {
  if (applications?.isInUse() !== true) return []
  return model.guests.filter(({ template }) => !template).map((guest) => ({ ...applications.describe(guest), guest }))
}

export const listGuestReports = memoizeByIdentity(buildGuestReports)

export const isWatched = ({ state }: ApplicationStatus) => state !== 'ignored' && state !== 'learning'

/** Lists what "Let them ring" covers: the undecided applications that are watched and not down. */
export function listConfirmableIds({ applications, notWatched }: ApplicationReport): string[] {
  if (notWatched !== undefined) return []
  return applications
    .filter((application) => readChoice(application) === 'undecided')
    .filter(({ state }) => state === 'up' || state === 'failing')
    .map(({ id }) => id)
}

/** Every screen counts these as the guests in which no application is watched. A stopped guest needs none. */
export function isUnwatchedGuest(report: GuestReport): report is GuestReport & { readonly notWatched: Hold } {
  return report.notWatched !== undefined && report.guest.running !== false
}

const listUnwatchedGuests = (context: ClusterContext) =>
  listGuestReports(context)
    .filter(isUnwatchedGuest)
    .map(({ guest, notWatched }) => ({ guest, reason: notWatched.code }))

const isPortOnly = ({ protocol }: ApplicationStatus) => protocol === 'tcp'

const SHALLOW_ANSWER_NAMES = { redirect: 'a redirect', login: 'a login prompt' } as const

/** Describes the last probe for a screen, and points out if its success says little about the application. */
export function describeLastProbe(application: ApplicationStatus): string | undefined {
  const { detail, watchesOnly } = application
  const part = isPortOnly(application) ? 'the port' : watchesOnly && SHALLOW_ANSWER_NAMES[watchesOnly]
  return part !== undefined && detail !== undefined ? `${stripFinalPeriod(detail)}; only ${part} is watched` : detail
}

/** A finding marks the row of a dead application as failing. Until then, the row must not read as healthy. */
export function listApplicationRows(context: ClusterContext): CheckRow[] {
  return listGuestReports(context).flatMap(({ guest, applications, notWatched }): CheckRow[] => {
    const name = formatGuestName(guest)
    if (notWatched !== undefined) {
      const values = [{ label: 'Not watched', text: notWatched.sentence }]
      return [{ subject: String(guest.vmid), name, state: 'not-applicable', values }]
    }
    return applications.filter(isWatched).map((application) => {
      const { id, title, state } = application
      const detail = describeLastProbe(application)
      return {
        subject: `${guest.vmid}/${id}`,
        name: `${title} in ${name}`,
        state: state === 'up' ? undefined : 'unknown',
        values: [{ label: 'State', text: detail === undefined ? state : `${state}: ${detail}` }],
      }
    })
  })
}

export const APPLICATION_METRICS: Readonly<Record<string, CheckMetric>> = {
  proxmox_watchdog_application_up: {
    help: '1 if a watched application responds, and 0 if it is failing or down. Absent while its state is unknown.',
    labels: ['guest', 'application'],
    samples: (context) =>
      listGuestReports(context).flatMap(({ guest, applications }) =>
        applications
          .filter((application) => isWatched(application) && application.state !== 'unknown')
          .map(({ id, state }) => ({ labels: { guest: guest.id, application: id }, value: Number(state === 'up') })),
      ),
  },
  proxmox_watchdog_guest_applications_unwatched: {
    help: 'Set to 1 for a running guest in which no application is watched, with the reason.',
    labels: ['guest', 'reason'],
    samples: (context) =>
      listUnwatchedGuests(context).map(({ guest, reason }) => ({ labels: { guest: guest.id, reason }, value: 1 })),
  },
}

/** Counts the applications of all clusters. Returns undefined if no cluster watches applications. */
export function countApplications(contexts: readonly ClusterContext[]): ApplicationCounts | undefined {
  const reports = contexts.flatMap((context) => listGuestReports(context))
  if (reports.length === 0) return undefined
  const watched = reports.flatMap(({ applications, notWatched }) => (notWatched ? [] : applications.filter(isWatched)))
  return {
    watched: watched.length,
    unanswered: reports.flatMap(listConfirmableIds).length || undefined,
    portOnly: watched.filter(isPortOnly).length,
    redirectOrLoginOnly:
      watched.filter(({ protocol, watchesOnly }) => protocol !== 'tcp' && watchesOnly).length || undefined,
    down: watched.filter(({ state }) => state === 'down').length,
    unknown: watched.filter(({ state }) => state === 'unknown').length,
    unwatchedGuests: contexts.flatMap(listUnwatchedGuests).length,
  }
}

export function summarizeApplications({
  watched,
  portOnly,
  redirectOrLoginOnly,
  down,
  unknown,
  unwatchedGuests,
}: ApplicationCounts): string {
  const limits = [
    portOnly && `only the port of ${portOnly}`,
    redirectOrLoginOnly && `only a redirect or login prompt of ${redirectOrLoginOnly}`,
  ].filter(Boolean)
  const remark = limits.length > 0 ? ` (${limits.join(', ')})` : ''
  const counts = [
    `${watched} watched${remark}`,
    down > 0 && `${down} down`,
    unknown > 0 && `${unknown} not checked now`,
  ]
  const guests = formatCount(unwatchedGuests, 'running guest is', 'running guests are')
  return `Applications: ${counts.filter(Boolean).join(', ')}${unwatchedGuests > 0 ? `; ${guests} not watched` : ''}.`
}

import { type Action, type AlertRow, type ProblemRow, SEVERITY_TONE, type Tone } from '../../api/page.ts'
import type { PowerRequest } from '../../api/power.ts'
import type { Problem } from '../../api/problems.ts'
import type { Status } from '../../api/status.ts'
import { DEFAULT_REASON } from '../../api/text/power.ts'
import { getShownSeverity } from '../../api/text/status.ts'
import { isApplicationAlert } from '../../core/alert-catalog/guest-conditions.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import { indexGuestsById } from '../../core/cluster/guest-state.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { stripFinalPeriod } from '../../core/format.ts'
import type { AdvisedOrder } from '../../core/guards/advice.ts'
import { stripTitlePrefix } from '../../core/problems/format.ts'
import { isIntendedStop } from '../../core/problems/grouping/causes.ts'
import type { State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { getGuestAction } from './guest-rows.ts'
import { compareByTone, toStableTimestamp } from './row-values.ts'

/**
 * Converts the problems in `status` into rows for the page, and adds a suggested remedy where one exists. It does not
 * detect any problems itself.
 */
export function buildProblemRows(
  status: Status,
  models: readonly ClusterModel[],
  alerts: readonly AlertRow[],
  state: State,
  now: Instant,
): ProblemRow[] {
  // That its node is offline would only repeat the title of a failed host.
  const offlineAlerts = new Set<unknown>(alerts.flatMap(({ id, name }) => (isAlert(name, 'PveNodeOffline') ? id : [])))
  return status.problems.map((problem) => {
    const { id, kind, planned, title, doing, due, acknowledgedBy, silenced } = problem
    const alert = alerts.find((row) => row.id === problem.alerts[0])
    const members = alerts.filter((row) => problem.alerts.includes(row.id))
    // A failing disk is the subject, even if the alert about its pool is the more urgent one.
    const subject = members.find(({ ignorable }) => ignorable === 'disk') ?? alert
    const runbook = subject === alert ? problem.runbook : subject?.name.toLowerCase()
    // Ignoring applies to one subject. If several have this alert, each is ignored on the problem's own screen.
    const isShared = members.some((row) => row !== subject && row.name === subject?.name)
    const withoutTitle = (text: string | undefined) => text && stripTitlePrefix(text, stripFinalPeriod(title))
    const { order } = problem.advice ?? {}
    const { detail = problem.detail, action = problem.action } = problem.onPage ?? {}
    return {
      ...{ id, kind, planned, title: stripFinalPeriod(title), doing, acknowledgedBy, silenced, runbook },
      // Omit the detail for a failed host, because the host's own screen shows its probe results.
      detail: kind === 'host' && !planned ? undefined : withoutTitle(detail),
      action: withoutTitle(action) || action,
      tone: chooseTone(problem),
      due: due && { what: due.what, at: toStableTimestamp(due.at, now) },
      since: toStableTimestamp(problem.since, now),
      consequences: problem.consequences
        .filter(({ alert }) => planned || kind !== 'host' || !offlineAlerts.has(alert))
        .map(({ sentence, severity }) => ({ sentence, tone: SEVERITY_TONE[severity] }))
        .sort(compareByTone),
      link: buildProblemLink(problem),
      alerts: problem.alerts,
      name: runbook ?? alert?.name,
      alert: alert && { id: alert.id, silenceId: alert.silenceId },
      subjectAlert: subject && !isShared ? { id: subject.id, ignorable: subject.ignorable } : undefined,
      remedy: order === undefined ? findRemedy(problem, status, models, state) : toAction(order),
      guestActions: listGuestActions(problem, models, state),
      ...collectApplicationActions(problem, alerts),
    }
  })
}

/** That the owner has stopped some guests is only a notice, unless something else has failed because of it. */
function chooseTone(problem: Problem): Tone {
  const { silenced, status, alerts, downGuests = [] } = problem
  if (silenced) return 'unknown'
  const tone = SEVERITY_TONE[getShownSeverity(problem)]
  const isHarmless = isIntendedStop(problem) && status === 'handled' && alerts.length <= downGuests.length
  return tone === 'warning' && isHarmless ? 'info' : tone
}

export function buildProblemLink(
  problem: Pick<Problem, 'kind' | 'host' | 'cluster' | 'guest' | 'runbook'>,
): ProblemRow['link'] {
  const { kind, host, cluster, guest, runbook } = problem
  if (kind === 'power') return { screen: 'ups' }
  if (kind === 'storage') return { screen: 'storage' }
  if (runbook?.match(/^pbs|backup/)) return { screen: 'backups' }
  if (guest !== undefined && cluster !== undefined) return { screen: 'guest', id: `${cluster}/${guest}` }
  return host !== undefined && (kind !== 'alert' || runbook !== undefined) ? { screen: 'hosts', id: host } : undefined
}

/** Any further guests have their buttons in the list of guests. */
const MAX_GUEST_ACTIONS = 30

function listGuestActions(problem: Problem, models: readonly ClusterModel[], state: State): ProblemRow['guestActions'] {
  const actions = problem.downGuests?.flatMap((key) => {
    const model = models.find(({ cluster }) => key.startsWith(`${cluster}/`))
    const guest = model && indexGuestsById(model.guests).get(key.slice(model.cluster.length + 1))
    return model && guest && guest.id !== problem.guest ? (getGuestAction(guest, model, state) ?? []) : []
  })
  return actions?.slice(0, MAX_GUEST_ACTIONS)
}

/** Any further alerts have their buttons under the problem's details. */
const MAX_ALERT_REMEDIES = 5

/** Collects the actions on the applications of a problem. Several of its alerts may offer the same one. */
function collectApplicationActions(
  problem: Problem,
  allAlerts: readonly AlertRow[],
): Pick<ProblemRow, 'restarts' | 'hasSeveralGuests' | 'alertRemedies' | 'hasRemedyForAll' | 'downAfterOffers'> {
  const alerts = allAlerts.filter(({ id, name }) => isApplicationAlert(name) && problem.alerts.includes(id))
  if (alerts.length === 0) return {}
  const guests = new Set(alerts.flatMap(({ matchers }) => matchers.filter((each) => each.startsWith('guest='))))
  return {
    restarts: listDistinct(alerts.flatMap(({ restart }) => restart ?? [])),
    hasSeveralGuests: guests.size > 1,
    alertRemedies: listDistinct(alerts.flatMap(({ remedy }) => remedy ?? [])),
    hasRemedyForAll: alerts.every(({ remedy }) => remedy !== undefined),
    downAfterOffers: listDistinct(alerts.flatMap(({ downAfterOffers }) => downAfterOffers ?? [])),
  }
}

function listDistinct<Offer extends { readonly name: string }>(offers: readonly Offer[]): Offer[] {
  return [...new Map(offers.map((offer) => [offer.name, offer])).values()].slice(0, MAX_ALERT_REMEDIES)
}

function toAction({ kind, target }: AdvisedOrder): Action {
  if (kind === 'clear-lockout') return { order: 'clear-lockout', host: target }
  if (kind === 'resume') return { order: 'resume', target }
  return { order: 'switch', target, reason: DEFAULT_REASON, goal: kind === 'turn-on' ? 'on' : 'cycle' }
}

function findRemedy(
  problem: Problem,
  status: Status,
  models: readonly ClusterModel[],
  state: State,
): Action | undefined {
  const { cluster = '', host } = problem
  const request = findProblemRequest(problem, status.requests)
  if (request !== undefined) return getReleaseAction(request)
  const model = models.find((candidate) => candidate.cluster === cluster)
  const guest = model?.guests.find(({ id }) => id === problem.guest)
  if (model && guest) return getGuestAction(guest, model, state)
  const isLockedOut = problem.kind === 'host' && status.hosts.some(({ name, lockout }) => name === host && lockout)
  return isLockedOut && host !== undefined ? { order: 'clear-lockout', host } : undefined
}

/**
 * Returns the power request that caused a problem list entry: a pause, maintenance or a power-off. If a host has
 * several requests, maintenance takes precedence, as it does in the problem list.
 */
export function findProblemRequest(
  { id }: Pick<Problem, 'id'>,
  requests: readonly PowerRequest[],
): PowerRequest | undefined {
  const hostRequests = requests.filter(({ target }) => id === `host/${target}`)
  return (
    hostRequests.find(({ purpose }) => purpose === 'maintenance') ??
    hostRequests.find(({ goal }) => goal === 'off') ??
    requests.findLast(
      ({ target, purpose, goal }) => id === `pause/${target}` && purpose === 'operator' && goal === 'hands-off',
    )
  )
}

export function getReleaseAction({ purpose, goal, target }: PowerRequest): Action | undefined {
  if (purpose === 'maintenance') return { order: 'maintenance-end', host: target }
  if (purpose !== 'operator') return undefined
  if (goal === 'hands-off') return { order: 'resume', target }
  if (goal !== 'off') return undefined
  return { order: 'switch', target: target.replace(/^outlet:/, ''), goal: 'on', reason: 'released' }
}

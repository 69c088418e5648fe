import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import { capitalize, formatCount, formatList } from '../../format.ts'
import { formatNameList, formatRoundedDuration, listGuestTitles } from '../format.ts'
import { findLeadingDiskAlert } from '../grouping/causes.ts'
import { countFailuresSince } from '../grouping/downtime.ts'
import { isOutage, type OutageCause } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import type { PastProblem } from './list.ts'
import type { Repair, RepairKind } from './repairs.ts'

/** Each kind of repair has a noun for its subject, and a verb for its action. */
const REPAIR_WORDS: Readonly<Record<Exclude<RepairKind, 'order'>, { readonly noun: string; readonly action: string }>> =
  {
    host: { noun: 'host', action: 'power-cycled' },
    guest: { noun: 'guest', action: 'started' },
    reset: { noun: 'hung VM', action: 'reset' },
    application: { noun: 'application', action: 'restarted' },
    service: { noun: 'service', action: 'started' },
    network: { noun: 'network connection', action: 'reconnected' },
    power: { noun: 'power failure', action: 'shut down safely' },
  }

function countByKind(repairs: readonly Repair[]) {
  return Object.entries(REPAIR_WORDS).flatMap(([kind, { noun, action }]) => {
    const { length } = repairs.filter((repair) => repair.kind === kind)
    return length === 0 ? [] : { kind, action, amount: formatCount(length, noun) }
  })
}

const hasOrder = ({ repairs }: PastProblem) => repairs.some(({ kind }) => kind === 'order')

/** Counts what the watchdog has repaired by itself, and then the problems that were cured with its buttons. */
export function summarizeRepairs(repairs: readonly Repair[], problems: readonly PastProblem[], days: number): string {
  const counts = countByKind(repairs)
  const things = counts.flatMap(({ kind, amount }) => (kind === 'power' ? [] : amount))
  const clauses = [
    ...(things.length === 0 ? [] : [`brought back ${formatList(things)}`]),
    ...counts.flatMap(({ kind, amount }) => (kind === 'power' ? `handled ${amount}` : [])),
  ]
  const own = clauses.join(', and ')
  const { length } = problems.filter(hasOrder)
  if (length === 0) return `In ${days} days, the watchdog ${own || 'made no repairs'}.`
  const ordered = `fixed ${formatCount(length, 'problem')} at your request`
  return own ? `In ${days} days, the watchdog ${own}. It also ${ordered}.` : `In ${days} days, the watchdog ${ordered}.`
}

/** Names the watchdog's main part in a problem, such as `started 2 guests`. */
export function describeOwnPart(problem: PastProblem): string | undefined {
  const [first] = countByKind(problem.repairs)
  if (first === undefined && hasOrder(problem)) return 'fixed at your request'
  return first?.kind === 'guest' ? `${first.action} ${first.amount}` : first?.action
}

/** Returns a line such as `pve1 crashed, 5 guests back after 2 min`. */
export function describePastProblem(problem: PastProblem): string {
  const { record, lead, startMs } = problem
  if (isApplicationAlert(lead.name) && !isOutage(problem.cause) && problem.cause.kind !== 'power')
    return describeDeadApplications(problem)
  const length = countFailuresSince(record?.downtime, startMs)
  const isRepeated = length > 1 && problem.cause.kind !== 'power' && (problem.cause.hosts?.length ?? 1) === 1
  const down = record?.ending?.guests?.down
  const outcome = isRepeated ? `${length} times in a row` : describeOutcome(problem)
  return [describeFailure(problem), down ? `${formatCount(down, 'guest')} did not come back` : outcome]
    .filter(Boolean)
    .join(', ')
}

function describeDeadApplications(problem: PastProblem): string {
  const alerts = problem.alerts.filter(({ name }) => isApplicationAlert(name))
  // A guest that has been deleted since has no title.
  const { guestTitles = [] } = problem.record?.ending ?? {}
  const toTitle = ({ guestTitle, labels }: ProblemAlert) => guestTitle ?? `guest ${labels.vmid ?? labels.guest}`
  const guests = guestTitles.length > 0 ? guestTitles : [...new Set(alerts.map(toTitle))]
  const names = problem.record?.applicationNames ?? [
    ...new Set(alerts.flatMap((alert) => findApplicationNames(alert, formatAlertText(problem.cause.detail ?? '')))),
  ]
  const subject = guests.length > 1 ? 'Applications' : capitalize(formatNameList(names) || 'an application')
  const verb = guests.length > 1 || names.length > 1 ? 'were' : 'was'
  return `${subject} in ${formatNameList(guests)} ${verb} down for ${formatRoundedDuration(getDownForMs(problem))}`
}

/** An alert that has no problem has kept the names of its applications only in its text. */
function findApplicationNames({ name, summary }: ProblemAlert, detail = ''): string[] {
  const isRestart = name === 'PveApplicationRestart'
  const pattern =
    /^(?:The application on )?(.+?)(?: \(port .+\))? in \S+ \(\d+\)(?: in cluster \S+)? (?:is down|has stopped)/
  const [, only] = pattern.exec(isRestart ? detail : summary) ?? []
  if (only !== undefined || !isRestart) return only === undefined ? [] : [only]
  return [...detail.matchAll(/(?:fail|;) for (.+?): /g)].flatMap(([, ports = '']) => ports.split(/,? and |, /))
}

function getDownForMs({ record, startMs, endMs }: PastProblem): number {
  return (record?.ending?.overMs ?? endMs) - startMs
}

function describeFailure({ cause, lead, alerts }: PastProblem): string {
  if (lead.name === undefined) return lead.summary || `Alert ${lead.id}`
  if (cause.kind === 'power') return 'The power failed'
  if (isOutage(cause)) return describeOutage(cause, alerts)
  const guests = listGuestTitles(alerts)
  // The title of a group names only those that were left at its end.
  if (cause.kind !== 'group') return toPastTense(findLeadingDiskAlert(cause, alerts)?.summary ?? cause.title)
  return toPastTense(lead.summary) + (guests.length > 1 ? ` (and ${guests.length - 1} more)` : '')
}

function describeOutage({ origin, hosts = [], title }: OutageCause, alerts: PastProblem['alerts']): string {
  if (origin === 'network') return 'The watchdog lost its network'
  if (hosts.length === 0) return toPastTense(title)
  const names = formatNameList(hosts)
  if (origin === 'blackout') return `${names} lost power`
  const rebooted = new Set(alerts.flatMap(({ name, labels }) => (name === 'PveNodeRebooted' ? labels.node : [])))
  if (rebooted.size >= hosts.length) return `${names} crashed`
  const wasSilent = alerts.some(({ name }) => name === 'ProxmoxHostDown' || name === 'ProxmoxHostWedged')
  return `${names} ${wasSilent ? 'stopped responding' : 'went offline'}`
}

function describeOutcome(problem: PastProblem): string | undefined {
  const { cause, record, lead, repairs, startMs } = problem
  if (record?.ending === undefined && lead.status === 'notice') return undefined
  const { guests, isClean = true, isQuiet, plainTitle } = record?.ending ?? {}
  const after = (ms: number) => `after ${formatRoundedDuration(ms - startMs)}`
  if (plainTitle !== undefined || (!isClean && !isQuiet)) return 'not everything recovered'
  if (guests?.backMs !== undefined) return `${formatCount(guests.back, 'guest')} back ${after(guests.backMs)}`
  // An alert also ends if its guest is deleted, or is no longer watched.
  const state = isOutage(cause) || (repairs.length > 0 && cause.kind !== 'power') ? 'back' : 'over'
  return `${state} ${after(startMs + getDownForMs(problem))}`
}

const PAST_FORMS: Readonly<Record<string, string>> = {
  'is being': 'was',
  is: 'was',
  are: 'were',
  has: 'had',
  have: 'had',
  does: 'did',
  cannot: 'could not',
  will: 'would',
  shows: 'showed',
  needs: 'needed',
  'should be': 'should have been',
}
const PRESENT_FORM_PATTERN = new RegExp(`(?<= )(?:${Object.keys(PAST_FORMS).join('|')})(?= )`, 'g')

/** The summary of an alert is in the present tense, and would read as if the failure still lasted. */
function toPastTense(summary: string): string {
  return summary
    .replace(/ ha(?:s|ve)(?= (?:\w+ed|lost|brought)\b(?! [a-z]+s\b))/, '')
    .replace(PRESENT_FORM_PATTERN, (form) => PAST_FORMS[form] ?? form)
}

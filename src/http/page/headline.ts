import type { AlertingSummary } from '../../api/alerts.ts'
import type { AlertRow, DeviceRow, OverviewSections, StatusMessage, TimedSentence, Tone } from '../../api/page.ts'
import type { Host, Status } from '../../api/status.ts'
import { operationTitle, outletName } from '../../api/words/power.ts'
import { deliveryProblems, healthySentence, isolationNotice, monitoringProblems } from '../../api/words/status.ts'
import { asClause, count } from '../../core/phrase.ts'
import type { At } from '../../core/time.ts'
import { abbreviateNames } from '../views/cluster.ts'
import { compareByTone, nextStepOf } from './rows.ts'

export type Headline = OverviewSections['headline']

/** The maximum number of problems listed under the headline. The tables further down show the rest. */
const MAX_LISTED_PROBLEMS = 8

/** Returns all candidates for the headline, with the most important first. The list is never empty. */
export function siteHeadlines(
  status: Status,
  devices: readonly DeviceRow[],
  power: OverviewSections['powerFailure'],
  now: At,
): Headline[] {
  const { health, hosts, troubles = [] } = status
  const toned = (tone: Tone, sentences: readonly string[]) => sentences.map((sentence) => ({ tone, sentence }))
  const site = troubles.map(({ severity, sentence }): Headline => ({ tone: severity, sentence }))
  // If a host is down or wedged, the first problem in the list is about that host.
  const lost = mostUrgentHost(status)
  if (site[0] !== undefined && lost !== undefined) {
    site[0] = { ...site[0], host: lost.name, doing: describeRecoveryAction(lost, status, now) }
  }
  const missing = hosts.filter(({ verdict, failures }) => verdict === 'up' && failures > 0)
  const locked = hosts.filter(({ verdict, lockout }) => verdict === 'up' && lockout !== undefined)
  const stuck = status.operations.filter(({ barrier }) => barrier === 'stuck')
  const switching = lost === undefined ? status.operations : []
  const all: Headline[] = [
    // An unhealthy or isolated watchdog is reported first, because it makes all other information unreliable.
    ...toned('critical', health.live ? [] : [`The watchdog is unhealthy. ${health.reasons.join(' ')}`]),
    ...toned('critical', isolationNotice(status)),
    ...toned(
      'critical',
      stuck.map(({ legs }) => `Turning on ${abbreviateNames(legs.map(outletName))} failed, and is being retried.`),
    ),
    ...site,
    ...toned(
      'warning',
      switching.map((operation) => `${asClause(operationTitle(operation))}.`),
    ),
    ...hostHeadlines(missing, 'not responding', status, now),
    ...hostHeadlines(locked, 'locked out', status, now),
    ...toned('warning', monitoringProblems(status)),
    ...devices
      .filter(({ tone }) => tone === 'warning')
      .map(({ id, tone, sentence }) => ({ tone, sentence: `Power device ${id} is ${asClause(sentence)}.` })),
  ]
  // Until the first probe round has finished, the state of every host is unknown. That is expected, so it is not shown
  // as a problem.
  if (all.some(({ tone }) => health.ready || tone === 'critical')) return all
  if (power !== null) return toned(power.tone, [power.sentence])
  return toned(health.ready && hosts.length > 0 ? 'ok' : 'unknown', [healthySentence(hosts, health.ready)])
}

/** Returns the most urgent host that is down or wedged, preferring one with a power operation in progress. */
function mostUrgentHost({ hosts, operations }: Status): Host | undefined {
  const down = hosts.filter(({ verdict }) => verdict === 'down')
  const lost = down.length > 0 ? down : hosts.filter(({ verdict }) => verdict === 'wedged')
  const switched = new Set(operations.map(({ target }) => target))
  return lost.find(({ name }) => switched.has(name)) ?? lost[0]
}

function hostHeadlines(hosts: readonly Host[], what: string, status: Status, now: At): Headline[] {
  const [first] = hosts
  if (first === undefined) return []
  const sentence = `${abbreviateNames(hosts.map(({ name }) => name))} ${hosts.length === 1 ? 'is' : 'are'} ${what}.`
  const doing = hosts.length === 1 ? describeRecoveryAction(first, status, now) : undefined
  return [{ tone: 'warning', sentence, host: first.name, doing }]
}

/**
 * The guards (safety checks) that keep blocking a power cycle until an operator acts. They are shown in preference to
 * guards that clear on their own.
 */
const PERSISTENT_GUARDS = [
  'unmapped',
  'maintenance',
  'paused',
  'ups-on-battery',
  'dry-run',
  'runs-here',
  'protected-outlet',
]

function describeRecoveryAction(host: Host, { operations, requests }: Status, now: At): TimedSentence | undefined {
  const next = nextStepOf(host, now)
  const operation = operations.find(({ target }) => target === host.name)
  if (operation?.kind === 'cycle') {
    const isOff = operation.barrier === 'holding'
    const sentence = `${host.name} is being power-cycled${isOff ? ': it is off, and will be turned on again' : ''}.`
    return { sentence, due: next?.due }
  }
  if (requests.some(({ purpose, target }) => purpose === 'ups' && target === host.name)) {
    return {
      sentence:
        'The power failure plan controls this host, and will restart everything it shut down once mains power is stable.',
    }
  }
  const hold = host.holds.find(({ code }) => PERSISTENT_GUARDS.includes(code)) ?? host.holds[0]
  if (operation !== undefined || host.verdict === 'up' || hold === undefined) return next
  return { sentence: `No power cycle for now. ${hold.sentence}` }
}

/**
 * Chooses the headline and the list of other problems. Alerts have their own list, so one becomes the headline only if
 * it is worse than every problem that the watchdog observes itself.
 */
export function headlineOf(
  site: readonly Headline[],
  alerts: readonly AlertRow[],
  firing: number,
): Pick<OverviewSections, 'headline' | 'troubles'> {
  const loud = alerts.filter(({ severity, muted }) => severity !== 'info' && muted === undefined).map(alertHeadline)
  const unlisted: Headline[] =
    firing > alerts.length ? [{ tone: 'warning', sentence: `${count(firing, 'alert is', 'alerts are')} firing.` }] : []
  const headline = [...site, ...loud, ...unlisted].reduce((worst, each) =>
    compareByTone(each, worst) < 0 ? each : worst,
  )
  const others = site.filter((each) => each !== headline && each.tone !== 'ok').sort(compareByTone)
  const troubles = others.slice(0, MAX_LISTED_PROBLEMS).map(({ tone, sentence }) => ({ tone, sentence }))
  const hidden = others[MAX_LISTED_PROBLEMS]
  if (hidden !== undefined)
    troubles.push({ tone: hidden.tone, sentence: `And ${others.length - MAX_LISTED_PROBLEMS} more.` })
  return { headline, troubles }
}

/**
 * These alerts resolve some time after the host has recovered. Used as a headline, they could claim that a running host
 * is down.
 */
const LAGGING_ALERTS = ['ProxmoxHostDown', 'ProxmoxHostWedged', 'ProxmoxPowerCycle']

function alertHeadline({ name, severity, summary, acknowledgedBy }: AlertRow): Headline {
  const doing = acknowledgedBy === undefined ? undefined : { sentence: `Acknowledged by ${acknowledgedBy}.` }
  if (LAGGING_ALERTS.includes(name))
    return { tone: 'warning', sentence: `The alert “${asClause(summary)}” has not resolved yet.`, doing }
  return { tone: severity === 'warning' ? 'warning' : 'critical', sentence: `${asClause(summary)}.`, doing }
}

/** Lists the problems with delivering notifications. They are critical if all configured channels are failing. */
export function deliveryWarnings(brief: AlertingSummary): StatusMessage[] {
  const tone = brief.channels > 0 && brief.failing.length >= brief.channels ? 'critical' : 'warning'
  // Only known first words are capitalized, so that a server name keeps its spelling.
  const capital = (words: string) =>
    words.replace(/^(?:nobody|channel|the) /, (word) => word.charAt(0).toUpperCase() + word.slice(1))
  return deliveryProblems(brief).map((words) => ({ tone, sentence: `${capital(words)}.` }))
}

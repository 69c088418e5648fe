import { formatShortList, limitLines } from '../format.ts'
import { describeRisk, type Risk } from '../risk-catalog/risk.ts'
import type { Input, State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../time.ts'
import { type Assessment, dependsOnOutlet, groupUnprotectedHosts } from './unprotected-hosts.ts'

const NAME = 'ProxmoxHostUnprotected'
/** An obstacle must be gone for this long, because HA and quorum take a few minutes to settle after a node has booted. */
const RESOLVE_AFTER_MS = 5 * MINUTE_MS
const MAX_SENTENCES = 5

/** Since when each obstacle of a host has been seen, or each alert's cause has been gone, without a break. */
export type Sightings = ReadonlyMap<string, Instant>

type Assessed = readonly [host: string, assessment: Assessment]
type Observation = Extract<Input, { kind: 'observed' }>

/**
 * Decides which alerts about unprotected hosts to raise and to clear. `assessments` has only the hosts that could be
 * assessed just now. An alert covers the hosts that had one cause when it fired. Its stored record names them, so that no
 * later process or leader reports them again.
 */
export function decideUnprotectedAlerts(
  state: State,
  assessments: ReadonlyMap<string, Assessment>,
  before: Sightings,
  now: Instant,
): { readonly inputs: readonly Observation[]; readonly sightings: Sightings } {
  const sightings = new Map<string, Instant>()
  const hasLasted = (what: string, ms: number) => {
    const since = before.get(what) ?? now
    sightings.set(what, since)
    return elapsedMs(since, now) >= ms
  }
  const open = listOpenAlerts(state)
  if (state.policy.mode !== 'act') {
    const sentence = 'The watchdog is now in dry-run mode, so it does not power-cycle any host.'
    return { inputs: open.map(({ subject }) => buildResolution(subject, sentence)), sightings }
  }

  const withOutlet = new Set(state.policy.hosts.filter((host) => dependsOnOutlet(state, host)).map(({ name }) => name))
  const resolutions = open.flatMap(({ subject, cause, hosts }) => {
    const remaining = hosts.filter((host) => withOutlet.has(host))
    const isGone = remaining.every((host) => {
      const assessment = assessments.get(host)
      return assessment?.isComplete === true && assessment.obstacles.every((obstacle) => obstacle.cause !== cause)
    })
    if (!isGone || !hasLasted(`gone ${subject}`, RESOLVE_AFTER_MS)) return []
    const assessed = [...assessments].filter(([host]) => remaining.includes(host))
    return [buildResolution(subject, describeResolution(hosts, assessed))]
  })

  const told = new Set(open.flatMap(({ cause, hosts }) => hosts.map((host) => `${cause} ${host}`)))
  const untold = [...assessments].flatMap((assessed) => {
    const [host, { obstacles }] = assessed
    const [first] = obstacles
    if (first === undefined || first.isKnownToOwner || told.has(`${first.cause} ${host}`)) return []
    return [{ assessed, cause: first.cause, isDue: hasLasted(`${first.cause} ${host}`, state.policy.heldAlertAfterMs) }]
  })
  const alerts = [...Map.groupBy(untold, ({ cause }) => cause)]
    .filter(([, group]) => group.some(({ isDue }) => isDue))
    .map(([cause, group]) =>
      buildAlert(
        cause,
        group.map(({ assessed }) => assessed),
      ),
    )
  return { inputs: [...resolutions, ...alerts], sightings }
}

function listOpenAlerts({ alerts }: State) {
  return Object.values(alerts).flatMap(({ name, subject, raised }) =>
    name === NAME && raised?.holds === true
      ? [{ subject, cause: raised.labels?.reason, hosts: raised.facts?.hosts ?? [] }]
      : [],
  )
}

/** Adds to each risk the labels of the alerts that report it, or that will once it has lasted. */
export function withAlertLabels(state: State, risks: readonly Risk[]): Risk[] {
  return risks.map((risk) => {
    const { cause = '' } = risk
    const told = listOpenAlerts(state).flatMap((alert) => (alert.cause === cause ? [new Set(alert.hosts)] : []))
    const affected = risks.flatMap((other) => (other.cause === cause ? other.subjects : []))
    const untold = new Set(affected.filter((host) => !told.some((hosts) => hosts.has(host))))
    const groups = [...told, untold].filter((hosts) => risk.subjects.some((host) => hosts.has(host)))
    return { ...risk, alerts: groups.map((hosts) => ({ alertname: NAME, ...buildLabels(cause, [...hosts]) })) }
  })
}

const buildLabels = (cause: string, hosts: readonly string[]) => ({ reason: cause, hosts: formatShortList(hosts) })

function describeObstacles(assessed: readonly Assessed[]): string {
  const sentences = groupUnprotectedHosts(assessed).map(describeRisk)
  return limitLines(sentences, MAX_SENTENCES).join(' ')
}

function buildAlert(cause: string, assessed: readonly Assessed[]): Observation {
  const hosts = assessed.map(([host]) => host)
  return {
    ...{ kind: 'observed', name: NAME, subject: `${cause}/${hosts[0]}`, holds: true },
    labels: buildLabels(cause, hosts),
    facts: { hosts },
    sentence: describeObstacles(assessed),
  }
}

function buildResolution(subject: string, sentence: string): Observation {
  return { kind: 'observed', name: NAME, subject, holds: false, sentence }
}

function describeResolution(hosts: readonly string[], assessed: readonly Assessed[]): string {
  if (assessed.length === 0) return `The watchdog no longer relies on an outlet to recover ${formatShortList(hosts)}.`
  const subject = `The recovery of ${formatShortList(assessed.map(([host]) => host))}`
  const others = describeObstacles(assessed)
  return others === '' ? `${subject} is no longer blocked.` : `${subject} now has another obstacle. ${others}`
}

import { isRecord } from '../json.ts'

type OldCause = {
  readonly kind: string
  readonly id: string
  readonly sinceMs: number
  readonly planned?: boolean
  readonly outageMs?: number
  readonly detail?: string
  readonly advice?: object
}
type OldEnding = {
  readonly atMs: number
  readonly overMs?: number
  readonly downForMs?: number
  readonly guests?: { readonly backMs?: number }
}
type OldChannel = { readonly news: readonly string[] }
export type OldProblem = {
  readonly cause: OldCause
  readonly members: readonly { readonly id: number }[]
  readonly channels: Readonly<Record<string, OldChannel>>
  readonly applicationNames?: readonly string[]
  readonly goneMs?: number
  readonly downtime?: { readonly failuresMs: readonly number[] }
  readonly ending?: OldEnding
  readonly rung?: unknown
}

/** Looks up one of the watchdog's own alerts by its ID. */
export type FindAlert = (id: number) => { readonly name: string; readonly summary: string } | undefined

/** Converts the record of an open or a past problem. */
export function upgradeProblem(old: OldProblem, findAlert: FindAlert): object {
  // The advice of a cause repeated its action.
  const { advice: _, ...cause } = old.cause
  const problem = { ...old, cause: upgradeCause(cause) }
  return upgradeRings(addApplicationNames(upgradeEnding(problem), findAlert))
}

/** Up to 0.6.0, a cause had only the kinds of the API, and flags told the others apart. */
function upgradeCause(cause: OldCause): OldCause {
  if (cause.kind === 'host' && cause.planned) return { ...cause, kind: 'work' }
  if (cause.kind !== 'alert') return cause
  if ('isGroup' in cause) {
    const { isGroup: _, ...rest } = cause
    return { ...rest, kind: 'group' }
  }
  return 'origin' in cause ? { ...cause, kind: cause.id === 'network' ? 'network' : 'reboot' } : cause
}

/** Up to 0.7.0, the length of an outage was stored only for a guest or its applications. */
function upgradeEnding(problem: OldProblem): OldProblem {
  const { cause, goneMs } = problem
  if (!isRecord(problem.ending) || problem.ending.overMs !== undefined) return problem
  const { downForMs, ...ending } = problem.ending
  const beginMs = (cause.kind === 'group' ? cause.outageMs : undefined) ?? cause.sinceMs
  const overMs = downForMs ? beginMs + downForMs : Math.max(goneMs ?? ending.atMs, ending.guests?.backMs ?? 0)
  return { ...problem, ending: { ...ending, overMs } }
}

/** Version 0.6.0 stored the rings of a channel among its news. They must not ring again after an upgrade. */
function upgradeRings(old: OldProblem): object {
  const { rung, ...problem } = old
  if (rung === undefined) return old
  const { cause, downtime, members } = problem
  const failureMs = (cause.kind === 'power' ? undefined : downtime?.failuresMs.at(-1)) ?? cause.sinceMs
  const guestRings = [
    { kind: 'failure', failureMs },
    { kind: 'interruption' },
    ...members.map(({ id }) => ({ kind: 'harm', incident: id })),
  ]
  const listRings = ({ news }: OldChannel) => [
    ...(news.includes('ring-guests') ? guestRings : []),
    ...(news.includes('ring-repeated') ? [{ kind: 'repeats' }] : []),
  ]
  const named = members.map(({ id }) => `#${id}`)
  const channels = Object.entries(problem.channels).map(([name, sent]) => [
    name,
    { ...sent, named, rings: listRings(sent) },
  ])
  return { ...problem, calls: [], channels: Object.fromEntries(channels) }
}

/** Up to 0.9.0, the names of the applications were only in the texts. */
function addApplicationNames(problem: OldProblem, findAlert: FindAlert): OldProblem {
  if (problem.applicationNames !== undefined) return problem
  const names = problem.members.flatMap(({ id }) => {
    const { name, summary = '' } = findAlert(id) ?? {}
    if (name === 'PveApplicationRestart') return readRestartedNames(problem.cause.detail ?? '')
    return name === 'PveApplicationDown' || name === 'PveApplicationMissing' ? readNames(summary) : []
  })
  return names.length === 0 ? problem : { ...problem, applicationNames: [...new Set(names)] }
}

/** Version 0.8.0 named the applications with their probes, and 0.9.0 in its first sentence. */
function readRestartedNames(detail: string): string[] {
  const named = readNames(detail.split(' The probes of ')[0] ?? '')
  if (named.length > 0) return named
  return [...detail.matchAll(/(?:fail|;) for (.+?): /g)].flatMap(([, list = '']) => splitTitles(list))
}

function readNames(sentence: string): string[] {
  const [, several] = /^In \S+ \(\d+\), (.+?) do not answer\./.exec(sentence) ?? []
  const [, one] =
    /^(?:The application on )?(.+?) in \S+ \(\d+\)(?: in cluster \S+)? (?:is down|has stopped)/.exec(sentence) ?? []
  return splitTitles(several ?? one ?? '').filter((name) => name !== '')
}

const splitTitles = (list: string) =>
  list.split(/(?<=[\d)])(?:,| and) /).map((title) => title.replace(/ \(port .+\)$/, ''))

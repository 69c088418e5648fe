import { count, list } from '../phrase.ts'
import type { SharedVerdict, SharedVerdicts } from '../state/features/pair.ts'
import { roundOf } from '../state/initial.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { type At, elapsedMs } from '../time.ts'
import type { Member } from './records.ts'

const MAX_LISTED_NAMES = 8
const MAX_LISTED_UNREACHABLE_DEVICES = 100

function abbreviatedList(names: readonly string[]): string {
  return list(
    names.length > MAX_LISTED_NAMES
      ? [...names.slice(0, MAX_LISTED_NAMES), `${names.length - MAX_LISTED_NAMES} more`]
      : names,
  )
}

/** Returns the problems that would make this instance a poor leader, such as "cannot write its state". */
export function instanceProblemsOf(state: State): string[] {
  const { storeOk, isolatedSince, brokenChannels } = roundOf(state)
  const unreachable = state.policy.devices
    .map(({ name }) => name)
    .filter((name) => state.devicesNow[name]?.reachable === false)
  return [
    ...(storeOk ? [] : ['cannot write its state']),
    ...(isolatedSince === undefined ? [] : ['cannot reach any reference target']),
    ...brokenChannels.map((probe) => `cannot use the ${probe} probe`),
    ...unreachable.slice(0, MAX_LISTED_UNREACHABLE_DEVICES).map((name) => `cannot reach ${name}`),
  ]
}

/** Returns another eligible instance whose problems are a strict subset of this instance's, if there is one. */
export function findHealthierMember(own: Member, others: readonly Member[]): Member | undefined {
  return others.find(
    ({ observer, problems }) =>
      !observer && problems.length < own.problems.length && problems.every((each) => own.problems.includes(each)),
  )
}

/**
 * Returns the host states that this instance shares with the others. A host is reported as `down` only while this
 * instance's own network works.
 */
export function sharedVerdictsOf(
  state: State,
  now: At,
  measure: (host: string) => Omit<SharedVerdict, 'verdict'>,
): SharedVerdicts {
  const { at, referencesAnswer } = roundOf(state)
  if (elapsedMs(at, now) > 2 * state.policy.intervalMs) return {}
  const hosts: Record<string, SharedVerdict> = {}
  for (const seen of Object.values(state.hostsNow)) {
    const verdict = sharedVerdict(seen)
    if (verdict === 'unknown' || (verdict === 'down' && referencesAnswer !== true)) continue
    hosts[seen.host] = { verdict, ...measure(seen.host) }
  }
  return hosts
}

/**
 * A single reply from the kernel proves that the host is alive, even though it takes several rounds to classify the
 * host as `wedged`.
 */
function sharedVerdict({ verdict, wedgedRounds }: LiveHostState): LiveHostState['verdict'] {
  return wedgedRounds > 0 && verdict !== 'up' ? 'wedged' : verdict
}

/**
 * Returns the configuration sections in which two instances differ. Observer instances are exempt, because they need no
 * power devices or notification channels.
 */
export function differingConfigSections(own: Member, other: Member): string[] {
  if (own.observer || other.observer) return []
  const parts = new Set([...Object.keys(own.settings), ...Object.keys(other.settings)])
  return [...parts].filter((part) => own.settings[part] !== other.settings[part]).sort()
}

/** Describes conflicts of name, version or configuration between the instances. Returns undefined if there are none. */
export function describeInstanceMismatch(own: Member, others: readonly Member[]): string | undefined {
  const sentences = others.flatMap((other, index) => {
    const parts = differingConfigSections(own, other)
    const isTwin = [own, ...others.slice(0, index)].some(({ name }) => name === other.name)
    return [
      ...(isTwin ? [`Two instances are named ${other.name}. Set a unique \`pair.name\` on each.`] : []),
      ...(other.version === own.version
        ? []
        : [`${other.name} runs version ${other.version}, but ${own.name} runs ${own.version}.`]),
      ...(parts.length === 0
        ? []
        : [`The configurations of ${own.name} and ${other.name} differ in ${abbreviatedList(parts)}.`]),
    ]
  })
  return sentences.length === 0 ? undefined : sentences.join(' ')
}

/**
 * Describes missing or impaired instances, or returns undefined if all are healthy. `gone` names those that have
 * disappeared.
 */
export function describeDegradedInstances(
  own: Member,
  others: readonly Member[],
  gone: readonly string[],
  witnesses: number,
): string | undefined {
  const sentences = gone.map((name) => `${name} is not responding.`)
  for (const { name, problems } of others) {
    // A problem that the leader also has is omitted, because the leader raises a separate alert for it.
    const theirs = problems.filter((problem) => !own.problems.includes(problem))
    if (theirs.length > 0) sentences.push(`${name} ${abbreviatedList(theirs)}.`)
  }
  if (others.length < witnesses) {
    sentences.push(
      `\`pair.witnesses\` is ${witnesses}, but ${count(others.length, 'other instance is running', 'other instances are running')}.`,
    )
  }
  return sentences.length === 0 ? undefined : sentences.join(' ')
}

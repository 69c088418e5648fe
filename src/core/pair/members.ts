import { formatCount, formatShortList } from '../format.ts'
import type { SharedVerdict, SharedVerdicts } from '../state/features/pair.ts'
import { getRoundState } from '../state/initial.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'
import { ETCD_FORMAT_VERSION, type HeadRecord, type Member } from './records.ts'

const MAX_LISTED_NAMES = 8
const MAX_LISTED_UNREACHABLE_DEVICES = 100

/** Returns the problems that would make this instance a poor leader. */
export function listInstanceProblems(state: State): string[] {
  const { storeOk, isolatedSince, brokenProbes } = getRoundState(state)
  const unreachable = state.policy.devices
    .map(({ name }) => name)
    .filter((name) => state.liveDevices[name]?.reachable === false)
  return [
    ...(storeOk ? [] : ['cannot write its state']),
    ...(isolatedSince === undefined ? [] : ['cannot reach any reference target']),
    ...brokenProbes.map((probe) => `cannot use the ${probe} probe`),
    ...unreachable.slice(0, MAX_LISTED_UNREACHABLE_DEVICES).map((name) => `cannot reach ${name}`),
  ]
}

/**
 * Returns a healthier instance that could become the leader, if there is one. An instance is healthier if its problems
 * are a strict subset of this instance's problems.
 */
export function findHealthierMember(self: Member, others: readonly Member[]): Member | undefined {
  return others.find(
    ({ observer, problems }) =>
      !observer &&
      problems.length < self.problems.length &&
      problems.every((problem) => self.problems.includes(problem)),
  )
}

/** Returns the instances that cannot read the format which this version writes. */
export function listOlderMembers(others: readonly Member[]): Member[] {
  return others.filter(({ format }) => format < ETCD_FORMAT_VERSION)
}

/**
 * Reports whether an instance that needs the format in etcd could lead as well as this one. While that instance leads,
 * every instance can follow and take over. Once this one has converted the rows, the older ones can do neither.
 */
export function shouldOlderMemberLead(self: Member, others: readonly Member[], head: HeadRecord | undefined): boolean {
  return listOlderMembers(others).some(
    (older) =>
      !older.observer && older.format >= (head?.format ?? 0) && findHealthierMember(older, [self]) === undefined,
  )
}

/**
 * Returns the host states that this instance shares with the other instances. A host is reported as `down` only while
 * this instance's own network is known to work.
 */
export function buildSharedVerdicts(
  state: State,
  now: Instant,
  measure: (host: string) => Omit<SharedVerdict, 'verdict'>,
): SharedVerdicts {
  const { at, referencesAnswer, failedReferenceCarrier } = getRoundState(state)
  if (elapsedMs(at, now) > 2 * state.policy.intervalMs) return {}
  const hosts: Record<string, SharedVerdict> = {}
  for (const liveState of Object.values(state.liveHosts)) {
    const verdict = toSharedVerdict(liveState)
    const hasWorkingNetwork = referencesAnswer === true || failedReferenceCarrier === liveState.host
    if (verdict === 'unknown' || (verdict === 'down' && !hasWorkingNetwork)) continue
    hosts[liveState.host] = { verdict, ...measure(liveState.host) }
  }
  return hosts
}

/**
 * Returns the host state to share with the other instances.
 *
 * A host is `wedged` if only its kernel replies to probes. Locally, this state takes several probe rounds to
 * confirm. It is shared after the first round, because a single reply proves that the host is alive.
 */
function toSharedVerdict({ verdict, wedgedRounds }: LiveHostState): LiveHostState['verdict'] {
  return wedgedRounds > 0 && verdict !== 'up' ? 'wedged' : verdict
}

/**
 * Returns the configuration sections in which two instances differ. Observer instances are exempt, because they need no
 * power devices or notification channels. So are other versions, whose digests of the same file may differ.
 */
export function differingConfigSections(self: Member, other: Member): string[] {
  if (self.observer || other.observer || self.version !== other.version) return []
  const sections = new Set([...Object.keys(self.settings), ...Object.keys(other.settings)])
  return [...sections].filter((section) => self.settings[section] !== other.settings[section]).sort()
}

/**
 * Describes duplicate instance names and any differences in version or configuration between the instances. Returns
 * undefined if there are none.
 */
export function describeInstanceMismatch(self: Member, others: readonly Member[]): string | undefined {
  const messages = others.flatMap((other, index) => {
    const sections = differingConfigSections(self, other)
    const isDuplicateName = [self, ...others.slice(0, index)].some(({ name }) => name === other.name)
    return [
      ...(isDuplicateName ? [`Two instances are named ${other.name}. Set a unique \`pair.name\` on each.`] : []),
      ...(other.version === self.version
        ? []
        : [`${other.name} runs version ${other.version}, but ${self.name} runs ${self.version}.`]),
      ...(sections.length === 0
        ? []
        : [
            `The configurations of ${self.name} and ${other.name} differ in ${formatShortList(sections, MAX_LISTED_NAMES)}.`,
          ]),
    ]
  })
  return messages.length === 0 ? undefined : messages.join(' ')
}

/**
 * Describes missing or degraded instances, or returns undefined if all are healthy. `missingNames` lists the instances
 * that have disappeared.
 */
export function describeDegradedInstances(
  self: Member,
  others: readonly Member[],
  missingNames: readonly string[],
  witnesses: number,
): string | undefined {
  const messages = missingNames.map((name) => `${name} is not responding.`)
  for (const { name, problems } of others) {
    // Omit problems that the leader has too, because the leader already raises separate alerts for them.
    const uniqueProblems = problems.filter((problem) => !self.problems.includes(problem))
    if (uniqueProblems.length > 0) messages.push(`${name} ${formatShortList(uniqueProblems, MAX_LISTED_NAMES)}.`)
  }
  if (others.length < witnesses) {
    messages.push(
      `\`pair.witnesses\` is ${witnesses}, but ${formatCount(others.length, 'other instance is running', 'other instances are running')}.`,
    )
  }
  return messages.length === 0 ? undefined : messages.join(' ')
}

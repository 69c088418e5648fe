import { list } from '../phrase.ts'
import { memberFactKey, reportedConcurrently } from './since.ts'
import type { ClusterStatus, TimedReading } from './types.ts'

/** A point on which the nodes currently disagree about the state of the cluster. */
export type ViewDifference = {
  readonly about: 'membership' | 'quorum' | 'configuration'
  /** If the nodes disagree about membership, the node that only some of them list as a member. */
  readonly node?: string
  readonly sentence: string
}

/** One node's view of the cluster, reduced to the fields that are compared. */
export type ComparableView = {
  readonly node: string
  readonly status: ClusterStatus
  readonly quorate: boolean
  readonly read: Pick<TimedReading<ClusterStatus>, 'at' | 'since'>
}

/**
 * Describes how the nodes' views of the cluster differ. Also returns the first difference that suggests that the
 * trusted view may be wrong.
 */
export function differencesOf(comparables: readonly ComparableView[]): {
  differences: readonly ViewDifference[]
  doubt?: string
} {
  const names = [...new Set(comparables.flatMap(({ status }) => status.members.map(({ name }) => name)))].sort()
  const members = names.flatMap((name) => membershipDifferences(comparables, name))
  const differences = [...members, ...quorumDifferences(comparables), ...configurationDifferences(comparables)]
  return {
    differences: differences.map(({ isDoubt: _, ...difference }) => difference),
    doubt: members.find(({ isDoubt }) => isDoubt)?.sentence,
  }
}

type RatedDifference = ViewDifference & { readonly isDoubt: boolean }

function membershipDifferences(comparables: readonly ComparableView[], name: string): RatedDifference[] {
  const [seers, deniers] = partitionConflictingViews(comparables, memberFactKey(name), (comparable) =>
    listsAsOnline(comparable, name),
  )
  if (seers.length === 0 || deniers.length === 0) return []
  // A node without quorum always lists itself as a member, and often lists no other node. Neither fact is a reason to
  // distrust the nodes that have quorum.
  const others = seers.filter((comparable) => comparable.quorate || comparable.node !== name)
  return [
    {
      about: 'membership',
      node: name,
      sentence: `${nodeNamesOf(seers)} ${conjugateSee(seers)} ${name} as a member, but ${nodeNamesOf(deniers)} ${conjugateDoNot(deniers)}.`,
      isDoubt: others.length > 0 && deniers.some(({ quorate }) => quorate),
    },
  ]
}

function quorumDifferences(comparables: readonly ComparableView[]): RatedDifference[] {
  const [has, hasNot] = partitionConflictingViews(comparables, 'quorum', ({ quorate }) => quorate)
  if (has.length === 0 || hasNot.length === 0) return []
  const sentence = `${nodeNamesOf(has)} ${has.length > 1 ? 'have' : 'has'} quorum, but ${nodeNamesOf(hasNot)} ${conjugateDoNot(hasNot)}.`
  return [{ about: 'quorum', sentence, isDoubt: false }]
}

function configurationDifferences(comparables: readonly ComparableView[]): RatedDifference[] {
  const byVersion = new Map<number, ComparableView[]>()
  const differs = (comparable: ComparableView) => (other: ComparableView) =>
    comparable.status.configVersion !== other.status.configVersion &&
    reportedConcurrently(comparable.read, other.read, 'configuration')
  for (const comparable of comparables.filter((each) => comparables.some(differs(each)))) {
    const { configVersion } = comparable.status
    if (configVersion !== undefined) byVersion.set(configVersion, [...(byVersion.get(configVersion) ?? []), comparable])
  }
  if (byVersion.size < 2) return []
  const words = [...byVersion]
    .sort(([a], [b]) => b - a)
    .map(([version, those]) => `version ${version} on ${nodeNamesOf(those)}`)
  return [{ about: 'configuration', sentence: `corosync.conf differs: ${list(words)}.`, isDoubt: false }]
}

/**
 * Splits the nodes into those that report a given fact as true and those that report it as false. Nodes that were last
 * polled before the fact changed are ignored.
 */
function partitionConflictingViews(
  comparables: readonly ComparableView[],
  point: string,
  says: (comparable: ComparableView) => boolean,
): [ComparableView[], ComparableView[]] {
  const isContradicted = (comparable: ComparableView) =>
    comparables.some(
      (other) => says(other) !== says(comparable) && reportedConcurrently(comparable.read, other.read, point),
    )
  const those = comparables.filter(isContradicted)
  return [those.filter(says), those.filter((comparable) => !says(comparable))]
}

function listsAsOnline({ status }: ComparableView, node: string): boolean {
  return status.members.some(({ name, online }) => name === node && online)
}

function nodeNamesOf(comparables: readonly ComparableView[]): string {
  return list(comparables.map(({ node }) => node).sort())
}

const conjugateSee = (comparables: readonly ComparableView[]) => (comparables.length > 1 ? 'see' : 'sees')
const conjugateDoNot = (comparables: readonly ComparableView[]) => (comparables.length > 1 ? 'do not' : 'does not')

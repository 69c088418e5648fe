import { list } from '../phrase.ts'
import { memberPoint, saidAtOnce } from './since.ts'
import type { ClusterStatus, Read } from './types.ts'

/** A disagreement between recently read views. */
export type Difference = {
  readonly about: 'membership' | 'quorum' | 'configuration'
  /** For `membership`, the node that only some views list as a member. */
  readonly node?: string
  readonly sentence: string
}

/** A view, reduced to the fields that are compared. */
export type Sight = {
  readonly node: string
  readonly status: ClusterStatus
  readonly quorate: boolean
  readonly read: Pick<Read<ClusterStatus>, 'at' | 'since'>
}

/** Describes the differences between the views, and returns the first one that casts doubt on the trusted view. */
export function differencesOf(sights: readonly Sight[]): { differences: readonly Difference[]; doubt?: string } {
  const names = [...new Set(sights.flatMap(({ status }) => status.members.map(({ name }) => name)))].sort()
  const members = names.flatMap((name) => membership(sights, name))
  const differences = [...members, ...quorum(sights), ...configuration(sights)]
  return {
    differences: differences.map(({ isDoubt: _, ...difference }) => difference),
    doubt: members.find(({ isDoubt }) => isDoubt)?.sentence,
  }
}

type Weighed = Difference & { readonly isDoubt: boolean }

function membership(sights: readonly Sight[], name: string): Weighed[] {
  const [seers, deniers] = apart(sights, memberPoint(name), (sight) => sees(sight, name))
  if (seers.length === 0 || deniers.length === 0) return []
  // A node without quorum always sees itself and often no other node, so neither fact casts doubt.
  const others = seers.filter((sight) => sight.quorate || sight.node !== name)
  return [
    {
      about: 'membership',
      node: name,
      sentence: `${who(seers)} ${see(seers)} ${name} as a member, ${who(deniers)} ${doNot(deniers)}.`,
      isDoubt: others.length > 0 && deniers.some(({ quorate }) => quorate),
    },
  ]
}

function quorum(sights: readonly Sight[]): Weighed[] {
  const [has, hasNot] = apart(sights, 'quorum', ({ quorate }) => quorate)
  if (has.length === 0 || hasNot.length === 0) return []
  const sentence = `${who(has)} ${has.length > 1 ? 'have' : 'has'} quorum, ${who(hasNot)} ${doNot(hasNot)}.`
  return [{ about: 'quorum', sentence, isDoubt: false }]
}

function configuration(sights: readonly Sight[]): Weighed[] {
  const byVersion = new Map<number, Sight[]>()
  const differs = (sight: Sight) => (other: Sight) =>
    sight.status.configVersion !== other.status.configVersion && saidAtOnce(sight.read, other.read, 'configuration')
  for (const sight of sights.filter((each) => sights.some(differs(each)))) {
    const { configVersion } = sight.status
    if (configVersion !== undefined) byVersion.set(configVersion, [...(byVersion.get(configVersion) ?? []), sight])
  }
  if (byVersion.size < 2) return []
  const words = [...byVersion]
    .sort(([a], [b]) => b - a)
    .map(([version, those]) => `version ${version} on ${who(those)}`)
  return [{ about: 'configuration', sentence: `corosync.conf differs: ${list(words)}.`, isDoubt: false }]
}

/** Splits the views by their answer on one point, ignoring those that were last read before the answer changed. */
function apart(sights: readonly Sight[], point: string, says: (sight: Sight) => boolean): [Sight[], Sight[]] {
  const isContradicted = (sight: Sight) =>
    sights.some((other) => says(other) !== says(sight) && saidAtOnce(sight.read, other.read, point))
  const those = sights.filter(isContradicted)
  return [those.filter(says), those.filter((sight) => !says(sight))]
}

function sees({ status }: Sight, node: string): boolean {
  return status.members.some(({ name, online }) => name === node && online)
}

function who(sights: readonly Sight[]): string {
  return list(sights.map(({ node }) => node).sort())
}

const see = (sights: readonly Sight[]) => (sights.length > 1 ? 'see' : 'sees')
const doNot = (sights: readonly Sight[]) => (sights.length > 1 ? 'do not' : 'does not')

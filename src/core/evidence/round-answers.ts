import type { Policy } from '../policy.ts'
import { policyIndex } from '../policy-index.ts'
import type { Evidence } from './types.ts'

export type AnswersByHost = { get(host: string): readonly Evidence[] | undefined }

/** The evidence of a round by whom it is about. */
export type RoundAnswers = AnswersByHost & {
  /** In the order of the policy; undefined for a host without evidence. */
  readonly ofHosts: readonly (readonly Evidence[] | undefined)[]
  /** Of references, and of hosts that were removed during the round. */
  readonly ofOthers: ReadonlyMap<string, readonly Evidence[]>
  /** Of probes that could not work. */
  readonly broken: readonly Evidence[]
}

/**
 * Takes evidence in any order. Each probe kind answers in the order of the hosts, so a host is mostly found without a
 * look-up: those get slower as a table of names outgrows the processor's cache.
 */
export function sortAnswers(policy: Policy, evidence: readonly Evidence[]): RoundAnswers {
  const index = policyIndex(policy)
  const { hostNames } = index
  const ofHosts = hostNames.map((): Evidence[] | undefined => undefined)
  const ofOthers = new Map<string, Evidence[]>()
  const broken: Evidence[] = []
  let last = 0
  for (const each of evidence) {
    if (each.says === 'probe-broken') broken.push(each)
    const near = hostNames[last + 1] === each.host ? last + 1 : last
    const at = hostNames[near] === each.host ? near : index.positionOf(each.host)
    if (at === undefined) {
      ofOthers.set(each.host, appended(ofOthers.get(each.host), each))
      continue
    }
    ofHosts[at] = appended(ofHosts[at], each)
    last = at
  }
  const get = (host: string) => {
    const at = index.positionOf(host)
    return at === undefined ? ofOthers.get(host) : ofHosts[at]
  }
  return { ofHosts, ofOthers, broken, get }
}

/** `push` would reserve room for sixteen more, for each host. */
function appended(known: readonly Evidence[] | undefined, one: Evidence): Evidence[] {
  if (known === undefined) return [one]
  return known.length === 1 ? [known[0] as Evidence, one] : known.toSpliced(known.length, 0, one)
}

import type { ClusterModel } from '../cluster/model-types.ts'
import { formatCount, formatGuestName, formatShortList } from '../format.ts'
import { hasPassedLoadTest } from '../queries/proofs.ts'
import { getClusterFeeds, getEffectiveMode } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { hasMeters } from '../updates/proof/load.ts'

// This file says what a person should know before they cut a host's power.

const MAX_NAMED_GUESTS = 30

export type OutletTestAdvice = {
  /** The arguments of the command, such as `outlets verify pve1 --by-load`. */
  readonly command: string
  readonly sentence: string
  /** Whether the test would cut the power while guests may be running. */
  readonly isHardCut: boolean
}

/** Returns the gentlest test of a host's outlet that is available now and would show something new. */
export function recommendOutletTest(state: State, host: HostPolicy): OutletTestAdvice {
  const command = `outlets verify ${host.name}`
  const hasLogin = state.policy.updates?.hosts.includes(host.name) === true
  const canTestByLoad = hasMeters(state, host) && !hasPassedLoadTest(state, host)
  if (hasLogin && canTestByLoad)
    return { command: `${command} --by-load`, sentence: 'The load test cuts no power.', isHardCut: false }
  if (hasLogin && getEffectiveMode(state) === 'act') {
    const sentence = 'The recovery test moves the guests away before it cuts the power.'
    return { command: `${command} --drain`, sentence, isHardCut: false }
  }
  const isNode = getClusterFeeds(state).peers[host.cluster]?.nodes.includes(host.name) === true
  const alternative = hasLogin
    ? ' In act mode, --drain does that for you.'
    : isNode && canTestByLoad
      ? ' After `setup ssh --ssh-for updates`, --by-load tests the outlet without a cut.'
      : ''
  const sentence = `The test cuts the power, so move or stop what runs on the host first.${alternative}`
  return { command, sentence, isHardCut: true }
}

/** Names the guests that would lose power with a host. Returns undefined if the host is known not to be a node. */
export function describeGuestsLosingPower(
  state: State,
  clusters: readonly ClusterModel[],
  { name, cluster, node: configuredNode }: HostPolicy,
): string | undefined {
  if (configuredNode === 'none') return undefined
  const node = getClusterFeeds(state).peers[cluster]?.nodeNames?.[name] ?? name
  const model = clusters.find((each) => each.cluster === cluster)
  if (model?.nodes.some((each) => each.name === node) !== true)
    return `The watchdog does not know whether guests run on ${name}. Any that do will lose power.`
  const guests = model.guests.filter((guest) => guest.node === node && !guest.template)
  // Old data cannot show that a guest is stopped.
  const affected = guests.filter(({ running }) => running !== false || !model.trusted)
  if (affected.length === 0)
    return model.trusted ? `No guest is running on ${name}.` : `It is not known which guests run on ${name}.`
  const names = formatShortList(affected.map(formatGuestName), MAX_NAMED_GUESTS)
  return model.trusted && affected.every(({ running }) => running === true)
    ? `${formatCount(affected.length, 'running guest')} will lose power without a shutdown: ${names}.`
    : `${formatCount(affected.length, 'guest')} may still be running on ${name}, and would lose power: ${names}.`
}

/** Returns the lines that a question before a cut adds to its description of the host. */
export function listCutWarnings(
  state: State,
  clusters: readonly ClusterModel[],
  host: HostPolicy,
  isTest: boolean,
): string[] {
  const guests = describeGuestsLosingPower(state, clusters, host)
  const advice = isTest ? recommendOutletTest(state, host) : undefined
  return [
    ...(guests === undefined ? [] : [guests]),
    ...(advice === undefined
      ? []
      : [
          advice.isHardCut ? advice.sentence : `A gentler test is available: \`${advice.command}\`. ${advice.sentence}`,
        ]),
  ]
}

import { findReferenceCarrier, provesOwnNetwork } from '../dependencies/network-proof.ts'
import { findHostSubnet, getDependencies, listServices } from '../dependencies/queries.ts'
import { findSubnet, ROUTED } from '../dependencies/subnets.ts'
import type { Service } from '../state/features/dependencies.ts'
import type { EvidenceByHost } from '../state/features/evidence.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'

/** The prefix of a reference target's name in probe results. */
export const REFERENCE_PREFIX = 'reference:'

const hasReplied = (byHost: EvidenceByHost, name: string) =>
  byHost.get(name)?.some(({ says }) => says === 'life') === true

/**
 * Explains a round in which no reference target replied. Returns the host that took them all down with it, provided that
 * something else proves that the watchdog's network works.
 */
export function findFailedReferenceCarrier(state: State, byHost: EvidenceByHost, now: Instant): string | undefined {
  const host = findReferenceCarrier(state)
  if (host === undefined) return undefined
  const cyclesWedged = host.onWedged === 'cycle' && host.channels.some(({ proves }) => proves === 'userland')
  const isAlive = byHost
    .get(host.name)
    ?.some(({ says, proves }) => says === 'life' && (!cyclesWedged || proves === 'userland'))
  if (isAlive !== false) return undefined
  const { intervalMs, deviceCheckMs } = state.policy
  const liveHost = state.liveHosts[host.name]
  const lastReplyAt = cyclesWedged ? liveHost?.lastUserlandLifeAt : liveHost?.lastLifeAt
  // The watchdog's network may have failed up to one round after the host's last reply, so only later evidence counts.
  const isCurrent = (at: Instant | undefined) =>
    at !== undefined &&
    elapsedMs(at, now) <= 2 * Math.max(intervalMs, deviceCheckMs) &&
    (lastReplyAt === undefined || elapsedMs(lastReplyAt, at) > intervalMs)
  const report = getClusterFeeds(state).peers[host.cluster]?.words?.[host.name]
  const isProven = provesOwnNetwork(state, host, {
    peers: report?.quorate === true && report.seenBy.length === 0 && isCurrent(report.at),
    host: (other) => other !== host && hasReplied(byHost, other.name),
    device: ({ name }) => {
      const device = state.liveDevices[name]
      return (
        device?.reachable === true &&
        device.failures === 0 &&
        Object.values(device.readings).some(({ at }) => isCurrent(at))
      )
    },
  })
  return isProven ? host.name : undefined
}

/**
 * Reports whether this round leaves open that the gateway has stopped routing: it runs on one of the hosts or has failed
 * its probe, and neither it nor anything behind it has replied.
 */
export function isRoutingInDoubt(state: State, byHost: EvidenceByHost): boolean {
  const map = getDependencies(state)
  const [gateway] = listServices(map, 'gateway')
  if (gateway === undefined) return false
  const references = listServices(map, 'reference').filter(({ name }) => byHost.has(REFERENCE_PREFIX + name))
  const isGateway = ({ addresses }: Service) => addresses.includes(gateway.name)
  if (gateway.providers.length === 0 && !references.some(isGateway)) return false
  const referenceReplies = references.some(
    (reference) =>
      hasReplied(byHost, REFERENCE_PREFIX + reference.name) &&
      (isGateway(reference) || findSubnet(map, reference.addresses) === ROUTED),
  )
  return (
    !referenceReplies &&
    !state.policy.hosts.some((host) => hasReplied(byHost, host.name) && findHostSubnet(map, host) === ROUTED)
  )
}

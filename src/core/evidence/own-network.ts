import { toRecordKey } from '../alert-catalog/names.ts'
import { hasUserlandProbe } from '../cluster/expected-services.ts'
import { findReferenceCarrier, provesOwnNetwork } from '../dependencies/network-proof.ts'
import { findHostSubnet, getDependencies, listServices } from '../dependencies/queries.ts'
import { findSubnet, isLinkLocal, ROUTED } from '../dependencies/subnets.ts'
import type { Service } from '../state/features/dependencies.ts'
import type { EvidenceByHost } from '../state/features/evidence.ts'
import { getClusterFeeds, getHostRecord, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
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
  // A wedged host takes its guests down too, whether or not it may be power-cycled for that.
  const isAlive = byHost
    .get(host.name)
    ?.some(({ says, proves }) => says === 'life' && (!hasUserlandProbe(state, host) || proves === 'userland'))
  if (isAlive !== false) return undefined
  const peers = isLostToPeers(state, host, now)
  if (!peers && hasNeighbourFallenSilentWith(state, host)) return undefined
  const isProven = provesOwnNetwork(state, host, {
    peers,
    host: (other) => other !== host && hasReplied(byHost, other.name),
    device: ({ name }) => {
      const device = state.liveDevices[name]
      return (
        device?.reachable === true &&
        device.failures === 0 &&
        Object.values(device.readings).some(({ at }) => isHeardSinceFailure(state, host, at, now))
      )
    },
  })
  return isProven ? host.name : undefined
}

/**
 * Reports whether a UPS server on a machine of its own, in the host's subnet, became unreachable together with the host.
 * A hang does not explain that, but a failed switch between them and the watchdog does.
 */
function hasNeighbourFallenSilentWith(state: State, host: HostPolicy): boolean {
  const map = getDependencies(state)
  const subnet = findHostSubnet(map, host)
  const { lastLifeAt, failures = 0 } = state.liveHosts[host.name] ?? {}
  if (failures === 0 || subnet === undefined || subnet === ROUTED) return false
  const own = listServices(map, 'watchdog').flatMap(({ addresses }) => addresses)
  return listServices(map, 'upsd').some(({ name, addresses, providers, unknownHosts }) => {
    const { silentSince, reading } = state.liveUps[name] ?? {}
    if (silentSince === undefined || reading?.hearing !== 'unreachable') return false
    if (providers.length + unknownHosts.length > 0) return false
    if (findSubnet(map, addresses) !== subnet || addresses.some((address) => own.includes(address))) return false
    if (lastLifeAt === undefined) return !wasUpsSilentFirst(state, host, name)
    return Math.abs(elapsedMs(lastLifeAt, silentSince)) <= 2 * state.policy.intervalMs
  })
}

/** Reports whether an earlier process missed the UPS for longer than it would have needed to miss the host too. */
function wasUpsSilentFirst(state: State, { name }: HostPolicy, ups: string): boolean {
  const alert = state.alerts[toRecordKey('UpsNotHeard', ups)]
  if (alert?.state !== 'firing') return false
  const { outage } = getHostRecord(state, name)
  const isOpen = outage !== undefined && outage.recoveredAt === undefined
  const foundAt = isOpen ? (outage.relapsedAt ?? outage.startedAt) : getRoundState(state).startedAt
  const { failureThreshold, intervalMs } = state.policy
  return elapsedMs(alert.since, foundAt) > (failureThreshold + 2) * intervalMs
}

/**
 * Reports whether the failure of the host that carries the reference targets says nothing about `host`: the watchdog
 * reaches it without the gateway, and still hears nodes with quorum that have lost it too.
 */
export function isLostBesideCarrier(state: State, host: HostPolicy, now: Instant): boolean {
  if (getRoundState(state).failedReferenceCarrier === undefined) return false
  const subnet = findHostSubnet(getDependencies(state), host)
  return subnet !== undefined && subnet !== ROUTED && isLostToPeers(state, host, now)
}

function isLostToPeers(state: State, host: HostPolicy, now: Instant): boolean {
  const report = getClusterFeeds(state).peers[host.cluster]?.words?.[host.name]
  return report?.quorate === true && report.seenBy.length === 0 && isHeardSinceFailure(state, host, report.at, now)
}

/** The watchdog's network may have failed up to one round after the host's last reply, so only later evidence counts. */
function isHeardSinceFailure(state: State, host: HostPolicy, at: Instant | undefined, now: Instant): boolean {
  const { intervalMs, deviceCheckMs } = state.policy
  const liveHost = state.liveHosts[host.name]
  const lastReplyAt = cyclesWedged(state, host) ? liveHost?.lastUserlandLifeAt : liveHost?.lastLifeAt
  return (
    at !== undefined &&
    elapsedMs(at, now) <= 2 * Math.max(intervalMs, deviceCheckMs) &&
    (lastReplyAt === undefined || elapsedMs(lastReplyAt, at) > intervalMs)
  )
}

function cyclesWedged(state: State, host: HostPolicy): boolean {
  return host.onWedged === 'cycle' && hasUserlandProbe(state, host)
}

/** Checks that failed while the gateway was down say nothing about a host behind it, so they have to be repeated. */
export function isRouteToHostInDoubt(state: State, host: HostPolicy, now: Instant): boolean {
  const { routingInDoubtAt } = getRoundState(state)
  const { failureThreshold, intervalMs } = state.policy
  const isInDoubt = routingInDoubtAt !== undefined && elapsedMs(routingInDoubtAt, now) < failureThreshold * intervalMs
  return isInDoubt && findHostSubnet(getDependencies(state), host) === ROUTED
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
  // The route usually has a router's link-local address, while a reference target has its global one.
  const isGateway = ({ addresses, macs = [] }: Service) =>
    addresses.includes(gateway.name) || (isLinkLocal(gateway.name) && macs.some((mac) => gateway.macs?.includes(mac)))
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

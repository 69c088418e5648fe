import { findDeadApiService, findStatusError } from '../../cluster/daemons.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { LiveHostState } from '../../state/types.ts'
import { elapsedMs, MINUTE_MS } from '../../time.ts'
import type { Site } from '../types.ts'
import { findClusterModel, hostToNodeName } from './site.ts'

// The probes call a node without pveproxy wedged. Its guests may run, but nothing can show that they work.

/** This covers the node's first two attempts to start pveproxy. The third comes only ten minutes later. */
const RETRY_MS = 3 * MINUTE_MS

export function isPortClosed(site: Site, host: HostPolicy, liveHost: LiveHostState): boolean {
  const wedged = findWedgedNode(site, host, liveHost)
  return wedged !== undefined && findDeadApiService(wedged.node, wedged.model) === 'pveproxy'
}

/** Reports whether a wedged node may still repair itself by starting pveproxy. */
export function isServiceRetryExpected(site: Site, host: HostPolicy, liveHost: LiveHostState): boolean {
  const { state, now } = site
  const wedged = findWedgedNode(site, host, liveHost)
  if (wedged === undefined || !host.retriesServices || !isOnlyWebInterfaceProbed(host)) return false
  // There may be no error, because the API can be back some seconds before the probes see that.
  const error = findStatusError(wedged.node, wedged.model)
  if (error !== undefined && error.deadService !== 'pveproxy') return false
  const outage = state.hosts[host.name]?.outage
  const detectionMs = (state.policy.failureThreshold - 1) * state.policy.intervalMs
  return detectionMs + elapsedMs(outage?.relapsedAt ?? outage?.startedAt ?? liveHost.verdictSince, now) < RETRY_MS
}

function findWedgedNode(
  site: Site,
  { name, cluster }: HostPolicy,
  { verdict, contradictedSince, guestReply }: LiveHostState,
) {
  if (verdict !== 'wedged' || contradictedSince !== undefined || guestReply !== undefined) return undefined
  const model = findClusterModel(site, cluster)
  const node = model?.nodes.find((each) => each.name === hostToNodeName(site, cluster, name))
  return model && node && { model, node }
}

/** A wedged host fails the probes of all its services. If SSH is among them, for example, more than pveproxy is broken. */
function isOnlyWebInterfaceProbed({ channels }: HostPolicy): boolean {
  const [first, ...others] = channels.filter(({ proves }) => proves === 'userland')
  return first?.name.startsWith('https') === true && others.length === 0
}

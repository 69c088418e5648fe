import { getDependencies, isAt, listServices } from '../dependencies/queries.ts'
import type { Provider } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { LiveDeviceState, State } from '../state/types.ts'
import { elapsedMs, type Instant, isReached, MINUTE_MS } from '../time.ts'

// The devices of a hub fall silent with the hub's node, and return when HA has started the hub on another one.

/** How long HA may take to fence a node, and the hub to boot. */
const MAX_MOVE_MS = 10 * MINUTE_MS

/** Returns the guest that runs a device's hub, if HA manages it. */
export function findHubUnderHa(state: State, device: string): Provider | undefined {
  const hub = listServices(getDependencies(state), 'power-device').find(({ name }) => name === device)
  return hub?.providers.find(({ guest }) => guest?.isManagedByHa)
}

/** Reports whether a device is silent because HA is moving its hub off a node that has left the cluster. */
export function isHubMoving(state: State, device: LiveDeviceState | undefined, now: Instant): boolean {
  if (device?.hubHost === undefined || device.reachable || elapsedMs(device.since, now) >= MAX_MOVE_MS) return false
  const hub = findHubUnderHa(state, device.device)
  const peers = getClusterFeeds(state).peers[hub?.cluster ?? '']
  if (hub === undefined || peers?.quorate !== true) return false
  const isLeavingNode = hub.host !== device.hubHost || !peers.members.includes(device.hubHost)
  // If no node has run throughout, the cause was a blackout or the network.
  const hasRunThroughout = (host: string) => isReached(state.liveHosts[host]?.healthySince ?? now, device.since)
  return isLeavingNode && peers.members.some(hasRunThroughout) && !isHubBack(state, hub, now)
}

/** A hub is back once another of its devices has responded for a whole poll. */
function isHubBack(state: State, { cluster = '', guest }: Provider, now: Instant): boolean {
  return listServices(getDependencies(state), 'power-device').some(({ name, providers }) => {
    const { reachable, since = now } = state.liveDevices[name] ?? {}
    const isSameHub = providers.some((provider) => isAt(provider, { cluster, guest: guest?.id ?? '' }))
    return isSameHub && reachable === true && elapsedMs(since, now) > state.policy.deviceCheckMs
  })
}

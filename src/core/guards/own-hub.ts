import { describeProvider, getDependencies, listServices } from '../dependencies/queries.ts'
import { firstUsableDeviceLevel, turnsOnByItself } from '../power/level.ts'
import type { Provider, Service } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { GuardContext } from './guard.ts'

/** A host can look dead while its guests still run, so a hub among them would accept the OFF and stop with it. */
export function checkHubSurvivesCut({ state, host, ownOperation }: GuardContext): string | undefined {
  const hub = findHubLostInCut(state, host, ownOperation?.level)
  const provider = hub?.providers.find((each) => each.host === host.name)
  if (hub === undefined || provider === undefined) return undefined
  return `The power device ${hub.name} needs ${describeProvider(provider)}, so it could not turn the power back on.`
}

/** Returns the hub that the cut of a host would stop for good. `chosenLevel` defaults to the outlets of a recovery. */
export function findHubLostInCut(state: State, host: HostPolicy, chosenLevel?: number): Service | undefined {
  const hubs = listServices(getDependencies(state), 'power-device')
  if (hubs.length === 0) return undefined
  const level = chosenLevel ?? firstUsableDeviceLevel(state, host, 0, 'recovery')
  if (level === undefined) return undefined
  const outlets = host.levels[level]?.filter((ref) => !turnsOnByItself(state, ref)) ?? []
  const hasPeers = (getClusterFeeds(state).peers[host.cluster]?.size ?? 1) > 1
  const isLost = (provider: Provider) => provider.host === host.name && !(hasPeers && provider.guest?.isManagedByHa)
  return hubs.find(({ name, providers }) => {
    const running = providers.filter(({ guest }) => guest?.isStopped === false)
    return running.length > 0 && running.every(isLost) && outlets.some(({ device }) => device === name)
  })
}

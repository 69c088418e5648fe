import { listInstancesLeftToHosts } from '../dependencies/instances.ts'
import { stopsWithNode } from '../dependencies/order.ts'
import {
  describeProvider,
  findHostSubnet,
  getDependencies,
  listGuestStorages,
  listNeeds,
  listServices,
  runsWatchdog,
} from '../dependencies/queries.ts'
import { ROUTED } from '../dependencies/subnets.ts'
import { formatList } from '../format.ts'
import { isLoopback } from '../loopback.ts'
import type { Failure, Result } from '../result.ts'
import { isKnownToBeWakeable } from '../start/start.ts'
import type { DependencyMap, Provider, Service, ServiceKind } from '../state/features/dependencies.ts'
import { memoizeByCollection, memoizeByIdentity } from '../state/memoize.ts'
import type { Policy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { type AlertPath, assessAlertPath } from './alert-path.ts'
import { guestKey } from './guests/progress.ts'

// With `ups.stayUp`, the plan leaves the watchdog running until the battery is low, because nothing else would start
// the hosts if mains power returned before then. It also leaves upsd running, because nothing else would report that
// return. This file says what has to remain, and whether that is possible.

/** The hosts that stay up, and the guests that keep running on them, by a key such as `main/lxc/105`. */
export type Remaining = {
  readonly hosts: ReadonlySet<string>
  readonly guests: ReadonlyMap<string, Provider>
  /** What else keeps running on those hosts, for as long as it does not shorten their stay. */
  readonly alertPath: AlertPath
}

/** Returns the host that runs the watchdog, if the plan shuts it down. */
export function findStagedOwnHost(state: State): string | undefined {
  return listStagedHosts(state).find((host) => runsWatchdog(state, host) === 'yes')
}

/** Returns a host that runs upsd, if the plan shuts it down. */
export function findStagedUpsdHost(state: State): string | undefined {
  return listStagedHosts(state).find((host) => runsUpsd(state, host))
}

/** Returns the hosts that the plan shuts down. */
export function listStagedHosts({ policy }: State): readonly string[] {
  return policy.ups?.stages.flatMap(({ hosts }) => hosts) ?? []
}

/** Returns what stays up until the battery is low, or undefined if every host goes with its stage. */
export function findRemaining(state: State): Remaining | undefined {
  const assessment = state.policy.ups?.stayUp === true ? assessStayingUp(state) : undefined
  return assessment?.ok === true ? assessment : undefined
}

/**
 * Reports whether the plan leaves a guest for its node to stop. If the watchdog stays up, that applies only to the
 * guests that remain, so the plan itself stops a hub that it can do without. A guest that is kept for the alerts is left
 * until `shedAlertGuests` takes it on. The guest of another instance is left in either case.
 */
export function isLeftToNode(state: State, place: { readonly cluster: string; readonly guest: string }): boolean {
  const instances = listInstancesLeftToHosts(state)
  if (instances.some(({ cluster, guest }) => cluster === place.cluster && guest === place.guest)) return true
  const remaining = findRemaining(state)
  if (remaining === undefined) return stopsWithNode(state, place)
  return remaining.guests.has(guestKey(place)) || remaining.alertPath.guests.has(guestKey(place))
}

/** Returns the keys of the guests that are kept for the alerts, and have to stop before a host that stays up. */
export function listAlertGuestKeys(state: State, host: string): readonly string[] {
  const remaining = findRemaining(state)
  if (remaining?.hosts.has(host) !== true) return []
  return [...remaining.alertPath.guests].flatMap(([key, { hosts }]) => (hosts.has(host) ? [key] : []))
}

/**
 * Returns what would remain with `ups.stayUp`, or why the watchdog could not stay up. Returns undefined if the plan is
 * not known to shut down the host of the watchdog or of upsd.
 */
export function assessStayingUp(state: State): Result<Remaining> | undefined {
  const cache = assessmentCache(state.powerSites)(getDependencies(state))(state.policy)
  if (!('site' in cache)) cache.site = assessSite(state)
  const { site } = cache
  return (site?.ok === true ? findBatteryObstacle(state, site) : undefined) ?? site
}

const assessmentCache = memoizeByCollection((_sites: State['powerSites']) =>
  memoizeByIdentity((_map: DependencyMap) =>
    memoizeByIdentity((_policy: Policy): { site?: ReturnType<typeof assessStayingUp> } => ({})),
  ),
)

function assessSite(state: State): ReturnType<typeof assessStayingUp> {
  const firstHost = findStagedOwnHost(state) ?? findStagedUpsdHost(state)
  if (firstHost === undefined) return undefined
  const map = getDependencies(state)
  const stagedHosts = listStagedHosts(state)
  // A guest that the watchdog has never read may be the one that it really runs in, and must not be stopped.
  if (stagedHosts.some((host) => runsWatchdog(state, host) === 'unknown'))
    return cannotStayUp(
      'the watchdog is not sure which guest it runs in',
      'Name it with `proxmox-watchdog setup proxmox --runs-in ID`.',
    )
  const isStaged = ({ host = '', guest }: Provider) => stagedHosts.includes(host) && guest?.isStopped !== true
  const providers = listNeededServices(state).flatMap((service) => service.providers.filter(isStaged))
  const hosts = new Set([firstHost, ...providers.flatMap(({ host }) => host ?? [])])
  const obstacle =
    providers.map((provider) => findStorageObstacle(state, provider)).find((found) => found !== undefined) ??
    findHaObstacle(state, hosts)
  if (obstacle !== undefined) return obstacle
  // A QDevice keeps its vote for as long as its node runs, also on a node that does not stay up.
  const qdevices = listServices(map, 'qdevice').flatMap((service) => service.providers)
  const guests = new Map<string, Provider>()
  for (const provider of [...providers, ...qdevices]) {
    const { cluster = '', guest } = provider
    if (guest !== undefined) guests.set(guestKey({ cluster, guest: guest.id }), provider)
  }
  const leaving = stagedHosts.filter((host) => !hosts.has(host))
  return { ok: true, hosts, guests, alertPath: assessAlertPath(state, { staying: hosts, leaving }, guests) }
}

/**
 * Returns what the watchdog needs in order to read the UPS and to start the first hosts. Without quorum, a guest cannot
 * be started again, so a router or a hub has to remain if the other hosts cannot be started without it.
 */
function listNeededServices(state: State): readonly Service[] {
  const map = getDependencies(state)
  const stagedHosts = listStagedHosts(state).flatMap((name) => getPolicyIndex(state.policy).host(name) ?? [])
  const isAnyHostRouted = stagedHosts.some((host) => findHostSubnet(map, host) === ROUTED)
  const neededDevices = stagedHosts
    .filter(({ name }) => runsWatchdog(state, name) !== 'yes' && !isKnownToBeWakeable(state, name))
    .flatMap(({ levels }) => levels.flat().map(({ device }) => device))
  const services = new Set([
    ...listServices(map, 'watchdog'),
    ...listServices(map, 'upsd'),
    ...(isAnyHostRouted ? listServices(map, 'gateway') : []),
    ...listServices(map, 'power-device').filter(({ name }) => neededDevices.includes(name)),
  ])
  // No host has to remain for a name server, because the watchdog remembers addresses.
  for (const service of services)
    for (const need of listNeeds(map, service)) if (need.kind !== 'name-server') services.add(need)
  return [...services]
}

/** A guest cannot remain if it has a disk on a storage that stops with another host. */
function findStorageObstacle(state: State, provider: Provider): Failure | undefined {
  const map = getDependencies(state)
  const stagedHosts = listStagedHosts(state)
  for (const { name, providers } of listGuestStorages(map, provider)) {
    const otherHosts = providers.flatMap(({ host = '' }) =>
      host !== provider.host && stagedHosts.includes(host) ? [host] : [],
    )
    if (otherHosts.length === 0) continue
    return cannotStayUp(
      `${describeProvider(provider)} has a disk on the storage ${name}, which needs ${formatList(otherHosts)}`,
      'Move that disk to local storage.',
    )
  }
  return undefined
}

/** While HA is armed, it keeps its guests running, and a node that loses quorum fences itself. */
function findHaObstacle({ powerSites }: State, hosts: ReadonlySet<string>): Failure | undefined {
  const site = Object.values(powerSites).find(
    ({ nodes, ha }) =>
      !ha.quiet && ha.way === 'none' && ha.services.length > 0 && nodes.some(({ host = '' }) => hosts.has(host)),
  )
  if (site === undefined) return undefined
  return cannotStayUp(
    `HA in cluster ${site.cluster} cannot be disarmed`,
    'Run `proxmox-watchdog proxmox role` to print the commands that grant access.',
  )
}

function findBatteryObstacle(state: State, { hosts }: Remaining): Failure | undefined {
  const units = state.policy.ups?.hosts.flatMap(({ host, units }) => (hosts.has(host) ? units : [])) ?? []
  const unit = units.find((name) => {
    const reading = state.liveUps[name]?.heard ?? state.upsUnits[name]
    return reading !== undefined && (reading.runtimeMs ?? reading.chargePercent) === undefined
  })
  if (unit === undefined) return undefined
  return cannotStayUp(
    `UPS ${unit} reports neither its charge nor its runtime`,
    'If its NUT driver can estimate them, as nutdrv_qx does with `runtimecal`, set that up.',
  )
}

function cannotStayUp(reason: string, remedy: string): Failure {
  return { ok: false, sentence: `It cannot stay up longer, because ${reason}. ${remedy}` }
}

/** Reports whether upsd, and therefore usually NUT's primary, runs on a host or in one of its guests. */
export function runsUpsd(state: State, host: string): boolean {
  return listServices(getDependencies(state), 'upsd').some(({ providers, addresses, hostNames = [] }) =>
    providers.length > 0
      ? providers.some((provider) => provider.host === host)
      : [...addresses, ...hostNames].some(isLoopback) && runsWatchdog(state, host) === 'yes',
  )
}

/** Reports whether upsd runs on a host itself, and not in one of its guests. */
export function runsUpsdDirectly(state: State, host: string): boolean {
  const listProvidersOnHost = (kind: ServiceKind) =>
    listServices(getDependencies(state), kind).flatMap(({ providers }) =>
      providers.filter((each) => each.host === host),
    )
  const upsdProviders = listProvidersOnHost('upsd')
  // An upsd on a loopback address has no provider, and shares the watchdog's machine.
  const providers = upsdProviders.length > 0 ? upsdProviders : listProvidersOnHost('watchdog')
  return runsUpsd(state, host) && providers.every(({ guest }) => guest === undefined)
}

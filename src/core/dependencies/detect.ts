import { isManagedByHa } from '../cluster/guest-state.ts'
import { type ClusterHost, matchNodesToHosts } from '../cluster/host-matching.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { isLoopback } from '../loopback.ts'
import type {
  CephStorage,
  DependencyMap,
  Provider,
  Service,
  ServiceIdentity,
  ServiceKind,
} from '../state/features/dependencies.ts'
import { NOT_A_NODE } from '../state/policy.ts'
import { type CephLayout, countSpareNodes } from './ceph.ts'
import { guessSubnet, hasSiteAddress } from './on-site.ts'
import { DOCKER_BRIDGE_ADDRESS, isLocalAddress } from './subnets.ts'

/** The value of `runsIn` for a watchdog that runs on none of the hosts. */
export const IN_NO_GUEST = 'none'

/** What this machine and the configuration say about the services. */
export type DependencySources = {
  /** The watchdog itself and every service that it uses. Storages and QDevices come from the clusters. */
  readonly services: readonly ServiceIdentity[]
  readonly subnets?: readonly string[]
  /** The `runsIn` key: a guest's ID, `CLUSTER/ID` or `IN_NO_GUEST`. Any other value matches no guest. */
  readonly runsIn?: string
  /** The UUID that this VM's firmware reports, in lower case. */
  readonly uuid?: string
  /**
   * Set if this machine is a VM or a container. `nested` is a container inside such a guest: it has its own addresses,
   * so a guest without them is not ruled out.
   */
  readonly virtualization?: 'guest' | 'nested'
}

export type DependencyHost = ClusterHost & { readonly cluster: string; readonly runsHere?: boolean }

/** A monitored cluster. `model` and `settings` are undefined until they have been read. */
export type DependencyCluster = {
  readonly name: string
  readonly model?: ClusterModel
  readonly settings?: {
    readonly storages: ReadonlyMap<string, { readonly server?: string; readonly cephPool?: string }>
  }
  readonly ceph?: CephLayout
}

export type DependencySite = {
  readonly hosts: readonly DependencyHost[]
  readonly clusters: readonly DependencyCluster[]
}

/** A guest, node or host that may provide services. */
type Machine = {
  readonly place: Omit<Provider, 'knownBy'>
  readonly name: string
  readonly addresses: readonly string[]
  readonly guest?: GuestModel
}

/** Other services are often public, and `ntfy.sh` is not served by a guest named `ntfy`. */
const MATCHED_BY_NAME: readonly ServiceKind[] = ['storage', 'qdevice', 'upsd', 'power-device']
const isIpAddress = (text: string) => /^[\d.]+$|:/.test(text)
const overlap = (a: readonly string[] = [], b: readonly string[] = []) => a.some((item) => b.includes(item))
const isRunning = ({ guest }: Provider) => guest?.isStopped !== true
const serviceKey = ({ kind, cluster, name }: ServiceIdentity) => `${kind} ${cluster} ${name}`

/** Finds out which guest or host provides each service. What cannot be read now is taken from `previous`. */
export function mapDependencies(
  sources: DependencySources,
  site: DependencySite,
  previous?: DependencyMap,
): DependencyMap {
  const index = new MachineIndex(site)
  const known = new Map(previous?.services.map((service) => [serviceKey(service), service]))
  const subnets = sources.subnets?.length ? sources.subnets : (previous?.subnets ?? [])
  const services = listServices(sources, site, previous?.services ?? []).map((current): Service => {
    const before = ifSameMachine(current, known.get(serviceKey(current)))
    const { kind, name, cluster, hostNames } = current
    const addresses = current.addresses.length > 0 ? current.addresses : (before?.addresses ?? [])
    const macs = current.macs?.length ? current.macs : before?.macs
    const isOnSite =
      (kind === 'heartbeat' || kind === 'relay') &&
      (current.isOnSite || hasSiteAddress(addresses, [...subnets, ...guessMachineSubnets(sources, site)]))
    const identity = { kind, name, cluster, addresses, hostNames, macs, ...(isOnSite && { isOnSite }) }
    const providers = findProviders(identity, sources, site, index, before)
    const running = providers.filter(isRunning)
    const isSettled = kind === 'watchdog' ? isOwnPlaceSettled(running, sources) : running.length > 0
    if (isSettled) return { ...identity, providers, unknownHosts: [] }
    return { ...identity, providers, ...findUnknownHosts({ kind, providers }, sources, site, index, before) }
  })
  const hostAddresses = site.hosts.flatMap(({ name, address, resolved }) => {
    const addresses = isIpAddress(address) ? undefined : (resolved ?? previous?.hostAddresses[name])
    return addresses === undefined ? [] : [[name, addresses]]
  })
  return {
    key: 'site',
    services: services.map((service) => withProvidersOfSameAddress(service, services)),
    cephStorages: site.clusters.flatMap((cluster) => listCephStorages(cluster, index, previous)),
    subnets,
    hostAddresses: Object.fromEntries(hostAddresses),
    unmatchedRunsIn: findUnmatchedRunsIn(sources, site, index, previous),
  }
}

/** The hosts may be in other subnets than the watchdog, and a container does not see the subnet of its machine. */
function guessMachineSubnets({ services }: DependencySources, { hosts }: DependencySite): readonly string[] {
  const ownAddresses = services.find(({ kind }) => kind === 'watchdog')?.addresses ?? []
  const hostAddresses = hosts.flatMap(({ address, resolved = [] }) => (isIpAddress(address) ? address : resolved))
  return [...ownAddresses, ...hostAddresses].map(guessSubnet)
}

/**
 * Reports whether the watchdog cannot be anywhere but on its `running` providers. An address or a UUID does not settle
 * that, because a restored copy keeps both, and the original may be a guest that has never been read.
 */
function isOwnPlaceSettled(running: readonly Provider[], { virtualization, runsIn }: DependencySources): boolean {
  if (runsIn === IN_NO_GUEST || (runsIn === undefined && virtualization === undefined)) return true
  return running.some(
    ({ guest, knownBy }) =>
      guest === undefined || knownBy === 'mac' || guest.vmid === Number(runsIn?.split('/').at(-1)),
  )
}

function findUnmatchedRunsIn(
  { runsIn }: DependencySources,
  { hosts, clusters }: DependencySite,
  index: MachineIndex,
  previous: DependencyMap | undefined,
): string | undefined {
  if (runsIn === undefined || runsIn === IN_NO_GUEST || index.find('key', [runsIn]).length > 0) return undefined
  // The guest may be on the host with `runsHere`, which needs no API.
  if (hosts.some(({ runsHere }) => runsHere)) return undefined
  const mayBeUnlisted = clusters.some(
    ({ name }) => !index.guestsByCluster.has(name) && /^\d+$/.test(runsIn.replace(`${name}/`, '')),
  )
  return mayBeUnlisted && previous?.unmatchedRunsIn !== runsIn ? undefined : runsIn
}

function listServices(
  { services }: DependencySources,
  { clusters }: DependencySite,
  previous: readonly Service[],
): readonly ServiceIdentity[] {
  const remembered = (kind: ServiceKind, cluster?: string) =>
    previous.filter((service) => service.kind === kind && service.cluster === cluster)
  const ofClusters = clusters.flatMap(({ name: cluster, model, settings }) => {
    const at = (kind: ServiceKind, name: string, server: string | undefined): ServiceIdentity[] => {
      if (server === undefined) return []
      return [
        {
          kind,
          name,
          cluster,
          ...(isIpAddress(server) ? { addresses: [server] } : { addresses: [], hostNames: [server] }),
        },
      ]
    }
    // Proxmox reports the QDevice as `HOST:PORT`.
    const qdevice = model?.qdevice?.value.host?.replace(/:\d+$/, '').toLowerCase()
    const isQdeviceKnown = qdevice !== undefined || model?.qdevice?.value.state === 'none'
    return [
      ...(isQdeviceKnown ? at('qdevice', qdevice ?? '', qdevice) : remembered('qdevice', cluster)),
      ...(settings === undefined
        ? remembered('storage', cluster)
        : [...settings.storages].flatMap(([storage, { server }]) => at('storage', storage, server))),
    ]
  })
  // A machine can lose its default route and its name servers together with the DHCP server.
  const lost = (['gateway', 'name-server'] as const).filter((kind) => !services.some((other) => other.kind === kind))
  return [...services, ...lost.flatMap((kind) => remembered(kind)), ...ofClusters]
}

/** Until Ceph's layout has been read, every node is taken to run Ceph with the default of three copies, two needed. */
function listCephStorages(
  { name: cluster, model, settings, ceph }: DependencyCluster,
  index: MachineIndex,
  previous: DependencyMap | undefined,
): readonly CephStorage[] {
  const remembered = previous?.cephStorages?.filter((storage) => storage.cluster === cluster) ?? []
  if (model === undefined || settings === undefined || (ceph === undefined && remembered.length > 0)) return remembered
  const nodes = ceph ? [...ceph.monitors, ...ceph.osds].map(({ host }) => host) : model.nodes.map(({ name }) => name)
  return [...settings.storages].flatMap(([name, { cephPool }]) => {
    if (cephPool === undefined) return []
    const providers = index
      .find('name', [...new Set(nodes.map((node) => node.toLowerCase()))].sort())
      .filter((provider) => provider.cluster === cluster && provider.guest === undefined)
    return [{ cluster, name, providers, spareCount: ceph ? countSpareNodes(ceph, cephPool) : 1 }]
  })
}

/** Returns `before` unless the service has moved, or this state was copied from another machine. */
function ifSameMachine(current: ServiceIdentity, before: Service | undefined): Service | undefined {
  const field =
    current.kind === 'watchdog' && current.macs?.length ? 'macs' : current.hostNames ? 'hostNames' : 'addresses'
  return !current[field]?.length || overlap(current[field], before?.[field]) ? before : undefined
}

function findProviders(
  service: ServiceIdentity,
  { runsIn, uuid }: DependencySources,
  { hosts }: DependencySite,
  index: MachineIndex,
  before: Service | undefined,
): readonly Provider[] {
  const { kind, name, addresses, hostNames = [], macs = [] } = service
  const withHistory = (provider: Provider) => addHistory(provider, service, before)
  // A guest that has not run is ruled out if the address replies, because it would have been found by that MAC address.
  const byAddress = index
    .find('address', addresses)
    .filter((provider) => kind === 'watchdog' || macs.length === 0 || withHistory(provider).guest?.hasRun !== false)
  const byUuid = index.find('uuid', kind === 'watchdog' && uuid !== undefined ? [uuid] : [])
  const detected = [...index.find('mac', macs), ...byUuid, ...byAddress.filter(({ guest }) => guest !== undefined)]
  const nodes = byAddress.filter(({ guest, node }) => guest === undefined && node !== undefined)
  // A tag without a name covers the services of its kind that are not known to be elsewhere.
  const isUnplaced = detected.length + nodes.length === 0 && addresses.every(isLocalAddress)
  const kinds = !isUnplaced ? [] : kind === 'reference' && name.endsWith('gateway') ? [kind, 'gateway'] : [kind]
  const tags = [`${kind}.${name.toLowerCase()}`, ...kinds].map((tag) => `provides-${tag}`)
  const isReplaced = [...detected, ...nodes].some(isRunning)
  const remembered = (before?.providers ?? [])
    .map(withHistory)
    .flatMap((provider) => index.recall(provider, service, isReplaced))
  const guests =
    kind === 'watchdog'
      ? selectOwnGuests([...detected, ...remembered], index.find('key', runsIn === undefined ? [] : [runsIn]))
      : [...detected, ...remembered, ...index.find('tag', tags)]
  const shortNames = MATCHED_BY_NAME.includes(kind) ? hostNames.flatMap((full) => [full, full.split('.')[0] ?? '']) : []
  const found = [guests, nodes, byAddress, index.find('name', shortNames)]
  const candidates = found.find((providers) => providers.length > 0) ?? []
  // A stopped guest with the same address as a running one is a clone or an old copy.
  const running = candidates.filter(isRunning)
  const ownHosts = kind === 'watchdog' ? hosts.filter(({ runsHere }) => runsHere === true) : []
  const providers = [
    ...(running.length > 0 ? running : candidates),
    ...ownHosts.map(({ name: host }): Provider => ({ host, knownBy: 'key' })),
  ]
  const groups = Map.groupBy(providers, ({ cluster, guest, host, node }) =>
    guest ? `${cluster}/${guest.id}` : (host ?? node),
  )
  return [...groups.values()].flatMap((group) => group.slice(0, 1)).map(withHistory)
}

/**
 * Sets `hasRun` for a guest that was seen running as the provider of `before`. That no longer counts once the guest is
 * stopped and the service replies from a new MAC address, because another machine has then taken over.
 */
function addHistory(provider: Provider, { macs }: ServiceIdentity, before: Service | undefined): Provider {
  const { cluster, guest } = provider
  if (guest === undefined) return provider
  const earlier = before?.providers.find(
    (other) => other.cluster === cluster && other.guest?.id === guest.id && other.guest.replacedS === guest.replacedS,
  )?.guest
  const isTakenOver = guest.isStopped && !!before?.macs?.length && !overlap(macs, before.macs)
  const hasRun = !isTakenOver && (guest.hasRun || earlier?.hasRun === true)
  return { ...provider, guest: { ...guest, hasRun } }
}

/**
 * Selects the watchdog's guest from those that look like this machine and those that `runsIn` names. Only the strongest
 * kind of match counts, because all nodes of a Kubernetes cluster may have its service addresses. If several guests
 * remain, the watchdog is taken to run in each of them.
 */
function selectOwnGuests(matches: readonly Provider[], declared: readonly Provider[]): readonly Provider[] {
  const running = matches.filter(isRunning)
  const strongest = (['mac', 'uuid'] as const).find((kind) => running.some(({ knownBy }) => knownBy === kind))
  const best = strongest === undefined ? matches : running.filter(({ knownBy }) => knownBy === strongest)
  const confirmed = best.filter(
    (match) =>
      isRunning(match) &&
      declared.some(({ cluster, guest }) => cluster === match.cluster && guest?.id === match.guest?.id),
  )
  if (confirmed.length > 0) return confirmed
  // The ID in `runsIn` is outdated if the guest was restored under a new one, and another cluster may use it too.
  return strongest === 'mac' ? best : [...best, ...declared]
}

/** Lists the hosts that cannot be ruled out. A guest that was ruled out once stays ruled out, wherever it moves. */
function findUnknownHosts(
  { kind, providers }: Pick<Service, 'kind' | 'providers'>,
  { virtualization }: DependencySources,
  { hosts, clusters }: DependencySite,
  index: MachineIndex,
  before: Service | undefined,
): Pick<Service, 'unknownHosts' | 'uncheckedGuests' | 'idleHosts'> {
  const isMissing = kind === 'watchdog' && !providers.some(isRunning)
  // If only `runsIn` says that this is a guest, as with Docker inside LXC, its addresses may not be the guest's either.
  const isNested = isMissing && virtualization !== 'guest'
  const uncheckedGuests: Record<string, readonly string[]> = {}
  const unknown = new Set<string | undefined>()
  for (const { name } of clusters) {
    const earlier = before?.uncheckedGuests?.[name]
    const earlierIds = earlier && new Set(earlier)
    const unchecked = index.guestsByCluster.get(name)?.filter(({ guest }) => {
      if (guest === undefined || guest.running === false) return false
      return isNested || (guest.configAgeMs === undefined && (earlierIds?.has(guest.id) ?? true))
    })
    const ids = unchecked?.flatMap(({ guest }) => guest?.id ?? []) ?? earlier
    if (ids !== undefined) uncheckedGuests[name] = ids
    for (const { place } of unchecked ?? []) unknown.add(place.host)
    for (const host of unchecked === undefined ? hosts.filter(({ cluster }) => cluster === name) : []) {
      if (earlier === undefined || before?.unknownHosts.includes(host.name) === true) unknown.add(host.name)
    }
  }
  if (kind !== 'watchdog' && unknown.size === 0) return { unknownHosts: [], uncheckedGuests }
  // Without its API, nothing rules a host out as the watchdog's own. Only simulated hosts have loopback addresses.
  const isUnmonitored = ({ cluster, address }: DependencyHost) =>
    isMissing && !clusters.some(({ name }) => name === cluster) && !isLoopback(address)
  const unknownHosts = hosts.filter(
    (host) => host.node !== NOT_A_NODE && (unknown.has(host.name) || isUnmonitored(host)),
  )
  const guests = isNested ? [...index.guestsByCluster.values()].flat() : []
  const idleHosts = [...new Set(guests.flatMap(({ place }) => place.host ?? []))].filter((host) => !unknown.has(host))
  return {
    unknownHosts: unknownHosts.map(({ name }) => name),
    uncheckedGuests,
    ...(idleHosts.length > 0 && { idleHosts }),
  }
}

/** A reference target is usually the gateway or a name server, so it shares what is known about them. */
function withProvidersOfSameAddress(service: Service, services: readonly Service[]): Service {
  if (service.kind !== 'reference' || service.providers.length > 0) return service
  const other = services.find(
    ({ providers, addresses }) => providers.length > 0 && overlap(addresses, service.addresses),
  )
  return other === undefined ? service : { ...service, providers: other.providers, unknownHosts: [] }
}

/** Looks up machines by what identifies them, so that the cost stays linear in the number of guests. */
class MachineIndex {
  /** The guests of each cluster whose guests have been listed. */
  readonly guestsByCluster = new Map<string, readonly Machine[]>()
  readonly #unlistedClusters = new Set<string | undefined>()
  readonly #machines: Machine[] = []
  /** Each table is built on first use, because most searches need only one or two. */
  readonly #tables = new Map<Provider['knownBy'], ReadonlyMap<string, readonly Machine[]>>()

  constructor({ hosts, clusters }: DependencySite) {
    for (const { name: cluster, model } of clusters) {
      const nodes = model?.nodes ?? []
      const hostByNode = matchNodesToHosts(
        nodes,
        hosts.filter((host) => host.cluster === cluster),
      )
      const placeOf = (node: string) => ({ host: hostByNode.get(node), cluster, node })
      for (const { name, ip } of nodes)
        this.#machines.push({ place: placeOf(name), name, addresses: ip === undefined ? [] : [ip] })
      if (model === undefined || (model.guests.length === 0 && model.sections.resources?.fresh !== true)) {
        this.#unlistedClusters.add(cluster)
        continue
      }
      const guests = model.guests.filter(({ template }) => !template)
      this.guestsByCluster.set(
        cluster,
        guests.map((guest) => this.#addGuest(guest, placeOf(guest.node))),
      )
    }
    for (const { name, address, resolved = [] } of hosts) {
      this.#machines.push({ place: { host: name }, name, addresses: [address, ...resolved] })
    }
  }

  find(knownBy: Provider['knownBy'], values: readonly string[]): Provider[] {
    const machines = values.flatMap((value) => this.#getTable(knownBy).get(value) ?? [])
    return machines.map(({ place, guest }): Provider => {
      if (knownBy !== 'address' || !place.guest || !overlap(guest?.configuredAddresses, values))
        return { ...place, knownBy }
      return { ...place, guest: { ...place.guest, isAddressConfigured: true }, knownBy }
    })
  }

  /** Returns a provider of an earlier map at its current location, or nothing if it no longer provides the service. */
  recall(provider: Provider, { macs = [] }: ServiceIdentity, isReplaced: boolean): Provider[] {
    const { cluster, guest: before, knownBy } = provider
    if (this.#unlistedClusters.has(cluster)) return [provider]
    // Everything else is in the list of guests, which any node serves. Addresses come only from the guest's own node.
    if (before === undefined || !['address', 'mac', 'uuid'].includes(knownBy)) return []
    const { guest, place } = this.#getTable('key').get(`${cluster}/${before.vmid}`)?.[0] ?? {}
    if (guest === undefined || place?.guest === undefined || guest.replacedS !== before.replacedS) return []
    const recalled = { ...place.guest, isAddressConfigured: before.isAddressConfigured }
    if (guest.configAgeMs === undefined)
      return [{ ...place, guest: { ...recalled, storages: before.storages }, knownBy }]
    // A guest that has crashed or hangs reports no addresses, which does not mean that it has lost them. An address that
    // is still in its configuration is found without this memory.
    const isDisproved =
      !before.hasRun ||
      (before.isAddressConfigured === true && guest.running === false) ||
      (guest.running === true && guest.addresses.length > 0) ||
      (macs.length > 0 && knownBy === 'mac') ||
      knownBy === 'uuid'
    return isReplaced || isDisproved ? [] : [{ ...place, guest: recalled, knownBy }]
  }

  #addGuest(guest: GuestModel, node: Machine['place']): Machine {
    const { id, vmid, name, addresses, needs = [] } = guest
    const facts = {
      id,
      vmid,
      name,
      isStopped: guest.running === false,
      hasRun: guest.running === true,
      replacedS: guest.replacedS,
      isManagedByHa: isManagedByHa(guest),
      storages: needs,
    }
    const machine = { place: { ...node, guest: facts }, name, addresses, guest }
    this.#machines.push(machine)
    return machine
  }

  #getTable(knownBy: Provider['knownBy']): ReadonlyMap<string, readonly Machine[]> {
    const known = this.#tables.get(knownBy)
    if (known !== undefined) return known
    const table = new Map<string, Machine[]>()
    for (const machine of this.#machines) {
      for (const value of IDENTIFIERS[knownBy](machine)) {
        const machines = table.get(value)
        if (machines === undefined) table.set(value, [machine])
        else machines.push(machine)
      }
    }
    this.#tables.set(knownBy, table)
    return table
  }
}

/** The values by which a machine can be found. */
const IDENTIFIERS: Readonly<Record<Provider['knownBy'], (machine: Machine) => readonly string[]>> = {
  key: ({ guest, place }) => (guest === undefined ? [] : [`${guest.vmid}`, `${place.cluster}/${guest.vmid}`]),
  mac: ({ guest }) => guest?.macs ?? [],
  uuid: ({ guest }) => (guest?.uuid === undefined ? [] : [guest.uuid]),
  tag: ({ guest }) => guest?.tags.map((tag) => tag.toLowerCase()) ?? [],
  name: ({ name }) => [name.toLowerCase()],
  address: ({ addresses, guest }) =>
    addresses
      .map((address) => address.toLowerCase().replace(/[/%].*$/, ''))
      .filter((address) => !/^127\.0\.|^::1$/.test(address) && !(guest && DOCKER_BRIDGE_ADDRESS.test(address))),
}

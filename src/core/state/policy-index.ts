import { type DeviceRef, outletKey } from './features/power.ts'
import { memoizeByIdentity } from './memoize.ts'
import type { DevicePolicy, HostPolicy, OutletPolicy, Policy } from './policy.ts'

/** Lookup tables for a policy. Each table is built on first use. */
class PolicyIndex {
  readonly #policy: Policy
  #hosts: ReadonlyMap<string, HostPolicy> | undefined
  #devicesWithProtectedOutlets: ReadonlySet<string> | undefined
  #devices: ReadonlyMap<string, DevicePolicy> | undefined
  #byCluster: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byDevice: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byOutlet: ReadonlyMap<string, readonly HostPolicy[]> | undefined

  constructor(policy: Policy) {
    this.#policy = policy
  }

  host(name: string): HostPolicy | undefined {
    this.#hosts ??= indexByName(this.#policy.hosts, (host) => host.name)
    return this.#hosts.get(name)
  }

  hasProtectedOutlet(device: string): boolean {
    this.#devicesWithProtectedOutlets ??= new Set(
      this.#policy.devices.filter(({ outlets }) => outlets.some((outlet) => outlet.protected)).map(({ name }) => name),
    )
    return this.#devicesWithProtectedOutlets.has(device)
  }

  device(name: string): DevicePolicy | undefined {
    this.#devices ??= indexByName(this.#policy.devices, (device) => device.name)
    return this.#devices.get(name)
  }

  outlet({ device, outlet }: DeviceRef): OutletPolicy | undefined {
    const found = this.device(device)
    return found && outletsByName(found).get(outlet)
  }

  /** The hosts of each cluster, in configuration order. */
  get clusters(): ReadonlyMap<string, readonly HostPolicy[]> {
    this.#byCluster ??= groupHosts(this.#policy.hosts, ({ cluster }) => [cluster])
    return this.#byCluster
  }

  /** Returns the hosts that have an outlet on the device, including those that use it as a fallback. */
  hostsOnDevice(device: string): readonly HostPolicy[] {
    this.#byDevice ??= groupHosts(this.#policy.hosts, (host) => listHostOutlets(host).map((ref) => ref.device))
    return this.#byDevice.get(device) ?? NO_HOSTS
  }

  /** Returns the hosts on an outlet, which is given as `DEVICE/OUTLET`. */
  hostsOnOutlet(key: string): readonly HostPolicy[] {
    this.#byOutlet ??= groupHosts(this.#policy.hosts, (host) => listHostOutlets(host).map(outletKey))
    return this.#byOutlet.get(key) ?? NO_HOSTS
  }
}

/** Returns all outlets of a host, including those on its fallback devices. */
export function listHostOutlets({ levels }: Pick<HostPolicy, 'levels'>): readonly DeviceRef[] {
  return flattenLevels(levels)
}

const flattenLevels = memoizeByIdentity((levels: HostPolicy['levels']) => levels.flat())

const outletsByName = memoizeByIdentity(({ outlets }: DevicePolicy) => indexByName(outlets, ({ outlet }) => outlet))

const NO_HOSTS: readonly HostPolicy[] = []

/** Indexes items by name. If several have the same name, the first one wins. */
export function indexByName<T>(items: readonly T[], getName: (item: T) => string): ReadonlyMap<string, T> {
  const byName = new Map<string, T>()
  for (const item of items) if (!byName.has(getName(item))) byName.set(getName(item), item)
  return byName
}

function groupHosts(
  hosts: readonly HostPolicy[],
  getKeys: (host: HostPolicy) => readonly string[],
): ReadonlyMap<string, readonly HostPolicy[]> {
  const groups = new Map<string, HostPolicy[]>()
  for (const host of hosts) {
    for (const key of getKeys(host)) {
      const group = groups.get(key)
      if (group === undefined) groups.set(key, [host])
      else if (group.at(-1) !== host) group.push(host)
    }
  }
  return groups
}

/** Returns the index of a policy. It is cached, because a policy is immutable. */
export const getPolicyIndex = memoizeByIdentity((policy: Policy) => new PolicyIndex(policy))

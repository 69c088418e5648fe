import type { DevicePolicy, HostPolicy, OutletPolicy, Policy } from './policy.ts'
import { outletKey } from './power/types.ts'
import { memoized } from './state/derived.ts'

/** Who is who in a policy, found without going through all of it for each question. Each part is made when first asked. */
class PolicyIndex {
  readonly #policy: Policy
  #hosts: ReadonlyMap<string, HostPolicy> | undefined
  #protecting: ReadonlySet<string> | undefined
  #devices: ReadonlyMap<string, DevicePolicy> | undefined
  #outlets: ReadonlyMap<string, OutletPolicy> | undefined
  #byCluster: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byDevice: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byOutlet: ReadonlyMap<string, readonly HostPolicy[]> | undefined

  constructor(policy: Policy) {
    this.#policy = policy
  }

  host(name: string): HostPolicy | undefined {
    this.#hosts ??= firsts(this.#policy.hosts, (host) => host.name)
    return this.#hosts.get(name)
  }

  hasProtectedOutlet(device: string): boolean {
    this.#protecting ??= new Set(
      this.#policy.devices.filter(({ outlets }) => outlets.some((outlet) => outlet.protected)).map(({ name }) => name),
    )
    return this.#protecting.has(device)
  }

  device(name: string): DevicePolicy | undefined {
    this.#devices ??= firsts(this.#policy.devices, (device) => device.name)
    return this.#devices.get(name)
  }

  /** By `DEVICE/OUTLET`. */
  outlet(key: string): OutletPolicy | undefined {
    this.#outlets ??= new Map(
      [...this.#policy.devices]
        .reverse()
        .flatMap(({ name: device, outlets }) =>
          [...outlets].reverse().map((policy) => [outletKey({ device, outlet: policy.outlet }), policy] as const),
        ),
    )
    return this.#outlets.get(key)
  }

  /** The hosts of each cluster, in their order. */
  get clusters(): ReadonlyMap<string, readonly HostPolicy[]> {
    this.#byCluster ??= grouped(this.#policy.hosts, ({ cluster }) => [cluster])
    return this.#byCluster
  }

  /** Hosts with an outlet on the device, on any level. */
  hostsOfDevice(device: string): readonly HostPolicy[] {
    this.#byDevice ??= grouped(this.#policy.hosts, ({ levels }) => levels.flat().map((ref) => ref.device))
    return this.#byDevice.get(device) ?? NONE
  }

  /** Hosts on an outlet, by `DEVICE/OUTLET`. */
  hostsOfOutlet(key: string): readonly HostPolicy[] {
    this.#byOutlet ??= grouped(this.#policy.hosts, ({ levels }) => levels.flat().map(outletKey))
    return this.#byOutlet.get(key) ?? NONE
  }
}

const NONE: readonly HostPolicy[] = []

/** Of several with one name the first counts. */
function firsts<T>(all: readonly T[], nameOf: (one: T) => string): ReadonlyMap<string, T> {
  const byName = new Map<string, T>()
  for (const one of all) if (!byName.has(nameOf(one))) byName.set(nameOf(one), one)
  return byName
}

function grouped(
  hosts: readonly HostPolicy[],
  keysOf: (host: HostPolicy) => readonly string[],
): ReadonlyMap<string, readonly HostPolicy[]> {
  const groups = new Map<string, HostPolicy[]>()
  for (const host of hosts) {
    for (const key of new Set(keysOf(host))) {
      const group = groups.get(key)
      if (group === undefined) groups.set(key, [host])
      else group.push(host)
    }
  }
  return groups
}

/** A policy never changes: what is found in it is kept for as long as it is in force. */
export const policyIndex = memoized((policy: Policy) => new PolicyIndex(policy))

import type { DevicePolicy, HostPolicy, OutletPolicy, Policy } from './policy.ts'
import { type DeviceRef, outletKey } from './power/types.ts'
import { memoized } from './state/derived.ts'

/** Who is who in a policy, found without going through all of it for each question. Each part is made when first asked. */
class PolicyIndex {
  readonly #policy: Policy
  #hostNames: readonly string[] | undefined
  #positions: ReadonlyMap<string, number> | undefined
  #protecting: ReadonlySet<string> | undefined
  #devices: ReadonlyMap<string, DevicePolicy> | undefined
  #byCluster: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byDevice: ReadonlyMap<string, readonly HostPolicy[]> | undefined
  #byOutlet: ReadonlyMap<string, readonly HostPolicy[]> | undefined

  constructor(policy: Policy) {
    this.#policy = policy
  }

  host(name: string): HostPolicy | undefined {
    const at = this.positionOf(name)
    return at === undefined ? undefined : this.#policy.hosts[at]
  }

  get hostNames(): readonly string[] {
    this.#hostNames ??= this.#policy.hosts.map(({ name }) => name)
    return this.#hostNames
  }

  /** Where a host stands in the policy. */
  positionOf(name: string): number | undefined {
    this.#positions ??= new Map(this.hostNames.map((each, at) => [each, at] as const).reverse())
    return this.#positions.get(name)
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

  outlet({ device, outlet }: DeviceRef): OutletPolicy | undefined {
    const outlets = this.device(device)?.outlets ?? []
    if (outlets.length > FEW_OUTLETS) return outletsByName(outlets).get(outlet)
    return outlets.find((each) => each.outlet === outlet)
  }

  /** The hosts of each cluster, in their order. */
  get clusters(): ReadonlyMap<string, readonly HostPolicy[]> {
    this.#byCluster ??= grouped(this.#policy.hosts, ({ cluster }) => [cluster])
    return this.#byCluster
  }

  /** Hosts with an outlet on the device, on any level. */
  hostsOfDevice(device: string): readonly HostPolicy[] {
    this.#byDevice ??= grouped(this.#policy.hosts, (host) => allOutlets(host).map((ref) => ref.device))
    return this.#byDevice.get(device) ?? NONE
  }

  /** Hosts on an outlet, by `DEVICE/OUTLET`. */
  hostsOfOutlet(key: string): readonly HostPolicy[] {
    this.#byOutlet ??= grouped(this.#policy.hosts, (host) => allOutlets(host).map(outletKey))
    return this.#byOutlet.get(key) ?? NONE
  }
}

/** The outlets of all levels of a host. `flat` takes many times as long, and guards ask for each dead host. */
export function allOutlets({ levels }: Pick<HostPolicy, 'levels'>): readonly DeviceRef[] {
  const refs: DeviceRef[] = []
  for (const level of levels) for (const ref of level) refs.push(ref)
  return refs
}

/** A BMC, a plug or a small strip, of which a site may have thousands, needs no table. */
const FEW_OUTLETS = 8
const outletsByName = memoized((outlets: readonly OutletPolicy[]) => firsts(outlets, ({ outlet }) => outlet))

const NONE: readonly HostPolicy[] = []

/** Of several with one name the first counts. */
export function firsts<T>(all: readonly T[], nameOf: (one: T) => string): ReadonlyMap<string, T> {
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
    for (const key of keysOf(host)) {
      const group = groups.get(key)
      if (group === undefined) groups.set(key, [host])
      else if (group.at(-1) !== host) group.push(host)
    }
  }
  return groups
}

/** A policy never changes: what is found in it is kept for as long as it is in force. */
export const policyIndex = memoized((policy: Policy) => new PolicyIndex(policy))

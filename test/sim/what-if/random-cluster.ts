import type { HaRuleSpec } from '../../../src/lab/world/cluster/spec.ts'
import type { Action, ClusterSpec, GuestSpec } from '../../../src/lab/world/index.ts'
import { seededRandom } from '../../e2e/site/seeded-random.ts'

/** A cluster, what has happened to it so far, and the host that fails next. */
export type Scenario = {
  readonly cluster: ClusterSpec
  readonly before?: readonly Action[]
  /** Pairs of a node and a storage that is not mounted there. */
  readonly unmounted?: readonly (readonly [node: string, storage: string])[]
  readonly fails: string
}

const GIB = 1024 ** 3

/**
 * Generates a cluster of two to five nodes that Proxmox would accept, whose guests are where their HA rules want them.
 */
export function randomScenario(seed: number): Scenario {
  const random = seededRandom(seed)
  const chance = (probability: number) => random() < probability
  const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T
  const names = Array.from({ length: pick([2, 3, 3, 3, 4, 4, 5]) }, (_, index) => `pve${index + 1}`)
  const fails = pick(names)
  const othersThan = (node: string) => names.filter((name) => name !== node)
  const some = (always: string) => names.filter((name) => name === always || chance(0.55))
  const version = pick(['9.2', '9.2', '9.1', '8.4'] as const)
  const ceph = names.length > 2 && chance(0.4)
  const [withBridge, withMapping, withSan] = [some(fails), some(fails), some(fails)]
  const storages = ['nas', 'nas', 'nas', 'zfs', 'zfs', 'lvm', 'san', ...(ceph ? ['ceph', 'ceph'] : [])]
  // IDs of different lengths and types sort differently as text, which is how HA orders them.
  const guests = Array.from({ length: 3 + Math.floor(random() * 9) }, (_, index): GuestSpec => {
    const node = chance(0.45) ? fails : pick(names)
    const type = chance(0.3) ? 'lxc' : 'qemu'
    const ha = pick([
      'started',
      'started',
      'started',
      'started',
      'started',
      'stopped',
      'ignored',
      undefined,
      undefined,
    ] as const)
    const storage = pick(storages)
    return {
      ...{ vmid: (index % 3 === 2 ? 1000 : 200) + index, name: `g${index}`, type, node, ha, onboot: chance(0.7) },
      running: ha === 'started' || (ha !== 'stopped' && chance(0.8)),
      storage: storage === 'san' && !withSan.includes(node) ? 'nas' : storage,
      bridge: withBridge.includes(node) && chance(0.3) ? 'vmbr1' : 'vmbr0',
      mapping: type === 'qemu' && withMapping.includes(node) && chance(0.15) ? 'gpu' : undefined,
      hasPassthrough: chance(0.07),
      memoryMiB: node === fails && chance(0.1) ? 20 * 1024 : 512,
      maxRelocate: pick([undefined, undefined, undefined, 0, 2]),
    }
  })
  const free = guests.filter(({ ha }) => ha === 'started')
  const haRules: HaRuleSpec[] = []
  for (let guest = free.shift(); guest !== undefined; guest = free.shift()) {
    const { vmid, node } = guest
    const affinity = version !== '8.4' && chance(0.4) ? pick(['positive', 'negative'] as const) : undefined
    const at = free.findIndex((other) => affinity !== undefined && (other.node === node) === (affinity === 'positive'))
    const [partner] = at === -1 ? [] : free.splice(at, 1)
    if (partner !== undefined) haRules.push({ vmids: [vmid, partner.vmid], affinity })
    if (!chance(0.4) || (partner !== undefined && affinity === 'negative')) continue
    // Proxmox allows different priorities only for guests without a resource affinity.
    const priorities = some(node).map((name) => [name, name === node || partner !== undefined ? 2 : pick([0, 1, 2])])
    const [nodes, strict] = [Object.fromEntries(priorities), chance(0.6)]
    const avoided = othersThan(node).filter((name) => nodes[name] === undefined)
    // A negative rule lists the other nodes instead.
    haRules.push(
      version !== '8.4' && avoided.length > 0 && vmid % 2 === 0
        ? { vmids: [vmid], nodes: Object.fromEntries(avoided.map((name) => [name, 0])), strict, affinity: 'negative' }
        : { vmids: [vmid], nodes, strict },
    )
  }
  const replications = guests.flatMap(({ vmid, node, storage }) =>
    othersThan(node).flatMap((target, index) =>
      storage === 'zfs' && chance(0.6) ? { id: `${vmid}-${index}`, target } : [],
    ),
  )
  const hasHa = guests.some(({ ha }) => ha !== undefined)
  const absent = pick(othersThan(fails))
  const isEmpty = guests.every(({ node }) => node !== absent)
  const cluster: ClusterSpec = {
    ...{ name: 'main', version, ceph, guests, haRules, replications, hasJournals: false },
    cephPool: pick([
      { size: 3, minSize: 2 },
      { size: 3, minSize: 2 },
      { size: 2, minSize: 2 },
      { size: 2, minSize: 1 },
    ]),
    qdevice: names.length % 2 === 0 && chance(0.7) ? { algorithm: 'ffsplit', host: 'qnetd' } : undefined,
    mappings: { gpu: withMapping },
    nodes: names.map((host) => ({
      ...{ host, bridges: withBridge.includes(host) ? ['vmbr0', 'vmbr1'] : ['vmbr0'] },
      memoryBytes: (host !== fails && chance(0.3) ? 16 : 128) * GIB,
    })),
    storages: [
      { name: 'nas', type: 'nfs', shared: true },
      { name: 'san', type: 'lvm', shared: true, nodes: withSan },
      { name: 'zfs', type: 'zfspool' },
      { name: 'lvm', type: 'lvmthin' },
      ...(ceph ? [{ name: 'ceph', type: 'rbd', shared: true }] : []),
    ],
  }
  const before: Action[] = []
  const survivesAbsence = names.length > 2 && (!ceph || cluster.cephPool?.size !== cluster.cephPool?.minSize)
  if (isEmpty && survivesAbsence && chance(0.6))
    before.push({ kind: pick(['hang', 'node-maintenance'] as const), host: absent })
  if (cluster.qdevice !== undefined && before.length === 0 && chance(0.15)) before.push({ kind: 'qdevice-down' })
  if (version === '9.2' && hasHa && chance(0.08)) before.push({ kind: 'disarm-ha', mode: 'freeze' })
  return { cluster, before, fails, unmounted: chance(0.15) ? [[absent, pick(['nas', 'zfs'])]] : [] }
}

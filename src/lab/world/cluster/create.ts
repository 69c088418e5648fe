import { DAY_MS } from '../../../core/time.ts'
import { findHost } from '../find.ts'
import type { World } from '../types.ts'
import { logBoot } from './boot-log.ts'
import { beginBoot } from './journal.ts'
import { canReceiveMessages, getOrCreatePeer } from './membership.ts'
import { guestMemoryUsedBytes } from './memory.ts'
import { createNodeHealth } from './node-health.ts'
import { countPresentVotes, quorumThreshold } from './quorum.ts'
import type { ClusterSpec, GuestSpec, NodeSpec, StorageSpec } from './spec.ts'
import type { Cluster, Guest, Node, Service, Task } from './types.ts'

const GIB = 1024 ** 3
const INITIAL_MEMORY_USAGE = 0.4
const DEFAULT_KERNEL_VERSION = '6.14.11-4-pve'

/**
 * Builds a cluster on the simulated hosts, as if it had already been running for a long time. Throws a `RangeError` if
 * the spec is inconsistent.
 */
export function createCluster(world: World, spec: ClusterSpec): Cluster {
  const hosts = world.hosts.filter(({ cluster }) => cluster === spec.name)
  const nodeSpecs = spec.nodes ?? hosts.map(({ name }) => ({ host: name }))
  const bootTimeMs = world.nowMs - (spec.initialUptimeMs ?? 40 * DAY_MS)
  const nodes = nodeSpecs.map((node, index) => createNode(world, node, index, bootTimeMs))
  const storages = (spec.storages ?? [{ name: 'local' }]).map((storage) => ({
    name: storage.name,
    type: storage.type ?? 'dir',
    content: storage.content ?? 'vztmpl,iso,images,rootdir,backup',
    shared: storage.shared ?? false,
    serverHost: storage.serverHost,
    path: storage.path ?? defaultPath(storage),
    isMountpoint: storage.isMountpoint,
    alsoMountedAt: storage.alsoMountedAt,
    datastore: storage.datastore,
    nodes: storage.nodes,
    totalBytes: storage.totalBytes ?? 252 * GIB,
    usedBytes: storage.usedBytes ?? 34 * GIB,
    disabled: storage.disabled ?? false,
    full: false,
  }))
  const defaultStorage = storages[0]?.name ?? 'local'
  const guests = (spec.guests ?? []).map((guest) => createGuest(world, guest, defaultStorage, bootTimeMs))
  const cluster: Cluster = {
    name: spec.name,
    corosyncName: spec.corosyncName ?? 'lab',
    standalone: spec.standalone ?? false,
    version: spec.version ?? '9.2',
    cephFlags: spec.ceph === true ? new Set() : undefined,
    disarmsHa: spec.disarmsHa ?? (spec.version ?? '9.2') === '9.2',
    nodes,
    haRules: [
      ...guests.flatMap(({ vmid, haNodes }) =>
        haNodes ? { vmids: [vmid], nodes: Object.fromEntries(haNodes.map((node) => [node, 1])), strict: true } : [],
      ),
      ...(spec.haRules ?? []),
    ],
    mappings: spec.mappings ?? {},
    cephPool: spec.cephPool ?? { size: 3, minSize: 2 },
    qdevice: spec.qdevice === undefined ? undefined : { ...spec.qdevice, up: true },
    shutdownPolicy: spec.shutdownPolicy ?? 'conditional',
    guests,
    storages,
    replications: [],
    backupJobs: spec.backupJobs ?? [],
    tasks: [],
    queuedTasks: new Map(),
    bulkStarts: new Map(),
    bulkStartTurns: new Map(),
    earlierTasks: [],
    harmfulStarts: [],
    taskCount: 0,
    blockedLinks: new Set(),
    ha: createHa(world, spec, nodes, guests),
    shouldFailBackups: false,
    journalsEnabled: spec.hasJournals ?? true,
    nextEventAtMs: undefined,
    changed: false,
    ringSequence: 4,
  }
  for (const job of spec.replications ?? []) {
    const guest = guests.find(({ vmid }) => `${vmid}` === job.id.split('-')[0])
    if (guest === undefined) throw new RangeError(`replication ${job.id} refers to a guest that the lab does not have`)
    const everyMs = job.everyMs ?? 900_000
    const healthyState = {
      failing: false,
      healthySinceMs: bootTimeMs,
      failingSinceMs: undefined,
      lastSyncMs: world.nowMs - 300_000,
    }
    cluster.replications.push({ ...job, guest: guest.id, everyMs, ...healthyState })
  }
  for (const node of nodes) {
    node.ownMemoryBytes = Math.max(GIB, node.memoryBytes * INITIAL_MEMORY_USAGE - guestMemoryUsedBytes(cluster, node))
    if (!node.running) continue
    beginBoot(cluster, node, bootTimeMs)
    logBoot(world, cluster, node, bootTimeMs)
    cluster.earlierTasks.push(createEarlierStartAll(world, node))
  }
  if (cluster.standalone && nodes.length !== 1)
    throw new RangeError(`${spec.name} is standalone, but has several nodes`)
  for (const guest of guests) assertNodeExists(cluster, guest.node, guest.name)
  initialiseMembership(cluster, bootTimeMs)
  return cluster
}

function defaultPath({ name, type = 'dir' }: StorageSpec): string | undefined {
  if (!['dir', 'nfs', 'cifs', 'cephfs'].includes(type)) return undefined
  return name === 'local' ? '/var/lib/vz' : `/mnt/pve/${name}`
}

/** Returns the `startall` of the boot in which the lab finds a node. */
function createEarlierStartAll(world: World, { name, bootedMs }: Node): Task {
  const endMs = Math.min(world.nowMs, bootedMs + 60_000)
  const times = { startMs: Math.min(endMs, bootedMs + 30_000), endMs, endsAtMs: endMs }
  const result = { status: 'OK', finalStatus: 'OK', lines: [] }
  return { node: name, type: 'startall', id: '', user: 'root@pam', serial: 0, ...times, ...result }
}

/** Initialises membership, quorum and the LRMs as if the nodes had been connected since they booted. */
function initialiseMembership(cluster: Cluster, bootTimeMs: number): void {
  for (const node of cluster.nodes) {
    for (const peer of cluster.nodes) {
      if (peer === node) continue
      const heard = canReceiveMessages(cluster, node, peer)
      Object.assign(getOrCreatePeer(node, peer.name), { heard, reachabilityChangedAtMs: bootTimeMs, member: heard })
    }
  }
  for (const node of cluster.nodes) {
    node.quorate = node.running && countPresentVotes(cluster, node) >= quorumThreshold(cluster)
    const hasStartedServices = cluster.ha.services.some(
      (service) => service.node === node.name && service.state === 'started',
    )
    if (hasStartedServices && node.quorate) node.lrm.state = 'active'
  }
}

function assertNodeExists(cluster: Cluster, name: string, guest: string): void {
  if (!cluster.nodes.some((node) => node.name === name)) {
    throw new RangeError(`${guest} is on ${name}, which is not a node of ${cluster.name}`)
  }
}

function createNode(world: World, spec: NodeSpec, index: number, bootTimeMs: number): Node {
  const host = findHost(world, spec.host)
  if (host === undefined) throw new RangeError(`the lab has no host ${spec.host} to be a node`)
  const running = host.state === 'up'
  const kernel = spec.runningKernel ?? DEFAULT_KERNEL_VERSION
  return {
    name: host.name,
    id: index + 1,
    votes: spec.votes ?? 1,
    address: spec.address ?? `10.99.0.${index + 1}`,
    cpus: spec.cpus ?? 8,
    bridges: spec.bridges ?? ['vmbr0'],
    memoryBytes: spec.memoryBytes ?? 32 * GIB,
    ownMemoryBytes: 0,
    host,
    health: createNodeHealth(),
    running,
    hostState: host.state,
    hostEpoch: host.epoch,
    bootedMs: bootTimeMs,
    stopping: undefined,
    leftCleanly: false,
    lastBootEndReason: 'abrupt',
    peers: {},
    quorate: false,
    quorumSinceMs: bootTimeMs,
    frozenSnapshot: undefined,
    lrm: {
      state: 'wait_for_agent_lock',
      mode: 'active',
      sinceMs: bootTimeMs,
      waitingSinceMs: undefined,
      timestampMs: world.nowMs,
      lockMs: Number.NEGATIVE_INFINITY,
      keepAliveStoppedAtMs: undefined,
      fenceCountdownStep: 0,
    },
    boots: [],
    bootCount: 0,
    journalLineCount: 0,
    lastAutostartBootCount: running ? 1 : 0,
    maintenance: false,
    clockSkewMs: spec.clockSkewMs ?? 0,
    wakeAddress: spec.wakeAddress,
    updates: spec.updates ?? [],
    runningKernel: kernel,
    newestKernel: spec.newestKernel ?? kernel,
    certificateExpiresAtMs: world.nowMs + (spec.certificateExpiresInMs ?? 600 * DAY_MS),
    watchdogMuxStopped: false,
    qdeviceStopped: false,
  }
}

function createGuest(world: World, spec: GuestSpec, defaultStorage: string, bootTimeMs: number): Guest {
  const type = spec.type ?? 'qemu'
  const running = spec.running ?? spec.template !== true
  return {
    id: `${type}/${spec.vmid}`,
    vmid: spec.vmid,
    type,
    name: spec.name,
    node: spec.node,
    running: running && world.hosts.some(({ name, state }) => name === spec.node && state === 'up'),
    sinceMs: bootTimeMs + 60_000,
    startsAtMs: undefined,
    shutdownMs: spec.shutdownMs ?? 0,
    createdMs: bootTimeMs - DAY_MS,
    template: spec.template ?? false,
    tags: spec.tags ?? [],
    onboot: spec.onboot ?? false,
    startup: spec.startup,
    agent: spec.agent ?? false,
    lock: spec.lock,
    watchdog: spec.watchdog,
    addresses: spec.addresses ?? [],
    internalAddresses: spec.internalAddresses,
    applications: spec.applications ?? [],
    webPage: spec.webPage,
    snapshots: [],
    backups: spec.backups ?? [],
    cores: spec.cores ?? 1,
    memoryBytes: (spec.memoryMiB ?? 512) * 1024 ** 2,
    usedMemoryBytes: spec.usedMemoryMiB === undefined ? undefined : spec.usedMemoryMiB * 1024 ** 2,
    storage: spec.storage ?? defaultStorage,
    hasPassthrough: spec.hasPassthrough,
    devices: spec.devices,
    seed: spec.copyOf === undefined ? undefined : `${type}/${spec.copyOf}`,
    haNodes: spec.haNodes,
    maxRelocate: spec.maxRelocate,
    bridge: spec.bridge ?? 'vmbr0',
    mapping: spec.mapping,
  }
}

function createHa(world: World, spec: ClusterSpec, nodes: readonly Node[], guests: readonly Guest[]): Cluster['ha'] {
  const services = guests.flatMap((guest): Service[] => {
    const requestedState = spec.guests?.find(({ vmid }) => vmid === guest.vmid)?.ha
    if (requestedState === undefined) return []
    const sid = `${guest.type === 'qemu' ? 'vm' : 'ct'}:${guest.vmid}`
    const { node } = guest
    return [
      { sid, guest: guest.id, requestedState, state: requestedState, node, sinceMs: world.nowMs, target: undefined },
    ]
  })
  return {
    services,
    master: services.length === 0 ? undefined : nodes.find(({ running }) => running)?.name,
    masterTimestampMs: world.nowMs,
    masterHealthy: true,
    isMasterLockReleased: false,
    nodeStates: Object.fromEntries(nodes.map(({ name }) => [name, 'online' as const])),
    unknownSinceMs: {},
    armed: 'armed',
    mode: undefined,
    armedSinceMs: world.nowMs,
  }
}

import { once } from 'node:events'
import { expect, onTestFinished } from 'vitest'
import { watchCluster } from '../../src/clients/proxmox/watch.ts'
import { buildClusterModel } from '../../src/core/cluster/model.ts'
import { isStallExplainedBySite } from '../../src/core/guests/hang-report.ts'
import { findGlobalResetBlocker } from '../../src/core/guests/recover.ts'
import type { GuestRecoveryPolicy } from '../../src/core/state/features/guests.ts'
import type { Input } from '../../src/core/state/types.ts'
import { GuestCommands } from '../../src/engine/guests/commands.ts'
import type { GuestMonitorDeps } from '../../src/engine/guests/deps.ts'
import { GuestMonitor } from '../../src/engine/guests/monitor.ts'
import { LAB_API_TOKEN, startLab } from '../../src/lab/servers/index.ts'
import { ALL_PRIVILEGES } from '../../src/lab/servers/pve/options.ts'
import { getGuestSystem } from '../../src/lab/world/cluster/guest-system.ts'
import type { GuestSpec } from '../../src/lab/world/cluster/spec.ts'
import { homeLab, type ProxmoxVersion } from '../../src/lab/world/index.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { Rig } from '../own-alerts/rig.ts'
import { createTestRunner } from '../support/engine/runner.ts'
import { MemoryServiceJournal } from '../support/engine/service-journal.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../support/lab/network.ts'

const NETWORK = await reserveSubnet()
const INTERVAL_MS = 30_000

export const WEB = 'qemu/100'
export const WATCHDOG = 'model=i6300esb,action=reset'
export const RECOVERY: GuestRecoveryPolicy = {
  afterMs: 120_000,
  bootGraceMs: 240_000,
  maxResetsPerOutage: 2,
  maxResetsPerDay: 3,
  clearAfterHealthyMs: 60_000,
}

export type SiteSpec = {
  /** Settings of the VM `web`, which has an agent by default. */
  readonly web?: Partial<GuestSpec>
  readonly others?: readonly GuestSpec[]
  readonly nodes?: readonly string[]
  readonly version?: ProxmoxVersion
  readonly privileges?: readonly string[]
  readonly recovery?: GuestRecoveryPolicy
  /** Whether the node package is installed, so that qmeventd logs events. */
  readonly qmeventd?: boolean
  readonly parts?: Partial<GuestMonitorDeps>
}

export type GuestSite = Awaited<ReturnType<typeof openGuestSite>>

/**
 * Runs the guest monitor and the real API client against the lab's Proxmox. Time passes only when the test advances it.
 */
export async function openGuestSite(spec: SiteSpec = {}) {
  const core = new Rig()
  const { lab, watch } = await startCluster(spec, core)
  const cluster = lab.world.clusters[0]!
  for (const node of cluster.nodes) node.logsQemuEvents = spec.qmeventd
  const guest = (id = WEB) => cluster.guests.find((each) => each.id === id)!
  const inputs: Input[] = []
  const store = new MemoryServiceJournal()
  const { signal } = new AbortController()
  const advance = async (ms: number) => {
    core.pass(ms)
    lab.advanceToNow()
  }
  const clock = { pace: 1, now: () => core.now, sleep: advance }
  const vms = watch.vms!(signal)
  // The runner gets the same object as the monitor, so that tests can observe its calls.
  const watches = () => [Object.assign(watch, { vms: () => vms })]
  const runner = createTestRunner({ clock, watches, state: () => core.state, gate: spec.parts?.gate })
  const parts: GuestMonitorDeps = {
    clock,
    watch,
    vms,
    runAction: (purpose, { node, vmid }, work) =>
      runner.perform({ purpose, cluster: 'main', request: { ...work, node, vmid } }),
    model: () => buildClusterModel(watch.views(), core.now),
    intervalMs: INTERVAL_MS,
    journal: store,
    dispatch: (input) => {
      inputs.push(input)
      core.change(undefined, input)
    },
    alerts: () => core.state.alerts,
    state: () => core.state,
    applications: {
      policy: () => ({ discovers: false, guests: new Map() }),
      facts: () => ({}),
      probe: async () => new Map(),
      readTitle: async () => '',
      askForOutsideName: async () => undefined,
      listTakenAddresses: () => ({ reserved: new Set(), otherClusters: new Set() }),
      readAnnouncement: () => undefined,
    },
    log: () => {},
    recovery: () => spec.recovery,
    toHoldTarget: ({ node }) => ({ host: node }),
    findGlobalHold: (target) => findGlobalResetBlocker(core.state, target, core.now),
    isStallExplained: (target) => isStallExplainedBySite(core.state, target, core.now),
    probe: async ({ id, addresses }, knownAddresses) => {
      const replies = (address: string) => guest(id).addresses.includes(address) && !getGuestSystem(guest(id)).frozen
      const probed = [...new Set([...knownAddresses, ...addresses])]
      return { responded: probed.filter(replies), unresponsive: probed.filter((address) => !replies(address)) }
    },
    runsWatchdog: () => false,
    signal,
    ...spec.parts,
  }
  await expect.poll(() => parts.model().guests.length, { interval: 5 }).toBeGreaterThan(0)
  while (parts.model().guests.some(({ agent }) => agent === undefined)) await watch.refresh(['resources', 'guests'])
  await watch.refresh(['version', 'tasks', 'storage', 'ha'])
  let monitor = new GuestMonitor(parts)
  const readJournal = async () => {
    const read = await watch.journal('pve1', {})
    if (read.ok) monitor.processJournalLines('pve1', read.value.lines)
  }
  return {
    lab,
    core,
    store,
    inputs,
    parts,
    vms,
    cluster,
    guest,
    advance,
    readJournal,
    commands: new GuestCommands(() => [monitor]),
    system: (id = WEB) => getGuestSystem(guest(id)),
    hang: (id = WEB) => lab.applyAction({ kind: 'guest-hang', guest: id }),
    monitor: () => monitor,
    guestStates: () => monitor.guestStates,
    counts: () => monitor.guestStates.getState(WEB).record.counts,
    /** Returns the messages of the events with this code. */
    messages: (code: string) =>
      inputs.flatMap((each) => (each.kind === 'noted' && each.code === code ? [each.sentence] : [])),
    isHungAlertFiring: () => core.state.alerts[`ProxmoxGuestHung/main/${WEB}`]?.state === 'firing',
    calls: (pattern: RegExp) =>
      lab
        .proxmox()
        .calls()
        .filter(({ httpMethod, path }) => pattern.test(`${httpMethod} ${path}`)),
    handleRoleChange: () => monitor.handleRoleChange(),
    restartWatchdog() {
      monitor = new GuestMonitor(parts)
    },
    /** Advances time, polling twice a minute. */
    async pass(minutes: number, beforeEach?: () => unknown) {
      for (let poll = 0; poll < 2 * minutes; poll += 1) {
        await advance(INTERVAL_MS)
        await beforeEach?.()
        // Refresh the views just often enough to keep them fresh.
        if (poll % 3 === 0) await watch.refresh(['status', 'resources', 'tasks', 'storage'])
        await monitor.poll()
      }
    },
  }
}

async function startCluster(spec: SiteSpec, core: Rig) {
  const { nodes = ['pve1'], web, others = [], version, privileges = ALL_PRIVILEGES } = spec
  const { id, secret } = LAB_API_TOKEN
  const cluster = {
    name: 'main',
    version,
    nodes: nodes.map((host) => ({ host })),
    storages: [{ name: 'nas', type: 'nfs', content: 'images', shared: true, serverHost: 'nas' }],
    guests: [{ vmid: 100, name: 'web', node: 'pve1', agent: true, ...web }, ...others].map((guest) => ({
      addresses: [`2001:db8::${guest.vmid}`],
      ...guest,
    })),
  }
  const lab = await startLab({
    spec: {
      ...homeLab(),
      hosts: homeLab().hosts.filter(({ name }) => [...nodes, 'nas'].includes(name)),
      clusters: [cluster],
    },
    network: NETWORK,
    ports: EPHEMERAL_PORTS,
    realNowMs: () => core.now.monoMs,
    proxmox: { getWallClockStartMs: () => core.now.wallMs, tokens: { [id]: { secret, grants: { '/': privileges } } } },
  })
  // With this clock the watch neither polls nor times out by itself.
  const clock: Clock = {
    pace: 1,
    now: () => core.now,
    sleep: async (ms, signal) => void (ms <= 0 || signal?.aborted || (await once(signal!, 'abort'))),
  }
  const hosts = lab.state().hosts.filter(({ name }) => nodes.includes(name))
  const endpoints = hosts.map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` }))
  const auth = { kind: 'token', id, secret: { reveal: () => secret } } as const
  const settings = {
    cluster: 'main',
    endpoints,
    auth,
    tls: { verify: false },
    pollMs: 15_000,
    timeoutMs: 10_000,
  } as const
  const watch = watchCluster(settings, { clock, random: () => 0 })
  onTestFinished(async () => {
    await watch.close()
    await lab.stop()
  })
  await watch.refresh(['status'])
  await watch.refresh(['resources'])
  return { lab, watch }
}

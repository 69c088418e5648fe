import type { Configuration } from '../../config/configuration.ts'
import type { HoldTarget } from '../../core/actions/holds-rules.ts'
import { DEFAULT_POLL_MS } from '../../core/cluster/freshness.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { siteHold } from '../../core/guests/recover.ts'
import { isPossiblyBeingPatched } from '../../core/patching/inventory.ts'
import { icmp } from '../../drivers/probes/icmp.ts'
import { GuestCommands } from '../../engine/guests/commands.ts'
import { GuestMonitor } from '../../engine/guests/monitor.ts'
import { GuestOrderService } from '../../engine/guests/orders.ts'
import { GuestProbes, hostOfGuest } from '../../engine/guests/probes.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import { ownAddresses } from '../configuration/surroundings.ts'
import type { ClusterServiceParts } from './parts.ts'

type GuestServiceParts = Pick<
  ClusterServiceParts,
  'clock' | 'write' | 'feed' | 'state' | 'log' | 'gate' | 'patchRuns' | 'clients'
> & {
  readonly configuration: () => Configuration
  readonly hostOf: (cluster: string, node: string) => string | undefined
}

type RunningMonitor = { readonly monitor: GuestMonitor; readonly stop: () => Promise<void> }

/**
 * Monitors the VMs of each cluster for hangs and resets. On a reload, the observations of unchanged clusters are kept.
 */
export class GuestService {
  readonly commands = new GuestCommands(() => this.#monitors())
  readonly orders: GuestOrderService
  readonly #parts: GuestServiceParts
  readonly #runningMonitors = new Map<ClusterWatch, RunningMonitor>()
  readonly #probes: GuestProbes

  constructor(parts: GuestServiceParts) {
    this.#parts = parts
    this.orders = new GuestOrderService({
      ...parts,
      watches: () => [...this.#runningMonitors.keys()],
      perform: (action) => parts.clients.actions.perform(action),
      targetOf: (guest, model) => ({
        node: guest.node,
        host: parts.hostOf(model.cluster, guest.node),
        patching: isPossiblyBeingPatched(parts.patchRuns(), guest, model),
      }),
    })
    this.#probes = new GuestProbes({ icmp, ownAddresses, state: parts.state, hosts: () => parts.configuration().hosts })
  }

  async use(watches: readonly ClusterWatch[]): Promise<void> {
    for (const [watch, { stop }] of this.#runningMonitors) {
      if (watches.includes(watch)) continue
      await stop()
      this.#runningMonitors.delete(watch)
    }
    for (const watch of watches) if (!this.#runningMonitors.has(watch)) this.#start(watch)
    for (const { name, subject, raised } of Object.values(this.#parts.state().alerts)) {
      if (name !== 'ProxmoxGuestHung' || !raised?.holds || this.monitorOf(subject.split('/')[0] ?? '')) continue
      this.#parts.feed({
        kind: 'observed',
        name,
        subject,
        holds: false,
        sentence: 'This VM’s cluster is no longer monitored.',
      })
    }
  }

  roleChanged(): void {
    for (const monitor of this.#monitors()) monitor.roleChanged()
  }

  monitorOf(cluster: string): GuestMonitor | undefined {
    return this.#monitors().find(({ parts }) => parts.watch.cluster === cluster)
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#runningMonitors.values()].map(({ stop }) => stop()))
    await Promise.all([this.commands.waitForTests(), this.#probes.close()])
  }

  #monitors(): readonly GuestMonitor[] {
    return [...this.#runningMonitors.values()].map(({ monitor }) => monitor)
  }

  #start(watch: ClusterWatch): void {
    const { clock, state, configuration, hostOf, patchRuns, clients } = this.#parts
    const { cluster, pollMs = DEFAULT_POLL_MS } = watch
    const stopping = new AbortController()
    const { signal } = stopping
    const vms = watch.vms?.(signal)
    if (vms === undefined) return
    const model = () => buildClusterModel(watch.views(), clock.now(), pollMs)
    const targetOf = (guest: GuestModel): HoldTarget => ({
      node: guest.node,
      host: hostOf(cluster, guest.node),
      guestHost: hostOfGuest(configuration().hosts, guest, monitor.tracks.of(guest.id).record.run.answeredAt ?? [])
        ?.name,
      patching: isPossiblyBeingPatched(patchRuns(), guest, model()),
    })
    const monitor: GuestMonitor = new GuestMonitor({
      ...this.#parts,
      journal: this.#parts,
      watch,
      vms,
      signal,
      ownAddresses,
      intervalMs: 2 * pollMs,
      model,
      alerts: () => state().alerts,
      recovery: () => configuration().proxmox.find((each) => each.cluster === cluster && each.recover)?.recovery,
      probe: (guest, known) => this.#probes.probe(guest, known, signal),
      siteHold: (guest) => siteHold(state(), targetOf(guest), clock.now()),
      act(purpose, guest, change) {
        const work = { ...change, node: guest.node, vmid: guest.vmid }
        return clients.actions.perform({ purpose, cluster, work, target: targetOf(guest) }, signal)
      },
    })
    const ended = monitor.run()
    const stop = () => {
      stopping.abort()
      return ended
    }
    this.#runningMonitors.set(watch, { monitor, stop })
  }
}

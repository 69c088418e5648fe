import type { Configuration } from '../../config/configuration.ts'
import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import { DEFAULT_POLL_MS } from '../../core/cluster/freshness.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import { getDependencies, isWatchdogGuest } from '../../core/dependencies/queries.ts'
import { isStallExplainedBySite } from '../../core/guests/hang-report.ts'
import { findGlobalResetBlocker } from '../../core/guests/recover.ts'
import { isPossiblyBeingPatched } from '../../core/patching/inventory.ts'
import { icmp } from '../../drivers/probes/icmp.ts'
import { GuestCommands } from '../../engine/guests/commands.ts'
import { GuestMonitor } from '../../engine/guests/monitor.ts'
import { GuestOrderService } from '../../engine/guests/orders.ts'
import { findHostForGuest, GuestProbes } from '../../engine/guests/probes.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import { listLocalAddresses } from '../configuration/machine-facts.ts'
import type { ClusterServiceDeps } from './deps.ts'

type GuestServiceDeps = Pick<
  ClusterServiceDeps,
  'clock' | 'write' | 'dispatch' | 'state' | 'log' | 'gate' | 'patchRuns' | 'clients'
> & {
  readonly getReadiness: (cluster: string) => ReadinessFacts | undefined
  readonly configuration: () => Configuration
  readonly findHostName: (cluster: string, node: string) => string | undefined
}

type RunningMonitor = { readonly monitor: GuestMonitor; readonly stop: () => Promise<void> }

/**
 * Monitors the VMs of each cluster for hangs and resets. A configuration reload keeps the monitoring state of unchanged
 * clusters.
 */
export class GuestService {
  readonly commands = new GuestCommands(() => this.#monitors())
  readonly orders: GuestOrderService
  readonly #deps: GuestServiceDeps
  readonly #runningMonitors = new Map<ClusterWatch, RunningMonitor>()
  readonly #probes: GuestProbes

  constructor(deps: GuestServiceDeps) {
    this.#deps = deps
    this.orders = new GuestOrderService({
      ...deps,
      watches: () => [...this.#runningMonitors.keys()],
      perform: (action) => deps.clients.actions.perform(action),
      toHoldTarget: this.toHoldTarget,
    })
    this.#probes = new GuestProbes({
      icmp,
      ownAddresses: listLocalAddresses,
      state: deps.state,
      hosts: () => deps.configuration().hosts,
    })
  }

  readonly toHoldTarget = (guest: GuestModel, model: ClusterModel): HoldTarget => {
    const { findHostName, configuration, patchRuns } = this.#deps
    const knownAddresses = this.getMonitor(model.cluster)?.guestStates.getState(guest.id).record.run.answeredAt ?? []
    return {
      node: guest.node,
      host: findHostName(model.cluster, guest.node),
      guestHost: findHostForGuest(configuration().hosts, guest, knownAddresses)?.name,
      patching: isPossiblyBeingPatched(patchRuns(), guest, model),
    }
  }

  async configure(watches: readonly ClusterWatch[]): Promise<void> {
    for (const [watch, { stop }] of this.#runningMonitors) {
      if (watches.includes(watch)) continue
      await stop()
      this.#runningMonitors.delete(watch)
    }
    for (const watch of watches) if (!this.#runningMonitors.has(watch)) this.#start(watch)
    for (const { name, subject, raised } of Object.values(this.#deps.state().alerts)) {
      if (name !== 'ProxmoxGuestHung' || !raised?.holds || this.getMonitor(subject.split('/')[0] ?? '')) continue
      this.#deps.dispatch({
        kind: 'observed',
        name,
        subject,
        holds: false,
        sentence: 'This VM’s cluster is no longer monitored.',
      })
    }
  }

  handleRoleChange(): void {
    for (const monitor of this.#monitors()) monitor.handleRoleChange()
  }

  getMonitor(cluster: string): GuestMonitor | undefined {
    return this.#monitors().find(({ deps }) => deps.watch.cluster === cluster)
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#runningMonitors.values()].map(({ stop }) => stop()))
    await Promise.all([this.commands.waitForHangTests(), this.#probes.close()])
  }

  #monitors(): readonly GuestMonitor[] {
    return [...this.#runningMonitors.values()].map(({ monitor }) => monitor)
  }

  #start(watch: ClusterWatch): void {
    const { clock, state, configuration, clients } = this.#deps
    const { cluster, pollMs = DEFAULT_POLL_MS } = watch
    const stopController = new AbortController()
    const { signal } = stopController
    const vms = watch.vms?.(signal)
    if (vms === undefined) return
    const model = () => buildClusterModel(watch.views(), clock.now(), pollMs)
    const toHoldTarget = (guest: GuestModel) => this.toHoldTarget(guest, model())
    const monitor: GuestMonitor = new GuestMonitor({
      ...this.#deps,
      journal: this.#deps,
      watch,
      vms,
      signal,
      runsWatchdog: ({ id }) => isWatchdogGuest(getDependencies(state()), cluster, id),
      intervalMs: 2 * pollMs,
      model,
      alerts: () => state().alerts,
      recovery: () => configuration().proxmox.find((entry) => entry.cluster === cluster && entry.recover)?.recovery,
      probe: (guest, knownAddresses) => this.#probes.probe(guest, knownAddresses, signal),
      toHoldTarget,
      findGlobalHold: (target) => findGlobalResetBlocker(state(), target, clock.now()),
      isStallExplained: (target) => isStallExplainedBySite(state(), target, clock.now()),
      runAction(purpose, guest, change) {
        const request = { ...change, node: guest.node, vmid: guest.vmid }
        return clients.actions.perform({ purpose, cluster, request, target: toHoldTarget(guest) }, signal)
      },
    })
    const runPromise = monitor.run()
    const stop = () => {
      stopController.abort()
      return runPromise
    }
    this.#runningMonitors.set(watch, { monitor, stop })
  }
}

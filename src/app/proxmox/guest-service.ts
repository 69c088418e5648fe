import { toApplicationPolicy } from '../../config/applications.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import { isAlert } from '../../core/alert-catalog/names.ts'
import type { ClusterInputs } from '../../core/checks/frame/context.ts'
import { DEFAULT_POLL_MS } from '../../core/cluster/freshness.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { getDependencies, isWatchdogGuest } from '../../core/dependencies/queries.ts'
import { formatHostAndPort, toApplication } from '../../core/guests/applications/ports.ts'
import { isStallExplainedBySite } from '../../core/guests/hang-report.ts'
import { findGlobalResetBlocker } from '../../core/guests/recover.ts'
import { isPossiblyBeingPatched } from '../../core/patching/inventory.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import type { Witness } from '../../core/state/features/witnesses.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import { http } from '../../drivers/probes/http.ts'
import { https } from '../../drivers/probes/https.ts'
import { icmp } from '../../drivers/probes/icmp.ts'
import { tcp } from '../../drivers/probes/tcp.ts'
import { ApplicationProbes, formatNameServer } from '../../engine/guests/applications/probes.ts'
import { allowRestarts, answerApplications } from '../../engine/guests/applications/tracker.ts'
import { GuestCommands } from '../../engine/guests/commands.ts'
import type { ApplicationDeps } from '../../engine/guests/deps.ts'
import { GuestMonitor } from '../../engine/guests/monitor.ts'
import { GuestOrderService } from '../../engine/guests/orders.ts'
import { findHostForGuest, GuestProbes } from '../../engine/guests/probes.ts'
import { GuestRemedyService } from '../../engine/guests/remedies.ts'
import { WitnessProber } from '../../engine/guests/witnesses/prober.ts'
import { askNameServer } from '../../io/dns/system.ts'
import { startPages } from '../../io/http-client/start-page.ts'
import type { ApplicationChoices } from '../../ports/applications.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { GuestOrderRequest } from '../../ports/guest-orders.ts'
import { listLocalAddresses } from '../configuration/machine-facts.ts'
import { isLeaderRecording, listReservedAddresses, readAnnouncement } from './application-inputs.ts'
import type { ClusterServiceDeps, GuestAccess } from './deps.ts'
import { askForOutsideName } from './outside-names.ts'

type GuestServiceDeps = Pick<
  ClusterServiceDeps,
  | 'clock'
  | 'write'
  | 'dispatch'
  | 'state'
  | 'log'
  | 'gate'
  | 'patchRuns'
  | 'clients'
  | 'store'
  | 'readCancelButtons'
  | 'guestAccess'
  | 'watchMarks'
> & {
  readonly getCheckInputs: (cluster: string) => ClusterInputs | undefined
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
  readonly remedies: GuestRemedyService
  readonly witnesses: WitnessProber
  readonly #deps: GuestServiceDeps
  readonly #runningMonitors = new Map<ClusterWatch, RunningMonitor>()
  readonly #probes: GuestProbes
  readonly #applicationProbes = new ApplicationProbes({ http, https, tcp }, askNameServer)
  readonly applicationChoices: ApplicationChoices = {
    choose: ({ cluster, guest, by }, choice) =>
      this.getMonitor(cluster)?.applications.choose(guest, choice, by) ??
      failure('not-found', `There is no cluster named ${cluster}.`),
    previewChoice: (request, choice) => {
      const found = this.#findGuest(request)
      if (!found.ok) return undefined
      const {
        guest,
        monitor: { applications },
      } = found
      return {
        report: applications.describe(guest, choice),
        restarts: applications.createRestartPredictor()(guest, choice),
        sideEffects: applications.describeSideEffects(guest, choice),
      }
    },
    getFirstScan: () => {
      const scans = this.#monitors().flatMap(({ applications }) => applications.firstScan.getProgress() ?? [])
      if (scans.length === 0) return undefined
      return {
        scannedGuests: scans.reduce((sum, { scannedGuests }) => sum + scannedGuests, 0),
        totalGuests: scans.reduce((sum, { totalGuests }) => sum + totalGuests, 0),
      }
    },
    confirmAll: (by) => {
      const targets = this.#monitors().flatMap(({ applications }) => applications.planConfirmations())
      return answerApplications(targets, { ...this.#deps, journal: this.#deps }, by)
    },
    answer: (requests, by) => {
      const found = this.#findTargets(requests)
      if (!found.ok) return found
      const targets = found.targets.map(({ tracker, guest, requests: answers }) => ({ tracker, guest, answers }))
      return answerApplications(targets, { ...this.#deps, journal: this.#deps }, by)
    },
    allowRestarts: (requests, by) => {
      const found = this.#findTargets(requests)
      return found.ok ? allowRestarts(found.targets, { ...this.#deps, journal: this.#deps }, by) : found
    },
    tryCheck: async (request, check) => {
      const found = this.#findGuest(request)
      if (!found.ok) return { outcome: 'unknown', detail: found.sentence }
      return found.monitor.checker.tryOut(found.guest, toApplication(check))
    },
    previewRestart: async (request) => {
      const found = this.#findGuest(request)
      return found.ok ? found.monitor.restarts.previewOrder(found.guest) : { hold: found, warnings: [] }
    },
    restart: async (request) => {
      const found = this.#findGuest(request)
      return found.ok ? found.monitor.restarts.runOrder(found.guest, request.by) : found
    },
  }

  constructor(deps: GuestServiceDeps) {
    this.#deps = deps
    this.orders = new GuestOrderService({
      ...deps,
      getReadiness: (cluster) => deps.getCheckInputs(cluster)?.evidence?.readiness,
      getMonitor: (cluster) => this.getMonitor(cluster),
      watches: () => [...this.#runningMonitors.keys()],
      perform: (action) => deps.clients.actions.perform(action),
      toHoldTarget: this.toHoldTarget,
    })
    this.remedies = new GuestRemedyService(this.orders, (cluster) => this.getMonitor(cluster))
    const { guestAccess } = deps
    this.witnesses = new WitnessProber({
      clock: deps.clock,
      drivers: { icmp, http, https },
      state: deps.state,
      getCluster: (cluster) => this.getMonitor(cluster)?.deps,
      forward: guestAccess && ((witness) => forwardWitness(witness, guestAccess)),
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
      if (!isAlert(name, 'ProxmoxGuestHung') || !raised?.holds || this.getMonitor(subject.split('/')[0] ?? '')) continue
      this.#deps.dispatch({
        kind: 'observed',
        name: 'ProxmoxGuestHung',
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
    await Promise.all([
      this.commands.waitForHangTests(),
      this.#probes.close(),
      this.#applicationProbes.close(),
      this.witnesses.close(),
    ])
  }

  #findGuest({
    cluster,
    guest: id,
  }: GuestOrderRequest): Result<{ monitor: GuestMonitor; guest: GuestModel }, CodedFailure<'not-found'>> {
    const monitor = this.getMonitor(cluster)
    const guest = monitor?.deps.model().guests.find((each) => each.id === id && !each.template)
    if (monitor && guest) return { ok: true, monitor, guest }
    const owner = (monitor && findOnlyNode(monitor.deps.state())) ?? `Cluster ${cluster}`
    return failure('not-found', `${owner} has no guest ${id}.`)
  }

  #monitors(): readonly GuestMonitor[] {
    return [...this.#runningMonitors.values()].map(({ monitor }) => monitor)
  }

  #createApplicationDeps(cluster: string, signal: AbortSignal): ApplicationDeps {
    const { clock, configuration, state, getCheckInputs, findHostName, guestAccess, watchMarks, gate } = this.#deps
    const getPolicy = memoizeByIdentity(({ applications }: Configuration) => toApplicationPolicy(applications, cluster))
    const send: ApplicationDeps['probe'] = (targets) => this.#applicationProbes.probe(targets, signal)
    return {
      policy: () => getPolicy(configuration()),
      facts: () => getCheckInputs(cluster)?.evidence ?? {},
      getCheckInputs: () => getCheckInputs(cluster),
      probe: (targets) => guestAccess?.probe(targets, send) ?? send(targets),
      async readTitle(target) {
        const reached = guestAccess === undefined ? target : guestAccess.forward(target)
        return (
          reached &&
          startPages.readTitle(`${reached.protocol}://${formatHostAndPort(reached.host, reached.port)}/`, signal)
        )
      },
      askForOutsideName: (target) =>
        askForOutsideName(formatNameServer(target), configuration(), clock.now().wallMs, signal),
      labAddresses: guestAccess?.addresses,
      listTakenAddresses: (model) => {
        const others = this.#monitors().flatMap(({ deps }) => (deps.watch.cluster === cluster ? [] : deps.model()))
        const otherGuests = others.flatMap(({ guests }) => guests.filter(({ running }) => running))
        return {
          reserved: listReservedAddresses(configuration(), state(), [model, ...others], findHostName, getCheckInputs),
          otherClusters: new Set(otherGuests.flatMap(({ addresses }) => addresses)),
        }
      },
      marks: watchMarks,
      isLeaderRecording: () => gate !== undefined && isLeaderRecording(gate.status()),
      readAnnouncement: ({ id }, record) => readAnnouncement(this.#deps, state(), `${cluster}/${id}`, record),
    }
  }

  #start(watch: ClusterWatch): void {
    const { clock, state, configuration, clients, guestAccess } = this.#deps
    const { cluster, pollMs = DEFAULT_POLL_MS } = watch
    const stopController = new AbortController()
    const { signal } = stopController
    const vms = watch.vms?.(signal)
    if (vms === undefined) return
    const model = () => buildClusterModel(watch.views(), clock.now(), pollMs)
    const { toHoldTarget } = this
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
      probe: guestAccess?.ping ?? ((guest, knownAddresses) => this.#probes.probe(guest, knownAddresses, signal)),
      toHoldTarget,
      applications: this.#createApplicationDeps(cluster, signal),
      findGlobalHold: (target) => findGlobalResetBlocker(state(), target, clock.now()),
      isStallExplained: (target) => isStallExplainedBySite(state(), target, clock.now()),
      runAction(purpose, guest, change) {
        const request = { ...change, node: guest.node, vmid: guest.vmid }
        return clients.actions.perform({ purpose, cluster, request, target: toHoldTarget(guest, model()) }, signal)
      },
    })
    const runPromise = monitor.run()
    const stop = () => {
      stopController.abort()
      return runPromise
    }
    this.#runningMonitors.set(watch, { monitor, stop })
  }

  /** Returns each guest once, with the requests that name it. It fails if one of the guests is unknown. */
  #findTargets<Request extends GuestOrderRequest>(requests: readonly Request[]) {
    const targets = []
    for (const group of Map.groupBy(requests, ({ cluster, guest }) => `${cluster}/${guest}`).values()) {
      const found = this.#findGuest(group[0] as Request)
      if (!found.ok) return found
      targets.push({ tracker: found.monitor.applications, guest: found.guest, requests: group })
    }
    return { ok: true, targets } as const
  }
}

function forwardWitness(witness: Witness, guestAccess: GuestAccess): Witness | undefined {
  const { address, web } = witness
  const target = web && guestAccess.forward({ ...web, host: address })
  return web && target && { ...witness, address: target.host, web: { ...web, port: target.port } }
}

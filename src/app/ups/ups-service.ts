import { isDeepStrictEqual } from 'node:util'
import type { UpsConfiguration } from '../../config/ups.ts'
import type { Permissions } from '../../core/audit/access/privileges.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import type { ReadinessFacts } from '../../core/cluster/readiness-facts.ts'
import type { Section } from '../../core/cluster/types.ts'
import { findQdeviceProvider } from '../../core/dependencies/order.ts'
import { getDependencies } from '../../core/dependencies/queries.ts'
import { activePowerOutage } from '../../core/queries/supply.ts'
import type { Input, State } from '../../core/state/types.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { type ComingSilence, findComingSilence } from '../../core/ups/silence.ts'
import { toPowerPlanCluster } from '../../core/ups/site.ts'
import { LoginTester, type LoginTesterDeps } from '../../engine/ups/login-tests.ts'
import { checkPowerFailurePlan } from '../../engine/ups/plan-check.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { UpsControl, UpsWatch } from '../../ports/ups.ts'
import type { MacAddressReader } from '../mac-address-reader.ts'

export type UpsServiceDeps = {
  readonly clock: Clock
  readonly dispatch: (input: Input) => void
  readonly state: () => State
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
  readonly hostShell: LoginTesterDeps['hostShell']
  readonly macAddresses: MacAddressReader
  readonly getReadiness: (cluster: string) => ReadinessFacts | undefined
  readonly flushAlerts?: () => Promise<void>
  /** Returns the name of the configured host that corresponds to a node. */
  readonly findHostName: (cluster: string, node: string) => string | undefined
}

/**
 * The interval at which the cluster state is sent to the core state machine. During a power failure, the cluster is
 * also polled at this interval.
 */
const CLUSTER_REPORT_INTERVAL_MS = 5_000
const NUT_TIMEOUT_MS = 5_000
/**
 * The token's privileges are rechecked at this interval, so that missing ones are noticed long before a power failure.
 */
const PERMISSIONS_REFRESH_MS = 10 * 60_000
const MAX_WAKE_ADDRESS_AGE_MS = 10 * 60_000

/** Polls the configured UPSes, and supplies the state of the clusters to the power failure plan. */
export class UpsService {
  readonly #deps: UpsServiceDeps
  #settingsKey = ''
  #silence: ComingSilence | undefined
  #watch: UpsWatch | undefined
  #stopController = new AbortController()
  #reportLoop: Promise<void> = Promise.resolve()
  readonly #permissionsCache = new Map<string, { readonly at: Instant; readonly value: Permissions }>()

  constructor(deps: UpsServiceDeps) {
    this.#deps = deps
  }

  /** Starts polling, or restarts it if the UPS settings have changed. */
  async configure(ups: UpsConfiguration | undefined): Promise<void> {
    // `settingsKey` contains references to secrets, not their values, so rotating a secret does not restart polling.
    const settingsKey = ups === undefined ? '' : JSON.stringify({ units: ups.units, pollMs: ups.pollMs })
    if (settingsKey === this.#settingsKey) return
    this.#settingsKey = settingsKey
    await this.#stop()
    if (ups === undefined) return
    // The NUT client is loaded only if a UPS is configured, to save memory.
    const { watchNut } = await import('../../clients/nut/watch.ts')
    const { clock, dispatch } = this.#deps
    const { pollMs } = ups
    const units = ups.units.map(({ server, ...unit }) => ({ ...unit, host: server }))
    this.#watch = watchNut({ units, pollMs, timeoutMs: NUT_TIMEOUT_MS }, { clock, random: Math.random })
    this.#stopController = new AbortController()
    this.#reportLoop = this.#reportClustersLoop(this.#stopController.signal)
    this.#watch.start((readings) => {
      dispatch({ kind: 'ups-read', readings })
      this.#flushBeforeSilence()
      this.#syncLogins()
    })
  }

  /** The UPS commands that operators can use, or undefined if no UPS is configured. */
  get control(): UpsControl | undefined {
    const ups = this.#watch
    if (ups === undefined) return undefined
    const refresh = (watch: ClusterWatch) => this.#refresh(watch)
    return {
      inspect: () => ups.pollNow(),
      variables: (name) => ups.variables(name),
      commands: (name) => ups.commands(name),
      command: (name, command) => ups.command(name, command),
      set: (name, variable, value) => ups.set(name, variable, value),
      forceShutdown: (name) => ups.forceShutdown(name),
      checkPlan: () => checkPowerFailurePlan({ ...this.#deps, ups: () => this.#watch, refresh }),
    }
  }

  async close(): Promise<void> {
    await this.#stop()
  }

  async #stop(): Promise<void> {
    this.#stopController.abort()
    await Promise.all([this.#watch?.close(), this.#reportLoop])
    this.#watch = undefined
  }

  /** upsmon and the owner do not wait for a message, so it leaves at the first sign of their shutdown. */
  #flushBeforeSilence(): void {
    const { state, clock, flushAlerts } = this.#deps
    const silence = findComingSilence(state(), clock.now())
    if (silence !== undefined && !isDeepStrictEqual(silence, this.#silence)) void flushAlerts?.()
    this.#silence = silence
  }

  /**
   * Logs in to NUT on behalf of each host, once per UPS, and logs out when the host is confirmed to be off. This delays
   * the UPS shutdown, because the primary upsmon waits for all clients to log out before it cuts the power. If the last
   * hosts are waiting for the primary in turn, every login ends. So it does in dry-run, where no host would go off.
   */
  #syncLogins(): void {
    const { state } = this.#deps
    const outage = activePowerOutage(state())
    const mustLogOut = outage?.loggedOutAt !== undefined
    for (const { host, units } of state().policy.ups?.hosts ?? []) {
      const isDone = outage?.hosts[host]?.step === 'off' || mustLogOut || outage?.dryRun === true
      for (const unit of units) {
        if (isDone) this.#watch?.release(unit, host)
        else this.#watch?.acquireLogin(unit, host)
      }
    }
  }

  async #reportClustersLoop(signal: AbortSignal): Promise<void> {
    const { clock, state, watches } = this.#deps
    const logins = new LoginTester(this.#deps)
    while (!signal.aborted) {
      logins.step(signal)
      if (activePowerOutage(state()) !== undefined) {
        await Promise.all(watches().map((watch) => watch.refresh(selectOutagePollSections(state(), watch.cluster))))
      }
      for (const watch of watches()) await this.#reportCluster(watch, signal)
      await clock.sleep(CLUSTER_REPORT_INTERVAL_MS, signal)
    }
  }

  /** Polls the cluster again, ignoring cached data, and reports its state to the core state machine. */
  async #refresh(watch: ClusterWatch): Promise<void> {
    const { signal } = this.#stopController
    this.#permissionsCache.delete(watch.cluster)
    await watch.refresh(['status', 'votes', 'ha', 'resources', 'guests'])
    await this.#reportCluster(watch, signal, 0)
  }

  /** Sends the current state of the cluster to the core state machine. */
  async #reportCluster(
    watch: ClusterWatch,
    signal: AbortSignal,
    maxAddressAgeMs = MAX_WAKE_ADDRESS_AGE_MS,
  ): Promise<void> {
    const { clock, dispatch, findHostName, macAddresses } = this.#deps
    // Skip the report if no node has responded yet. The core state machine then keeps its previous data about the
    // cluster.
    if (Object.keys(watch.views().views).length === 0) return
    const permissions = await this.#getPermissions(watch, signal)
    if (signal.aborted) return
    const model = buildClusterModel(watch.views(), clock.now(), watch.pollMs)
    const site = toPowerPlanCluster(
      model,
      (node) => findHostName(watch.cluster, node),
      permissions,
      this.#deps.getReadiness(watch.cluster),
    )
    const nodes = await Promise.all(
      site.nodes.map(async (node) => {
        const wakeable = await macAddresses.isWakeable(node, maxAddressAgeMs, signal)
        return wakeable === undefined ? node : { ...node, wakeable }
      }),
    )
    if (signal.aborted) return
    const qdeviceNode = findQdeviceProvider(getDependencies(this.#deps.state()), watch.cluster)?.node
    dispatch({ kind: 'power-site', site: { ...site, nodes, qdeviceNode } })
  }

  /** Returns the privileges of the token. The result is cached and is not refreshed during a power failure. */
  async #getPermissions(watch: ClusterWatch, signal: AbortSignal): Promise<Permissions | undefined> {
    const { clock, state } = this.#deps
    const cached = this.#permissionsCache.get(watch.cluster)
    const isFresh = cached !== undefined && elapsedMs(cached.at, clock.now()) < PERMISSIONS_REFRESH_MS
    if (isFresh || activePowerOutage(state()) !== undefined) return cached?.value
    const response = await watch.permissions(signal)
    if (!response.ok) return cached?.value
    this.#permissionsCache.set(watch.cluster, { at: clock.now(), value: response.value })
    return response.value
  }
}

/**
 * Returns the kinds of cluster data to poll during a power failure. Ceph is included so that the power failure plan
 * sees a `noout` flag that an operator has just set. Otherwise the plan would assume that it had set the flag itself,
 * and would clear it later. Once the plan has shut a node down, Ceph is skipped because it may respond slowly.
 */
function selectOutagePollSections(state: State, cluster: string): readonly Section[] {
  const site = state.powerSites[cluster]
  const outage = activePowerOutage(state)
  const hosts = Object.values(outage?.hosts ?? {})
  const readsCeph = site?.ceph === true && site.trusted && hosts.every(({ shutdownAt }) => shutdownAt === undefined)
  const sections: Section[] = readsCeph ? ['resources', 'ha', 'ceph'] : ['resources', 'ha']
  // Only the tasks show that a person is already shutting down a guest that the plan is about to stop.
  return site?.trusted && outage?.mainsBackAt === undefined ? [...sections, 'tasks'] : sections
}

import assert from 'node:assert/strict'
import { minuteOfWeek } from '../../../src/app/alerting/local-time.ts'
import { activeUpdateRun, currentHost, hasUpdateStopped } from '../../../src/core/queries/active-update.ts'
import type { ActionResult } from '../../../src/core/state/features/cluster-actions.ts'
import type { ObservationRequest, UpdateObservation } from '../../../src/core/state/features/update-observation.ts'
import type {
  HostStep,
  RunOptions,
  UpdateAction,
  UpdateOrder,
  UpdateRun,
} from '../../../src/core/state/features/updates.ts'
import type { Effect } from '../../../src/core/state/types.ts'
import { buildClusterStateForUpdate } from '../../../src/core/updates/cluster-state.ts'
import { forecastUpdate } from '../../../src/core/updates/forecast/forecast.ts'
import { createUpdateRun } from '../../../src/core/updates/orders.ts'
import { nextObservationRequest } from '../../../src/core/updates/step.ts'
import { toPowerPlanCluster } from '../../../src/core/ups/site.ts'
import type { Guest } from '../../../src/lab/world/index.ts'
import { SimulatedPackageSystem } from '../../../src/lab/world/package-system.ts'
import { readUps } from '../../../src/lab/world/ups/read.ts'
import type { Core } from '../core.ts'
import { HOUR, SECOND } from '../setup.ts'
import { Simulation } from '../simulation.ts'
import { DONE, failed, ProxmoxSide } from './proxmox-side.ts'
import { demandRestored, demandSafe } from './safety.ts'
import { type SiteOptions, updateSite } from './site.ts'

const LOOK_MS = 10 * SECOND
const MAX_LOOKS_AT_ONCE = 50

/** The simulation with rolling updates and a UPS: the whole core against the lab's cluster, on virtual time. */
export class UpdateNight {
  readonly sim: Simulation
  readonly proxmox: ProxmoxSide
  /** Where each guest ran at the start, by name. */
  readonly ranOn: Readonly<Record<string, string>>
  /** A description of every action of the update. */
  readonly actions: string[] = []
  alerts: UpdateObservation['alerts'] = []
  patching = false
  /** Kills the watchdog once this action, counted from 0, is committed: before it is sent, or after. */
  killAt?: { readonly action: number; readonly sent: boolean }
  readonly #insides: ReadonlyMap<string, SimulatedPackageSystem>
  #process = 0

  constructor(core: Core, options: SiteOptions = {}) {
    this.sim = new Simulation({
      setup: updateSite(options),
      core: { ...core, decide: (state, input, now) => core.decide(state, input, now, core.stepUpdates) },
      watch: () => ({
        decided: (_before, { effects }) => {
          for (const effect of effects) this.#take(effect)
        },
        sent: ({ op, operation }) => {
          const { target = '', purpose } = this.sim.state.operations[operation] ?? {}
          assert(
            op !== 'off' || purpose === 'operator' || !this.inside(target).activeUpgrade,
            `${target} is cut while dpkg runs`,
          )
        },
        died: () => {
          this.#process += 1
        },
      }),
    })
    this.proxmox = new ProxmoxSide(this.sim)
    this.#insides = new Map(
      this.proxmox.cluster.nodes.map((node) => [node.name, new SimulatedPackageSystem(this.sim, node)]),
    )
    this.ranOn = this.runningGuests()
    this.sim.start()
    this.#tick()
    this.sim.runFor(LOOK_MS)
  }

  /** The newest run, as stored on disk. */
  get run(): UpdateRun {
    return Object.values(this.sim.durable.updateRuns).at(-1) as UpdateRun
  }

  get results(): string {
    return this.run.hosts.map(({ host, result }) => `${host} ${result}`).join(', ')
  }

  inside(host: string): SimulatedPackageSystem {
    return this.#insides.get(host) as SimulatedPackageSystem
  }

  guest(name: string): Guest {
    return this.proxmox.cluster.guests.find((guest) => guest.name === name) as Guest
  }

  runningGuests(): Record<string, string> {
    return Object.fromEntries(
      this.proxmox.cluster.guests.flatMap(({ name, node, running }) => (running ? [[name, node]] : [])),
    )
  }

  order(order: Exclude<UpdateOrder['order'], 'prove' | 'drain'>, options: RunOptions & { force?: boolean } = {}): this {
    this.sim.deliver({ kind: 'update-order', order: { order, by: 'cli:root', ...options } })
    return this
  }

  plan(options: RunOptions = {}) {
    const { state } = this.sim
    const made = createUpdateRun(state, options, 'plan', this.sim.now())
    assert(made.ok)
    const packages = { securityOnly: made.run.securityOnly }
    const observation = this.inspect(
      made.run.hosts.map(({ host, cluster }) => ({ host, cluster, packages, migrationConstraints: true })),
    )
    return forecastUpdate({ ...made, state, observation, now: this.sim.now() })
  }

  until(what: string, holds: () => boolean): this {
    if (!this.sim.runUntilTrue(holds, 4 * HOUR)) assert.fail(`never ${what}: ${this.#report()}`)
    return this
  }

  reaches(host: string, step: HostStep): this {
    return this.until(
      `${host} ${step}`,
      () => currentHost(this.run)?.host === host && currentHost(this.run)?.step === step,
    )
  }

  installs(host: string): this {
    return this.until(`dpkg on ${host}`, () => this.inside(host).activeUpgrade !== undefined)
  }

  settles(): this {
    return this.until('an end', () => this.run.ended !== undefined || hasUpdateStopped(this.run))
  }

  /** Checks that the run finishes and that everything is restored. */
  finishes(guests = this.ranOn): this {
    this.settles()
    assert(this.run.ended, this.#report())
    demandRestored(this)
    assert.deepEqual(this.runningGuests(), guests)
    return this
  }

  /** Checks that the run stops for this reason and raises an alert. */
  stops(code: string, sentence = /./): this {
    this.settles()
    assert.equal(this.run.paused?.code, code, this.#report())
    assert.match(this.run.paused.sentence, sentence)
    assert(this.sim.inbox.fires('UpdateStopped'), 'nobody is called')
    return this
  }

  inspect(wanted: ObservationRequest): UpdateObservation {
    const at = this.sim.now()
    const hosts = wanted.map(({ host, unit, packages, migrationConstraints: isAsked }) => {
      const guests = this.proxmox.cluster.guests.filter(({ node, running }) => isAsked && running && node === host)
      const migrationConstraints = Object.fromEntries(
        guests.map((guest) => [guest.id, this.proxmox.migrationConstraints(guest)]),
      )
      const inside = this.inside(host)
      return [
        host,
        {
          inspection: inside.inspect(unit),
          upgradeCheck: packages && inside.check(packages.securityOnly),
          migrationConstraints,
        },
      ]
    })
    const sources = {
      findHostName: (node: string) => node,
      freshnessCutoff: at,
      storagesByNode: this.proxmox.storagesByNode(),
    }
    const model = wanted.length === 0 ? undefined : this.proxmox.model()
    const clusterStates =
      model === undefined
        ? {}
        : {
            main: buildClusterStateForUpdate(model, {
              ...sources,
              cephFacts: this.proxmox.cephFacts(model),
              dependencies: this.proxmox.dependencies(model),
            }),
          }
    return {
      at,
      clusterStates,
      hosts: Object.fromEntries(hosts),
      alerts: this.alerts,
      isPatching: this.patching,
      minuteOfWeek: minuteOfWeek(at.wallMs, undefined),
    }
  }

  readUps(): void {
    const { sim } = this
    for (const ups of sim.world.upses) {
      const { name, status, chargePercent, runtimeMs } = readUps(sim.world, ups)
      const reading = {
        ups: name,
        at: sim.now(),
        hearing: 'heard',
        connection: 1,
        status,
        chargePercent,
        runtimeMs,
      } as const
      sim.deliver({ kind: 'ups-read', readings: [reading] })
      const model = this.proxmox.model()
      if (model.trusted) sim.deliver({ kind: 'power-site', site: toPowerPlanCluster(model, (node) => node) })
    }
  }

  #report(): string {
    const { paused, waiting, ended } = this.run ?? {}
    return `${(paused ?? waiting ?? ended)?.sentence}\n${this.sim.story(20)}`
  }

  #tick(): void {
    const { sim } = this
    sim.at(sim.nowMs + LOOK_MS, () => this.#tick())
    for (const inside of this.#insides.values()) inside.follow()
    this.readUps()
    this.#show(0)
  }

  /** Gives the update its next observation. As in the engine, another one follows immediately after any progress. */
  #show(looks: number): void {
    const { sim } = this
    assert(looks < MAX_LOOKS_AT_ONCE, 'the update goes round in circles')
    const run = sim.running ? activeUpdateRun(sim.state) : undefined
    const wanted = run && nextObservationRequest(sim.state, run, sim.now())
    if (run === undefined || wanted === undefined) return
    sim.deliver({ kind: 'update-observation', run: run.id, turn: run.turn, observation: this.inspect(wanted) })
    if (activeUpdateRun(sim.state)?.turn !== run.turn) sim.at(sim.nowMs + 1, () => this.#show(looks + 1))
  }

  #take(effect: Effect): void {
    if (effect.kind !== 'action' && effect.kind !== 'update-action') return
    const { sim } = this
    const process = this.#process
    const end = (result: ActionResult) => {
      if (process === this.#process) sim.deliver({ kind: 'action-result', action: effect.action.id, result })
    }
    if (sim.diskFull) sim.at(sim.nowMs, () => end(failed('The disk is full.')))
    else if (effect.kind === 'action') this.proxmox.act(effect.action, end)
    else this.#act(effect.action, end)
  }

  #act(action: UpdateAction, end: (result: ActionResult) => void): void {
    const { sim, killAt } = this
    const { work, host } = action
    demandSafe(this, action)
    if (killAt?.action === this.actions.length) {
      this.killAt = undefined
      sim.at(sim.nowMs, () => sim.crash({ downMs: 5 * SECOND }))
      if (!killAt.sent) return
    }
    this.actions.push(this.run.lastAction?.what ?? '')
    if ('guest' in work || 'method' in work || work.do === 'ceph-flags') return this.proxmox.act(work, end)
    const outcome = this.inside(host).runAction(work)
    sim.at(sim.nowMs + SECOND, () => end(outcome.ok ? DONE : failed(outcome.sentence)))
  }
}

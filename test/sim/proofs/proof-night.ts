import assert from 'node:assert/strict'
import { currentHost } from '../../../src/core/queries/active-update.ts'
import { findLatestRecoveryProof } from '../../../src/core/queries/proofs.ts'
import type { OutletTestOptions } from '../../../src/core/state/features/proofs.ts'
import { getHostRecord } from '../../../src/core/state/initial.ts'
import type { HostPolicy } from '../../../src/core/state/policy.ts'
import type { Effect, Input, State } from '../../../src/core/state/types.ts'
import { addMs } from '../../../src/core/time.ts'
import { createOutletTestRun } from '../../../src/core/updates/orders.ts'
import { planOutletTest } from '../../../src/core/updates/proof/plan.ts'
import { findHost } from '../../../src/lab/world/index.ts'
import { readUps } from '../../../src/lab/world/ups/read.ts'
import type { Core } from '../core.ts'
import { HOUR, MINUTE } from '../setup.ts'
import type { SiteOptions } from '../updates/site.ts'
import { UpdateNight } from '../updates/update-night.ts'

export type ProofSiteOptions = SiteOptions & {
  readonly meters?: false
  /** Whether the watchdog is still in its start-up grace period, in which it refuses a test. */
  readonly hasJustStarted?: true
}
export type ProofStories = Readonly<Record<string, (open: (options?: ProofSiteOptions) => ProofNight) => void>>
type Options = Partial<OutletTestOptions>

/** The simulation of rolling updates, with the orders of a recovery test and a check of the world at every OFF. */
export class ProofNight extends UpdateNight {
  /** The effects of all decisions that were not device commands or probes. */
  readonly effects: Effect[] = []
  /** The hosts for whose test an OFF was issued. */
  readonly cuts: string[] = []
  readonly #running: { decide: Core['decide']; night?: ProofNight }

  constructor(core: Core, options: ProofSiteOptions = {}) {
    const running: { decide: Core['decide']; night?: ProofNight } = { decide: core.decide }
    const decide: Core['decide'] = (state, input, now, stepUpdates) => {
      const decision = running.decide(state, options.meters === false ? withoutWatts(input) : input, now, stepUpdates)
      for (const effect of decision.effects) if (running.night) running.night.#check(decision.state, effect)
      return decision
    }
    super({ ...core, decide }, options)
    running.night = this
    this.#running = running
    if (!options.hasJustStarted) this.sim.runFor(this.sim.policy.startupGraceMs + this.sim.policy.intervalMs)
  }

  /** Lets another function make all further decisions. */
  handOverTo(decide: Core['decide']): void {
    this.#running.decide = decide
  }

  /** Pretends that a test has proved these hosts some days ago. */
  proved(daysAgo: number, ...hosts: string[]): this {
    for (const host of hosts) {
      const outlets = [`strip/${Number(host.at(-1)) - 1}`]
      const proofs = [{ at: addMs(this.sim.now(), -daysAgo * 24 * HOUR), by: 'test', outlets } as const]
      const value = { ...getHostRecord(this.sim.state, host), provenOutlets: outlets, proofs }
      this.sim.rewrite({ collection: 'hosts', key: host, value })
    }
    return this
  }

  /** Swaps the power cables of two hosts. */
  swapPlugs(one: string, other: string): this {
    const to = (host: string) => [{ strip: 'strip', outlet: Number(host.at(-1)) - 1 }]
    this.sim.applyAction({ kind: 'replug', host: one, supplies: to(other) })
    this.sim.applyAction({ kind: 'replug', host: other, supplies: to(one) })
    return this
  }

  keepsOffAfterPowerLoss(host: string): this {
    Object.assign(findHost(this.sim.world, host) ?? {}, { powerRestorePolicy: 'stay-off' })
    return this
  }

  /** Presses the power button once the host has missed its boot grace period. */
  startsLate(host: string): this {
    this.until('the end of the boot grace', () => this.run.hosts.some(({ proof }) => proof?.overdueAt !== undefined))
    this.sim.applyAction({ kind: 'press-power-button', host })
    return this
  }

  configure(host: string, part: Partial<HostPolicy>): this {
    const { policy } = this.sim
    this.sim.reload({
      ...policy,
      hosts: policy.hosts.map((each) => (each.name === host ? { ...each, ...part } : each)),
    })
    return this
  }

  planProof({ host = 'pve1', ...options }: Options = {}) {
    const { state } = this.sim
    const made = createOutletTestRun(state, host, 'plan', this.sim.now())
    assert(made.ok)
    const observation = this.inspect([{ host, cluster: 'main', migrationConstraints: true }])
    return planOutletTest({ ...made, state, options: { host, ...options }, observation, now: this.sim.now() }).plan
  }

  /** Orders a test, and returns the answer. */
  ask(
    { host = 'pve1', ...options }: Options = {},
    observation = this.inspect([{ host, cluster: 'main', migrationConstraints: true }]),
  ) {
    this.sim.deliver({ kind: 'update-order', order: { order: 'prove', by: 'anna', host, ...options, observation } })
    return this.sim.answers.at(-1)
  }

  prove(options: Options = {}): this {
    const answer = this.ask(options)
    assert(answer?.ok, answer?.sentence)
    return this
  }

  /** Orders a drain of pve1, and returns the answer. */
  drain(forMs?: number) {
    const observation = this.inspect([{ host: 'pve1', cluster: 'main', migrationConstraints: true }])
    const order = { order: 'drain', by: 'anna', host: 'pve1', reason: 'a new disk', forMs, observation } as const
    this.sim.deliver({ kind: 'update-order', order })
    return this.sim.answers.at(-1)
  }

  waitsWith(code: string): this {
    return this.until(`a wait for ${code}`, () => this.run.waiting?.code === code)
  }

  endMaintenance(): this {
    this.sim.order({ order: 'maintenance-end', host: 'pve1', by: 'anna' })
    return this
  }

  /** Checks that a test is refused for this reason, and that nothing happens. */
  refuses(code: string, options: Options = {}): this {
    const answer = this.ask(options)
    assert.deepEqual([answer?.ok, answer?.code], [false, code], answer?.sentence)
    assert.deepEqual(this.sim.durable.updateRuns, {})
    return this
  }

  /** The test of the host that the run is working on, or else of its first host. */
  get proof() {
    return (currentHost(this.run) ?? this.run.hosts[0])?.proof
  }

  lastProof(host = 'pve1') {
    return findLatestRecoveryProof(
      this.sim.state,
      this.sim.policy.hosts.find(({ name }) => name === host) as HostPolicy,
    )
  }

  /** Runs until the cut has been requested, which is before any command has been sent for it. */
  requestsCut(): this {
    return this.until('the request to cut', () => this.proof?.cut !== undefined)
  }

  /** Checks that the run ends with this result, with every outlet on and the cluster as it was. */
  ends(code: string | undefined, guests: Record<string, string> | 'anywhere' = this.ranOn): this {
    const { sim, proxmox } = this.settles()
    const report = `${(this.run.ended ?? this.run.paused)?.sentence}\n${sim.story(40)}`
    assert(this.run.ended, report)
    assert.equal(this.proof?.outcome?.code, code, report)
    assert(
      sim.runUntilTrue(() => Object.keys(sim.durable.operations).length === 0, 5 * MINUTE),
      'an operation is left',
    )
    assert.deepEqual(sim.durable.requests, {})
    assert(
      sim.world.strips[0]?.outlets.every(({ on }) => on),
      'an outlet is left off',
    )
    assert(!proxmox.cluster.nodes.some(({ maintenance }) => maintenance), 'a node is left in maintenance')
    assert(!proxmox.cluster.cephFlags?.has('noout'), 'noout is left set')
    if (guests !== 'anywhere') assert.deepEqual(this.runningGuests(), guests, report)
    return this
  }

  /** Checks the real state of the world when a test issues an OFF. */
  #check({ operations }: State, effect: Effect): void {
    if (effect.kind !== 'command') return void (effect.kind === 'probe' || this.effects.push(effect))
    const { target = '', verifiesMapping } = operations[effect.command.operation] ?? {}
    if (effect.command.op !== 'off' || !verifiesMapping) return
    const { sim, proxmox } = this
    const { guests, nodes, cephFlags, tasks } = proxmox.cluster
    this.cuts.push(target)
    assert.equal(sim.policy.mode, 'act', 'a dry run cuts')
    assert(this.run.paused === undefined && this.run.abortedBy === undefined, 'a paused or aborted test cuts')
    assert(!sim.world.upses.some((ups) => readUps(sim.world, ups).onBattery), 'a test cuts on battery')
    assert(!guests.some(({ node, running }) => node === target && running), `${target} is cut under a guest`)
    assert(
      nodes.every(({ host }) => host.state === 'up'),
      `${target} is cut while another node is down`,
    )
    assert.notEqual(proxmox.node(target).lrm.state, 'active', 'HA has not let go')
    assert(cephFlags?.has('noout') !== false, 'a cut without noout')
    assert(!tasks.some(({ type, endMs }) => type === 'vzdump' && endMs === undefined), 'a cut during a backup')
    assert.equal(this.actions.at(-1), `sync the file systems of ${target}`)
    assert.equal(this.inside(target).fallbackKernel, undefined, 'the new kernel is not the default yet')
  }
}

function withoutWatts(input: Input): Input {
  return JSON.parse(JSON.stringify(input, (key, value) => (key === 'watts' ? undefined : value)))
}

import { expect } from 'vitest'
import { NEW_KERNEL } from '../../../src/lab/world/package-system.ts'
import { HOUR, MINUTE } from '../setup.ts'
import type { Stories } from './stories.ts'

const PVE1 = { only: ['pve1'] }

/** Stories about a whole run: its order, operators, restarts, recovery and power failures. */
export const runStories: Stories = {
  'hosts are updated one at a time, exactly as planned'(open) {
    const night = open()
    const plan = night.plan()
    night.order('run').finishes()
    expect(night.results).toBe('pve1 updated, pve2 updated, pve3 updated')
    expect(night.actions.slice(0, 6)).toEqual([
      'put pve1 into HA maintenance',
      expect.stringMatching(/^migrate qemu\/101 from pve1 to/),
      'upgrade the packages of pve1',
      'reboot pve1',
      'take pve1 out of HA maintenance',
      expect.stringMatching(/^migrate qemu\/101 from pve. to pve1/),
    ])
    expect(plan.hosts.flatMap(({ steps }) => steps.map(({ what }) => what))).toEqual(night.actions)
    expect([plan, ...plan.hosts].flatMap(({ objections }) => objections)).toEqual([])
    expect(night.sim.inbox.of('ProxmoxHostDown')).toEqual([])
  },

  'the canary goes first and is observed, and the own host goes last'(open) {
    const night = open({ updates: { canary: { host: 'pve3', pause: '20m' } }, runsOn: 'pve1' })
    expect(night.plan().hosts[0]?.steps.at(-1)?.what).toBe('monitor the first updated host for 20 min')
    night
      .order('run')
      .reaches('pve3', 'observing')
      .sim.runFor(19 * MINUTE)
    expect(night.results).toBe('pve3 updated, pve2 not-updated, pve1 not-updated')
    night.reaches('pve1', 'booting').sim.crash({ downMs: 20 * MINUTE, reboots: true })
    expect(night.finishes().results).toBe('pve3 updated, pve2 updated, pve1 updated')
  },

  'a canary that crashes during its pause stops the run'(open) {
    const night = open({ updates: { canary: { host: 'pve3' } } })
    night.order('run').reaches('pve3', 'observing').sim.runFor(MINUTE)
    night.sim.applyAction({ kind: 'panic', host: 'pve3', rebootsAfterMs: 1_000 })
    expect(night.stops('canary-failed').results).toBe('pve3 updated, pve1 not-updated, pve2 not-updated')
  },

  'a host begins only within a window, and finishes after it has closed'(open) {
    const night = open({ updates: { windows: ['sunday 08:10-08:12'] } })
    expect(night.plan().startsInMs).toBe(10 * MINUTE)
    night.order('run').sim.runFor(9 * MINUTE)
    expect(night.actions).toEqual([])
    night.sim.runFor(HOUR)
    expect(night.results).toBe('pve1 updated, pve2 not-updated, pve3 not-updated')
    expect(night.run.waiting?.code).toBe('window')
    night.order('resume', { now: true }).finishes()
  },

  'killed before or after any action, it goes on and upgrades and reboots once'(open) {
    const options = { cluster: { ceph: true }, updates: { onHungReboot: 'cycle' } }
    const { actions } = open(options)
      .order('run', { only: ['pve2'] })
      .finishes()
    expect(actions).toHaveLength(12)
    for (const killAt of actions.flatMap((_, action) => [true, false].map((sent) => ({ action, sent })))) {
      const night = Object.assign(open(options), { killAt })
      night.order('run', { only: ['pve2'] }).finishes()
      expect(night.killAt).toBeUndefined()
      expect(night.inside('pve2')).toMatchObject({ bootCount: 1, runningKernel: NEW_KERNEL, fallbackKernel: undefined })
      expect(night.inside('pve2').units.size).toBe(1)
    }
  },

  'aborted after any action, it puts the host back into service'(open) {
    for (let count = 0; count <= 12; count += 1) {
      const night = open({ cluster: { ceph: true }, updates: { hosts: ['pve2', 'pve1'], onHungReboot: 'cycle' } })
      night.order('run').until('that action', () => night.actions.length === count)
      expect(night.order('abort').finishes().results).toContain('pve1 not-updated')
      expect(night.inside('pve2').fallbackKernel).toBeUndefined()
    }
  },

  'a forced abort releases a host that is gone, and lists what is left'(open) {
    const night = open().order('run').installs('pve1')
    night.sim.applyAction({ kind: 'hang', host: 'pve1' })
    night.stops('upgrade-unreachable').order('abort', { force: true })
    expect(night.results).toBe('pve1 incomplete, pve2 not-updated, pve3 not-updated')
    expect(night.run.ended?.sentence).toMatch(
      /You need to undo these changes manually: pve1 is in HA maintenance .*web, app.*dpkg may/,
    )
    expect(Object.values(night.sim.state.requests)).toMatchObject([{ target: 'pve1', purpose: 'recovery' }])
  },

  'a pause lets dpkg finish, begins nothing, and is not forgotten'(open) {
    const night = open().order('run', PVE1).installs('pve1').order('pause')
    night.sim.runFor(HOUR + MINUTE)
    expect(night.run.hosts[0]).toMatchObject({ step: 'upgrading', upgrade: { state: 'done' } })
    night.order('resume').finishes()
    expect(night.sim.inbox.story('UpdateLeftPaused')).toBe('firing resolved')
  },

  'a pause of the watchdog, dry-run and a full disk each hold an update'(open) {
    const night = open().order('run', PVE1).installs('pve1')
    const { sim } = night
    sim.order({ order: 'pause', target: '*', by: 'cli:root', reason: 'cabling' })
    night.stops('paused', /cabling/)
    sim.order({ order: 'resume', target: '*', by: 'cli:root' })
    sim.reload({ ...sim.policy, mode: 'dry-run' })
    night.order('resume').stops('dry-run')
    sim.reload({ ...sim.policy, mode: 'act' })
    sim.diskFull = true
    night.order('resume').sim.runFor(5 * MINUTE)
    expect(night.inside('pve1').bootCount).toBe(0)
    sim.diskFull = false
    sim.runFor(MINUTE)
    night.finishes()
  },

  'orders that make no sense are refused'(open) {
    const night = open()
      .order('resume')
      .order('run', { only: ['pve1', 'pve9'] })
      .order('run', { only: [] })
    night
      .order('run')
      .order('run')
      .order('abort')
      .sim.reload({ ...night.sim.policy, mode: 'dry-run' })
    const codes = night.order('run').sim.answers.map(({ code }) => code)
    expect(codes.join(' ')).toBe('no-update unknown-host unknown-host started update-in-progress aborted dry-run')
  },

  'a run whose configuration is removed stops'(open) {
    const night = open().order('run', PVE1).reaches('pve1', 'draining')
    const { policy } = night.sim
    night.sim.reload({ ...policy, updates: undefined })
    night.stops('not-configured').sim.reload(policy)
    night.order('resume').finishes()
  },

  'an observation that is stale or predates a request is not used for decisions'(open) {
    const night = open().order('run', PVE1).reaches('pve1', 'rebooting')
    const { id: run, turn } = night.run
    const observation = night.inspect([{ host: 'pve1', cluster: 'main', migrationConstraints: false }])
    night.order('pause').order('resume').sim.deliver({ kind: 'update-observation', run, turn, observation })
    night.order('pause').sim.runFor(3 * MINUTE)
    night.order('resume').sim.deliver({ kind: 'update-observation', run, turn: night.run.turn, observation })
    expect(night.actions).not.toContain('reboot pve1')
  },

  'a failed upgrade stops the run, and resume tries it in a new unit'(open) {
    const night = open()
    night.inside('pve1').upgradeError = 'The disk of pve1 is full.'
    night.order('run').stops('upgrade-failed', /disk/)
    expect(night.results).toBe('pve1 incomplete, pve2 not-updated, pve3 not-updated')
    night.inside('pve1').upgradeError = undefined
    expect(night.order('resume').finishes().inside('pve1').units.size).toBe(2)
  },

  'an upgrade past its deadline calls a person, and is left to run'(open) {
    const night = open({ updates: { upgradeDeadline: '5m' } })
    night.inside('pve1').upgradeDurationMs = 8 * MINUTE
    night.order('run', PVE1).stops('upgrade-overdue').order('resume').finishes()
    expect(night.inside('pve1').units.size).toBe(1)
  },

  'a host is never cut while dpkg runs, however dead it looks'(open) {
    const night = open({ guests: [] })
    night.inside('pve1').upgradeDurationMs = 2 * HOUR
    const { sim } = night.order('run').installs('pve1')
    const cycle = {
      order: 'switch',
      target: 'pve1',
      goal: 'cycle',
      by: 'cli:root',
      reason: '',
      protected: false,
    } as const
    sim.applyAction({ kind: 'cut-net', host: 'pve1' })
    expect(sim.order(cycle)).toMatchObject({ ok: false, code: 'updating' })
    night.stops('upgrade-unreachable')
    sim.crash({ downMs: 20 * MINUTE })
    sim.runFor(40 * MINUTE)
    expect(sim.state.liveHosts.pve1?.refusals.map(({ code }) => code)).toEqual(['updating'])
    expect(sim.order(cycle)).toMatchObject({ ok: true })
  },

  'a second host that dies stops the update, and is recovered'(open) {
    const night = open({ nodes: 5 }).order('run', PVE1).installs('pve1')
    night.sim.applyAction({ kind: 'hang', host: 'pve5' })
    night.stops('node-offline', /pve5 left/).until('recovery', () => night.sim.has('host-recovered', 'pve5'))
    expect(night.inside('pve1').bootCount).toBe(0)
  },

  'a power failure lets dpkg finish, and the update goes on afterwards'(open) {
    const night = open({ batteryWattHours: 500 })
    night.inside('pve1').upgradeDurationMs = 8 * MINUTE
    night.order('run').installs('pve1').sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
    night.until('the shutdown', () => night.sim.has('power-node-off', 'pve1'))
    expect([...night.inside('pve1').units.values()]).toEqual([{ state: 'done' }])
    night.sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
    expect(night.finishes().results).toBe('pve1 updated, pve2 updated, pve3 updated')
  },

  'a battery that runs out does not wait for dpkg'(open) {
    const night = open({ batteryWattHours: 50 })
    night.inside('pve1').upgradeDurationMs = 3 * HOUR
    night.order('run').installs('pve1').sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
    night.until('the shutdown', () => night.sim.hostState('pve1') !== 'up')
    expect(night.sim.hostState('pve1')).toBe('shutting-down')
  },
}

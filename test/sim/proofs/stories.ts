import { expect } from 'vitest'
import { isRecoveryTestPowerCut, type PowerRequest } from '../../../src/core/state/features/power.ts'
import { addMs } from '../../../src/core/time.ts'
import { NEW_KERNEL } from '../../../src/lab/world/package-system.ts'
import { realCore } from '../core.ts'
import { host, MINUTE, ref, SECOND } from '../setup.ts'
import { GUESTS, OWN_ADDRESS } from '../updates/site.ts'
import type { ProofNight, ProofStories } from './proof-night.ts'

const CEPH = { cluster: { ceph: true } }
const MONTHLY = { updates: { proveRecoveryAfter: '90d', onHungReboot: 'cycle' } }
const ALL = ['pve1', 'pve2', 'pve3']
const PAUSE = { order: 'pause', target: '*', by: 'anna', reason: 'work' } as const

const firing = ({ sim }: ProofNight, ...names: string[]) => names.filter((name) => sim.inbox.of(name).length > 0)
const cutHosts = ({ sim }: ProofNight) => sim.world.cuts.map((cut) => cut.host)

const passingStories: ProofStories = {
  'a host is emptied, checked by load, cut and filled again, and nobody is woken'(open) {
    const night = open(CEPH)
    const { takesMs, steps } = night.planProof()
    const startMs = night.sim.nowMs
    night.prove().ends('proved')
    expect(night.actions.map((what) => what.split(' ').slice(0, 2).join(' '))).toEqual([
      ...['put pve1', 'migrate qemu/101', 'keep the', 'keep the', 'keep the', "set Ceph's", 'sync the'],
      ...['take pve1', 'migrate qemu/101', "clear Ceph's"],
    ])
    expect([steps.length, cutHosts(night), night.inside('pve1').bootCount]).toEqual([7, ['pve1'], 1])
    expect(night.sim.nowMs - startMs).toBeLessThan(1.5 * takesMs)
    const { by, bootMs = 0, readyMs = 0, downMs = 0, drainMs = 0, returnMs = 0 } = night.lastProof() ?? {}
    expect(by).toBe('test')
    expect(bootMs).toBeGreaterThan(55 * SECOND)
    expect(bootMs).toBeLessThan(75 * SECOND)
    expect([readyMs >= bootMs, downMs >= bootMs + 30 * SECOND, drainMs > 0, returnMs > 0]).not.toContain(false)
    const alerts = ['ProxmoxPowerCycle', 'ProxmoxHostDown', 'UpdateEnded', 'UpdateStopped', 'ProxmoxRecoveryTestEnded']
    expect(firing(night, ...alerts)).toEqual(['ProxmoxRecoveryTestEnded'])
  },

  'a proved outlet needs no load test, and guests that cannot move are shut down and started again'(open) {
    const guests = [...GUESTS, { vmid: 105, name: 'idle', node: 'pve2', onboot: true, running: false }]
    const night = open({ guests }).proved(10, 'pve2').prove({ host: 'pve2' }).ends('proved')
    expect(night.actions.filter((what) => /busy/.test(what))).toEqual([])
    expect(night.run.ended?.sentence).toMatch(/idle was stopped.* shut down again/)
  },

  'a test clears a suspected mapping, once the load has shown the outlet to be right'(open) {
    const night = open()
    night.sim.order({ order: 'accept-device', device: 'strip', by: 'anna' })
    night.sim.runFor(MINUTE)
    night.alerts = [{ name: 'OutletMappingSuspect' }]
    expect(night.prove().ends('proved').sim.state.hosts.pve1?.mappingSuspect).toBeUndefined()
  },

  'the measured boot time does not include the wait until a slow device is verified on'(open) {
    const night = open().proved(1, 'pve1')
    const { policy } = night.sim
    night.sim.reload({ ...policy, devices: policy.devices.map((each) => ({ ...each, slowestCommandMs: 3 * MINUTE })) })
    expect(night.prove().ends('proved').lastProof()?.readyMs).toBeLessThan(90 * SECOND)
  },

  'two nodes with a QDevice are tested'(open) {
    const qdevice = { algorithm: 'ffsplit', host: 'qnetd' } as const
    open({ nodes: 2, cluster: { qdevice } }).proved(1, 'pve1').prove().ends('proved')
  },

  'the cut waits until HA has let go of the host'(open) {
    const night = open().proved(1, 'pve1').prove().reaches('pve1', 'rebooting')
    const look = night.inspect.bind(night)
    night.inspect = (wanted) =>
      JSON.parse(
        JSON.stringify(look(wanted)).replace('"nodesHoldingWatchdog":[', '"nodesHoldingWatchdog":["pve1","x"],"was":['),
      )
    expect(night.ends('ha-not-released').cuts).toEqual([])
  },

  'a guest that arrives before the cut is moved away again'(open) {
    const night = open().prove()
    night.until('the load', () => night.actions.some((what) => /busy/.test(what)))
    night.guest('app').node = 'pve1'
    expect(night.ends('proved').actions.filter((what) => /qemu\/101 from pve1/.test(what))).toHaveLength(2)
  },
}

const refusalStories: ProofStories = {
  'a test is refused in dry-run, during a pause, in maintenance and on battery'(open) {
    const night = open({ batteryWattHours: 500 })
    const { sim } = night
    const { policy } = sim
    sim.reload({ ...policy, mode: 'dry-run' })
    night.refuses('dry-run').refuses('dry-run', { byLoad: true, drain: true }).sim.reload(policy)
    sim.order(PAUSE)
    night.refuses('paused').sim.order({ order: 'resume', target: '*', by: 'anna' })
    sim.order({ order: 'maintenance', host: 'pve1', forMs: MINUTE, by: 'anna', reason: 'work' })
    night.refuses('paused').sim.runFor(2 * MINUTE)
    sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
    sim.runFor(20 * SECOND)
    night.refuses('power-failure')
  },

  'a test is refused for whatever would block an update'(open) {
    open({ guests: [{ vmid: 100, name: 'db', node: 'pve1', storage: 'local' }] }).refuses('guest-unmovable')
    const night = open(CEPH)
    night.alerts = [{ name: 'PveZfsPoolDegraded', cluster: 'main', node: 'pve1' }]
    night.refuses('blocking-alert').alerts = []
    night.proxmox.cephChecks = ['OSD_DOWN']
    night.refuses('ceph').proxmox.cephChecks = []
    night.inside('pve1').problems = [{ code: 'dkms', blocks: 'reboot', sentence: 'r8125 is not built.' }]
    night.refuses('dkms').inside('pve1').sshError = 'The key is refused.'
    night.refuses('ssh')
  },

  'a test is refused if its observation is old, or while an update runs'(open) {
    const night = open()
    const old = night.inspect([{ host: 'pve1', cluster: 'main', migrationConstraints: true }])
    night.sim.runFor(3 * MINUTE)
    expect(night.ask({}, old)?.code).toBe('cluster-unknown')
    expect(night.order('run').ask()?.code).toBe('update-in-progress')
  },

  'two nodes without a QDevice are refused, even if updates may disarm HA'(open) {
    open({ nodes: 2, guests: [], updates: { twoNodes: 'disarm-ha' } }).refuses('quorum-cost')
    const nodes = [{ host: 'pve1' }, { host: 'pve2', votes: 2 }]
    open({ nodes: 2, guests: [], cluster: { nodes } }).refuses('quorum-cost')
  },

  'a node that runs the QDevice of its own cluster is refused'(open) {
    const qdevice = { algorithm: 'ffsplit', host: 'pve1' } as const
    open({ nodes: 2, cluster: { qdevice } }).refuses('quorum-cost')
  },

  'a host that serves storage is refused, also from a guest that would be shut down'(open) {
    const nas = { vmid: 100, name: 'truenas', node: 'pve2', tags: ['update-shutdown'], addresses: ['192.0.2.9'] }
    const night = open({ guests: [nas] })
    night.inside('pve1').servedStorages = ['backups']
    night.inside('pve2').storageServers = { tank: ['192.0.2.9'] }
    night.refuses('serves-storage').refuses('serves-storage', { host: 'pve2' })
  },

  'a host is refused if the hub of its power device would stop with it'(open) {
    const hub = { vmid: 100, name: 'hub', node: 'pve1', tags: ['update-shutdown'], addresses: ['192.0.2.9'] }
    const night = open({ guests: [hub] })
    night.proxmox.services = [{ kind: 'power-device', name: 'strip', addresses: hub.addresses }]
    night.refuses('needed')
  },

  'nothing is cut if a storage goes away with the guests'(open) {
    const night = open().prove().reaches('pve1', 'rebooting')
    night.sim.applyAction({ kind: 'cut-net', host: 'nas' })
    night.until('a result', () => night.proof?.outcome !== undefined)
    expect([night.proof?.outcome?.code, night.cuts]).toEqual(['storage', []])
  },

  'the host of the watchdog, a protected outlet and a host with a new kernel waiting are refused'(open) {
    open({ runsOn: 'pve1' }).refuses('runs-here')
    const night = open({ guests: [{ vmid: 100, name: 'dog', node: 'pve1', addresses: [OWN_ADDRESS] }] })
    night.refuses('runs-here').inside('pve2').installedKernel = NEW_KERNEL
    night.refuses('reboot-pending', { host: 'pve2' })
    const { policy } = night.sim
    const devices = policy.devices.map((each) => ({ ...each, outlets: [{ outlet: '2', protected: true }] }))
    night.sim.reload({ ...policy, devices })
    night.refuses('protected-outlet', { host: 'pve3' })
  },
}

const mappingStories: ProofStories = {
  'an unproved outlet without a meter is cut only if the owner accepts the risk'(open) {
    const night = open({ meters: false }).refuses('outlet-unproven').refuses('no-meter', { byLoad: true })
    expect(night.planProof({ acceptRisk: true }).warnings.join()).toMatch(/Another machine may lose power/)
    night.prove({ acceptRisk: true }).ends('proved')
  },

  'the load finds a wrong outlet before anything is cut, even if the risk was accepted'(open) {
    const night = open().swapPlugs('pve1', 'pve2').prove({ acceptRisk: true }).ends('wrong-outlet')
    expect(night.run.ended?.sentence).toMatch(/showed up on outlet strip\/1 \(\+35 W\), not on strip\/0/)
    expect([night.sim.world.relayChanges, night.sim.inbox.fires('OutletMappingSuspect')]).toEqual([[], true])
  },

  'an unclear load test cuts nothing, unless the risk was accepted'(open) {
    const night = open()
    night.sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [] })
    night.sim.applyAction({ kind: 'replug', host: 'nas', supplies: [{ strip: 'strip', outlet: 0 }] })
    expect(night.prove().ends('load-unclear').cuts).toEqual([])
    night.prove({ acceptRisk: true }).until('the cut', () => night.cuts.length > 0)
    night.until('a result', () => night.proof?.outcome !== undefined)
    expect([night.proof?.outcome?.code, night.sim.isOn('strip', 0)]).toEqual(['mapping-suspect', true])
  },

  'if another host stops, the outlet is turned on at once, and neither host is cut again'(open) {
    const night = open({ meters: false }).swapPlugs('pve1', 'pve3').prove({ acceptRisk: true })
    night.ends('mapping-suspect', 'anywhere').sim.runFor(10 * MINUTE)
    const [off, on, ...more] = night.sim.world.relayChanges
    expect((on?.atMs ?? Number.NaN) - (off?.atMs ?? 0)).toBeLessThan(5 * SECOND)
    expect([more, cutHosts(night), night.lastProof()]).toEqual([[], ['pve3'], undefined])
    expect(night.runningGuests()).toMatchObject({ web: 'pve1', app: 'pve1' })
    expect(['pve1', 'pve3'].filter((name) => night.sim.inbox.fires('OutletMappingSuspect', name))).toHaveLength(2)
  },

  'a host that was not seen to go down, and has not booted, is not proved'(open) {
    const night = open({ meters: false }).prove({ acceptRisk: true }).requestsCut()
    night.sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [] })
    for (const channel of ['icmp', 'https:8006']) night.sim.lies.push({ host: 'pve1', channel, says: 'silence' })
    night.until('the end of the cycle', () => night.sim.has('cycle-done')).sim.lies.length = 0
    expect(night.ends('mapping-suspect').lastProof()).toBeUndefined()
  },

  'nothing is cut if the outlet is changed or suspected after the test has begun'(open) {
    const { levels, mappingHash } = host('pve1', [[ref('strip', 3)]])
    const moved = open().proved(1, 'pve1').prove().configure('pve1', { levels, mappingHash })
    expect(moved.ends('mapping-changed').cuts).toEqual([])
    const renamed = open().proved(1, 'pve1').prove()
    renamed.sim.applyAction({ kind: 'rename-outlet', strip: 'strip', outlet: 0, alias: 'Lamp' })
    expect(renamed.ends('order-stale').cuts).toEqual([])
  },

  'an outlet is not proved if it is changed or its device is replaced while the host boots'(open) {
    const { levels, mappingHash } = host('pve1', [[ref('strip', 3)]])
    for (const change of [
      (night: ProofNight) => night.configure('pve1', { levels, mappingHash }),
      (night: ProofNight) => night.sim.order({ order: 'accept-device', device: 'strip', by: 'anna' }),
    ]) {
      const night = open({ meters: false, guests: [] }).prove({ acceptRisk: true })
      change(night.until('the end of the cycle', () => night.sim.has('cycle-done')))
      expect(night.ends('mapping-changed').sim.state.hosts.pve1?.provenOutlets).toBeUndefined()
    }
  },

  'an old proof is no evidence once the outlet has been proved for another host, or the host on another outlet'(open) {
    const night = open({ meters: false, guests: [] }).proved(9, 'pve1', 'pve2').swapPlugs('pve1', 'pve2')
    const original = night.sim.policy
    for (const [name, outlet] of [
      ['pve1', 1],
      ['pve2', 0],
    ] as const) {
      const { levels, mappingHash } = host(name, [[ref('strip', outlet)]])
      night.configure(name, { levels, mappingHash })
    }
    night.prove({ acceptRisk: true }).ends('proved').sim.reload(original)
    night.sim.runFor(5 * MINUTE)
    expect([night.ask()?.code, night.ask({ host: 'pve2' })?.code]).toEqual(['outlet-unproven', 'outlet-unproven'])
  },

  'a test never falls back to another power device'(open) {
    const { levels, mappingHash } = host('pve1', [[ref('strip', 0)], [ref('bmc', '')]])
    const night = open({ bmcOf: 'pve1' }).configure('pve1', { levels, mappingHash }).proved(1, 'pve1').prove()
    night.reaches('pve1', 'rebooting').sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
    night.until('a result', () => night.proof?.outcome !== undefined)
    expect([night.cuts, night.sim.has('cycle-fallback')]).toEqual([[], false])
  },

  'a load test alone moves nothing and cuts nothing, also on the host of the watchdog'(open) {
    const night = open({ runsOn: 'pve1' }).prove({ byLoad: true }).ends('load-confirms')
    expect(night.actions.filter((what) => !/busy/.test(what))).toEqual([])
    expect([night.sim.world.relayChanges, night.lastProof()]).toEqual([[], undefined])
    night.swapPlugs('pve1', 'pve2').prove({ byLoad: true }).ends('wrong-outlet')
  },

  'a load test runs in dry-run, where it only keeps the CPUs busy, and its result is kept'(open) {
    const night = open()
    night.sim.reload({ ...night.sim.policy, mode: 'dry-run' })
    night.prove({ byLoad: true }).ends('load-confirms')
    expect([night.actions.filter((what) => !/busy/.test(what)), night.sim.world.relayChanges]).toEqual([[], []])
    expect(night.sim.state.hosts.pve1?.loadTestedMapping).toBe(night.proof?.mappingHash)
    night.swapPlugs('pve1', 'pve2').prove({ byLoad: true }).ends('wrong-outlet')
    expect(night.sim.state.hosts.pve1?.loadTestedMapping).toBeUndefined()
  },

  'a load test reads the meters in time, even if the cluster is slow to respond'(open) {
    const night = open().prove({ byLoad: true })
    night.handOverTo((state, input, now, step) => {
      const isLost = input.kind === 'update-observation' && night.sim.nowMs % (90 * SECOND) >= 10 * SECOND
      return realCore.decide(state, isLost ? { kind: 'wake' } : input, now, step)
    })
    expect(night.ends('load-confirms').actions).toHaveLength(3)
  },

  'a round of the load test is repeated if the watchdog was down during it'(open) {
    const night = open().prove({ byLoad: true })
    night.until('the load', () => night.actions.length === 1).sim.crash({ downMs: 2 * MINUTE })
    night.sim.runFor(2 * MINUTE)
    expect(night.ends('load-confirms').actions).toHaveLength(4)
  },

  'a load test with a drain shuts no guest down and cuts nothing'(open) {
    const night = open().prove({ host: 'pve2', byLoad: true, drain: true }).ends('load-confirms')
    expect(night.actions.filter((what) => /qemu\/103|sync/.test(what))).toEqual([])
    expect([night.sim.world.relayChanges, night.actions.filter((what) => /lxc\/102/.test(what)).length]).toEqual([
      [],
      2,
    ])
  },
}

const firmwareStories: ProofStories = {
  'a host that stays off raises an alert about its firmware, and its guests keep running elsewhere'(open) {
    const night = open().proved(400, 'pve1').keepsOffAfterPowerLoss('pve1').prove()
    const before = night.lastProof()
    night.stops('no-boot', /did not boot when its power returned.*Restore on AC Power Loss/).sim.runFor(20 * MINUTE)
    expect(Object.keys(night.runningGuests())).toEqual(Object.keys(night.ranOn))
    expect(night.sim.world.relayChanges).toHaveLength(2)
    night.sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
    expect(night.order('resume').ends('no-boot').lastProof()).toEqual(before)
  },

  'a host that a person has started while the watchdog was down is not proved'(open) {
    const night = open({ meters: false, guests: [] }).keepsOffAfterPowerLoss('pve1').prove({ acceptRisk: true })
    const { sim } = night.until('the end of the cycle', () => night.sim.has('cycle-done'))
    sim.crash({ downMs: 10 * MINUTE })
    sim.runFor(7 * MINUTE)
    sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
    sim.runFor(3 * MINUTE)
    expect(night.ends('interrupted').lastProof()).toBeUndefined()
  },

  'a host that only Proxmox can wake is woken as in a recovery, and is proved'(open) {
    const night = open({ meters: false }).keepsOffAfterPowerLoss('pve1')
    const proxmox = '02:00:00:00:00:01'
    night.proxmox.node('pve1').wakeAddress = proxmox
    const address = night.sim.state.policy.hosts[0]?.address ?? ''
    night.sim.deliver({ kind: 'macs-read', hosts: [{ host: 'pve1', macs: { address, proxmox } }] })
    night.prove({ acceptRisk: true }).ends('proved')
  },

  'a host that misses its boot grace gets its guests back, but is not proved'(open) {
    const night = open({ meters: false }).keepsOffAfterPowerLoss('pve1').prove({ acceptRisk: true })
    expect(night.startsLate('pve1').ends('no-boot').lastProof()).toBeUndefined()
    expect(night.run.ended?.sentence).toMatch(/did not boot within its bootGrace.*firmware/)
  },

  'a host that recovery would wake is woken in the same way, and is proved'(open) {
    const wakeOnLan = { mac: '02:00:00:00:00:01', broadcast: '127.0.0.1', port: 9 }
    const night = open().configure('pve1', { wakeOnLan }).proved(1, 'pve1').keepsOffAfterPowerLoss('pve1').prove()
    night.until('a packet', () => night.effects.some(({ kind }) => kind === 'wake-on-lan'))
    night.sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
    night.ends('proved')
  },

  'a boot that hangs is not blamed on the firmware'(open) {
    const night = open().proved(1, 'pve1').prove()
    night.sim.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
    expect(night.stops('no-boot', /Check its console/).run.paused?.sentence).not.toMatch(/firmware/)
  },

  'a host whose storage does not come back is not proved, even after a person has repaired it'(open) {
    const night = open({ meters: false }).prove({ acceptRisk: true })
    night.until('the ON', () => night.sim.has('cycle-done')).sim.applyAction({ kind: 'cut-net', host: 'nas' })
    night.stops('storage').sim.applyAction({ kind: 'heal', host: 'nas' })
    expect(night.order('resume').ends('storage').lastProof()).toBeUndefined()
  },
}

const interruptionStories: ProofStories = {
  'a pause, dry-run or an abort at the last moment prevents the cut'(open) {
    const paused = open().proved(1, 'pve1').prove().requestsCut()
    paused.sim.order({ ...PAUSE, forMs: 5 * MINUTE })
    paused.sim.runFor(4 * MINUTE)
    expect(paused.cuts).toEqual([])
    paused.ends('proved')

    const dry = open().proved(1, 'pve1').prove().requestsCut()
    dry.sim.reload({ ...dry.sim.policy, mode: 'dry-run' })
    expect(dry.stops('dry-run').cuts).toEqual([])

    const held = open().proved(1, 'pve1').prove().requestsCut().order('pause')
    held.sim.runFor(5 * MINUTE)
    expect(held.cuts).toEqual([])
    held.order('resume').ends('proved')

    for (const force of [false, true]) {
      const aborted = open().proved(1, 'pve1').prove().requestsCut().order('abort', { force }).settles()
      aborted.sim.runFor(MINUTE)
      expect([aborted.cuts, aborted.run.ended?.sentence]).toEqual([[], expect.stringMatching(/aborted by/)])
    }
  },

  'an outlet that is off is turned on after a pause, dry-run and a forced abort'(open) {
    const night = open().proved(1, 'pve1').prove()
    const { sim } = night.until('the OFF', () => !night.sim.isOn('strip', 0))
    sim.order(PAUSE)
    sim.reload({ ...sim.policy, mode: 'dry-run' })
    night.order('abort', { force: true }).sim.runFor(40 * SECOND)
    expect(sim.isOn('strip', 0)).toBe(true)
  },

  'a restart between the last check and the OFF never cuts on what the earlier process saw'(open) {
    const night = open().proved(1, 'pve1')
    night.sim.reload({ ...night.sim.policy, startupGraceMs: 0 })
    const { sim } = night.prove().until('the operation', () => night.sim.has('cycle-begun'))
    sim.crash({ downMs: 20 * SECOND })
    night.guest('app').node = 'pve1'
    expect(night.ends('order-stale').cuts).toEqual([])
  },

  'a cut that is delayed is not sent, and the host is checked again'(open) {
    const night = open().proved(1, 'pve1').prove().requestsCut()
    const request = Object.values(night.sim.state.requests).find(isRecoveryTestPowerCut) as PowerRequest
    const value = { ...request, madeAt: addMs(request.madeAt, -3 * MINUTE) }
    night.sim.rewrite({ collection: 'requests', key: request.id, value })
    expect(night.ends('proved').proof?.cut?.attempt).toBe(2)
  },

  'a cut that waits for a slow device is withdrawn if a guest arrives or Ceph degrades meanwhile'(open) {
    for (const change of [
      (night: ProofNight) => Object.assign(night.guest('app'), { node: 'pve1' }),
      (night: ProofNight) => Object.assign(night.proxmox, { cephChecks: ['OSD_DOWN'] }),
    ]) {
      const night = open(CEPH).proved(1, 'pve1').prove().requestsCut()
      change(night)
      const observation = night.inspect([{ host: 'pve1', cluster: 'main', migrationConstraints: false }])
      night.sim.deliver({ kind: 'update-observation', run: night.run.id, turn: night.run.turn, observation })
      night.sim.runFor(10 * SECOND)
      expect(night.cuts).toEqual([])
      night.proxmox.cephChecks = []
      expect(night.ends('proved').proof?.cut?.attempt).toBe(2)
    }
  },

  'a power failure turns the outlet on at once, and ends the test'(open) {
    const night = open({ batteryWattHours: 500 }).proved(1, 'pve1').prove()
    const { sim } = night.until('the OFF', () => !night.sim.isOn('strip', 0))
    sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
    sim.runFor(15 * SECOND)
    expect(sim.isOn('strip', 0)).toBe(true)
    sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
    expect(night.ends('ups-on-battery').cuts).toHaveLength(1)
  },
}

const monthlyStories: ProofStories = {
  'an update tests the hosts whose proof is old, after their new kernel has become the default'(open) {
    const night = open({ ...MONTHLY, ...CEPH })
      .proved(100, 'pve1', 'pve2')
      .proved(80, 'pve3')
    expect(night.plan().hosts.map(({ warnings }) => /power-cycled once to test/.test(warnings.join()))).toEqual([
      true,
      true,
      false,
    ])
    expect(night.order('run').finishes().cuts).toEqual(['pve1', 'pve2'])
    expect(night.results).toBe('pve1 updated, pve2 updated, pve3 updated')
    expect([night.inside('pve1').runningKernel, night.lastProof()?.readyMs]).toEqual([NEW_KERNEL, expect.any(Number)])
    expect(night.run.ended?.sentence).toMatch(/pve1 passed the recovery test/)
  },

  'an update tests nothing unless the owner has enabled it, or if no host is rebooted'(open) {
    expect(
      open()
        .proved(100, 'pve1')
        .order('run', { only: ['pve1'] })
        .finishes().cuts,
    ).toEqual([])
    const night = open({ updates: { ...MONTHLY.updates, drain: 'always' } }).proved(100, 'pve1')
    expect(night.order('run', { only: ['pve1'], securityOnly: true }).finishes().cuts).toEqual([])
  },

  'an update never tests an unproved outlet, the host of the watchdog, or a host that its boot has filled'(open) {
    const guests = [
      { vmid: 100, name: 'dog', node: 'pve2', addresses: [OWN_ADDRESS] },
      { vmid: 101, name: 'gpu', node: 'pve3', hasPassthrough: true, onboot: true, tags: ['update-shutdown'] },
    ]
    const night = open({ ...MONTHLY, guests })
      .proved(100, 'pve2', 'pve3')
      .order('run')
      .finishes()
    expect(night.run.hosts.map(({ proof }) => proof)).toEqual([undefined, undefined, undefined])
    for (const why of [/pve1 was not tested. Its outlet has never/, /watchdog runs in a guest/, /starts gpu at boot/])
      expect(night.run.ended?.sentence).toMatch(why)
  },

  'an update does not test a host that has fallen back to its old kernel'(open) {
    const night = open(MONTHLY).proved(100, ...ALL)
    night.inside('pve1').newKernelHangs = true
    expect(night.order('run').stops('wrong-kernel').run.hosts[0]?.proof).toBeUndefined()
  },

  'one failed test ends the tests of an update, and the update goes on'(open) {
    const night = open(MONTHLY)
      .proved(100, ...ALL)
      .keepsOffAfterPowerLoss('pve1')
    expect(night.order('run').startsLate('pve1').finishes().cuts).toEqual(['pve1'])
    expect(night.results).toBe('pve1 updated, pve2 updated, pve3 updated')
    expect(night.sim.events.find(({ code }) => code === 'update-ended')).toMatchObject({
      severity: 'warning',
      sentence: expect.stringMatching(/test of pve1 did not pass.*firmware/),
    })
  },

  'an update does not cut a host again that did not boot in its last test'(open) {
    const night = open({ ...MONTHLY, guests: [] })
      .proved(100, 'pve1')
      .keepsOffAfterPowerLoss('pve1')
    night.prove().startsLate('pve1').ends('no-boot')
    expect(night.order('run', { only: ['pve1'] }).finishes().cuts).toEqual(['pve1'])
    expect(night.run.ended?.sentence).toMatch(/not tested. It did not come back by itself/)
  },

  'an update stops if its test has cut another node'(open) {
    const night = open({ ...MONTHLY, guests: [] })
      .proved(100, ...ALL)
      .swapPlugs('pve1', 'pve3')
    expect(night.order('run').stops('node-offline').cuts).toEqual(['pve1'])
  },
}

export const STORIES: ProofStories = {
  ...passingStories,
  ...refusalStories,
  ...mappingStories,
  ...firmwareStories,
  ...interruptionStories,
  ...monthlyStories,
}

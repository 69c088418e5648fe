import { expect } from 'vitest'
import type { Action } from '../../../src/lab/world/index.ts'
import { HOUR, MINUTE } from '../setup.ts'
import type { SiteOptions } from './site.ts'
import type { Stories } from './stories.ts'
import type { UpdateNight } from './update-night.ts'

const QDEVICE = { qdevice: { algorithm: 'ffsplit', host: 'qnetd' } } as const
const SERVER = {
  vmid: 100,
  name: 'server',
  node: 'pve1',
  storage: 'local',
  tags: ['update-shutdown'],
  addresses: ['192.0.2.9'],
}
const TANK = { storages: [{ name: 'local' }, { name: 'tank', type: 'nfs', shared: true, serverHost: '192.0.2.9' }] }
const UNATTENDED = { code: 'unattended-upgrades', blocks: 'upgrade', sentence: 'It is on.' } as const

/** Returns a story in which the plan lists the objection, and a run stops for it without changing anything. */
function refuses(
  code: string,
  options: SiteOptions,
  cause?: Action | ((night: UpdateNight) => unknown),
): Stories[string] {
  return (open) => {
    const night = open({ ...options, updates: { waitDeadline: '1m', ...options.updates } })
    if (typeof cause === 'function') cause(night)
    else if (cause !== undefined) night.sim.applyAction(cause)
    night.sim.runFor(2 * MINUTE)
    const plan = night.plan()
    expect([plan, ...plan.hosts].flatMap(({ objections }) => objections.map((each) => each.code))).toContain(code)
    expect(night.order('run').stops(code).actions).toEqual([])
  }
}

const onLastHost = (fault: object) => (night: UpdateNight) => Object.assign(night.inside('pve3'), fault)

export const checkStories: Stories = {
  'two nodes without a third vote are refused': refuses('quorum-cost', { nodes: 2 }),
  'one of two nodes is refused if it also runs the QDevice': refuses('quorum-cost', {
    nodes: 2,
    cluster: { qdevice: { algorithm: 'ffsplit', host: 'pve1' } },
  }),
  'one of two nodes is refused if the QDevice is in a guest that would be shut down': refuses('quorum-cost', {
    nodes: 2,
    cluster: { qdevice: { algorithm: 'ffsplit', host: SERVER.addresses[0] as string } },
    guests: [SERVER],
  }),
  'a node is refused if a guest that would be shut down serves the disks of a guest that keeps running': refuses(
    'serves-storage',
    { cluster: TANK, guests: [SERVER, { vmid: 101, name: 'app', node: 'pve2', storage: 'tank' }] },
  ),
  'a node is updated if the guests on its storage are shut down too, and before their server'(open) {
    const user = { ...SERVER, vmid: 101, name: 'app', storage: 'tank', addresses: [], startup: 'order=1' }
    const night = open({ cluster: TANK, guests: [SERVER, user] })
      .order('run', { only: ['pve1'] })
      .finishes()
    expect(night.actions.join().match(/(?<=qemu\/)\d+/g)).toEqual(['101', '100', '100', '101'])
  },
  'the gateway is not shut down if the node can only be reached through it': refuses(
    'needed',
    { guests: [SERVER] },
    ({ proxmox }) => {
      proxmox.services = [{ kind: 'gateway', name: 'gateway', addresses: SERVER.addresses }]
      proxmox.subnets = ['198.51.100.7/24']
    },
  ),
  'the plan does not promise a power cycle through a hub that stops with the host'(open) {
    const night = open({ guests: [SERVER], updates: { onHungReboot: 'cycle' } })
    night.proxmox.services = [{ kind: 'power-device', name: 'strip', addresses: SERVER.addresses }]
    night.sim.runFor(2 * MINUTE)
    const [first, second] = night.plan().hosts.map(({ ifRebootHangs }) => ifRebootHangs)
    expect([first, second]).toEqual([expect.stringMatching(/will be alerted/), expect.stringMatching(/power-cycled/)])
  },
  'the router migrates first, and the name server next'(open) {
    const guest = (vmid: number, name: string) => ({ vmid, name, node: 'pve1', addresses: [`192.0.2.${vmid}`] })
    const night = open({
      guests: [
        { ...guest(100, 'web'), ha: 'started' },
        guest(101, 'app'),
        { ...guest(102, 'dns'), startup: 'order=2' },
        { ...guest(103, 'router'), startup: 'order=1' },
      ],
    })
    night.proxmox.services = [
      { kind: 'name-server', name: 'dns', addresses: ['192.0.2.102'] },
      { kind: 'gateway', name: 'router', addresses: ['192.0.2.103'] },
    ]
    night.order('run', { only: ['pve1'] }).finishes()
    const steps = night.actions.map((action) => /qemu\/(\d+)/.exec(action)?.[1] ?? action.split(' ')[0])
    expect(steps.slice(0, 4)).toEqual(['103', '102', 'put', '101'])
  },
  'a QDevice that does not vote is refused': refuses(
    'qdevice',
    { nodes: 2, cluster: QDEVICE },
    { kind: 'qdevice-down' },
  ),
  'a node that is off is refused': refuses(
    'node-offline',
    { nodes: 5, updates: { hosts: ['pve1'] } },
    { kind: 'shutdown', host: 'pve5' },
  ),
  'a spare that is off is refused like any other node': refuses(
    'node-offline',
    { nodes: 5, spare: 'pve5', updates: { hosts: ['pve1'] } },
    { kind: 'shutdown', host: 'pve5' },
  ),
  'a spare that is running is updated, and comes back from its reboot'(open) {
    expect(open({ spare: 'pve3' }).order('run').finishes().results).toBe('pve1 updated, pve2 updated, pve3 updated')
  },
  'somebody else’s maintenance is refused': refuses('maintenance', {}, { kind: 'node-maintenance', host: 'pve1' }),
  'disarmed HA is refused': refuses('ha-disarmed', {}, { kind: 'disarm-ha', mode: 'freeze' }),
  'a running backup is refused': refuses('task-running', {}, { kind: 'backup-start', guest: 'lxc/102', forMs: HOUR }),
  'a locked guest is refused': refuses('guest-locked', {}, { kind: 'guest-lock', guest: 'qemu/101', lock: 'snapshot' }),
  'failing replication is refused': refuses(
    'replication',
    { cluster: { replications: [{ id: '101-0', target: 'pve2', everyMs: MINUTE }] } },
    { kind: 'replication-fail', job: '101-0' },
  ),
  'guest patching in progress is refused': refuses('guest-patching', {}, (night) =>
    Object.assign(night, { patching: true }),
  ),
  'a missing instance of the watchdog is refused': refuses('pair-degraded', {}, ({ sim }) =>
    sim.deliver({ kind: 'observed', name: 'WatchdogPairDegraded', subject: '', holds: true, sentence: 'wd3 is gone.' }),
  ),
  'a blocking alert is refused': refuses('blocking-alert', {}, (night) =>
    Object.assign(night, { alerts: [{ name: 'DiskDying' }] }),
  ),
  'an API endpoint only on the host itself is refused': refuses('single-endpoint', {}, ({ proxmox }) =>
    Object.assign(proxmox, { unasked: ['pve2', 'pve3'] }),
  ),
  'a battery that is not charged is refused': refuses(
    'ups-charge',
    { batteryWattHours: 100, updates: { minCharge: 100 } },
    ({ sim }) => {
      sim.applyAction({ kind: 'ups-mains-off', ups: 'rack' })
      sim.runFor(10 * MINUTE)
      sim.applyAction({ kind: 'ups-mains-on', ups: 'rack' })
      sim.runUntilTrue(() => sim.has('power-outage-over'), HOUR)
    },
  ),
  'a repository that fails on the last host stops the run before the first': refuses(
    'apt',
    {},
    onLastHost({ aptError: '401' }),
  ),
  'a key that the last host refuses stops the run before the first': refuses(
    'ssh',
    {},
    onLastHost({ sshError: 'Denied.' }),
  ),
  'unattended-upgrades on the last host stops the run before the first': refuses(
    UNATTENDED.code,
    {},
    onLastHost({ problems: [UNATTENDED] }),
  ),
  'a local disk on the last host stops the run before the first': refuses('guest-unmovable', {
    guests: [{ vmid: 100, name: 'db', node: 'pve3', storage: 'local' }],
  }),
  'a guest that fits nowhere by its allocation is refused': refuses('guest-unmovable', {
    guests: [1, 2, 3].map((number) => ({
      vmid: 100 + number,
      name: `big${number}`,
      node: `pve${number}`,
      memoryMiB: 8192,
    })),
  }),
  'a guest that an HA rule confines to its node is refused': refuses('guest-unmovable', {
    guests: [{ vmid: 100, name: 'web', node: 'pve1', ha: 'started', haNodes: ['pve1'] }],
  }),
  'a guest that an HA rule keeps off all other nodes is refused': refuses('guest-unmovable', {
    guests: [{ vmid: 100, name: 'web', node: 'pve1', ha: 'started' }],
    cluster: { haRules: [{ vmids: [100], nodes: { pve2: 0, pve3: 0 }, strict: true, affinity: 'negative' }] },
  }),
  'a guest with an HA rule that is not understood is refused': refuses('guest-unknown', {
    guests: [{ vmid: 100, name: 'web', node: 'pve1', ha: 'started' }],
    cluster: { haRules: [{ vmids: [100], nodes: { pve1: 0, pve2: 0 }, affinity: 'spread' as never }] },
  }),

  'two nodes with a QDevice are updated, and it is asked again before each reboot'(open) {
    const night = open({ nodes: 2, cluster: QDEVICE }).order('run').installs('pve2')
    night.sim.applyAction({ kind: 'qdevice-down' })
    night.stops('qdevice').sim.applyAction({ kind: 'qdevice-up' })
    night.order('resume').finishes()
  },

  'a backup that begins late delays the reboot'(open) {
    const night = open()
      .order('run', { only: ['pve1'] })
      .installs('pve1')
    night.sim.applyAction({ kind: 'backup-start', guest: 'lxc/102', forMs: 5 * MINUTE })
    night.until('the wait', () => night.run.waiting?.code === 'task-running').finishes()
  },

  'a node whose membership flickers stops the run'(open) {
    const night = open({ nodes: 5, guests: [] }).order('run').installs('pve1')
    night.sim.applyAction({ kind: 'partition', host: 'pve5' })
    night.sim.runFor(MINUTE / 2)
    night.sim.applyAction({ kind: 'rejoin', host: 'pve5' })
    expect(night.stops('node-offline').inside('pve1').bootCount).toBe(0)
  },

  'a node that fenced itself unseen stops the run'(open) {
    const night = open({ nodes: 2, cluster: QDEVICE }).order('run').reaches('pve1', 'booting')
    night.sim.crash({ downMs: 5 * MINUTE })
    night.sim.applyAction({ kind: 'panic', host: 'pve2', rebootsAfterMs: 1_000 })
    expect(night.stops('node-offline', /pve2 left/).results).toBe('pve1 updated, pve2 not-updated')
  },

  'the next host waits until Ceph is healthy again'(open) {
    const night = open({ cluster: { ceph: true } })
      .order('run')
      .reaches('pve1', 'booting')
    night.proxmox.cephChecks = ['OSD_DOWN: 1 osds down']
    expect(night.stops('ceph', /OSD_DOWN/).results).toBe('pve1 updated, pve2 not-updated, pve3 not-updated')
    night.proxmox.cephChecks = []
    night.order('resume').finishes()
  },

  'no host is touched if a Ceph pool needs all of its copies'(open) {
    const night = open({ cluster: { ceph: true, cephPool: { size: 2, minSize: 2 } } }).order('run')
    expect(night.stops('ceph', /pool rbd would have 1 copy but needs 2/).results).toBe(
      'pve1 not-updated, pve2 not-updated, pve3 not-updated',
    )
  },

  'a host is not rebooted if a Ceph pool has come to need it since the update began'(open) {
    const night = open({ cluster: { ceph: true } })
      .order('run')
      .reaches('pve1', 'upgrading')
    Object.assign(night.proxmox.cluster.cephPool, { minSize: 3 })
    night.stops('ceph', /while pve1 is down/)
  },

  'a noout flag that somebody else has set stays'(open) {
    const night = open({ cluster: { ceph: true } })
    night.proxmox.cluster.cephFlags?.add('noout')
    expect(night.order('run', { only: ['pve3'] }).settles().results).toBe('pve3 updated')
    expect(night.proxmox.cluster.cephFlags).toContain('noout')
  },
}

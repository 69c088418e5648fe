import { expect, onTestFinished, test } from 'vitest'
import { activePowerOutage } from '../../../../src/core/queries/supply.ts'
import { simulateProbe } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { addressOf, configurationOf, usualSurroundings } from '../layout.ts'
import { TWO_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { Wires } from '../wires.ts'

const NAS = 'nas9'

/** Two nodes keep their guests on a NAS that boots slowly, and that its owner has put into the first stage. */
function open() {
  const usual = usualSurroundings(TWO_NODES)
  const [cluster] = usual.world.clusters!
  const world = {
    ...usual.world,
    strips: [{ name: 'strip', deviceId: 'ID', outletCount: 3 }],
    hosts: [
      ...usual.world.hosts,
      { name: NAS, cluster: 'storage', supplies: [{ strip: 'strip', outlet: 2 }], bootMs: 4 * MINUTE_MS },
    ],
    clusters: [{ ...cluster!, storages: cluster!.storages!.map((storage) => ({ ...storage, serverHost: NAS })) }],
  }
  const base = configurationOf(TWO_NODES, 'act', '') as { hosts: object[]; ups: { hosts: object[] } }
  const nas = {
    name: NAS,
    address: addressOf(NAS),
    cluster: 'storage',
    probes: ['icmp'],
    power: [{ device: 'strip', outlet: 2 }],
  }
  const configure = () => ({
    ...base,
    hosts: [...base.hosts, nas],
    ups: {
      ...base.ups,
      hosts: [...base.ups.hosts, { host: NAS, units: ['ups'], ssh: { keyFile: '/dev/null' } }],
      stages: [
        { name: 'first', after: '1m', hosts: [NAS, 'pve2'] },
        { name: 'last', after: '2m', hosts: ['pve1'] },
      ],
    },
  })
  const site = new Site({ ...TWO_NODES, surroundings: { ...usual, world, configure } }, 1)
  onTestFinished(() => site.watchdog.close())
  const rig = {
    site,
    isKeyAccepted: true,
    loginMs: 0,
    limitation: undefined as string | undefined,
    guestsAtShutdown: [] as number[][],
  }
  const rejected = {
    ok: false,
    code: 'unauthorized',
    sentence: 'nas9 rejected the SSH key.',
    mayHaveRun: false,
  } as const
  const hostShell = () => ({
    testLogin: () =>
      site
        .sleep(rig.loginMs)
        .then(() => (rig.isKeyAccepted ? ({ ok: true, limitation: rig.limitation } as const) : rejected)),
    shutDown: async () => {
      site.act({ kind: 'shutdown', host: NAS })
      rig.guestsAtShutdown.push(site.cluster.guests.filter(({ running }) => running).map(({ vmid }) => vmid))
      return { ok: true } as const
    },
  })
  const ssh = site.watchdog.replace(Wires.prototype, 'ssh', function (this: Wires) {
    return { ...ssh.call(this), hostShell }
  })
  // The wires know only nodes and guests.
  const probe = site.watchdog.replace(Wires.prototype, 'probe', function (this: Wires, kind) {
    const real = probe.call(this, kind)
    const round: typeof real.round = async (targets, ...rest) =>
      (await real.round(targets, ...rest)).map((result, index) => {
        if (targets[index]?.address !== addressOf(NAS)) return result
        const { says, proves } = site.atThisMoment(() => simulateProbe(site.world, site.world.hosts.at(-1)!, kind))
        return { ...result, outcome: says, proves }
      })
    return { ...real, round }
  })
  return rig
}

test('a NAS is shut down over its own SSH after its guests, and is up before they start', async () => {
  const { site, guestsAtShutdown } = open()
  const stateOf = (name: string) => site.world.hosts.find((host) => host.name === name)?.state
  await site.pass(2 * MINUTE_MS)
  const running = () => site.cluster.guests.filter((guest) => guest.running).map(({ vmid }) => vmid)
  const before = running()
  site.act({ kind: 'mains-off' })
  expect(await site.pass(20 * MINUTE_MS, () => stateOf(NAS) === 'standby'), site.diary.join('\n')).toBe(true)
  expect(guestsAtShutdown).toEqual([[]])
  site.act({ kind: 'mains-on' })
  await site.pass(30 * MINUTE_MS, () => stateOf(NAS) === 'up' || stateOf('pve1') === 'up' || stateOf('pve2') === 'up')
  expect(stateOf(NAS), site.diary.join('\n')).toBe('up')
  await site.pass(30 * MINUTE_MS, () => activePowerOutage(site.watchdog.daemon!.state()) === undefined)
  expect(running(), site.diary.join('\n')).toEqual(before)
  expect(site.faults).toEqual([])
})

deepTest('a rehearsal says if only the login of a NAS could be tested, and no alert fires', async () => {
  const rig = open()
  rig.limitation = 'Only the login was tested.'
  await rig.site.pass(4 * MINUTE_MS)
  const daemon = rig.site.watchdog.daemon!
  expect(daemon.state().alerts['PowerPlanImpossible/']?.state).not.toBe('firing')
  const rehearsal = rig.site.ask('ups rehearse', () => daemon.upsControl()?.checkPlan())
  await rig.site.pass(10_000)
  expect(await rehearsal).toContainEqual({ about: NAS, result: 'hint', sentence: rig.limitation })
})

deepTest('a NAS that rejects the key is reported while all is well', async () => {
  const rig = open()
  rig.isKeyAccepted = false
  await rig.site.pass(4 * MINUTE_MS)
  const daemon = rig.site.watchdog.daemon!
  expect(daemon.state().alerts['PowerPlanImpossible/']?.state).toBe('firing')
  const rehearsal = rig.site.ask('ups rehearse', () => daemon.upsControl()?.checkPlan())
  await rig.site.pass(10_000)
  expect((await rehearsal)?.filter(({ about, result }) => about === NAS && result === 'failed')).toEqual([
    { about: NAS, result: 'failed', sentence: 'SSH: nas9 rejected the SSH key.' },
  ])

  // After a restart the alert lasts until a test succeeds, even if that takes a while.
  const alertState = () => rig.site.watchdog.daemon?.state().alerts['PowerPlanImpossible/']?.state
  rig.isKeyAccepted = true
  rig.loginMs = 2 * MINUTE_MS
  rig.site.kill(1_000)
  await rig.site.pass(2 * MINUTE_MS)
  expect(alertState()).toBe('firing')
  await rig.site.pass(2 * MINUTE_MS)
  expect(alertState()).not.toBe('firing')
})

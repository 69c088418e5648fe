import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { macOf } from '../layout.ts'
import { FIXED, openSite } from '../open-faults/known-failure.ts'
import { serviceAddress } from '../sites/build.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startPrimary } from '../sites/upsmon.ts'

/** Lets the plan shut pve1 down, and returns the minutes from the beginning of its start until it is up. */
async function playPowerFailure({ site, wait, stateOf }: Awaited<ReturnType<typeof openSite>>, whileOff?: () => void) {
  site.act({ kind: 'mains-off' })
  await wait(45, () => stateOf('pve1') === 'standby')
  whileOff?.()
  await wait(2)
  site.act({ kind: 'mains-on' })
  const listOutages = () => Object.values(site.watchdog.daemon?.state().powerOutages ?? {})
  await wait(60, () => listOutages().some(({ hosts }) => hosts.pve1?.step === 'starting'))
  const beganAtMs = site.world.nowMs
  await wait(15, () => stateOf('pve1') === 'up')
  return (site.world.nowMs - beganAtMs) / 60_000
}

deepTest('another node wakes a power-cycled node that the watchdog’s own packets cannot reach', async () => {
  const { site, wait, cuts, stateOf } = await openSite({ firmware: 'stays off' }, ({ cluster, network }) => {
    for (const node of cluster.nodes) node.wakeAddress = macOf(node.name)
    network.isInOtherSubnet = (address) => address === cluster.nodes[2]?.address
  })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(16, () => stateOf('pve3') === 'up')
  expect([stateOf('pve3'), cuts()]).toEqual(['up', ['pve3']])
})

test('learned addresses wake the nodes after a blackout, except the one that its owner had shut down', async () => {
  const { site, wait, cuts, stateOf } = await openSite({ firmware: 'stays off', outlets: 'unmetered' })
  site.act({ kind: 'shutdown', host: 'pve3' })
  await wait(2)
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(5)
  expect([['pve1', 'pve2', 'pve3'].map(stateOf), cuts()]).toEqual([['up', 'up', 'standby'], []])
})

deepTest('nodes that restore their last state are woken in turn after a power failure', async () => {
  const { site, wait, stateOf } = await openSite({ firmware: 'last state', upses: 'one', timing: 'clock' })
  const countOff = () => ['pve2', 'pve3'].filter((node) => stateOf(node) === 'standby').length
  site.act({ kind: 'mains-off' })
  await wait(8)
  site.act({ kind: 'mains-on' })
  await wait(10, () => [stateOf('pve2'), stateOf('pve3')].includes('booting'))
  await wait(0.1)
  expect(countOff()).toBe(1)
  await wait(3)
  expect(['pve2', 'pve3'].map(stateOf)).toEqual(['up', 'up'])
})

test('a node without a meter gets its whole boot grace period after the packet that wakes it', async () => {
  const spec = { nodes: '1', firmware: 'stays off', outlets: 'unmetered', bootSeconds: '590' } as const
  const { site, wait, cuts, stateOf } = await openSite(spec)
  for (const host of site.world.hosts) Object.assign(host, { kernelBootMs: 570_000 })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(15)
  expect([stateOf('pve1'), cuts()]).toEqual(['up', ['pve1']])
})

deepTest('a check of the plan finds a new address in Proxmox, for the plan and for recovery', async () => {
  const { site, wait } = await openSite({ nodes: '1', upses: 'one', timing: 'clock' })
  const { watchdog, cluster } = site
  const readKnowledge = () => {
    const { powerSites = {}, hosts } = watchdog.daemon?.state() ?? {}
    return [Object.values(powerSites)[0]?.nodes[0]?.wakeable, hosts?.pve1?.macs?.proxmox]
  }
  expect(readKnowledge()).toEqual([false, undefined])
  for (const node of cluster.nodes) node.wakeAddress = macOf(node.name)
  await Promise.all([watchdog.inProcess(() => watchdog.daemon?.upsControl()?.checkPlan()), wait(1)])
  expect(readKnowledge()).toEqual([true, macOf('pve1')])
})

deepTest('the plan wakes a node by its learned address while the hub of its outlet is down', async () => {
  const { site, wait, cuts, stateOf } = await openSite({
    upses: 'one',
    timing: 'clock',
    hub: 'guest',
    outlets: 'unmetered',
  })
  site.act({ kind: 'mains-off' })
  await wait(8)
  expect(stateOf('pve3')).toBe('standby')
  site.act({ kind: 'strip-offline', strip: 'strip' })
  site.act({ kind: 'mains-on' })
  await wait(10, () => stateOf('pve3') === 'up')
  expect([stateOf('pve3'), cuts()]).toEqual(['up', []])
})

const LONE_NODE = { nodes: '1', upses: 'one', timing: 'clock' } as const

deepTest.each<SiteSpec>([{}, { outlets: 'unmetered' }, { meter: 'slow' }, { watts: '14 and 90' }])(
  'a "Last State" node comes back after the plan, although a cut would make it forget Wake-on-LAN (%o)',
  async (hardware) => {
    const night = await openSite({ ...LONE_NODE, firmware: 'last state', wakeOnLan: 'forgotten', ...hardware })
    if (Object.keys(hardware).length > 0) {
      // Without a prompt meter, only the measured boot of a power cycle keeps the attempt short.
      night.site.act({ kind: 'hang', host: 'pve1' })
      await night.wait(16)
    }
    const cuts = night.cuts()
    await playPowerFailure(night)
    expect([night.stateOf('pve1'), night.cuts()]).toEqual(['up', cuts])
  },
)

deepTest('without a meter or a measured cold boot, a learned address does not delay the outlet', async () => {
  const night = await openSite({ ...LONE_NODE, outlets: 'unmetered' })
  night.site.act({ kind: 'reboot', host: 'pve1' })
  await night.wait(5)
  const minutes = await playPowerFailure(night, () =>
    Object.assign(night.site.world.hosts[0], { isWakeOnLanArmed: false }),
  )
  expect(minutes).toBeLessThan(2)
})

deepTest('known failure: such a node comes back although it has "Last State" and forgets Wake-on-LAN', async () => {
  const night = await openSite({ ...LONE_NODE, outlets: 'unmetered', firmware: 'last state', wakeOnLan: 'forgotten' })
  await playPowerFailure(night)
  expect(night.stateOf('pve1'), FIXED).toBe('standby')
})

deepTest(
  'a learned address that does not wake its node delays the outlet only in the first power failure',
  async () => {
    const night = await openSite(LONE_NODE)
    // The draw of a real host varies, which proves that its meter is prompt.
    for (const watts of [1, 2, 0]) {
      night.site.act({ kind: 'set-load', host: 'pve1', watts })
      await night.wait(1)
    }
    const disarm = () => {
      for (const host of night.site.world.hosts) host.isWakeOnLanArmed = false
    }
    const firstMinutes = await playPowerFailure(night, disarm)
    await night.wait(30)
    const secondMinutes = await playPowerFailure(night, disarm)
    expect(night.cuts()).toEqual(['pve1', 'pve1'])
    expect(firstMinutes - secondMinutes).toBeCloseTo(2, 0)
  },
)

deepTest('upsd’s "Last State" node keeps its standby power for Wake-on-LAN, although it has an outlet', async () => {
  const hardware: SiteSpec = { battery: 'small', firmware: 'last state', wakeOnLan: 'forgotten' }
  const spec: SiteSpec = { ...LONE_NODE, upsd: 'node', ...hardware }
  const units = [{ name: 'ups', upsName: 'ups', server: serviceAddress(spec, 'upsd') }]
  const hosts = [{ host: 'pve1', units: ['ups'], mac: macOf('pve1') }]
  const { site, wait, stateOf } = await openSite(spec, (site) => {
    site.watchdog.sections = { ups: { units, hosts, stayUp: true } }
    startPrimary(site, spec)
  })
  site.act({ kind: 'mains-off' })
  await wait(14)
  expect(site.diary.join('\n')).toContain('pve1 will stay up')
  expect(stateOf('pve1')).toBe('standby')
  site.act({ kind: 'mains-on' })
  await wait(60, () => stateOf('pve1') === 'up')
  expect(stateOf('pve1')).toBe('up')
})

test('no late packet begins a boot that the outlet would then cut', async () => {
  const units = [{ name: 'ups', upsName: 'ups', server: serviceAddress(LONE_NODE, 'upsd') }]
  const hosts = [{ host: 'pve1', units: ['ups'], mac: macOf('pve1') }]
  const { site, wait, stateOf } = await openSite({ ...LONE_NODE, outlets: 'unmetered', bootSeconds: '240' }, (site) => {
    site.watchdog.sections = { ups: { units, hosts, stayUp: false } }
  })
  site.act({ kind: 'mains-off' })
  await wait(18)
  Object.assign(site.world.hosts[0], { isWakeOnLanArmed: false })
  site.act({ kind: 'mains-on' })
  expect(await wait(10, () => site.diary.some((line) => line.includes('wake-on-lan-sent')))).toBe(true)
  await wait(8)
  Object.assign(site.world.hosts[0], { isWakeOnLanArmed: true })
  await wait(10, () => stateOf('pve1') === 'up')
  expect(site.world.cuts.map(({ previousHostState }) => previousHostState)).toEqual(['standby'])
})

test('the other nodes stay off until the node that serves their storage replies', async () => {
  const { site, wait, stateOf } = await openSite({ upses: 'one', timing: 'clock', storage: 'nas guest' })
  Object.assign(site.world.hosts[0], { bootMs: 240_000, kernelBootMs: 200_000 })
  site.act({ kind: 'mains-off' })
  await wait(20)
  site.act({ kind: 'mains-on' })
  await wait(10, () => stateOf('pve1') === 'booting')
  await wait(2)
  expect(['pve1', 'pve2', 'pve3'].map(stateOf)).toEqual(['booting', 'standby', 'standby'])
})

test('a woken node is left to boot although its slow meter happened to look prompt', async () => {
  const night = await openSite({ ...LONE_NODE, meter: 'slow', bootSeconds: '240' })
  await night.wait(0.9)
  night.site.act({ kind: 'mains-off' })
  await night.wait(21.3)
  night.site.act({ kind: 'mains-on' })
  await night.wait(11)
  expect([night.stateOf('pve1'), night.cuts()]).toEqual(['up', []])
})

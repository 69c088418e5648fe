import { expect, test } from 'vitest'
import { macOf } from './layout.ts'
import { openSite } from './open-faults/known-failure.ts'

test('another node wakes a power-cycled node that the watchdog’s own packets cannot reach', async () => {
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

test('nodes that restore their last state are woken in turn after the plan has cycled their outlets', async () => {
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

test('a check of the plan finds a new address in Proxmox, for the plan and for recovery', async () => {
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

test('the plan wakes a node by its learned address while the hub of its outlet is down', async () => {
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

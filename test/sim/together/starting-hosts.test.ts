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
  const { site, wait, stateOf } = await openSite({ firmware: 'last state', upses: 'one' })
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

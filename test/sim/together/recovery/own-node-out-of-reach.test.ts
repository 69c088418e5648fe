import { expect, test } from 'vitest'
import { explainHost } from '../../../../src/core/recovery/explain.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'

test.each([
  ['a lone node without an outlet', { nodes: '1', outlets: 'none' }],
  ['a lone node with an outlet', { nodes: '1' }],
  ['a member of a cluster', {}],
])('if the watchdog cannot reach its own node, %s, it says that the node runs', async (_, traits) => {
  const audience = new Audience()
  const spec = { ...traits, watchdog: 'guest', on: { watchdog: 'pve1' } }
  const { site, wait, cuts } = await openSite(spec, undefined, audience)
  const { address } = site.cluster.nodes.find(({ name }) => name === 'pve1')
  site.sockets.replace(site.network, 'drops', (_from, to) => to === address)
  await wait(25)
  const posts = audience.on('discord').map(({ text }) => text)
  const firing = site.watchdog.daemon.alerting.list({ status: 'firing', limit: 100 })
  const alerts = firing.filter(({ labels }) => /^ProxmoxHost(?:Down|Wedged)$/.test(labels.alertname))
  for (const text of [posts.join('\n'), JSON.stringify(alerts.map(({ annotations }) => annotations))]) {
    expect(text).toMatch(/pve1 is running, because .* Check its address \([\d.]+\), the network and the firewall/)
    expect(text).not.toMatch(/pve1 is down|restart it|reset it|power button/i)
  }
  const { daemon } = site.watchdog
  expect(explainHost(daemon.state(), 'pve1', daemon.now()).next).toEqual({
    sentence: expect.stringContaining('pve1 is running'),
  })
  expect(cuts()).toEqual([])
})

test('a hung node is not called running by a watchdog that HA has moved, and that can read no node since', async () => {
  const audience = new Audience()
  const spec = { ha: 'yes', storage: 'nas', providers: 'under HA', watchdog: 'guest', on: { watchdog: 'pve1' } }
  const { site, wait } = await openSite(spec, undefined, audience)
  site.act({ kind: 'hang', host: 'pve1' })
  site.sockets.replace(site.network, 'drops', (_from, to) => site.cluster.nodes.some(({ address }) => address === to))
  await wait(15)
  const text = audience.arrivals.map((arrival) => arrival.text).join('\n')
  expect(text).toMatch(/pve1.* not responding/)
  expect(text).not.toContain('pve1 is running')
})

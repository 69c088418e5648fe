import { expect, test } from 'vitest'
import { isHubMoving } from '../../../../src/core/power/moving-hub.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { FIXED, openSite } from '../open-faults/known-failure.ts'
import type { SiteSpec } from '../sites/traits.ts'

const HUB_UNDER_HA: SiteSpec = { ha: 'yes', storage: 'nas', providers: 'under HA', hub: 'guest' }

async function open(spec: SiteSpec = {}) {
  const audience = new Audience()
  const night = await openSite({ ...HUB_UNDER_HA, ...spec }, undefined, audience)
  const posts = () => audience.on('slack').map(({ text }) => text)
  return { ...night, posts, rings: () => posts().filter((text) => text.startsWith('🔥')) }
}

deepTest('a hung node is power-cycled without a ring as soon as HA has moved the hub of its outlet', async () => {
  const { site, wait, cuts, stateOf, rings } = await open()
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(8)
  expect([stateOf('pve1'), cuts(), rings()]).toEqual(['up', ['pve1'], []])
})

deepTest('with `ring: critical`, the plugs of a hub are not reported while HA moves it', async () => {
  const { site, wait, posts } = await open({ ring: 'critical' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(6)
  expect(posts()).toEqual([expect.stringContaining('pve1 is offline')])
})

test('the plugs ring if the hub that HA has moved does not respond', async () => {
  const { site, wait, rings } = await open()
  site.act({ kind: 'hang', host: 'pve1' })
  site.act({ kind: 'strip-offline', strip: 'strip' })
  await wait(12)
  expect(rings()).toEqual([expect.stringContaining('Check the power device')])
})

test('a plug rings without further delay if the other plugs of the moved hub are back', async () => {
  const { site, wait, rings } = await open({ upses: 'two' })
  site.act({ kind: 'hang', host: 'pve1' })
  site.act({ kind: 'strip-offline', strip: site.world.hosts[0].supplies[0].strip.name })
  await wait(7)
  expect(rings()).toEqual([expect.stringContaining('Check the power device')])
})

deepTest('the plugs of a hub under HA are reported as usual while its node runs', async () => {
  const { site, wait, rings } = await open({ ring: 'critical' })
  site.act({ kind: 'strip-offline', strip: 'strip' })
  await wait(4)
  expect(rings().join()).toContain('plug1 is not responding')
})

test('a hub counts as moving only if another node has run since its plugs fell silent', async () => {
  const { site, wait } = await open()
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(1.5)
  const [state, now] = [site.watchdog.daemon.state(), site.watchdog.daemon.now()]
  const restarted = Object.entries(state.liveHosts).map(([name, host]) => [name, { ...host, healthySince: now }])
  const afterBlackout = { ...state, liveHosts: Object.fromEntries(restarted) }
  expect([state, afterBlackout].map((each) => isHubMoving(each, each.liveDevices.plug1, now))).toEqual([true, false])
})

test('a node that boots slowly after a blackout is not cut when HA has moved its hub', async () => {
  const { site, wait, cuts, stateOf } = await open({ bootSeconds: '590', on: { hub: 'pve3' } })
  site.act({ kind: 'mains-off' })
  await wait(1.5)
  site.act({ kind: 'mains-on' })
  await wait(11)
  expect([stateOf('pve3'), cuts()]).toEqual(['up', []])
})

/** Returns the cuts of a night in which the owner turns a hung node off and on, and that node boots slowly. */
async function listCutsAfterRestartByHand(hubNode: string) {
  const { site, wait, cuts } = await open({ bootSeconds: '360', on: { hub: hubNode } })
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(0.5)
  site.act({ kind: 'hold-power-button', host: 'pve3' })
  await wait(0.5)
  site.act({ kind: 'press-power-button', host: 'pve3' })
  await wait(4)
  return cuts()
}

test('a node that its owner restarts is left to boot if the hub of its meter runs elsewhere', async () => {
  expect(await listCutsAfterRestartByHand('pve2')).toEqual([])
})

test('a node whose slow boot has been measured is left to boot after a panic, while HA moves the hub of its meter', async () => {
  const { site, wait, cuts, stateOf } = await open({ bootSeconds: '360', on: { hub: 'pve3' } })
  for (const guest of site.cluster.guests) guest.shutdownMs = 30_000
  site.act({ kind: 'reboot', host: 'pve3' })
  await wait(25)
  site.act({ kind: 'panic', host: 'pve3', rebootsAfterMs: 30_000 })
  await wait(9)
  expect([stateOf('pve3'), cuts()]).toEqual(['up', []])
})

deepTest(
  'known failure: a node that its owner restarts is left to boot while HA moves the hub of its meter',
  async () => {
    expect(await listCutsAfterRestartByHand('pve3'), FIXED).toEqual(['pve3'])
  },
)

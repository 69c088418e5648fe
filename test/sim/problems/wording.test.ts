import { expect, onTestFinished, test } from 'vitest'
import { getRebootAdvice } from '../../../src/core/reboots/advice.ts'
import { listProblemViews } from '../../../src/http/views/problems.ts'
import { toRebootsView } from '../../../src/http/views/reboots.ts'
import { hang, prove, update } from '../together/episodes.ts'
import { configurationOf, type Layout } from '../together/layout.ts'
import { THREE_NODES, TWO_NODES } from '../together/night.ts'
import { MINUTE_MS, Site } from '../together/site.ts'
import { Audience, type ChannelName, settingsWith } from './audience.ts'

async function watch(layout: Layout = THREE_NODES, sections: object = {}) {
  const site = new Site({ ...layout, settings: settingsWith() }, 1)
  const audience = new Audience()
  audience.listen(site)
  onTestFinished(() => site.watchdog.close())
  site.watchdog.sections = { ...site.watchdog.sections, ...sections }
  const wait = (minutes: number) => site.pass(minutes * MINUTE_MS)
  const waitFor = async (isSo: () => boolean) =>
    expect(await site.pass(30 * MINUTE_MS, isSo), site.diary.slice(-30).join('\n')).toBe(true)
  const logged = (code: string) => site.diary.filter((line) => line.includes(` ${code}: `))
  await wait(1)
  return {
    ...{ site, audience, wait, waitFor, logged },
    logs: (code: string) => waitFor(() => logged(code).length > 0),
    posts: (channel: ChannelName) => audience.on(channel, 'post').map(({ text }) => text),
    problems: () => (site.watchdog.daemon === undefined ? [] : listProblemViews(site.watchdog.daemon)),
    async ask<T>(question: Parameters<typeof site.ask<T>>[1]) {
      let answer: { value: T | undefined } | undefined
      void site.ask('a question', question).then((value) => {
        answer = { value }
      })
      await waitFor(() => answer !== undefined)
      return answer?.value
    },
  }
}

test('a host that stays off after its power cycle asks for its power button, and its boot is logged once', async () => {
  const recovery = { offHold: '30s', bootGrace: '2m', heldAlertAfter: '3m' }
  const { site, waitFor, posts, problems, logged, logs } = await watch(THREE_NODES, { recovery })
  Object.assign(site.world.hosts[2] ?? {}, { powerRestorePolicy: 'off' })
  hang(site, 'pve3')
  await logs('cycle-done')
  const earlier = logged('refused').length
  const action =
    'pve3 did not start after the power cycle. Press its power button, and set its firmware to power on after AC loss.'
  await site.pass(1.8 * MINUTE_MS)
  expect(logged('refused').slice(earlier)).toEqual([expect.stringMatching(/refused: pve3 was powered on recently/)])
  await waitFor(() => problems()[0]?.action === action)
  await waitFor(() => posts('slack').length > 1)
  expect(posts('slack')[1]).toContain(`Action required: ${action}\n`)
})

test('the action of a blocked recovery follows the guard that blocks it now', async () => {
  const { site, waitFor, problems, logs, ask, wait } = await watch(THREE_NODES, { recovery: { heldAlertAfter: '2m' } })
  await ask((daemon) => daemon.order({ order: 'pause', target: 'pve3', forMs: 60 * MINUTE_MS, by: 'anna', reason: '' }))
  hang(site, 'pve3')
  await logs('recovery-held')
  await wait(0.5)
  expect(problems()[0]?.action).toMatch(/run `proxmox-watchdog resume pve3`\.$/)
  site.act({ kind: 'hold-power-button', host: 'pve3' })
  await waitFor(() => /press its power button/.test(problems()[0]?.action ?? ''))
})

test('a restart while the outlet is off still shows the power cycle', async () => {
  const { site, logs, problems, waitFor } = await watch(THREE_NODES, { recovery: { offHold: '5m' } })
  hang(site, 'pve3')
  await logs('outlets-off')
  site.kill(1_000)
  await waitFor(() => site.watchdog.isRunning)
  for (let step = 0; step < 6; step += 1) {
    await site.pass(3_000)
    expect(problems()).toMatchObject([{ title: 'pve3 is down', doing: 'Power-cycling it (1 of 5)' }])
  }
})

test('hosts that a reload has added are no mass outage before their first probe', async () => {
  const { hosts } = configurationOf(THREE_NODES, 'act', '') as { hosts: object[] }
  const { site, ask, wait, logged } = await watch(THREE_NODES, { hosts: hosts.slice(0, 1), ups: {}, updates: {} })
  await wait(1)
  site.watchdog.sections = { ...site.watchdog.sections, hosts }
  expect(await ask((daemon) => daemon.reload())).toMatchObject({ ok: true })
  await wait(1)
  expect(logged('storm')).toEqual([])
})

test.each([
  ['is not reported if the host is booting', true],
  ['is reported if the host stays off', false],
])('when a maintenance ends, the shutdown %s', async (_, isStarted) => {
  const { site, ask, wait, logged } = await watch()
  await ask((daemon) => daemon.order({ order: 'maintenance', host: 'pve3', forMs: 3_600_000, by: 'anna', reason: '' }))
  site.act({ kind: 'shutdown', host: 'pve3' })
  await wait(3)
  if (isStarted) site.act({ kind: 'press-power-button', host: 'pve3' })
  await ask((daemon) => daemon.order({ order: 'maintenance-end', host: 'pve3', by: 'anna' }))
  await wait(3)
  expect(logged('host-shut-down')).toHaveLength(isStarted ? 0 : 1)
})

test('the loss of quorum in a two-node update is described as expected', async () => {
  const { site, audience, logs, posts } = await watch(TWO_NODES)
  site.act({ kind: 'set-boot-time', host: 'pve1', bootMs: 100_000 })
  void update(site, ['pve1'])
  await logs('update-ended')
  expect(posts('webhook').join()).toContain('has lost quorum')
  expect(posts('slack')).toEqual([
    expect.stringContaining('A loss of quorum is expected until pve1 is back. HA is disarmed, so pve2 keeps running.'),
  ])
  expect(
    audience
      .on('discord')
      .map(({ text }) => text)
      .join(),
  ).not.toMatch(/will reset|Check the network|No route/)
})

test('an update that loses its SSH connection says what it waits for', async () => {
  const { site, logs, problems, waitFor } = await watch()
  void update(site, ['pve1'])
  await logs('update-progress')
  const hasRoute = site.network.hasRoute.bind(site.network)
  site.network.hasRoute = (address) => address !== site.cluster.nodes[0]?.address && hasRoute(address)
  await waitFor(() => /SSH|No route/.test(problems()[0]?.detail ?? ''))
  expect(problems()[0]?.detail).toBe('Waiting for pve1 to respond over SSH.')
})

test('after a recovery test, why names the test and the uptime starts again', async () => {
  const { site, logs, ask, wait } = await watch()
  await wait(5)
  void prove(site, 'pve3')
  await logs('proof-ended')
  const result = await ask((daemon) => daemon.reboots?.('pve3'))
  const reboot = result?.ok ? toRebootsView(result, site.watchdog.machine.now()).reboots[0] : undefined
  expect(reboot && getRebootAdvice(reboot).text).toMatch(/^No action is needed/)
  expect(reboot).toMatchObject({
    plannedAs: 'test',
    sentence: 'pve3: proxmox-watchdog power-cycled it. The power cycle was a recovery test.',
  })
  expect(site.watchdog.daemon?.explain('pve3')?.sentence).toMatch(/been up for (?:[1-4] min|\d+ s)/)
})

test('channels that cannot edit are told when mains returns', async () => {
  const { site, logs, wait, posts } = await watch()
  site.act({ kind: 'mains-off' })
  await logs('power-node-off')
  site.act({ kind: 'mains-on' })
  await logs('power-mains-back')
  await wait(0.4)
  const countPosts = (channel: ChannelName) => posts(channel).filter((text) => /Mains power is back/.test(text)).length
  expect([countPosts('slack'), countPosts('ntfy'), countPosts('discord')]).toEqual([1, 1, 0])
})

test('the summary of a power failure does not count the time without a watchdog as time on battery', async () => {
  const { site, logs, logged, wait } = await watch()
  site.act({ kind: 'mains-off' })
  await wait(1)
  site.kill(20 * MINUTE_MS)
  site.act({ kind: 'mains-on' })
  await logs('power-outage-over')
  expect(logged('power-outage-over')[0]).toMatch(/on battery for at least (?:\d+ s|1 min).*was not watched for 20 min/)
})

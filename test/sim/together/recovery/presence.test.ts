import { describe, expect, onTestFinished, test } from 'vitest'
import { getPresence } from '../../../../src/core/power/presence/presence.ts'
import { explainHost } from '../../../../src/core/recovery/explain.ts'
import { getRoundState } from '../../../../src/core/state/initial.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import type { HostWatts } from '../../../../src/lab/world/spec.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE, SECOND } from '../../setup.ts'
import { macOf } from '../layout.ts'
import { awaitJournalRead } from '../request-counts.ts'
import { Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { connectChannels, replaceMachine } from '../sites/outside.ts'
import type { SiteSpec } from '../sites/traits.ts'

/** A node that stops this many minutes after `watch` has its journal read in time, or is only seen to leave. */
const ANNOUNCED = (10 * SECOND) / MINUTE
const UNANNOUNCED = 0

/** Returns a site whose watchdog has read everything once. The tests follow its node pve3. */
async function watch(spec: SiteSpec = {}, watts?: HostWatts) {
  const layout = buildLayout(spec)
  if (watts !== undefined) Object.assign(layout.surroundings!.world.hosts[2]!, { watts })
  const site = new Site(layout, 0)
  onTestFinished(() => site.watchdog.close())
  const audience = new Audience()
  site.observer = { inspect() {}, change() {} }
  site.fault = () => {}
  replaceMachine(site, spec)
  connectChannels(site, audience)
  const wait = (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE, isOver)
  await wait(3)
  await awaitJournalRead(site, site.cluster.nodes.at(-1).name)
  const fromMs = site.time.nowMs
  return {
    site,
    wait,
    presence() {
      const state = site.watchdog.daemon!.state()
      return getPresence(state, state.policy.hosts.find(({ name }) => name === 'pve3')!)
    },
    posts: () => audience.on('slack', 'post').flatMap(({ atMs, text }) => (atMs >= fromMs ? text : [])),
    wasCut: () => site.world.cuts.some(({ by }) => by === 'command'),
    machine: () => site.world.hosts.find(({ name }) => name === 'pve3')?.state,
  }
}

describe('a node that its owner shuts down', () => {
  test('is off by its owner, raises nothing critical, and is starting once it draws power again', async () => {
    const { site, wait, presence, posts } = await watch()
    expect(presence()).toMatchObject({ state: 'running', evidence: 'replies', by: undefined })
    site.act({ kind: 'shutdown', host: 'pve3' })
    await wait(6)
    expect(presence()).toMatchObject({ state: 'off', by: 'owner', evidence: 'standby', isGuess: false })
    expect(posts()).toEqual([expect.stringMatching(/WARNING pve3 was shut down/)])
    site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    site.act({ kind: 'press-power-button', host: 'pve3' })
    expect(await wait(2, () => presence().state === 'starting')).toBe(true)
  })

  test('is left off if that happens a minute after mains power has returned', async () => {
    const { site, wait, presence, machine } = await watch({ upses: 'one', timing: 'clock' })
    site.act({ kind: 'mains-off' })
    await wait(2)
    site.act({ kind: 'mains-on' })
    await wait(1)
    site.act({ kind: 'shutdown', host: 'pve3' })
    await wait(1)
    expect(await wait(10, () => machine() !== 'standby')).toBe(false)
    expect(presence()).toMatchObject({ state: 'off', by: 'owner' })
  })

  test('is left off without a meter if the watchdog was not running at the time', async () => {
    const { site, wait, presence, wasCut } = await watch({ outlets: 'unmetered' })
    site.kill(4 * MINUTE)
    site.act({ kind: 'shutdown', host: 'pve3' })
    expect(await wait(18, wasCut)).toBe(false)
    expect(presence()).toMatchObject({ state: 'off', by: 'owner', isGuess: true })
  })

  test('is left off if the peers that saw it leave have rebooted too before the watchdog runs again', async () => {
    const { site, wait, presence, wasCut } = await watch({ outlets: 'unmetered' })
    site.kill(8 * MINUTE)
    site.act({ kind: 'shutdown', host: 'pve3' })
    await wait(2)
    site.act({ kind: 'reboot', host: 'pve1' })
    site.act({ kind: 'reboot', host: 'pve2' })
    expect(await wait(22, wasCut)).toBe(false)
    expect(presence()).toMatchObject({ state: 'off', by: 'owner', isGuess: true })
  })
})

deepTest('a node that the plan has shut down is not said to have been shut down on purpose', async () => {
  const { site, wait, machine } = await watch({ upses: 'one', timing: 'clock' })
  site.act({ kind: 'mains-off' })
  await wait(9)
  expect(machine()).toBe('standby')
  const state = site.watchdog.daemon!.state()
  const next = explainHost(state, 'pve3', getRoundState(state).lastTickAt)?.next
  expect(next?.sentence).toContain('it was shut down in the power failure')
})

describe('a reboot that hangs', () => {
  async function hangInReboot(offset: number) {
    const night = await watch()
    await night.wait(offset)
    night.site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    night.site.act({ kind: 'reboot', host: 'pve3' })
    return night
  }

  deepTest('is recovered within the hour if the node has announced it', async () => {
    const { wait, wasCut, machine } = await hangInReboot(ANNOUNCED)
    expect(await wait(9, wasCut)).toBe(false)
    expect(await wait(53, wasCut)).toBe(true)
    expect(await wait(14, () => machine() === 'up')).toBe(true)
  })

  test('calls the owner and is not cut if only the peers saw the node leave', async () => {
    const { wait, wasCut, posts } = await hangInReboot(UNANNOUNCED)
    expect(await wait(28, wasCut)).toBe(false)
    expect(posts()[0]).toMatch(/CRITICAL pve3 is down.*may have been shut down.*still shows a load/s)
    expect(posts().join()).not.toMatch(/dead|on purpose|cleanly|power button/)
  })
})

test('a node that was seen to stop its guests and then to leave is not taken to be rebooting', async () => {
  const { site, wait, wasCut, presence } = await watch({ outlets: 'unmetered' })
  site.atThisMoment(() => addTask(site.world, site.cluster, { node: 'pve3', type: 'stopall', id: '', forMs: MINUTE }))
  await wait(1 + UNANNOUNCED)
  site.act({ kind: 'shutdown', host: 'pve3' })
  expect(await wait(14, wasCut)).toBe(false)
  expect(presence()).toMatchObject({ state: 'off', doubt: 'left-cluster' })
})

test('a node whose web service fails after a reboot is not called dead, and is recovered if it hangs later', async () => {
  const { site, wait, wasCut, machine, posts } = await watch()
  await wait(UNANNOUNCED)
  site.act({ kind: 'reboot', host: 'pve3' })
  await wait(2, () => machine() === 'booting')
  Object.defineProperty(site.world.hosts[2], 'webPortOpensAtMs', { get: () => Number.MAX_SAFE_INTEGER, set() {} })
  expect(await wait(28, wasCut)).toBe(false)
  expect(posts().join()).toMatch(/pve3 is wedged: pveproxy is not running.*systemctl start pveproxy/s)
  expect(posts().join()).not.toMatch(/dead|shut down|power button/)
  site.act({ kind: 'hang', host: 'pve3' })
  expect(await wait(5, wasCut)).toBe(true)
})

describe('a server that upsmon shuts down in its first power failure', () => {
  async function shutDownOnBattery(standby: number) {
    const night = await watch(
      { upses: 'one', timing: 'clock', bootSeconds: '590' },
      { standby, idle: 200, booting: 110, hung: 200 },
    )
    night.site.act({ kind: 'mains-off' })
    await night.wait(1 + UNANNOUNCED)
    night.site.act({ kind: 'shutdown', host: 'pve3' })
    await night.wait(3)
    night.site.act({ kind: 'mains-on' })
    return night
  }

  deepTest.each([8, 32, 50])('is started again if it draws %i W when it is off', async (standby) => {
    const { wait, machine } = await shutDownOnBattery(standby)
    expect(await wait(12, () => machine() === 'booting')).toBe(true)
  })

  test.each([14, 50])('is not cut in a boot that raises its draw from %i W to less than usual', async (standby) => {
    const { site, wait, wasCut } = await shutDownOnBattery(standby)
    site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    site.act({ kind: 'press-power-button', host: 'pve3' })
    expect(await wait(9, wasCut)).toBe(false)
  })
})

deepTest('the owner of a spare that draws too little for a hang to show is warned', async () => {
  const { wait, posts } = await watch({ spare: 'yes', watts: '0.5 and 6' })
  expect(await wait(25, () => /pve3.*a hang may look like sleep/s.test(posts().join()))).toBe(true)
})

deepTest('a node that carries the watchdog and stops responding is not called down, nor are its guests', async () => {
  const { site, wait, presence, posts } = await watch({ watchdog: 'guest', on: { watchdog: 'pve3' } })
  site.network.lostAddresses.add(site.watchdog.daemon!.state().policy.hosts[2]!.address)
  await wait(5)
  expect(presence()).toMatchObject({ state: 'running' })
  expect(posts().join('\n')).toContain('pve3 is not responding')
  expect(posts().join('\n')).not.toMatch(/(is|are) down/)
})

deepTest('a spare that hangs is power-cycled, as what-if has predicted', async () => {
  const { site, wait, wasCut } = await watch({ spare: 'yes' })
  const [prediction] = (await site.watchdog.daemon?.whatIf({ host: 'pve3', fresh: false })) ?? []
  expect(prediction?.recovery?.outcome).toBe('power-cycle')
  site.act({ kind: 'hang', host: 'pve3' })
  expect(await wait(10, wasCut)).toBe(true)
})

test.each(['4 and 60', '14 and 90'] as const)(
  'a spare that sleeps on swapped cables at %s W calls the owner, and nothing is cut',
  async (watts) => {
    const { site, wait, wasCut, posts } = await watch({ spare: 'yes', mapping: 'swapped', watts })
    site.act({ kind: 'hold-power-button', host: 'pve3' })
    expect(await wait(10, wasCut)).toBe(false)
    expect(posts().join()).toContain('may be asleep on the outlet of another host')
  },
)

test.each([0, 2.5])(
  'a woken server is not cut while its slow meter shows standby, at %d min into its period',
  async (offset) => {
    const { site, wait, wasCut, machine } = await watch({
      upses: 'one',
      timing: 'clock',
      meter: 'slow',
      watts: '32 and 140',
      bootSeconds: '590',
    })
    for (const node of site.cluster.nodes) Object.assign(node, { wakeAddress: macOf(node.name) })
    site.kill(SECOND)
    await wait(2)
    site.act({ kind: 'mains-off' })
    await wait(11 + offset)
    site.act({ kind: 'mains-on' })
    expect(await wait(15, () => machine() === 'booting')).toBe(true)
    expect(await wait(7, wasCut)).toBe(false)
  },
)

deepTest('nodes that have announced their shutdown are not reported as a mass failure', async () => {
  const { site, wait, posts } = await watch({ ring: 'critical' })
  await wait(ANNOUNCED)
  for (const host of ['pve1', 'pve2', 'pve3']) site.act({ kind: 'shutdown', host })
  await wait(4)
  expect(posts().filter((text) => !text.includes('will be left off'))).toEqual([])
  for (const host of ['pve1', 'pve2', 'pve3']) expect(posts().join()).toContain(`${host} was shut down`)
})

deepTest('two nodes that boot together are not reported as a mass failure', async () => {
  const { site, wait, posts } = await watch({ nodes: '2', qdevice: 'outside', outlets: 'unmetered' })
  await wait(ANNOUNCED)
  site.act({ kind: 'shutdown', host: 'pve1' })
  await wait(2)
  site.act({ kind: 'hold-power-button', host: 'pve2' })
  await wait(5)
  for (const host of ['pve1', 'pve2']) site.act({ kind: 'press-power-button', host })
  await wait(4)
  expect(posts().join()).toContain('pve2 is back')
  expect(posts().join()).not.toContain('Too many hosts')
})

test('a strip that was out of reach is no sign of a blackout if its outlets kept counting their time on', async () => {
  const { site } = await watch({ spare: 'yes' })
  site.act({ kind: 'hang', host: 'pve3' })
  site.act({ kind: 'strip-offline', strip: 'strip' })
  await site.pass(2 * MINUTE)
  site.act({ kind: 'strip-online', strip: 'strip' })
  await site.pass(6 * MINUTE)
  expect(site.world.cuts.map(({ host }) => host)).toEqual(['pve3'])
})

test('an HA node that fenced itself while the switch was away is not cut in its boot', async () => {
  const { site } = await watch({ ha: 'yes', storage: 'nas', bootSeconds: '360' })
  site.act({ kind: 'isolate-watcher' })
  for (const { name } of site.world.hosts) site.act({ kind: 'cut-net', host: name })
  await site.pass(84 * SECOND)
  for (const { name } of site.world.hosts) site.act({ kind: 'heal', host: name })
  site.act({ kind: 'rejoin-watcher' })
  await site.pass(8 * MINUTE)
  expect(site.cluster.nodes.some(({ selfFenceCount }) => selfFenceCount)).toBe(true)
  expect(site.world.cuts).toEqual([])
})

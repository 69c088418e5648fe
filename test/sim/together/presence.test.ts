import { describe, expect, onTestFinished, test } from 'vitest'
import { getPresence } from '../../../src/core/power/presence/presence.ts'
import { explainHost } from '../../../src/core/recovery/explain.ts'
import { getRoundState } from '../../../src/core/state/initial.ts'
import { Audience } from '../problems/audience.ts'
import { MINUTE, SECOND } from '../setup.ts'
import { Site } from './site.ts'
import { buildLayout } from './sites/build.ts'
import { connectChannels, replaceMachine } from './sites/outside.ts'
import type { SiteSpec } from './sites/traits.ts'

/** Returns a site whose watchdog has read everything once. The tests follow its node pve3. */
async function watch(spec: SiteSpec = {}) {
  const site = new Site(buildLayout(spec), 0)
  onTestFinished(() => site.watchdog.close())
  const audience = new Audience()
  site.observer = { inspect() {}, change() {} }
  site.fault = () => {}
  replaceMachine(site, spec)
  connectChannels(site, audience)
  const wait = (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE, isOver)
  await wait(3)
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
    const { site, wait, presence, machine } = await watch({ upses: 'one' })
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

test('a node that the plan has shut down is not said to have been shut down on purpose', async () => {
  const { site, wait, machine } = await watch({ upses: 'one' })
  site.act({ kind: 'mains-off' })
  await wait(9)
  expect(machine()).toBe('standby')
  const state = site.watchdog.daemon!.state()
  const next = explainHost(state, 'pve3', getRoundState(state).lastTickAt)?.next
  expect(next?.sentence).toContain('it was shut down in the power failure')
})

describe('a reboot that hangs', () => {
  test.each([0, 5, 10])('is recovered if it begins %i s into the poll of the journal', async (offsetS) => {
    const { site, wait, wasCut, machine } = await watch()
    await wait((offsetS * SECOND) / MINUTE)
    site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    site.act({ kind: 'reboot', host: 'pve3' })
    expect(await wait(9, wasCut)).toBe(false)
    expect(await wait(5, wasCut)).toBe(true)
    expect(await wait(14, () => machine() === 'up')).toBe(true)
  })
})

test('a node that carries the watchdog and stops responding is not called down, nor are its guests', async () => {
  const { site, wait, presence, posts } = await watch({ watchdog: 'guest', on: { watchdog: 'pve3' } })
  site.network.lostAddresses.add(site.watchdog.daemon!.state().policy.hosts[2]!.address)
  await wait(5)
  expect(presence()).toMatchObject({ state: 'running' })
  expect(posts().join('\n')).toContain('pve3 is not responding')
  expect(posts().join('\n')).not.toMatch(/(is|are) down/)
})

test('a spare that hangs is power-cycled, as what-if has predicted', async () => {
  const { site, wait, wasCut } = await watch({ spare: 'yes' })
  const [prediction] = (await site.watchdog.daemon?.whatIf({ host: 'pve3', fresh: false })) ?? []
  expect(prediction?.recovery?.outcome).toBe('power-cycle')
  site.act({ kind: 'hang', host: 'pve3' })
  expect(await wait(10, wasCut)).toBe(true)
})

import { expect, test } from 'vitest'
import { summarizeApplications } from '../../../../src/core/checks/guests/application-results.ts'
import { MINUTE_MS } from '../../../../src/core/time.ts'
import { countAllApplications, listApplicationViews } from '../../../../src/http/views/applications.ts'
import { INSIDE } from '../guest-night.ts'
import { CHECKED, open } from './night.ts'

async function watch(options = {}) {
  const night = await open({ guests: [CHECKED] }, options)
  const periods = () => night.daemon().state().guestApplications['main/qemu/103'].history[8096]
  const view = () => listApplicationViews(night.daemon()).find(({ guest }) => guest === 'qemu/103').applications[0]
  await night.wait(2)
  return {
    ...night,
    periods,
    view,
    states: () =>
      periods()
        .map(({ state }) => state)
        .join(' '),
  }
}

test('the history has an outage from its first failed probe, no backup, and a gap while the watchdog is dead', async () => {
  const { site, wait, act, view, states, periods } = await watch()
  act('backup-start', { forMs: 8 * MINUTE_MS })
  await wait(10)
  expect(view().availability).toEqual({ ratio: 1, downMs: 0, days: '+'.padStart(30, '?') })
  act('application-die')
  await wait(10)
  act('application-revive')
  await wait(20)
  site.watchdog.kill(30 * MINUTE_MS)
  await wait(33)
  expect(states()).toBe('up down up unwatched up')
  expect(Math.abs(view().availability.downMs / MINUTE_MS - 10)).toBeLessThan(1.5)
  const gapMinutes = (periods()[4].sinceMs - periods()[3].sinceMs) / MINUTE_MS
  expect(gapMinutes).toBeGreaterThan(30)
  expect(gapMinutes).toBeLessThan(47)
})

test.each([
  ['guest-shutdown', 'up unwatched'],
  ['guest-stop', 'up down'],
])('after a %s, the history of an application is "%s"', async (kind, expected) => {
  const { wait, act, states } = await watch()
  act(kind)
  await wait(8)
  expect(states()).toBe(expected)
})

test.each([
  ['beside', { nodes: '1' }, 'hang'],
  ['on', INSIDE, 'panic'],
])(
  'with the watchdog %s a node, its failure is an outage of its applications, and its reboot is not',
  async (_, spec, kind) => {
    const { site, wait, states } = await watch({ spec, guest: { onboot: true } })
    // The world has to advance while no watchdog runs, too.
    const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
    tick()
    site.act({ kind: 'reboot', host: 'pve1' })
    await wait(6)
    expect(states()).not.toContain('down')
    site.act({ kind, host: 'pve1', rebootsAfterMs: 10_000 })
    await wait(15)
    expect(states()).toMatch(/^(up |unwatched )+down up$/)
  },
)

test.each([
  ['a blackout', INSIDE, 59, 64],
  ['the plan of a power failure', { ...INSIDE, upses: 'one', timing: 'clock', stayUp: 'no' }, 43, 70],
])('%s is an outage of an application, although the watchdog is down too', async (_, spec, minMinutes, maxMinutes) => {
  const { site, wait, view } = await watch({ spec })
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  site.act({ kind: 'mains-off' })
  await wait(60)
  site.act({ kind: 'mains-on' })
  await wait(15)
  expect(view().state).toBe('up')
  expect(view().availability.downMs / MINUTE_MS).toBeGreaterThan(minMinutes)
  expect(view().availability.downMs / MINUTE_MS).toBeLessThan(maxMinutes)
})

test('a planned reboot of the only node is no outage of an application', async () => {
  const { site, wait, states } = await watch({ spec: INSIDE })
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  site.act({ kind: 'set-boot-time', host: 'pve1', bootMs: 8 * MINUTE_MS })
  site.act({ kind: 'reboot', host: 'pve1' })
  await wait(16)
  expect(states()).toBe('up unwatched')
})

test('a blackout is no outage of an application whose guest was stopped on purpose', async () => {
  const { site, wait, act, states } = await watch({ spec: INSIDE })
  const tick = () => site.atThisMoment(() => site.time.after(5_000, tick))
  tick()
  act('guest-shutdown')
  await wait(2)
  site.act({ kind: 'mains-off' })
  await wait(20)
  site.act({ kind: 'mains-on' })
  await wait(6)
  expect(states()).toBe('up unwatched')
})

test.each([
  [302, 'redirect', 'only a redirect is watched'],
  [401, 'login', 'only a login prompt is watched'],
])(
  'the API and `status` say how little is watched of an application that answers %i',
  async (status, watchesOnly, text) => {
    const { view, daemon } = await watch({ guest: { applications: [{ port: 8096, status }] } })
    expect(view()).toMatchObject({ state: 'up', watchesOnly, detail: expect.stringContaining(text) })
    expect(summarizeApplications(countAllApplications(daemon()))).toContain('(only a redirect or login prompt of 1)')
  },
)

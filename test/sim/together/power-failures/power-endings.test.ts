import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { MINUTE_MS } from '../site.ts'
import { playStory } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startPrimary } from '../sites/upsmon.ts'

const CABLE_TO_NODE: SiteSpec = { upses: 'one', timing: 'clock', upsd: 'node', primary: 'upsmon' }

test('a node that runs upsd for a watchdog outside keeps its guests until its stage, and leaves the ending to upsmon', async () => {
  const night = await playStory({ site: CABLE_TO_NODE, episodes: [[0, 'blackout', '', 42]] })
  expect(night.diary.join('\n')).toMatch(
    /Stage last begins.*webshop \S+ on pve1 has shut down.*staying-up: pve1.*writes its power-down flag/s,
  )
  expect([night.findings, night.stillDown]).toEqual([[], []])
})

test.each([
  ['until another client has logged out', 1, 'writes its power-down flag'],
  ['no longer than the battery allows', 10, 'was stopped before its ending'],
])('the primary’s node waits %s', async (_title, clientMinutes, ending) => {
  const spec: SiteSpec = { ...CABLE_TO_NODE, nodes: '1', watchdog: 'guest' }
  const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec, clientMinutes * MINUTE_MS))
  site.act({ kind: 'mains-off' })
  expect(await wait(30, () => stateOf('pve1') === 'standby')).toBe(true)
  expect(site.diary.join('\n')).toContain(`upsmon ${ending}`)
})

test('in dry-run, the watchdog does not keep the primary waiting until the battery is empty', async () => {
  const spec: SiteSpec = { ...CABLE_TO_NODE, nodes: '1', watchdog: 'guest' }
  const { site, wait, stateOf } = await openSite(spec, (site) => {
    Object.assign(site.watchdog, { mode: 'dry-run', configuredMode: 'dry-run' })
    startPrimary(site, spec, 0, 450_000)
  })
  site.act({ kind: 'mains-off' })
  await wait(40, () => stateOf('pve1') !== 'up')
  expect(site.diary.join('\n')).toContain('upsmon writes its power-down flag')
})

deepTest('the primary’s node waits for a long HOSTSYNC if another client never logs out', async () => {
  const spec: SiteSpec = { ...CABLE_TO_NODE, nodes: '1', watchdog: 'guest' }
  const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec, 60 * MINUTE_MS, 810_000))
  site.act({ kind: 'mains-off' })
  await wait(0.5)
  site.act({ kind: 'ups-fsd', ups: 'ups' })
  expect(await wait(30, () => stateOf('pve1') === 'standby')).toBe(true)
  expect(site.diary.join('\n')).toContain('upsmon writes its power-down flag')
})

deepTest.each<[string, SiteSpec, string]>([
  ['after a forced shutdown', {}, 'The watchdog is stopping too'],
  ['at its stage', { stayUp: 'no' }, 'everything stays off'],
])('before the watchdog stops its own node %s, it says whether the site will come back', async (_title, spec, text) => {
  const audience = new Audience()
  const { site, wait } = await openSite(
    { watchdog: 'guest', upses: 'one', timing: 'clock', ...spec },
    undefined,
    audience,
  )
  site.act({ kind: 'mains-off' })
  await wait(0.5)
  if (spec.stayUp === undefined) site.act({ kind: 'ups-fsd', ups: 'ups' })
  expect(await wait(20, () => !site.watchdog.isRunning)).toBe(true)
  expect(audience.on('slack', 'post').at(-1)?.text).toContain(text)
})

const APART: SiteSpec = { ...CABLE_TO_NODE, nodes: '2', qdevice: 'outside', on: { watchdog: 'pve2' } }

test.each<[string, SiteSpec, string]>([
  ['is off before the low mark if no login holds the primary', {}, 'standby'],
  ['is off before the low mark if the primary is a guest', { upsd: 'guest', primary: 'upsmon' }, 'standby'],
  ['is off before the low mark if the primary is another node', APART, 'standby'],
  ['stays up until the low mark if it is the primary', CABLE_TO_NODE, 'up'],
])('a node with a locked guest %s', async (_title, traits, expectedState) => {
  const spec: SiteSpec = { nodes: '1', upses: 'one', timing: 'clock', watchdog: 'guest', guestStop: 'slow', ...traits }
  const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec))
  const getState = () => stateOf(spec.on?.watchdog ?? 'pve1')
  site.act({ kind: 'guest-lock', guest: 'postgres', lock: 'backup' })
  site.act({ kind: 'mains-off' })
  expect(await wait(30, () => site.ups.fsd || getState() === 'standby')).toBe(true)
  expect(getState()).toBe(expectedState)
})

test('upsd’s node goes before upsmon cuts the UPS if only Wake-on-LAN is known to start it', async () => {
  const hardware: SiteSpec = { battery: 'small', outlets: 'none', firmware: 'last state', wakeOnLan: 'forgotten' }
  const spec: SiteSpec = { ...CABLE_TO_NODE, ...hardware, nodes: '1' }
  const { site, wait, stateOf } = await openSite(spec, (site) => startPrimary(site, spec))
  site.act({ kind: 'mains-off' })
  await wait(14)
  expect(stateOf('pve1')).toBe('standby')
  site.act({ kind: 'mains-on' })
  expect(await wait(32, () => stateOf('pve1') === 'up')).toBe(true)
})

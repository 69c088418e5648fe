import { expect, onTestFinished, test, vi } from 'vitest'
import { GuestProbes } from '../../../../src/engine/guests/probes.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { CHECKED, open as openWithApplications } from '../applications/night.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'
import { playStory } from '../sites/night.ts'
import type { SiteSpec } from '../sites/traits.ts'

const CRASH = { kind: 'panic', host: 'pve1', rebootsAfterMs: 1_000 }

async function open(spec: SiteSpec, fields: object = { agent: true }, name = 'wiki') {
  const audience = new Audience()
  const find = ({ cluster }) => cluster.guests.find((each) => each.name === name)
  const { site, wait } = await openSite({ nodes: '1', ...spec }, (site) => Object.assign(find(site), fields), audience)
  const guest = find(site)
  const act = (action) => expect(site.act({ guest: guest.id, ...action })).toBe(true)
  const posts = (title: RegExp) =>
    audience.on('slack').flatMap(({ text }) => (title.test(text.split('\n')[0]) ? text : []))
  return {
    ...{ site, audience, guest, wait, act, posts },
    /** Lets the guest hang as soon as it has been started again. */
    async stick() {
      await wait(20, () => !guest.running)
      await wait(20, () => guest.running)
      act({ kind: 'guest-hang' })
    },
  }
}

test('a VM that sticks in its boot after a crash rings once after 15 minutes, and is resolved when it answers', async () => {
  const { guest, act, wait, stick, posts } = await open({})
  act(CRASH)
  await stick()
  await wait(13)
  expect(posts(/CRITICAL/)).toEqual([])
  await wait(4)
  expect(posts(/CRITICAL|RESOLVED/)).toEqual([expect.stringMatching(/CRITICAL.*wiki.*Open its console/s)])
  guest.system.frozen = undefined
  await wait(2)
  expect(posts(/RESOLVED/)).toHaveLength(1)
})

test('traffic does not stand in for the signs of a VM that has come back with its node', async () => {
  const { guest, act, wait, posts } = await open({})
  act(CRASH)
  await wait(20, () => !guest.running)
  await wait(20, () => guest.running)
  Object.assign(guest, { addresses: [] }).system.agent = 'stopped'
  await wait(17)
  expect(posts(/CRITICAL/)).toEqual([expect.stringMatching(/wiki.*no sign of life/)])
})

deepTest('the ring, the closing message and the history tell one story about a stuck VM', async () => {
  const { site, audience, guest, act, wait, stick, posts } = await open(
    { watchdog: 'guest', outlets: 'none' },
    { agent: true, onboot: false },
  )
  await wait(9)
  act(CRASH)
  await stick()
  await wait(20)
  const [ring] = posts(/CRITICAL/)
  expect(countWords(ring)).toBeLessThanOrEqual(MAX_RING_WORDS)
  expect(ring.match(/console|rebooted unexpectedly|Action required/g)).toHaveLength(3)
  expect(posts(/./).join()).not.toMatch(/brought back[^.]*wiki/)
  const { problems: shown } = await createOverviewBuilder(site.watchdog.daemon)()
  const { startsMs } = audience.on('slack').findLast(({ text }) => text === ring).message.alerts[0]
  expect(Math.abs(shown[0].since - startsMs)).toBeLessThan(2_000)

  guest.system.frozen = undefined
  await wait(2)
  const { text, how, message } = audience.on('discord').findLast(({ text }) => text.includes('guests are running'))
  expect(how).toBe('edit')
  expect(text).toContain('Earlier: wiki (102) shows no sign of life.')
  const minutes = Math.round((message.alerts[0].endsMs - message.alerts[0].startsMs) / 60_000)
  expect(minutes).toBeGreaterThan(20)
  expect(text).toContain(`running again after ${minutes} min`)
  const { problems } = await loadPastProblems(site.watchdog.daemon)
  expect(problems[0].sentence).toContain(`guests back after ${minutes} min`)
})

test('the end of the power failure plan does not say that everything runs while a sign of life is awaited', async () => {
  const { diary } = await playStory({
    site: { nodes: '1', upses: 'one', agent: 'wiki' },
    episodes: [
      [0, 'guest sticks', 'wiki'],
      [1, 'blackout', '', 17],
    ],
  })
  const reports = diary.filter((line) => line.includes('power-outage-over'))
  expect(reports).toEqual([expect.stringContaining('not all guests have shown a sign of life yet')])
})

test('a VM that HA has moved and that sticks in its boot rings once', async () => {
  const spec = { nodes: '3', ha: 'yes', storage: 'nas' } as const
  const { guest, act, wait, stick, posts } = await open(spec, { agent: true, addresses: ['192.0.2.201'] }, 'postgres')
  act({ kind: 'hang', host: guest.node })
  await stick()
  await wait(17)
  expect(posts(/CRITICAL|RESOLVED/)).toEqual([expect.stringMatching(/CRITICAL.*postgres.*Open its console/s)])
})

deepTest('a pair rings once for a stuck VM, although both instances have posted about its power failure', async () => {
  const { diary, findings } = await playStory({
    site: { watchdog: 'pair', upses: 'one', agent: 'wiki' },
    episodes: [
      [0, 'guest sticks', 'wiki'],
      [1, 'blackout', '', 17],
      [15, 'restart'],
      [40, 'reload'],
    ],
  })
  expect(findings).toEqual([])
  expect(diary.filter((line) => /SLACK post.*CRITICAL/.test(line))).toEqual([expect.stringContaining('wiki (102)')])
})

deepTest(
  'a guest whose only sign is an application is neither stuck nor back in maintenance, and rings afterwards',
  async () => {
    const pings = vi.spyOn(GuestProbes.prototype, 'probe').mockResolvedValue({ responded: [], unresponsive: [] })
    onTestFinished(() => pings.mockRestore())
    const guest = { type: 'lxc', id: 'lxc/103', agent: false, onboot: true }
    const night = await openWithApplications({ guests: [CHECKED] }, { guest })
    const order = (name) =>
      night.site.ask(name, (daemon) => daemon.order({ order: name, host: 'pve1', by: 'anna', reason: 'new disk' }))
    const listVerdicts = () => night.site.diary.filter((line) => /SLACK post.*(CRITICAL|RESOLVED)/.test(line))
    await night.wait(5)
    night.guest.applications[0].startMs = 10 * 3_600_000
    night.site.act(CRASH)
    await night.wait(5)
    void order('maintenance')
    await night.wait(50)
    void order('maintenance-end')
    await night.wait(8)
    expect(listVerdicts()).toEqual([])
    await night.wait(7)
    expect(listVerdicts()).toEqual([expect.stringMatching(/CRITICAL.*minecraft/)])
  },
)

/** Crashes a node whose guests wiki and minecraft lack "Start at boot" and are left down, and waits for the ring. */
async function loseGuests() {
  const audience = new Audience()
  const prepare = ({ cluster }) =>
    Object.assign(
      cluster.guests.find(({ name }) => name === 'wiki'),
      { onboot: false },
    )
  const night = await openWithApplications({}, { audience, prepare, sections: { guests: { restart: false } } })
  const rings = () => audience.on('slack').flatMap(({ text }) => (/CRITICAL/.test(text) ? text.split('\n')[0] : []))
  await night.wait(5)
  night.site.act(CRASH)
  await night.wait(20)
  expect(rings()).toEqual([expect.stringContaining('2 guests are still down')])
  night.act('guest-start')
  await night.wait(2, () => night.guest.running)
  return { ...night, rings }
}

test('a lost guest that has rung, and sticks in the boot that its owner starts, rings once more after 15 minutes', async () => {
  const { act, wait, rings } = await loseGuests()
  act('guest-hang')
  await wait(14.5)
  expect(rings()).toHaveLength(1)
  await wait(20)
  expect(rings().slice(1)).toEqual([expect.stringContaining('minecraft (103) shows no sign of life')])
})

deepTest('a lost guest whose start helps does not ring again, although another is still down', async () => {
  const { wait, rings } = await loseGuests()
  await wait(20)
  expect(rings()).toHaveLength(1)
})

deepTest('a stuck VM whose process dies remains one problem', async () => {
  const { act, wait, stick, posts } = await open({})
  act(CRASH)
  await stick()
  await wait(50)
  act({ kind: 'guest-stop' })
  await wait(10)
  expect(posts(/is down but should be running/)).toEqual([expect.stringContaining('WARNING wiki (102)')])
  act({ kind: 'guest-start' })
  await wait(5)
  expect(posts(/RESOLVED/)).toHaveLength(1)
})

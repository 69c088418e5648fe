import { expect, test } from 'vitest'
import { loadGuestDetails } from '../../../../src/http/page/guests.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { Audience } from '../../problems/audience.ts'
import { MINUTE } from '../../setup.ts'
import { open } from './night.ts'

const JELLYFIN = { vmid: 103, checks: [{ port: 8096, name: 'Jellyfin' }] }
const TITLE = 'Jellyfin in minecraft (103) is down'

async function openOutage(restart) {
  const audience = new Audience()
  const night = await open({ guests: [{ ...JELLYFIN, restart }] }, { audience })
  const { act, wait, posts, daemon } = night
  act('application-die')
  await wait(9, () => posts().length > 0)
  await wait(1.2)
  return {
    ...night,
    /** Returns the titles of all posts and edits about the guest, on a channel that edits. */
    listTitles: () =>
      audience.on('discord').flatMap(({ text }) => (text.includes('minecraft') ? text.split('\n')[0] : [])),
    readCard: async () => (await createOverviewBuilder(daemon())()).problems.find(({ title }) => title.includes('103')),
    findAnnouncement: () =>
      daemon()
        .alerting.list({ limit: 50 })
        .find(({ labels }) => labels.alertname === 'PveApplicationRestart'),
    readRestart: async () => (await loadGuestDetails(daemon(), 'main/qemu/103')).applications.restart,
  }
}

test('the page counts down to a restart, and its message is not edited meanwhile', async () => {
  const { wait, daemon, requests, listTitles, readCard, readRestart } = await openOutage(true)
  const { title, due } = await readCard()
  expect([title, due.what]).toEqual([TITLE, 'restart'])
  const dueMs = Date.parse((await readRestart()).due)
  await wait(3)
  expect(Math.abs((await readCard()).due.at - due.at)).toBeLessThanOrEqual(1000)
  expect(listTitles()).toEqual([expect.stringContaining('will be restarted in five minutes')])
  await wait(5, () => requests().length > 0)
  expect((daemon().now().wallMs - dueMs) / MINUTE).toBeCloseTo(0.5, 0)
  expect(await readCard()).toMatchObject({ title: TITLE, due: undefined })
})

test('the alert of a restart and the screen of its problem say what is true at each step', async () => {
  const { wait, daemon, requests, findAnnouncement } = await openOutage(true)
  const describe = () => findAnnouncement().annotations.description
  const readReport = () => loadProblemReport(daemon(), findAnnouncement().id)
  await wait(2)
  expect(describe()).toMatch(/restarted in about 2 min\. If you are working in the guest, .* watchdog to cancel/)
  expect(JSON.stringify(await readReport())).not.toContain('five minutes')
  await wait(5, () => requests().length > 0)
  await wait(0.1)
  expect(describe()).toMatch(/The guest is being restarted\.$/)
  await wait(6)
  expect((await readReport()).timeline.map(({ sentence }) => sentence)).toEqual([
    'A restart of minecraft (103) was announced',
    expect.stringContaining('is being restarted'),
    expect.stringContaining('Reboot on pve1'),
    expect.stringContaining('Start on pve1'),
    expect.stringMatching(/^Jellyfin .* is responding again, after a restart by the watchdog/),
  ])
})

test('a cancellation ends the countdown at once, and has one line in its problem’s history', async () => {
  const { wait, daemon, readCard } = await openOutage(true)
  const [id] = (await readCard()).alerts
  daemon().alerting.acknowledge(id, 'anna', '')
  const card = await readCard()
  expect([card.due, JSON.stringify(card)]).toEqual([undefined, expect.stringContaining('was cancelled')])
  await wait(0.5)
  const { timeline } = await loadProblemReport(daemon(), id)
  expect(timeline.flatMap(({ sentence }) => (sentence.includes('anna') ? sentence : []))).toEqual([
    'Acknowledged by anna',
  ])
})

test('a hold replaces the countdown of a restart', async () => {
  const { site, wait, readCard, readRestart, findAnnouncement } = await openOutage(true)
  void site.ask('pause', (daemon) => daemon.order({ order: 'pause', target: '*', by: 'anna', reason: '' }))
  await wait(1.2)
  expect(await readCard()).toMatchObject({ doing: expect.stringMatching(/on hold.*paused/), due: undefined })
  expect(await readRestart()).toMatchObject({ due: undefined, hold: { code: 'paused' } })
  expect(findAnnouncement().annotations.description).toMatch(/The restart is on hold\..*paused.* watchdog to cancel/)
})

test('a restart that a silence has cancelled is called neither failed nor announced, and its outage rings afterwards', async () => {
  const { wait, daemon, levels, requests, listTitles, readCard, readRestart } = await openOutage(true)
  const count = listTitles().length
  daemon().alerting.createSilence({ matchers: ['guest=qemu/103'], forMs: 4 * MINUTE, by: 'anna', comment: '' })
  await wait(2)
  expect((await readCard()).title).toBe(TITLE)
  await wait(6)
  expect(await readRestart()).toMatchObject({ stage: 'cancelled', failure: undefined })
  expect(listTitles().slice(count).join()).not.toMatch(/announced|will be restarted/)
  expect(
    daemon()
      .events({ limit: 100 })
      .map(({ code }) => code),
  ).not.toContain('guest-restart-failed')
  expect([requests(), levels().at(-1)]).toEqual([[], 'CRITICAL'])
})

test('the end of a mute that has cancelled a restart posts only the ring', async () => {
  const { wait, daemon, guestPosts, findAnnouncement } = await openOutage(true)
  const count = guestPosts().length
  daemon().alerting.createSilence({ matchers: ['guest=qemu/103'], forMs: 60 * MINUTE, by: 'anna', comment: '' })
  await wait(2, () => daemon().state().guestApplications['main/qemu/103'].restart.stage === 'cancelled')
  // The restart is decided every 30 seconds, so the mute ends long before the next decision.
  await wait(3.05)
  expect(findAnnouncement().annotations.description).toMatch(/The restart of the guest was cancelled\.$/)
  daemon().alerting.endSilence(daemon().alerting.silences()[0].id, 'anna')
  await wait(3)
  expect(guestPosts().slice(count)).toEqual([expect.stringContaining('CRITICAL')])
})

test('the overview shows a restart that was allowed after its application had rung', async () => {
  const { wait, choose, requests, readCard } = await openOutage(undefined)
  choose({ do: 'allow-restart', isAllowed: true })
  await wait(8, () => requests().length > 0)
  await wait(0.2)
  expect((await readCard()).doing).toBe('minecraft (103) is being restarted')
})

import { assert, expect, onTestFinished, test } from 'vitest'
import type { RunningDaemon } from '../../../../src/app/daemon.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { Audience, settingsWith } from '../../problems/audience.ts'
import { THREE_NODES } from '../night.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { MINUTE_MS, Site } from '../site.ts'

test('an ignored guest is not reported again, still blocks an update, and is counted in the weekly report', async () => {
  const site = new Site({ ...THREE_NODES, settings: settingsWith() }, 1)
  onTestFinished(() => site.watchdog.close())
  const audience = new Audience()
  audience.listen(site)
  const alerting = () => site.watchdog.daemon?.alerting
  const downAlerts = () =>
    alerting()
      ?.list({ status: 'firing', limit: 100 })
      .filter(({ labels }) => labels.alertname === 'PveGuestDown') ?? []
  const problems = () => JSON.stringify(site.watchdog.daemon && listProblemViews(site.watchdog.daemon))
  const postsAbout = (name: string) => audience.on('slack').filter(({ text }) => text.includes(name)).length
  async function ask<T>(question: (daemon: RunningDaemon) => Promise<T> | undefined) {
    let isAnswered = false
    const answer = site.ask('a question', question).finally(() => (isAnswered = true))
    expect(await site.pass(MINUTE_MS, () => isAnswered)).toBe(true)
    return answer
  }
  const report = () => ask((daemon) => daemon.weeklyReport())

  await site.pass(12 * MINUTE_MS)
  site.act({ kind: 'guest-stop', guest: 'media' })
  expect(await site.pass(15 * MINUTE_MS, () => postsAbout('media') > 0)).toBe(true)
  expect(problems()).toContain('media')
  const { id = 0 } = alerting()?.ignore(downAlerts()[0]?.id ?? 0, 'anna', 'only runs at weekends') ?? {}

  // It comes back and stops again, with a restart in between. It is not even listed before its alert fires.
  site.act({ kind: 'guest-start', guest: 'media' })
  await site.pass(5 * MINUTE_MS)
  site.kill(5_000)
  await site.pass(2 * MINUTE_MS)
  site.act({ kind: 'guest-stop', guest: 'media' })
  await site.pass(MINUTE_MS)
  expect([downAlerts(), problems()]).toEqual([[], expect.not.stringContaining('media')])
  expect((await report())?.attention.join()).not.toContain('media')
  expect((await report())?.ignored).toEqual([expect.stringContaining('media')])
  await site.pass(8 * MINUTE_MS)
  expect(downAlerts()).toMatchObject([{ muted: { id, ignored: true } }])
  expect(alerting()?.status().ignored).toBe(1)
  expect([postsAbout('media'), problems()]).toEqual([1, expect.not.stringContaining('media')])
  expect((await report())?.summary.join()).toContain('1 alert is ignored or silenced.')

  site.act({ kind: 'guest-stop', guest: 'wiki' })
  expect(await site.pass(15 * MINUTE_MS, () => postsAbout('wiki') > 0)).toBe(true)
  expect(postsAbout('media')).toBe(1)

  site.act({ kind: 'guest-start', guest: 'wiki' })
  await site.pass(5 * MINUTE_MS)
  await ask((daemon) => daemon.updates()?.order({ order: 'run', by: 'anna', only: ['pve3'] }))
  const isBlocked = () => JSON.stringify(site.watchdog.daemon?.state().updateRuns).includes('PveGuestDown (ignored')
  expect(await site.pass(2 * MINUTE_MS, isBlocked)).toBe(true)
  alerting()?.createSilence({ matchers: ['guest=qemu/104'], forMs: 3 * MINUTE_MS, by: 'anna', comment: '' })
  expect(await site.pass(2 * MINUTE_MS, () => !isBlocked())).toBe(true)
  await site.pass(15 * MINUTE_MS)
  expect(downAlerts()).toMatchObject([{ muted: { id, ignored: true } }])

  alerting()?.endSilence(id, 'anna')
  expect(await site.pass(5 * MINUTE_MS, () => postsAbout('media') > 1)).toBe(true)
})

test('the original is still reported after its ignored copy was deleted while the watchdog was stopped', async () => {
  const { site, wait } = await openSite({ nodes: '1' })
  const { guests } = site.cluster
  const original = guests.find(({ id, onboot, running }) => id.startsWith('qemu/') && onboot && running)
  assert(original !== undefined)
  async function stopAndAwaitAlert(guest: string) {
    const findAlert = () =>
      site.watchdog.daemon?.alerting
        .list({ status: 'firing', limit: 100 })
        .find(({ labels }) => labels.alertname === 'PveGuestDown' && labels.guest === guest)
    site.act({ kind: 'guest-stop', guest })
    for (let minute = 0; minute < 30 && findAlert() === undefined; minute += 1) await wait(1)
    return findAlert() ?? assert.fail(`${guest} has no alert.`)
  }

  const copy = { ...structuredClone(original), id: 'qemu/900', vmid: 900, seed: original.id, addresses: [] }
  site.atThisMoment(() => guests.push(copy))
  await wait(3)
  const { id } = await stopAndAwaitAlert(copy.id)
  expect(site.watchdog.daemon?.alerting.ignore(id, 'anna', 'a restore test').ok).toBe(true)
  site.kill(MINUTE_MS)
  site.atThisMoment(() => guests.pop())
  await wait(4)
  expect((await stopAndAwaitAlert(original.id)).muted).toBeUndefined()
})

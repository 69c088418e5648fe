import { expect, test } from 'vitest'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, open } from '../applications/night.ts'

async function openPage(options = {}) {
  const night = await open({ guests: [CHECKED] }, { guest: { onboot: true }, ...options })
  const { site, daemon } = night
  await night.wait(5)
  return {
    ...night,
    look: () => createOverviewBuilder(daemon())(),
    async readStatus() {
      const app = createSocketApp({ daemon: daemon(), closeSignal: new AbortController().signal })
      return (await app.request('/api/v1/status')).json()
    },
    fillStorage: () => expect(site.act({ kind: 'storage-full', node: 'pve1', storage: 'local' })).toBe(true),
    rejectToken: () => site.api.setFaults('pve1', { responseMode: 'unauthorized' }),
  }
}

test('a rejected token comes before an older warning, on the page and in the status', async () => {
  const { wait, look, readStatus, fillStorage, rejectToken } = await openPage()
  fillStorage()
  await wait(10)
  expect((await look()).headline.sentence).toContain('nearly full')
  rejectToken()
  await wait(3)
  const { headline } = await look()
  expect(headline).toMatchObject({ tone: 'warning', sentence: expect.stringContaining('rejects the API token') })
  expect(await readStatus()).toMatchObject({ headline, summary: { needsOwner: 'unknown' } })
})

deepTest('the headline says that Proxmox cannot be read, even if the alerts about that are disabled', async () => {
  const { wait, look, fillStorage, rejectToken } = await openPage({
    alerts: { ring: 'critical', disable: ['PveApiUnreadable', 'PveViewStale'] },
  })
  fillStorage()
  await wait(10)
  rejectToken()
  await wait(3)
  expect((await look()).headline.sentence).toMatch(/cannot see Proxmox|rejects the API token/)
})

test('the overview sets off the command in the text of a problem', async () => {
  const { site, wait, look } = await openPage()
  site.api.setFaults('pve1', { responseMode: 'silent' })
  await wait(10)
  const texts = (await look()).problems.map(({ action, detail }) => `${action} ${detail}`)
  expect(texts.join(' ')).toMatch(/[Rr]un `[^`]+`/)
  expect(texts.join(' ')).not.toMatch(/[Rr]un (proxmox-watchdog|systemctl)/)
})

deepTest.for([
  ['application-die', 'port 8096 in minecraft (103) is down'],
  ['guest-stop', 'minecraft (103) is down'],
  ['guest-shutdown', 'rejects the API token'],
])('after %s and a rejected token, the headline says "%s"', async ([kind, text]) => {
  const { act, wait, look, rejectToken } = await openPage()
  act(kind)
  await wait(10)
  rejectToken()
  await wait(3)
  expect((await look()).headline.sentence).toContain(text)
})

test('a guest that was stopped on purpose does not count, although it has "Start at boot"', async () => {
  const { act, wait, look, readStatus } = await openPage()
  act('guest-shutdown')
  await wait(10)
  const { headline, problems, guests } = await look()
  expect(headline).toMatchObject({ tone: 'ok', sentence: '1 host and 3 guests are up.' })
  expect(problems).toMatchObject([{ tone: 'info', title: expect.stringContaining('stopped on purpose') }])
  expect(guests.at(-1)).toMatchObject({ name: 'minecraft', state: 'stopped', group: 'stopped' })
  expect((await readStatus()).summary).toMatchObject({ needsOwner: 'no', guests: { up: 3, down: 0 } })
})

test('the headline, the status and the Applications tab count the same guests without an application', async () => {
  const { site, wait, look, readStatus, daemon } = await openPage({ spec: { nodes: '1', watchdog: 'guest' } })
  site.act({ kind: 'guest-shutdown', guest: 'postgres' })
  await wait(2)
  const { guests } = await buildApplicationList(daemon())
  expect((await look()).headline.note).toBe('No application is watched in 3 guests.')
  expect((await readStatus()).applications.unwatchedGuests).toBe(3)
  expect(guests.filter(({ isUnwatched }) => isUnwatched)).toHaveLength(3)
})

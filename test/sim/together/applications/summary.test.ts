import { expect, test } from 'vitest'
import { statusResponse } from '../../../../src/api/status.ts'
import { HOUR_MS } from '../../../../src/core/time.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, OTHER_CHECKED, open } from './night.ts'

async function readStatus(daemon) {
  const app = createSocketApp({ daemon, closeSignal: new AbortController().signal })
  return statusResponse.parse(await (await app.request('/api/v1/status')).json())
}

async function openDashboard(options = {}) {
  const night = await open({ guests: [CHECKED, OTHER_CHECKED] }, options)
  await night.wait(10)
  return { ...night, read: () => readStatus(night.daemon()) }
}

test('a dead application needs the owner until it is silenced, and stays down after that', async () => {
  const { act, wait, read, daemon } = await openDashboard()
  expect((await read()).summary).toEqual({
    needsOwner: 'no',
    hosts: { up: 1, down: 0, unknown: 0 },
    guests: { up: 4, down: 0, unknown: 0 },
    applications: { up: 2, down: 0, unknown: 0 },
  })
  act('application-die')
  await wait(9)
  const { headline, summary } = await read()
  expect(headline.note).toBe('1 host, 4 guests and 1 of 2 applications are up.')
  expect(summary).toMatchObject({ needsOwner: 'yes', applications: { up: 1, down: 1 } })
  const matchers = ['alertname="PveApplicationDown"']
  daemon().alerting.createSilence({ matchers, forMs: HOUR_MS, by: 'anna', comment: '' })
  await wait(1)
  expect((await read()).summary).toEqual({ ...summary, needsOwner: 'unknown' })
})

deepTest('a dead node that nothing repairs needs the owner, and its guests and applications are down', async () => {
  const { site, guest, wait, read } = await openDashboard({ spec: {}, sections: { mode: 'dry-run' } })
  const before = (await read()).summary
  const lostGuests = site.cluster.guests.filter(({ node, running }) => running && node === guest.node).length
  site.act({ kind: 'hang', host: guest.node })
  await wait(3)
  const { summary } = await read()
  expect(summary).toMatchObject({
    needsOwner: 'yes',
    hosts: { up: before.hosts.up - 1, down: 1 },
    guests: { up: before.guests.up - lostGuests, down: lostGuests },
  })
  expect(summary.applications.down).toBeGreaterThan(0)
})

deepTest('a guest that its owner shuts down leaves the counts with its application', async () => {
  const { act, wait, read } = await openDashboard()
  act('guest-shutdown')
  await wait(10)
  expect((await read()).summary).toMatchObject({
    needsOwner: 'no',
    guests: { up: 3, down: 0, unknown: 0 },
    applications: { up: 1, down: 0, unknown: 0 },
  })
})

deepTest('a watchdog gives no all-clear before it has probed the applications', async () => {
  const { wait, daemon } = await open({ guests: [CHECKED] }, { settleMinutes: 0.01 })
  let { summary } = await readStatus(daemon())
  expect(summary.needsOwner).toBe('unknown')
  while (summary.needsOwner === 'unknown') {
    await wait(0.05)
    summary = (await readStatus(daemon())).summary
  }
  expect(summary).toMatchObject({ needsOwner: 'no', guests: { up: 4 }, applications: { up: 1 } })
})

test('a follower gives no all-clear, because it does not see what the leader sees', async () => {
  const { site } = await open({ guests: [CHECKED] }, { spec: { watchdog: 'pair' } })
  const statuses = await Promise.all(site.watchdogs.map(({ daemon }) => readStatus(daemon)))
  const answers = Object.fromEntries(statuses.map(({ pair, summary }) => [pair.role, summary.needsOwner]))
  expect(answers).toEqual({ leader: 'no', follower: 'unknown' })
})

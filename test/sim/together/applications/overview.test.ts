import { expect, test } from 'vitest'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { currentClusters } from '../../../../src/http/views/cluster-models.ts'
import { assessSite } from '../../../../src/http/views/headline.ts'
import { buildStatusView } from '../../../../src/http/views/status.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, OTHER_CHECKED, open } from './night.ts'

async function openPage(options = {}) {
  const night = await open({ guests: [CHECKED, OTHER_CHECKED] }, options)
  await night.wait(10)
  return { ...night, look: () => createOverviewBuilder(night.daemon())() }
}

deepTest('the headline counts what is up, and a guest with a dead application comes first', async () => {
  const { act, wait, look } = await openPage()
  expect((await look()).headline).toMatchInlineSnapshot(`
    {
      "note": "No application is watched in 2 guests.",
      "sentence": "1 host, 4 guests and 2 applications are up.",
      "tone": "ok",
    }
  `)
  act('application-die')
  await wait(2)
  expect((await look()).headline).toMatchObject({
    tone: 'warning',
    sentence: 'Port 8096 in minecraft is not responding.',
    note: expect.stringContaining('1 of 2 app'),
  })
  await wait(7)
  const { headline, guests } = await look()
  expect(headline).toMatchObject({ tone: 'critical', note: expect.stringContaining('1 of 2 applications are up') })
  expect(guests[0]).toMatchObject({ name: 'minecraft', group: 'trouble', applications: [{ state: 'down' }] })
})

test('a hung VM is not shown as running', async () => {
  const { act, wait, look } = await openPage({ sections: { mode: 'dry-run' } })
  act('guest-hang')
  await wait(12)
  expect((await look()).guests[0]).toMatchObject({ name: 'minecraft', state: 'hung', tone: 'critical' })
})

test('the guests of a dead node are down, and none of their applications is green', async () => {
  const { site, guest, wait, look } = await openPage({ spec: {}, sections: { mode: 'dry-run' } })
  site.act({ kind: 'hang', host: guest.node })
  await wait(3)
  const tile = (await look()).guests.find(({ name }) => name === 'minecraft')
  expect(tile).toMatchObject({ state: 'down', group: 'trouble', applications: [{ tone: 'unknown' }] })
})

deepTest('an application that may be off is neither counted as up nor shown as trouble', async () => {
  const applications = { guests: [{ ...CHECKED, downAfter: '1h' }, OTHER_CHECKED] }
  const { act, wait, look } = await openPage({ sections: { applications } })
  act('application-die')
  await wait(10)
  expect((await look()).headline).toMatchObject({
    tone: 'ok',
    sentence: '1 host, 4 guests and 1 application are up.',
    note: expect.stringContaining('1 application is off'),
  })
})

deepTest('a backup leaves the headline green, and the watchdog’s own guest needs no application', async () => {
  const { site, guest, wait, look } = await openPage({ spec: { nodes: '1', watchdog: 'guest' } })
  guest.lock = 'backup'
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'vzdump', id: '103', forMs: 600_000 }),
  )
  await wait(1.5)
  expect((await look()).headline).toEqual({
    tone: 'ok',
    sentence: '1 host, 5 guests and 1 of 2 applications are up.',
    note: '1 application is not checked during a backup, a migration or another task. No application is watched in 3 guests.',
  })
})

deepTest('a follower does not count the applications that only the leader probes', async () => {
  const { site } = await open({ guests: [CHECKED] }, { spec: { watchdog: 'pair' } })
  const overviews = await Promise.all(site.watchdogs.map(({ daemon }) => createOverviewBuilder(daemon)()))
  expect(overviews.map(({ headline }) => headline)).toMatchObject([{ tone: 'ok' }, { tone: 'ok' }])
})

test('a host that has missed two probes is not counted as up while its verdict is pending', async () => {
  const { site, wait, daemon } = await open({})
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(1, () => daemon().state().liveHosts.pve1.failures > 1)
  expect((await createOverviewBuilder(daemon())()).headline.note).toContain('0 of 1 host')
})

deepTest('a guest that a crash has left down is not folded away, although restarts are off', async () => {
  const { site, wait, daemon } = await open({}, { sections: { guests: {} } })
  site.act({ kind: 'panic', host: 'pve1', rebootsAfterMs: 10_000 })
  await wait(8)
  const { guests, headline } = await createOverviewBuilder(daemon())()
  expect(guests[0]).toMatchObject({ name: 'minecraft', state: 'down' })
  // Its alert is only a warning, but it rings.
  expect(headline.tone).toBe('critical')
  const status = buildStatusView(daemon(), [])
  status.headline = (await assessSite(daemon(), status, currentClusters(daemon()))).headline
  const [firstLine] = renderStatus(status, { paint: (style, text) => `${style}: ${text}`, columns: 0 }).split('\n')
  expect(firstLine).toBe(`red: ${headline.sentence} ${headline.note}`)
})

deepTest('a guest that its owner has shut down is stopped, not down, although it has "Start at boot"', async () => {
  const { site, guest, wait, daemon } = await open({}, { guest: { onboot: true } })
  site.atThisMoment(() => addTask(site.world, site.cluster, { node: 'pve1', type: 'qmshutdown', id: '103', forMs: 0 }))
  guest.running = false
  await wait(3)
  expect((await createOverviewBuilder(daemon())()).guests.at(-1)).toMatchObject({ name: 'minecraft', state: 'stopped' })
})

deepTest.for([
  ['dry-run', 'critical'],
  ['act', 'warning'],
])('in %s mode, a power failure has the tone %s, like its post', async ([mode, tone]) => {
  const { site, wait, daemon } = await open({}, { spec: { nodes: '1', upses: 'one' }, sections: { mode } })
  site.act({ kind: 'mains-off' })
  await wait(1)
  expect((await createOverviewBuilder(daemon())()).headline).toMatchObject({ problem: 'power', tone })
})

/** Reads the counts every ten seconds, and returns each sentence that they have had. */
async function followCounts({ wait, look }, minutes: number): Promise<string[]> {
  const sentences = new Set<string>()
  for (let step = 0; step < minutes * 6; step += 1) {
    await wait(1 / 6)
    const { problem, sentence, note } = (await look()).headline
    sentences.add(problem === undefined ? `${sentence} ${note}` : note)
  }
  return [...sentences]
}

test.for([
  { guestStop: 'slow', ha: 'no' },
  { guestStop: 'quickest', ha: 'yes' },
])('the guests of a node that is shut down stay in the totals: %j', async (traits) => {
  const night = await openPage({ spec: { nodes: '3', ...traits }, guest: { onboot: true } })
  const { site, guest, look, daemon } = night
  const [totals] = /\d+ guests/.exec((await look()).headline.sentence)
  site.act({ kind: 'shutdown', host: guest.node })
  const sentences = await followCounts(night, 3)
  const { summary } = await assessSite(daemon(), buildStatusView(daemon(), []), currentClusters(daemon()))
  // A dashboard leaves them out, unless HA should be running them.
  expect(summary.guests.down).toBe(traits.ha === 'yes' ? 1 : 0)
  expect(sentences.filter((each) => !each.includes(totals) || !each.includes('2 applications'))).toEqual([])
  expect(sentences.at(-1)).toMatch(/^2 of 3 hosts, \d of \d guests and \d of 2 applications are up\.$/)
})

test('a power failure explains why applications are not checked, and what it has shut down is never unknown', async () => {
  const night = await openPage({ spec: { nodes: '1', upses: 'one' } })
  night.site.act({ kind: 'mains-off' })
  const sentences = await followCounts(night, 14)
  expect(sentences).toContain('1 host and 4 guests are up. 2 applications are not checked during a power failure.')
  expect(sentences.at(-1)).toBe('0 of 1 host, 0 of 4 guests and 0 of 2 applications are up.')
  expect(sentences.join()).not.toContain('unknown')
})

test('a guest that is off for its migration stays in the totals, and the headline stays green', async () => {
  const { site, guest, wait, look } = await openPage({ guest: { onboot: true } })
  site.atThisMoment(() =>
    addTask(site.world, site.cluster, { node: 'pve1', type: 'qmigrate', id: '103', forMs: 600_000 }),
  )
  Object.assign(guest, { lock: 'migrate', running: false })
  await wait(1.5)
  expect((await look()).headline).toMatchObject({
    tone: 'ok',
    sentence: '1 host, 3 of 4 guests and 1 of 2 applications are up.',
    note: expect.stringContaining('1 guest is off during a backup, a migration or another task.'),
  })
})

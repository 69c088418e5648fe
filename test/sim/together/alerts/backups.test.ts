import { afterEach, assert, expect, test } from 'vitest'
import { previewAcknowledge } from '../../../../src/http/page/acknowledging.ts'
import { buildBackupsView } from '../../../../src/http/views/backups.ts'
import { listProblemViews } from '../../../../src/http/views/problems.ts'
import { backupLogLines } from '../../../../src/lab/world/cluster/tasks.ts'
import { hang } from '../episodes.ts'
import { open } from '../guest-night.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

let site: Site
afterEach(() => site.watchdog.close())

function firing() {
  return Object.values(site.watchdog.daemon?.state().alerts ?? {}).filter(
    ({ name, state }) => /^Pve(?:Backup|Unwatched)/.test(name) && state === 'firing',
  )
}
const keys = () =>
  firing()
    .map(({ name, subject }) => `${name} ${subject}`)
    .sort()

test('a stopped scheduler and a hung backup raise alerts, which outlast a restart and end with the next run', async () => {
  site = new Site(THREE_NODES, 0)
  const expected = ['PveBackupJobOverdue main/backup-often/pve2', 'PveBackupRunningLong main/pve1']
  await site.pass(2 * MINUTE_MS)
  site.act({ kind: 'backup-often' })
  site.act({ kind: 'backup-hang' })
  site.act({ kind: 'service-stop', host: 'pve2', service: 'pvescheduler' })
  await site.pass(25 * MINUTE_MS, () => keys().length >= expected.length)
  expect(keys()).toEqual(expected)

  site.kill(MINUTE_MS)
  await site.pass(4 * MINUTE_MS)
  expect(keys()).toEqual(expected)
  expect(site.diary.filter((line) => /Backup job .* is up to date/.test(line))).toEqual([])

  site.act({ kind: 'service-start', host: 'pve2', service: 'pvescheduler' })
  site.act({ kind: 'backup-ok' })
  await site.pass(10 * MINUTE_MS, () => keys().length === 0)
  expect(keys()).toEqual([])
})

test('a backup that is due while the watchdog power-cycles the node is reported as skipped for that reason', async () => {
  site = new Site(THREE_NODES, 0)
  const due = new Date(site.watchdog.machine.now().wallMs + 4 * MINUTE_MS)
  const schedule = `${due.getUTCHours()}:${due.getUTCMinutes()}`
  site.cluster.backupJobs = [{ id: 'nightly', schedule, storage: 'local' }]
  await site.pass(2.5 * MINUTE_MS)
  hang(site, 'pve3')
  await site.pass(25 * MINUTE_MS, () => keys().length > 0)
  expect(keys()).toEqual(['PveBackupSkipped main/nightly/pve3'])
  expect(JSON.stringify(firing())).toContain('when the watchdog was power-cycling pve3')
})

test('failures that a backup on another node has ended stay ended after a restart while that node is off', async () => {
  const night = await open({})
  site = night.site
  const listFailures = () => keys().filter((key) => key.startsWith('PveBackupFailed'))
  const failWiki = () =>
    night.addTask({
      type: 'vzdump',
      id: '',
      finalStatus: 'job errors',
      lines: backupLogLines([night.guest('wiki')], true),
    })
  failWiki()
  night.addTask({ type: 'vzdump', id: '', finalStatus: 'interrupted by signal' })
  expect(await night.wait(4, () => listFailures().length === 2)).toBe(true)
  night.addTask({ node: 'pve3', type: 'vzdump', id: '', lines: backupLogLines(site.cluster.guests, false) })
  await night.wait(1)
  for (let count = 0; count < 30; count += 1) night.addTask({ node: 'pve3', type: 'aptupdate', id: '' })
  night.act('shutdown', { host: 'pve3' })
  await night.wait(2)
  site.kill(1_000)
  await night.wait(18)
  expect(listFailures()).toEqual([])
  failWiki()
  expect(await night.wait(4, () => listFailures().length === 1)).toBe(true)
})

test('several failed backups give their cause and advice once, and a template counts everywhere', async () => {
  const night = await open({})
  site = night.site
  Object.assign(night.guest('wiki'), { template: true })
  night.act('backup-fail', {})
  await night.wait(3)
  const { daemon } = site.watchdog
  assert(daemon !== undefined)
  const problem = listProblemViews(daemon).find(({ runbook }) => runbook === 'pvebackupfailed')
  expect.soft(problem).toMatchObject({
    title: '4 backups have failed',
    detail:
      'The last backup of webshop (100), postgres (101), wiki (102) and minecraft (103) failed: no space left on device. Check the backup task log.',
  })
  expect(buildBackupsView(daemon).guests).toMatchObject(
    Array(4).fill({ state: 'failed', advice: 'Check the backup task log.' }),
  )
  const { will } = previewAcknowledge(daemon, problem?.alerts[0] ?? 0)
  expect(will.join(' ')).not.toContain('restart')
})

test('a minute after its run, a daily job is next due on the following day', async () => {
  site = new Site(THREE_NODES, 0)
  const due = new Date(site.watchdog.machine.now().wallMs + 4 * MINUTE_MS)
  site.cluster.backupJobs = [{ id: 'daily', schedule: `${due.getUTCHours()}:${due.getUTCMinutes()}`, storage: 'local' }]
  await site.pass(4.5 * MINUTE_MS)
  const { daemon } = site.watchdog
  assert(daemon !== undefined)
  const { jobs, guests } = buildBackupsView(daemon)
  const hours = [jobs[0], guests[0]].map((each) => Math.round((each?.next?.inMs ?? 0) / (60 * MINUTE_MS)))
  expect(hours).toEqual([24, 24])
})

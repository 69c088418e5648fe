import { expect, test } from 'vitest'
import { siteWith } from '../../../../test/support/emulators/pve/guest-site.ts'

const AT_BOOT = { onboot: true }

/** Returns a site whose node has booted, and whose `startall` is in the delay after the first of three guests. */
function siteInStartDelay() {
  const site = siteWith({ ...AT_BOOT, startup: 'order=1,up=120' }, AT_BOOT, AT_BOOT)
  site.crash()
  site.pass(30)
  const [{ upid }] = site.call('GET', 'tasks', { source: 'active' })
  expect(site.log(upid)).toEqual(['Starting VM 100', 'Waiting for 120 seconds (startup delay)'])
  return { ...site, laterLines: () => site.log(upid).slice(2) }
}

test('a stopped startall reaches one more guest before it is killed', () => {
  const site = siteInStartDelay()
  site.act({ kind: 'startall-stop', host: 'pve2' })
  site.pass(300)
  expect(site.running()).toEqual([100, 101])
  expect(site.laterLines()).toEqual([
    'received interrupt',
    'Starting VM 101',
    'TASK ERROR: got unexpected control message:  ',
  ])
})

test('a startall that has lost quorum aborts at its next guest', () => {
  const site = siteInStartDelay()
  site.act({ kind: 'partition', host: 'pve2' })
  site.pass(300)
  expect(site.running()).toEqual([100])
  expect(site.laterLines()).toEqual(['TASK ERROR: cluster not ready - no quorum?'])
})

test('a masked startall leaves no task, and runs again at the boot after', () => {
  const site = siteWith(AT_BOOT)
  site.act({ kind: 'startall-mask', host: 'pve2' })
  site.crash()
  site.pass(600)
  expect(site.tasks()).toEqual([])
  site.crash()
  site.pass(60)
  expect(site.running()).toEqual([100])
})

test.each([
  [true, /everything is ready after 5\d\d s, starting the guests/],
  [false, /gave up after 600 s, starting the guests anyway; not ready: nas \(storage inactive\)/],
])('the boot gate holds startall back (the storage returns: %s)', (returns, line) => {
  const site = siteWith(AT_BOOT)
  const journal = () => site.call('GET', 'journal').join('\n')
  site.act({ kind: 'boot-gate', host: 'pve2', storages: ['nas'], timeoutMs: 600_000 })
  site.act({ kind: 'hang', host: 'nas' })
  site.crash()
  site.pass(500)
  expect(site.call('GET', '/cluster/tasks')).toEqual([])
  expect(journal()).toContain('proxmox-watchdog-node[700]: boot gate: waiting for nas (storage inactive)')
  if (returns) site.act({ kind: 'heal', host: 'nas' })
  site.pass(120)
  expect(journal()).toMatch(line)
  expect(site.running()).toEqual([100])
})

test("a node's task list reaches its first boot, has running tasks first, and pages after filtering", () => {
  const site = siteInStartDelay()
  const list = (form: object) => site.call('GET', 'tasks', form).map(({ type, status }) => `${type} ${status}`)
  expect(list({ source: 'all' })).toEqual(['startall RUNNING', 'qmstart OK', 'startall OK'])
  expect(list({ source: 'all', typefilter: 'startall', start: '1', limit: '1' })).toEqual(['startall OK'])
  expect(list({ since: '0' })).toEqual(['qmstart OK'])
  expect(list({ until: '0' })).toEqual(['startall OK'])
  expect(list({ limit: '0' })).toEqual([])
})

test("a crash takes the last half minute and the next entry from the node's task list, but not from the cluster's", () => {
  const site = siteWith({}, {}, {})
  site.act({ kind: 'backup-start', guest: '102' })
  for (const guest of ['100', '101']) {
    site.act({ kind: 'guest-shutdown', guest })
    site.pass(20)
  }
  site.crash()
  site.pass(60)
  expect(site.tasks()).toMatchObject([{ id: '100' }, { type: 'startall' }])
  expect(site.call('GET', '/cluster/tasks').map(({ id }) => id)).toEqual(['', '101', '100', '102'])
})

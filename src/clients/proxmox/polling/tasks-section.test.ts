import { expect, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import type { ScriptedResponse } from '../../../../test/support/clients/proxmox/pve-server.ts'
import { findSchemaViolations } from '../../../../test/support/clients/proxmox/schema.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import type { Task } from '../../../core/cluster/types.ts'
import { TaskLogCache, TasksSection } from './tasks-section.ts'

type Row = {
  readonly upid: string
  readonly node: string
  readonly starttime: number
  readonly [more: string]: unknown
}

const FINISHED = ['INFO: Starting Backup of VM 100 (qemu)', 'INFO: Finished Backup of VM 100 (00:00:20)', 'TASK OK']

/** Creates two endpoints of one cluster. `log` returns the log of a task. */
function cluster(log: (upid: string, start: number) => readonly string[] | ScriptedResponse = () => FINISHED) {
  const clock = new ManualClock()
  const nowS = clock.now().wallMs / 1000
  const state = { rows: [] as Row[] }
  const logs = new TaskLogCache()
  const endpoint = fakeEndpoint('x', clock, ({ path, params }) => {
    const upid = decodeURIComponent(/tasks\/([^/]+)\/log$/.exec(path)?.[1] ?? '')
    if (upid === '') return { data: state.rows }
    const answer = log(upid, Number(params.start))
    return Array.isArray(answer) ? { data: answer.map((t, n) => ({ n: n + 1, t })) } : (answer as ScriptedResponse)
  })
  const sections = [new TasksSection(logs), new TasksSection(logs)]
  const inspect = async (which = 0): Promise<readonly Task[]> => {
    const request = (request: Parameters<typeof endpoint.call>[0]) => endpoint.call(request, { section: 'tasks' })
    const outcome = await sections[which]?.read({ node: 'pve1', request, now: () => clock.now() })
    return outcome?.ok === true && 'value' in outcome ? outcome.value : []
  }
  const asked = () => endpoint.receivedRequests.filter(({ path }) => path.endsWith('/log'))
  const dump = (number: number, more: object = {}): Row => {
    const row = { upid: `UPID:pve1:${number}:vzdump::root@pam:`, node: 'pve1', type: 'vzdump', id: '' }
    return { ...row, starttime: nowS - 100 + number, endtime: nowS, status: 'OK', ...more }
  }
  return { clock, state, inspect, asked, dump, endpoint }
}

test('a task log is read once across all endpoints, and only for a finished task', async () => {
  const { state, inspect, asked, dump, endpoint } = cluster()
  state.rows = [
    dump(1),
    dump(2, { id: '100' }),
    dump(3, { id: '101', status: 'job errors' }),
    dump(4, { type: 'qmstart', id: '100' }),
    dump(5, { type: 'startall', endtime: undefined, status: undefined }),
  ]
  const [job, single, failed, start, running] = await inspect()
  expect(job?.log).toMatchObject({ guests: { 100: { ok: true } } })
  expect([start?.log, running?.log]).toEqual([undefined, 'unread'])
  for (const own of [single, failed]) expect(own?.log).toBeTypeOf('object')
  for (let i = 0; i < 10; i += 1) expect((await inspect(i % 2))[0]?.log).toEqual(job?.log)
  expect(asked()).toHaveLength(3)
  expect(
    endpoint.receivedRequests.flatMap(({ method, path, params }) => findSchemaViolations(method, path, params)),
  ).toEqual([])
})

test('a running backup is asked once for its storage, and one that waits for it only when its turn has come', async () => {
  const { state, inspect, asked, dump } = cluster(() => ['INFO: starting new backup job: vzdump 100 --storage nas'])
  const [waiting, writing] = [2, 1].map((number) => dump(number, { endtime: undefined, status: undefined }))
  const listStorages = async () => (await inspect()).map(({ backupStorage }) => backupStorage)
  state.rows = [waiting, writing]
  for (let i = 0; i < 5; i += 1) expect(await listStorages()).toEqual([undefined, 'nas'])
  expect(asked()).toHaveLength(1)
  state.rows = [waiting, dump(1)]
  expect(await listStorages()).toEqual(['nas', 'nas'])
})

test('a running backup whose log has no command is asked only three times', async () => {
  const { state, inspect, asked, dump } = cluster(() => ['no content'])
  state.rows = [dump(1, { endtime: undefined, status: undefined })]
  for (let i = 0; i < 5; i += 1) await inspect()
  expect(asked()).toHaveLength(3)
})

test('many task logs are read a few at a time, newest first, and the rest are marked as unread', async () => {
  const { state, inspect, asked, dump } = cluster()
  state.rows = Array.from({ length: 12 }, (_, i) => dump(12 - i))
  const unread = (tasks: readonly Task[]) => tasks.filter(({ log }) => log === 'unread').length
  expect(unread(await inspect())).toBe(7)
  expect(asked()[0]?.path).toContain('pve1%3A12%3A')
  expect(unread(await inspect())).toBe(2)
  expect(unread(await inspect())).toBe(0)
})

test('a long task log is read in pages over several polls', async () => {
  const long = Array.from({ length: 13_000 }, (_, i) => `INFO: ${i} %`)
  const all = [...FINISHED.slice(0, 2), ...long, 'ERROR: Backup of VM 101 failed - full', 'TASK ERROR: job errors']
  const { state, inspect, dump } = cluster((_, start) => all.slice(start, start + 2_000))
  state.rows = [dump(1, { status: 'job errors' })]
  expect((await inspect())[0]?.log).toBe('unread')
  expect((await inspect())[0]?.log).toMatchObject({ whole: true, guests: { 100: { ok: true }, 101: { why: 'full' } } })
})

test('an endless log is read for 100,000 lines, and counts as incomplete', async () => {
  const { state, inspect, asked, dump } = cluster(() => Array(2_000).fill('INFO: 1 %'))
  state.rows = [dump(1, { status: 'job errors' })]
  for (let count = 0; count < 12; count += 1) await inspect()
  expect((await inspect())[0]?.log).toMatchObject({ whole: false })
  expect(asked()).toHaveLength(100_000 / 2_000)
})

test('an unreadable task log is abandoned, and the log of an unreachable node is retried rarely', async () => {
  const refused = cluster(() => ({ status: 403, reason: 'Permission check failed' }))
  refused.state.rows = [refused.dump(1)]
  expect((await refused.inspect())[0]?.log).toEqual({ whole: false, guests: {} })
  const away = cluster(() => ({ disconnect: true }))
  away.state.rows = [away.dump(1), away.dump(2)]
  for (let i = 0; i < 19; i += 1) {
    expect((await away.inspect())[0]?.log).toBe('unread')
    await away.clock.advance(15_000)
  }
  expect(away.asked()).toHaveLength(1)
})

test('tasks that leave the list are remembered, and the result of a running one is read from its log', async () => {
  const { state, inspect, dump } = cluster()
  const running = dump(2, { endtime: undefined, status: undefined })
  state.rows = [running, dump(1)]
  await inspect()
  state.rows = [dump(9, { type: 'qmstart', id: '100' })]
  const tasks = await inspect()
  expect(tasks.map(({ upid, past, status }) => [upid.split(':')[2], past, status])).toEqual([
    ['9', undefined, 'OK'],
    ['2', true, 'OK'],
    ['1', true, 'OK'],
  ])
})

test('a task that another node does not list yet is not treated as ended', async () => {
  const { state, inspect, dump } = cluster(() => FINISHED.slice(0, 1))
  const running = dump(1, { endtime: undefined, status: undefined })
  state.rows = [running]
  await inspect()
  state.rows = []
  expect(await inspect(1)).toEqual([])
  state.rows = [running]
  expect((await inspect())[0]?.endS).toBeUndefined()
})

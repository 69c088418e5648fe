import { describe, expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  FailedRequest,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW_S,
  task,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import type { GuestResource, Task } from '../../cluster/types.ts'
import { containerDisks } from './container-disks.ts'
import { vmAgents, vmAgentsReading } from './vm-agents.ts'

const NO_REPLY = new FailedRequest('server-error', 'Internal Server Error')
const FORBIDDEN = new FailedRequest('forbidden')
const mount = (mountpoint: string, type: string, percent: number, name = mountpoint) => ({
  ...{ name, mountpoint, type, disk: [] },
  ...{ 'used-bytes': percent * 1e7, 'total-bytes': 1e9 },
})
const reply = (...mounts: object[]) => ({ result: mounts })
const HEALTHY = reply(mount('/', 'ext4', 40))
const FULL = reply(mount('/', 'ext4', 95))

type Options = { row?: Partial<GuestResource>; status?: object; count?: number; agent?: boolean; tasks?: Task[] }

/** Polls every five minutes. In each poll, all agents give the next of `answers`. */
function poll(
  answers: readonly unknown[],
  { row = {}, status = {}, count = 1, agent = true, tasks = [] }: Options = {},
) {
  const guests = Array.from({ length: count }, (_, index) => guest(100 + index, 'pve1', { uptimeS: 86_400, ...row }))
  const cluster = {
    guests,
    tasks,
    configs: Object.fromEntries(guests.map(({ id }) => [id, buildGuestConfig({ agent })])),
  }
  let previous: Parameters<typeof vmAgentsReading.read>[0]['previous']
  const asked = answers.map((answer, index) => {
    const now = ago((answers.length - 1 - index) * 300)
    const responses = Object.fromEntries([
      ['/nodes/pve1/qemu', guests.map(({ vmid }) => ({ vmid, status: 'running', qmpstatus: 'running', ...status }))],
      ...guests.map(({ vmid }) => [`/nodes/pve1/qemu/${vmid}/agent/get-fsinfo`, answer]),
    ])
    const clusters = [buildClusterModel(buildClusterViews({ ...cluster, now }), now)]
    const result = runReadingWithResponses(vmAgentsReading, responses, { now, previous, clusters })
    // The value is stored as JSON between restarts.
    previous = JSON.parse(JSON.stringify(result.value))
    return result.asked.filter((path) => path.includes('/agent/'))
  })
  const judge = (check: typeof vmAgents, scene: CheckScenario = {}) =>
    evaluateCheck(check, { cluster, readings: [[vmAgentsReading, 'pve1', previous]], ...scene })
  return { asked, judge }
}

const times = (count: number, answer: unknown) => Array.from({ length: count }, () => answer)
const firing = (name: string) => ({ open: [{ name, subject: 'home/qemu/100', firing: true, since: ago(900) }] })

describe('file systems in VMs', () => {
  test.each([
    [
      'Home Assistant OS',
      [mount('/', 'erofs', 100), mount('/tmp', 'ext4', 99, 'zram2'), mount('/mnt/data', 'ext4', 34)],
      undefined,
    ],
    [
      'snaps and a mounted image',
      [mount('/snap/core/1', 'squashfs', 100), mount('/mnt/x', 'ext4', 100, 'loop3')],
      undefined,
    ],
    ['pseudo file systems', [mount('/run', 'tmpfs', 100), mount('/merged', 'overlay', 99)], undefined],
    [
      'a DVD and a recovery partition',
      [mount('D:\\', 'UDF', 100), mount('E:\\', 'CDFS', 100), mount('System Reserved', 'NTFS', 95)],
      undefined,
    ],
    ['an old agent without sizes', [{ name: 'sda1', mountpoint: '/', type: 'ext4' }], undefined],
    ['a full Windows drive', [mount('C:\\', 'NTFS', 93)], 'C:\\ of g100 (100) on pve1 is 93'],
    [
      'a full disk with a bind mount',
      [mount('/srv', 'xfs', 97, 'sdb'), mount('/var/www', 'xfs', 97, 'sdb')],
      '/srv of g100 (100) on pve1 is 97',
    ],
    ['a line break in a mount point', [mount('/a\nRESOLVED', 'ext4', 91)], '/a RESOLVED of g100 (100) on pve1 is 91'],
  ])('a VM with %s is judged correctly', (_, mounts, text) => {
    const { observations } = poll([reply(...mounts)]).judge(containerDisks)
    expect(observations.map(({ sentence }) => sentence)).toEqual(text ? [`File system ${text} % full.`] : [])
  })

  test('the limit can be raised for one VM', () => {
    const settings = { overrides: [{ guest: 100, thresholds: { vmDiskFull: 97 } }] }
    expect(poll([FULL]).judge(containerDisks, { settings }).failing).toEqual([])
  })

  test('the alert about a full disk ends when space is freed, but not when the agent stops reporting it', () => {
    const resolved = (answer: unknown) =>
      poll([FULL, ...times(3, answer)]).judge(containerDisks, firing('PveGuestDiskFull')).resolved.length
    const refusal = { result: { error: { desc: 'Command guest-get-fsinfo has been disabled' } } }
    expect([NO_REPLY, FORBIDDEN, refusal, HEALTHY].map(resolved)).toEqual([0, 0, 0, 1])
  })
})

describe('requests to guest agents', () => {
  test.each<[string, Options]>([
    ['has no agent', { agent: false }],
    ['is stopped', { row: { status: 'stopped' } }],
    ['is booting', { row: { uptimeS: 60 } }],
    ['is frozen', { row: { status: 'io-error' } }],
    ['is being backed up', { row: { lock: 'backup' }, tasks: [task('vzdump', 'pve1')] }],
    ['has just frozen', { status: { qmpstatus: 'paused' } }],
    ['has just begun its backup', { status: { lock: 'backup' } }],
  ])('a VM that %s is not asked', (_, options) => {
    expect(poll([FULL], options).asked).toEqual([[]])
  })

  test('a VM whose lock has no task is asked', () => {
    expect(poll([FULL], { row: { lock: 'backup' }, status: { lock: 'backup' } }).asked.flat()).toHaveLength(1)
  })

  test('an agent is asked four times an hour, and one that has never replied once', () => {
    expect([HEALTHY, NO_REPLY, FORBIDDEN].map((answer) => poll(times(12, answer)).asked.flat().length)).toEqual([
      4, 1, 1,
    ])
  })

  test('each of a hundred VMs gets its turn, and those not yet reached are shown as unknown', () => {
    const { asked } = poll(times(13, HEALTHY), { count: 100 })
    expect([Math.max(...asked.map(({ length }) => length)), new Set(asked.flat()).size]).toEqual([8, 100])
    const { rows } = poll([HEALTHY], { count: 10 }).judge(containerDisks).result
    expect(rows.filter(({ state }) => state === 'unknown')).toHaveLength(2)
  })
})

describe('guest agents that stop', () => {
  const DOWN = ['PveGuestAgentDown home/qemu/100']

  test.each([
    ['has stopped', [HEALTHY, ...times(5, NO_REPLY)], DOWN],
    ['has missed two requests', [HEALTHY, ...times(4, NO_REPLY)], []],
    ['has never replied', times(40, NO_REPLY), []],
    ['may no longer be asked', [HEALTHY, ...times(12, FORBIDDEN)], []],
    ['refuses the command', [HEALTHY, ...times(12, { result: { error: { desc: 'disabled' } } })], []],
  ])('an agent that %s raises the right alerts', (_, answers, alerts) => {
    expect(poll(answers).judge(vmAgents).failing).toEqual(alerts)
  })

  test('the misses from before a VM came back raise no alert', () => {
    const { judge } = poll([HEALTHY, ...times(5, NO_REPLY)])
    const listFailing = (backS: number) => judge(vmAgents, { evidence: { findSignsS: () => backS } }).failing
    expect([listFailing(NOW_S + 30), listFailing(NOW_S - 60)]).toEqual([[], DOWN])
  })

  test('the alert ends when the agent replies or is disabled, but not when the VM merely restarts', () => {
    const resolved = (answer: unknown, options?: Options) =>
      poll([answer], options).judge(vmAgents, firing('PveGuestAgentDown')).resolved
    expect([resolved(HEALTHY), resolved(NO_REPLY, { agent: false })]).toEqual([DOWN, DOWN])
    expect([resolved(NO_REPLY), resolved(HEALTHY, { row: { uptimeS: 60 } })]).toEqual([[], []])
  })
})

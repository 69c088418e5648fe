import { describe, expect, test } from 'vitest'
import { type CheckScenario, evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import {
  ago,
  buildGuestConfig,
  guest,
  NOW_S,
  type TestClusterSpec,
  task,
} from '../../../../test/support/core/cluster/lab.ts'
import type { GuestResource } from '../../cluster/types.ts'
import { containerDisks } from './container-disks.ts'
import { runningGuestsCheck } from './guest-down.ts'
import { frozenGuests } from './guest-frozen.ts'
import { oomKills } from './oom-kills.ts'

const clusterWith = (row: Partial<GuestResource>, more: TestClusterSpec = {}): TestClusterSpec => {
  const one = guest(100, 'pve1', row)
  return { guests: [one], configs: { [one.id]: buildGuestConfig({ storages: ['nas'] }) }, ...more }
}
const openAlert = (name: string, id = 'qemu/100') => [{ name, subject: `home/${id}`, firing: true, since: ago(900) }]
const PVE1_OFFLINE = { pve1: { noReply: true }, pve2: { sees: ['pve2', 'pve3'] }, pve3: { sees: ['pve2', 'pve3'] } }

describe('frozen guests', () => {
  const FROZEN = ['PveGuestFrozen home/qemu/100']
  const failing = (row: Partial<GuestResource>, more?: TestClusterSpec) =>
    evaluateCheck(frozenGuests, { cluster: clusterWith(row, more) }).failing
  const ended = (type: string, agoS: number) =>
    task(type, 'pve1', '100', { startS: NOW_S - agoS, endS: NOW_S - agoS, status: 'OK' })

  test.each(['io-error', 'internal-error', 'guest-panicked', 'watchdog'])(
    'a VM in %s is frozen, even during its backup',
    (status) => {
      expect(failing({ status }, { tasks: [task('vzdump', 'pve1', '100')] })).toEqual(FROZEN)
    },
  )

  test.each([
    ['paused', 'vzdump', ''],
    ['prelaunch', 'vzdump', '100'],
    ['postmigrate', 'qmigrate', '100'],
    ['save-vm', 'qmsnapshot', '100'],
    ['a-state-of-the-future', 'qmigrate', '100'],
  ])('a VM in %s is frozen unless a %s task explains it', (status, type, id) => {
    const lock = type === 'vzdump' ? 'backup' : undefined
    expect(failing({ status, lock }, { tasks: [task(type, 'pve1', id)] })).toEqual([])
    expect(failing({ status }, { tasks: [task(type, 'pve1', '101')] })).toEqual(FROZEN)
  })

  test('a pause by a person explains a paused VM only until it is resumed', () => {
    expect(failing({ status: 'paused' }, { tasks: [ended('qmpause', 600)] })).toEqual([])
    expect(failing({ status: 'paused' }, { tasks: [ended('qmpause', 600), ended('qmresume', 300)] })).toEqual(FROZEN)
    expect(failing({ status: 'io-error' }, { tasks: [ended('qmpause', 600)] })).toEqual(FROZEN)
  })

  test('a pause by a person explains a paused VM for an hour, or as long as an override allows', () => {
    const cluster = clusterWith({ status: 'paused', uptimeS: 90_000 }, { tasks: [ended('qmpause', 3_700)] })
    const settings = { overrides: [{ guest: 100, thresholds: { guestPaused: 7_200_000 } }] }
    expect(evaluateCheck(frozenGuests, { cluster }).observations[0]?.sentence).toContain('was paused by root@pam')
    expect(evaluateCheck(frozenGuests, { cluster, settings }).failing).toEqual([])
  })

  test('an open console neither explains a paused VM nor hides the task that does', () => {
    const console = task('vncproxy', 'pve1', '100', { startS: NOW_S - 5 })
    expect(failing({ status: 'paused' }, { tasks: [console] })).toEqual(FROZEN)
    expect(failing({ status: 'paused' }, { tasks: [console, task('qmsnapshot', 'pve1', '100')] })).toEqual([])
  })

  test('a backup job explains a paused VM only while it has locked that VM', () => {
    expect(failing({ status: 'paused' }, { tasks: [task('vzdump', 'pve1', '')] })).toEqual(FROZEN)
  })

  test('running, stopped and silenced guests are not reported as frozen', () => {
    for (const row of [{}, { status: 'stopped' }, { status: 'io-error', tags: ['no-alert'] }])
      expect(failing(row)).toEqual([])
  })

  test('the advice for a panicked VM waits for the stop, which HA only queues, before it starts the VM', () => {
    const cluster = clusterWith({ status: 'guest-panicked' })
    expect(evaluateCheck(frozenGuests, { cluster }).observations[0]?.sentence).toContain(
      'run `qm stop 100 && qm wait 100 && qm start 100`.',
    )
  })

  test('the alert about an I/O error names the storage and the command, and the VM does not count as running', () => {
    const cluster = clusterWith({ status: 'io-error' })
    expect(evaluateCheck(frozenGuests, { cluster }).observations[0]?.sentence).toMatch(
      /storage nas is working again, run `qm resume 100`\.$/,
    )
    expect(evaluateCheck(runningGuestsCheck, { cluster }).samples.proxmox_watchdog_cluster_guest_running).toMatchObject(
      [{ value: 0 }],
    )
  })

  test('the alert about a frozen VM ends when it runs, but not when its state becomes unknown', () => {
    const resolved = (cluster: TestClusterSpec) =>
      evaluateCheck(frozenGuests, { cluster, open: openAlert('PveGuestFrozen') }).resolved
    expect(resolved(clusterWith({}))).toEqual(FROZEN)
    expect(resolved(clusterWith({ status: 'unknown' }))).toEqual([])
    expect(resolved(clusterWith({}, { specs: PVE1_OFFLINE }))).toEqual([])
  })
})

describe('OOM kills', () => {
  const kill = (group: string, sender = 'kernel', scope = 'global_oom') => ({
    pve1: [
      `Feb 27 11:28:46 pve1 ${sender}: oom-kill:constraint=CONSTRAINT_NONE,${scope},task_memcg=${group},task=kvm,pid=7`,
    ],
  })
  const judged = (row: Partial<GuestResource>, scene: CheckScenario) =>
    evaluateCheck(oomKills, { cluster: clusterWith(row), ...scene })

  test('a killed VM is reported with the cause, even if HA has already restarted it', () => {
    expect(judged({ uptimeS: 5 }, { journal: kill('/qemu.slice/100.scope') }).observations).toMatchObject([
      { subject: 'home/qemu/100', sentence: expect.stringContaining('because pve1 ran out of memory') },
    ])
  })

  test('the kill of another VM, of a service, or in a line that a program wrote does not count', () => {
    const others = [
      kill('/qemu.slice/1000.scope'),
      kill('/system.slice/x.service', 'kernel', 'oom_memcg=/qemu.slice/100.scope'),
      kill('/qemu.slice/100.scope', 'kernel[77]'),
    ]
    for (const journal of others) expect(judged({}, { journal }).failing).toEqual([])
  })

  test('a container counts as killed only if it lost its init process or has stopped', () => {
    const worker = kill('/lxc/100/ns/system.slice/php.service', 'kernel', 'oom_memcg=/lxc/100')
    expect(judged({ type: 'lxc' }, { journal: worker }).failing).toEqual([])
    expect(judged({ type: 'lxc', status: 'stopped' }, { journal: worker }).observations[0]?.sentence).toMatch(
      /the guest reached its memory limit/,
    )
    expect(judged({ type: 'lxc' }, { journal: kill('/lxc/100/ns/init.scope') }).failing).toHaveLength(1)
  })

  test.each([
    ['global_oom', 'ZFS cache'],
    ['oom_memcg=/lxc/100', 'pct set 100 --memory'],
    ['oom_memcg=/lxc', 'limit of that cgroup'],
    ['oom_memcg=/lxc/100/ns/init.scope', 'limit of that cgroup'],
  ])('the advice for a kill with %s is about the limit that was reached', (scope, advice) => {
    const { result } = judged({ type: 'lxc' }, { journal: kill('/lxc/100/ns/init.scope', 'kernel', scope) })
    expect(result.findings[0]?.firstStep).toContain(advice)
  })

  test('a container that a person stops after it lost a process does not count as killed', () => {
    const tasks = [task('vzshutdown', 'pve1', '100', { startS: NOW_S - 9, endS: NOW_S - 2, status: 'OK' })]
    const cluster = clusterWith({ type: 'lxc', status: 'stopped' }, { tasks })
    expect(evaluateCheck(oomKills, { cluster, journal: kill('/lxc/100/ns/system.slice/php.service') }).failing).toEqual(
      [],
    )
  })

  test('the alert about a kill survives a restart, and ends when the guest has run for ten minutes', () => {
    const resolved = (row: Partial<GuestResource>) =>
      judged(row, { open: openAlert('PveGuestOomKilled') }).resolved.length
    expect([{ status: 'stopped' }, { uptimeS: 599 }, { uptimeS: 600 }].map(resolved)).toEqual([0, 0, 1])
  })

  test('the alert about the stopped guest names the OOM killer', () => {
    const cluster = clusterWith({ status: 'stopped', haState: 'started' })
    expect(
      evaluateCheck(runningGuestsCheck, { cluster, open: openAlert('PveGuestOomKilled') }).observations[0]?.sentence,
    ).toMatch(/OOM killer/)
  })

  test.each([
    ['for no known cause', 'unknown', undefined, false],
    ['with a further kill in its record', 'oom', undefined, true],
    ['with a further kill in the journal', 'unknown', kill('/qemu.slice/100.scope'), true],
  ] as const)('a guest is restarted after a kill, and stops %s', (_, cause, journal, isKilled) => {
    const run = {
      node: 'pve1',
      startedMs: ago(800).wallMs,
      stoppedMs: ago(300).wallMs,
      stop: { cause, atS: NOW_S - 300 },
    }
    const { observations } = evaluateCheck(
      { ...runningGuestsCheck, journals: oomKills.journals },
      {
        cluster: clusterWith({ status: 'stopped', haState: 'started' }),
        open: openAlert('PveGuestOomKilled'),
        evidence: { guestRuns: { 'qemu/100': run } },
        journal,
        journalAgeS: 300,
      },
    )
    expect(observations[0]?.sentence.includes('The OOM killer terminated it')).toBe(isKilled)
  })
})

describe('disks of containers', () => {
  const FULL = { type: 'lxc', diskBytes: 95, diskMaxBytes: 100 } as const

  test('a container over the threshold is reported, unless an override for it allows that', () => {
    const cluster = clusterWith(FULL)
    const allowing = (vmid: number) => ({ overrides: [{ guest: vmid, thresholds: { containerDiskFull: 97 } }] })
    expect(evaluateCheck(containerDisks, { cluster, settings: allowing(101) }).failing).toEqual([
      'PveGuestDiskFull home/lxc/100',
    ])
    expect(evaluateCheck(containerDisks, { cluster, settings: allowing(100) }).failing).toEqual([])
  })

  test('the alert about a full disk has the share that is free', () => {
    const { observations } = evaluateCheck(containerDisks, { cluster: clusterWith({ ...FULL, diskBytes: 93 }) })
    expect(observations[0]?.facts?.freeRatio).toBe(0.07)
  })

  test('the alert about a full disk does not end because the container has stopped and reports no usage', () => {
    const resolved = (row: Partial<GuestResource>) =>
      evaluateCheck(containerDisks, {
        cluster: clusterWith({ ...FULL, ...row }),
        open: openAlert('PveGuestDiskFull', 'lxc/100'),
      }).resolved
    expect(resolved({ status: 'stopped', diskBytes: 0 })).toEqual([])
    expect(resolved({ diskBytes: 50 })).toHaveLength(1)
  })
})

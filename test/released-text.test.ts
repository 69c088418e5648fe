import { expect, test } from 'vitest'
import { diskHealth } from '../src/core/checks/storage/disk-health.ts'
import { disksReading } from '../src/core/checks/storage/disk-list.ts'
import { listInstanceProblems } from '../src/core/pair/members.ts'
import type { GuestMove, HostUpdate, SentAction, UpdateActionPayload } from '../src/core/state/features/updates.ts'
import {
  findApplicationNames,
  formatLeftToHaNote,
  formatSkippedTestNote,
  formatUpdateProgress,
  getAlertFacts,
  isLeftToHa,
  isSameAction,
  wasTestSkipped,
} from '../src/core/state/released-text.ts'
import type { State } from '../src/core/state/types.ts'
import { describeUpdateAction } from '../src/core/updates/run-editor.ts'
import { evaluateCheck, runReadingWithResponses } from './support/core/checks/scenario.ts'

// An older instance of a pair reads these phrases from our rows when it takes over, so they must keep their wording.

const HOST = { host: 'pve1', cluster: 'main', notes: [] } as unknown as HostUpdate
const WEB = { guest: 'qemu/100', name: 'web' } as GuestMove
const ON_NODE = { node: 'pve1', guest: 'qemu/100' }

test.each<[UpdateActionPayload, string]>([
  [{ do: 'maintenance', target: 'pve1', enable: true }, 'put pve1 into HA maintenance'],
  [{ do: 'maintenance', target: 'pve1', enable: false }, 'take pve1 out of HA maintenance'],
  [
    { do: 'upgrade', unit: '', securityOnly: false, changedFiles: 'keep', deadlineMs: 0 },
    'upgrade the packages of pve1',
  ],
  [{ do: 'try-kernel', kernel: '7', fallback: '6' }, 'set pve1 to boot kernel 7 once, and 6 by default'],
  [{ do: 'end-trial' }, 'make the new kernel the default on pve1'],
  [{ do: 'reboot', bootId: '' }, 'reboot pve1'],
  [{ do: 'load', seconds: 20, pulse: 1 }, 'keep the CPUs of pve1 busy for 20 s (round 1)'],
  [{ do: 'sync' }, 'sync the file systems of pve1'],
  [{ do: 'quiet-ha', method: 'disarm' }, 'disarm HA in cluster main, so that no node fences itself'],
  [{ do: 'arm-ha', method: 'disarm' }, 'arm HA in cluster main again'],
  [{ do: 'ceph-flags', set: true, flags: ['noout'] }, "set Ceph's noout in cluster main"],
  [{ do: 'ceph-flags', set: false, flags: ['noout'] }, "clear Ceph's noout in cluster main"],
  [{ do: 'stop-guest', ...ON_NODE, timeoutMs: 60_000 }, 'shut down qemu/100 on pve1, and force it off after 1 min'],
  [{ do: 'start-guest', ...ON_NODE }, 'start qemu/100 on pve1'],
  [{ do: 'wake', node: 'pve1', host: 'pve1' }, 'wake pve1 over the network'],
])('an older instance recognizes the action %j by the words "%s"', (work, words) => {
  expect(describeUpdateAction(work, HOST)).toBe(words)
})

test('the notes and the progress of an update have the text that an older instance looks for', () => {
  expect(formatLeftToHaNote('web')).toBe('HA did not move web on request, so it chose the node itself.')
  expect(formatSkippedTestNote('pve1', 'Why.')).toBe('The recovery of pve1 was not tested. Why.')
  expect(formatUpdateProgress('Updating', 'pve1', 'reboot pve1')).toContain(': reboot pve1')
})

test('an older instance compares the problems of the instances by these phrases', () => {
  const state = {
    policy: { devices: [{ name: 'strip' }] },
    liveDevices: { strip: { reachable: false } },
    liveRound: { now: { storeOk: false, isolatedSince: {}, brokenProbes: ['icmp'] } },
  } as unknown as State
  expect(listInstanceProblems(state)).toEqual([
    'cannot write its state',
    'cannot reach any reference target',
    'cannot use the icmp probe',
    'cannot reach strip',
  ])
})

test('an older instance finds the serial number and the messages of smartd in the sentence of a disk', () => {
  const list = [{ devpath: '/dev/sda', type: 'hdd', serial: 'WX11', model: 'Model' }]
  const { value } = runReadingWithResponses(disksReading, { '/nodes/pve1/disks/list?skipsmart=1': list })
  const message = '8 Currently unreadable (pending) sectors'
  const { observations } = evaluateCheck(diskHealth, {
    readings: [[disksReading, 'pve1', value]],
    journal: { pve1: [`Feb 27 11:28:46 pve1 smartd[1]: Device: /dev/sda [SAT], ${message}`] },
  })
  const { subject = '', sentence, facts } = observations.find(({ name }) => name === 'PveDiskBadSectors') ?? {}
  const expected = { serial: 'WX11', smartdMessages: expect.arrayContaining([message]) }
  expect([facts, getAlertFacts(subject, { sentence })]).toMatchObject([expected, expected])
})

test.each([
  ['The last backup of web1 (100) failed.', 'home/qemu/100', 'web1 (100)'],
  ['An older version stored web1 (qemu/100) with its type.', 'home/qemu/100', 'web1 (100)'],
  ['db (1000) is stopped.', 'home/lxc/100', undefined],
  ['The task on pve1 (100) failed.', 'home/pve1/100', undefined],
])('the released sentence "%s" names %s as %s', (sentence, subject, title) => {
  expect(getAlertFacts(subject, { sentence }).guestTitle).toBe(title)
})

test('a field outranks the text beside it, which counts only in a row from a released version', () => {
  expect(getAlertFacts('home/pve1/sda', { sentence: '(M, serial A)', facts: { serial: 'B' } }).serial).toBe('B')
  const sent = { what: 'reboot pve1' } as SentAction
  expect([isSameAction(sent, 'k', 'reboot pve1'), isSameAction(sent, 'k', 'other')]).toEqual([true, false])
  const keyed = { ...sent, key: 'k' }
  expect([isSameAction(keyed, 'k', 'other'), isSameAction(keyed, 'x', 'reboot pve1')]).toEqual([true, false])
  const notes = [
    'HA did not move web on request, so it chose the node itself.',
    'The recovery of pve1 was not tested. No.',
  ]
  const rows = [HOST, { ...HOST, notes }, { ...HOST, leftToHa: ['qemu/100'], testSkipped: true as const }]
  expect(rows.map((row) => isLeftToHa(row, WEB))).toEqual([false, true, true])
  expect(rows.map(wasTestSkipped)).toEqual([false, true, true])
})

test.each([
  ['PveApplicationDown', 'Jellyfin (port 8096) in media (130) is down', '', ['Jellyfin']],
  ['PveApplicationMissing', 'The application on port 81 in media (130) has stopped answering', '', ['port 81']],
  ['PveApplicationRestart', '', 'The probes of 192.0.2.1 fail for Jellyfin (port 8096): no answer.', ['Jellyfin']],
  [
    'PveApplicationRestart',
    '',
    'Jellyfin (port 8096) in media (130) is down. The probes of 192.0.2.1 fail for port 8096: no answer.',
    ['Jellyfin'],
  ],
  ['PveApplicationRestart', '', 'In media (130), port 81 and Plex (port 32400) do not answer.', ['port 81', 'Plex']],
])('the names of applications are read from an old row of %s: %s%s', (name, summary, detail, names) => {
  expect(findApplicationNames({ name, summary }, detail)).toEqual(names)
})

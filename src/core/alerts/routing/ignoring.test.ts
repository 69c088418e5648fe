import { expect, test } from 'vitest'
import type { Labels, Silence } from '../../alert-catalog/types.ts'
import { checkAlertLabels } from '../../checks/catalog.ts'
import {
  buildIgnoreRule,
  createIgnoreFilter,
  describeIgnoreRule,
  findIgnorableSubject,
  listChangedRules,
} from './ignoring.ts'

const labelsOf = (alertname: string, subject: string, more: Labels = {}): Labels => ({
  ...{ alertname, severity: 'warning', source: 'proxmox-watchdog' },
  ...checkAlertLabels(alertname, subject),
  ...more,
})

function ignore(labels: Labels): Silence {
  const built = buildIgnoreRule({ labels, source: 'own' }, [])
  if (!built.ok) throw new Error(built.sentence)
  return { ...built.rule, id: 1, startsMs: 0, by: 'anna', comment: '' }
}

test.each([
  ['PveGuestNotBackedUp', 'home/qemu/104', 'guest'],
  ['PveGuestNotBackedUp', 'home', 'cluster'],
  ['PbsSnapshotOverdue', 'vault/home/pbs/104', 'guest'],
  ['PveDiskWorn', 'home/pve1/sda', 'disk'],
  ['PveStorageFull', 'home/pve1/local', 'storage'],
  ['PveUpdatesPending', 'home/pve1', 'node'],
  ['PveQuorumLost', 'home/pve1', undefined],
  ['PveUnwatched', 'home/pve1', undefined],
  ['PveCephError', 'home', undefined],
])('%s about %s can be ignored for: %s', (name, subject, noun) => {
  expect(findIgnorableSubject({ labels: labelsOf(name, subject), source: 'own' })).toBe(noun)
})

test('a dead host, an alert of another system and what is already ignored are refused', () => {
  const labels = labelsOf('PveGuestDown', 'home/qemu/104')
  const refusals = [
    buildIgnoreRule({ labels: { alertname: 'ProxmoxHostDown', host: 'pve1', node: 'pve1' }, source: 'own' }, []),
    buildIgnoreRule({ labels, source: 'alertmanager' }, []),
    buildIgnoreRule({ labels, source: 'own' }, [ignore(labels)]),
    buildIgnoreRule(undefined, []),
  ]
  expect(refusals).toMatchObject(
    ['not-ignorable', 'not-ignorable', 'already-ignored', 'unknown-alert'].map((code) => ({ code })),
  )
})

test('a rule follows its guest to another node, and covers no other guest, cluster or alert', () => {
  const rule = ignore(labelsOf('PveBackupFailed', 'home/qemu/104', { node: 'pve1' }))
  expect(describeIgnoreRule(rule)).toBe('PveBackupFailed for cluster home, guest qemu/104')
  const others = [
    labelsOf('PveBackupFailed', 'home/qemu/104', { node: 'pve2' }),
    labelsOf('PveBackupFailed', 'home/qemu/1040'),
    labelsOf('PveBackupFailed', 'work/qemu/104'),
    labelsOf('PveGuestDown', 'home/qemu/104'),
  ]
  expect(others.map(createIgnoreFilter([rule]))).toEqual([true, false, false, false])
})

test.each([
  ['PveBackupFailed', 'home/pve1'],
  ['PveGuestNotBackedUp', 'home'],
])('ignoring %s for %s does not ignore it for the guests there', (name, subject) => {
  const alerts = [labelsOf(name, subject), labelsOf(name, 'home/qemu/104', { node: 'pve1' })]
  expect(alerts.map(createIgnoreFilter([ignore(labelsOf(name, subject))]))).toEqual([true, false])
})

test('a rule matches a subject with quotes and backslashes', () => {
  const labels = labelsOf('PveStorageFull', 'home/a"b\\c')
  expect(createIgnoreFilter([ignore(labels)])(labels)).toBe(true)
})

test('an application stays ignored when its guest is restored under another ID', () => {
  const inGuest = (vmid: number) => labelsOf('PveApplicationDown', `home/${vmid}/80/health`, { guest: `lxc/${vmid}` })
  const rule = ignore(inGuest(104))
  const [moved] = listChangedRules([rule], [{ from: { guest: 'lxc/104' }, to: { guest: 'lxc/204' }, sentence: '' }])
  expect([104, 204].map(inGuest).map(createIgnoreFilter([{ ...rule, matchers: moved!.matchers! }]))).toEqual([
    false,
    true,
  ])
})

import { expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  guest,
  storage,
  type TestClusterSpec,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { diskHealth } from './disk-health.ts'
import { type DiskList, disksReading } from './disk-list.ts'
import { diskErrors } from './io-errors.ts'

const disk = (name: string, serial: string, more = {}) => ({
  ...{ devpath: `/dev/${name}`, type: 'ssd', model: 'Model', serial },
  ...{ wwn: `0x5${serial}`, size: 1e12, used: 'LVM', health: 'PASSED', ...more },
})
const [A, B] = [disk('sda', 'A'), disk('sdb', 'B')]
const FAILING_A = { ...A, health: 'FAILED!' }
const STICK = { type: 'usb', size: 8e9 }

/** Polls these lists half an hour apart. */
function history(lists: readonly object[][], spec: TestClusterSpec = {}): DiskList {
  let previous: DiskList | undefined
  for (const [index, list] of lists.entries()) {
    const now = ago((lists.length - 1 - index) * 1_800)
    const storages = [storage('pve1', 'thin', { pluginType: 'lvmthin' })]
    const clusters = [buildClusterModel(buildClusterViews({ ...spec, now, storages }), now)]
    previous = runReadingWithResponses(disksReading, { '/nodes/pve1/disks/list': list }, { now, previous, clusters })
      .value as DiskList
  }
  return previous as DiskList
}

const judge = (lists: readonly object[][], scene: CheckScenario = {}, check = diskHealth) =>
  evaluateCheck(check, { readings: [[disksReading, 'pve1', history(lists, scene.cluster)]], ...scene })
const firing = (name: string, agoS = 86_400 * 3) => [
  { name, subject: 'home/pve1/sda', firing: true, since: ago(agoS), sentence: '', facts: { serial: 'A' } },
]
const MISSING = ['PveDiskMissing home/pve1/sda']

test.each([
  ['has vanished', [[A, B], [B]], MISSING],
  ['has vanished, and another disk has moved to its name', [[A, B], [disk('sda', 'B')]], MISSING],
  ['has vanished, and a flash drive has taken its name', [[A, B], [B], [disk('sda', 'C', STICK), B]], MISSING],
  ['has vanished some time after another disk was added', [[A], [A, B], [B]], MISSING],
  [
    'has swapped names with another disk',
    [
      [A, B],
      [disk('sda', 'B'), disk('sdb', 'A')],
    ],
    [],
  ],
  ['is back under another name', [[A, B], [B], [B, disk('sdc', 'A')]], []],
  ['was replaced by a disk with another name', [[A, B], [B], [B, disk('sdc', 'C')]], []],
  ['was not in use', [[disk('sda', 'A', { used: undefined }), B], [B]], []],
  ['is a USB drive', [[disk('sda', 'A', STICK), B], [B]], []],
])('a disk that %s raises the right alerts', (_, lists, alerts) => {
  expect(judge(lists).failing).toEqual(alerts)
})

test('one new disk replaces only one of two missing disks', () => {
  expect(judge([[A, B], [], [disk('sdb', 'C')]]).failing).toEqual(MISSING)
})

test('a disk that leaves when a VM with a passed-through controller starts is not missing', () => {
  const startNeeds = {
    disks: [],
    bridges: [],
    ties: [],
    usbDevices: [],
    mappings: [{ kind: 'pci', id: 'hba' }],
  } as const
  const failing = (uptimeS: number) =>
    judge([[A, B], [B]], {
      cluster: { guests: [guest(100, 'pve1', { uptimeS })], configs: { 'qemu/100': buildGuestConfig({ startNeeds }) } },
    }).failing
  expect([300, 86_400].map(failing)).toEqual([[], MISSING])
})

test.each(['PveDiskFailing', 'PveDiskBadSectors', 'PveDiskWorn', 'PveDiskIoErrors', 'PveDiskMissing'])(
  '%s about a disk that vanishes is ended only by a replacement or by the owner',
  (name) => {
    const endings = (lists: object[][], evidence = {}) =>
      judge(lists, { open: firing(name), evidence }, name === 'PveDiskIoErrors' ? diskErrors : diskHealth)
        .observations.filter(({ holds }) => !holds)
        .map(({ sentence }) => sentence)
    const REPLACED = ['Disk sda on pve1 has been replaced by a different disk (Model, serial C).']
    expect(endings([[FAILING_A, B], [B]])).toEqual([])
    expect(endings([[FAILING_A, B], [disk('sda', 'B')]])).toEqual([])
    expect(endings([[FAILING_A, B], [B], [B, disk('sdc', 'C')]])).toEqual(REPLACED)
    expect(endings([[FAILING_A], [FAILING_A, disk('sdc', 'C')], [disk('sdc', 'C')]])).toEqual(REPLACED)
    expect(endings([[FAILING_A, B], [B]], { removedDisks: ['A'] })).toEqual([
      'Disk sda on pve1 is listed under removedDisks, so it is no longer checked.',
    ])
  },
)

test('the alert about a failing disk stays if a reboot gives its name to a healthy disk', () => {
  const lists = [
    [FAILING_A, B],
    [disk('sda', 'B'), { ...FAILING_A, devpath: '/dev/sdb' }],
  ]
  expect(judge(lists, { open: firing('PveDiskFailing') }).resolved).toEqual([])
})

test('a disk that is absent from one list is looked for again at the next poll', () => {
  const previous = history([[A, B], [B]])
  expect(runReadingWithResponses(disksReading, {}, { previous, now: ago(-300) }).asked).toEqual([
    '/nodes/pve1/disks/list?skipsmart=1',
  ])
})

test('a USB disk that has left with I/O errors is reported until it is back, or its owner has given it up', () => {
  const usb = disk('sda', 'A', STICK)
  const scene = { open: firing('PveDiskIoErrors') }
  const countEnds = (lists: object[][], evidence = {}) =>
    judge(lists, { ...scene, evidence }, diskErrors).resolved.length
  expect(countEnds([[usb, B], [B]])).toBe(0)
  expect(countEnds([[usb, B], [B], [usb, B]])).toBe(1)
  expect(countEnds([[usb, B], [B]], { removedDisks: ['A'] })).toBe(1)
})

test('a reboot does not end the I/O errors of a known disk before the disks have been listed again', () => {
  const scene = { open: firing('PveDiskIoErrors', 400 * 86_400), evidence: { watchedSince: ago(2) } }
  expect(evaluateCheck(diskErrors, scene).resolved).toEqual([])
})

import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  type CheckScenario,
  evaluateCheck,
  runReadingWithResponses,
} from '../../../../test/support/core/checks/scenario.ts'
import { ago, buildClusterViews, storage } from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import type { Instant } from '../../time.ts'
import { diskHealth } from './disk-health.ts'
import { type DiskList, diskChangesReading, disksReading } from './disk-list.ts'
import { diskErrors } from './io-errors.ts'

const LIST = '/nodes/pve1/disks/list?skipsmart=1'
const SMART = '/nodes/pve1/disks/smart?disk=/dev/sdb'
const entry = (name: string, type: string, serial = 'S1') => ({
  ...{ devpath: `/dev/${name}`, type, serial },
  ...{ model: 'Model', health: 'UNKNOWN', wearout: 'N/A' },
})
const HDD = entry('sda', 'hdd')

const STATUS = '/nodes/pve1/status'

type Poll = { agoS?: number; previous?: DiskList; uptimeS?: number; hasLvm?: boolean; changedAt?: Instant }

/** `uptimeS` is what the node answers. The uptime in the model is always long. */
function poll(
  list: object[],
  smart: object = {},
  { agoS = 0, previous, uptimeS = 500_000, hasLvm = true, changedAt }: Poll = {},
) {
  const now = ago(agoS)
  const storages = hasLvm ? [storage('pve1', 'thin', { pluginType: 'lvmthin' })] : []
  const clusters = [buildClusterModel(buildClusterViews({ now, storages }), now)]
  const answers = { [LIST]: list, [SMART]: smart, [STATUS]: { uptime: uptimeS } }
  const { asked, value } = runReadingWithResponses(disksReading, answers, {
    now,
    previous,
    clusters,
    journal: <V>(reading: unknown) => (reading === diskChangesReading ? changedAt : undefined) as V,
  })
  return { asked, value: value as DiskList }
}

/** Polls one SSD every half hour, with these answers. */
function history(type: string, ...answers: object[]): DiskList | undefined {
  let previous: DiskList | undefined
  for (const [index, answer] of answers.entries())
    previous = poll([entry('sdb', type)], answer, { previous, agoS: (answers.length - index) * 1_800 }).value
  return previous
}

const withDisks = (disks: DiskList | undefined, scene: CheckScenario = {}): CheckScenario => ({
  readings: [[disksReading, 'pve1', disks]],
  ...scene,
})
const logged = (sender: string, ...messages: string[]) => ({
  journal: { pve1: messages.map((each) => `Feb 27 11:28:46 pve1 ${sender}: ${each}`) },
})
const firing = (name: string, disk: string, agoS = 900) => ({
  open: [{ name, subject: `home/pve1/${disk}`, firing: true, since: ago(agoS), sentence: '', facts: { serial: 'S1' } }],
})

describe('sleeping disks', () => {
  test('the list is read without SMART, and only SSDs are asked for their data', () => {
    const disks = [HDD, entry('sdb', 'ssd'), entry('sdc', 'usb'), entry('sdd', 'unknown')]
    expect(poll(disks).asked).toEqual([LIST, SMART])
  })

  test('a node with spinning disks and no LVM storage is not listed again', () => {
    const disks = [HDD, entry('sdb', 'ssd')]
    const askedAfter = (agoS: number) =>
      poll(disks, {}, { previous: poll(disks, { health: 'PASSED' }, { agoS }).value, hasLvm: false }).asked
    expect([600, 3_600, 90_000].map(askedAfter)).toEqual([[], [STATUS, SMART], [STATUS, SMART]])
  })

  test('after a reboot or a swap, a spinning disk that has taken the name of an SSD is not asked', () => {
    const previous = poll([HDD, entry('sdb', 'ssd')], { health: 'PASSED' }, { agoS: 3_600 }).value
    expect(poll([entry('sdb', 'hdd')], {}, { previous, uptimeS: 60, hasLvm: false }).asked).toEqual([STATUS, LIST])
    expect(poll([entry('sdb', 'hdd')], {}, { previous, changedAt: ago(60), hasLvm: false }).asked).toEqual([LIST])
  })
})

test.each([
  ['sd 2:0:0:0: [sda] Attached SCSI disk', true],
  ['ata3.00: detaching (SCSI 2:0:0:0)', true],
  ['sd 6:0:0:0: [sdc] Synchronize Cache(10) failed: Result: hostbyte=DID_ERROR driverbyte=DRIVER_OK', true],
  // The kernel logs these when it puts a disk to sleep. Listing the disks then could wake it again.
  ['sd 2:0:0:0: [sda] Synchronizing SCSI cache', false],
  ['sd 6:0:0:0: [sdc] Synchronize Cache(10) failed: Result: hostbyte=DID_OK driverbyte=DRIVER_OK', false],
])('the kernel line "%s" is a reason to list the disks: %s', (line, isChange) => {
  expect(diskChangesReading.linePattern.test(line)).toBe(isChange)
})

describe('SSDs', () => {
  const FAILING = ['PveDiskFailing home/pve1/sdb']
  const WORN = ['PveDiskWorn home/pve1/sdb']
  const [PASSED, FAILED, UNKNOWN] = [{ health: 'PASSED' }, { health: 'FAILED!' }, { health: 'UNKNOWN' }]
  const attribute = (id: string, name: string, value: number, raw = '0') => ({
    ...PASSED,
    attributes: [{ id, name, value, raw }],
  })

  test.each([
    ['a SAS disk that is OK', 'ssd', [{ health: 'OK' }], []],
    ['a SATA disk that fails once', 'ssd', [FAILED], FAILING],
    ['a status that is not listed', 'ssd', [{ health: 'FAILURE PREDICTION THRESHOLD EXCEEDED' }], FAILING],
    ['an NVMe disk that fails now and then', 'nvme', [FAILED, PASSED, FAILED], []],
    ['an NVMe disk that fails twice', 'nvme', [FAILED, FAILED], FAILING],
    ['one missing answer', 'nvme', [PASSED, UNKNOWN], []],
    ['a disk that has stopped answering', 'nvme', [PASSED, UNKNOWN, UNKNOWN], ['PveUnwatched home/pve1']],
    ['a failed disk that stops answering', 'ssd', [FAILED, UNKNOWN], FAILING],
    ['95 % of life left', 'nvme', [{ ...PASSED, wearout: 95 }], []],
    ['no life left', 'nvme', [{ ...PASSED, wearout: -12 }], WORN],
    ['a low Wear_Leveling_Count', 'ssd', [attribute('177', 'Wear_Leveling_Count', 4)], WORN],
    ['a low SSD_Life_Left', 'ssd', [attribute('231', 'SSD_Life_Left', 2, '2')], WORN],
    ['the life left in the raw value', 'ssd', [attribute('231', 'SSD_Life_Left', 2, '98')], []],
    ['a new disk whose wear counts upwards', 'ssd', [attribute('230', 'Media_Wearout_Indicator', 1)], []],
  ])('SMART data with %s raises the right alerts', (_, type, answers, alerts) => {
    expect(evaluateCheck(diskHealth, withDisks(history(type, ...answers))).failing).toEqual(alerts)
  })

  const warning = (bits: string) => ({ ...FAILED, text: `\nCritical Warning:                   ${bits}\n` })
  const HOT = warning('0x02')

  test.each([
    ['is hot for a moment', [HOT], []],
    ['stays hot', [HOT, HOT], ['PveDiskHot home/pve1/sdb']],
    ['is hot and misses a poll', [HOT, HOT, UNKNOWN], ['PveDiskHot home/pve1/sdb']],
    ['is hot and then fails too', [HOT, HOT, warning('0x06')], FAILING],
    ['is hot and then fails without its bits', [HOT, HOT, FAILED], FAILING],
    ...['0x00', '0x01', '0x03', '0x20', '0x82', '0x021', '-'].map((bits): [string, object[], string[]] => [
      `fails with the warning ${bits}`,
      [warning(bits), warning(bits)],
      FAILING,
    ]),
  ])('an NVMe disk that %s raises the right alert', (_, answers, alerts) => {
    expect(evaluateCheck(diskHealth, withDisks(history('nvme', ...answers))).failing).toEqual(alerts)
  })

  test.each([
    ['PveDiskHot', 'passes', PASSED, 'is back at a normal temperature'],
    ['PveDiskHot', 'has only another warning', warning('0x04'), 'is back at a normal temperature'],
    ['PveDiskHot', 'has another warning too', warning('0x06'), undefined],
    ['PveDiskHot', 'fails without its bits', FAILED, undefined],
    ['PveDiskHot', 'does not answer', UNKNOWN, undefined],
    ['PveDiskFailing', 'is only hot', HOT, 'now warns only about its temperature'],
  ])('%s ends only with its cause when the disk %s', (name, _, answer, ending) => {
    const scene = withDisks(history('nvme', HOT, HOT, answer), firing(name, 'sdb', 3_000))
    const ended = evaluateCheck(diskHealth, scene).observations.find((each) => each.name === name && !each.holds)
    expect(ended?.sentence).toEqual(ending && expect.stringContaining(ending))
  })

  const wearOf = (...answers: object[]) => history('ssd', ...answers)?.disks[0]?.wearPercent

  test('the wear of real SSDs is close to their own figure, or unknown if their attributes make no sense', () => {
    // The reports are from the public bsdhw/SMART and linuxhw/EnterpriseDrive collections, as Proxmox parses them.
    const file = new URL('../../../../test/fixtures/pve/ssd-wear.json', import.meta.url)
    const reports: { model: string; percentageUsedByDeviceStatistics: number; smart: object }[] = JSON.parse(
      readFileSync(file, 'utf8'),
    )
    expect(reports.map((each) => [each.model, each.percentageUsedByDeviceStatistics, wearOf(each.smart)])).toEqual([
      ['CT250MX500SSD1', 197, 197],
      ['CT500MX500SSD1', 126, 126],
      ['CT1000MX500SSD1', 170, 170],
      ['SK hynix SC311 SATA 256GB', 0, undefined],
      ['ADATA SX900', 0, undefined],
      // Samsung's attribute stops at 1.
      ['Samsung SSD 860 EVO 500GB', 134, 99],
      ['INTEL SSDSC2BB800G6', 93, 93],
    ])
  })

  test.each([
    ['202', 'Percent_Lifetime_Remain', 0, '100', 100],
    ['202', 'Percent_Lifetime_Remain', 255, '101', 101],
    ['202', 'Percent_Lifetime_Used', 96, '260', 260],
    ['177', 'Wear_Leveling_Count', 90, '266', 10],
    ['177', 'Wear_Leveling_Count', 253, '103', undefined],
    ['233', 'Media_Wearout_Indicator', 1, '100', undefined],
    ['231', 'SSD_Life_Left', 100, '5', undefined],
    ['231', 'SSD_Life_Left', 100, '0', 0],
  ])('attribute %s %s with the value %d and the raw value %s means a wear of %s', (id, name, value, raw, wear) => {
    expect(wearOf(attribute(id, name, value, raw))).toBe(wear)
  })

  test('an SSD that counts down to 0 stays worn, and one that stops responding keeps its wear', () => {
    const left = (value: number) => attribute('177', 'Wear_Leveling_Count', value, '3000')
    expect([wearOf(left(1), left(0), left(0)), wearOf(left(40), UNKNOWN), wearOf(left(40), left(200))]).toEqual([
      99,
      60,
      undefined,
    ])
  })

  test.each(['MR9361-8i', 'PERC_H730P_Adp', 'QEMU_HARDDISK', 'Samsung_SSD_870'])(
    'a %s that has never reported its status is a notice, and one that stops is a warning',
    (model) => {
      const list = [{ ...entry('sdb', 'ssd'), model, wwn: '0x600605b000000001' }]
      const judged = (...answers: object[]) => {
        let previous: DiskList | undefined
        for (const [index, answer] of answers.entries())
          previous = poll(list, answer, { previous, agoS: (answers.length - index) * 1_800 }).value
        return evaluateCheck(diskHealth, withDisks(previous, { cluster: { nodes: ['pve1'] } }))
      }
      expect(judged(UNKNOWN, UNKNOWN)).toMatchObject({
        failing: ['PveNeverReadable home/pve1'],
        result: { state: 'ok' },
      })
      expect(judged(PASSED, UNKNOWN, UNKNOWN)).toMatchObject({
        failing: ['PveUnwatched home/pve1'],
        result: { state: 'unknown' },
      })
    },
  )

  test('a good SMART status from before the alert does not end it', () => {
    const { value } = poll([entry('sdb', 'ssd')], PASSED, { agoS: 1_000 })
    expect(evaluateCheck(diskHealth, withDisks(value, firing('PveDiskFailing', 'sdb'))).resolved).toEqual([])
  })

  test('after a restart, the alert about an NVMe disk stays until the disk passes', () => {
    const resolved = (answer: object) =>
      evaluateCheck(diskHealth, withDisks(history('nvme', answer), firing('PveDiskFailing', 'sdb', 3_600))).resolved
    expect([FAILED, UNKNOWN, PASSED].map(resolved)).toEqual([[], [], FAILING])
  })
})

describe('smartd', () => {
  const smartd = (...messages: string[]) =>
    logged('smartd[66]', ...messages.map((each) => `Device: /dev/sda [SAT], ${each}`))
  const judged = (scene: CheckScenario, disks = [HDD]) => evaluateCheck(diskHealth, withDisks(poll(disks).value, scene))
  const SECTORS = ['PveDiskBadSectors home/pve1/sda']
  const PENDING = '8 Currently unreadable (pending) sectors'

  test.each([
    ['FAILED SMART self-check. BACK UP DATA NOW!', ['PveDiskFailing home/pve1/sda']],
    [PENDING, SECTORS],
    ['2 Offline uncorrectable sectors (changed +1)', SECTORS],
    ['Self-Test Log error count increased from 0 to 1', SECTORS],
    ['SMART Prefailure Attribute: 1 Raw_Read_Error_Rate changed from 82 to 83', []],
    ['Failed SMART usage Attribute: 5 Reallocated_Sector_Ct.', ['PveDiskFailing home/pve1/sda']],
    ['Failed SMART usage Attribute: 190 Airflow_Temperature_Cel.', []],
    ['SMART Failure: WARNING - SPECIFIED TEMPERATURE EXCEEDED', []],
    ['is in STANDBY mode, suspending checks', []],
  ])('the line "%s" raises the right alerts', (message, alerts) => {
    expect(judged(smartd(message)).failing).toEqual(alerts)
  })

  test('the alert about bad sectors ends when smartd has withdrawn all its reports', () => {
    const open = firing('PveDiskBadSectors', 'sda')
    const withdrawn = 'No more Currently unreadable (pending) sectors, warning condition reset after 1 email'
    expect(judged(open).resolved).toEqual([])
    expect(judged({ ...open, ...smartd(PENDING, '2 Offline uncorrectable sectors', withdrawn) }).resolved).toEqual([])
    expect(judged({ ...open, ...smartd(PENDING, withdrawn) }).resolved).toEqual(SECTORS)
    const fromBeforeRestart = open.open.map((each) => ({
      ...each,
      facts: { serial: 'S1', smartdMessages: ['Self-Test Log error count increased'] },
    }))
    expect(judged({ open: fromBeforeRestart, ...smartd(withdrawn) }).resolved).toEqual([])
  })

  test('the alert about a failing disk outlasts the silence of smartd, and ends when the disk is replaced', () => {
    const resolved = (disks: (typeof HDD)[]) =>
      judged(firing('PveDiskFailing', 'sda', 30 * 86_400), disks).resolved.length
    expect([[HDD], [entry('sda', 'hdd', 'S2')], []].map(resolved)).toEqual([0, 1, 0])
    expect(judged(firing('PveDiskFailing', 'sda'), [entry('sda', 'hdd', 'S2')]).observations[0]?.sentence).toBe(
      'Disk sda on pve1 has been replaced by a different disk (Model, serial S2).',
    )
  })

  test('a disk that is inserted some time after the old one was removed counts as its replacement', () => {
    const removed = poll([], {}, { agoS: 1_800, previous: poll([HDD], {}, { agoS: 3_600 }).value }).value
    expect(poll([entry('sda', 'hdd', 'S2')], {}, { previous: removed }).value.disks[0]?.replacedAt).toBeDefined()
  })
})

describe('I/O errors', () => {
  const judged = (scene: CheckScenario) => evaluateCheck(diskErrors, withDisks(poll([HDD]).value, scene))

  test.each([
    ['I/O error, dev sda, sector 52488 op 0x0:(READ) flags 0x0', 'sda'],
    ['blk_update_request: critical medium error, dev sda, sector 8 op 0x0:(READ)', 'sda'],
    ['Buffer I/O error on dev nvme0n1p3, logical block 5, lost async page write', 'nvme0n1'],
    ['EXT4-fs (dm-1): Remounting filesystem read-only', 'dm-1'],
    ['critical target error, dev sda, sector 8 op 0x3:(DISCARD) flags 0x0', undefined],
    ['I/O error, dev sr0, sector 0 op 0x0:(READ)', undefined],
    ['I/O error, dev nbd0, sector 0 op 0x0:(READ)', undefined],
    ['Buffer I/O error on dev zd16, logical block 0, async page read', undefined],
  ])('the kernel line "%s" is about the disk %s', (message, disk) => {
    expect(judged(logged('kernel', message)).failing).toEqual(disk ? [`PveDiskIoErrors home/pve1/${disk}`] : [])
  })

  test('the alert about I/O errors ends after a quiet day', () => {
    const resolved = (hours: number) => judged(firing('PveDiskIoErrors', 'sda', hours * 3_600)).resolved.length
    expect([23, 25].map(resolved)).toEqual([0, 1])
  })

  test('a USB disk that is unplugged is reported for its errors only if they are recent', () => {
    const { value: previous } = poll([HDD, entry('sdc', 'usb', 'S2')], {}, { agoS: 3_600 })
    const unplugged = poll([HDD], {}, { previous }).value
    const countAlerts = (hours: number) => {
      const scene = { ...logged('kernel', 'I/O error, dev sdc, sector 8 op 0x0:(READ)'), journalAgeS: hours * 3_600 }
      return evaluateCheck(diskErrors, withDisks(unplugged, scene)).failing.length
    }
    expect([23, 25].map(countAlerts)).toEqual([1, 0])
  })

  test.each<[string, CheckScenario['evidence']]>([
    ['the watchdog has restarted', { watchedSince: ago(60) }],
    ['the journal cannot be read', { journalErrors: { pve1: { code: 'timeout', sentence: 'No response.' } } }],
  ])('an old alert about I/O errors does not end because %s', (_, evidence) => {
    expect(judged({ ...firing('PveDiskIoErrors', 'sda', 3 * 86_400), evidence }).resolved).toEqual([])
  })

  test('the kernel log is not shown as fine if journals are turned off', () => {
    expect(judged({ evidence: { ignoresJournals: true } }).result.state).toBe('not-applicable')
  })
})

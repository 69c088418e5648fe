import { describe, expect, it } from 'vitest'
import {
  ago,
  guest,
  NOW_S,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../../test/support/core/cluster/lab.ts'
import {
  activeAlertKeys,
  buildOpenAlert,
  clearedAlertKeys,
  evaluateClusterFindings,
} from '../../../../test/support/core/cluster/run-checks.ts'
import type { BackupSettings, TaskLog } from '../../cluster/types.ts'

type Outcomes = Readonly<Record<number, string | true>>

/** Builds a job that ended the given time ago. `outcomes` holds `true` or an error for each guest. */
function run(
  agoS: number,
  outcomes: Outcomes,
  more: { status?: string; unreached?: string[]; id?: string; node?: string } = {},
) {
  const entries = Object.entries(outcomes)
  const guests = Object.fromEntries(entries.map(([id, why]) => [id, why === true ? { ok: true } : { ok: false, why }]))
  const {
    status = entries.every(([, why]) => why === true) ? 'OK' : 'job errors',
    unreached,
    id = '',
    node = 'pve1',
  } = more
  const log: TaskLog = { whole: true, guests, ...(unreached === undefined ? {} : { unreached }) }
  return task('vzdump', node, id, { startS: NOW_S - agoS - 30, endS: NOW_S - agoS, status, log })
}

const GUESTS = [100, 101, 102].map((vmid) => guest(vmid, 'pve1'))
const FAILED = [buildOpenAlert('PveBackupFailed', 'home/qemu/100'), buildOpenAlert('PveBackupFailed', 'home/pve1')]
const alertsOf = (tasks: TestClusterSpec['tasks'], more: TestClusterSpec = {}) =>
  evaluateClusterFindings({ guests: GUESTS, tasks: tasks ?? [], ...more })
const backups = (...jobs: BackupSettings['jobs']): TestClusterSpec => ({
  view: { backups: timedReading({ jobs, notBackedUp: [] }) },
})

describe('a guest whose backup failed', () => {
  it('a failed guest backup is reported with its reason, even if others on the node succeeded', () => {
    const [finding, ...rest] = alertsOf([run(40, { 100: 'no space left', 101: true }), run(10, { 102: true })])
    expect(rest).toEqual([])
    expect(finding).toMatchObject({
      subject: 'home/qemu/100',
      sentence: 'The last backup of g100 (100) on pve1 failed: no space left',
    })
  })

  it('a backup failure is cleared by any later good backup of the guest, on any node', () => {
    const failed = run(40, { 100: 'x', 101: 'x' })
    for (const good of [
      run(10, { 100: true }),
      run(10, { 100: true }, { id: '100' }),
      run(5, { 100: true }, { node: 'pve2' }),
    ]) {
      const tasks = [failed, good]
      expect(activeAlertKeys(alertsOf(tasks))).toEqual(['PveBackupFailed home/qemu/101'])
      expect(clearedAlertKeys(evaluateClusterFindings({ guests: GUESTS, tasks }, FAILED))).toContain(
        'PveBackupFailed home/qemu/100',
      )
    }
  })

  it('a backup failure is not cleared by a good backup of another guest', () => {
    const tasks = [run(40, { 100: 'x' }), run(10, { 101: true })]
    expect(clearedAlertKeys(evaluateClusterFindings({ guests: GUESTS, tasks }, FAILED))).not.toContain(
      'PveBackupFailed home/qemu/100',
    )
  })

  it('a backup failure is cleared when the guest is deleted', () => {
    const tasks = [run(40, { 999: 'unable to find VM' })]
    expect(activeAlertKeys(alertsOf(tasks))).toEqual([])
    expect(clearedAlertKeys(evaluateClusterFindings({ tasks }, FAILED))).toContain('PveBackupFailed home/qemu/100')
  })

  it('a backup failure neither fires nor resolves until the log of a later run is read', () => {
    const unread = { ...run(10, {}), log: 'unread' as const }
    expect(alertsOf([run(40, { 100: 'x' }), unread])).toEqual([])
    expect(
      clearedAlertKeys(evaluateClusterFindings({ guests: GUESTS, tasks: [run(40, { 100: true }), unread] }, FAILED)),
    ).toEqual([])
  })

  it("a backup failure is ignored if the guest's jobs are disabled, and a manual one is reported for a day", () => {
    const tasks = [run(40, { 100: 'x' })]
    const off = { id: 'a', enabled: false, vmids: [100] }
    const others = backups(off, { id: 'b', enabled: true, vmids: [101, 102] })
    expect(activeAlertKeys(alertsOf(tasks, others))).not.toContain('PveBackupFailed home/qemu/100')
    expect(clearedAlertKeys(evaluateClusterFindings({ guests: GUESTS, tasks, ...backups(off) }, FAILED))).toContain(
      'PveBackupFailed home/qemu/100',
    )
    expect(activeAlertKeys(alertsOf(tasks, backups(off, { id: 'b', enabled: true, exclude: [101] })))).toContain(
      'PveBackupFailed home/qemu/100',
    )
    const none = {
      view: { backups: timedReading({ jobs: [], notBackedUp: [{ id: 'qemu/100', vmid: 100, name: 'g100' }] }) },
    }
    const byHand = (agoS: number) => activeAlertKeys(alertsOf([run(agoS, { 100: 'x' }, { id: '100' })], none))
    expect(byHand(3_600)).toContain('PveBackupFailed home/qemu/100')
    expect(byHand(90_000)).not.toContain('PveBackupFailed home/qemu/100')
  })
})

describe('a job that did not reach its guests', () => {
  const offline = { status: "could not activate storage 'nas'" }

  it('a job that failed as a whole is reported for its node, even if another job succeeds', () => {
    const [finding, ...rest] = alertsOf([run(40, {}, offline), run(39, { 102: true })])
    expect(rest).toEqual([])
    expect(finding).toMatchObject({
      subject: 'home/pve1',
      sentence: "The last backup job on pve1 failed: could not activate storage 'nas'",
    })
  })

  it('a failed job is cleared once the guests of the previous day have been backed up again', () => {
    const before = run(86_000, { 100: true, 101: true })
    expect(activeAlertKeys(alertsOf([before, run(40, {}, offline), run(30, { 100: true })]))).toEqual([
      'PveBackupFailed home/pve1',
    ])
    const tasks = [before, run(40, {}, offline), run(30, { 100: true }), run(20, { 101: true })]
    expect(activeAlertKeys(alertsOf(tasks))).toEqual([])
    expect(clearedAlertKeys(evaluateClusterFindings({ guests: GUESTS, tasks }, FAILED))).toContain(
      'PveBackupFailed home/pve1',
    )
  })

  it('an interrupted job is reported for the current guest, and for the node on behalf of the rest', () => {
    const signal = { status: 'interrupted by signal' }
    const broken = run(40, { 100: true, 101: 'interrupted by signal' }, { ...signal, unreached: ['102'] })
    expect(activeAlertKeys(alertsOf([broken]))).toEqual(['PveBackupFailed home/qemu/101', 'PveBackupFailed home/pve1'])
    expect(activeAlertKeys(alertsOf([broken, run(10, { 102: true })]))).toEqual(['PveBackupFailed home/qemu/101'])
    const last = run(40, { 101: 'interrupted by signal' }, { ...signal, unreached: [] })
    expect(activeAlertKeys(alertsOf([last]))).toEqual(['PveBackupFailed home/qemu/101'])
  })
})

it('a failure from before the watchdog started waits for the nodes’ histories, but not for ever', () => {
  const cluster = { guests: GUESTS, tasks: [run(1_000, { 100: 'x' }), run(10, { 101: 'x' })] }
  const listAlerts = (watchedS: number) =>
    activeAlertKeys(evaluateClusterFindings(cluster, [], { watchedSince: ago(watchedS) }))
  expect(listAlerts(60)).toEqual(['PveBackupFailed home/qemu/101'])
  expect(listAlerts(960)).toContain('PveBackupFailed home/qemu/100')
})

it('a backup that failed just before the watchdog started is reported without the nodes’ histories', () => {
  const cluster = { guests: GUESTS, tasks: [run(120, { 100: 'x' })] }
  const findings = evaluateClusterFindings(cluster, [], { watchedSince: ago(10) })
  expect(activeAlertKeys(findings)).toEqual(['PveBackupFailed home/qemu/100'])
})

import { describe, expect, it } from 'vitest'
import { guest, type LabSpec, NOW_S, read, task } from './testing/lab.ts'
import { findingsIn, held, open, over } from './testing/scene.ts'
import type { Backups, TaskLog } from './types.ts'

type Outcomes = Readonly<Record<number, string | true>>

/** A job that ended so long ago. `outcomes`: what came of each guest, `true` or the error. */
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
const FAILED = [open('PveBackupFailed', 'home/qemu/100'), open('PveBackupFailed', 'home/pve1')]
const alertsOf = (tasks: LabSpec['tasks'], more: LabSpec = {}) =>
  findingsIn({ guests: GUESTS, tasks: tasks ?? [], ...more })
const backups = (...jobs: Backups['jobs']): LabSpec => ({ view: { backups: read({ jobs, notBackedUp: [] }) } })

describe('a guest whose backup failed', () => {
  it('is reported, whatever else succeeded on its node, and says why', () => {
    const [finding, ...rest] = alertsOf([run(40, { 100: 'no space left', 101: true }), run(10, { 102: true })])
    expect(rest).toEqual([])
    expect(finding).toMatchObject({
      subject: 'home/qemu/100',
      sentence: 'The last backup of g100 (qemu/100) on pve1 failed: no space left',
    })
  })

  it('is healthy again after a good one, be it in a job, alone or on another node', () => {
    const failed = run(40, { 100: 'x', 101: 'x' })
    for (const good of [
      run(10, { 100: true }),
      run(10, { 100: true }, { id: '100' }),
      run(5, { 100: true }, { node: 'pve2' }),
    ]) {
      const tasks = [failed, good]
      expect(held(alertsOf(tasks))).toEqual(['PveBackupFailed home/qemu/101'])
      expect(over(findingsIn({ guests: GUESTS, tasks }, FAILED))).toContain('PveBackupFailed home/qemu/100')
    }
  })

  it('is not healthy again by the good backup of another', () => {
    const tasks = [run(40, { 100: 'x' }), run(10, { 101: true })]
    expect(over(findingsIn({ guests: GUESTS, tasks }, FAILED))).not.toContain('PveBackupFailed home/qemu/100')
  })

  it('is no matter any more once it is deleted', () => {
    const tasks = [run(40, { 999: 'unable to find VM' })]
    expect(held(alertsOf(tasks))).toEqual([])
    expect(over(findingsIn({ tasks }, FAILED))).toContain('PveBackupFailed home/qemu/100')
  })

  it('waits for a later log that is still to be read, and is not over before', () => {
    const unread = { ...run(10, {}), log: 'unread' as const }
    expect(alertsOf([run(40, { 100: 'x' }), unread])).toEqual([])
    expect(over(findingsIn({ guests: GUESTS, tasks: [run(40, { 100: true }), unread] }, FAILED))).toEqual([])
  })

  it('is not reported where somebody disabled its jobs since; one that was made by hand for a day', () => {
    const tasks = [run(40, { 100: 'x' })]
    const off = { id: 'a', enabled: false, vmids: [100] }
    const others = backups(off, { id: 'b', enabled: true, vmids: [101, 102] })
    expect(held(alertsOf(tasks, others))).not.toContain('PveBackupFailed home/qemu/100')
    expect(over(findingsIn({ guests: GUESTS, tasks, ...backups(off) }, FAILED))).toContain(
      'PveBackupFailed home/qemu/100',
    )
    expect(held(alertsOf(tasks, backups(off, { id: 'b', enabled: true, exclude: [101] })))).toContain(
      'PveBackupFailed home/qemu/100',
    )
    const none = { view: { backups: read({ jobs: [], notBackedUp: [{ id: 'qemu/100', vmid: 100, name: 'g100' }] }) } }
    const byHand = (agoS: number) => held(alertsOf([run(agoS, { 100: 'x' }, { id: '100' })], none))
    expect(byHand(3_600)).toContain('PveBackupFailed home/qemu/100')
    expect(byHand(90_000)).not.toContain('PveBackupFailed home/qemu/100')
  })
})

describe('a job that did not come to its guests', () => {
  const offline = { status: "could not activate storage 'nas'" }

  it('is reported for its node, and a good job of others does not hide it', () => {
    const [finding, ...rest] = alertsOf([run(40, {}, offline), run(39, { 102: true })])
    expect(rest).toEqual([])
    expect(finding).toMatchObject({
      subject: 'home/pve1',
      sentence: "The last backup job on pve1 failed: could not activate storage 'nas'",
    })
  })

  it('is made up for once those of the day before were backed up again', () => {
    const before = run(86_000, { 100: true, 101: true })
    expect(held(alertsOf([before, run(40, {}, offline), run(30, { 100: true })]))).toEqual([
      'PveBackupFailed home/pve1',
    ])
    const tasks = [before, run(40, {}, offline), run(30, { 100: true }), run(20, { 101: true })]
    expect(held(alertsOf(tasks))).toEqual([])
    expect(over(findingsIn({ guests: GUESTS, tasks }, FAILED))).toContain('PveBackupFailed home/pve1')
  })

  it('that a signal ended is reported for the guest that was at it, and of the node for the others', () => {
    const signal = { status: 'interrupted by signal' }
    const broken = run(40, { 100: true, 101: 'interrupted by signal' }, { ...signal, unreached: ['102'] })
    expect(held(alertsOf([broken]))).toEqual(['PveBackupFailed home/qemu/101', 'PveBackupFailed home/pve1'])
    expect(held(alertsOf([broken, run(10, { 102: true })]))).toEqual(['PveBackupFailed home/qemu/101'])
    const last = run(40, { 101: 'interrupted by signal' }, { ...signal, unreached: [] })
    expect(held(alertsOf([last]))).toEqual(['PveBackupFailed home/qemu/101'])
  })
})

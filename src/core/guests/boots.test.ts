import { describe, expect, test } from 'vitest'
import {
  buildClusterViews,
  guest,
  NOW,
  NOW_S,
  nodeStatus,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { addMs } from '../time.ts'
import { type BootLog, countBoots, followBoots } from './boots.ts'

// All times are seconds after the first reading.

const NODE_UPTIME_S = 500_000
const at = (seconds: number) => addMs(NOW, seconds * 1000)
const ran = (type: string, id: string, fromS: number, toS = fromS) =>
  task(type, 'pve1', id, { startS: NOW_S + fromS, endS: NOW_S + toS, status: 'OK' })

/** `reportedS` is when pvestatd last reported, and `tasksReadS` when the tasks were last read. */
function buildModel(nowS: number, { reportedS = nowS, tasksReadS = nowS, node = 'pve1', ...row }, tasks) {
  const now = at(nowS)
  const own = nodeStatus({ uptimeS: NODE_UPTIME_S + nowS, clockS: NOW_S + nowS, clockOursS: NOW_S + nowS })
  const view = { own: timedReading(own, 0, now), tasks: timedReading(tasks, nowS - tasksReadS, now) }
  const views = buildClusterViews({ now, guests: [guest(100, node, row)], view })
  for (const { resources } of Object.values(views.views))
    for (const each of resources.value.nodes) each.uptimeS = NODE_UPTIME_S + reportedS
  return buildClusterModel(views, now)
}

/** Plays the readings, and returns the number of all boots that were counted and of those without a task. */
function count(readings, { tasks = [], everyS = 60, isOwn = true } = {}) {
  let log: BootLog | undefined
  let rebootCount = 0
  for (const [index, { observations = {}, ...reading }] of readings.entries()) {
    const model = buildModel(index * everyS, reading, tasks)
    const [subject] = model.guests
    const result = countBoots(followBoots(log, subject, observations, model), subject, model, () => isOwn)
    log = result.log
    rebootCount += result.rebootsMs.length
  }
  return [log.counted.length, rebootCount]
}

const uptimes = (...values: number[]) => values.map((uptimeS) => ({ uptimeS }))
const STOPPED = { status: 'stopped', uptimeS: 0 }
/** The guest boots at second 40. */
const ONE_BOOT = uptimes(9_000, 20, 80)

test.each([
  ['a guest that runs on has no boot', uptimes(10, 70, 130, 190), [0, 0]],
  ['an uptime that starts over is a boot', ONE_BOOT, [1, 1]],
  ['so is one that stays the same for a minute', uptimes(40, 40, 40, 100), [2, 2]],
  ['so is the start of a stopped guest', [STOPPED, ...uptimes(55, 115)], [1, 1]],
  ['an uptime that is late by 30 seconds is no boot', uptimes(10, 40, 130), [0, 0]],
  ['nor is a drop to five minutes or more', uptimes(9_000, 300, 360), [0, 0]],
  ['nor is a stale row', [0, 0, 0, 180].map((reportedS) => ({ reportedS, uptimeS: 10 + reportedS })), [0, 0]],
  ['nor is a row without a status', [{ uptimeS: 10 }, { status: 'unknown', uptimeS: 0 }, ...uptimes(130, 190)], [0, 0]],
  [
    'nor is a new process on another node',
    ONE_BOOT.map((row, index) => ({ ...row, node: index ? 'pve2' : 'pve1' })),
    [0, 0],
  ],
  [
    'nor is the end of a hibernation',
    [{ uptimeS: 9_000 }, { ...STOPPED, lock: 'suspended' }, ...uptimes(20, 80)],
    [0, 0],
  ],
])('%s', (_, readings, counts) => expect(count(readings)).toEqual(counts))

test('a loop is found even if it is faster than the tolerance', () => {
  expect(count(uptimes(5, 15, 5, 15, 5, 15, 5, 15, 5, 15), { everyS: 10 })).toEqual([2, 2])
})

test('the boots of a container on Proxmox VE 9.2 that reboots about once a minute are all counted', () => {
  const bootsS = [0, 61, 117, 175, 235, 295, 358, 423, 490, 557, 624, 690, 753]
  const readings = Array.from({ length: 14 }, (_, minute) => minute * 60 + 30).map((nowS) => ({
    uptimeS: nowS - bootsS.findLast((bootS) => bootS < nowS),
  }))
  expect(count([...readings, { uptimeS: readings.at(-1).uptimeS + 60 }])).toEqual([12, 12])
})

test.each([
  ['a start', ran('qmstart', '100', 38, 41), [1, 0]],
  ['a backup job that was not seen to lock the guest', ran('vzdump', '', -900, 900), [1, 0]],
  ['its own backup', ran('vzdump', '100', 10, 40), [0, 0]],
  ['a migration', ran('qmigrate', '100', 35, 55), [0, 0]],
  ['a resume', ran('qmresume', '100', 39, 45), [0, 0]],
  ['a console', ran('vncproxy', '100', -900, 900), [1, 1]],
  ['the start of another guest', ran('qmstart', '101', 38, 41), [1, 1]],
  ['nothing but an earlier start', ran('qmstart', '100', -20), [1, 1]],
])('a new process during %s is counted accordingly', (_, running, counts) => {
  expect(count(ONE_BOOT, { tasks: [running] })).toEqual(counts)
})

test('a new process under the lock of a backup job is no boot', () => {
  const readings = ONE_BOOT.with(1, { uptimeS: 20, lock: 'backup' })
  expect(count(readings, { tasks: [ran('vzdump', '', -900, 900)] })).toEqual([0, 0])
})

test('a boot is counted only once the tasks have been read again, and only if it is the guest’s own', () => {
  const unread = ONE_BOOT.with(2, { uptimeS: 80, tasksReadS: 30 })
  expect(count(unread)).toEqual([0, 0])
  expect(count([...unread, { uptimeS: 140 }])).toEqual([1, 1])
  expect(count(ONE_BOOT, { isOwn: false })).toEqual([0, 0])
})

describe('the reset of a VM', () => {
  const observe = (...all) => all.map((observations, index) => ({ uptimeS: 9_000 + index * 60, observations }))
  const BOTH = { loggedResetAt: at(50), rebootedAt: at(110) }
  const RESET = observe({}, { loggedResetAt: at(50) }, BOTH, BOTH)

  test('is one boot, although the journal and the balloon driver show it', () => expect(count(RESET)).toEqual([1, 1]))

  test('has its task, although the balloon driver shows it much later', () => {
    const late = { rebootedAt: at(110) }
    expect(count(observe({}, {}, late, late), { tasks: [ran('qmreset', '100', 5)] })).toEqual([1, 0])
  })
})

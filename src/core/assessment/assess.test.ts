import { describe, expect, test } from 'vitest'
import { buildClusterViews, buildGuestConfig, guest, NOW, NOW_S, task } from '../../../test/support/core/cluster/lab.ts'
import { createClusterContext } from '../checks/frame/context.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { DAY_MS, MINUTE_MS } from '../time.ts'
import { assessGuest, findExcuse } from './assess.ts'
import { followOutages, listFailureStarts } from './outages.ts'

const agoS = (minutes: number) => NOW_S - minutes * 60
const agoMs = (minutes: number) => NOW.wallMs - minutes * MINUTE_MS
const openConsole = (minutes: number) => task('vncproxy', 'pve1', '100', { startS: agoS(minutes) })
const closedConsole = (opened: number, closed: number) => ({ ...openConsole(opened), endS: agoS(closed), status: 'OK' })
const WATCHDOG = 'watchdog@pve!main'
const start = (minutes: number, by = 'root@pam') =>
  task('qmstart', 'pve1', '100', { startS: agoS(minutes), endS: agoS(minutes), status: 'OK', by })
const hungFor = (minutes: number, hang?: string) => ({ findHang: () => ({ outageMs: agoMs(minutes), hang }) })
const awaitedFor = (minutes: number) => ({ findSignWait: () => ({ sinceS: agoS(minutes), kinds: ['agent'] }) })
const stoppedBy = (stop: object) => ({
  guestRuns: { 'qemu/100': { node: 'pve1', stoppedMs: agoMs(5), stop: { atS: agoS(5), ...stop } } },
})

function assess(row = {}, evidence = {}, tasks = []) {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', row)], tasks }), NOW)
  const subject = { ...model.guests[0], ...buildGuestConfig({ onboot: true }), ...{ name: 'web', lock: row.lock } }
  return assessGuest(subject, createClusterContext({ ...model, authId: WATCHDOG }, { evidence }))
}

const STOPPED = { status: 'stopped' }

test.each([
  ['working', undefined, {}, {}],
  ['booting', 'failure', {}, awaitedFor(13)],
  ['stuck', 'failure', {}, awaitedFor(14)],
  ['hung', 'failure', {}, hungFor(5)],
  ['frozen', 'failure', { status: 'guest-panicked' }, hungFor(5)],
  ['frozen', 'person', { status: 'suspended' }, {}],
  ['stopped', 'failure', STOPPED, stoppedBy({ cause: 'oom' })],
  ['stopped', 'person', STOPPED, stoppedBy({ cause: 'person', user: 'anna@pve' })],
  ['stopped', 'unexplained', STOPPED, stoppedBy({ cause: 'person', user: 'root@pam', isDoubtful: true })],
  ['stopped', 'plan', STOPPED, stoppedBy({ cause: 'update' })],
  ['stopped', 'unexplained', { status: 'prelaunch', lock: 'backup' }, stoppedBy({ cause: 'unknown' })],
  ['node-down', undefined, {}, { isNodeDead: () => true }],
  ['unknown', undefined, { status: 'unknown' }, {}],
])('a guest is %s, with the cause %s, if its row has %j', (condition, cause, row, evidence) => {
  const assessment = assess(row, evidence)
  expect([assessment.condition, assessment.cause]).toEqual([condition, cause])
})

describe('a ring', () => {
  test.each([
    ['waits for a console that was opened shortly before a hang', 'console', hungFor(10), [openConsole(65)]],
    ['does not wait for a forgotten console', undefined, hungFor(10), [openConsole(75)]],
    ['waits for a console that was opened after the hang', 'console', hungFor(10), [openConsole(5)]],
    ['waits for a console for only half an hour', undefined, hungFor(31), [openConsole(35)]],
    ['waits for a console that was opened in a boot', 'console', awaitedFor(29), [openConsole(25), start(29)]],
    ['waits for half an hour from the owner’s start', 'console', awaitedFor(40), [openConsole(10), start(29)]],
    ['does not count that from a repair', undefined, awaitedFor(40), [openConsole(10), start(29, WATCHDOG)]],
    [
      'nor from the start that completes a restart',
      undefined,
      awaitedFor(40),
      [openConsole(10), start(29), { ...start(29.1, WATCHDOG), type: 'qmreboot' }],
    ],
    ['waits for a console that has just been closed', 'console', hungFor(10), [closedConsole(9, 1.9)]],
    ['does not wait for it after two minutes', undefined, hungFor(10), [closedConsole(9, 2.1)]],
    ['waits for the last of several consoles', 'console', hungFor(10), [openConsole(4), closedConsole(9, 5)]],
    ['does not count a forgotten one among them', undefined, hungFor(10), [closedConsole(9, 5), openConsole(75)]],
    ['waits for the 15 minutes of a start', 'start', hungFor(10, 'in-boot'), [start(14)]],
    ['does not wait longer than that', undefined, hungFor(10, 'in-boot'), [start(16)]],
    ['waits for a reset that is about to come', 'reset', hungFor(14, 'awaits-reset'), []],
    ['does not wait for a late reset', undefined, hungFor(16, 'awaits-reset'), []],
  ])('%s', (_, code, evidence, tasks) => {
    expect(findExcuse(assess({}, evidence, tasks), 'quiets')?.code).toBe(code)
  })

  const frozenFor = (minutes: number) => ({ findFreezeMs: () => agoMs(minutes) })
  test.each([
    ['unknown', 'console', awaitedFor(29)],
    ['unknown', undefined, awaitedFor(31)],
    ['internal-error', 'console', frozenFor(29)],
    ['internal-error', undefined, frozenFor(31)],
    ['internal-error', undefined, { ...hungFor(31), ...frozenFor(5) }],
    ['stopped', undefined, stoppedBy({ cause: 'unknown' })],
  ])('for a guest that is %s behind a console has the excuse %s (%#)', (status, code, evidence) => {
    expect(findExcuse(assess({ status }, evidence, [openConsole(20)]), 'quiets')?.code).toBe(code)
  })

  test('does not wait for the reset that follows a third failure', () => {
    const findOutages = () => ({ startsMs: [agoMs(300), agoMs(200)] })
    const assessment = assess({}, { ...hungFor(5, 'awaits-reset'), findOutages })
    expect([assessment.failureCount, assessment.excuses]).toEqual([3, []])
  })
})

test('a backup job excuses only the stopped guest that it has locked, and a console none', () => {
  const findDelay = (row, running) => findExcuse(assess({ ...STOPPED, ...row }, {}, [running]), 'delays')?.code
  const job = task('vzdump', 'pve1', '')
  expect([findDelay({ lock: 'backup' }, job), findDelay({}, job), findDelay({}, openConsole(1))]).toEqual([
    'task',
    undefined,
    undefined,
  ])
})

test('a boot does not move the time since which a guest has not worked', () => {
  const findOutages = () => ({ startsMs: [agoMs(40)], isOpen: true })
  expect(assess({}, { ...awaitedFor(1), findOutages }).sinceMs).toBe(agoMs(40))
})

describe('the failures of a day', () => {
  const follow = (before, assessment, isAnyFailing = false) =>
    followOutages(before, assessment, isAnyFailing, NOW.wallMs)
  const OPEN = { startsMs: [agoMs(5)], isOpen: true }

  test('have one entry for each outage, which ends when the applications answer too', () => {
    expect(follow(undefined, assess())).toBeUndefined()
    expect(follow(undefined, assess({}, hungFor(5)))).toEqual(OPEN)
    expect(follow(OPEN, assess({}, awaitedFor(1)))).toBe(OPEN)
    expect(follow(OPEN, assess(), true)).toBe(OPEN)
    expect(follow(OPEN, assess())).toEqual({ startsMs: OPEN.startsMs })
  })

  test('leave out what a person has stopped, and what is older', () => {
    expect(follow(undefined, assess(STOPPED, stoppedBy({ cause: 'person', user: 'anna@pve' })))).toBeUndefined()
    expect(listFailureStarts({ startsMs: [NOW.wallMs - DAY_MS - 1, agoMs(60)] }, agoMs(5), NOW.wallMs)).toHaveLength(2)
  })

  test('end when a person stops the guest', () => {
    const stopped = assess(STOPPED, stoppedBy({ cause: 'person', user: 'anna@pve' }))
    expect(follow(OPEN, stopped, true)).toEqual({ startsMs: OPEN.startsMs })
  })

  test('gain one entry for a relapse that lasts, and none for a short one', () => {
    const relapsed = (isLasting: boolean) => ({
      ...{ condition: 'working', failureCount: 1, sinceMs: agoMs(30) },
      applications: [{ rings: true, application: { relapse: { sinceMs: agoMs(7), isLasting } } }],
    })
    const first = { startsMs: [agoMs(30)], isOpen: true }
    const second = follow(first, relapsed(true))
    expect(second).toEqual({ startsMs: [agoMs(30), agoMs(7)], isOpen: true })
    expect(follow(second, relapsed(true))).toBe(second)
    expect(follow(first, relapsed(false))).toBe(first)
    // The application has been down for less long than its guest, so that its relapse counts at once, but only once.
    const reopened = follow({ startsMs: [agoMs(40)] }, relapsed(false))
    expect(follow(reopened, relapsed(true)).startsMs).toEqual([agoMs(40), agoMs(7)])
  })

  test('count one only once if a stop has interrupted it', () => {
    expect(follow({ startsMs: OPEN.startsMs }, assess({}, hungFor(5)))).toEqual(OPEN)
  })
})

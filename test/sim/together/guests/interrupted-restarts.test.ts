import { expect, onTestFinished, test, vi } from 'vitest'
import { ApplicationChecker } from '../../../../src/engine/guests/applications/checker.ts'
import { ApplicationTracker } from '../../../../src/engine/guests/applications/tracker.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { openWithDeadApplication } from './button-night.ts'

const DAY = 24 * 60 * MINUTE

/** Kills the watchdog just after the first call of a method for which `isDue` holds. */
function killAfter({ site }, prototype, method, isDue = () => true) {
  const original = prototype[method]
  const spy = vi.spyOn(prototype, method).mockImplementation(function (...parameters) {
    const result = original.apply(this, parameters)
    if (!isDue()) return result
    spy.mockRestore()
    site.kill(10_000)
    return result
  })
  onTestFinished(() => spy.mockRestore())
}

function killOnceStored(night, stage) {
  const readStage = () => night.daemon()?.state().guestApplications['main/qemu/103']?.restart?.stage
  killAfter(night, ApplicationTracker.prototype, 'save', () => readStage() === stage)
}

async function killAfterRequest({ site, wait, requests }, minutes) {
  await wait(15, () => requests().length > 0)
  await wait(minutes)
  site.kill(10_000)
}

async function killInNotice({ site, wait, awaitButtons }, minutes) {
  await awaitButtons()
  await wait(minutes)
  site.kill(10_000)
}

/** Each step says whether the reboot is still requested. One that is recorded as sent is never sent again. */
const STEPS = [
  ['its announcement has been stored', (night) => killOnceStored(night, 'announced'), true],
  ['its announcement is about to leave', ({ phone }) => phone.killAt('sending'), true],
  ['its announcement has arrived, but is not recorded as sent', ({ phone }) => phone.killAt('sent'), true],
  ['its announcement has just been delivered', (night) => killInNotice(night, 0.1), true],
  ['it is almost due', (night) => killInNotice(night, 4.8), true],
  ['its final check has begun', (night) => killAfter(night, ApplicationChecker.prototype, 'recheck'), true],
  ['it has been stored as sent', (night) => killOnceStored(night, 'sent'), false],
  ['it has just been requested', (night) => killAfterRequest(night, 0), true],
  ['its guest boots', (night) => killAfterRequest(night, 0.7), true],
]

for (const survivesRestart of [false, true]) {
  const each = (survivesRestart ? deepTest : test).each(STEPS)
  const outcome = survivesRestart ? 'does not help' : 'helps'
  each(
    `a restart that ${outcome} is neither early, repeated nor lost if the watchdog is killed when %s`,
    async (_, strike, isRequested) => {
      const night = await openWithDeadApplication({ survivesRestart })
      const { site, phone, wait, requests, daemon } = night
      const [diedMs, firstDaemon] = [site.time.nowMs, daemon()]
      await strike(night)
      await wait(31, () => requests().length > 0 || phone.rings.length > 0)
      const noticeMs = site.time.nowMs - phone.firstButtonMs
      await wait(
        31 - (site.time.nowMs - diedMs) / MINUTE,
        () => phone.posts.at(-1).status === 'resolved' || phone.rings.length > 0,
      )
      expect(daemon() === firstDaemon).toBe(false)
      expect(requests()).toEqual(isRequested ? ['reboot'] : [])
      expect(noticeMs).toBeGreaterThanOrEqual(5 * MINUTE)
      if (survivesRestart || !isRequested) return expect(phone.rings).toHaveLength(1)
      expect(phone.rings).toEqual([])
      expect(phone.posts.at(-1)).toMatchObject({ status: 'resolved', text: expect.stringContaining('after a restart') })
    },
  )
}

test('an announcement outlasts three minutes without the watchdog, which proves the failure again', async () => {
  const { site, phone, wait, requests, awaitButtons } = await openWithDeadApplication()
  await awaitButtons()
  await wait(4.7)
  void site.watchdog.terminate(3 * MINUTE)
  await wait(8.9)
  expect(requests()).toEqual([])
  await wait(8)
  expect([requests(), phone.posts.map(({ status }) => status)]).toEqual([['reboot'], ['firing', 'resolved']])
  expect(phone.posts[1].text).not.toContain('called off')
})

test('an announcement does not outlast half an hour without the watchdog', async () => {
  const { site, phone, wait, requests, awaitButtons } = await openWithDeadApplication()
  await awaitButtons()
  await wait(1)
  site.kill(30 * MINUTE)
  await wait(40)
  expect([requests(), phone.rings.length]).toEqual([[], 1])
})

test('the all-clear names a restart although the clock was set back after its announcement', async () => {
  const { site, phone, wait, awaitButtons } = await openWithDeadApplication()
  await awaitButtons()
  await wait(1)
  site.watchdog.machine.wallClockOffsetMs -= DAY
  await wait(12)
  expect(phone.posts.findLast(({ status }) => status === 'resolved').text).toContain('after a restart')
})

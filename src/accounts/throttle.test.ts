import { expect, it, vi } from 'vitest'
import { ahead } from '../../test/faces/clock.ts'
import {
  FAILURE_RETENTION_MS,
  FAILURES_BEFORE_DELAY,
  LoginThrottle,
  MAX_QUEUED_LOGINS,
  PAUSE_AFTER_FAILURE_MS,
} from './throttle.ts'

function rig() {
  const clock = { ms: 0, pace: 1, now: () => ahead(clock.ms), sleep: vi.fn(async () => {}) }
  const throttle = new LoginThrottle(clock)
  /** Attempts a login and returns how long the caller is asked to wait. */
  const attempt = async (isRight = false) => {
    const answer = await throttle.attempt('one', async () => isRight)
    return answer.ok ? 0 : (answer.retryInMs ?? 0)
  }
  return { clock, throttle, attempt }
}

it('after five failures the login delay doubles up to a minute, applies to the right password too, and eventually resets', async () => {
  const { clock, attempt } = rig()
  for (let n = 0; n < FAILURES_BEFORE_DELAY; n++) expect([await attempt(true), await attempt()]).toEqual([0, 0])
  expect(clock.sleep.mock.calls).toEqual(Array(FAILURES_BEFORE_DELAY).fill([PAUSE_AFTER_FAILURE_MS]))
  for (const seconds of [2, 4, 8, 16, 32, 60, 60]) {
    expect(await attempt(true)).toBe(seconds * 1000)
    clock.ms += seconds * 1000
    expect(await attempt()).toBe(0)
  }
  clock.ms += FAILURE_RETENTION_MS
  expect([await attempt(), await attempt()]).toEqual([0, 0])
})

it('a thousand logins from different addresses are checked one at a time, with a short queue', async () => {
  const { throttle } = rig()
  const checked = Promise.withResolvers<boolean>()
  const check = vi.fn(() => checked.promise)
  const answers = Array.from({ length: 1000 }, (_, n) => throttle.attempt(`${n}`, check))
  expect(await answers[MAX_QUEUED_LOGINS]).toMatchObject({ code: 'too-many-logins' })
  expect(check).toHaveBeenCalledTimes(1)
  checked.reject(new Error('out of memory'))
  await Promise.allSettled(answers)
  expect(check).toHaveBeenCalledTimes(MAX_QUEUED_LOGINS)
  expect(await throttle.attempt('next', async () => true)).toEqual({ ok: true })
})

import { expect, test } from 'vitest'
import { LoginBackoff } from './login-backoff.ts'

test('refused logins are spaced out, until the credentials change or one is accepted', () => {
  let minute = 0
  const pause = new LoginBackoff(() => minute * 60_000)
  const tried: number[] = []
  for (; minute < 50; minute += 1) {
    while (tried.length < 100 && pause.getBlockReason('wrong') === undefined) {
      tried.push(minute)
      pause.recordRejection('wrong')
    }
  }
  expect(tried).toEqual([0, 0, 0, 1, 3, 7, 15, 30, 45])
  expect(pause.getBlockReason('wrong')).toContain('the next login attempt will be in 10 min')
  expect(pause.getBlockReason('corrected')).toBeUndefined()
  pause.recordSuccess()
  expect(pause.getBlockReason('wrong')).toBeUndefined()
})

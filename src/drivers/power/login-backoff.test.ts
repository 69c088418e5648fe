import { expect, test } from 'vitest'
import { LoginBackoff } from './login-backoff.ts'

test('refused logins are spaced out, until the credentials change or one is accepted', () => {
  let minute = 0
  const pause = new LoginBackoff(() => minute * 60_000)
  const tried: number[] = []
  for (; minute < 50; minute += 1) {
    while (tried.length < 100 && pause.holds('wrong') === undefined) {
      tried.push(minute)
      pause.refused('wrong')
    }
  }
  expect(tried).toEqual([0, 0, 0, 1, 3, 7, 15, 30, 45])
  expect(pause.holds('wrong')).toContain('the next login attempt will be in 10 min')
  expect(pause.holds('corrected')).toBeUndefined()
  pause.accepted()
  expect(pause.holds('wrong')).toBeUndefined()
})

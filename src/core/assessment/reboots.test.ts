import { describe, expect, test } from 'vitest'
import { HOUR_MS, MINUTE_MS } from '../time.ts'
import { followReboots, keepsRebooting } from './reboots.ts'

describe('the boots without a task', () => {
  const follow = (minutes: number[]) =>
    minutes.map((minute) => minute * MINUTE_MS).reduce((before, ms) => followReboots(before, [ms], ms), undefined)
  const every = (minutes: number, length = 5) => Array.from({ length }, (_, index) => index * minutes)

  test.each([
    ['four in a day', every(60, 4), false],
    ['five in a day', every(350), true],
    ['five in more than a day', every(370), false],
    ['one each night', every(1_440, 30), false],
  ])('are a loop or not if there are %s', (_, minutes, isLoop) => expect(keepsRebooting(follow(minutes))).toBe(isLoop))

  test.each([
    [1, 1],
    [60, 4],
    [300, 8],
  ])('that came every %i min are forgotten after %i h without one', (minutes, hours) => {
    const rebootsMs = follow(every(minutes, 7))
    const endMs = rebootsMs.at(-1) + hours * HOUR_MS
    expect(followReboots(rebootsMs, [], endMs - 1)).toBe(rebootsMs)
    expect(followReboots(rebootsMs, [], endMs)).toBeUndefined()
  })
})

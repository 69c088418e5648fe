import { describe, expect, it } from 'vitest'
import { closestMatch } from './closest-match.ts'

describe('nearest', () => {
  it.each([
    ['intervall', ['interval', 'failureThreshold'], 'interval'],
    ['failure_threshold', ['interval', 'failureThreshold'], 'failureThreshold'],
    ['offhold', ['offHold', 'bootGrace'], 'offHold'],
    ['maxCycles', ['maxCyclesPerOutage', 'maxCyclesPerDay'], 'maxCyclesPerOutage'],
    ['hots', ['http', 'hosts', 'log'], 'hosts'],
    ['kassa', ['kasa', 'fence'], 'kasa'],
    ['htps', ['http', 'https', 'tcp'], 'https'],
  ])('nearest finds the intended word for %s', (word, candidates, meant) =>
    expect(closestMatch(word, candidates)).toBe(meant),
  )

  it.each([
    ['shelly', ['kasa', 'fence', 'command']],
    ['x', ['y', 'z']],
    ['', ['interval']],
    ['colour', []],
    ['a'.repeat(10_000), ['a'.repeat(9_999)]],
  ])('nearest suggests nothing for %.10s', (word, candidates) => expect(closestMatch(word, candidates)).toBeUndefined())
})

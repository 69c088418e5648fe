import { describe, expect, test } from 'vitest'
import { addMs, elapsedMs, type Instant, isReached } from './time.ts'

const at = (wallMs: number, monoMs: number, bootId = 'a'): Instant => ({ wallMs, monoMs, bootId })

describe('time within a boot', () => {
  test('elapsed time within a boot is monotonic, regardless of the wall clock', () => {
    expect(elapsedMs(at(5_000, 100), at(0, 400))).toBe(300)
    expect(isReached(at(0, 500), at(9_999_999, 400))).toBe(false)
    expect(isReached(at(9_999_999, 400), at(0, 400))).toBe(true)
  })

  test('adding a duration advances both clocks', () => {
    expect(addMs(at(1_000, 10), 5)).toEqual(at(1_005, 15))
  })
})

describe('time across boots', () => {
  test('elapsed time across boots follows the wall clock and is never negative', () => {
    expect(elapsedMs(at(1_000, 900_000), at(4_000, 3, 'b'))).toBe(3_000)
    expect(elapsedMs(at(4_000, 900_000), at(1_000, 3, 'b'))).toBe(0)
  })

  test('a deadline from an earlier boot is reached by the wall clock', () => {
    expect(isReached(at(4_000, 1), at(3_999, 900_000, 'b'))).toBe(false)
    expect(isReached(at(4_000, 900_000), at(4_000, 1, 'b'))).toBe(true)
  })
})

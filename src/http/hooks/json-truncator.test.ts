import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { JsonTruncator } from './json-truncator.ts'

/** Returns what is kept of a body that arrives in chunks of `step` bytes. */
function fitted(text: string, maxBytes: number, step = 1000) {
  const body = new JsonTruncator(maxBytes)
  const bytes = Buffer.from(text)
  for (let at = 0; at < bytes.length; at += step) body.add(bytes.subarray(at, at + step))
  const left = body.end()
  expect(left.length).toBeLessThanOrEqual(maxBytes)
  return { value: JSON.parse(left.toString('utf8')), skipped: body.skippedCount }
}

describe('a body that is too large', () => {
  it('an oversized body keeps whole list elements in order, and the fields around them', async () => {
    const element = fc.oneof(
      fc.string({ unit: 'binary', maxLength: 30 }),
      fc.dictionary(fc.string(), fc.oneof(fc.string(), fc.array(fc.string()), fc.integer())),
    )
    await fc.assert(
      fc.property(
        fc.array(element, { maxLength: 60 }),
        fc.boolean(),
        fc.constantFrom(0, 1),
        fc.integer({ min: 1, max: 50 }),
        (alerts, isWithin, indent, step) => {
          const text = JSON.stringify(isWithin ? { status: 'firing', alerts, last: '1' } : alerts, null, indent)
          const { value, skipped } = fitted(text, 1000, step)
          const kept: unknown[] = isWithin ? value.alerts : value
          if (isWithin) expect(value).toMatchObject({ status: 'firing', last: '1' })
          expect(kept.length + skipped).toBe(alerts.length)
          const texts = JSON.parse(JSON.stringify(alerts)).map((each: unknown) => JSON.stringify(each))
          let at = -1
          for (const each of kept) {
            at = texts.indexOf(JSON.stringify(each), at + 1)
            expect(at).toBeGreaterThanOrEqual(0)
          }
        },
      ),
      { numRuns: 500 },
    )
  })

  it('an oversized body keeps the beginning of a long string, and the fields after it', () => {
    for (const [piece, byte] of [
      ['x', 'x'],
      ['ü', 'ü'],
      ['\n', '\n'],
      ['"', '"'],
      ['\\u00fc', 'ü'],
    ] as const) {
      const message = piece.startsWith('\\') ? piece.repeat(1000) : JSON.stringify(piece.repeat(1000)).slice(1, -1)
      const { value } = fitted(`{"title":"A","message":"${message}","severity":"error"}`, 800)
      expect(value).toMatchObject({ title: 'A', severity: 'error' })
      expect(value.message).toMatch(new RegExp(`^[${byte.replace('\n', '\\n')}]{16,}…$`))
    }
  })

  it('an oversized body drops one large element and keeps the small ones after it', () => {
    const large = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`label${index}`, 'x']))
    expect(fitted(JSON.stringify([1, large, 2, 3]), 1000)).toEqual({ value: [1, 2, 3], skipped: 1 })
  })

  it('an oversized body that is cut off ends before the incomplete element', () => {
    expect(fitted('{"alerts":[{"a":1},{"b":"x', 1000).value).toEqual({ alerts: [{ a: 1 }] })
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type EscapeFunction, escapeAndTruncate, noEscape } from './escape-and-truncate.ts'

const starred: EscapeFunction = (character) => (character === '*' ? '\\*' : character)

describe('escaping and truncating', () => {
  it.each([
    ['abc', 3, 'abc'],
    ['abcd', 3, 'ab…'],
    ['a*c', 4, 'a\\*c'],
    ['a**', 4, 'a\\*…'],
    ['a**', 3, 'a…'],
    ['ab   cd', 5, 'ab…'],
    ['abc', 1, '…'],
    ['abc', 0, ''],
    ['', 0, ''],
    ['🔥🔥', 3, '🔥…'],
  ])('the text %j truncated to %i is %j', (text, max, beginning) => {
    expect(escapeAndTruncate(text, max, starred)).toBe(beginning)
  })

  it('the text and the ellipsis are measured with the size function of the channel', () => {
    expect(escapeAndTruncate('äääää', 8, noEscape, Buffer.byteLength)).toBe('ää…')
    expect(escapeAndTruncate('ä', 2, noEscape, Buffer.byteLength)).toBe('ä')
    expect(escapeAndTruncate('ää', 2, noEscape, Buffer.byteLength)).toBe('')
  })

  it('truncation never splits an escape and leaves text that fits unchanged', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('a', '*', '🔥', ' ') }), fc.nat(30), (text, max) => {
        const beginning = escapeAndTruncate(text, max, starred)
        expect(beginning.length).toBeLessThanOrEqual(max)
        const whole = text.replaceAll('*', '\\*')
        if (whole.length <= max && max > 0) expect(beginning).toBe(whole)
        else if (max > 0) expect(text.startsWith(beginning.slice(0, -1).replaceAll('\\*', '*'))).toBe(true)
      }),
    )
  })
})

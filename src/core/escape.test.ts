import { describe, expect, it } from 'vitest'
import { escapeInvisible } from './escape.ts'

describe('visible', () => {
  it.each([
    ['a 7-bit command', 'x\u001b[2Jy', 'x\\u001b[2Jy'],
    ['an 8-bit command', 'x\u009b2Jy\u009d0;z\u009c', 'x\\u009b2Jy\\u009d0;z\\u009c'],
    ['a line that would be overwritten', 'all is lost\rall is well', 'all is lost\\u000dall is well'],
    ['marks that turn the direction', '\u202egnp.exe\u2066\u200f', '\\u202egnp.exe\\u2066\\u200f'],
    ['letters that nobody sees', 'a\u200bb\u{e0041}', 'a\\u200bb\\udb40\\udc41'],
    ['half a character', 'a\ud800b', 'a\\ud800b'],
  ])('%s is escaped for the terminal', (_, text, shown) => {
    expect(escapeInvisible(text)).toBe(shown)
  })

  it.each([
    'Grüße, déjà vu, Привет',
    'النسخ الاحتياطي فشل',
    'הגיבוי נכשל',
    'می‌خواهم',
    '👩‍👩‍👧 ok ✔️',
    'two\nlines\tand a tab',
  ])('%s is not escaped for the terminal', (text) => {
    expect(escapeInvisible(text)).toBe(text)
  })

  it('an escaped JSON document still parses to the same value', () => {
    const value = { 'k\u009by': ['\u202e\\\u007f"\u2028', 'a\\\u009b', '\u{e0041}', '\u001b[2J'] }
    const text = escapeInvisible(JSON.stringify(value, null, 2))
    expect(text).not.toMatch(/[\u0080-\u009f\u202e\u007f]/)
    expect(JSON.parse(text)).toEqual(value)
  })
})

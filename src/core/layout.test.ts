import { describe, expect, it } from 'vitest'
import { displayWidth, truncateLines, truncateToWidth, wrap, wrapLines } from './layout.ts'

describe('terminal layout', () => {
  it('a long line is wrapped between words, and its continuation is indented', () => {
    expect(wrap('  pve3 is down for 12 min 5 s.', 18, '    ')).toBe('  pve3 is down for\n    12 min 5 s.')
  })

  it('wrapping keeps a number with its unit and never splits a URL', () => {
    expect(wrap('the battery has 52 % left', 18, '')).toBe('the battery has\n52 % left')
    expect(wrap('see https://example.com/a/long/way now', 12, '  ')).toBe(
      'see\n  https://example.com/a/long/way\n  now',
    )
  })

  it('colour codes have no width, and emoji are two columns wide', () => {
    expect(displayWidth('\u001b[31mred\u001b[0m')).toBe(3)
    expect(displayWidth('🔥 中')).toBe(5)
    expect(truncateToWidth('\u001b[36moff, on in 7m0s\u001b[0m', 3)).toBe('\u001b[36moff\u001b[0m')
  })

  it('text is not wrapped if the terminal has no width limit', () => {
    const long = 'word '.repeat(100)
    expect([wrapLines(long, 0), truncateToWidth(long, 0), truncateLines(long, 0)]).toEqual([long, long, long])
  })

  it('text with too many lines is truncated with a note', () => {
    expect(truncateLines('a\nb\nc\nd', 3)).toBe('a\nb\n... 2 more lines')
    expect(truncateLines('a\nb\nc', 3)).toBe('a\nb\nc')
  })
})

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { formatPrometheusDuration, parsePrometheusDuration } from './duration.ts'
import { allMatch, parseMatchers } from './matcher.ts'

const read = (text: string) => {
  const parsed = parseMatchers(text)
  return parsed.ok
    ? parsed.matchers.map(({ name, operator, value }) => `${name}|${operator}|${value}`)
    : parsed.sentence
}

describe('matchers', () => {
  it.each([
    ['severity=critical', ['severity|=|critical']],
    ['severity = "critical"', ['severity|=|critical']],
    ['severity!=critical', ['severity|!=|critical']],
    ['a=~"x|y"', ['a|=~|x|y']],
    ['a!~x.*', ['a|!~|x.*']],
    ['{foo="bar", dings!="bums"}', ['foo|=|bar', 'dings|!=|bums']],
    ['foo="bar,baz",', ['foo|=|bar,baz']],
    ['foo=', ['foo|=|']],
    ['foo=""', ['foo|=|']],
    ['foo=a=b', ['foo|=|a=b']],
    [String.raw`foo="a\"b\\c\nd\xe"`, ['foo|=|a"b\\c\nd\\xe']],
    [String.raw`foo=tail\\`, ['foo|=|tail\\']],
    ['"dotted.name"="x"', ['dotted.name|=|x']],
    ['{"a b" = "c", d!~e,}', ['a b|=|c', 'd|!~|e']],
    [String.raw`"a"="\u00e4\x41"`, ['a|=|äA']],
    ['ä=b', ['ä|=|b']],
    ["a=''", ["a|=|''"]],
    ['{}', []],
    ['', []],
  ])('the matcher %s is parsed', (text, expected) => expect(read(text)).toEqual(expected))

  it.each([
    'severity',
    '=x',
    'a b=c',
    'a=b,,c=d',
    '"a"="b" "c"="d"',
    '"a=b',
    'a=~"(?!b).*"',
    'a="b',
    'a=b"',
    'a="b"c"',
    'a==b,c',
    String.raw`a="b\"`,
    'a="b" or c="d"',
  ])('the invalid matcher %s is rejected', (text) => expect(read(text)).toEqual(expect.any(String)))

  it('matchers compare labels and treat a missing label as empty', () => {
    const match = (text: string, labels: Record<string, string>) => {
      const parsed = parseMatchers(text)
      return parsed.ok && allMatch(parsed.matchers, labels)
    }
    expect(match('a="x", b!="y"', { a: 'x' })).toBe(true)
    expect(match('a="x", b!="y"', { a: 'x', b: 'y' })).toBe(false)
    expect(match('a=""', {})).toBe(true)
    expect(match('a=~"x.*"', { a: 'axe' })).toBe(false)
    expect(match('a!~"x.*"', {})).toBe(true)
    expect(match('constructor=""', {})).toBe(true)
    expect(match('a=~"[[:alpha:]]"', { a: 'x' })).toBe(true)
    expect(match('a=~"x(?i)*"', { a: 'x' })).toBe(true)
  })

  it('any value quoted in Go syntax is parsed back unchanged', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...'ab"\\\n,{}=!~ ä🔥'), maxLength: 30 }), (value) => {
        const quoted = value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')
        expect(parseMatchers(`a="${quoted}"`)).toMatchObject({ ok: true, matchers: [{ name: 'a', value }] })
      }),
    )
  })

  it('parsing arbitrary text as matchers never throws', async () => {
    await fc.assert(fc.property(fc.string({ maxLength: 60 }), (text) => void parseMatchers(text)))
  })
})

describe('Prometheus durations', () => {
  it.each([
    ['30s', 30_000],
    ['1h30m', 5_400_000],
    ['1d12h', 129_600_000],
    ['1w', 604_800_000],
    ['1y', 31_536_000_000],
    ['5m1ms', 300_001],
    ['0', 0],
    ['0s', 0],
  ])('the duration %s is parsed', (text, ms) => expect(parsePrometheusDuration(text)).toBe(ms))

  it.each(['', '5', '1.5h', '1m1h', '-5s', '5 m', 'soon', '5M', '300y'])(
    'the invalid duration %s is rejected',
    (text) => expect(parsePrometheusDuration(text)).toBeUndefined(),
  )

  it('durations are formatted with days as the largest unit', () => {
    expect([0, 90_000, 14_700_000, 694_800_000].map(formatPrometheusDuration)).toEqual(['0s', '1m30s', '4h5m', '8d1h'])
  })
})

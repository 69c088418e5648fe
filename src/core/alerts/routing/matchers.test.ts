import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { getMatchLabels, type Matcher, matches, matchesAll, parseMatcher } from './matchers.ts'

const read = (text: string): Matcher => {
  const parsed = parseMatcher(text)
  if (!parsed.ok) throw new TypeError(parsed.sentence)
  return parsed.matcher
}

describe('a matcher', () => {
  test.each<[string, Record<string, string>, boolean]>([
    ['host=pve1', { host: 'pve1' }, true],
    ['host=pve1', { host: 'pve10' }, false],
    ['host = pve1 ', { host: 'pve1' }, true],
    ['host="pve1"', { host: 'pve1' }, true],
    ['host!=pve1', { host: 'pve2' }, true],
    ['host!=pve1', { host: 'pve1' }, false],
    ['host=~pve.', { host: 'pve1' }, true],
    ['host=~pve', { host: 'pve1' }, false],
    ['host=~ve1', { host: 'pve1' }, false],
    ['host=~a|pve1', { host: 'pve1' }, true],
    ['host=~a|ve1', { host: 'pve1' }, false],
    ['host!~pve.*', { host: 'nas' }, true],
    ['host!~pve.*', { host: 'pve1' }, false],
    ['host=~"(?i)PVE1"', { host: 'pve1' }, true],
    ['text=~a.b', { text: 'a\nb' }, true],
    // A missing label counts as empty.
    ['host=', {}, true],
    ['host=""', { host: '' }, true],
    ['host!=', { host: 'pve1' }, true],
    ['host!=', {}, false],
    ['host=~.*', {}, true],
    ['host!~.+', {}, true],
    // Inherited object properties are not labels.
    ['constructor=', {}, true],
    ['toString=~.+', {}, false],
    // These cases cover quotes and escapes.
    [String.raw`path="C:\\tmp"`, { path: String.raw`C:\tmp` }, true],
    [String.raw`say="\"so\""`, { say: '"so"' }, true],
    [String.raw`say="a\nb"`, { say: 'a\nb' }, true],
    [String.raw`say=~"a\.b"`, { say: 'a.b' }, true],
    [String.raw`say=~"a\.b"`, { say: 'axb' }, false],
    ['equation=a=b', { equation: 'a=b' }, true],
  ])('the matcher %s applied to %j returns %s', (text, labels, expected) => {
    expect(matches(read(text), labels)).toBe(expected)
  })

  test.each([
    ['host', "'host' is not a matcher: expected name=value, name!=value, name=~regex or name!~regex."],
    ['', "'' is not a matcher: expected name=value, name!=value, name=~regex or name!~regex."],
    ['=pve1', "'=pve1' is not a matcher: expected name=value, name!=value, name=~regex or name!~regex."],
    ['a b=c', "'a b=c' is not a matcher: expected name=value, name!=value, name=~regex or name!~regex."],
    ['host="pve1', `'host="pve1' has an unclosed quote, or text after the closing quote.`],
    ['host="pve1" x', `'host="pve1" x' has an unclosed quote, or text after the closing quote.`],
    ['host=pv"e', `'host=pv"e' has an unclosed quote, or text after the closing quote.`],
    ['host=~(', "'host=~(' has an invalid regular expression: (."],
  ])('the invalid matcher %s is rejected with a reason', (text, sentence) => {
    expect(parseMatcher(text)).toEqual({ ok: false, sentence })
  })

  test('a quoted matcher value can contain any text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom('a', '"', '\\', '\n', 'ü', '🚨', ' ', '=', 'n') }), (value) => {
        const quoted = value.replace(/[\\"]/g, String.raw`\$&`).replaceAll('\n', String.raw`\n`)
        const matcher = read(`label="${quoted}"`)
        expect(matcher.value).toBe(value)
        expect(matches(matcher, { label: value })).toBe(true)
      }),
    )
  })

  test('matching never throws, and a negated matcher returns the opposite result', async () => {
    const text = fc.stringMatching(/^[a-c]{1,3}[=!~]{1,2}.{0,12}$/)
    await fc.assert(
      fc.property(text, fc.dictionary(fc.constantFrom('a', 'b', 'c'), fc.string()), (words, labels) => {
        const parsed = parseMatcher(words)
        if (!parsed.ok) return
        const { matcher } = parsed
        const opposite = { '=': '!=', '!=': '=', '=~': '!~', '!~': '=~' } as const
        expect(matches({ ...matcher, op: opposite[matcher.op] }, labels)).toBe(!matches(matcher, labels))
      }),
    )
  })
})

test('all matchers of a list must match, and an empty list matches everything', () => {
  const both = [read('host=pve1'), read('severity=critical')]
  expect(matchesAll(both, { host: 'pve1', severity: 'critical' })).toBe(true)
  expect(matchesAll(both, { host: 'pve1', severity: 'warning' })).toBe(false)
  expect(matchesAll([], { host: 'pve1' })).toBe(true)
})

test('an alert is matched by its severity even if its source set no severity label', () => {
  expect(getMatchLabels({ labels: { host: 'pve1' }, severity: 'critical' })).toEqual({
    host: 'pve1',
    severity: 'critical',
  })
  expect(getMatchLabels({ labels: { severity: 'page' }, severity: 'critical' })).toEqual({ severity: 'page' })
})

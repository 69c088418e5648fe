import { describe, expect, test } from 'vitest'
import { lastOutputLine, redactSecretEncodings } from './last-output-line.ts'
import type { ChildOutcome } from './run-child.ts'

const said = (stdout: string, stderr: string, more: Partial<ChildOutcome> = {}): ChildOutcome => ({
  termination: { kind: 'exited', exitCode: 1 },
  stdout,
  stderr,
  durationMs: 1,
  timedOut: false,
  aborted: false,
  truncated: false,
  ...more,
})

describe('the last line of output', () => {
  test('the last line comes from stderr, else from stdout, and is otherwise empty', () => {
    expect(lastOutputLine(said('out\n', 'first\nlast\n\n'), [])).toBe('last')
    expect(lastOutputLine(said('out\n\n', ' \n'), [])).toBe('out')
    expect(lastOutputLine(said('', ''), [])).toBe('')
  })

  test('the last line has no terminal escapes and a limited length', () => {
    expect(lastOutputLine(said('', '\u001b[31mred\u001b[0m\tx\n'), [])).toBe('[31mred [0m x')
    expect(lastOutputLine(said('', 'x'.repeat(10_000)), []).length).toBeLessThan(250)
  })

  test('the unfinished line of truncated output is omitted, because it may hold half a secret', () => {
    expect(lastOutputLine(said('', 'whole\npassword hunt', { truncated: true }), ['hunter2'])).toBe('whole')
  })

  test.each([
    ['as it is', 'hunter2', 'hunter2'],
    ['quoted for a shell', `a'b`, `'a'"'"'b'`],
    ['in JSON', 'a"b', '{"p":"a\\"b"}'],
    ['in XML', 'a&b', '<p>a&amp;b</p>'],
    ['in a URL', 'a b/c', 'http://u:a%20b%2Fc@h'],
    ['in Python', 'a\\b', `'a\\\\b'`],
    ['in base64', 'hunter2', 'Basic aHVudGVyMg=='],
    ['one line of several', 'one\ntwo', 'saw two'],
  ])('a secret is redacted %s', (_, secret, text) => {
    const clean = redactSecretEncodings(text, [secret, 'other'])
    expect(clean).toContain('***')
    expect(clean).not.toMatch(/hunter2|aHVud|a.{0,6}b/)
  })

  test('a secret that starts with another secret is redacted entirely', () => {
    expect(redactSecretEncodings('x hunter2345 y', ['hunter2', 'hunter2345'])).toBe('x *** y')
  })
})

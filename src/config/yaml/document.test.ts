import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { MAX_FILE_BYTES, readDocument } from './document.ts'

const TOO_MANY = 'the file has more than 1,000,000 keys and values after expanding aliases (*name)'
const read = (text: string) => readDocument(text, 'f.yaml')
const messages = (text: string) => read(text).problems.map(({ message }) => message)

describe('readDocument', () => {
  it('readDocument finds the positions of keys and values in lists, flow maps, aliases and merges', () => {
    const { document } = read('a: &x\n  b: [1, { c: 2 }]\nd: *x\ne:\n  <<: *x\n  f: 3\n')
    expect(document?.data).toEqual({ a: { b: [1, { c: 2 }] }, d: { b: [1, { c: 2 }] }, e: { b: [1, { c: 2 }], f: 3 } })
    expect(document?.position(['a', 'b', 1, 'c'])).toEqual({ line: 2, column: 15 })
    expect(document?.position(['a', 'b', 1, 'c'], 'key')).toEqual({ line: 2, column: 12 })
    expect(document?.position(['d', 'b', 0])).toEqual({ line: 2, column: 7 })
    expect(document?.position(['e', 'b', 0])).toEqual({ line: 2, column: 7 })
    expect(document?.position(['e', 'f'])).toEqual({ line: 6, column: 6 })
  })

  it('readDocument reports a missing value at the key of its parent', () => {
    const { document } = read('rounds:\n  interval: 30s\n')
    expect(document?.position(['rounds', 'failureThreshold'])).toEqual({ line: 1, column: 1 })
    expect(document?.position(['http', 'port'])).toEqual({ line: 1, column: 1 })
  })

  it('readDocument accepts CRLF line endings and a byte order mark', () => {
    const { document } = read('\uFEFFmode: act\r\nhttp:\r\n  port: 8000\r\n')
    expect(document?.data).toEqual({ mode: 'act', http: { port: 8000 } })
    expect(document?.position(['http', 'port'])).toEqual({ line: 3, column: 9 })
  })

  it('readDocument names the limit that a file exceeds, and the position', () => {
    expect(messages(`a: ${'x'.repeat(MAX_FILE_BYTES)}`)).toEqual([
      'the file is too large (16.0 MiB): the limit is 16 MiB',
    ])
    const deep = 'lists and maps are nested more than 32 levels deep'
    for (const sign of ['[', '- ', '? ', '{a: ', '[]: ['].map((sign) => sign.repeat(50_000))) {
      expect(read(sign).problems, sign.slice(0, 6)).toMatchObject([{ message: deep, line: 1 }])
    }
    expect(messages(`a: ${'['.repeat(40)}${']'.repeat(40)}`)).toEqual([deep])
  })

  it('readDocument limits the expansion of nested aliases and repeated merges', () => {
    const levels = Array.from({ length: 12 }, (_, i) => `l${i + 1}: &l${i + 1} [${Array(9).fill(`*l${i}`).join(', ')}]`)
    expect(messages(`l0: &l0 [x, x, x, x]\n${levels.join('\n')}\n`)).toEqual([TOO_MANY])
    const keys = Array.from({ length: 5_000 }, (_, i) => `k${i}: 1`)
    expect(messages(`a: &a {${keys}}\nb:\n  <<: [${'*a,'.repeat(5_000)}]\n`)).toEqual([TOO_MANY])
  })

  it('readDocument finds duplicate keys within each map without comparing all pairs', () => {
    const keys = Array.from({ length: 20_000 }, (_, i) => `k${i}: 1\n`)
    expect(messages(keys.join(''))).toEqual([])
    expect(read(`${keys.join('')}k7: 2\na: { b: 1, c: { b: 1 }, 'b': 2 }\n`).problems).toMatchObject([
      { line: 20_001, column: 1, message: '`k7` appears twice in the same map' },
      { line: 20_002, column: 25, message: '`b` appears twice in the same map' },
    ])
  })

  it('readDocument reports the first few of many syntax errors, and counts the rest', () => {
    const shown = (text: string) => read(text).problems.map(({ line, message }) => [line, message])
    const slips = shown('- a: b: c\n'.repeat(300))
    expect(slips).toHaveLength(9)
    expect(slips[7]).toEqual([8, expect.stringContaining('second `: `')])
    expect(slips[8]).toEqual([undefined, expect.stringMatching(/^and \d+ more errors like these$/)])
    expect(shown('a: 1\n'.repeat(5_000))[8]).toEqual([undefined, 'and at least 992 more errors like these'])
    expect(shown(']'.repeat(100_000))).toHaveLength(1)
    expect(shown('---\n'.repeat(100_000))).toEqual([[2, expect.stringContaining('second document')]])
    expect(shown(`a: [${'*x,'.repeat(5_000)}]`)).toHaveLength(9)
  })

  it('readDocument keeps keys such as __proto__ as plain data', () => {
    const data = read('__proto__: { polluted: true }\nconstructor: 1\n').document?.data
    expect(Object.keys(data as object)).toEqual(['__proto__', 'constructor'])
    expect(({} as { polluted?: boolean }).polluted).toBeUndefined()
  })

  it('readDocument reports keys that are not strings', () => {
    expect(messages('? [a]\n: 1\n')).toEqual(['a key must be plain text'])
    expect(messages(': 1\n')).toEqual(['a key must be plain text'])
  })

  it('readDocument never quotes the source of a syntax error', () => {
    for (const text of [
      'password: hunter2: x',
      'password: "hunter2',
      'password: @hunter2',
      'password: [hunter2',
      'p: *hunter2',
      'p: !hunter2 x',
    ]) {
      expect(JSON.stringify(read(text).problems), text).not.toContain('hunter2')
    }
  })

  it('readDocument never throws for any text', async () => {
    const yamlish = fc.array(
      fc.constantFrom(...'ab:-[]{}&*!|>\'"#%@`?,<\n\t 01~\\'.split(''), '\n  ', '- ', ': ', '<<: '),
      { maxLength: 60 },
    )
    await fc.assert(
      fc.property(
        fc.oneof(
          fc.string({ maxLength: 200, unit: 'binary' }),
          yamlish.map((parts) => parts.join('')),
        ),
        (text) => {
          const { document, problems } = read(text)
          expect(document !== undefined || problems.length > 0).toBe(true)
          for (const { line, column } of problems) expect((line ?? 1) >= 1 && (column ?? 1) >= 1).toBe(true)
        },
      ),
      { numRuns: 2000 },
    )
  })
})

import { gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { MAX_NESTING, parseBody } from './parse-body.ts'

const parse = (text: string) => parseBody(Buffer.from(text))
const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth)

describe('the body of a hook', () => {
  it('a JSON body is parsed with or without a byte order mark', () => {
    expect(parse('{"a":"é"}')).toMatchObject({ ok: true, value: { a: 'é' }, notes: [] })
    expect(parse('\uFEFF[1]')).toMatchObject({ ok: true, value: [1], notes: [] })
  })

  it.each(['', ' \n', '\uFEFF'])('an empty body gets a different error than an invalid one', (text) => {
    expect(parse(text)).toMatchObject({ ok: false, sentence: expect.stringContaining('is empty') })
  })

  it('the error for an invalid body gives the position and quotes none of the body', () => {
    const found = parse('{"password":"hunter2" oops}')
    expect(found).toMatchObject({ ok: false, sentence: 'The body is not JSON (at character 23).' })
    expect(parse('hunter2')).toMatchObject({ ok: false, sentence: expect.not.stringContaining('hunter2') })
  })

  it('a body may be nested only up to the limit', () => {
    expect(parse(nested(MAX_NESTING)).ok).toBe(true)
    expect(parse(nested(MAX_NESTING + 1)).ok).toBe(false)
    expect(parse('{"a":'.repeat(MAX_NESTING + 1)).ok).toBe(false)
    expect(parse('['.repeat(1_000_000))).toMatchObject({
      ok: false,
      sentence: 'The body is nested more than 32 levels deep.',
    })
  })

  it('brackets inside strings do not count as nesting', () => {
    const text = JSON.stringify({ a: '[{'.repeat(100), b: `"${'['.repeat(100)}\\`, c: '\\"['.repeat(50) })
    expect(parse(text).ok).toBe(true)
    expect(parse(`["\\\\",${nested(MAX_NESTING)}]`).ok).toBe(false)
  })

  it.each([
    ['a raw line break', '{"a":"1\n2\r\n\t3\u0000"}', '1\n2\r\n\t3\u0000'],
    ['a path of Windows', '{"a":"D:\\backup\\x"}', 'D:\backup\\x'],
    ['both, and escapes that are in order', '{"a":"\\"\\\\\\u00e9\n\\q"}', '"\\é\n\\q'],
  ])('a body with %s inside a string is repaired, and the repair is reported', (_, text, value) => {
    expect(parse(text)).toMatchObject({
      ok: true,
      value: { a: value },
      notes: [expect.stringContaining('not valid JSON')],
    })
  })

  it.each([
    [
      'what Python prints',
      `{'title': 'It\\'s "full"', 'ok': True, 'x': None}`,
      { title: 'It\'s "full"', ok: true, x: null },
    ],
    [
      'names without quotes',
      '{title: "Disk, full: True", labels: {a: 1}}',
      { title: 'Disk, full: True', labels: { a: 1 } },
    ],
    ['a comma too many', '{"title":"a,}","b":[1,2,],}', { title: 'a,}', b: [1, 2] }],
    ['a number that is none', '{"title":"x","load":NaN}', { title: 'x', load: 'NaN' }],
    ['quotes of a word processor', '{“title”: “x”}', { title: 'x' }],
  ])('a body with %s is repaired, and the repair is reported', (_, text, value) => {
    expect(parse(text)).toMatchObject({ ok: true, value, notes: [expect.stringContaining('not valid JSON')] })
  })

  it('a body may consist of form fields', () => {
    expect(parse('title=Disk+full&labels[host]=nas&labels%5Bx%5D=1&a=%C3%A9')).toMatchObject({
      value: { title: 'Disk full', labels: { host: 'nas', x: '1' }, a: 'é' },
    })
    expect(parse('payload=%7B%22title%22%3A%22x%22%7D')).toMatchObject({ value: { title: 'x' } })
    const part = (name: string, value: string) =>
      `--x1\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`
    const parts = `${part('title', 'Disk full\r\n\r\nnow')}${part('labels[host]', 'nas')}--x1--\r\n`
    expect(parseBody(Buffer.from(parts), { type: 'multipart/form-data; boundary=x1' })).toMatchObject({
      value: { title: 'Disk full\n\nnow', labels: { host: 'nas' } },
    })
    expect(parse('the load is > 5 & a=b').ok).toBe(false)
  })

  it.each([
    ['UTF-16 with a mark', Buffer.from('\uFEFF{"a":"ü"}', 'utf16le'), {}],
    ['UTF-16 that says so', Buffer.from('{"a":"ü"}', 'utf16le'), { type: 'a/b; charset=utf-16' }],
    ['UTF-16 the other way round', Buffer.from('\uFEFF{"a":"ü"}', 'utf16le').swap16(), {}],
    ['Latin-1 that says so', Buffer.from('{"a":"ü"}', 'latin1'), { type: 'application/json; charset=ISO-8859-1' }],
    ['a code page', Buffer.from([0x7b, 0x22, 0x61, 0x22, 0x3a, 0x22, 0x81, 0x22, 0x7d]), { type: 'a/b;charset=cp866' }],
    ['UTF-8 in an unknown one', Buffer.from('{"a":"ü"}'), { type: 'a/b; charset=klingon' }],
    ['UTF-8 in one that decodes to nothing', Buffer.from('{"a":"ü"}'), { type: 'a/b; charset=iso-2022-kr' }],
    ['UTF-8 that calls itself UTF-16', Buffer.from('{"a":"ü"}'), { type: 'a/b; charset=utf-16' }],
    ['a form in Latin-1', Buffer.from('a=%FC'), { type: 'a/b; charset=ISO-8859-1' }],
    ['an unescaped form in Latin-1', Buffer.from('a=ü', 'latin1'), { type: 'a/b; charset=ISO-8859-1' }],
    ['a form in UTF-16', Buffer.from('a=%C3%BC', 'utf16le'), { type: 'a/b; charset=utf-16' }],
    ['a compressed one', gzipSync('{"a":"ü"}'), { encoding: 'gzip' }],
  ])('a body in %s is decoded correctly', (name, bytes, form) => {
    expect(parseBody(bytes, form)).toMatchObject({ ok: true, value: { a: name === 'a code page' ? 'Б' : 'ü' } })
  })

  it('a form follows a charset in which the second byte of a character may be ASCII', () => {
    expect(parseBody(Buffer.from('a=%83e%83X%83g+100%'), { type: 'a/b; charset=Shift_JIS' })).toMatchObject({
      value: { a: 'テスト 100%' },
    })
  })

  it.each([
    ['JSON', '{"a":"Küche"}', {}],
    ['JSON that calls itself UTF-8', '{"a":"Küche"}', { type: 'text/plain; charset="utf-8"' }],
    ['a form', 'a=K%FCche', {}],
  ])('undeclared Latin-1 loses only its special characters: %s', (_, text, form) => {
    expect(parseBody(Buffer.from(text, 'latin1'), form)).toMatchObject({ ok: true, value: { a: 'K\uFFFDche' } })
  })

  it.each([{}, { type: 'application/json; charset=utf-8' }])(
    'UTF-16 without a mark keeps its alert (%j)',
    (headers) => {
      const bytes = Buffer.from('{"title":"Disk full"}', 'utf16le')
      for (const body of [bytes, Buffer.from(bytes).swap16()])
        expect(parseBody(body, headers)).toEqual({
          ok: true,
          value: { title: 'Disk full' },
          notes: [expect.stringContaining('UTF-16 needs a byte order mark')],
          text: '{"title":"Disk full"}',
        })
    },
  )

  it('a binary body does not make the parser throw', () => {
    expect(parseBody(Buffer.from([0xff, 0x00])).ok).toBe(false)
    expect(parseBody(Buffer.from([0x1f, 0x8b, 1, 2]), { encoding: 'gzip', type: 'charset=' }).ok).toBe(false)
  })
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { findSecretProblem, MissingSecretError, Secret, type SecretKind } from './secret.ts'

const directory = mkdtempSync(join(tmpdir(), 'secret-'))
const file = join(directory, 'secret')
afterAll(() => rmSync(directory, { recursive: true, force: true }))
afterEach(() => {
  delete process.env.SECRET_OF_TEST
})

const inFile = (content: string | Buffer, form?: SecretKind) => {
  writeFileSync(file, content)
  return new Secret({ file }, form).reveal()
}
const utf16 = (text: string, bigEndian = false) => {
  const bytes = Buffer.from(text, 'utf16le')
  return bigEndian ? bytes.swap16() : bytes
}

describe('a secret in a file', () => {
  it.each<[string, string | Buffer]>([
    ['one line end', 'abc\n'],
    ['no line end', 'abc'],
    ['a line end of Windows', 'abc\r\n'],
    ['a line end of an old Mac', 'abc\r'],
    ['two line ends', 'abc\n\n'],
    ['an empty line before it', '\r\nabc\n'],
    ['a line of blanks after it', 'abc\n   \n'],
    ['a byte order mark', '\uFEFFabc\r\n'],
    ['UTF-16 of Windows', utf16('\uFEFFabc\r\n')],
    ['UTF-16 with the other order', utf16('\uFEFFabc\n', true)],
  ])('a secret file is read without what an editor adds: %s', (_, content) => {
    expect(inFile(content)).toBe('abc')
    expect(inFile(content, 'token')).toBe('abc')
  })

  it.each([
    ['Latin-1', Buffer.from('\ns3crét\n', 'latin1'), 'not valid UTF-8: line 2'],
    ['UTF-16 without a mark', utf16('s3cret\r\n'), 'UTF-16 without a byte order mark'],
  ])('a secret file in %s is refused with the cause and the cure, and without the secret', (_, content, cause) => {
    expect(() => inFile(content)).toThrow(MissingSecretError)
    expect(() => inFile(content)).toThrow(new RegExp(`^(?!.*s3cr).*${cause}.*save the file again as UTF-8`))
  })

  it('surrounding spaces are kept in a password and trimmed from a token', () => {
    expect(inFile(' a b \r\n')).toBe(' a b ')
    expect(inFile(' ab\u00A0 \r\n', 'token')).toBe('ab')
    expect(inFile('Key a b \n', 'header')).toBe('Key a b')
  })

  it('an empty secret file counts as a missing secret', () => {
    for (const content of ['', '\n', '\uFEFF\r\n']) expect(() => inFile(content)).toThrow(MissingSecretError)
  })
})

describe('a secret in the environment', () => {
  it('a secret in the environment is cleaned up like one in a file', () => {
    const reveal = (value: string) => {
      process.env.SECRET_OF_TEST = value
      return new Secret({ env: 'SECRET_OF_TEST' }).reveal()
    }
    expect(reveal('abc\r')).toBe('abc')
    expect(reveal('\uFEFFabc\n\n')).toBe('abc')
    expect(reveal('abc ')).toBe('abc ')
    expect(() => reveal('\n')).toThrow('is not set')
    expect(() => reveal('REPLACE-ME\n')).toThrow('SECRET_OF_TEST still contains REPLACE-ME instead of the secret')
  })
})

describe('mistakes in a secret', () => {
  it.each<[string, SecretKind, boolean | undefined, string]>([
    ['s3cret pass', 'text', undefined, ''],
    ['pässwörd', 'text', undefined, ''],
    ['s3cret ', 'text', true, 'ends with a space'],
    [' s3cret', 'text', true, 'begins with a space'],
    ['"s3cret"', 'text', true, 'is in quotes'],
    ['s3cret # of the strip', 'text', true, 'looks like a comment'],
    ['s3\u00A0cret', 'text', true, 'U+00A0'],
    ['s3\u200Bcret', 'text', true, 'U+200B'],
    ['p\uFFFDss', 'text', false, 'not valid UTF-8'],
    ['one\ntwo', 'text', false, 'more than one line'],
    ['one\ntwo', 'token', false, 'more than one line'],
    ['tk_abc=', 'token', undefined, ''],
    ['tk abc', 'token', false, 'a space, which is not allowed in a token'],
    ['tk\u00E4', 'token', false, 'U+00E4'],
    ['Key abc', 'header', undefined, ''],
    ['Key \u201Cabc\u201D', 'header', false, 'not allowed in a header'],
    ['https://bücher.example/x', 'token', undefined, ''],
    ['https://example.org/a b', 'token', false, 'not allowed in a URL'],
  ])('the secret %j in the form %s is classified without being quoted', (secret, form, usable, words) => {
    const odd = findSecretProblem(secret, form)
    expect([odd?.isUsable, odd?.description ?? '']).toEqual([usable, expect.stringContaining(words)])
    expect(`${odd?.description} ${odd?.remedy}`).not.toContain('s3')
  })
})

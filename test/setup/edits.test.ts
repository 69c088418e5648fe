import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { linkSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { AdminSession } from '../../src/app/setup/cluster-discovery.ts'
import { LAB_CERTIFICATE, LAB_KEY } from '../../src/lab/servers/certificate.ts'
import { SetupSite } from './site.ts'

const configuration = (port: number, comments = ['Büro', 'Bäro']) =>
  `# ${comments[0]}\n# ${comments[1]}\nhttp:\n  listen: 127.0.0.1\n  port: ${port} # für die Küche\nhosts:\n  - { name: tower, address: 127.0.0.1 }\n`

async function siteWith(content: string | Buffer) {
  const site = await SetupSite.open()
  writeFileSync(site.file, content, { mode: 0o600 })
  const changePort = () => site.setup('page', { listen: 'local', pagePort: 8123, yes: true, start: false })
  return { site, changePort }
}

describe('what an edit keeps', () => {
  test.each<[string, (text: string) => Buffer]>([
    ['UTF-8 with CRLF', (text) => Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['UTF-8 with U+FFFD in a comment', (text) => Buffer.from(`# \uFFFD\n${text}`)],
    ['UTF-8 with a byte order mark', (text) => Buffer.from(`\uFEFF${text}`)],
    ['UTF-16LE', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['UTF-16BE', (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ])('a file in %s differs only in the changed value', async (_, encode) => {
    const { site, changePort } = await siteWith(encode(configuration(8000)))
    expect((await changePort()).exit).toBe('ok')
    expect(readFileSync(site.file)).toEqual(encode(configuration(8123)))
  })

  test.each([
    ['a legacy code page in its comments', 'latin1', 'not valid UTF-8: line 1, column 4'],
    ['UTF-16 without a byte order mark', 'utf16le', 'UTF-16 without a byte order mark'],
  ] as const)('a file with %s is refused and left as it is', async (_, encoding, cause) => {
    const original = Buffer.from(configuration(8000), encoding)
    const { site, changePort } = await siteWith(original)
    const { exit, output } = await changePort()
    expect(output).toContain(cause)
    expect([exit, readFileSync(site.file)]).toEqual(['configuration', original])
    expect(output).toContain('save the file again as UTF-8')
  })

  test('a password file in a legacy code page is refused without showing the password', async () => {
    const { site } = await siteWith(configuration(8000))
    const pagePasswordFile = site.secret('')
    writeFileSync(pagePasswordFile, 'a long phrasé', 'latin1')
    const { exit, output } = await site.setup('page', { listen: '::', pagePasswordFile, yes: true, start: false })
    expect([exit, output]).toEqual(['usage', expect.stringContaining('not valid UTF-8: line 1')])
    expect(output).not.toContain('phras')
  })

  test('the access control list and other extended attributes are kept', async (context) => {
    const { site, changePort } = await siteWith(configuration(8000))
    const python = (code: string) =>
      spawnSync('python3', ['-c', `import os, struct, sys; file = sys.argv[1]; ${code}`, site.file], {
        encoding: 'utf8',
      })
    const entries = '[(1, 6, -1), (2, 4, 4321), (4, 0, -1), (16, 4, -1), (32, 0, -1)]'
    const acl = `struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *entry) for entry in ${entries})`
    const { status } = python(
      `os.setxattr(file, 'system.posix_acl_access', ${acl}); os.setxattr(file, 'user.note', b'x')`,
    )
    context.skip(status !== 0, 'needs Python and a file system with ACLs')
    const read = () => python('print(sorted((name, os.getxattr(file, name)) for name in os.listxattr(file)))').stdout
    const before = read()
    expect((await changePort()).output).not.toContain('cannot keep')
    expect([read(), site.written().http.port]).toEqual([before, 8123])
  })

  test('what cannot be kept is named before the file is written', async () => {
    const { site, changePort } = await siteWith(configuration(8000).replace('\n', '\r\n'))
    linkSync(site.file, `${site.file}.link`)
    vi.stubEnv('PATH', site.folder)
    onTestFinished(() => void vi.unstubAllEnvs())
    expect((await changePort()).output).toMatch(
      /cannot keep its unusual line endings, its ACL.* and its other hard links.*\nWrote /s,
    )
    expect(statSync(site.file).mode & 0o777).toBe(0o600)
  })
})

test.each<[string, (body: string) => string]>([
  ['as it was sent', (body) => body],
  ['as a form', (body) => new URLSearchParams(body).toString()],
  ['in lower case', (body) => body.replaceAll(/%../g, (code) => code.toLowerCase())],
  ['inside a URL', (body) => encodeURIComponent(body)],
  ['decoded', (body) => decodeURIComponent(body)],
])('a password that a proxy quotes %s is not printed', async (_, quote) => {
  const proxy = createServer({ key: LAB_KEY, cert: LAB_CERTIFICATE }, async (request, response) => {
    const message = `could not forward ${quote((await request.toArray()).join(''))}`
    response.writeHead(500).end(JSON.stringify({ message }))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void proxy.close().closeAllConnections())
  await once(proxy, 'listening')
  const url = `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const result = await new AdminSession(url, { verify: false }, 'root@pam').logIn("made-up pass/wörd&'!")
  expect(result).toMatchObject({ sentence: expect.stringMatching(/password(?:=|%3D)\*\*\*(?:&|%26)/) })
})

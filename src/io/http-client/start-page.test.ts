import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { selfSigned } from '../../../test/sockets/certificate.ts'
import { closedPort, tlsListener } from '../../../test/sockets/listeners.ts'
import { startPages } from './start-page.ts'

const read = (url: string) => startPages.readTitle(url, new AbortController().signal)

async function serve(respond: RequestListener) {
  const paths: unknown[] = []
  const server = createServer((request, response) => {
    paths.push(request.url)
    respond(request, response)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return { paths, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` }
}

test.each([
  [200, '<head><TITLE data-i18n="a">Vaultwarden Web</TITLE>', 'Vaultwarden Web'],
  [200, '<title>Login &ndash; Tom &amp; Jerry&#39;s &#x41;&nope;</title>', "Login – Tom & Jerry's A&nope;"],
  [200, '<title>K&uuml;che</title><title>Another</title>', 'Küche'],
  [200, '<head><!-- <title>Old name</title> --><title>Wiki</title>', 'Wiki'],
  [200, '<head><script>write("<body><title>Popup</title>")</script><title>Wiki</title>', 'Wiki'],
  [200, '<head></head><body><svg><title>An icon</title></svg>', ''],
  [200, '{"version":1}', ''],
  [403, '<title>Pi-hole</title>', 'Pi-hole'],
  [404, '<title>Page not found</title>', ''],
  [502, '<title>Bad Gateway</title>', undefined],
])('a page with the status %i and the text %j has the title %j', async (status, page, title) => {
  const { url } = await serve((_, response) => response.writeHead(status).end(page))
  expect(await read(url)).toBe(title)
})

test.each([
  ['its header', 'text/html; charset=gbk', Buffer.from('<title>\xcf\xb5\xcd\xb3</title>', 'latin1'), '系统'],
  ['a meta element', 'text/html', Buffer.from('<title>Küche</title><meta charset=iso-8859-1>', 'latin1'), 'Küche'],
  ['both', 'text/html; charset="UTF-8"', Buffer.from('<meta charset=iso-8859-1><title>Küche</title>'), 'Küche'],
  ['a byte order mark', 'text/html; charset=gbk', Buffer.from('\ufeff<title>Küche</title>', 'utf16le'), 'Küche'],
  ['an unknown label', 'text/html; charset=none', Buffer.from('<title>Küche</title>'), 'Küche'],
  ['nothing', 'text/html', Buffer.from('<title>Küche</title>'), 'Küche'],
])('the title of a page whose charset is declared by %s is decoded', async (_, type, page, title) => {
  const { url } = await serve((_, response) => response.writeHead(200, { 'content-type': type }).end(page))
  expect(await read(url)).toBe(title)
})

test('a long title is cut off', async () => {
  const { url } = await serve((_, response) => response.end(`<title>${'x'.repeat(60_000)}</title>`))
  expect(await read(url)).toBe('x'.repeat(500))
})

test.each([
  [2, 'Wiki'],
  [3, ''],
])('a page behind %i redirects has the title %j, after three requests', async (redirects, title) => {
  const { url, paths } = await serve((_, response) =>
    paths.length > redirects ? response.end('<title>Wiki</title>') : response.writeHead(302, { location: 'a/' }).end(),
  )
  expect([await read(url), paths]).toEqual([title, ['/', '/a/', '/a/a/']])
})

test('a redirect to another port is not followed', async () => {
  const other = await serve((_, response) => response.end('<title>Sign-on</title>'))
  const { url } = await serve((_, response) => response.writeHead(302, { location: other.url }).end())
  expect([await read(url), other.paths]).toEqual(['', []])
})

test('a 401 is the last request', async () => {
  const { url, paths } = await serve((_, response) =>
    response.writeHead(401, { location: '/a' }).end('<title>A</title>'),
  )
  expect([await read(url), paths]).toEqual([{ asksForPassword: true }, ['/']])
})

test('only the beginning of a page that never ends is read', async () => {
  const { url } = await serve((_, response) => response.write(`<title>Camera</title>${'x'.repeat(200_000)}`))
  expect(await read(url)).toBe('Camera')
})

test('a server that hangs or refuses has not been read', async () => {
  const { url } = await serve(() => {})
  expect([await read(url), await read(`http://127.0.0.1:${await closedPort()}/`)]).toEqual([undefined, undefined])
})

test('any certificate is accepted', async () => {
  const page = 'HTTP/1.1 200 OK\r\n\r\n<title>Portainer</title>'
  const { port, close } = await tlsListener((socket) => socket.on('data', () => socket.end(page)), selfSigned('other'))
  onTestFinished(close)
  expect(await read(`https://127.0.0.1:${port}/`)).toBe('Portainer')
})

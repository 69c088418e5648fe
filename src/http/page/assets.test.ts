import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { Hono } from 'hono'
import { expect, test, vi } from 'vitest'
import { renderRunbook } from '../../../scripts/page/runbook.ts'
import { BUILT_IN_ALERTS } from '../../core/alerts/own/catalog.ts'
import { addPageAssets } from './assets.ts'
import { loadPageFiles } from './files.ts'

const files = await loadPageFiles()

function serving(load = async () => files): Hono {
  const app = new Hono().onError((error, context) => context.text(error.message, 500))
  addPageAssets(app, load)
  return app
}

const get = async (path: string, headers: Record<string, string> = {}) => serving().request(path, { headers })

test('a clone serves every file that the page and its manifest name, by relative addresses', async () => {
  const html = await (await get('/')).text()
  const { icons } = (await (await get('/manifest.webmanifest')).json()) as { icons: { src: string }[] }
  const named = [...html.matchAll(/(?:href|src)="([^"#]+)"/g)].map(([, path]) => path)
  expect(named).toContainEqual(expect.stringMatching(/^assets\/main-.+\.js$/))
  expect(named).toContainEqual(expect.stringMatching(/^assets\/style-.+\.css$/))
  for (const path of [...named, ...icons.map(({ src }) => src)]) expect((await get(`/${path}`)).status, path).toBe(200)
})

test('a file with a hash in its name is cached forever, and the page itself is revalidated at each visit', async () => {
  const script = [...files.keys()].find((path) => path.endsWith('.js'))
  expect((await get(`/${script}`)).headers.get('cache-control')).toContain('immutable')
  const { headers } = await get('/')
  expect(headers.get('cache-control')).toBe('no-cache')
  expect((await get('/', { 'if-none-match': headers.get('etag')! })).status).toBe(304)
  expect((await get('/', { 'if-none-match': 'W/"of-the-last-version"' })).status).toBe(200)
})

test.each([
  ['gzip, deflate, br, zstd', 'br', brotliDecompressSync],
  ['gzip, deflate', 'gzip', gunzipSync],
  ['br; q=0, GZIP;q=0.5', 'gzip', gunzipSync],
  ['', null, (bytes: Buffer) => bytes],
])('a browser that accepts "%s" gets the page in the encoding %s', async (accepted, encoding, decode) => {
  const answer = await get('/', { 'accept-encoding': accepted })
  expect(answer.headers.get('content-encoding')).toBe(encoding)
  expect(decode(Buffer.from(await answer.arrayBuffer()))).toEqual(files.get('index.html')!.body)
})

test.each(['/assets/main-of-last-year.js', '/assets/..%2f..%2fpackage.json', '/main.tsx'])(
  '%s is not a file of the page',
  async (path) => expect((await get(path)).status).toBe(404),
)

test('the page is loaded once at the first request, and is loaded again only after a failure', async () => {
  const load = vi.fn(async () => files).mockRejectedValueOnce(new Error('out of memory'))
  const app = serving(load)
  expect(load).not.toHaveBeenCalled()
  expect((await app.request('/')).status).toBe(500)
  const answers = await Promise.all([app.request('/'), app.request('/icon.svg'), app.request('/')])
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200])
  expect(load).toHaveBeenCalledTimes(2)
})

test('the runbook is served as a page without scripts, with a section for every alert', async () => {
  const html = await (await get('/runbook')).text()
  for (const name of Object.keys(BUILT_IN_ALERTS)) expect(html, name).toContain(`id="${name.toLowerCase()}"`)
  for (const [, anchor] of html.matchAll(/href="#([^"]+)"/g)) expect(html, anchor).toContain(`id="${anchor}"`)
  expect(html.replace(/<(code|pre)>.*?<\/\1>/gs, '')).not.toMatch(/<script|!--|\.md\b|`|\*\*|\]\(/)
  // The runbook is the same on every machine, and many have no sudo.
  expect(html).not.toContain('sudo proxmox-watchdog')
  expect((await get(`/${/href="(assets[^"]+)"/.exec(html)?.[1]}`)).status).toBe(200)
})

test('the runbook’s lists, code and links become HTML, and its text stays text', () => {
  const html = renderRunbook(
    '# Title\n\n## Down\n\nDo this:\n1. Run `a <b>`\n   **now**.\n2. See [up](#up) and [guards](codes.md#guards).',
    () => 'Codes',
  )
  expect(html.replaceAll('\n', '')).toContain(
    '<section class="card" id="down"><h2>Down</h2><p>Do this:</p><ol><li>Run <code>a &lt;b&gt;</code><strong>now</strong>.</li>' +
      '<li>See <a href="#up">up</a> and guards <em>(manual: “Codes”)</em>.</li></ol></section>',
  )
})

test('the runbook shows the facts of an alert as a quote, and omits the comment for its editors', () => {
  const html = renderRunbook(
    '# Title\n\n<!-- Generated. -->\n\n## Down\n\n> **Warning.** It is down.\n\nWait.',
    () => '',
  )
  expect(html).not.toContain('Generated')
  expect(html.replaceAll('\n', '')).toContain(
    '<h2>Down</h2><blockquote><p><strong>Warning.</strong> It is down.</p></blockquote><p>Wait.</p>',
  )
})

test('HTML in the runbook is shown as text, and only anchors and HTTPS addresses become links', () => {
  const html = renderRunbook(
    '## A <b>\n\n<script>a()</script>\n\nOn <node>, ask root@pve.example or see [this](javascript:a).',
    () => '<Title>',
  )
  expect(html).toContain('<h2>A &lt;b&gt;</h2><p>&lt;script&gt;a()&lt;/script&gt;</p>')
  expect(html).toContain('On &lt;node&gt;, ask root@pve.example or see this <em>(manual: “&lt;Title&gt;”)</em>.')
})

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Caller, FORWARDED } from '../../test/faces/caller.ts'
import { run } from '../../test/faces/command-line.ts'
import { startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { addToken } from '../app/access/manage-accounts.ts'

const RELEASED = gunzipSync(
  readFileSync(new URL('../../test/fixtures/state/schema-3-3772619/accounts.sqlite.gz', import.meta.url)),
)
const RELEASED_TOKEN = 'pmwd_jYTi9ZY3_IZK8JmebYiJxoRuwWLoDMQNIiYsPszArow'
const DAY_MS = 86_400_000

let served: TestServer
let file: string
beforeEach(async () => {
  served = await startTestServer()
  file = join(served.directory, 'accounts.sqlite')
  writeFileSync(file, RELEASED, { mode: 0o600 })
})
afterEach(() => served.close())

const ask = (...args: string[]) => run([...args, '--state-directory', served.directory])
const readPage = (token: string) =>
  new Caller(served.url, { ...FORWARDED, authorization: `Bearer ${token}` }).call('/api/v1/page/overview')

it('accounts of schema 1 work without a write, and still work once a token with an expiry is added', async () => {
  expect((await readPage(RELEASED_TOKEN)).status).toBe(200)
  expect(readFileSync(file).equals(RELEASED)).toBe(true)
  const { out, err } = await ask('tokens', 'add', 'visit', '--expires', '90d')
  expect(err).toContain('It expires at')
  const later = addToken(served.directory, { name: 'later', role: 'viewer' })
  for (const token of [out.trim(), RELEASED_TOKEN, later.ok ? later.token : ''])
    expect((await readPage(token)).status).toBe(200)
  expect((await new Caller(served.url).logIn('anna', 'made-up-password-3772619')).status).toBe(200)
  const [old, , visit] = JSON.parse((await ask('tokens', 'list', '--json')).out).tokens
  expect(Object.keys(old)).toEqual(['name', 'role', 'created'])
  expect(Math.round((Date.parse(visit.expires) - Date.parse(visit.created)) / DAY_MS)).toBe(90)
})

it('an expired token is refused by a running watchdog, named in its log, and marked in the list', async () => {
  await readPage(RELEASED_TOKEN)
  const added = addToken(served.directory, { name: 'visit', role: 'operator', expiresMs: DAY_MS })
  const words = expect.stringContaining('The API token visit expired at 1970-01-02')
  expect(await readPage(added.ok ? added.token : '')).toMatchObject({ status: 401, text: words })
  expect(served.notices).toEqual([words])
  expect((await ask('tokens', 'list')).out).toMatch(/backup-job .* never\s+visit .* 1970-01-02 \(expired\)/)
})

it('an expiry that is not a duration adds no token', async () => {
  const refused = { code: 64, out: '', err: expect.stringContaining('--expires soon') }
  expect(await ask('tokens', 'add', 'visit', '--expires', 'soon')).toMatchObject(refused)
  expect(readFileSync(file).equals(RELEASED)).toBe(true)
})

it('state backup lists the files that it does not include', async () => {
  const backup = async () => (await ask('state', 'backup', join(served.directory, 'copy'))).err
  const first = await backup()
  for (const words of ['configuration file', 'secrets, SSH keys', file]) expect(first).toContain(words)
  expect(first).not.toContain('known_hosts')
  writeFileSync(join(served.directory, 'known_hosts'), '')
  expect(await backup()).toContain(join(served.directory, 'known_hosts'))
})

import { once } from 'node:events'
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { alertingWithProblems } from '../../../test/faces/alert-situation.ts'
import { Caller, FORWARDED, PASSWORD } from '../../../test/faces/caller.ts'
import { startTestServer, type TestServer } from '../../../test/faces/serving.ts'
import { FAILURES_BEFORE_DELAY } from '../../accounts/throttle.ts'
import { HTTP_ACCESS_RULES, type SocketRoute } from '../../api/access.ts'
import type { Route } from '../../api/route.ts'
import { ROUTES } from '../../api/routes.ts'
import { sessionSchema } from '../../api/session.ts'
import { addToken, addUser, removeAccount, setPassword } from '../../app/access/manage-accounts.ts'
import { Secret } from '../../config/secret.ts'
import type { Role } from '../../ports/access.ts'
import { getClientAddress, isFromThisMachine } from './visitor.ts'

let served: TestServer
beforeEach(async () => {
  served = await startTestServer()
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})

const PAGE = '/api/v1/page/overview'
const ORDERS = '/api/v1/orders'
const LOGIN = '/api/v1/session/login'
const RESUME = { order: 'resume', target: '*' }
const OPEN = ['/metrics', '/healthz', '/readyz']
const API = ['/api/v1/status', '/api/v1/events']

const local = (headers = {}) => new Caller(served.url, headers)
const stranger = (headers = {}) => local({ ...FORWARDED, ...headers })
const pathsOf = (isWanted: (route: Route) => boolean) =>
  Object.values<Route>(ROUTES)
    .filter(isWanted)
    .map(({ path }) => path.replace(/:\w+/, '11'))

function script(role: Role) {
  const added = addToken(served.directory, { name: role, role })
  return stranger({ authorization: `Bearer ${added.ok && added.token}` })
}

async function loggedIn(role: Role = 'operator') {
  await addUser(served.directory, { name: 'anna', password: PASSWORD, role })
  const caller = stranger()
  expect((await caller.logIn('anna')).status).toBe(200)
  return caller
}

describe('reading', () => {
  it('by default only this machine may read the page, and anyone may read the metrics and the health checks', async () => {
    expect(await local().session()).toEqual({ mayRead: true, mayAct: false, logins: { password: false } })
    expect(await local().status(PAGE)).toBe(200)
    expect(await stranger().status(PAGE)).toBe(401)
    for (const path of OPEN) expect(await stranger().status(path), path).toBe(200)
    expect(existsSync(join(served.directory, 'accounts.sqlite'))).toBe(false)
  })

  it('by default the API is closed to other machines, whose refusal says how to get a token', async () => {
    const refusal = { status: 401, text: expect.stringContaining('proxmox-watchdog tokens add NAME') }
    for (const path of ['/%61pi/v1/status', ...pathsOf(({ on }) => on === 'both')])
      expect(await stranger().call(path), path).toMatchObject(refusal)
    expect(await stranger({ authorization: 'Bearer TOKEN' }).call('/api/v1/status')).toMatchObject(refusal)
    expect(await stranger().status('/pve')).not.toBe(401)
    const viewer = script('viewer')
    for (const path of API) expect([await local().status(path), await viewer.status(path)], path).toEqual([200, 200])
  })

  it.each([
    { 'x-forwarded-for': '127.0.0.1' },
    { 'x-forwarded-proto': 'https' },
    { forwarded: 'for=127.0.0.1' },
    { 'x-real-ip': '127.0.0.1' },
    { via: '1.1 Caddy' },
    { host: 'rebound.example.org:8000' },
    { host: '127.0.0.1.example.org' },
    { 'sec-fetch-site': 'cross-site' },
  ])('a request with the headers %j is not treated as local', async (headers) => {
    for (const path of [PAGE, ...API]) expect(await local(headers).status(path), path).toBe(401)
  })

  it.each(['https://watchdog.example.org', 'http://192.0.2.5:8000', 'http://localhost.example.org'])(
    'with http.url %s this machine needs a login too, since a bare proxy looks the same',
    async (url) => {
      served.configure({ url })
      const refusal = { status: 401, text: expect.stringContaining('proxmox-watchdog users add NAME') }
      const inspecting = Object.entries(HTTP_ACCESS_RULES).filter(
        ([, { requiredAccess }]) => requiredAccess === 'viewer',
      )
      const closed = pathsOf((route) => inspecting.some(([name]) => ROUTES[name as SocketRoute] === route))
      for (const path of [PAGE, ...API, ...closed]) expect(await local().call(path), path).toMatchObject(refusal)
      expect((await local().session()).mayRead).toBe(false)
      for (const path of OPEN) expect(await local().status(path), path).toBe(200)
      expect(await script('viewer').status(PAGE)).toBe(200)
      served.configure({ url, read: 'everybody' })
      expect([await local().status(PAGE), await local().status('/api/v1/audit')]).toEqual([200, 401])
    },
  )

  it.each(['http://localhost:8000', 'https://127.0.0.1/watchdog', 'http://[::1]:8000'])(
    'with http.url %s this machine may read the page until a reload sets another host',
    async (url) => {
      served.configure({ url })
      const stream = await fetch(`${served.url}/api/v1/page/stream`)
      expect(stream.status).toBe(200)
      served.configure({ url: 'https://watchdog.example.org' })
      await stream.text()
    },
  )

  it('a remote client cannot pose as local through its headers', () => {
    const from = (remoteAddress: string, headers = {}, httpVersion = '1.1') =>
      ({ socket: { remoteAddress }, httpVersion, headers: { host: 'localhost', ...headers } }) as IncomingMessage
    const peers = ['::1', '::ffff:127.0.0.1', '10.0.0.5', '::10']
    expect(peers.map((peer) => isFromThisMachine(from(peer)))).toEqual([true, true, false, false])
    expect(isFromThisMachine(from('::1', {}, '1.0'))).toBe(false)
    const chain = { 'x-forwarded-for': '192.0.2.1, 192.0.2.2' }
    expect(getClientAddress(from('10.0.0.5', chain), false)).toBe('10.0.0.5')
    expect(getClientAddress(from('10.0.0.5', chain), true)).toBe('192.0.2.2')
    expect(getClientAddress(from('::1', { 'x-forwarded-for': 'any words' }), true)).toBe('::1')
  })

  it('`read: everybody` opens the page and the API, but not the routes that contact nodes', async () => {
    served.configure({ read: 'everybody' })
    Object.assign(served.daemon, { audit: async () => [] })
    for (const path of [PAGE, ...API]) expect(await stranger().status(path), path).toBe(200)
    const callers = [stranger(), local(), script('viewer')]
    expect(await Promise.all(callers.map((each) => each.status('/api/v1/audit')))).toEqual([401, 200, 200])
  })

  it('`read: login` closes the page and the API even to this machine, and a token opens them', async () => {
    served.configure({ read: 'login' })
    const paths = [PAGE, '/metrics', '/%6detrics', '/pve', '/api/v1/audit', ...pathsOf(({ on }) => on === 'both')]
    for (const path of paths) expect(await local().status(path), path).toBe(401)
    expect((await fetch(`${served.url}/metrics`, { method: 'HEAD' })).status).toBe(401)
    const viewer = script('viewer')
    for (const path of [PAGE, ...API, ...OPEN]) expect(await viewer.status(path), path).toBe(200)
  })

  it('health checks without a login keep their status code but omit the details', async () => {
    served.configure({ read: 'login' })
    served.daemon.wrong = { live: true, ready: false, reasons: ['The first round is not done yet.'] }
    const text = '{"live":true,"ready":false}'
    expect(await stranger().call('/healthz')).toMatchObject({ status: 200, text })
    expect(await stranger().call('/readyz')).toMatchObject({ status: 503, text })
  })

  it('a removed token is refused at once, and its open stream ends', async () => {
    const viewer = script('viewer')
    const stream = await fetch(`${served.url}/api/v1/page/stream`, { headers: viewer.headers })
    expect(stream.status).toBe(200)
    removeAccount(served.directory, 'token', 'viewer')
    expect((await viewer.call(PAGE)).text).toContain('invalid or has been removed')
    await stream.text()
  })
})

describe('acting', () => {
  it('every change needs an operator, even from this machine and with the page open to everybody', async () => {
    served.configure({ read: 'everybody' })
    const viewer = script('viewer')
    const socketOnly: unknown[] = [ROUTES.backup]
    for (const path of pathsOf((route) => route.method === 'POST' && !socketOnly.includes(route))) {
      expect([await local().status(path, RESUME), await viewer.status(path, RESUME)], path).toEqual([401, 403])
    }
    expect([await local().status(ROUTES.inventory.path), await viewer.status(ROUTES.inventory.path)]).toEqual([
      401, 403,
    ])
    expect(await (await loggedIn('viewer')).status(ORDERS, RESUME)).toBe(403)
    expect([served.daemon.orders, served.recorded]).toEqual([[], []])
  })

  it('an order carries the name of the login, whatever its body says', async () => {
    const alerting = alertingWithProblems()
    served.daemon.alerting = alerting
    const anna = await loggedIn()
    await anna.call(ORDERS, { ...RESUME, by: 'cli:root' })
    await script('operator').call(ORDERS, RESUME)
    expect(served.daemon.orders.map(({ by }) => by)).toEqual(['web:anna', 'token:operator'])
    expect(await anna.status('/api/v1/alerts/11/ack', {})).toBe(200)
    expect(await anna.status('/api/v1/alerting/drill', { channel: 'phone' })).toBe(200)
    expect(alerting.asked).toEqual([
      ['acknowledge', 11, 'web:anna', ''],
      ['drill', 'phone'],
    ])
    expect(served.recorded).toEqual(['web:anna requested a notification drill (channel phone).'])
  })

  it('every change records its caller, either in `by` or in a separate event', () => {
    for (const [name, { requiredAccess, auditDescription }] of Object.entries(HTTP_ACCESS_RULES)) {
      const { body, method }: Route = ROUTES[name as SocketRoute]
      const takesBy = JSON.stringify(body?.toJSONSchema({ io: 'input' }) ?? {}).includes('"by"')
      if (requiredAccess === 'operator' && method === 'POST') expect(auditDescription === undefined, name).toBe(takesBy)
    }
  })

  it('an operator is refused for invalid bodies and for socket-only routes', async () => {
    const operator = script('operator')
    for (const body of ['{', '[]', 'null', { ...RESUME, force: true }])
      expect(await operator.status(ORDERS, body)).toBe(400)
    expect(await operator.status('/api/v1/ups/fsd', { ups: 5 })).toBe(400)
    expect(await operator.status(ORDERS, ' '.repeat(65_537))).toBe(413)
    expect(await operator.status('/api/v1/backup', { file: join(served.directory, 'copy') })).toBe(405)
    expect(await operator.status(ROUTES.restorePoint.path, { action: 'release', vmid: 1 })).toBe(400)
    expect(await operator.status('/api/v1/export')).toBe(404)
    expect([served.daemon.orders, served.recorded]).toEqual([[], []])
  })

  it.each(['content-length: 50', 'transfer-encoding: chunked'])(
    'a request whose body is cut off (%s) has no effect',
    async (length) => {
      const operator = script('operator')
      await operator.session()
      const socket = connect(Number(new URL(served.url).port), '127.0.0.1').resume()
      const head = [
        'POST /api/v1/reload HTTP/1.1',
        'host: localhost',
        `authorization: ${operator.headers.authorization}`,
        length,
      ]
      await once(socket.end(`${head.join('\r\n')}\r\n\r\n`), 'close')
      await operator.call('/api/v1/reload', '')
      expect(served.recorded).toHaveLength(1)
    },
  )

  it('a request has no effect without the session’s CSRF token, or if it comes from another site', async () => {
    const [anna, other] = [await loggedIn(), await loggedIn()]
    for (const path of [ORDERS, '/api/v1/session/logout']) {
      expect(await anna.status(path, RESUME, { 'x-csrf-token': '' })).toBe(403)
      expect(await anna.status(path, RESUME, other.headers)).toBe(403)
      expect(await anna.status(path, RESUME, { 'sec-fetch-site': 'same-site' })).toBe(403)
    }
    expect(served.daemon.orders).toEqual([])
    const asForm = { 'content-type': 'text/plain; application/json' }
    expect(await local().status(LOGIN, { name: 'anna', password: PASSWORD }, asForm)).toBe(400)
  })
})

describe('passwords', () => {
  it('a login tolerates the changes that a phone keyboard makes, sets a strict cookie, and stores no secret', async () => {
    await addUser(served.directory, { name: 'anna', password: 'caf\u00e9 au lait', role: 'operator' })
    const anna = stranger({ origin: 'https://watchdog.example.org' })
    const { body, headers } = await anna.logIn('Anna ', 'cafe\u0301 au lait')
    expect(sessionSchema.parse(body).user).toEqual({ name: 'anna', role: 'operator', via: 'password' })
    expect(headers['set-cookie']?.[0]).toMatch(/^__Host-.*Max-Age=2592000; Path=\/; HttpOnly; Secure; SameSite=Strict$/)
    const token = script('viewer').headers.authorization!.slice(-20)
    const file = join(served.directory, 'accounts.sqlite')
    const kept = readFileSync(file, 'utf8') + served.notices.join()
    for (const secret of ['au lait', token, ...anna.cookies.values()]) expect(kept).not.toContain(secret)
    expect(statSync(file).mode & 0o777).toBe(0o600)
  })

  it.each<[string, (caller: Caller) => unknown]>([
    ['a logout', (anna) => anna.call('/api/v1/session/logout', {})],
    ['a new password', () => setPassword(served.directory, 'anna', 'another password')],
    ['a new user of the same name', () => removeAccount(served.directory, 'user', 'anna').ok && loggedIn()],
  ])('after %s a copy of the session cookie no longer works', async (_, end) => {
    const anna = await loggedIn()
    const copy = stranger({ cookie: [...anna.cookies][0]!.join('=') })
    expect(await copy.status(PAGE)).toBe(200)
    await end(anna)
    expect(await copy.status(PAGE)).toBe(401)
  })

  it('wrong passwords and unknown users get the same response and are rate-limited, without locking out others', async () => {
    await addUser(served.directory, { name: 'anna', password: PASSWORD, role: 'operator' })
    const guesses = Array.from({ length: FAILURES_BEFORE_DELAY + 3 }, (_, n) =>
      stranger().logIn(n % 2 ? 'anna' : 'hunter2', ''),
    )
    const answers = Object.groupBy(await Promise.all(guesses), ({ status }) => `${status}`)
    expect(Object.keys(answers)).toEqual(['401', '429'])
    expect(new Set(answers[401]?.map(({ text }) => text)).size).toBe(1)
    expect(answers[429]?.[0]?.headers['retry-after']).toMatch(/^\d$/)
    expect(served.notices.join()).toContain('from 192.0.2.7 failed')
    expect(served.notices.join()).not.toContain('hunter2')
    expect((await local().logIn('anna')).status).toBe(200)
  })

  it('a damaged account file rejects every login and is logged, and a restored file works without a restart', async () => {
    const anna = await loggedIn()
    const file = join(served.directory, 'accounts.sqlite')
    const saved = readFileSync(file)
    writeFileSync(file, 'x'.repeat(saved.length))
    expect(await anna.status(ORDERS, RESUME)).toBe(401)
    expect((await anna.logIn('anna')).status).toBe(503)
    expect(served.notices.at(-1)).toMatch(/Could not read .*accounts.sqlite: the file is damaged.*Restore it/)
    expect(await local().status(PAGE)).toBe(200)
    writeFileSync(file, saved)
    expect(await anna.status(ORDERS, RESUME)).toBe(200)
  })
})

describe('a proxy', () => {
  const through = (user: string, groups: string, secret = 'shared') =>
    stranger({ 'remote-user': Buffer.from(user).toString('latin1'), 'remote-groups': groups, 'x-proxy-secret': secret })

  function configure(secret: string, viewers = ['family']) {
    const file = join(served.directory, 'secret')
    writeFileSync(file, secret)
    const headers = { userHeader: 'Remote-User', groupsHeader: 'Remote-Groups', groupsSeparator: ',' }
    served.configure({ proxy: { ...headers, secret: new Secret({ file }), operators: ['admins'], viewers } })
  }

  it('the user named by a proxy is accepted only with the proxy secret', async () => {
    expect((await through('anna', 'admins').session()).mayRead).toBe(false)
    configure('shared')
    expect((await through('anna', 'admins').session()).mayAct).toBe(true)
    const refused = { mayRead: false, problem: expect.stringContaining('X-Proxy-Secret') }
    expect(await through('anna', 'admins', 'guess').session()).toMatchObject(refused)
    expect(await stranger({ 'remote-user': 'anna', 'remote-groups': 'admins' }).session()).toMatchObject(refused)
    configure('')
    expect(await through('anna', 'admins', '').session()).toMatchObject(refused)
  })

  it('the groups sent by a proxy determine the role of the user', async () => {
    const role = async (groups: string) => (await through('anna', groups).session()).user?.role
    configure('shared')
    expect(await Promise.all(['family, admins', 'family', 'not-admins', '*', ''].map(role))).toEqual([
      'operator',
      'viewer',
      undefined,
      undefined,
      undefined,
    ])
    configure('shared', ['*'])
    expect(await role('')).toBe('viewer')
  })

  it('a proxy request may not read if its user is in no group or is missing', async () => {
    configure('shared')
    expect(await through('anna', 'guests').status(PAGE)).toBe(401)
    configure('shared', ['*'])
    expect(await through('', 'admins').status(PAGE)).toBe(401)
  })

  it('X-Forwarded-For is trusted only from a caller that has the proxy secret', async () => {
    configure('shared')
    const logins = await served.access.logins()
    const shown = ['shared', 'guess', undefined].map((secret) => logins.isFromProxy({ header: () => secret }))
    expect(shown).toEqual([true, false, false])
  })

  it('a proxy user needs a CSRF token too, and any user name is valid in an order', async () => {
    configure('shared')
    const caller = through('Zoë <b>', 'admins')
    expect(await caller.status(ORDERS, RESUME)).toBe(403)
    expect((await caller.session()).user?.name).toBe('Zoë <b>')
    expect(await caller.status(ORDERS, RESUME)).toBe(200)
    expect(served.daemon.orders[0]?.by).toMatch(/^proxy:Zo___b_-\w{6}$/)
  })
})

import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { MAX_CONCURRENT_OPENID_CALLS } from '../../src/accounts/openid.ts'
import { OPENID_CALLBACK_PATH, OPENID_START_PATH } from '../../src/api/session.ts'
import { addUser } from '../../src/app/access/manage-accounts.ts'
import { Secret } from '../../src/config/secret.ts'
import { Caller, FORWARDED, PASSWORD } from '../faces/caller.ts'
import { startTestServer, type TestServer } from '../faces/serving.ts'
import { type OpenIdProvider, startOpenIdProvider } from './openid-provider.ts'

let served: TestServer
let provider: OpenIdProvider
let browser: Caller
beforeEach(async () => {
  served = await startTestServer()
  const groups = { admin: ['family', 'admins'], relative: ['family'], guest: ['guests'] }
  provider = await startOpenIdProvider({ redirectUri: served.url + OPENID_CALLBACK_PATH, groups })
  browser = new Caller(served.url, FORWARDED)
  configure()
})
afterEach(async () => {
  await Promise.all([served.close(), provider.close()])
  expect(served.faults).toEqual([])
})

function configure(changes = {}, secret: string = provider.clientSecret) {
  const file = join(served.directory, 'secret')
  writeFileSync(file, secret)
  const client = { issuer: provider.issuer, clientId: provider.clientId, clientSecret: new Secret({ file }) }
  const roles = { scopes: ['profile', 'groups'], groupsClaim: 'groups', operators: ['admins'], viewers: ['family'] }
  served.configure({ url: served.url, openId: { ...client, ...roles, label: 'Home', ...changes } })
}

const follow = async (url: string, body?: string) => (await browser.call(url, body)).location ?? ''

/** Submits the provider's login form, and returns the URL that the browser is redirected to. */
async function callbackFor(name: string, to = '') {
  const form = await follow(await follow(`${OPENID_START_PATH}?${new URLSearchParams({ to })}`))
  return follow(await follow(form, `login=${name}`))
}

async function expectRefusal(url: string, words: string) {
  expect(await follow(url)).toBe(`${served.url}/#/login`)
  expect(await browser.session()).toMatchObject({ mayRead: false, problem: expect.stringContaining(words) })
  expect((await browser.session()).problem).toBeUndefined()
}

it('an operator returns to the requested card after login, and can still act after the provider has died', async () => {
  expect(await follow(await callbackFor('admin', '#/alerts/7'))).toBe(`${served.url}/#/alerts/7`)
  await provider.close()
  expect((await browser.session()).user).toEqual({ name: 'admin', role: 'operator', via: 'openid' })
  await browser.call('/api/v1/orders', { order: 'resume', target: '*' })
  expect(served.daemon.orders).toMatchObject([{ by: 'openid:admin' }])
})

it('a viewer is redirected only to the page after login, and the role follows the current configuration', async () => {
  expect(await follow(await callbackFor('relative', '//example.org'))).toBe(`${served.url}/#/`)
  expect(await browser.session()).toMatchObject({ mayRead: true, mayAct: false })
  for (const change of [{ viewers: [] }, { issuer: `${provider.issuer}/other` }]) {
    configure(change)
    expect((await browser.session()).mayRead).toBe(false)
  }
})

it.each([
  ['guest', 'not in any group', 'their groups claim is ["guests"]'],
  ['unknown', 'did not confirm', 'access_denied'],
])('%s is refused, and the log says why', async (name, words, logged) => {
  await expectRefusal(await callbackFor(name), words)
  expect(served.notices.join()).toContain(logged)
})

it('a login callback is rejected in another browser, and when it is used a second time', async () => {
  const callback = await callbackFor('admin')
  const cookie = [...browser.cookies].map((pair) => pair.join('=')).join('; ')
  browser.cookies.clear()
  await expectRefusal(callback, 'another browser')
  await follow(OPENID_START_PATH)
  await expectRefusal(callback, 'did not confirm')
  expect((await browser.call(callback, undefined, { cookie })).location).toBe(`${served.url}/#/`)
  expect((await browser.call(callback, undefined, { cookie })).location).toBe(`${served.url}/#/login`)
})

it('a wrong client secret is named in the log, and not shown', async () => {
  configure({}, 'mistyped')
  await expectRefusal(await callbackFor('admin'), 'did not confirm')
  expect(served.notices.join()).toContain('clientSecret')
  expect(served.notices.join()).not.toContain('mistyped')
})

it.each([
  { clientId: '0a1b-2c3d_4.e', clientSecret: 'se-sa_me.~1', isLiteral: true, logins: ['basic'] },
  { clientId: '1234@home', clientSecret: 'se+sa/me==', isLiteral: true, logins: ['basic', 'form'] },
  { clientId: 'urn:dog', clientSecret: 'se+sa me:%41', isLiteral: false, logins: ['basic'] },
])('the client $clientId logs in by $logins (provider does not decode: $isLiteral)', async ({ logins, ...client }) => {
  await provider.close()
  const redirectUri = served.url + OPENID_CALLBACK_PATH
  provider = await startOpenIdProvider({ redirectUri, groups: { admin: ['admins'] }, ...client })
  configure()
  await follow(await callbackFor('admin'))
  expect([(await browser.session()).user?.name, provider.logins]).toEqual(['admin', logins])
})

it('a login that starts under another name moves to http.url, once', async () => {
  browser.headers.host = 'localhost'
  const moved = await follow(OPENID_START_PATH)
  expect(moved).toContain(served.url + OPENID_START_PATH)
  expect(await follow(moved)).toContain(provider.issuer)
})

it('if the provider hangs, few calls are left pending and users are sent to the password login, which works', async (test) => {
  let asked = 0
  const hung = createServer(() => asked++).listen(0, '127.0.0.1')
  test.onTestFinished(() => hung.close().closeAllConnections())
  await once(hung, 'listening')
  configure({ issuer: `http://127.0.0.1:${(hung.address() as AddressInfo).port}` })
  const waiting = Array.from({ length: MAX_CONCURRENT_OPENID_CALLS + 2 }, () => follow(OPENID_START_PATH))
  await addUser(served.directory, { name: 'anna', password: PASSWORD, role: 'operator' })
  expect((await new Caller(served.url).logIn('anna')).status).toBe(200)
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([`${served.url}/#/login`]))
  expect(asked).toBe(MAX_CONCURRENT_OPENID_CALLS)
  expect((await browser.session()).problem).toContain('Log in with a password')
  configure()
  expect(await follow(OPENID_START_PATH)).toContain(provider.issuer)
})

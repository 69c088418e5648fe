import { afterEach, expect, test, vi } from 'vitest'
import { Secret } from '../../../../config/secret.ts'
import { KasaAccount } from './account.ts'

const DEFAULTS = ['kasa@tp-link.net', 'test@tp-link.net', '']
const password = new Secret({ env: 'KASA_TEST_SECRET' })
const names = (account: KasaAccount) => [...account.candidates()].map(({ username }) => username)

afterEach(() => vi.unstubAllEnvs())

test('the configured account comes first, then the defaults, then its other spellings', () => {
  vi.stubEnv('KASA_TEST_SECRET', 'hunter2')
  const tried = names(new KasaAccount({ username: 'hOme.lab7@example.com', password }))
  expect(tried.slice(0, 5)).toEqual(['hOme.lab7@example.com', ...DEFAULTS, 'home.lab7@example.com'])
  expect(tried).toEqual(
    expect.arrayContaining(['Home.lab7@example.com', 'Home.Lab7@Example.com', 'HOME.LAB7@EXAMPLE.COM']),
  )
})

test('a name of very many words has a bounded number of spellings', () => {
  vi.stubEnv('KASA_TEST_SECRET', 'hunter2')
  expect(names(new KasaAccount({ username: 'ab.'.repeat(80), password })).length).toBeLessThan(300)
})

test.each([
  [{ username: 'me@example.com', password }, 'KASA_TEST_SECRET'],
  [{}, 'no username and password are configured'],
])('without a password only the default accounts are tried, and the error says why', (configured, why) => {
  expect(names(new KasaAccount(configured))).toEqual(DEFAULTS)
  expect(new KasaAccount(configured).describeRejection()).toContain(why)
})

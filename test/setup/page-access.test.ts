import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { SetupOptions } from '../../src/cli/setup/options.ts'
import { type Exchange, SetupSite } from './site.ts'

/** Sets a password in a file whose port is already open to the network. */
async function setUpPage(http: string, options: SetupOptions, script?: Exchange[], variables = {}) {
  const site = await SetupSite.open()
  site.variables = variables
  writeFileSync(site.file, `stateDirectory: state\nhttp: { ${http} }\nhosts: [{ name: a, address: 127.0.0.2 }]\n`)
  const pagePasswordFile = site.secret('long enough')
  const { output } = await site.setup('page', { ...options, pagePasswordFile, yes: true }, script)
  return { output, read: site.written().http.read, hint: site.selections.at(-1)?.[0]?.hint }
}

const CHOOSE_NETWORK: Exchange[] = [['Who should be able to reach', 'network']]

test('"login required" also closes a port that was open before, and says what Prometheus needs', async () => {
  const closed = { read: 'login', output: expect.stringMatching(/Prometheus will need a token.*credentials_file/s) }
  expect(await setUpPage('port: 8001', { listen: 'network' })).toMatchObject(closed)
  expect(await setUpPage('port: 8001', {}, CHOOSE_NETWORK)).toMatchObject({ ...closed, hint: 'login required' })
})

test('a script that only sets a password leaves the metrics open', async () => {
  expect((await setUpPage('port: 8001', {})).read).toBeUndefined()
})

test('the http.read of a wall display stays, and setup does not say that a login is required', async () => {
  expect(await setUpPage('read: everybody', {}, CHOOSE_NETWORK)).toEqual({
    read: 'everybody',
    hint: 'anyone can read without a login',
    output: expect.stringContaining('http.read to everybody'),
  })
})

test('setup does not say that a login is required if HTTP_READ opens the page', async () => {
  expect(await setUpPage('port: 8001', {}, CHOOSE_NETWORK, { HTTP_READ: 'everybody' })).toEqual({
    read: undefined,
    hint: 'anyone can read without a login',
    output: expect.stringContaining('http.read to everybody'),
  })
})

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { closedPort } from '../sockets/listeners.ts'
import { watchOnLoopback } from '../support/engine/application-checker.ts'
import { missingPeers, peerPath } from './find-peer.ts'

const SETTINGS = {
  'bind-address-ipv4': '127.0.0.1',
  'bind-address-ipv6': '::1',
  'rpc-bind-address': '127.0.0.1',
  'dht-enabled': false,
  'lpd-enabled': false,
  'utp-enabled': false,
  'port-forwarding-enabled': false,
  'rpc-authentication-required': true,
  'rpc-username': 'anna',
  'rpc-password': 'secret',
  // Version 3 always does this.
  'anti-brute-force-enabled': true,
}
/** Transmission responds to a successful login by asking for a session ID. */
const LOGGED_IN = 409

async function startTransmission() {
  const directory = mkdtempSync(join(tmpdir(), 'transmission-'))
  const port = await closedPort()
  const settings = { ...SETTINGS, 'rpc-port': port, 'peer-port': await closedPort(), 'download-dir': directory }
  writeFileSync(join(directory, 'settings.json'), JSON.stringify(settings))
  const child = spawn(peerPath('transmission-daemon'), ['--foreground', '--config-dir', directory], { stdio: 'ignore' })
  const closed = once(child, 'close')
  const kill = async () => {
    child.kill('SIGKILL')
    await closed
    rmSync(directory, { recursive: true, force: true })
  }
  onTestFinished(kill)
  const request = async (headers = {}) => (await fetch(`http://127.0.0.1:${port}/transmission/rpc`, { headers })).status
  const logIn = () => request({ authorization: `Basic ${btoa('anna:secret')}` })
  await expect.poll(logIn, { timeout: 20_000 }).toBe(LOGGED_IN)
  return { port, request, logIn, kill }
}

describe.skipIf(missingPeers('transmission-daemon'))('Debian’s Transmission', () => {
  test('Transmission refuses its owner after 100 requests without a password', async () => {
    const { request, logIn } = await startTransmission()
    for (let count = 0; count < 100; count += 1) await request()
    expect(await logIn()).toBe(403)
  })

  test.each([
    ['found', 'undecided'],
    ['found', 'ring'],
    ['added', 'ring'],
  ])(
    'a Transmission that was %s, with the choice %s, lets its owner in after 120 rounds, and its death is seen',
    async (origin, choice) => {
      const { port, logIn, kill } = await startTransmission()
      const { check } = watchOnLoopback({ port, origin, choice })
      expect(await check(120)).toMatchObject({ state: 'up' })
      expect(await logIn()).toBe(LOGGED_IN)
      await kill()
      expect(await check(1)).toMatchObject({ state: 'failing' })
    },
  )
})

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'
import type { NtfyMessage } from '../../src/lab/servers/channels/ntfy-publish-request.ts'
import { until } from '../e2e/site/until.ts'
import { reserveSubnet } from '../support/lab/network.ts'
import { peerPath } from './find-peer.ts'

/** The password of every user that a test adds. */
export const NTFY_PASSWORD = 'correct-horse'

/** Starts a real ntfy server for the current test. A closed one refuses whatever `ntfy access` has not allowed. */
export async function startNtfy({ isClosed = false } = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'watchdog-ntfy-'))
  const address = `${await reserveSubnet()}.1:25860`
  const url = `http://${address}`
  const access = isClosed ? { 'auth-file': join(directory, 'users.db'), 'auth-default-access': 'deny-all' } : {}
  // The test polls from the watchdog's address, and would otherwise spend its allowance.
  const settings = { 'listen-http': address, 'visitor-request-limit-burst': 100_000, ...access }
  const env = { PATH: process.env.PATH, NTFY_CONFIG_FILE: join(directory, 'server.yml'), NTFY_PASSWORD }
  writeFileSync(env.NTFY_CONFIG_FILE, JSON.stringify(settings))
  const child = spawn(peerPath('ntfy'), ['serve'], { env, stdio: ['ignore', 'ignore', 'pipe'] })
  const exited = once(child, 'exit')
  let log = ''
  child.stderr.on('data', (chunk) => (log += chunk))
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await exited
    rmSync(directory, { recursive: true, force: true })
  })
  const isServing = () =>
    fetch(`${url}/v1/health`).then(
      ({ ok }) => ok,
      () => false,
    )
  await until(() => child.exitCode !== null || isServing())
  if (!(await isServing())) throw new Error(`ntfy did not start:\n${log}`)
  return {
    url,
    administer: (command: 'user' | 'access', ...args: string[]) =>
      promisify(execFile)(peerPath('ntfy'), [command, ...args], { env }),
    async listMessages(topic: string, username?: string): Promise<NtfyMessage[]> {
      const headers =
        username === undefined ? undefined : { authorization: `Basic ${btoa(`${username}:${NTFY_PASSWORD}`)}` }
      const text = await (await fetch(`${url}/${topic}/json?poll=1`, { headers })).text()
      return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]))
    },
  }
}

/** Presses a button as a phone does, which adds no login. Returns the HTTP status. */
export async function pressButton(message: NtfyMessage | undefined, label: string): Promise<number> {
  const { url, method = 'POST', headers, body } = message?.actions?.find((action) => action.label === label) ?? {}
  if (url === undefined) throw new Error(`the message has no button "${label}"`)
  return (await fetch(url, { method, headers, body })).status
}

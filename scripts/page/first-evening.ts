import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SOCKET_NAME } from '../../src/api/socket-name.ts'
import { labPaths } from '../../src/app/lab/lab-directory.ts'
import { Client } from '../../src/cli/client.ts'
import { until } from '../../test/e2e/site/until.ts'
import { CommandLine, run } from '../../test/faces/command-line.ts'

const PROPOSALS = ['--watch-applications', '--restart-guests', '--start-failed-services', '--quiet-hours', '22-7']
const APPLICATION_COUNT = 7

/** Rehearses the first evening on one simulated node, as the manual does, and leaves its watchdog running. */
export async function rehearseFirstEvening(password: string): Promise<{ readonly url: string } & AsyncDisposable> {
  const env = { XDG_RUNTIME_DIR: mkdtempSync(join(tmpdir(), 'first-evening-')) }
  const lab = new CommandLine(['lab', '--single-node', '--fresh', '--stay'], env)
  async function close(): Promise<void> {
    lab.child.kill('SIGTERM')
    await lab.ended
    rmSync(env.XDG_RUNTIME_DIR, { recursive: true })
  }
  try {
    if (!(await until(() => lab.out.includes('--lab 1 setup')))) throw new Error(`The lab did not start:\n${lab.err}`)
    return { url: await setUp(env, password), [Symbol.asyncDispose]: close }
  } catch (error) {
    await close()
    throw error
  }
}

/** Accepts what `setup` proposes, and returns the address of the page. */
async function setUp(env: { readonly XDG_RUNTIME_DIR: string }, password: string): Promise<string> {
  async function runSetup(...args: string[]): Promise<string> {
    const { code, out, err } = await run(['--lab', '1', 'setup', ...args, '--yes'], env)
    if (code !== 0) throw new Error(`setup has failed:\n${out}${err}`)
    return out
  }
  const paths = labPaths(join(env.XDG_RUNTIME_DIR, 'proxmox-watchdog-lab'))
  const passwordFile = join(env.XDG_RUNTIME_DIR, 'password')
  writeFileSync(passwordFile, password, { mode: 0o600 })
  const channel = ['--channel-file', paths.webhook, '--channel-type', 'discord']
  const output = await runSetup(...PROPOSALS, ...channel, '--page-password-file', passwordFile)
  const url = /The web page is at (\S+)/.exec(output)?.[1]
  if (url === undefined) throw new Error(`setup has not named the page:\n${output}`)

  const client = new Client(join(paths.state, SOCKET_NAME))
  const isScanned = await until(async () => {
    const reply = await client.call('applications')
    return reply.ok && reply.value.guests.flatMap(({ applications }) => applications).length === APPLICATION_COUNT
  })
  if (!isScanned) throw new Error(`The scan has not found ${APPLICATION_COUNT} applications.`)
  await client.call('confirmApplications', { body: { by: 'admin' } })
  await runSetup('act')
  return url
}

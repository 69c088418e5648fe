import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { peer } from './find-peer.ts'

export type Alertmanager = {
  readonly url: string
  /** Returns everything written to standard error so far. */
  log(): string
  /** Stops the server as `systemctl stop` would, waits for `until`, and restarts it with the same port and data. */
  restart(until: () => Promise<unknown>): Promise<void>
  stop(): Promise<void>
}

/** Debian's Alertmanager reads its templates from this path, regardless of its configuration. */
const TEMPLATES = '/usr/share/prometheus/alertmanager/default.tmpl'

/** Returns the reason why a real Alertmanager cannot be started, or undefined if it can. */
export function alertmanagerMissing(): string | undefined {
  const found = peer('prometheus-alertmanager')
  if ('missing' in found) return found.missing
  const [program = '', ...line] = commandLine(found.path)
  const tried = spawnSync(program, [...line, '--version'])
  return tried.status === 0 ? undefined : 'its templates cannot be mounted in a namespace here'
}

/** An Alertmanager that was only unpacked gets its own `/usr/share` in a private mount namespace. */
function commandLine(program: string): string[] {
  if (existsSync(TEMPLATES)) return [program]
  const share = join(dirname(program), '..', 'root', 'usr', 'share')
  const user = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']
  const script = 'share=$1; shift; mount --bind "$share" /usr/share && exec "$@"'
  return ['unshare', ...user, '--mount', 'sh', '-c', script, 'sh', share, program]
}

/**
 * Starts Debian's Alertmanager on a free loopback port, with its own directory and without gossip. Resolves when it is
 * ready, and throws with its log if it fails to start.
 */
export async function startAlertmanager(config: string): Promise<Alertmanager> {
  const directory = mkdtempSync(join(tmpdir(), 'alertmanager-'))
  writeFileSync(join(directory, 'alertmanager.yml'), config)
  const remove = () => rmSync(directory, { recursive: true, force: true })
  let said = ''
  let running: Running
  try {
    running = await run(directory, '0')
  } catch (error) {
    remove()
    throw error
  }
  const { port } = running
  return {
    url: `http://127.0.0.1:${port}`,
    log: () => said + running.log(),
    async restart(until) {
      await running.end('SIGTERM')
      said += running.log()
      await until()
      running = await run(directory, port)
    },
    async stop() {
      await running.end('SIGKILL')
      remove()
    },
  }
}

type Running = {
  readonly port: string
  readonly log: () => string
  readonly end: (signal: NodeJS.Signals) => Promise<void>
}

async function run(directory: string, port: string): Promise<Running> {
  const found = peer('prometheus-alertmanager')
  if ('missing' in found) throw new Error(found.missing)
  const [program = '', ...line] = commandLine(found.path)
  const child = spawn(
    program,
    [
      ...line,
      `--config.file=${join(directory, 'alertmanager.yml')}`,
      `--storage.path=${join(directory, 'data')}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--cluster.listen-address=',
      '--log.level=debug',
    ],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  )
  let said = ''
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()))
  const end = (signal: NodeJS.Signals) => {
    child.kill(signal)
    return ended
  }
  const listens = new Promise<string>((resolve) => {
    child.stderr.setEncoding('utf8').on('data', (chunk) => {
      said += chunk
      const address = /address=127\.0\.0\.1:(\d+)/.exec(said)?.[1]
      if (address !== undefined) resolve(address)
    })
  })
  const listening = await Promise.race([listens, ended])
  if (typeof listening !== 'string') throw new Error(`Alertmanager did not start: ${said}`)
  while ((await fetch(`http://127.0.0.1:${listening}/-/ready`).catch(() => undefined))?.ok !== true) {
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
  return { port: listening, log: () => said, end }
}

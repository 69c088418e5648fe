import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { getBuiltProgramPath } from './built-program.ts'
import { readCpuSeconds } from './cpu.ts'

export const TOKEN = 'token-of-the-bench'
export const PORT = 18_994
/** A daemon is idle if it uses no more CPU time than this in a second. */
const IDLE_CPU_SECONDS = 0.05

/** Runs the built daemon with its alert webhook endpoints enabled and one outgoing webhook channel. */
export class AlertDaemon {
  readonly directory: string
  readonly #child: ChildProcess

  private constructor(directory: string, child: ChildProcess) {
    this.directory = directory
    this.#child = child
  }

  /**
   * Starts the daemon. `alerts` holds extra keys for the `alerts` section of the configuration, and `rate` is the rate
   * limit of the notification channel.
   */
  static async start(
    channelUrl: string,
    { alerts = '', rate = '{ burst: 10, every: 20ms }' } = {},
  ): Promise<AlertDaemon> {
    if (await isPortInUse()) throw new Error(`port ${PORT} is in use, so the benchmark would measure another program`)
    const directory = mkdtempSync(join(tmpdir(), 'bench-alerts-'))
    const file = join(directory, 'config.yaml')
    const lines = [
      `stateDirectory: ${join(directory, 'state')}`,
      `http: { listen: 127.0.0.1, port: ${PORT} }`,
      'hooks: { token: { env: HOOK_TOKEN } }',
      'channels:',
      `  - { name: sink, type: webhook, url: ${channelUrl}, rate: ${rate} }`,
      `alerts: { drill: { every: 0s }${alerts} }`,
    ]
    writeFileSync(file, `${lines.join('\n')}\n`)
    const env = { ...process.env, HOOK_TOKEN: TOKEN }
    const child = spawn(getBuiltProgramPath(), ['run', '--config', file], { env, stdio: 'ignore' })
    const daemon = new AlertDaemon(directory, child)
    while (!(await daemon.#isHealthy())) await sleep(50)
    return daemon
  }

  async stop(): Promise<void> {
    const exited = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    await exited
    rmSync(this.directory, { recursive: true, force: true })
  }

  async get<T>(path: string): Promise<T> {
    return (await (await fetch(`http://127.0.0.1:${PORT}${path}`)).json()) as T
  }

  /** Waits until the daemon has processed its inbox, and has stopped working on the messages. */
  async waitUntilIdle(): Promise<void> {
    while ((await this.get<{ inbox: number }>('/api/v1/alerting')).inbox > 0) await sleep(50)
    let before: number
    do {
      before = readCpuSeconds(this.#child.pid).self
      await sleep(1_000)
    } while (readCpuSeconds(this.#child.pid).self - before > IDLE_CPU_SECONDS)
  }

  /** Returns a memory figure from proc_pid_status(5) in megabytes. */
  readMemoryMb(field: 'VmHWM' | 'VmRSS'): number {
    const text = readFileSync(`/proc/${this.#child.pid}/status`, 'utf8')
    return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(text)?.[1] ?? 0) / 1024
  }

  async #isHealthy(): Promise<boolean> {
    if (this.#child.exitCode !== null) throw new Error(`the daemon has ended with ${this.#child.exitCode}`)
    return fetch(`http://127.0.0.1:${PORT}/api/v1/health`).then(
      ({ ok }) => ok,
      () => false,
    )
  }
}

/** Reports whether the port is in use, for example by a daemon that an earlier run left behind. */
async function isPortInUse(): Promise<boolean> {
  const socket = connect({ host: '127.0.0.1', port: PORT })
  const isListening = await once(socket, 'connect').then(
    () => true,
    () => false,
  )
  socket.destroy()
  return isListening
}

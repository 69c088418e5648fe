import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { basename, join } from 'node:path'
import { createInterface } from 'node:readline'
import { onTestFinished } from 'vitest'
import { PacedClock, SystemClock } from '../../src/app/system-clock.ts'
import type { Endpoint } from '../../src/clients/proxmox/api/endpoint.ts'
import type { ApiRequest } from '../../src/clients/proxmox/api/request.ts'
import type { ClusterClient } from '../../src/clients/proxmox/client/cluster-client.ts'
import { failure } from '../../src/core/result.ts'
import { rootOf } from './qemu.ts'

type Fields = Record<string, unknown>

/** A Unix socket that QEMU connects to for a line-based protocol: QMP, the guest agent protocol or qtest. */
export class QemuSocket {
  readonly path: string
  /** The names of QMP events. VSERPORT_CHANGE is listed only when a port is opened. */
  readonly events: string[] = []
  onEvent: (event: string) => void = () => {}
  readonly #socket: Promise<Socket>
  readonly #waiting = new Map<number, PromiseWithResolvers<Fields>>()

  constructor(path: string) {
    this.path = path
    const server = createServer().listen(path)
    onTestFinished(() => void server.close())
    this.#socket = once(server, 'connection').then(([socket]) => {
      // Errors are ignored because QEMU is killed at the end of each test.
      createInterface(socket)
        .on('line', (line) => this.#take(line))
        .on('error', () => {})
      return socket
    })
  }

  async write(line: string): Promise<void> {
    const socket = await this.#socket
    socket.write(`${line}\n`)
  }

  async execute(execute: string, parameters: Fields = {}): Promise<Fields> {
    const id = this.#waiting.size
    const answer = Promise.withResolvers<Fields>()
    this.#waiting.set(id, answer)
    await this.write(JSON.stringify({ execute, arguments: parameters, id }))
    return answer.promise
  }

  failWaiting(): void {
    for (const { reject } of this.#waiting.values()) reject(new Error('got timeout'))
  }

  #take(line: string): void {
    const { event, data, id, error, return: value } = JSON.parse(line.startsWith('{') ? line : '{}')
    if (data?.open === false) return
    if (event !== undefined) {
      this.events.push(event)
      this.onEvent(event)
    } else if (error === undefined) this.#waiting.get(id)?.resolve(value)
    else this.#waiting.get(id)?.reject(new Error(`Agent error: ${error.desc}`))
  }
}

function librariesOf(root: string, program: string): readonly string[] {
  const env = { ...process.env, LD_LIBRARY_PATH: globSync(join(root, '{usr/,}lib/*-linux-gnu{,/systemd}')).join(':') }
  return execFileSync('ldd', [program], { env, encoding: 'utf8' }).match(/\/\S+/g) ?? []
}

/** Debian's systemd and systemctl, without any units, for an initramfs. */
export function systemdFiles(): Record<string, Buffer> {
  const root = rootOf('systemctl')
  const files: Record<string, Buffer> = {}
  for (const path of ['lib/systemd/systemd', 'bin/systemctl']) {
    files[`/${path}`] = readFileSync(join(root, path))
    for (const library of librariesOf(root, join(root, path))) {
      files[library.startsWith('/lib64') ? library : `/lib/${basename(library)}`] = readFileSync(library)
    }
  }
  return files
}

/** The real guest agent and its libraries, for an initramfs. `/agent/run` starts it. */
export function agentFiles(): Record<string, string | Buffer> {
  const root = rootOf('qemu-ga')
  const program = join(root, 'usr/sbin/qemu-ga')
  const run = `#!/bin/sh
until ls /dev/vport*p1; do sleep 0.1; done
exec /agent/ld-linux-x86-64.so.2 --library-path /agent /agent/qemu-ga -p /dev/vport*p1 -t /run -f /run/agent.pid
`
  const files = [program, ...librariesOf(root, program)].map((path) => [`/agent/${basename(path)}`, readFileSync(path)])
  return { ...Object.fromEntries(files), '/agent/run': run }
}

type Bridged = { readonly qmp: QemuSocket; readonly agent?: QemuSocket; readonly agentRuns?: () => boolean }

/** Serves the API calls about VM 100 from a real QEMU and its agent, as PVE/API2/Qemu/Agent.pm does. */
export function bridge({ qmp, agent, agentRuns }: Bridged): ClusterClient {
  const answer = async ({ path, params = {} }: ApiRequest): Promise<unknown> => {
    if (path.endsWith('/pending')) return [{ key: 'watchdog', value: 'i6300esb' }]
    if (path.includes('/agent/')) {
      if (agent === undefined || !agentRuns?.()) throw new Error('QEMU guest agent is not running')
      return relay(agent, basename(path), params)
    }
    const { status } = await qmp.execute('query-status')
    const row = { vmid: 100, pid: 1, status: 'running', qmpstatus: status, 'running-qemu': '7.2.0' }
    return path.endsWith('/qemu') ? [row] : row
  }
  const call = (request: ApiRequest) =>
    answer(request).then(
      (data) => ({ ok: true, value: { data } }),
      (error) => failure('server-error', `pve1 answers 500: ${error.message}`),
    )
  // Deadlines are ten times as long, because an emulator on a busy machine is that slow.
  const [slow, real] = [new PacedClock(0.1), new SystemClock()]
  return {
    clock: { pace: 1, now: () => slow.now(), sleep: (ms, signal) => real.sleep(ms, signal) },
    request: (_kind, _node, use) => use({ call } as unknown as Endpoint),
    views: () => ({ cluster: 'home', views: {}, unreached: {} }),
  }
}

async function relay(agent: QemuSocket, command: string, params: Fields): Promise<unknown> {
  const decoded = (value: unknown) => atob(String(value ?? ''))
  switch (command) {
    case 'file-read': {
      const handle = await agent.execute('guest-file-open', { path: params.file })
      const read = await agent.execute('guest-file-read', { handle, count: 1024 * 1024 })
      await agent.execute('guest-file-close', { handle })
      return { content: decoded(read['buf-b64']) }
    }
    case 'exec': {
      const input = btoa(String(params['input-data']))
      return agent.execute('guest-exec', { path: params.command, 'input-data': input, 'capture-output': true })
    }
    case 'exec-status': {
      const status = await agent.execute('guest-exec-status', { pid: params.pid })
      return { ...status, 'out-data': decoded(status['out-data']), 'err-data': decoded(status['err-data']) }
    }
    default:
      return { result: await agent.execute(`guest-${command}`) }
  }
}

import { type ChildProcess, spawn } from 'node:child_process'
import { connect, type Server, type Socket } from 'node:net'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { LabError } from './lab-error.ts'

/**
 * The backlog of the lab's listening sockets. The accept queue holds backlog + 1 connections. A small backlog lets the
 * lab fill the queue with only a few connections.
 */
export const LISTEN_BACKLOG = 3
const MAX_FILLER_CONNECTIONS = LISTEN_BACKLOG + 4
const FILLER_CONNECT_TIMEOUT_MS = 40

/**
 * A listening socket with a full accept queue that is never drained. The kernel drops every further SYN, so connection
 * attempts time out, just as they would for a dead machine. This technique needs no privileges.
 */
export type Blackhole = { end(): Promise<void> }

/**
 * Takes over the listening socket of `server`, and resolves once connection attempts to that socket time out. The
 * socket is handed to a child process that never accepts connections. The child blocks reading a pipe from this
 * process, so it exits automatically if this process dies.
 */
export async function blackholePort(server: Server, address: string, port: number): Promise<Blackhole> {
  const child = await spawnSocketHolder(server)
  server.close()
  const fillers: Socket[] = []
  let isQueueFull = false
  while (!isQueueFull && fillers.length < MAX_FILLER_CONNECTIONS) {
    const filler = connect({ host: address, port })
    filler.on('error', () => {})
    fillers.push(filler)
    isQueueFull = !(await connectsWithinTimeout(filler))
  }
  const end = async () => {
    await killChild(child)
    for (const filler of fillers) filler.destroy()
  }
  if (isQueueFull) return { end }
  await end()
  throw new LabError(
    'cannot-hang',
    `cannot simulate a hang on ${address}:${port} because its accept queue does not fill`,
  )
}

async function connectsWithinTimeout(filler: Socket): Promise<boolean> {
  const controller = new AbortController()
  filler.once('connect', () => controller.abort())
  await setTimeout(FILLER_CONNECT_TIMEOUT_MS, undefined, { signal: controller.signal }).catch(() => {})
  // If the event loop was delayed, the timeout can fire before a pending `connect` event is delivered. Let the loop run
  // once more before checking the socket.
  await setImmediate()
  await setImmediate()
  return !filler.connecting
}

async function spawnSocketHolder(server: Server): Promise<ChildProcess> {
  // Node has no public API for the file descriptor of a listening socket.
  const handle = (server as unknown as { _handle?: { fd?: number } })._handle
  const fd = handle?.fd
  if (fd === undefined || fd < 0) throw new LabError('cannot-hang', 'the listening socket has no file descriptor')
  // The child is detached so that Ctrl-C in the terminal does not reach it. The lab kills the child itself during
  // shutdown.
  const child = spawn('cat', { stdio: ['pipe', 'ignore', 'ignore', fd], detached: true })
  await new Promise<void>((resolve, reject) => {
    child.once('spawn', resolve)
    child.once('error', (error) => reject(new LabError('cannot-hang', `cat cannot be started: ${error.message}`)))
  })
  child.stdin?.on('error', () => {})
  return child
}

async function killChild(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()))
  child.kill('SIGKILL')
  await exited
}

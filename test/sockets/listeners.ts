import { type ChildProcess, spawn } from 'node:child_process'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import type { KeyPair } from './certificate.ts'

/** A listener on loopback for one test. `close` also ends open connections. */
export type Listener = { readonly port: number; close(): Promise<void> }

/** Starts a TCP listener that passes each connection to `act`. */
export async function listener(act: (socket: Socket) => void, host = '127.0.0.1'): Promise<Listener> {
  return started(createServer(keeping(act)), host)
}

/** Starts a TLS listener that passes each connection to `act`. */
export async function tlsListener(act: (socket: Socket) => void, key: KeyPair): Promise<Listener> {
  return started(createTlsServer({ key: key.key, cert: key.cert }, act), '127.0.0.1')
}

function keeping(act: (socket: Socket) => void) {
  return (socket: Socket) => {
    socket.on('error', () => {})
    act(socket)
  }
}

function started(server: ReturnType<typeof createServer>, host: string): Promise<Listener> {
  const open = new Set<Socket>()
  server.on('connection', (socket: Socket) => {
    socket.on('error', () => {})
    open.add(socket)
    socket.on('close', () => open.delete(socket))
  })
  server.on('tlsClientError', () => {})
  server.on('secureConnection', (socket: Socket) => socket.on('error', () => {}))
  return new Promise((resolve) => {
    server.listen(0, host, () =>
      resolve({
        port: (server.address() as AddressInfo).port,
        close: () =>
          new Promise((done) => {
            for (const socket of open) socket.destroy()
            server.close(() => done())
          }),
      }),
    )
  })
}

/** Returns a loopback port on which nothing listens. */
export async function closedPort(): Promise<number> {
  const { port, close } = await listener(() => {})
  await close()
  return port
}

/**
 * Returns a port that never answers connections, like a host that has vanished. It is a listening socket with a full
 * queue, held by a program that never accepts. It needs no privileges.
 */
export async function blackhole(): Promise<Listener> {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, resolve))
  const { port } = server.address() as AddressInfo
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle
  const holder: ChildProcess = spawn('cat', [], { stdio: ['pipe', 'ignore', 'ignore', fd] })
  await new Promise((resolve) => holder.once('spawn', resolve))
  await new Promise((resolve) => server.close(resolve))
  const fillers: Socket[] = []
  // A backlog of 1 queues two connections. The handshake of the third stays unanswered, as intended.
  for (let i = 0; i < 3; i += 1) {
    const filler = connect({ port, host: '127.0.0.1' })
    filler.on('error', () => {})
    fillers.push(filler)
    if (i < 2) await new Promise((resolve) => filler.once('connect', resolve))
  }
  return {
    port,
    close: () =>
      new Promise((done) => {
        for (const filler of fillers) filler.destroy()
        holder.once('exit', () => done())
        holder.kill('SIGKILL')
      }),
  }
}

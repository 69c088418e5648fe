import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { expect, type TestContext, test } from 'vitest'
import { selfSigned } from '../../../test/sockets/certificate.ts'
import { NutConnection } from './connection.ts'

/** Sends one command to a server that passes its connections to `serve`, after STARTTLS if `isEncrypted` is set. */
async function command(
  context: TestContext,
  isEncrypted: boolean,
  serve: (socket: Socket, cancel: () => void) => void,
) {
  const call = new AbortController()
  const server = createServer((socket) => {
    const begin = () => serve(socket, () => call.abort())
    socket.on('error', () => {})
    if (isEncrypted) socket.once('data', () => socket.write('OK STARTTLS\n', begin))
    else begin()
  }).listen(0, '127.0.0.1')
  context.onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const tls = isEncrypted ? ({ verify: false } as const) : undefined
  const opened = await NutConnection.open(
    { name: 'pdu', upsName: 'pdu', host: '127.0.0.1', port, tls },
    3_600_000,
    call.signal,
  )
  return opened.ok ? opened.value.sendCommand('INSTCMD', 'pdu', 'outlet.1.load.off') : opened
}

test('cancelling a command resets the connection', async (context) => {
  const ended = Promise.withResolvers<unknown>()
  await command(context, false, (socket, cancel) =>
    socket.on('data', cancel).on('error', ended.resolve).on('close', ended.resolve),
  )
  expect(await ended.promise).toMatchObject({ code: 'ECONNRESET' })
})

test('a TLS handshake ends when it is cancelled', async (context) => {
  expect(await command(context, true, (socket, cancel) => socket.on('data', cancel))).toMatchObject({ ok: false })
})

test.for(['is cancelled', 'is hung up on', 'gets garbage'])(
  'a command over TLS that %s fails cleanly',
  async (how, context) => {
    const outcome = await command(context, true, (plain, cancel) => {
      const socket = new TLSSocket(plain, { isServer: true, ...selfSigned('upsd') }).on('error', () => {})
      socket.on('data', how === 'is cancelled' ? cancel : () => socket.end(how === 'gets garbage' ? '"\n' : ''))
    })
    expect(outcome).toMatchObject({ code: how === 'gets garbage' ? 'broken' : 'unreachable' })
  },
)

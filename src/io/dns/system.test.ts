import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { askNameServer } from './system.ts'

/** Answers the first `count` queries with this response code and no record. */
async function serve(responseCode: number, count = Number.POSITIVE_INFINITY) {
  const socket = createSocket('udp4')
  const queries: Buffer[] = []
  socket.on('message', (query, { port, address }) => {
    if (queries.push(query) > count) return
    const flags = Buffer.from([0x81, 0x80 | responseCode])
    socket.send([query.subarray(0, 2), flags, query.subarray(4)], port, address)
  })
  await once(socket.bind(0, '127.0.0.1'), 'listening')
  return { socket, queries, server: `127.0.0.1:${socket.address().port}` }
}

test.each(Object.entries({ NOERROR: 0, FORMERR: 1, SERVFAIL: 2, NXDOMAIN: 3, NOTIMP: 4, REFUSED: 5 }))(
  'the reply %s is an answer',
  async (_, responseCode) => {
    const { socket, server, queries } = await serve(responseCode)
    onTestFinished(() => void socket.close())
    expect(await askNameServer(server)).toMatchObject({ outcome: 'answered' })
    expect(queries[0].toString('latin1')).toContain('localhost')
  },
)

test.each(Object.entries({ NOERROR: 0, SERVFAIL: 2, REFUSED: 5 }))(
  'the reply %s is an answer even if no further query gets one',
  async (_, responseCode) => {
    const { socket, server } = await serve(responseCode, 1)
    onTestFinished(() => void socket.close())
    expect(await askNameServer(server)).toMatchObject({ outcome: 'answered' })
  },
)

test('a closed port has failed, and a query that cannot be sent proves nothing', async () => {
  const { socket, server } = await serve(0)
  await once(socket.close(), 'close')
  expect(await askNameServer(server)).toMatchObject({ outcome: 'failed' })
  expect(await askNameServer('no address')).toMatchObject({ outcome: 'unknown' })
})

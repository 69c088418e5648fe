import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { call, startTestServer, type TestServer, until } from '../../test/faces/serving.ts'
import { eventListSchema, eventSchema } from '../api/events.ts'

let served: TestServer
const open: ClientRequest[] = []
beforeEach(async () => {
  served = await startTestServer()
})
afterEach(async () => {
  for (const each of open.splice(0)) each.destroy()
  await served.close()
})

/** Opens a stream, and collects the events that it receives. */
async function follow(query = ''): Promise<{ seen: string[]; ids: (number | undefined)[]; gone: () => boolean }> {
  const outgoing = request({ socketPath: served.socketPath, path: `/api/v1/events/stream${query}` })
  open.push(outgoing)
  outgoing.on('error', () => {})
  const incoming = new Promise<IncomingMessage>((resolve) => outgoing.once('response', resolve))
  outgoing.end()
  const stream = (await incoming).setEncoding('utf8')
  expect(stream.headers['content-type']).toContain('text/event-stream')
  let text = ''
  let ended = false
  const seen: string[] = []
  const ids: (number | undefined)[] = []
  stream.on('data', (chunk) => {
    text += chunk
    const frames = text.split('\n\n')
    text = frames.pop() ?? ''
    for (const frame of frames) {
      const data = frame.split('\n').find((line) => line.startsWith('data: '))
      if (data === undefined) continue
      const one = eventSchema.parse(JSON.parse(data.slice(6)))
      seen.push(one.sentence)
      ids.push(one.id)
    }
  })
  stream.on('close', () => {
    ended = true
  })
  await until(() => served.daemon.listeners >= 2)
  return { seen, ids, gone: () => ended }
}

describe('the event stream', () => {
  it('the event stream sends new events once each and in order', async () => {
    served.daemon.report('watchdog-started', 'before')
    const { seen, ids } = await follow()
    for (const name of ['one', 'two', 'three']) served.daemon.report('host-up', name)
    await until(() => seen.length === 3)
    served.daemon.report('host-up', 'four')
    await until(() => seen.length === 4)
    expect(seen).toEqual(['one', 'two', 'three', 'four'])
    expect(ids).toEqual([2, 3, 4, 5])
  })

  it('the event stream sends missed events first', async () => {
    for (let number = 1; number <= 700; number += 1) served.daemon.report('host-up', `event ${number}`)
    const { seen } = await follow('?after=10')
    served.daemon.report('host-up', 'now')
    await until(() => seen.length >= 691)
    expect([seen[0], seen[689], seen[690], seen.length]).toEqual(['event 11', 'event 700', 'now', 691])
  })

  it('the event stream can be filtered by host', async () => {
    const { seen } = await follow('?host=pve1')
    served.daemon.report('host-up', 'other', { host: 'pve2' })
    served.daemon.report('host-up', 'mine', { host: 'pve1' })
    await until(() => seen.length === 1)
    expect(seen).toEqual(['mine'])
  })

  it('the event stream keeps working when the store cannot be written', async () => {
    const { seen, ids } = await follow()
    served.daemon.storeWorks = false
    served.daemon.report('store-unavailable', 'The disk is full.')
    await until(() => seen.length === 1)
    served.daemon.storeWorks = true
    served.daemon.report('store-recovered', 'There is room again.')
    await until(() => seen.length === 2)
    expect(ids).toEqual([undefined, 1])
  })

  it('the event stream unsubscribes when its client disconnects', async () => {
    await follow()
    for (const each of open.splice(0)) each.destroy()
    await until(() => served.daemon.listeners === 1)
  })

  it('the event stream ends when the server closes', async () => {
    const { gone } = await follow()
    await served.http.close()
    await until(gone)
  })

  it('the number of open event streams is limited', async () => {
    for (let count = 0; count < 64; count += 1) await follow()
    await until(() => served.daemon.listeners === 65)
    expect(await call(served.socketPath, 'GET', '/api/v1/events/stream')).toMatchObject({ status: 429 })
  })
})

it('the events of a host include those of the guests on it, in the history and in the stream', async () => {
  const { seen } = await follow('?host=pve2')
  for (const guestHost of ['pve1', 'pve2'])
    served.daemon.report('guest-hung', `A VM on ${guestHost} hangs.`, { facts: { guestHost } })
  served.daemon.report('host-up', 'pve2 responds.', { host: 'pve2' })
  await until(() => seen.includes('pve2 responds.'))
  expect(seen).toEqual(['A VM on pve2 hangs.', 'pve2 responds.'])
  const { events } = eventListSchema.parse(await (await fetch(`${served.url}/api/v1/events?host=pve2`)).json())
  expect(events.map(({ sentence }) => sentence)).toEqual(seen)
})

import { createSocket, type Socket } from 'node:dgram'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { HostLineBuffer } from './line-buffer.ts'
import { SenderAddressMap } from './senders.ts'
import type { NetconsoleLine } from './settings.ts'
import { type NetconsoleDeps, type NetconsoleSink, openNetconsole } from './sink.ts'

let sender: Socket
let received: [string, NetconsoleLine][]
let sinks: NetconsoleSink[]
beforeEach(async () => {
  received = []
  sinks = []
  sender = createSocket('udp4')
  await new Promise<void>((resolve) => sender.bind(0, '127.0.0.1', resolve))
})
afterEach(async () => {
  await Promise.all(sinks.map((sink) => sink.close()))
  await new Promise<void>((resolve) => sender.close(() => resolve()))
})

const PVE1 = { name: 'pve1', address: '127.0.0.1' }

async function open(hosts = [PVE1], parts: Partial<NetconsoleDeps> = {}): Promise<NetconsoleSink> {
  const opening = await openNetconsole(
    { listen: '127.0.0.1', port: 0, hosts },
    { wallMs: () => 1_700_000_000_000, onLine: (host, line) => received.push([host, line]), ...parts },
  )
  if (!opening.ok) throw new Error(opening.sentence)
  sinks.push(opening.sink)
  return opening.sink
}

const send = (sink: NetconsoleSink, text: string) =>
  new Promise<void>((resolve, reject) => {
    sender.send(text, sink.port, '127.0.0.1', (error) => (error === null ? resolve() : reject(error)))
  })
async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 2))
}

describe('the sink', () => {
  it('the sink keeps plain and extended messages from a known host and reports each line once', async () => {
    const sink = await open()
    await send(sink, '[ 5401.200000] Kernel panic - not syncing: Fatal exception\n')
    await send(sink, '2,471,28773688,-;softdog: Initiating system reboot\n')
    await until(() => received.length === 2)
    expect(received.map(([host, { text }]) => [host, text])).toEqual([
      ['pve1', '[ 5401.200000] Kernel panic - not syncing: Fatal exception'],
      ['pve1', '[   28.773688] softdog: Initiating system reboot'],
    ])
    expect(sink.lines('pve1', 1_700_000_000_000)).toHaveLength(2)
    expect(sink.lines('pve1', 1_700_000_000_001)).toEqual([])
    expect(sink.lines('pve2', 0)).toEqual([])
    expect(sink.stats()).toEqual({
      hosts: { pve1: { lines: 2, dropped: 0, lastAtMs: 1_700_000_000_000 } },
      unknownSenderCount: 0,
      unknownSenders: [],
    })
  })

  it('the sink reassembles fragments and times out on a lost one', async () => {
    const sink = await open()
    await send(sink, '6,416,1758426,-,ncfrag=0/31;the first chunk,')
    await send(sink, '6,417,1758427,-,ncfrag=0/31;another that never')
    await send(sink, '6,416,1758426,-,ncfrag=16/31; the 2nd chunk.')
    await until(() => received.length === 2)
    expect(received.map(([, { text }]) => text)).toEqual([
      '[    1.758426] the first chunk, the 2nd chunk.',
      '[    1.758427] another that never [...]',
    ])
  })

  it('the sink counts and discards datagrams from unknown senders', async () => {
    const sink = await open([{ name: 'pve1', address: '192.0.2.1' }])
    for (let each = 0; each < 3; each += 1) await send(sink, '2,471,28773688,-;softdog: Initiating system reboot\n')
    await until(() => sink.stats().unknownSenderCount === 3)
    expect(sink.stats()).toEqual({ hosts: {}, unknownSenderCount: 3, unknownSenders: ['127.0.0.1'] })
    expect(received).toEqual([])
    await sink.setHosts([PVE1])
    await send(sink, 'x')
    await until(() => received.length === 1)
  })

  it('the sink recognises hosts that are configured by name', async () => {
    const sink = await open([{ name: 'pve1', address: 'pve1.example' }], { lookup: async () => ['127.0.0.1'] })
    await sink.setHosts([{ name: 'pve1', address: 'pve1.example' }])
    await send(sink, 'x')
    await until(() => received.length === 1)
  })

  it('the sink explains why it cannot listen and releases its socket', async () => {
    const first = await open()
    const again = await openNetconsole({ listen: '127.0.0.1', port: first.port, hosts: [] }, { wallMs: () => 0 })
    expect(again).toEqual({
      ok: false,
      code: 'EADDRINUSE',
      sentence: `The netconsole receiver cannot listen on 127.0.0.1, UDP port ${first.port}: the port is already in use.`,
    })
    const { port } = first
    await first.close()
    await first.close()
    const next = await openNetconsole({ listen: '127.0.0.1', port, hosts: [] }, { wallMs: () => 0 })
    if (!next.ok) throw new Error(next.sentence)
    sinks.push(next.sink)
    expect(await openNetconsole({ listen: '192.0.2.77', port: 0, hosts: [] }, { wallMs: () => 0 })).toMatchObject({
      ok: false,
      code: 'EADDRNOTAVAIL',
    })
  })

  it('the sink flushes incomplete messages when it is closed', async () => {
    const sink = await open()
    await send(sink, '6,416,1758426,-,ncfrag=0/31;the first chunk,')
    await send(sink, 'mark')
    await until(() => received.length === 1)
    await sink.close()
    expect(received[1]?.[1].text).toBe('[    1.758426] the first chunk, [...]')
  })
})

describe('the lines of one host', () => {
  it('the line buffer is bounded in count and size and keeps the newest lines', () => {
    const lines = new HostLineBuffer()
    for (let index = 0; index < 5_000; index += 1) lines.add({ atMs: index, text: `line ${index}` }, index * 10)
    expect(lines.linesSince(0)).toHaveLength(1_000)
    expect(lines.linesSince(0).at(-1)?.text).toBe('line 4999')
    for (let index = 0; index < 900; index += 1) lines.add({ atMs: 5_000 + index, text: 'x'.repeat(1_000) }, index * 10)
    const kept = lines.linesSince(0)
    expect(kept.reduce((sum, { text }) => sum + text.length, 0)).toBeLessThanOrEqual(256 * 1024)
    expect(kept.length).toBeGreaterThan(200)
  })

  it('the line buffer drops lines above the rate limit', () => {
    const lines = new HostLineBuffer()
    const taken = Array.from({ length: 6_000 }, () => lines.add({ atMs: 0, text: 'x' }, 100)).filter(Boolean)
    expect(taken).toHaveLength(5_000)
    expect(lines.stats.dropped).toBe(1_000)
    expect(lines.add({ atMs: 0, text: 'x' }, 1_101)).toBe(true)
  })
})

describe('senders', () => {
  it('a sender is identified by its address, including an IPv4-mapped one', async () => {
    const found: Record<string, string[]> = { 'pve2.example': ['192.0.2.2', '2001:db8::2'] }
    const senders = new SenderAddressMap(
      [
        { name: 'pve1', address: '192.0.2.1' },
        { name: 'pve2', address: 'pve2.example' },
        { name: 'pve3', address: 'FE80::3' },
        { name: 'late', address: '192.0.2.1' },
      ],
      async (name) => found[name] ?? [],
    )
    expect(senders.findHostName('192.0.2.1')).toBe('pve1')
    expect(senders.findHostName('::ffff:192.0.2.1')).toBe('pve1')
    expect(senders.findHostName('fe80::3%eth0')).toBe('pve3')
    expect(senders.findHostName('192.0.2.2')).toBeUndefined()
    await senders.resolve()
    expect(senders.findHostName('2001:db8::2')).toBe('pve2')
    // When the name server fails, the known addresses are kept.
    delete found['pve2.example']
    await senders.resolve()
    expect(senders.findHostName('192.0.2.2')).toBe('pve2')
  })
})

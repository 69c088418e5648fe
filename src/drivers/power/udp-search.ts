import { createSocket, type RemoteInfo } from 'node:dgram'
import type { DeviceOutcome } from '../../ports/power-device.ts'
import { failed } from './verified-device.ts'

/**
 * Datagrams can be lost, so the queries are sent three times. The send times are given as fractions of the search
 * duration.
 */
const SEND_TIME_FRACTIONS = [0, 1 / 6, 1 / 3]
const MAX_DEVICES = 1024

export type UdpSearchOptions<Found> = {
  /** The name of the search target in error messages, such as `Kasa devices`. */
  readonly targetDescription: string
  /** The local IP address to send from, which also selects the network interface. */
  readonly bindAddress?: string
  /** The destination, which is a broadcast or multicast address or the address of one device. */
  readonly address: string
  readonly queries: readonly { readonly port: number; readonly datagram: Uint8Array }[]
  readonly waitMs: number
  readonly signal?: AbortSignal
  /** Parses the devices in a response. `previous` is the device already found at the sender's address, if any. */
  read(datagram: Buffer, from: RemoteInfo, previous: Found | undefined): readonly Found[]
}

/** Searches a network and returns the devices that respond within `waitMs`, one per address. */
export async function searchByUdp<Found extends { readonly address: string }>(
  search: UdpSearchOptions<Found>,
): Promise<DeviceOutcome<readonly Found[]>> {
  const { address, bindAddress, waitMs, signal } = search
  const found = new Map<string, Found>()
  const done = Promise.withResolvers<NodeJS.ErrnoException | undefined>()
  const end = () => done.resolve(undefined)
  const socket = createSocket('udp4').on('error', done.resolve)
  socket.on('message', (datagram, from) => {
    for (const device of search.read(datagram, from, found.get(from.address))) {
      if (found.size < MAX_DEVICES || found.has(device.address)) found.set(device.address, device)
    }
  })
  const sendQueries = () => {
    for (const { port, datagram } of search.queries)
      socket.send(datagram, port, address, (error) => error && done.resolve(error))
  }
  const timers = [setTimeout(end, waitMs)]
  if (signal?.aborted) end()
  signal?.addEventListener('abort', end)
  socket.bind({ port: 0, address: bindAddress }, () => {
    socket.setBroadcast(true)
    if (bindAddress !== undefined) socket.setMulticastInterface(bindAddress)
    timers.push(...SEND_TIME_FRACTIONS.map((fraction) => setTimeout(sendQueries, fraction * waitMs)))
  })
  const error = await done.promise
  for (const timer of timers) clearTimeout(timer)
  signal?.removeEventListener('abort', end)
  socket.close()
  if (error === undefined) return { ok: true, value: [...found.values()] }
  return failed('unreachable', `could not search for ${search.targetDescription} on ${address}: ${error.code}`)
}

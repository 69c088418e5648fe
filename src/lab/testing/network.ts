import { once } from 'node:events'
import { createServer } from 'node:net'

/**
 * A process reserves a subnet by listening on this host number and port in it. No lab server or daemon uses this
 * address.
 */
const RESERVATION = { host: 254, port: 8001 }

let next = process.pid
/**
 * Reserves a loopback /24 for the lifetime of this process, so that no other lab in any process uses it. It starts at
 * 127.128, because the default subnet of the lab is below that.
 */
export async function claimNetwork(): Promise<string> {
  for (;;) {
    next += 1
    const network = `127.${128 + (Math.floor(next / 256) % 127)}.${next % 256}`
    if (await hasReserved(network)) return network
  }
}

async function hasReserved(network: string): Promise<boolean> {
  const server = createServer().unref().listen(RESERVATION.port, `${network}.${RESERVATION.host}`)
  try {
    await once(server, 'listening')
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false
    throw error
  }
}

/** These options make a lab listen on any free ports. */
export const FREE_PORTS = { https: 0, banner: 0, gateway: 0, klap: 0, legacy: 0, klapDiscovery: 0, upsd: 0 }

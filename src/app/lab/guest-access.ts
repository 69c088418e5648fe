import type { ApplicationReply } from '../../core/state/features/applications.ts'
import type { ApplicationTarget } from '../../engine/guests/applications/probes.ts'
import type { GuestAccess } from '../proxmox/deps.ts'

export type LabEndpoint = { readonly address: string; readonly port: number }

/**
 * Confines the probes of guests to the lab's own web servers. On loopback, any other port could be a service of this
 * machine, and even a dead guest would reply to a ping.
 */
export function createGuestAccess(endpoints: readonly LabEndpoint[]): GuestAccess {
  const isServed = (target: ApplicationTarget) =>
    endpoints.some(({ address, port }) => address === target.host && port === target.port)
  return {
    addresses: new Set(endpoints.map(({ address }) => address)),
    ping: async () => ({ responded: [], unresponsive: [] }),
    async probe(targets, send) {
      const replies = await send(targets.filter(isServed))
      const refusals = targets.filter((target) => !isServed(target)).map((target) => [target, refuse(target)] as const)
      return new Map([...replies, ...refusals])
    },
  }
}

function refuse({ host }: ApplicationTarget): ApplicationReply {
  return { outcome: 'failed', detail: 'the lab has nothing on this port', address: host, isReachable: true }
}

import type { ApplicationReply } from '../../core/state/features/applications.ts'
import type { ApplicationTarget } from '../../engine/guests/applications/probes.ts'
import type { GuestAccess } from '../proxmox/deps.ts'

export type LabEndpoint = {
  readonly address: string
  readonly port: number
  /** The port at which the watchdog sees the application, if that differs. Its probes are forwarded to `port`. */
  readonly apparentPort?: number
}

/**
 * Confines the probes of guests to the lab's own web servers. On loopback, any other port could be a service of this
 * machine, and even a dead guest would reply to a ping.
 */
export function createGuestAccess(endpoints: readonly LabEndpoint[]): GuestAccess {
  const forward = (target: ApplicationTarget) => {
    const endpoint = endpoints.find(
      ({ address, port, apparentPort = port }) => address === target.host && apparentPort === target.port,
    )
    return endpoint === undefined || target.protocol === 'dns' ? undefined : { ...target, port: endpoint.port }
  }
  return {
    addresses: new Set(endpoints.map(({ address }) => address)),
    ping: async () => ({ responded: [], unresponsive: [] }),
    forward,
    async probe(targets, send) {
      const replies = new Map<ApplicationTarget, ApplicationReply>()
      const originals = new Map<ApplicationTarget, ApplicationTarget>()
      for (const target of targets) {
        const forwarded = forward(target)
        if (forwarded === undefined) replies.set(target, refuse(target))
        else originals.set(forwarded, target)
      }
      for (const [sent, reply] of await send([...originals.keys()])) replies.set(originals.get(sent) ?? sent, reply)
      return replies
    },
  }
}

function refuse({ host }: ApplicationTarget): ApplicationReply {
  return { outcome: 'failed', detail: 'the lab has nothing on this port', address: host, isReachable: true }
}

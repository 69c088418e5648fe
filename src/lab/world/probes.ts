import { findApplicationFailure } from './cluster/applications.ts'
import { isGuestServing } from './cluster/serving.ts'
import type { Cluster, Guest } from './cluster/types.ts'
import { isWebPortClosed } from './hosts.ts'
import type { Host, HostState } from './machines.ts'
import type { World } from './types.ts'

export type SimulatedProbeKind = 'icmp' | 'tcp' | 'banner' | 'http'
export type SimulatedProbeResult = {
  readonly says: 'life' | 'silence'
  readonly proves: 'kernel' | 'userland' | 'none'
  /** Whether the TCP handshake with a guest's application succeeded. */
  readonly isConnected?: true
  readonly hasTimedOut?: true
  readonly httpStatus?: number
}

const NO_REPLY: SimulatedProbeResult = { says: 'silence', proves: 'none' }
const KERNEL_REPLY: SimulatedProbeResult = { says: 'life', proves: 'kernel' }
const USERLAND_REPLY: SimulatedProbeResult = { says: 'life', proves: 'userland' }

/**
 * Returns the result of probing a host. The probe is sent by the host `from`, or by the watchdog if `from` is omitted.
 * A fault in the watchdog's network affects only the watchdog's own probes.
 *
 * If user space has hung, the host accepts `banner` and `http` connections but sends no response. Such a result proves
 * that the kernel is running, but not that user space is.
 */
export function simulateProbe(world: World, host: Host, kind: SimulatedProbeKind, from?: Host): SimulatedProbeResult {
  const isProberOffline =
    from === undefined ? world.isWatchdogIsolated : from.isNetworkDown || !isKernelRunning(from.state)
  if (isProberOffline || host.isNetworkDown) return NO_REPLY
  switch (host.state) {
    case 'up':
      if (kind === 'http' && isWebPortClosed(host)) return KERNEL_REPLY
      return kind === 'icmp' || kind === 'tcp' ? KERNEL_REPLY : USERLAND_REPLY
    case 'wedged':
      return KERNEL_REPLY
    case 'booting':
      return kind === 'icmp' && world.nowMs - host.sinceMs >= host.kernelBootMs ? KERNEL_REPLY : NO_REPLY
    case 'shutting-down':
      // systemd stops pveproxy only after the guests.
      if (kind === 'http' && world.nowMs < host.sinceMs + host.guestShutdownMs)
        return isWebPortClosed(host) ? KERNEL_REPLY : USERLAND_REPLY
      return kind === 'icmp' ? KERNEL_REPLY : NO_REPLY
    default:
      return NO_REPLY
  }
}

/** Returns the result of probing a port of a guest, provided that the network reaches it. */
export function simulatePortProbe(
  world: World,
  cluster: Cluster,
  guest: Guest,
  kind: 'http' | 'https' | 'tcp',
  port: number,
): SimulatedProbeResult {
  const application = guest.applications.find((each) => each.port === port)
  if (application === undefined) return isGuestServing(cluster, guest) ? KERNEL_REPLY : NO_REPLY
  const { protocol = 'http', status = 200, plainStatus } = application
  const failure = findApplicationFailure(world, cluster, guest, application)
  if (failure === 'drop') return NO_REPLY
  if (failure === 'refuse') return KERNEL_REPLY
  if (failure === 'timeout' && kind !== 'tcp') return { ...KERNEL_REPLY, isConnected: true, hasTimedOut: true }
  if (kind === 'http' && plainStatus !== undefined)
    return { ...USERLAND_REPLY, isConnected: true, httpStatus: plainStatus }
  if (failure === 'timeout' || kind === 'tcp' || kind !== protocol) return { ...KERNEL_REPLY, isConnected: true }
  return { ...USERLAND_REPLY, isConnected: true, httpStatus: failure ?? status }
}

/** Returns what becomes of a DNS query to a guest, provided that the network reaches it. */
export function simulateQuery(world: World, cluster: Cluster, guest: Guest): 'reply' | 'refusal' | 'silence' {
  const server = guest.applications.find(({ protocol }) => protocol === 'dns')
  if (server === undefined) return isGuestServing(cluster, guest) ? 'refusal' : 'silence'
  const failure = findApplicationFailure(world, cluster, guest, server)
  if (failure === undefined) return 'reply'
  return failure === 'drop' || failure === 'timeout' ? 'silence' : 'refusal'
}

/** Returns the result of probing the gateway, which the watchdog uses to check its own network. */
export function simulateGatewayProbe(world: World): SimulatedProbeResult {
  // If the lab has a UPS, the gateway is powered by it.
  const isGatewayPowered = world.mainsOn || world.upses.some(({ output }) => output)
  return world.gatewayUp && isGatewayPowered && !world.isWatchdogIsolated ? KERNEL_REPLY : NO_REPLY
}

function isKernelRunning(state: HostState): boolean {
  return state === 'up' || state === 'wedged'
}

import type { HostPolicy, Policy } from '../state/policy.ts'

/**
 * Returns the hosts whose address or probes differ between two configurations. The existing probe results of these
 * hosts are no longer valid.
 */
export function findReaddressedHosts(before: Policy, after: Policy): string[] {
  const previousHosts = new Map(before.hosts.map((host) => [host.name, host]))
  return after.hosts.filter((host) => isReaddressed(previousHosts.get(host.name), host)).map(({ name }) => name)
}

function isReaddressed(before: HostPolicy | undefined, after: HostPolicy): boolean {
  if (before === undefined) return false
  const probeSignature = ({ channels }: HostPolicy) => channels.map(({ name, proves }) => `${name}=${proves}`).join()
  return before.address !== after.address || probeSignature(before) !== probeSignature(after)
}

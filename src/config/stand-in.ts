import type { Configuration, ProbeConfiguration } from './configuration.ts'
import { isLoopback } from './own-address.ts'

/**
 * By which probe the default gateway is asked where no reference is configured; undefined where it is not: one is
 * configured, no host is asked by ICMP, the gateway is itself a host, or it lies on the way to none.
 */
export function standInProbe(
  { references, hosts }: Configuration,
  gateway: string | undefined,
): ProbeConfiguration | undefined {
  if (references.length > 0 || gateway === undefined || hosts.some(({ address }) => address === gateway))
    return undefined
  if (hosts.every(({ address }) => isLoopback(address))) return undefined
  return hosts.flatMap(({ channels }) => channels).find(({ kind }) => kind === 'icmp')
}

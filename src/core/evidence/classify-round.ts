import type { Evidence } from '../state/features/evidence.ts'
import type { HostPolicy } from '../state/policy.ts'

/** The result of one probe round for one host, before the failure threshold is applied. */
export type RoundResult = 'up' | 'kernel-only' | 'silent' | 'unknown'

type ProbedHost = Pick<HostPolicy, 'channels'>

/**
 * Combines one round of probe results for a host. Returns `kernel-only` if the kernel replies but the services do not.
 * Returns `silent` only if all probes ran correctly and got no reply. A probe is ignored if its reply would not prove
 * that the host is alive.
 */
export function classifyRound(host: ProbedHost, results: readonly Evidence[]): RoundResult {
  let hasKernelReply = false
  let hasBrokenProbe = false
  let noReply = false
  let noUserlandReply = false
  for (const result of results) {
    if (result.says === 'life') {
      if (result.proves === 'userland') return 'up'
      if (result.proves === 'kernel') hasKernelReply = true
      if (result.proves === 'kernel' && getProbeLevel(host, result.channel) === 'userland') noUserlandReply = true
    } else if (result.says === 'probe-broken') {
      if (getProbeLevel(host, result.channel) !== 'none') hasBrokenProbe = true
    } else if (getProbeLevel(host, result.channel) !== 'none') {
      noReply = true
      if (getProbeLevel(host, result.channel) === 'userland') noUserlandReply = true
    }
  }
  if (noReply && !hasBrokenProbe && !allProbesRan(host, results)) hasBrokenProbe = true
  if (hasKernelReply) return noUserlandReply && !hasBrokenProbe ? 'kernel-only' : 'up'
  return noReply && !hasBrokenProbe ? 'silent' : 'unknown'
}

function allProbesRan(host: ProbedHost, results: readonly Evidence[]): boolean {
  return host.channels.every(({ name, proves }) => proves === 'none' || results.some(({ channel }) => channel === name))
}

function getProbeLevel(host: ProbedHost, probeName: string): 'kernel' | 'userland' | 'none' {
  for (const probe of host.channels) if (probe.name === probeName) return probe.proves
  return 'none'
}

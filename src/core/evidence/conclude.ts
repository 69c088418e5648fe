import type { Evidence } from '../state/features/evidence.ts'
import type { HostPolicy } from '../state/policy.ts'

/** The result of one probe round for one host, before the failure threshold is applied. */
export type RoundResult = 'up' | 'kernel-only' | 'silent' | 'unknown'

/**
 * Combines one round of probe results for a host. The result is `kernel-only` if the kernel replies but the services do
 * not. The result is `silent` only if every probe that could prove the host alive ran correctly and got no reply.
 */
export function classifyRound(host: HostPolicy, answers: readonly Evidence[]): RoundResult {
  let kernelLife = false
  let broken = false
  let noReply = false
  let noUserlandReply = false
  for (const answer of answers) {
    if (answer.says === 'life') {
      if (answer.proves === 'userland') return 'up'
      if (answer.proves === 'kernel') kernelLife = true
      if (answer.proves === 'kernel' && proofLevelOfProbe(host, answer.channel) === 'userland') noUserlandReply = true
    } else if (answer.says === 'probe-broken') {
      if (proofLevelOfProbe(host, answer.channel) !== 'none') broken = true
    } else if (proofLevelOfProbe(host, answer.channel) !== 'none') {
      noReply = true
      if (proofLevelOfProbe(host, answer.channel) === 'userland') noUserlandReply = true
    }
  }
  if (noReply && !broken && !allProbesRan(host, answers)) broken = true
  if (kernelLife) return noUserlandReply && !broken ? 'kernel-only' : 'up'
  return noReply && !broken ? 'silent' : 'unknown'
}

function allProbesRan(host: HostPolicy, answers: readonly Evidence[]): boolean {
  return host.channels.every(({ name, proves }) => proves === 'none' || answers.some(({ channel }) => channel === name))
}

function proofLevelOfProbe(host: HostPolicy, channel: string): 'kernel' | 'userland' | 'none' {
  for (const known of host.channels) if (known.name === channel) return known.proves
  return 'none'
}

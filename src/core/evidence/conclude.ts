import type { Evidence } from '../state/features/evidence.ts'
import type { HostPolicy } from '../state/policy.ts'

/** What one round says of one host, before it is counted over rounds. */
export type Conclusion = 'up' | 'kernel-only' | 'silent' | 'unknown'

/**
 * Weighs one host's answers of one round. Life counts for what it proves: a kernel that answers while every working
 * userland probe gets no reply is `kernel-only`. Silence counts only when every probe that could prove life was asked and
 * worked.
 */
export function conclude(host: HostPolicy, answers: readonly Evidence[]): Conclusion {
  let kernelLife = false
  let broken = false
  let noReply = false
  let noUserlandReply = false
  for (const answer of answers) {
    if (answer.says === 'life') {
      if (answer.proves === 'userland') return 'up'
      if (answer.proves === 'kernel') kernelLife = true
      if (answer.proves === 'kernel' && probeProves(host, answer.channel) === 'userland') noUserlandReply = true
    } else if (answer.says === 'probe-broken') {
      if (probeProves(host, answer.channel) !== 'none') broken = true
    } else if (probeProves(host, answer.channel) !== 'none') {
      noReply = true
      if (probeProves(host, answer.channel) === 'userland') noUserlandReply = true
    }
  }
  if (noReply && !broken && !allAsked(host, answers)) broken = true
  if (kernelLife) return noUserlandReply && !broken ? 'kernel-only' : 'up'
  return noReply && !broken ? 'silent' : 'unknown'
}

function allAsked(host: HostPolicy, answers: readonly Evidence[]): boolean {
  return host.channels.every(({ name, proves }) => proves === 'none' || answers.some(({ channel }) => channel === name))
}

function probeProves(host: HostPolicy, channel: string): 'kernel' | 'userland' | 'none' {
  for (const known of host.channels) if (known.name === channel) return known.proves
  return 'none'
}

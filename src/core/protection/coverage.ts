import type { HoldTarget } from '../actions/hold-rules.ts'
import { type ActionPurpose, listActiveHolds } from '../actions/holds.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import { formatCount, formatShortList } from '../format.ts'
import type { Risk } from '../risk-catalog/risk.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'

// This folder tells the owner what the watchdog would repair now. It decides nothing.

export type ProtectionInputs = {
  readonly state: State
  readonly now: Instant
  readonly clusters: readonly ClusterContext[]
  /** All risks, including the accepted ones. */
  readonly risks: readonly Risk[]
}

export type Coverage = {
  readonly state: 'on' | 'partial' | 'watched' | 'dry-run' | 'paused' | 'blocked' | 'off' | 'unknown'
  readonly sentence: string
  /** The arguments of the proxmox-watchdog command that turns on what is missing, or explains what blocks it. */
  readonly command?: string
  /** Says why a second kind of repair would not be made. It does not affect `state`. */
  readonly omission?: Pick<Coverage, 'sentence' | 'command'>
}

/** A guest or a host. `gap` says why it would not be repaired. */
export type Subject = { readonly name: string; readonly gap?: Coverage }

export const UNREAD: Coverage = { state: 'unknown', sentence: 'There is no recent data from Proxmox.' }

export function findHoldGap(
  { state, now }: ProtectionInputs,
  purpose: ActionPurpose,
  target: HoldTarget,
): Coverage | undefined {
  // A follower shows what the leader will do.
  const hold = listActiveHolds(state, purpose, target, now).find(({ code }) => code !== 'not-leader')
  if (hold === undefined) return undefined
  const { code, sentence } = hold
  if (code === 'dry-run')
    return { state: 'dry-run', sentence, command: state.policy.mode === 'act' ? 'resume' : 'setup act' }
  if (code === 'paused' || code === 'maintenance')
    return { state: 'paused', sentence: 'Waits for a pause or planned work to end.' }
  return { state: 'blocked', sentence }
}

/** Sums up the subjects. `repair` completes a sentence that begins like "3 guests are", or words all of it. */
export function summarizeCoverage(
  subjects: readonly Subject[],
  noun: string,
  repair: string | ((amount: string, isDryRun: boolean) => string),
): Coverage {
  const dryRun = subjects.find(({ gap }) => gap?.state === 'dry-run')?.gap
  const omitted = subjects.filter(({ gap }) => gap !== undefined && gap.state !== 'dry-run')
  // A fault matters more than something that the owner has left off.
  const gap = (omitted.find((subject) => subject.gap?.state !== 'off') ?? omitted[0])?.gap
  const count = subjects.length - omitted.length
  if (count === 0) return gap ?? { state: 'unknown', sentence: `There is no running ${noun} to protect.` }
  const verb = dryRun ? 'would be' : count === 1 ? 'is' : 'are'
  const exceptions = gap === undefined ? '' : `, but not ${formatShortList(omitted.map(({ name }) => name))}`
  const amount = formatCount(count, noun)
  const claim = typeof repair === 'string' ? `${amount} ${verb} ${repair}` : repair(amount, dryRun !== undefined)
  const sentence = `${claim}${exceptions}.`
  if (dryRun !== undefined) return { ...dryRun, sentence }
  return { state: gap === undefined ? 'on' : 'partial', sentence, command: gap?.command }
}

/** Adds a second kind of repair, which works whether or not the first one does. */
export function addRepair(coverage: Coverage, sentence: string): Coverage {
  return {
    ...coverage,
    state: coverage.state === 'on' ? 'on' : 'partial',
    sentence: `${coverage.sentence} ${sentence}`,
  }
}

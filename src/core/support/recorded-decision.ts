import type { EventCode } from '../codes.ts'
import type { RecordedReset } from '../state/features/guests.ts'
import type { Event, Input, State } from '../state/types.ts'
import type { Instant } from '../time.ts'

export const SUPPORT_FORMAT_NAME = 'proxmox-watchdog-support'
export const SUPPORT_FORMAT_VERSION = 2

/**
 * Each kind has its own share of the recording, so that the many starts after a failure do not displace its shutdowns and
 * cuts. `action` stands for cuts and resets.
 */
export const ACTION_KINDS = ['shutdown', 'action', 'start'] as const
export type DecisionKind = (typeof ACTION_KINDS)[number] | 'refusal'

/** A decision is recorded if it reports one of these events. */
const RECORDED_EVENTS: Partial<Record<EventCode, DecisionKind>> = {
  'cycle-planned': 'action',
  'cycle-begun': 'action',
  'cycle-would-begin': 'action',
  'switched-off': 'action',
  'power-stage-begun': 'shutdown',
  'power-stage-would-begin': 'shutdown',
  'power-node-shutting-down': 'shutdown',
  'power-node-starting': 'start',
  'guest-starting': 'start',
  'guest-would-start': 'start',
  'guest-not-started': 'refusal',
  refused: 'refusal',
  'recovery-held': 'refusal',
  'cycle-abandoned': 'refusal',
  'cycle-limit': 'refusal',
  'host-shut-down': 'refusal',
  'power-stage-deferred': 'refusal',
  'power-node-left-off': 'refusal',
}

export type Outcome = Pick<Event, 'code' | 'host' | 'guards' | 'sentence'>

/** The arguments of one call of `decide`, and what it decided about power. */
export type RecordedDecision = {
  readonly at: Instant
  readonly outcomes: readonly Outcome[]
  /** Null if a support file may not contain this kind of input. */
  readonly input: Input | null
  readonly state: State
  /** False if even the version that wrote the support file did not reach these outcomes from it. */
  readonly isReplayable?: boolean
}

export function listOutcomes(events: readonly Event[]): Outcome[] {
  return events
    .filter(({ code }) => RECORDED_EVENTS[code] !== undefined)
    .map(({ code, host, guards, sentence }) => ({ code, host, guards, sentence }))
}

/** Resets and restarts are decided outside of `decide`. The input that reports such a decision carries its outcome. */
export function listResetOutcomes(input: Input): Outcome[] {
  if (input.kind !== 'noted' || input.reset === undefined) return []
  return [toResetOutcome(input.reset, input.sentence)]
}

export function toResetOutcome(
  { evidence, heldBy }: Pick<RecordedReset, 'evidence' | 'heldBy'>,
  sentence: string,
): Outcome {
  const isRestart = 'applications' in evidence
  return heldBy === undefined
    ? { code: isRestart ? 'guest-restarting' : 'guest-recovering', sentence }
    : { code: isRestart ? 'guest-not-restarted' : 'guest-hung', guards: [heldBy], sentence }
}

export function classifyDecision(outcomes: readonly Outcome[]): DecisionKind {
  const kinds = outcomes.map(({ code }) =>
    code === 'guest-recovering' || code === 'guest-restarting' ? 'action' : RECORDED_EVENTS[code],
  )
  return ACTION_KINDS.find((kind) => kinds.includes(kind)) ?? 'refusal'
}

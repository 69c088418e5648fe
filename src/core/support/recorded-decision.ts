import type { EventCode } from '../codes.ts'
import type { Event, Input, State } from '../state/types.ts'
import type { Instant } from '../time.ts'

export const SUPPORT_FORMAT_NAME = 'proxmox-watchdog-support'
export const SUPPORT_FORMAT_VERSION = 1

/** Actions are rare and refusals can be frequent, so each kind has its own share of the recording. */
export type DecisionKind = 'action' | 'refusal'

/** A decision is recorded if it reports one of these events. */
const RECORDED_EVENTS: Partial<Record<EventCode, DecisionKind>> = {
  'cycle-planned': 'action',
  'cycle-begun': 'action',
  'cycle-would-begin': 'action',
  'switched-off': 'action',
  'power-stage-begun': 'action',
  'power-stage-would-begin': 'action',
  'power-node-shutting-down': 'action',
  'power-node-starting': 'action',
  'guest-starting': 'action',
  'guest-would-start': 'action',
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
}

export function listOutcomes(events: readonly Event[]): Outcome[] {
  return events
    .filter(({ code }) => RECORDED_EVENTS[code] !== undefined)
    .map(({ code, host, guards, sentence }) => ({ code, host, guards, sentence }))
}

/** Resets of VMs are decided outside of `decide`. The input that reports such a decision carries its outcome. */
export function listResetOutcomes(input: Input): Outcome[] {
  if (input.kind !== 'noted' || input.reset === undefined) return []
  return [toResetOutcome(input.reset.heldBy, input.sentence)]
}

export function toResetOutcome(heldBy: string | undefined, sentence: string): Outcome {
  return heldBy === undefined
    ? { code: 'guest-recovering', sentence }
    : { code: 'guest-hung', guards: [heldBy], sentence }
}

export function classifyDecision(outcomes: readonly Outcome[]): DecisionKind {
  return outcomes.some(({ code }) => RECORDED_EVENTS[code] === 'action' || code === 'guest-recovering')
    ? 'action'
    : 'refusal'
}

import { toStoredState } from '../state/stored-names.ts'
import type { State } from '../state/types.ts'
import type { At } from '../time.ts'

export const SITUATION_FORMAT = 'proxmox-watchdog-situation'
export const SITUATION_VERSION = 1

/**
 * A snapshot of all inputs of a decision. `state export` writes it and `plan FILE` reads it, so that an incident can
 * become a test case. It contains no secrets, because the state has none.
 */
export type Situation = {
  readonly format: typeof SITUATION_FORMAT
  readonly version: typeof SITUATION_VERSION
  readonly at: At
  readonly state: State
}

export function situationOf(state: State, at: At): Situation {
  return { format: SITUATION_FORMAT, version: SITUATION_VERSION, at, state }
}

/** Returns a snapshot as `state export` writes it, with the stored names that every version can read. */
export function toExportedSituation(state: State, at: At): object {
  return { ...situationOf(state, at), state: toStoredState(state) }
}

import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'

export const SNAPSHOT_FORMAT_NAME = 'proxmox-watchdog-situation'
export const SNAPSHOT_FORMAT_VERSION = 2

/**
 * A snapshot of everything that a decision depends on. `state export` writes it and `plan FILE` reads it, so an
 * incident can be replayed as a test case. An exported snapshot contains no secrets.
 */
export type StateSnapshot = {
  readonly format: typeof SNAPSHOT_FORMAT_NAME
  readonly version: typeof SNAPSHOT_FORMAT_VERSION
  readonly at: Instant
  readonly state: State
}

export function createStateSnapshot(state: State, at: Instant): StateSnapshot {
  return { format: SNAPSHOT_FORMAT_NAME, version: SNAPSHOT_FORMAT_VERSION, at, state }
}

/** Returns the snapshot that `state export` writes. Applications are left out, because a path’s query may hold a secret. */
export function toExportedSnapshot(state: State, at: Instant): StateSnapshot {
  return createStateSnapshot({ ...state, guestApplications: {} }, at)
}

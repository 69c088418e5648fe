import type { CodedFailure, Result } from '../core/result.ts'

export type KeyState = 'delivered' | 'held' | 'unknown'

export type RelayAnswer = Result<{ states: Readonly<Record<string, KeyState>> }, CodedFailure>

/** The other relay: an authenticated question which of these events it has delivered. Never throws. */
export interface RelayPeer {
  ask(keys: readonly string[], signal: AbortSignal): Promise<RelayAnswer>
}

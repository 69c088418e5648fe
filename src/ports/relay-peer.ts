import type { CodedFailure, Result } from '../core/result.ts'

export type KeyState = 'delivered' | 'held' | 'unknown'

export type RelayAnswer = Result<{ states: Readonly<Record<string, KeyState>> }, CodedFailure>

/** An authenticated client that asks the other relay which events it has delivered. It never throws. */
export interface RelayPeer {
  ask(keys: readonly string[], signal: AbortSignal): Promise<RelayAnswer>
}

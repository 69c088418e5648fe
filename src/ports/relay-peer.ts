import type { CodedFailure, Result } from '../core/result.ts'

export type EventDeliveryState = 'delivered' | 'held' | 'unknown'

export type RelayResponse = Result<{ states: Readonly<Record<string, EventDeliveryState>> }, CodedFailure>

/**
 * An authenticated client for a second watchdog instance (the peer) that relays the same alerts. The client queries
 * which alert events the peer has delivered. It never throws.
 */
export interface RelayPeer {
  queryDeliveredKeys(keys: readonly string[], signal: AbortSignal): Promise<RelayResponse>
}

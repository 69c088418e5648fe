import type { CodedFailure, Result } from '../core/result.ts'

export type EventDeliveryState = 'delivered' | 'held' | 'unknown'

export type RelayResponse = Result<{ states: Readonly<Record<string, EventDeliveryState>> }, CodedFailure>

/**
 * An authenticated client for the peer, a second watchdog instance that relays the same alerts. It queries which alert
 * events the peer has delivered, and never throws.
 */
export interface RelayPeer {
  queryDelivered(keys: readonly string[], signal: AbortSignal): Promise<RelayResponse>
}

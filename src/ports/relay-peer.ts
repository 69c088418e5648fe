import type { CodedFailure, Result } from '../core/result.ts'

export type EventDeliveryState = 'delivered' | 'held' | 'unknown'

export type RelayResponse = Result<{ states: Readonly<Record<string, EventDeliveryState>> }, CodedFailure>

/**
 * An authenticated client that asks the second watchdog instance, which relays the same alerts, which events that
 * instance has delivered. The client never throws.
 */
export interface RelayPeer {
  queryDelivered(keys: readonly string[], signal: AbortSignal): Promise<RelayResponse>
}

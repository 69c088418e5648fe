import type * as fc from 'fast-check'
import type { Message } from '../../../../src/ports/notifier.ts'
import { hostileMessage } from './hostile-message.ts'

/**
 * Returns the marker that is prepended to the summary of the alert at `index`. The marker survives escaping and
 * truncation.
 */
export function alertMarker(index: number): string {
  return `alert${index}of`
}

/** Returns the alert markers in the sent data, in order. */
export function findAlertMarkers(sent: unknown): string[] {
  return JSON.stringify(sent).match(/\balert\d+of\b/g) ?? []
}

/** Generates worst-case messages in which each alert has a unique marker. */
export const numberedMessage: fc.Arbitrary<Message> = hostileMessage.map((message) => ({
  ...message,
  alerts: message.alerts.map((alert, index) => ({ ...alert, summary: `${alertMarker(index)} ${alert.summary}` })),
}))

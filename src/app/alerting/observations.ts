import type { ObservedAlertName } from '../../core/alert-catalog/table.ts'
import type { Input } from '../../core/state/types.ts'
import type { AlertingObservation } from '../../engine/alerting/deps.ts'

type AlertChange = { readonly name: ObservedAlertName; readonly holds: boolean }

/** Maps each alert delivery event, such as a failing channel, to the watchdog alert that it fires or resolves. */
const ALERT_CHANGES: Readonly<Partial<Record<AlertingObservation['code'], AlertChange>>> = {
  'channel-failing': { name: 'WatchdogChannelFailing', holds: true },
  'channel-works': { name: 'WatchdogChannelFailing', holds: false },
  'dead-letter': { name: 'WatchdogDeadLetters', holds: true },
  'dead-letter-gone': { name: 'WatchdogDeadLetters', holds: false },
  'uplink-down': { name: 'WatchdogUplinkDown', holds: true },
  'uplink-back': { name: 'WatchdogUplinkDown', holds: false },
  'drill-failed': { name: 'WatchdogDrillFailed', holds: true },
  'drill-passed': { name: 'WatchdogDrillFailed', holds: false },
}

/**
 * Converts an alert delivery event to an input for the core state machine. Returns undefined if the event is only
 * logged.
 */
export function toStateMachineInput({ code, sentence, channel }: AlertingObservation): Input | undefined {
  const change = ALERT_CHANGES[code]
  if (change === undefined) return undefined
  return { kind: 'observed', ...change, subject: channel ?? '', sentence }
}

/** Returns the state machine input that resolves the WatchdogDeadLetters alert for a channel. */
export function buildDeadLettersResolvedInput(channel: string): Input {
  const sentence = `${channel} has no undelivered messages left.`
  return { kind: 'observed', name: 'WatchdogDeadLetters', subject: channel, holds: false, sentence }
}

import type { DisarmRow } from '../state/features/disarm.ts'
import { elapsedMs } from '../time.ts'
import type { NodeWatchdogFacts } from './inspection.ts'
import { checkDisarm, checkMuxCanStop, isDisarmedManually, needsHaDisarm } from './preconditions.ts'
import type { DisarmObservation, DisarmStep, MuxAction } from './types.ts'

/** The maximum age of a node inspection. If the inspection is older, the node is inspected again before any action. */
export const MAX_INSPECTION_AGE_MS = 15_000
const STOP_MUX_TIMEOUT_MS = 1_800_000

/**
 * Returns the next step of a permanent disarm, after HA has released the watchdog. The steps are:
 * 1. Mask watchdog-mux.
 * 2. Stop watchdog-mux. A fresh inspection must first show that it has no clients and that the device can be stopped.
 * 3. Unload softdog.
 * 4. Verify that the watchdog device is closed.
 */
export function stepPermanentDisarm(row: DisarmRow, observation: DisarmObservation): DisarmStep {
  const { inside, now } = observation
  if (row.settledAt !== undefined) return { do: 'wait', sentence: row.note }
  if (elapsedMs(row.since, now) > STOP_MUX_TIMEOUT_MS) {
    const reason = inside?.ok === false ? inside.sentence : `It still has clients.`
    const sentence = `watchdog-mux on ${row.node} could not be stopped in time: ${reason} The changes are being rolled back.`
    return { do: 'turn-back', code: 'not-released', sentence }
  }
  if (inside === undefined || elapsedMs(inside.at, now) > MAX_INSPECTION_AGE_MS) return { do: 'look' }
  if (!inside.ok) return { do: 'wait', sentence: inside.sentence }
  const { facts } = inside
  return isWatchdogMuxRunning(facts) ? stopWatchdogMux(row, observation, facts) : verifyDeviceClosed(row, facts)
}

function stopWatchdogMux(row: DisarmRow, observation: DisarmObservation, facts: NodeWatchdogFacts): DisarmStep {
  const { node } = row
  const refusal = checkMuxCanStop(node, facts) ?? checkDisarm(row, observation)
  // If the reason for the refusal is temporary, wait for it to clear instead of abandoning the disarm request. Waiting
  // is safe, because watchdog-mux is still running.
  if (refusal !== undefined) {
    const isTemporary =
      refusal.code === 'not-trusted' || refusal.code === 'ha-transition' || refusal.code === 'node-away'
    return isTemporary ? { do: 'wait', sentence: refusal.sentence } : { do: 'turn-back', ...refusal }
  }
  if (!row.mustRearmHa && needsHaDisarm(observation) && !isDisarmedManually(observation)) return { do: 'disarm-ha' }
  if (facts.marker)
    return { do: 'wait', sentence: `watchdog-mux on ${node} still has clients. Waiting for them to disconnect.` }
  if (!isWatchdogMuxMasked(facts))
    return buildMuxActionStep('mask-mux', `Masking watchdog-mux on ${node}, so that it stays off after a reboot.`)
  return buildMuxActionStep('stop-mux', `Stopping watchdog-mux on ${node} now that it has no clients.`)
}

function verifyDeviceClosed({ node }: DisarmRow, facts: NodeWatchdogFacts): DisarmStep {
  if (!isWatchdogMuxMasked(facts))
    return buildMuxActionStep('mask-mux', `Masking watchdog-mux on ${node}, so that it stays off after a reboot.`)
  const [holder] = facts.holders
  if (holder !== undefined) {
    const sentence = `watchdog-mux on ${node} is stopped, but ${holder.command} (PID ${holder.pid}) has ${holder.device} open.`
    return { do: 'settle', sentence }
  }
  const activeDevice = facts.devices.find(({ state }) => state === 'active')
  if (activeDevice !== undefined) {
    const sentence = `${activeDevice.name} on ${node} is running, but no process is feeding it. The node will be reset when the timer expires.`
    return { do: 'wait', sentence }
  }
  if (facts.modules.some(({ name }) => name === 'softdog')) {
    return buildMuxActionStep('unload-softdog', `Unloading softdog on ${node} now that the watchdog device is closed.`)
  }
  const deviceState = facts.deviceNode ? 'closed and inactive; its driver stays loaded' : 'closed and removed'
  return { do: 'settle', sentence: `watchdog-mux on ${node} is stopped and masked, and the device is ${deviceState}.` }
}

export function isWatchdogMuxRunning({ units, holders }: NodeWatchdogFacts): boolean {
  return (units['watchdog-mux']?.pid ?? 0) > 0 || holders.some(({ command }) => command === 'watchdog-mux')
}

export function isWatchdogMuxMasked({ units }: NodeWatchdogFacts): boolean {
  return /^masked/.test(units['watchdog-mux']?.enabled ?? '')
}

export function buildMuxActionStep(action: MuxAction, sentence: string): DisarmStep {
  return { do: 'act', muxAction: action, sentence }
}

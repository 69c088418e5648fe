import type { DisarmRow } from '../state/features/disarm.ts'
import { elapsedMs } from '../time.ts'
import type { InsideFacts } from './inside.ts'
import { insideRefusal, isDisarmedByPerson, needsHa, refusal } from './refuse.ts'
import type { MuxAct, Sight, Step } from './types.ts'

/** The maximum age of a node inspection that an action may be based on. */
export const LOOK_LIMIT_MS = 15_000
const PATIENCE_MS = 1_800_000

/**
 * Returns the next step of a permanent disarm, once HA has released the watchdog: mask watchdog-mux, stop it, unload
 * softdog, and verify that the device is closed. It acts only if a fresh inspection shows no clients and a device that
 * can be stopped.
 */
export function stepForGood(row: DisarmRow, sight: Sight): Step {
  const { inside, now } = sight
  if (row.settledAt !== undefined) return { do: 'wait', sentence: row.note }
  if (elapsedMs(row.since, now) > PATIENCE_MS) {
    const why = inside?.ok === false ? inside.sentence : `It still has clients.`
    const sentence = `watchdog-mux on ${row.node} could not be stopped in time: ${why} The changes are being rolled back.`
    return { do: 'turn-back', code: 'not-released', sentence }
  }
  if (inside === undefined || elapsedMs(inside.at, now) > LOOK_LIMIT_MS) return { do: 'look' }
  if (!inside.ok) return { do: 'wait', sentence: inside.sentence }
  const { facts } = inside
  return muxRuns(facts) ? stopIt(row, sight, facts) : seeItGone(row, facts)
}

function stopIt(row: DisarmRow, sight: Sight, facts: InsideFacts): Step {
  const { node } = row
  const no = insideRefusal(node, facts) ?? refusal(row, sight)
  // Temporary conditions are waited out, which is safe because of how little has been changed on the node so far.
  if (no !== undefined) {
    const passes = no.code === 'not-trusted' || no.code === 'ha-transition' || no.code === 'node-away'
    return passes ? { do: 'wait', sentence: no.sentence } : { do: 'turn-back', ...no }
  }
  if (!row.haAsked && needsHa(sight) && !isDisarmedByPerson(sight)) return { do: 'disarm-ha' }
  if (facts.marker)
    return { do: 'wait', sentence: `watchdog-mux on ${node} still has clients. Waiting for them to disconnect.` }
  if (!isMasked(facts)) return act('mask-mux', `Masking watchdog-mux on ${node}, so that it stays off after a reboot.`)
  return act('stop-mux', `Stopping watchdog-mux on ${node}: it has no clients.`)
}

function seeItGone({ node }: DisarmRow, facts: InsideFacts): Step {
  if (!isMasked(facts)) return act('mask-mux', `Masking watchdog-mux on ${node}, so that it stays off after a reboot.`)
  const [holder] = facts.holders
  if (holder !== undefined) {
    const sentence = `watchdog-mux on ${node} is stopped, but ${holder.command} (PID ${holder.pid}) holds ${holder.device}.`
    return { do: 'settle', sentence }
  }
  const running = facts.devices.find(({ state }) => state === 'active')
  if (running !== undefined) {
    const sentence = `${running.name} on ${node} is running, but no process is feeding it. The node will reset when it times out.`
    return { do: 'wait', sentence }
  }
  if (facts.modules.some(({ name }) => name === 'softdog')) {
    return act('unload-softdog', `Unloading softdog on ${node}: the device is closed.`)
  }
  const kept = facts.deviceNode ? 'closed and inactive; its driver stays loaded' : 'closed and gone'
  return { do: 'settle', sentence: `watchdog-mux on ${node} is stopped and masked, and the device is ${kept}.` }
}

export function muxRuns({ units, holders }: InsideFacts): boolean {
  return (units['watchdog-mux']?.pid ?? 0) > 0 || holders.some(({ command }) => command === 'watchdog-mux')
}

export function isMasked({ units }: InsideFacts): boolean {
  return /^masked/.test(units['watchdog-mux']?.enabled ?? '')
}

export function act(what: MuxAct, sentence: string): Step {
  return { do: 'act', act: what, sentence }
}

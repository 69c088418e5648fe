import type { World } from '../types.ts'
import { appendJournal } from './journal.ts'
import { scheduleStepAt } from './schedule.ts'
import { isStorageActive, isStorageEnabled } from './storage.ts'
import type { Cluster, Node } from './types.ts'

const ATTEMPT_INTERVAL_MS = 2_000

/** Makes the next attempt of a node's waiting boot gate, as deploy/node/lib/boot-gate.sh does. */
export function stepBootGate(world: World, cluster: Cluster, node: Node): void {
  const { autostartHold: wait, bootGate } = node
  if (wait?.kind !== 'gated' || bootGate === undefined) return
  if (world.nowMs < wait.nextAttemptAtMs) return scheduleStepAt(world, cluster, wait.nextAttemptAtMs)
  const log = (text: string) => appendJournal(world, cluster, node, 'proxmox-watchdog-node', `boot gate: ${text}`)
  const targets = cluster.storages.filter(
    (storage) => bootGate.storages.includes(storage.name) && isStorageEnabled(storage, node.name),
  )
  const missing = targets.filter((storage) => !isStorageActive(world, storage, node)).map(({ name }) => name)
  wait.attempts += 1
  for (const { name } of targets) {
    if (wait.attempts > 1 && missing.includes(name) === wait.missing.includes(name)) continue
    if (missing.includes(name)) log(`waiting for ${name} (storage inactive)`)
    else log(`${name} reachable (storage active) after ${wait.attempts} attempt${wait.attempts === 1 ? '' : 's'}`)
  }
  // After a failure, the gate needs two successful attempts in a row.
  const isSteady = missing.length === 0 && wait.missing.length === 0
  const waitedMs = world.nowMs - wait.sinceMs
  if (!isSteady && waitedMs < bootGate.timeoutMs) {
    wait.missing = missing
    wait.nextAttemptAtMs = world.nowMs + ATTEMPT_INTERVAL_MS
    return scheduleStepAt(world, cluster, wait.nextAttemptAtMs)
  }
  const waitedS = Math.round(waitedMs / 1000)
  const notReady = missing.map((name) => `${name} (storage inactive)`).join(', ')
  if (missing.length === 0) log(`everything is ready after ${waitedS} s, starting the guests`)
  else log(`gave up after ${waitedS} s, starting the guests anyway; not ready: ${notReady}`)
  node.autostartHold = undefined
}

import { failure, type Result } from '../../../core/result.ts'
import type { HardwareTimerFacts } from '../../../core/state/features/hardware-timer.ts'
import type { HostAction } from '../../../core/state/features/update-host.ts'
import { beginShutdown, bootHost } from '../hosts.ts'
import type { World } from '../types.ts'
import { appendJournal } from './journal.ts'
import type { Cluster, Node } from './types.ts'

// Simulates the timer on a node's board, and the part of the node package that uses it (docs/hardware-timer.md).

const RESET_MS = 10_000

const findCluster = ({ clusters }: World, node: Node) => clusters.find(({ nodes }) => nodes.includes(node)) as Cluster

export function readTimer(world: World, node: Node, epochMs = 0): HardwareTimerFacts {
  const { state = 'off', problem, proof, test } = node.timer ?? {}
  const { nodes, ha } = findCluster(world, node)
  const needsTest = nodes.length > 1 || ha.services.length > 0
  const name = 'Intel TCO (iTCO_wdt)'
  return { name, needsTest, state, problem, test, proof: proof && { ...proof, atMs: epochMs + proof.atMs } }
}

export function runTimerAction(world: World, node: Node, action: HostAction): Result {
  const { state, needsTest, proof, test } = readTimer(world, node)
  const isInUse = state === 'active' || state === 'ending'
  const enabled = { ...node.timer, state: isInUse ? 'active' : 'pending', problem: undefined } as const
  if (action.do === 'timer-disable') node.timer = { state: isInUse ? 'ending' : 'off', fault: node.timer?.fault }
  else if (action.do === 'timer-enable') {
    if (needsTest && proof === undefined) return failure('refused', `${node.name} refused: it needs a test.`)
    node.timer = enabled
  } else if (action.do === 'timer-test' && test?.id !== action.id) {
    const running = findCluster(world, node).guests.filter((guest) => guest.node === node.name && guest.running)
    const testing = { guests: running.map(({ id }) => id) }
    node.timer = { ...enabled, test: { id: action.id, result: 'running', problem: '' }, testing }
    beginShutdown(world, node.host, true)
  }
  return { ok: true }
}

/** Runs the test early in its boot. Returns true if that boot ends there, before any service has started. */
export function fireTimerForTest(world: World, node: Node): boolean {
  const { timer } = node
  if (timer?.testing === undefined || timer.testing.hasFired || timer.fault === 'no-driver') return false
  node.timer = { ...timer, testing: { ...timer.testing, hasFired: true } }
  bootHost(world, node.host)
  return true
}

/** Does what the node package does at boot: it finishes a test, and checks the driver. */
export function startTimer(world: World, cluster: Cluster, node: Node): void {
  const { timer, host } = node
  if (timer === undefined || timer.state === 'off') return
  const { fault, test, testing } = timer
  const bootStatus = 'hardware timer: reset the node (iTCO_wdt)'
  if (host.wasResetByTimer) appendJournal(world, cluster, node, 'proxmox-watchdog-node', bootStatus, 0)
  const problem = fault === 'no-driver' ? 'iTCO_wdt could not be loaded' : 'the timer did not fire within 60 s'
  if (test !== undefined && testing !== undefined) {
    node.timer = fault
      ? { state: 'off', fault, test: { ...test, result: 'failed', problem } }
      : { state: 'active', proof: { atMs: world.nowMs, resetMs: RESET_MS }, test: { ...test, result: 'passed' } }
    for (const guest of cluster.guests)
      if (testing.guests.includes(guest.id) && !guest.onboot) guest.startsAtMs = world.nowMs + RESET_MS
  } else if (timer.state === 'ending') node.timer = { state: 'off', fault }
  else if (fault === 'no-driver') node.timer = { ...timer, state: 'fallback', problem }
  else node.timer = { ...timer, state: 'active', problem: undefined }
  host.wasResetByTimer = false
  host.resetsAfterMs = node.timer.state === 'active' && fault === undefined ? RESET_MS : undefined
}

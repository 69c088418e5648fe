import { finishActionAttempt, INITIAL_ATTEMPT, mayRetry, startActionAttempt } from '../actions/attempt.ts'
import { listActiveHolds } from '../actions/holds.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import type { ActionResult } from '../state/features/cluster-actions.ts'
import type { FailedService, ServiceRepair } from '../state/features/service-repairs.ts'
import { nodeToHostName } from '../state/node-hosts.ts'
import type { Input } from '../state/types.ts'
import { DAY_MS, type Instant, MINUTE_MS } from '../time.ts'

// This file starts failed daemons. It does not hold their alert back: PveServiceDown fires unless a start works in time.

const MAX_STARTS_PER_DAY = 3
const ACTION_TIMEOUT_MS = 3 * MINUTE_MS
const FIRST_PAUSE_MS = MINUTE_MS
const LATER_PAUSE_MS = 10 * MINUTE_MS

export function stepServiceRepairs(draft: Draft, input: Input): void {
  if (input.kind === 'round') expireRepairs(draft)
  if (input.kind === 'action-result') recordResult(draft, input.action, input.result)
  if (input.kind === 'services-failed' && draft.state.policy.startFailedServices === true)
    for (const failed of input.services) repairService(draft, input.cluster, failed)
}

function repairKey({ cluster, node, service }: ServiceRepair): string {
  return `${cluster}/${node}/${service}`
}

function save(draft: Draft, repair: ServiceRepair): void {
  draft.put('serviceRepairs', repairKey(repair), repair)
}

function isRecent({ state, now }: Draft, at: Instant | undefined): boolean {
  return at !== undefined && elapsedSinceMs(state, at, now) < DAY_MS
}

function expireRepairs(draft: Draft): void {
  for (const [key, { startTimes, wouldStartAt }] of Object.entries(draft.state.serviceRepairs)) {
    if (!isRecent(draft, startTimes.at(-1)) && !isRecent(draft, wouldStartAt))
      draft.put('serviceRepairs', key, undefined)
  }
}

function repairService(draft: Draft, cluster: string, failed: FailedService): void {
  const { state, now } = draft
  const { node, service } = failed
  const blank: ServiceRepair = { cluster, node, service, attempt: INITIAL_ATTEMPT, startTimes: [] }
  const repair = state.serviceRepairs[repairKey(blank)] ?? blank
  const startTimes = [...repair.startTimes.filter((at) => isRecent(draft, at)), now]
  if (startTimes.length > MAX_STARTS_PER_DAY || !mayRetry(draft, repair.attempt)) return

  const host = nodeToHostName(state, cluster, node)
  const [hold] = listActiveHolds(state, 'service-repair', { cluster, node, host }, now)
  if (hold?.code === 'dry-run' && repair.wouldStartAt === undefined) {
    save(draft, { ...repair, wouldStartAt: now })
    draft.report('service-would-start', `${service} has failed on ${node}. ${hold.sentence}`, { host })
  }
  if (hold !== undefined) return

  const request = { do: 'start-service', ...failed } as const
  const attempt = startActionAttempt(draft, repair.attempt, ACTION_TIMEOUT_MS, (id) => ({
    kind: 'repair-action',
    action: { id, purpose: 'service-repair', cluster, request, limitMs: ACTION_TIMEOUT_MS },
  }))
  save(draft, { ...blank, attempt, startTimes })
  const count = `attempt ${startTimes.length} of ${MAX_STARTS_PER_DAY} in 24 hours`
  draft.report('service-starting', `${service} has failed on ${node}. The watchdog is starting it (${count}).`, {
    host,
  })
}

function recordResult(draft: Draft, actionId: string, result: ActionResult): void {
  const repair = Object.values(draft.state.serviceRepairs).find(({ attempt }) => attempt.actionId === actionId)
  if (repair === undefined) return
  const { cluster, node, service, startTimes } = repair
  const pauseMs = startTimes.length === 1 ? FIRST_PAUSE_MS : LATER_PAUSE_MS
  save(draft, { ...repair, attempt: finishActionAttempt(draft, repair.attempt, result, () => pauseMs) })
  const host = nodeToHostName(draft.state, cluster, node)
  if (result.outcome === 'done') {
    const sentence = `${service} had failed on ${node}, and the watchdog has started it. To see why it failed, run \`journalctl -u ${service}\` on the node.`
    draft.report('service-started', sentence, { host })
  } else {
    draft.report('service-start-failed', `The start of ${service} on ${node} did not complete. ${result.sentence}`, {
      host,
    })
  }
}

import { holdLease } from '../../power/lease.ts'
import { isIdle } from '../../queries/plan-progress.ts'
import type { Draft } from '../../state/draft.ts'
import type { PowerRequest, Purpose } from '../../state/features/power.ts'
import type { State } from '../../state/types.ts'
import type { OutageEditor } from '../outage-edit.ts'

const BLOCKED_PURPOSES: readonly Purpose[] = ['recovery', 'update', 'maintenance']

/** Renews the leases that keep recovery, updates and maintenance from acting on the hosts that the plan controls. */
export function renewLeases(edit: OutageEditor): void {
  const { draft, outage } = edit
  if (outage.dryRun || outage.phase === 'over') return
  const leases = leasesOf(draft.state)
  for (const host of edit.hosts()) {
    const lease = leases.find(({ target }) => target === host.host)
    const isWanted = outage.phase === 'on-battery' || !isIdle(host)
    if (!isWanted) {
      if (lease !== undefined) draft.put('requests', lease.id, undefined)
      continue
    }
    const reason = 'a power failure is in progress'
    holdLease(draft, lease, { target: host.host, purpose: 'ups', by: 'ups', reason, blocks: BLOCKED_PURPOSES })
  }
}

export function endLeases(draft: Draft): void {
  for (const { id } of leasesOf(draft.state)) draft.put('requests', id, undefined)
}

export function leasesOf(state: State): readonly PowerRequest[] {
  return Object.values(state.requests).filter(({ purpose, goal }) => purpose === 'ups' && goal === 'hands-off')
}

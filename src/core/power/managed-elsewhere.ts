import { hasLeftCluster } from '../cluster/host-matching.ts'
import { outletKey } from '../state/features/power.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listRequests } from '../state/rows.ts'
import type { State } from '../state/types.ts'
import { OUTLET_PREFIX } from './arbiter.ts'
import { createIntentionallyOffPredicate } from './outlets.ts'

/**
 * Reports whether automatic recovery should leave the host alone because another feature controls it. That feature can
 * be maintenance, an update, a power-off request or the power failure plan. A machine that has left its cluster is left
 * to its owner too.
 */
export function isManagedElsewhere(state: State, host: HostPolicy): boolean {
  const managedTargets = targetsManagedElsewhere(state.requests)
  return (
    (managedTargets !== undefined && isHostTargeted(host, managedTargets)) ||
    createIntentionallyOffPredicate(state)(host) ||
    hasLeftCluster(state, host)
  )
}

/**
 * Returns the hosts and outlets that are excluded from automatic recovery, for example by maintenance or a power-off
 * request. The result also suppresses alerts. Paused hosts are therefore omitted, because they should still raise
 * alerts.
 */
const targetsManagedElsewhere = memoizeByCollection((requests: State['requests']): ReadonlySet<string> | undefined => {
  const targets = new Set<string>()
  for (const request of listRequests(requests)) {
    if (request.purpose === 'recovery') continue
    if (request.goal === 'off' || (request.goal === 'hands-off' && request.purpose !== 'operator'))
      targets.add(request.target)
  }
  return targets.size === 0 ? undefined : targets
})

export function isHostTargeted(host: HostPolicy, targets: ReadonlySet<string>): boolean {
  if (targets.has(host.name) || targets.has('*')) return true
  return host.levels.some((level) => level.some((ref) => targets.has(`${OUTLET_PREFIX}${outletKey(ref)}`)))
}

import { OTHER_HOST_FAILURE_WINDOW_MS } from '../operations/mapping.ts'
import { findTargetOperation } from '../power/arbiter.ts'
import { arePrimaryOutletsProven } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { getHostRecord } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { addMs, elapsedMs, isReached } from '../time.ts'

/**
 * A cut that is aborted can end before the probes have missed the host that it really hit. If another host falls silent
 * with such a cut, the outlet is in doubt, and becomes suspect unless its own host boots.
 */
export function watchAbortedCut(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const { outage, cycleTimes, mappingDoubt, mappingSuspect } = getHostRecord(state, host.name)
  const cutAt = outage?.cycles ? cycleTimes.at(-1) : undefined
  if (cutAt?.bootId !== now.bootId || (mappingDoubt ?? mappingSuspect) !== undefined) return
  const { intervalMs } = state.policy
  if (elapsedMs(cutAt, now) > OTHER_HOST_FAILURE_WINDOW_MS + intervalMs) return
  const operation = findTargetOperation(state, host.name)
  const isAborted = operation === undefined ? outage?.cycledBy === undefined : operation.aborted !== undefined
  if (!isAborted || arePrimaryOutletsProven(state, host)) return
  const other = Object.values(state.liveHosts).find(
    ({ host: name, failures, lastLifeAt }) =>
      name !== host.name &&
      failures > 0 &&
      lastLifeAt !== undefined &&
      isReached(addMs(cutAt, -intervalMs), lastLifeAt),
  )
  if (other === undefined) return
  const sentence = `${other.host} fell silent when ${host.name} was cut.`
  draft.updateHostRecord(host.name, { mappingDoubt: sentence })
}

import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import type { PowerOutage } from '../../state/features/ups.ts'
import { toGuestRecordKey } from '../down/guests.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import type { GuestFate } from '../grouping/guests.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import { getBeginMs } from '../grouping/types.ts'
import type { ProblemAlert, Site } from '../types.ts'

// This file says when an outage was over, by the ends of its down records or the history of its applications.

/** Returns the time at which the cause had cleared, and everything that it had taken down was back. */
export function findOverMs(
  { now }: Site,
  record: ProblemRecord,
  powerFailure: PowerOutage | undefined,
  guestsBackMs = 0,
): number {
  const { downEndsMs = {}, goneMs = now.wallMs } = record
  // A power failure stays open until mains has proved stable, and the alert about a kill outlasts the repair.
  const clearedMs = powerFailure?.mainsBackAt?.wallMs ?? findGuestRepairMs(record) ?? goneMs
  const endsMs = Object.values(downEndsMs).map((endMs) => endMs ?? 0)
  return Math.min(Math.max(clearedMs, guestsBackMs, ...endsMs), now.wallMs)
}

/**
 * Returns when the applications of a problem began to answer again, which is a minute or more before their alerts end.
 * It is undefined if an alert has ended for another reason, or if the problem is not about applications.
 */
export function findApplicationsBackMs(
  site: Site,
  { cause, goneMs = site.now.wallMs }: ProblemRecord,
  alerts: readonly ProblemAlert[],
): number | undefined {
  if (cause.kind !== 'group' || !isApplicationAlert(cause.labels?.alertname)) return undefined
  const returnsMs = alerts
    .filter(({ name }) => isApplicationAlert(name))
    .map((alert) => listReturnsMs(site, alert).filter((backMs) => backMs > getBeginMs(cause)))
  if (returnsMs.length === 0 || returnsMs.some(({ length }) => length === 0)) return undefined
  return Math.min(Math.max(...returnsMs.flat()), goneMs)
}

/** Lists when each application of an alert last came back. The announcement of a restart stands for all in its guest. */
function listReturnsMs(site: Site, { labels }: ProblemAlert): number[] {
  const guest = findAlertGuest(site, labels)
  const report = guest && findCheckContext(site, labels.cluster)?.evidence.applications?.describe(guest)
  return (report?.applications ?? [])
    .filter(({ id }) => id === (labels.application ?? id))
    .flatMap(({ history = [] }) => {
      const index = history.findLastIndex(({ state }) => state === 'down')
      const next = history[index + 1]
      return index >= 0 && next?.state === 'up' ? next.sinceMs : []
    })
}

/** Returns when the guest was back, if the problem is about the failure of one guest. */
export function findGuestRepairMs({ cause, downtime }: ProblemRecord): number | undefined {
  const { endedMs = 0 } = downtime ?? {}
  return cause.kind === 'alert' && cause.guest !== undefined && endedMs > cause.sinceMs ? endedMs : undefined
}

/** A guest that has run throughout, as on a host that was only out of reach, has not come back. */
export function countGuests({ cause, downEndsMs = {} }: ProblemRecord, goneMs: number, fates: readonly GuestFate[]) {
  const { kind, sinceMs } = cause
  const hasNodeBooted = ({ guest, context: { model, now } }: GuestFate) =>
    model.nodes.some(({ name, uptimeS }) => name === guest.node && uptimeS && now.wallMs - uptimeS * 1000 > sinceMs)
  const backTimesMs = fates.flatMap((fate) => {
    const { guest, context, isMoved, isMissing, upMs = 0 } = fate
    const hasStarted = hasNodeBooted(fate) || (kind === 'power' ? upMs > sinceMs : isMoved)
    if (!hasStarted || !guest.running || isMissing) return []
    // A watchdog that went down too may never have seen the guest stopped.
    return downEndsMs[toGuestRecordKey(context.model.cluster, guest.id)] ?? (upMs > sinceMs ? upMs : goneMs)
  })
  return {
    back: backTimesMs.length,
    down: fates.filter(({ isMissing, progress }) => isMissing && progress === 'down').length,
    backMs: backTimesMs.length === 0 ? undefined : Math.max(...backTimesMs),
  }
}

import { feedsOf, metaOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { allOutlets } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { type At, elapsedMs } from '../time.ts'
import { upsHostOf } from './supply.ts'

/** A possible return of power. `what` describes it for a message, such as `UPS rack came back`. */
export type PowerReturn = { readonly at: At; readonly what: string }

/** Returns the times at which a host may have regained power after a blackout that the watchdog did not observe. */
export function possiblePowerReturns(state: State, host: HostPolicy): readonly PowerReturn[] {
  const { rebootedAt } = metaOf(state)
  const returns = rebootedAt === undefined ? [] : [{ at: rebootedAt, what: 'the watchdog’s machine booted' }]
  for (const unit of upsHostOf(state.policy.ups, host.name)?.units ?? []) {
    const restoredAt = state.upsUnits[unit]?.restoredAt
    if (restoredAt !== undefined) returns.push({ at: restoredAt, what: `UPS ${unit} came back` })
    // upsd may start long after mains power returns. Until then, the only sign that power is back is that other nodes
    // and power devices respond again.
    const silentSince = state.upsNow[unit]?.silentSince
    if (silentSince === undefined) continue
    returns.push(...powerReturnsOfNeighbours(state, host).filter(({ at }) => elapsedMs(silentSince, at) > 0))
  }
  return returns
}

function powerReturnsOfNeighbours(state: State, host: HostPolicy): readonly PowerReturn[] {
  const boots = Object.entries(feedsOf(state).peers[host.cluster]?.boots ?? {})
  const devices = allOutlets(host).flatMap(({ device }) => state.devicesNow[device] ?? [])
  return [
    ...boots.filter(([name]) => name !== host.name).map(([name, { at }]) => ({ at, what: `${name} booted` })),
    ...devices
      .filter(({ reachable }) => reachable === true)
      .map(({ device, since }) => ({ at: since, what: `${device} came back` })),
  ]
}

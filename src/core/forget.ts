import { activeUpdateRun } from './queries/active-update.ts'
import { bootDurationKey, rebootDurationKey } from './queries/boot-time.ts'
import { activePowerOutage } from './queries/supply.ts'
import type { Draft } from './state/draft.ts'
import { elapsedSinceMs } from './state/elapsed.ts'
import { getPolicyIndex } from './state/policy-index.ts'
import type { HostRecord } from './state/types.ts'
import { DAY_MS } from './time.ts'
import { nodeDurationKey } from './ups/timing/measured-durations.ts'

/**
 * Removes the rows of hosts, devices and UPSes that are no longer configured, so that a later one with the same name
 * does not inherit them. Pinned identities stay. Unfinished work may need the rows, and postpones this to the next start
 * or reload.
 */
export function forgetUnconfigured(draft: Draft): void {
  const { state } = draft
  if (Object.keys(state.operations).length > 0 || activePowerOutage(state) || activeUpdateRun(state)) return
  const index = getPolicyIndex(state.policy)
  for (const record of Object.values(state.hosts)) {
    const host = index.host(record.host)
    const { macs, starts, seenRunning } = record
    const isGone = host === undefined || (macs !== undefined && macs.address !== host.address)
    if (host === undefined && !limitsPowerCycles(draft, record)) draft.put('hosts', record.host, undefined)
    else if (isGone && (macs ?? starts ?? seenRunning) !== undefined)
      draft.updateHostRecord(record.host, { macs: undefined, starts: undefined, seenRunning: undefined })
  }
  const hostKeys = new Set(
    state.policy.hosts.flatMap(({ name }) => [bootDurationKey(name), rebootDurationKey(name), nodeDurationKey(name)]),
  )
  for (const key of Object.keys(state.learnedTimes)) {
    if (/^(?:boot|reboot|node):/.test(key) && !hostKeys.has(key)) draft.put('learnedTimes', key, undefined)
  }
  for (const { key, offOnPurpose } of Object.values(state.outlets)) {
    if (index.device(key.split('/')[0] ?? '') === undefined && offOnPurpose === undefined)
      draft.put('outlets', key, undefined)
  }
  for (const unit of Object.keys(state.upsUnits)) {
    if (state.policy.ups?.units.some(({ name }) => name === unit) !== true) draft.put('upsUnits', unit, undefined)
  }
}

/**
 * Taking a host out of the configuration and adding it again must not lift a lockout, a suspicion or the daily limit, nor
 * start a host that its owner has just shut down.
 */
function limitsPowerCycles({ state, now }: Draft, record: HostRecord): boolean {
  const { lockout, mappingSuspect, mappingDoubt, cycleTimes, stop } = record
  const times = stop === undefined ? cycleTimes : [...cycleTimes, stop.at]
  const isRecent = times.some((at) => elapsedSinceMs(state, at, now) < DAY_MS)
  return isRecent || (lockout ?? mappingSuspect ?? mappingDoubt) !== undefined
}

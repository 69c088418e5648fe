import { formatCount, formatDurationText, formatList } from '../format.ts'
import type { MultiInstanceStatus, SharedVerdict } from '../state/features/pair.ts'
import { AUTOMATIC_PURPOSES, outletKey } from '../state/features/power.ts'
import { getMeta, getRoundState } from '../state/initial.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import { elapsedMs, isReached } from '../time.ts'
import type { Guard, GuardContext } from './guard.ts'
import { ALL_PURPOSES } from './guard.ts'

/** Safety guards that depend on other watchdog instances. They apply only if `pair` is configured. */
export const instanceGuards: readonly Guard[] = [
  { code: 'former-leader', purposes: ALL_PURPOSES, check: checkFormerLeader },
  { code: 'older-instance', purposes: ALL_PURPOSES, check: checkOlderInstances },
  { code: 'seen-elsewhere', purposes: AUTOMATIC_PURPOSES, check: checkSeenByOtherInstance },
  { code: 'alone', purposes: ['recovery', 'update'], check: checkEnoughWitnesses },
]

function checkFormerLeader({ state, host, ownOperation, now }: GuardContext): string | undefined {
  const { inheritedPowerOns = {} } = getMeta(state)
  for (const key of listHostOutlets(host).map(outletKey)) {
    const pendingPowerOn = inheritedPowerOns[key]
    if (pendingPowerOn === undefined) continue
    // This power cycle was started by the former leader, which may already have turned the outlet off and on again. Do
    // not cut power a second time, even if the outlet is on now.
    if (ownOperation?.id === pendingPowerOn.operation && ownOperation.kind === 'cycle') {
      return `The former leader may already have power-cycled outlet ${key}, so the outlet will not be turned off again.`
    }
    if (isReached(pendingPowerOn.until, now)) continue
    return `The former leader may still turn outlet ${key} on, so the outlet cannot be turned off for another ${formatDurationText(elapsedMs(now, pendingPowerOn.until))}.`
  }
  return undefined
}

/**
 * An instance that cannot read etcd no longer shares what it sees. If this leader died with an outlet off, that instance
 * would not know about the outlet, and could not take over.
 */
function checkOlderInstances({ state }: GuardContext): string | undefined {
  const { olderInstances = [] } = getRoundState(state).pair ?? {}
  if (olderInstances.length === 0) return undefined
  return `Power is not cut until you upgrade or stop ${formatList(olderInstances)}, because an older version cannot take over from this leader.`
}

function checkSeenByOtherInstance({ state, host, purpose }: GuardContext): string | undefined {
  const isResponding = (observation: SharedVerdict | undefined) => {
    // The power failure plan has just shut the host down. Other instances need several probe rounds to declare a host
    // down. Instead of waiting, check whether the host replied in their latest round.
    if (purpose === 'ups') return observation?.answerMs !== undefined
    // A host that hangs during the reboot for an update may still send replies from its kernel. Treat the host as
    // responding only if its services reply too.
    if (purpose === 'update') return observation?.verdict === 'up'
    return observation?.verdict === 'up' || (observation?.verdict === 'wedged' && host.onWedged !== 'cycle')
  }
  const names = Object.entries(getRoundState(state).pair?.vantages ?? {}).flatMap(([name, hosts]) =>
    isResponding(hosts[host.name]) ? [name] : [],
  )
  return names.length === 0 ? undefined : `${host.name} is still responding to probes from ${formatList(names)}.`
}

/** Returns the number of other watchdog instances that have recently probed a host. */
export function countWitnesses({ vantages }: MultiInstanceStatus, host: string): number {
  return Object.values(vantages).filter((hosts) => hosts[host] !== undefined).length
}

function checkEnoughWitnesses({ state, host, now }: GuardContext): string | undefined {
  const { pair } = getRoundState(state)
  if (pair === undefined) return undefined
  const { witnesses, aloneForMs, whenAlone } = pair.policy
  const witnessCount = countWitnesses(pair, host.name)
  if (witnessCount >= witnesses) return undefined
  const message = `${formatCount(witnesses, 'other instance')} must be able to probe ${host.name}, but ${witnessCount === 0 ? 'none' : `only ${witnessCount}`} can`
  if (whenAlone === 'hold') return `${message}.`
  const remainingMs = aloneForMs - elapsedMs(pair.aloneSince?.[host.name] ?? now, now)
  return remainingMs > 0
    ? `${message}; the leader will act without confirmation in ${formatDurationText(remainingMs)}.`
    : undefined
}

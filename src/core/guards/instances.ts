import { count, durationText, list } from '../phrase.ts'
import type { MultiInstanceStatus, SharedVerdict } from '../state/features/pair.ts'
import { AUTOMATIC_PURPOSES, outletKey } from '../state/features/power.ts'
import { metaOf, roundOf } from '../state/initial.ts'
import { allOutlets } from '../state/policy-index.ts'
import { elapsedMs, reached } from '../time.ts'
import type { Guard, GuardContext } from './guard.ts'
import { ALL_PURPOSES } from './guard.ts'

/** Guards that depend on the other instances. They apply only if `pair` is configured. */
export const instanceGuards: readonly Guard[] = [
  { code: 'former-leader', purposes: ALL_PURPOSES, check: checkFormerLeader },
  { code: 'seen-elsewhere', purposes: AUTOMATIC_PURPOSES, check: checkSeenByOtherInstance },
  { code: 'alone', purposes: ['recovery', 'update'], check: checkEnoughWitnesses },
]

function checkFormerLeader({ state, host, self, now }: GuardContext): string | undefined {
  const { inheritedPowerOns = {} } = metaOf(state)
  for (const key of allOutlets(host).map(outletKey)) {
    const debt = inheritedPowerOns[key]
    if (debt === undefined) continue
    // Even if the outlet is on now, the former leader may have turned it off and on again in the meantime.
    if (self?.id === debt.operation && self.kind === 'cycle') {
      return `The former leader may already have power-cycled outlet ${key}, so the outlet will not be turned off again.`
    }
    if (reached(debt.until, now)) continue
    return `The former leader may still turn outlet ${key} on, so the outlet cannot be turned off for another ${durationText(elapsedMs(now, debt.until))}.`
  }
  return undefined
}

function checkSeenByOtherInstance({ state, host, purpose }: GuardContext): string | undefined {
  const lives = (seen: SharedVerdict | undefined) => {
    // The power failure plan has just shut the host down, and other instances need a few probe rounds to declare it
    // down. Therefore only the result of their latest round counts.
    if (purpose === 'ups') return seen?.answerMs !== undefined
    // The kernel of a host that hangs during a reboot may still reply.
    if (purpose === 'update') return seen?.verdict === 'up'
    return seen?.verdict === 'up' || (seen?.verdict === 'wedged' && host.onWedged !== 'cycle')
  }
  const names = Object.entries(roundOf(state).pair?.vantages ?? {}).flatMap(([name, hosts]) =>
    lives(hosts[host.name]) ? [name] : [],
  )
  return names.length === 0 ? undefined : `${host.name} still responds to ${list(names)}.`
}

/** Returns the number of other watchdog instances that have recently probed a host. */
export function countWitnesses({ vantages }: MultiInstanceStatus, host: string): number {
  return Object.values(vantages).filter((hosts) => hosts[host] !== undefined).length
}

function checkEnoughWitnesses({ state, host, now }: GuardContext): string | undefined {
  const { pair } = roundOf(state)
  if (pair === undefined) return undefined
  const { witnesses, aloneForMs, whenAlone } = pair.policy
  const asked = countWitnesses(pair, host.name)
  if (asked >= witnesses) return undefined
  const lacking = `${count(witnesses, 'other instance')} must be able to probe ${host.name}, but ${asked === 0 ? 'none' : `only ${asked}`} can`
  if (whenAlone === 'hold') return `${lacking}.`
  const leftMs = aloneForMs - elapsedMs(pair.aloneSince?.[host.name] ?? now, now)
  return leftMs > 0 ? `${lacking}; the leader will act without confirmation in ${durationText(leftMs)}.` : undefined
}

import type { GuestProgress, HostProgress, PowerOutage } from '../state/features/ups.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { State } from '../state/types.ts'
import { activePowerOutage } from './supply.ts'

export function hasBegunStage({ stages }: PowerOutage): boolean {
  return stages.some(({ begunAt }) => begunAt !== undefined)
}

/** Reports whether a host's shutdown is over: it is off, or its deadline has passed. */
export function isShutdownOver({ step }: HostProgress): boolean {
  return step === 'off' || step === 'not-off'
}

/** Reports whether it is a host's turn to shut down, but the plan has had no chance to send the command. */
export function isCommandUnsent({ step, attempt, hostPlan }: HostProgress): boolean {
  return step === 'shutting-down' && attempt.attempts === 0 && hostPlan.shutdownBy.length > 0
}

/** Reports whether a host is up and the power failure plan has no pending work for it. */
export function isIdle({ step }: HostProgress): boolean {
  return step === 'running' || step === 'on'
}

/** Reports whether the plan is shutting a host down, or has yet to bring it back. */
export function isHeldByPlan(host: HostProgress): boolean {
  return !isIdle(host) && host.leftAlone !== true
}

/** Reports whether a host hung when the plan started it, and the plan is waiting for recovery to bring it up. */
export function isLeftToRecovery({ step, leftAlone }: HostProgress): boolean {
  return step === 'starting' && leftAlone === true
}

/** Reports whether the plan has stopped a guest, or is about to, and has yet to bring it back. */
export function isGuestPending({ step }: GuestProgress): boolean {
  return step !== 'running' && step !== 'given-up'
}

/**
 * Reports whether the plan has no more work on a host and its guests. Without a host, reports whether that is true of
 * all hosts that have come back, and the plan has stopped waiting for the others.
 */
export function hasHandedBack(state: State, name: string | undefined): boolean {
  const outage = activePowerOutage(state)
  if (outage?.phase !== 'returning' || (name === undefined && outage.notBackReported !== true)) return false
  const hosts = Object.values(outage.hosts).filter((host) => (name === undefined ? isIdle(host) : host.host === name))
  const busyHosts = new Set(
    Object.values(outage.guests).flatMap((guest) => (isGuestPending(guest) ? [guest.host] : [])),
  )
  return hosts.every((host) => !isHeldByPlan(host) && !busyHosts.has(host.host))
}

/**
 * Reports whether the power failure plan needs HA to stay disarmed. On battery, the plan may shut down enough nodes to
 * lose quorum. After mains power returns, HA stays disarmed while the plan restarts the nodes.
 */
export function mustKeepHaDisarmed(state: State, cluster: string): boolean {
  const outage = activePowerOutage(state)
  if (outage === undefined || outage.dryRun) return false
  const hosts = Object.values(outage.hosts).filter((host) => host.cluster === cluster)
  if (outage.phase === 'on-battery') return hosts.length > 0
  return outage.notBackReported !== true && hosts.some(isHeldByPlan)
}

const HOST_DOWN_STEPS: ReadonlySet<string> = new Set(['shutting-down', 'off', 'not-off', 'starting'])

/**
 * Returns the hosts that are off, shutting down or starting because of a power failure, or undefined if there are none.
 */
export function hostsShutDownByPlan(state: State): ReadonlySet<string> | undefined {
  const outage = activePowerOutage(state)
  if (outage === undefined) return undefined
  const down = findDownHosts(outage.hosts)
  return down.size === 0 ? undefined : down
}

const findDownHosts = memoizeByIdentity((hosts: PowerOutage['hosts']): ReadonlySet<string> => {
  const down = Object.values(hosts).filter((host) => HOST_DOWN_STEPS.has(host.step) && isHeldByPlan(host))
  return new Set(down.map(({ host }) => host))
})

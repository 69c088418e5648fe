import { memoized } from '../state/derived.ts'
import type { HostProgress, PowerOutage } from '../state/features/ups.ts'
import type { State } from '../state/types.ts'
import { liveOutage } from './supply.ts'

/** Nothing more is waited for: it is off, or has had its time. */
export function isSettled({ step }: HostProgress): boolean {
  return step === 'off' || step === 'not-off'
}

/** Up, and nothing is wanted of it. */
export function isIdle({ step }: HostProgress): boolean {
  return step === 'running' || step === 'on'
}

/** It runs the watchdog: it goes last, whatever its stage. */
export function runsWatchdog(state: State, { host }: Pick<HostProgress, 'host'>): boolean {
  return state.policy.hosts.find(({ name }) => name === host)?.runsHere === true
}

/** Whether the plan for power failures has shut something of a cluster down and not brought it back yet, in a sentence. */
export function powerPlanAtWork(state: State, cluster: string): string | undefined {
  const outage = liveOutage(state)
  if (outage === undefined || outage.dryRun) return undefined
  const hosts = Object.values(outage.hosts).filter((host) => host.cluster === cluster)
  const guests = Object.values(outage.guests).filter((guest) => guest.cluster === cluster)
  const isAtWork = hosts.some((host) => !isIdle(host)) || guests.some(({ step }) => step !== 'running')
  return isAtWork ? 'A power failure is in progress.' : undefined
}

/** Whether HA must not be armed in a cluster: the plan may take its quorum away, or is still starting its nodes. */
export function planNeedsHaDisarmed(state: State, cluster: string): boolean {
  const outage = liveOutage(state)
  if (outage === undefined || outage.dryRun) return false
  const hosts = Object.values(outage.hosts).filter((host) => host.cluster === cluster)
  if (outage.phase === 'on-battery') return hosts.length > 0
  return outage.toldNotBack !== true && !hosts.every(isIdle)
}

const DOWN: ReadonlySet<string> = new Set(['shutting-down', 'off', 'not-off', 'starting'])

/** Hosts that are off, or on their way there or back, because of a power failure; undefined where there are none. */
export function downByPlan(state: State): ReadonlySet<string> | undefined {
  const outage = liveOutage(state)
  if (outage === undefined) return undefined
  const down = downIn(outage.hosts)
  return down.size === 0 ? undefined : down
}

const downIn = memoized((hosts: PowerOutage['hosts']): ReadonlySet<string> => {
  const down = Object.values(hosts).filter(({ step }) => DOWN.has(step))
  return new Set(down.map(({ host }) => host))
})

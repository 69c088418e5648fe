import type { HardwareTimer } from '../state/features/hardware-timer.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { findOnlyNodeHost } from '../state/single-node.ts'
import type { State } from '../state/types.ts'
import { DAY_MS, toCivilDate } from '../time.ts'

/** The timer fires after 10 s and a panic reboots after 30 s. A test allows the timer 30 s. */
const SELF_RESET_MS = 60_000
const MONTHS = 'January February March April May June July August September October November December'.split(' ')

/** Returns the proof of the host's hardware timer, if the timer is in use and has passed its test. */
export function findTimerProof(state: State, host: string): HardwareTimer['proof'] {
  const timer = state.hosts[host]?.timer
  return timer?.state === 'active' ? timer.proof : undefined
}

/** Returns how long a hung host may need to reset itself and boot. It is 0 unless a hardware timer is in use. */
export function getSelfResetWaitMs(state: State, { name, bootGraceMs }: HostPolicy): number {
  return ['active', 'ending'].includes(state.hosts[name]?.timer?.state ?? '') ? SELF_RESET_MS + bootGraceMs : 0
}

/** Returns `resets itself within 1 min (proved on 12 March)` if that is so. The date is in UTC. */
export function describeSelfReset(state: State, host: string, nowMs: number): string | undefined {
  const proof = findTimerProof(state, host)
  if (proof === undefined) return undefined
  const { year, month, day } = toCivilDate(Math.floor(proof.atMs / DAY_MS))
  const yearSuffix = year === toCivilDate(Math.floor(nowMs / DAY_MS)).year ? '' : ` ${year}`
  return `resets itself within 1 min (proved on ${day} ${MONTHS[month - 1]}${yearSuffix})`
}

/** Reports whether a timer test was rebooting the host at `wallMs`. */
export function wasTimerTestRunning(state: State, host: string, wallMs: number): boolean {
  return Object.values(state.updateRuns).some(({ startedAt, ended, hosts: [update] }) => {
    if (update?.host !== host || update.proof?.kind !== 'timer-test' || update.reboot === undefined) return false
    return startedAt.wallMs <= wallMs && wallMs <= ((update.proof.outcome ?? ended)?.at.wallMs ?? wallMs)
  })
}

/** Returns the next step towards a proved hardware timer. */
export function getTimerCommand(state: State, host: string): string {
  const { policy, hosts } = state
  // `setup` offers the timer only to a lone node. It stands for these two features.
  const features = findOnlyNodeHost(policy.hosts, getClusterFeeds(state).peersConfigured)
    ? 'timer'
    : 'updates,node-package'
  if (policy.updates === undefined) return `setup ssh --ssh-for ${features}`
  const step = ['pending', 'active'].includes(hosts[host]?.timer?.state ?? '') ? 'test' : 'hardware'
  return `node-watchdog ${step} ${host}`
}

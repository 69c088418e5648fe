import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { getPresence } from './presence/presence.ts'

export function isLeftOff(state: State, host: HostPolicy, now: Instant): boolean {
  return getPresence(state, host, now).excuse === 'left-off'
}

export function isExpectedAway(state: State, host: HostPolicy, now: Instant): boolean {
  return getPresence(state, host, now).excuse !== undefined
}

import { listActiveHolds } from '../actions/holds.ts'
import { getDependencies, listServices } from '../dependencies/queries.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import { findPresence, getPresence } from '../power/presence/presence.ts'
import { createRequest, endRequest, requestsForTarget } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import type { PowerRequest } from '../state/features/power.ts'
import type { HostProgress } from '../state/features/ups.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs } from '../time.ts'

// This file says when an outlet can start a host after a power failure, and requests its cycle.

const MAX_POWER_CYCLES = 2

/** Reports whether the host's outlet has been cycled since its current start method began. */
export function wasCycled({ state, now }: Draft, { host, startMethodSince = now }: HostProgress): boolean {
  const graceEndsAt = state.hosts[host]?.bootGraceUntil
  const graceMs = findHostPolicy(state, host)?.bootGraceMs ?? 0
  return graceEndsAt !== undefined && elapsedMs(startMethodSince, graceEndsAt) > graceMs
}

/**
 * Returns why a host's outlet must not be cycled until a person has acted. After the first cycle the owner is asked to
 * press the power button, and only a meter can show that they have not done so.
 */
export function findCycleHold({ state, now }: Draft, { host, cycles = 0 }: HostProgress): string | undefined {
  const suspect = state.hosts[host]?.mappingSuspect
  if (suspect !== undefined) return `Its outlet cannot be used. ${suspect.sentence}`
  const limit = findPresence(state, host, now)?.power.shows === 'off' ? MAX_POWER_CYCLES : 1
  if (cycles >= Math.min(limit, state.policy.maxCyclesPerOutage)) return 'Power-cycling it has not helped.'
  const [hold] = listActiveHolds(state, 'switch-ups', { host }, now, ['store', 'pause', 'dry-run'])
  return hold && `Its outlet cannot be used. ${hold.sentence}`
}

/**
 * Returns the time until a host may be cycled through a hub that runs on one of the hosts, or undefined while that hub
 * is down. Whoever has just started the hub's host has probably started this one too, which only a meter would show.
 */
export function msUntilHubIsUsable({ state, now }: Draft, host: HostPolicy): number | undefined {
  const hub = listServices(getDependencies(state), 'power-device').find(
    ({ name, providers }) => providers.length > 0 && host.levels[0]?.some(({ device }) => device === name),
  )
  const device = hub && state.liveDevices[hub.name]
  if (device === undefined || getPresence(state, host, now).power.shows === 'off') return 0
  if (device.reachable !== true) return host.levels.length > 1 ? 0 : undefined
  return Math.max(0, host.bootGraceMs - elapsedMs(device.since, now))
}

export function requestCycle(draft: Draft, host: string, limitMs: number): void {
  createRequest(draft, {
    target: host,
    purpose: 'ups',
    by: 'ups',
    reason: 'starting it after a power failure',
    goal: 'cycle',
    blocks: [],
    until: { at: addMs(draft.now, limitMs) },
    holdMs: draft.state.policy.ups?.outletHoldMs,
  })
}

export function listCycleRequests(state: State, host: string): readonly PowerRequest[] {
  return requestsForTarget(state, host).filter(({ purpose, goal }) => purpose === 'ups' && goal === 'cycle')
}

export function endCycleRequests(draft: Draft, host: string): void {
  for (const { id } of listCycleRequests(draft.state, host)) endRequest(draft, id)
}

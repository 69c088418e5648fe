import { liveOutage } from '../../queries/supply.ts'
import { type DeviceRef, outletKey, type Reading } from '../../state/features/power.ts'
import { feedsOf, roundOf } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { PeersView, State } from '../../state/types.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import type { OutageEdit } from '../outage-edit.ts'

/** Silence shorter than this after the last life proves nothing: a stack that goes down drops packets. */
const OFF_PROOF_MS = 15_000
/** How old the silence may be that proves a host off. */
const FRESH_MS = 45_000
/** A meter that was last read while the host lived is waited for, but not for ever. */
const METER_WAIT_MS = 90_000

const LOOK_EVERY_MS = 5_000

/** When the host last answered anything, a probe or the question for its uptime, as far as this process knows. */
export function lastLifeAt(state: State, host: string): At | undefined {
  const answeredAt = state.hostsNow[host]?.lastLifeAt
  const readAt = bootOf(state, host)?.readAt
  if (answeredAt === undefined || readAt === undefined) return answeredAt ?? readAt
  return elapsedMs(answeredAt, readAt) > 0 ? readAt : answeredAt
}

/** When the host booted according to its own uptime, and when that was read. */
export function bootOf(state: State, host: string): NonNullable<PeersView['boots']>[string] | undefined {
  return peersOf(state, host)?.boots?.[host]
}

function peersOf(state: State, host: string): PeersView | undefined {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  return policy === undefined ? undefined : feedsOf(state).peers[policy.cluster]
}

/** It answered, and after `since`. */
export function livedSince(state: State, host: string, since: At): boolean {
  const life = lastLifeAt(state, host)
  return life !== undefined && elapsedMs(since, life) > 0
}

/**
 * Off: no probe gets a reply for long enough while our own network is healthy, and nothing that knows better contradicts:
 * its meters, its cluster. Silence alone is also what a host shows that hangs, that only we cannot reach, or that reboots.
 */
export function isVerifiedOff(state: State, host: string, now: At): boolean {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  if (policy === undefined) return true
  const refs = refsOf(policy)
  const readings = metersOf(state, refs)
  const isCut = readings.length === refs.length && readings.every(({ state: outlet }) => outlet === 'off')
  if (refs.length > 0 && isCut) return true
  if (isMember(state, host, now) || isRebooting(state, host, now)) return false
  const probes = policy.channels.filter(({ proves }) => proves !== 'none')
  const watts = wattsOf(state, policy.name, readings, now)
  if (probes.length === 0) return watts === 'idle'
  return isNotResponding(state, policy, probes, now) && watts !== 'draws' && watts !== 'wait'
}

/** The quorate rest still had it as a member when it should long have missed it: only the way to us is gone. */
function isMember(state: State, host: string, now: At): boolean {
  const view = peersOf(state, host)
  if (view?.quorate !== true || !view.members.includes(host) || elapsedMs(view.at, now) > FRESH_MS) return false
  const life = lastLifeAt(state, host)
  return life === undefined || elapsedMs(life, view.at) >= OFF_PROOF_MS
}

/** It had begun to reboot before it was asked to go down, and will be back in a boot's time. */
function isRebooting(state: State, host: string, now: At): boolean {
  const stop = peersOf(state, host)?.cleanStops[host]
  if (stop?.kind !== 'rebooting' || elapsedMs(stop.at, now) > (state.policy.ups?.bootPatienceMs ?? 0)) return false
  const orderedAt = liveOutage(state)?.hosts[host]?.shutdownAt
  return orderedAt === undefined || elapsedMs(stop.at, orderedAt) > 0
}

/** Its meters show that it only stands by: what boots draws more. `false` also where nobody measures. */
export function drawsNothing(state: State, host: string, now: At): boolean {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  return policy !== undefined && wattsOf(state, host, metersOf(state, refsOf(policy)), now) === 'idle'
}

function isNotResponding(state: State, policy: HostPolicy, probes: HostPolicy['channels'], now: At): boolean {
  // With our own network down nobody replies.
  if (roundOf(state).referencesAnswer === false) return false
  const seen = state.hostsNow[policy.name]
  if (seen === undefined) return false
  const life = lastLifeAt(state, policy.name)
  return probes.every(({ name }) => {
    const latest = seen.latest[name]
    if (latest === undefined || latest.says !== 'silence' || elapsedMs(latest.sentAt, now) > FRESH_MS) return false
    return life === undefined || elapsedMs(life, latest.sentAt) >= OFF_PROOF_MS
  })
}

type Draws = 'idle' | 'draws' | 'wait' | 'unknown'

/** What its meters say since it last lived: `wait` where they have not been read since and may still be. */
function wattsOf(state: State, host: string, readings: readonly Reading[], now: At): Draws {
  const metered = readings.filter(({ watts }) => watts !== undefined)
  if (metered.length === 0 || state.policy.standbyWatts === 0) return 'unknown'
  const life = lastLifeAt(state, host)
  const fresh = metered.filter(({ at }) => life === undefined || elapsedMs(life, at) > OFF_PROOF_MS)
  if (fresh.length < metered.length) {
    return life !== undefined && elapsedMs(life, now) < METER_WAIT_MS ? 'wait' : 'unknown'
  }
  const sum = fresh.reduce((all, { watts, state: outlet }) => all + (outlet === 'off' ? 0 : (watts ?? 0)), 0)
  return sum <= state.policy.standbyWatts ? 'idle' : 'draws'
}

function metersOf(state: State, refs: readonly DeviceRef[]): readonly Reading[] {
  const readings: Reading[] = []
  for (const ref of refs) {
    const device = state.devicesNow[ref.device]
    const reading = device?.reachable === true ? device.readings[ref.outlet] : undefined
    if (reading !== undefined) readings.push(reading)
  }
  return readings
}

/** The devices of its first level: those feed it; further levels are other ways to the same power. */
function refsOf(policy: HostPolicy): readonly DeviceRef[] {
  const known = new Set<string>()
  return (policy.levels[0] ?? []).filter((ref) => {
    const key = outletKey(ref)
    if (known.has(key)) return false
    known.add(key)
    return true
  })
}

/** Asks the host again outside the rounds: whether it is off should not take three of them. */
export function look(edit: OutageEdit, name: string): void {
  const host = edit.outage.hosts[name]
  if (host === undefined) return
  const next = host.lookedAt === undefined ? edit.now : later(host.lookedAt, LOOK_EVERY_MS)
  if (!edit.draft.hasReached(next) && host.lookedAt?.bootId === edit.now.bootId) return
  edit.draft.effect({ kind: 'probe', hosts: [name] })
  edit.setHost(name, { lookedAt: edit.now })
  edit.draft.wakeIn(LOOK_EVERY_MS)
}

import { bootDurationKey, findMeasuredBootMs, rebootDurationKey } from '../../queries/boot-time.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import type { Draft } from '../../state/draft.ts'
import type { TimedBoot } from '../../state/features/presence.ts'
import { getHostRecord, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { LiveHostState, State } from '../../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../../time.ts'
import { findTargetOperation } from '../arbiter.ts'
import { hasRequest } from '../requests.ts'
import { type Draw, getLearnedDraw, isSameDraw, readDraw } from './meter.ts'

// This file measures how long a host's boots take and what they draw, and recognizes a restart by that draw. A rise alone
// shows nothing, because a hung CPU often draws more than an idle one.

/** A boot can be recognized only if it draws this many times the usual power. */
const MIN_BOOT_DRAW_RATIO = 1.25
/** Two boots of one machine differ by up to this factor, apart from the error of the measurement. */
const BOOT_SPREAD = 1.5
const MAX_BOOTS = 5

/** `before` is the state before the current input. `draw` is the host's draw, if the caller has already read it. */
export function followBoot(draft: Draft, host: HostPolicy, before: State, draw?: Draw): void {
  const { name } = host
  const live = draft.state.liveHosts[name]
  if (live === undefined) return
  const hasReplied = live.lastLifeAt !== before.liveHosts[name]?.lastLifeAt
  if (live.failures > 0) detectRestart(draft, host)
  else if (live.healthySince && draft.state.hosts[name]?.restartSeenAt)
    draft.updateHostRecord(name, { restartSeenAt: undefined })

  const newBoot = findBootOfCycle(draft, host, before) ?? findNewReboot(draft, live, before)
  const boot = newBoot ?? (live.timedBoot && continueBoot(draft, host, live.timedBoot))
  const upAt = boot && findBootEnd(draft.state, host, boot)
  if (boot !== undefined && upAt !== undefined) recordBoot(draft, host, boot, elapsedMs(boot.since, upAt))
  const timedBoot = upAt === undefined ? boot : undefined
  const isDrawDue = hasReplied || findTargetOperation(draft.state, name)?.phase === 'checking'
  const earlierWatts = isDrawDue ? (draw ?? readDraw(draft.state, host)).watts : live.earlierWatts
  if (timedBoot !== live.timedBoot || earlierWatts !== live.earlierWatts)
    draft.put('liveHosts', name, { ...live, timedBoot, earlierWatts })
}

/** The boot of a power cycle begins with the last input in which the outlets are being turned on. */
function findBootOfCycle({ now }: Draft, { name }: HostPolicy, before: State): TimedBoot | undefined {
  const { kind, phase, aborted } = findTargetOperation(before, name) ?? {}
  return kind === 'cycle' && phase === 'all-on' && aborted === undefined ? { since: now, after: 'power-on' } : undefined
}

/** The boot of a reboot begins when the host falls silent, so it includes the firmware but not the shutdown of the guests. */
function findNewReboot({ state }: Draft, live: LiveHostState, before: State): TimedBoot | undefined {
  const { host: name, failures, verdict, silentAfter } = live
  if (failures === 0 || verdict === 'unknown' || silentAfter === undefined) return undefined
  const { stop, bootGraceUntil } = state.hosts[name] ?? {}
  if (stop === undefined) return undefined
  // The stop may become known only after the first missed round.
  const isNews = before.liveHosts[name]?.failures === 0 || stop !== before.hosts[name]?.stop
  if (!isNews || before.liveHosts[name]?.verdict === 'down' || bootGraceUntil !== undefined) return undefined
  const since = addMs(silentAfter, state.policy.intervalMs)
  if (stop.by === 'update') return { since, after: 'update' }
  return { since, after: stop.isGuess || stop.isAssumed ? 'unclear-stop' : 'reboot' }
}

/** Returns undefined once the time may include anything but a boot. The power failure plan measures its own boots. */
function continueBoot({ state, now }: Draft, host: HostPolicy, boot: TimedBoot): TimedBoot | undefined {
  const { name } = host
  const { stop, standbySince, bootGraceUntil } = getHostRecord(state, name)
  const wasOff = standbySince !== undefined || findTargetOperation(state, name) !== undefined
  const hasNewGrace = bootGraceUntil !== undefined && !isReached(bootGraceUntil, addMs(boot.since, host.bootGraceMs))
  // Wake-on-LAN is also sent to a host that is merely slow.
  const wasStartedAgain = hasNewGrace && (boot.after !== 'power-on' || boot.watts === undefined)
  if (wasOff || wasStartedAgain || elapsedMs(boot.since, now) > host.bootGraceMs) return undefined
  if (activePowerOutage(state) !== undefined || getRoundState(state).isolatedSince !== undefined) return undefined
  if (boot.after !== 'power-on' && stop?.kind === 'shut-down' && !stop.isGuess) return undefined
  // The manual asks for maintenance before a visit to the firmware setup.
  if (hasRequest(state, name, 'maintenance')) return undefined
  const watts = findRaisedDraw(state, host)
  return watts !== undefined && watts > (boot.watts ?? 0) ? { ...boot, watts } : boot
}

function findBootEnd(state: State, { name }: HostPolicy, { since, after }: TimedBoot): Instant | undefined {
  // While its stop stands, a host that replies may only have missed a round of its shutdown.
  if (after !== 'power-on' && state.hosts[name]?.stop !== undefined) return undefined
  // A short cut can fall between two rounds.
  const upAt = state.liveHosts[name]?.healthySince
  return upAt !== undefined && isReached(since, upAt) ? upAt : undefined
}

/** Reports whether a boot took so much longer than another that something else must have held it up. */
function isFarLongerBoot({ policy }: State, bootMs: number, otherMs: number): boolean {
  return bootMs > otherMs * BOOT_SPREAD + policy.intervalMs
}

/** Stores a boot, and forgets the earlier ones that it shows to have been held up. */
function recordBoot(draft: Draft, host: HostPolicy, { after, watts }: TimedBoot, tookMs: number): void {
  const { state } = draft
  const key = after === 'power-on' ? bootDurationKey(host.name) : rebootDurationKey(host.name)
  const knownMs = findMeasuredBootMs(state, host.name)
  const mayBeAtConsole = after === 'reboot' || after === 'unclear-stop'
  if (mayBeAtConsole && knownMs !== undefined && isFarLongerBoot(state, tookMs, knownMs)) return
  // Only a meter can show that the host was not off in between.
  if (after === 'unclear-stop' && watts === undefined) return
  const earlier = listBootsNotHeldUp(state, key, tookMs)
  draft.put('learnedTimes', key, { key, tookMs: [...earlier, Math.round(tookMs)].slice(-MAX_BOOTS) })
  if (after === 'power-on') forgetHeldUpReboots(draft, host, tookMs)
  const draw = getLearnedDraw(state, host)
  if (draw !== undefined) draft.updateHostRecord(host.name, { draw: { ...draw, bootWatts: watts } })
}

function listBootsNotHeldUp(state: State, key: string, latestMs: number): number[] {
  return state.learnedTimes[key]?.tookMs.filter((bootMs) => !isFarLongerBoot(state, bootMs, latestMs)) ?? []
}

/** A reboot skips part of the self-test, so one that far outlasted a boot from power-on was held up. */
function forgetHeldUpReboots(draft: Draft, { name }: HostPolicy, coldMs: number): void {
  const key = rebootDurationKey(name)
  const tookMs = listBootsNotHeldUp(draft.state, key, coldMs)
  if (tookMs.length < (draft.state.learnedTimes[key]?.tookMs.length ?? 0))
    draft.put('learnedTimes', key, { key, tookMs })
}

/** Only the first sign counts until the host is up again, so that a boot loop is still recovered. */
function detectRestart(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const { restartSeenAt, bootGraceUntil, stop } = getHostRecord(state, host.name)
  const bootWatts = getLearnedDraw(state, host)?.bootWatts
  if (bootWatts === undefined || (restartSeenAt ?? bootGraceUntil ?? stop) !== undefined) return
  const watts = findRaisedDraw(state, host)
  if (watts !== undefined && isSameDraw(watts, bootWatts)) draft.updateHostRecord(host.name, { restartSeenAt: now })
}

/**
 * Returns the draw of a silent host if it is well above the usual one. A reading that has not changed may come from a
 * slow meter, or from a host that froze under load.
 */
function findRaisedDraw(state: State, host: HostPolicy): number | undefined {
  const { failures, earlierWatts } = state.liveHosts[host.name] ?? {}
  const { watts } = readDraw(state, host)
  if (!failures || watts === undefined || earlierWatts === undefined || isSameDraw(watts, earlierWatts))
    return undefined
  const usualWatts = getLearnedDraw(state, host)?.running.watts ?? Infinity
  return watts >= usualWatts * MIN_BOOT_DRAW_RATIO ? watts : undefined
}

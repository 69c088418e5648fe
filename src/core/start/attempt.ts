import { type HoldReason, listActiveHolds } from '../actions/holds.ts'
import { formatDurationText, formatList } from '../format.ts'
import { createOperation, findHostPolicy, findTargetOperation } from '../power/arbiter.ts'
import { findPoweredSince } from '../power/blackout.ts'
import { isBmc } from '../power/outlets.ts'
import { getPresence, METER_SETTLE_MS, type Presence } from '../power/presence/presence.ts'
import { createRequest } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { type DeviceRef, outletKey, type PowerOperation } from '../state/features/power.ts'
import type { OffCause, StartAttempt } from '../state/features/starts.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, isReached } from '../time.ts'
import { listDestinations } from './addresses.ts'
import { canTryWaking, canWakeDirectly, doesFirmwareStayOff, findBmc, isRuledOut } from './means.ts'
import { sendWakePackets } from './packets.ts'
import { recordStart, recordWaking } from './results.ts'
import { getStandbyWaitMs, MAX_FIRMWARE_SHARE, POWER_UP_MS, RETRY_INTERVAL_MS, START_WAIT_MS } from './timers.ts'

// An attempt gives a host that has power every means that cannot harm it: its firmware, its BMC and Wake-on-LAN.

/** Begins an attempt for a host whose outlets an operation has just turned on. */
export function startAfterPowerOn(draft: Draft, host: HostPolicy, operation: PowerOperation): void {
  const { purpose, outlets, allOffAt = draft.now, turningOnSince = allOffAt } = operation
  const hasMeterSettled = elapsedMs(allOffAt, turningOnSince) >= METER_SETTLE_MS
  draft.updateHostRecord(host.name, {
    waking: {
      since: draft.now,
      purpose: purpose === 'operator' || purpose === 'ups' || purpose === 'update' ? purpose : 'recovery',
      after: findOffCause(draft, host, operation),
      begunBy: outlets.some(({ ref }) => isBmc(draft.state, ref)) ? 'bmc' : 'firmware',
      lowestWatts: hasMeterSettled ? 0 : operation.offWatts,
    },
  })
}

function findOffCause({ state, now }: Draft, host: HostPolicy, operation: PowerOperation): OffCause | undefined {
  const { kind, purpose, aborted, verifiesMapping } = operation
  if (aborted !== undefined || (kind === 'on' && state.liveHosts[host.name]?.verdict !== 'down')) return undefined
  if (verifiesMapping === true) return 'cut'
  return purpose === 'ups' || getPresence(state, host, now).stop?.kind === 'shut-down' ? 'shutdown' : 'cut'
}

/** Wakes a host whose power is already on, at an operator's request. Returns false if there is no way to do so. */
export function wakeOnRequest(draft: Draft, host: HostPolicy): boolean {
  const { state, now } = draft
  const { state: current, doubt } = getPresence(state, host, now)
  // A host that seems to hang needs its outlet, which an address that has never worked must not delay.
  const isWorthTrying = canTryWaking(state, host) && (doubt !== undefined || host.levels.length === 0)
  if (!isWorthTrying && !canWakeDirectly(state, host)) return false
  const after = current === 'off' && doubt === 'shut-down' ? 'shutdown' : undefined
  draft.updateHostRecord(host.name, { waking: { since: now, purpose: 'operator', after } })
  return true
}

/** Begins the plan's method `wake`. `after` is set if nothing else can start the host. */
export function beginWaking(draft: Draft, { name }: HostPolicy, after: 'shutdown' | undefined): void {
  draft.updateHostRecord(name, { waking: { since: draft.now, purpose: 'ups', after } })
}

export function endWaking(draft: Draft, name: string, result: 'failed' | 'cancelled'): void {
  const host = findHostPolicy(draft.state, name)
  const attempt = draft.state.hosts[name]?.waking
  if (host === undefined || attempt === undefined || !isPlannedWaking(attempt)) return
  finishAttempt(draft, host, result === 'failed' ? attempt : { ...attempt, after: undefined }, false)
}

/** Such an attempt stands for no power cycle, and only undoes the plan's own shutdown. */
function isPlannedWaking({ purpose, begunBy }: StartAttempt): boolean {
  return purpose === 'ups' && begunBy === undefined
}

/** Applies the next means, until the host replies, its boot grace period expires, or its power is switched again. */
export function advanceAttempt(draft: Draft, host: HostPolicy, attempt: StartAttempt): void {
  const { state, now } = draft
  const { since, purpose, firstSentAt = since } = attempt
  const lastLifeAt = state.liveHosts[host.name]?.lastLifeAt
  const hasReplied = lastLifeAt !== undefined && (lastLifeAt.bootId !== since.bootId || !isReached(lastLifeAt, since))
  if (hasReplied || elapsedSinceMs(state, firstSentAt, now) > host.bootGraceMs)
    return finishAttempt(draft, host, attempt, hasReplied)
  const { power, stop } = getPresence(state, host, now)
  const isOwnersWish = purpose !== 'operator' && stop?.kind === 'shut-down' && stop.by === 'owner'
  if (isOwnersWish || isOffOrBeingSwitched(state, host, attempt))
    return draft.updateHostRecord(host.name, { waking: undefined })
  if (state.liveHosts[host.name] === undefined) return
  const metered = withMeterReading(draft, host, attempt, power)
  if (metered !== attempt) draft.updateHostRecord(host.name, { waking: metered })
  if (metered.ranAt !== undefined && power.shows === 'off') return leaveOff(draft, host)
  applyNextMeans(draft, host, metered, power)
}

/** Notes when the draw rises to that of a running host. Another blackout would explain a later standby, and undoes that. */
function withMeterReading(
  { state, now }: Draft,
  host: HostPolicy,
  attempt: StartAttempt,
  power: Presence['power'],
): StartAttempt {
  const { since, begunBy, lowestWatts, ranAt } = attempt
  const { shows, watts, at } = power
  if (ranAt !== undefined) {
    const hasLostPower = ranAt.bootId !== now.bootId || elapsedMs(ranAt, findPoweredSince(state, host) ?? ranAt) > 0
    return hasLostPower ? { ...attempt, lowestWatts: undefined, ranAt: undefined } : attempt
  }
  if (begunBy === undefined || watts === undefined || at === undefined) return attempt
  if (lowestWatts === undefined || watts < lowestWatts) return { ...attempt, lowestWatts: watts }
  const hasStarted = shows === 'running' && watts > lowestWatts && elapsedMs(since, at) >= POWER_UP_MS
  return hasStarted ? { ...attempt, ranAt: at } : attempt
}

/** The host started, and somebody has turned it off. Its short cut has therefore worked, and no long one follows. */
function leaveOff(draft: Draft, { name }: HostPolicy): void {
  const outage = draft.state.hosts[name]?.outage
  draft.updateHostRecord(name, { waking: undefined, outage: outage && { ...outage, shortCutAt: undefined } })
}

function applyNextMeans(draft: Draft, host: HostPolicy, attempt: StartAttempt, power: Presence['power']): void {
  const bmc = findBmcToTurnOn(draft, host, attempt)
  if (bmc !== undefined && !isHeld(draft, host, attempt)) return turnOnThroughBmc(draft, host, attempt, bmc)
  // After a power failure, a packet waits until the plan gives the host its turn.
  if (attempt.purpose !== 'ups' && isPacketDue(draft, host, attempt, power)) wake(draft, host, attempt, power)
  else recordIfStayedOff(draft, host, attempt, power)
}

/** A BMC that says "off" shows a person's doing only if it is what turned the host on. */
function isOffOrBeingSwitched(state: State, { name, levels }: HostPolicy, attempt: StartAttempt): boolean {
  if (findTargetOperation(state, name) !== undefined) return true
  if (isPlannedWaking(attempt)) return false
  return (levels[0] ?? []).some((ref) => {
    const { lastState, offOnPurpose } = state.outlets[outletKey(ref)] ?? {}
    return lastState === 'off' && (offOnPurpose !== undefined || attempt.begunBy !== 'firmware' || !isBmc(state, ref))
  })
}

function getRequestPurpose({ purpose }: StartAttempt) {
  return purpose === 'blackout' ? 'recovery' : purpose
}

/** A start has the holds of the power cycle that it stands for, except that it needs no store. */
function isHeld({ state, now }: Draft, { name }: HostPolicy, attempt: StartAttempt): boolean {
  const reasons: readonly HoldReason[] = ['pause', 'maintenance', 'work', 'battery', 'dry-run']
  return listActiveHolds(state, `switch-${getRequestPurpose(attempt)}`, { host: name }, now, reasons).length > 0
}

/** `startBy` is about power failures, so it does not limit recovery or an operator. */
function mayUse(state: State, { name }: HostPolicy, { purpose }: StartAttempt, method: 'wake' | 'outlet'): boolean {
  return (purpose !== 'ups' && purpose !== 'blackout') || !isRuledOut(state, name, method)
}

function getFirmwareWaitMs(state: State, host: HostPolicy, { begunBy, after, purpose }: StartAttempt): number {
  if (begunBy === undefined || purpose === 'blackout') return 0
  // The wait postpones the next power cycle, so an outage has it only once.
  if ((state.hosts[host.name]?.outage?.cycles ?? 0) > 1) return 0
  if (begunBy === 'firmware' && after !== undefined && doesFirmwareStayOff(state, host, after)) return 0
  return Math.min(START_WAIT_MS, host.bootGraceMs * MAX_FIRMWARE_SHARE)
}

/** Returns the host's BMC if it reports that the firmware has left the host off. */
function findBmcToTurnOn({ state }: Draft, host: HostPolicy, attempt: StartAttempt): DeviceRef | undefined {
  const bmc = findBmc(state, host)
  if (bmc === undefined || attempt.begunBy !== 'firmware' || !mayUse(state, host, attempt, 'outlet')) return undefined
  if (attempt.purpose === 'blackout' && state.policy.wakeAfterBlackout !== true) return undefined
  if (state.outlets[outletKey(bmc)]?.offOnPurpose ?? state.hosts[host.name]?.mappingSuspect) return undefined
  const { reachable, identityOk, readings } = state.liveDevices[bmc.device] ?? {}
  const reading = readings?.[bmc.outlet]
  if (reachable !== true || identityOk === false || reading?.state !== 'off') return undefined
  return elapsedMs(attempt.since, reading.at) >= getFirmwareWaitMs(state, host, attempt) ? bmc : undefined
}

/** The operation begins a new attempt when it ends, in which the BMC is not used again. */
function turnOnThroughBmc(draft: Draft, host: HostPolicy, attempt: StartAttempt, bmc: DeviceRef): void {
  const purpose = getRequestPurpose(attempt)
  const request = createRequest(draft, {
    target: host.name,
    purpose,
    by: purpose,
    reason: 'it did not start when it got power',
    goal: 'on',
    blocks: [],
    until: { at: addMs(draft.now, host.bootGraceMs) },
  })
  const level = host.levels.findIndex((refs) => refs.includes(bmc))
  const operation = createOperation(draft, request, level, [bmc])
  draft.put('operations', operation.id, { ...operation, isBmcStart: true })
  draft.updateHostRecord(host.name, { waking: undefined })
}

/** The firmware goes first unless Wake-on-LAN is relied on, so that the result shows which of them starts the host. */
export function isPacketDue(draft: Draft, host: HostPolicy, attempt: StartAttempt, power: Presence['power']): boolean {
  const { state, now } = draft
  const { since, sentAt, firstSentAt = now } = attempt
  const isAllowed = canTryWaking(state, host) && mayUse(state, host, attempt, 'wake') && !isHeld(draft, host, attempt)
  if (!isAllowed && !isPlannedWaking(attempt)) return false
  // A packet could undo a press of the power button before the next reading shows it.
  if (attempt.ranAt !== undefined && attempt.after === 'cut' && !canWakeDirectly(state, host)) return false
  if (elapsedSinceMs(state, firstSentAt, now) > getWakingTimeMs(state, host, attempt)) return false
  if (sentAt === undefined && (canWakeDirectly(state, host) || isStillOff(attempt, power))) return true
  const waitMs = sentAt === undefined ? getFirmwareWaitMs(state, host, attempt) : RETRY_INTERVAL_MS
  const remainingMs = waitMs - elapsedSinceMs(state, sentAt ?? since, now)
  if (remainingMs > 0) draft.scheduleWakeIn(remainingMs)
  return remainingMs <= 0
}

/**
 * An owner who never asked for Wake-on-LAN must be able to turn off a host that hangs in its boot, so its packets end
 * early. After a blackout they go on, because the network switch may still be booting.
 */
function getWakingTimeMs(state: State, host: HostPolicy, attempt: StartAttempt): number {
  const isExtra = attempt.purpose !== 'blackout' && !isPlannedWaking(attempt) && !canWakeDirectly(state, host)
  return isExtra ? Math.min(START_WAIT_MS, host.bootGraceMs) : host.bootGraceMs
}

/** A slow meter may still show the 0 W of the cut. */
function isStillOff({ since }: StartAttempt, { shows, watts = 0, at }: Presence['power']): boolean {
  return shows === 'off' && watts > 0 && at !== undefined && elapsedMs(since, at) >= POWER_UP_MS
}

/** Sends the packets, and returns the ID of the action if another node is asked for one. */
export function wake(
  draft: Draft,
  host: HostPolicy,
  attempt: StartAttempt,
  power: Presence['power'],
): string | undefined {
  if (attempt.sentAt === undefined) recordFirstPacket(draft, host, attempt, power)
  else draft.updateHostRecord(host.name, { waking: { ...attempt, sentAt: draft.now } })
  draft.scheduleWakeIn(RETRY_INTERVAL_MS)
  return sendWakePackets(draft, host, isPlannedWaking(attempt) ? undefined : `switch-${getRequestPurpose(attempt)}`)
}

function recordFirstPacket(draft: Draft, host: HostPolicy, attempt: StartAttempt, power: Presence['power']): void {
  const { state, now } = draft
  const { name } = host
  const { begunBy, after } = attempt
  const wasSkipped = begunBy === 'firmware' && after !== undefined && doesFirmwareStayOff(state, host, after)
  const hasFailed = isStillOff(attempt, power) && state.hosts[name]?.outage?.shortCutAt === undefined
  const failed = begunBy !== undefined && (wasSkipped || hasFailed) ? [begunBy] : []
  draft.updateHostRecord(name, { waking: { ...attempt, failed, firstSentAt: now, sentAt: now } })
  if (begunBy !== undefined && attempt.purpose !== 'blackout') restartBootGrace(draft, host)
  const macs = [...new Set(listDestinations(state, host).map(({ mac }) => mac))]
  const sentence = `Sending Wake-on-LAN packets to ${name} (${formatList(macs) || 'through another node'}) until it responds, for up to ${formatDurationText(getWakingTimeMs(state, host, attempt))}.`
  draft.report('wake-on-lan-sent', sentence, { host: name })
}

/** The boot may begin only with the first packet. A meter cannot rule that out, because it may lag by minutes. */
function restartBootGrace(draft: Draft, { name, bootGraceMs }: HostPolicy): void {
  const until = addMs(draft.now, bootGraceMs)
  const verifying = draft.state.hosts[name]?.verifying
  draft.updateHostRecord(name, { bootGraceUntil: until, verifying: verifying && { ...verifying, until } })
}

/** Records that the host has sat in standby after its last means. If it starts later, a person has started it. */
function recordIfStayedOff(draft: Draft, host: HostPolicy, attempt: StartAttempt, power: Presence['power']): void {
  const { since, after, begunBy, firstSentAt } = attempt
  const { shows, watts, at } = power
  if (after === undefined || begunBy === undefined) return
  if (shows === 'running' || watts === undefined || at === undefined) return
  // A slow meter may still show the standby of a shutdown, and a server waits in standby while its BMC boots.
  const isClear = after === 'cut' && isStillOff(attempt, power) && findBmc(draft.state, host) === undefined
  if (elapsedMs(firstSentAt ?? since, at) < getStandbyWaitMs(watts, !isClear)) return
  const outage = draft.state.hosts[host.name]?.outage
  // A short cut may not have drained the power supply, so its failure says nothing about the firmware.
  if (outage?.shortCutAt !== undefined) draft.updateHostRecord(host.name, { outage: { ...outage, hasStayedOff: true } })
  else recordStart(draft, host, after, { failed: firstSentAt === undefined ? [begunBy] : [begunBy, 'wake'] })
  draft.updateHostRecord(host.name, { waking: { ...attempt, after: undefined } })
}

function finishAttempt(draft: Draft, host: HostPolicy, attempt: StartAttempt, hasReplied: boolean): void {
  const { state, now } = draft
  const { since, after, begunBy, firstSentAt, failed = [] } = attempt
  draft.updateHostRecord(host.name, { waking: undefined })
  if (after === undefined) return
  const tookMs = elapsedSinceMs(state, firstSentAt ?? since, now)
  const isInTime = hasReplied && tookMs <= host.bootGraceMs
  if (begunBy === undefined) return recordWaking(draft, host, isInTime ? tookMs : undefined)
  // Silence alone is no result, because the host may have started and hung.
  if (isInTime) recordStart(draft, host, after, { startedBy: firstSentAt === undefined ? begunBy : 'wake', failed })
}

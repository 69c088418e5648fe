import type { GuardCode } from '../codes.ts'
import { formatDurationText } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import { findTargetOperation } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { outletKey, type RequestPurpose } from '../state/features/power.ts'
import type { HostPolicy, Policy, WakeOnLan } from '../state/policy.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { isReached } from '../time.ts'

/**
 * Magic packets are resent because they are not acknowledged, and a network card needs time to bring its link up after
 * power returns.
 */
const RESEND_INTERVAL_MS = 30_000

/** The safety guards that also block Wake-on-LAN. All other guards apply only to cutting power. */
const WAKE_BLOCKING_GUARDS: readonly GuardCode[] = [
  'dry-run',
  'paused',
  'maintenance',
  'updating',
  'ups-on-battery',
  'ups-unknown',
]

/**
 * Returns the destination of a host's Wake-on-LAN packets. If the host has no Wake-on-LAN settings, its MAC address is
 * taken from the UPS configuration.
 */
export function resolveWakeOnLan({ ups }: Policy, { name, wakeOnLan }: HostPolicy): WakeOnLan | undefined {
  if (wakeOnLan !== undefined) return wakeOnLan
  const mac = ups?.hosts.find(({ host }) => host === name)?.mac
  return mac === undefined ? undefined : { mac, broadcast: '255.255.255.255', port: 9 }
}

/**
 * Starts sending Wake-on-LAN packets to a host. Does nothing unless `purpose` is `recovery` or `operator`, because a
 * user may have turned the host off on purpose. Updates and the power failure plan have their own logic for starting
 * hosts.
 */
export function startWakeOnLan(draft: Draft, host: HostPolicy, purpose: RequestPurpose): void {
  if (purpose !== 'recovery' && purpose !== 'operator') return
  if ((purpose === 'operator' ? resolveWakeOnLan(draft.state.policy, host) : host.wakeOnLan) === undefined) return
  draft.updateHostRecord(host.name, { waking: { since: draft.now, purpose } })
}

/** Sends magic packets until the host replies, its boot grace period expires, or its power is switched again. */
export function resendWakeOnLan(draft: Draft, host: HostPolicy, { lastLifeAt }: LiveHostState): void {
  const { state, now } = draft
  const waking = state.hosts[host.name]?.waking
  const destination = waking && resolveWakeOnLan(state.policy, host)
  if (waking === undefined || destination === undefined) return
  const { since, sentAt, purpose } = waking
  const hasReplied = lastLifeAt !== undefined && (lastLifeAt.bootId !== since.bootId || !isReached(lastLifeAt, since))
  if (hasReplied || elapsedSinceMs(state, since, now) > host.bootGraceMs || isOffOrBeingSwitched(state, host)) {
    return draft.updateHostRecord(host.name, { waking: undefined })
  }
  const remainingMs = sentAt === undefined ? 0 : RESEND_INTERVAL_MS - elapsedSinceMs(state, sentAt, now)
  if (remainingMs > 0) return draft.scheduleWakeIn(remainingMs)
  if (listPowerCutHolds(state, host, purpose, now).some(({ code }) => WAKE_BLOCKING_GUARDS.includes(code))) return
  draft.updateHostRecord(host.name, { waking: { ...waking, sentAt: now } })
  draft.addEffect({ kind: 'wake-on-lan', host: host.name, ...destination })
  draft.scheduleWakeIn(RESEND_INTERVAL_MS)
  if (sentAt !== undefined) return
  const sentence = `Sending Wake-on-LAN packets to ${host.name} (${destination.mac}) until it responds, for up to ${formatDurationText(host.bootGraceMs)}.`
  draft.report('wake-on-lan-sent', sentence, { host: host.name })
}

function isOffOrBeingSwitched(state: State, { name, levels }: HostPolicy): boolean {
  if (findTargetOperation(state, name) !== undefined) return true
  return (levels[0] ?? []).some((ref) => state.outlets[outletKey(ref)]?.lastState === 'off')
}

import { formatDurationText } from '../format.ts'
import { getPresence } from '../power/presence/presence.ts'
import { findMeasuredBootMs } from '../queries/boot-time.ts'
import type { Draft } from '../state/draft.ts'
import type { HostPolicy } from '../state/policy.ts'
import { elapsedMs, MINUTE_MS } from '../time.ts'

/** The announcement needs a few seconds to arrive, and may wait for the next round. */
const NOTICE_MS = 3.5 * MINUTE_MS
/** Any later, nobody could answer it. */
const MIN_NOTICE_MS = MINUTE_MS

/**
 * Announces the power cycle of a silent host that nothing but its reboot protects, since its owner may be at an
 * installer. Nothing waits for this announcement.
 */
export function announceCut(draft: Draft, host: HostPolicy): void {
  const { state, now } = draft
  const { name, bootGraceMs } = host
  const liveHost = state.liveHosts[name]
  const { rebootsUntil, firmwareUntil } = getPresence(state, host, now)
  if (liveHost?.verdict !== 'down' || liveHost.isCutAnnounced) return
  const remainingMs = Math.max(elapsedMs(now, rebootsUntil ?? now), elapsedMs(now, firmwareUntil ?? now))
  // The boot grace includes the shutdown, and the measured boot does not.
  const silentMs = liveHost.lastLifeAt === undefined ? bootGraceMs - remainingMs : elapsedMs(liveHost.lastLifeAt, now)
  const isPastBoot = silentMs > (findMeasuredBootMs(state, name) ?? 0)
  if (remainingMs > NOTICE_MS || remainingMs < MIN_NOTICE_MS || !isPastBoot) return
  draft.put('liveHosts', name, { ...liveHost, isCutAnnounced: true })
  const delay = formatDurationText(Math.round(remainingMs / MINUTE_MS) * MINUTE_MS)
  draft.report(
    'cut-announced',
    `${name} has not come back from its reboot, and will be power-cycled in about ${delay}. If you are working on it, run \`proxmox-watchdog maintenance ${name} --for 2h\`.`,
    { host: name },
  )
}

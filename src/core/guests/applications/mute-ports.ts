import type {
  Application,
  ApplicationRecord,
  ApplicationReply,
  GuestApplications,
} from '../../state/features/applications.ts'
import { DAY_MS, elapsedMs } from '../../time.ts'
import { listUndiscovered } from './health.ts'

// A port that is open but speaks neither HTTP nor TLS belongs to another kind of server, which a scan may disturb.

const MAX_MUTE_SCANS = 3

/** Lists the common applications whose ports a scan tries now. A mute port has its turn once a day. */
export function listScanTargets(guest: GuestApplications): Application[] {
  return listUndiscovered(guest).filter(({ id }) => {
    const mute = guest.record.mutePorts?.[id]
    return mute === undefined || mute.scans < MAX_MUTE_SCANS || Math.abs(elapsedMs(mute.scannedAt, guest.now)) >= DAY_MS
  })
}

/** Adds the replies to a scan. A port that was not reached keeps its count. */
export function followMutePorts(
  guest: GuestApplications,
  replies: ReadonlyMap<string, ApplicationReply>,
): ApplicationRecord['mutePorts'] {
  const ports = new Map(Object.entries(guest.record.mutePorts ?? {}))
  for (const { id } of listUndiscovered(guest)) {
    const reply = replies.get(id)
    if (!reply?.isReachable) continue
    if (isMute(reply)) ports.set(id, { scans: (ports.get(id)?.scans ?? 0) + 1, scannedAt: guest.now })
    else ports.delete(id)
  }
  return ports.size === 0 ? undefined : Object.fromEntries(ports)
}

function isMute({ outcome, isConnected, httpStatus, speaksTls }: ApplicationReply): boolean {
  return outcome === 'failed' && isConnected === true && httpStatus === undefined && !speaksTls
}

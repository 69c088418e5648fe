import { guestTitle } from '../cluster/guest-duty.ts'
import { list } from '../phrase.ts'
import { finding } from './finding.ts'
import type { AuditedCluster, AuditFinding } from './types.ts'

const MAX_LISTED_GUESTS = 5

/** Reports VMs whose watchdog device does not protect them or cannot be checked. */
export function guestFindings({ cluster, guestWatchdogs = [] }: AuditedCluster): AuditFinding[] {
  const found = guestWatchdogs
    .filter(({ verdict }) => verdict === 'unfed' || verdict === 'pending')
    .map(({ guest, sentence }) =>
      finding(
        'guest-watchdog-unfed',
        `${guestTitle(guest)} has a watchdog device that is not being fed. ${sentence}`,
        `Run proxmox-watchdog guests watchdog status ${guest.vmid} to see what to do.`,
        { cluster, node: guest.node },
      ),
    )
  const unseen = guestWatchdogs.filter(({ verdict }) => verdict === 'unknown').map(({ guest }) => guestTitle(guest))
  if (unseen.length === 0) return found
  const names =
    unseen.length > MAX_LISTED_GUESTS
      ? [...unseen.slice(0, MAX_LISTED_GUESTS), `${unseen.length - MAX_LISTED_GUESTS} more`]
      : unseen
  const sentence = `Could not determine whether the watchdog device is being fed in ${list(names)}.`
  const remedy = 'Run proxmox-watchdog guests watchdog status GUEST to see why.'
  return [...found, finding('guest-watchdog-unseen', sentence, remedy, { cluster })]
}

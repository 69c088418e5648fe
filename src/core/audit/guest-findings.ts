import { formatGuestName, formatShortList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { AuditedCluster } from './types.ts'

/** Reports VMs whose watchdog device does not protect them or cannot be checked. */
export function guestFindings({ cluster, guestWatchdogs = [] }: AuditedCluster): Risk[] {
  const found = guestWatchdogs
    .filter(({ verdict }) => verdict === 'unfed' || verdict === 'pending')
    .map(({ guest, sentence }) =>
      createRisk(
        'guest-watchdog-unfed',
        `${formatGuestName(guest)} has a watchdog device that is not being fed. ${sentence}`,
        {
          cluster,
          node: guest.node,
          subjects: [formatGuestName(guest)],
          remedy: `Run \`proxmox-watchdog guests watchdog status ${guest.vmid}\` to see what to do.`,
        },
      ),
    )
  const uncheckedGuests = guestWatchdogs
    .filter(({ verdict }) => verdict === 'unknown')
    .map(({ guest }) => formatGuestName(guest))
  if (uncheckedGuests.length === 0) return found
  const sentence = `Could not determine whether the watchdog device is being fed in ${formatShortList(uncheckedGuests)}.`
  return [...found, createRisk('guest-watchdog-unseen', sentence, { cluster, subjects: uncheckedGuests })]
}

import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { lastMeasuredMs } from '../../queries/proofs.ts'
import type { UpdateClusterState } from '../../state/features/update-observation.ts'
import type { Placement } from '../../state/features/updates.ts'
import type { State } from '../../state/types.ts'
import { estimateMigrationMs, REBOOT_MS } from '../forecast/model.ts'
import { findGuestById } from '../site.ts'

/** The time that HA needs to release a node, or to put it back into service. */
const HA_MS = 60_000

/** Estimates the time from the last check before a cut until the host is back in the cluster. */
export function estimateCutMs(state: State, host: string): number {
  return HA_MS + VERIFICATION_OFF_TIME_MS + (lastMeasuredMs(state, host, 'readyMs') ?? REBOOT_MS)
}

/** Estimates how long it takes to move the guests off their host, or to move them back. */
export function estimateMovesMs(site: UpdateClusterState, guests: readonly Placement[]): number {
  return guests.reduce((sum, { guest }) => sum + estimateMigrationMs(findGuestById(site, guest)), HA_MS)
}

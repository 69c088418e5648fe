import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { lastMeasuredMs } from '../../queries/proofs.ts'
import type { ClusterStateForUpdate } from '../../state/features/update-observation.ts'
import type { Placement } from '../../state/features/updates.ts'
import type { State } from '../../state/types.ts'
import { findGuestById } from '../cluster-state.ts'
import { ESTIMATED_REBOOT_MS, estimateMigrationMs } from '../forecast/model.ts'

/** The estimated time that HA needs to take a node out of service, or to put it back into service. */
const HA_TRANSITION_MS = 60_000

/** Estimates how long a test's power cut takes, from the final safety check until the host has rejoined the cluster. */
export function estimatePowerCutMs(state: State, host: string): number {
  return HA_TRANSITION_MS + VERIFICATION_OFF_TIME_MS + (lastMeasuredMs(state, host, 'readyMs') ?? ESTIMATED_REBOOT_MS)
}

/** Estimates how long it takes to move the guests off their host, or to move them back. */
export function estimateGuestMovesMs(clusterState: ClusterStateForUpdate, guests: readonly Placement[]): number {
  return guests.reduce(
    (sum, { guest }) => sum + estimateMigrationMs(findGuestById(clusterState, guest)),
    HA_TRANSITION_MS,
  )
}

import type { World } from '../types.ts'
import { stepCrm } from './crm.ts'
import { stepGuestReboots } from './guest-reboot.ts'
import { stepGuestShutdowns } from './guest-shutdown.ts'
import { stepGuestSystems } from './guest-system.ts'
import { stepGuests } from './guests.ts'
import { openWebPorts, syncNodesWithHosts } from './host-sync.ts'
import { stepLiveRestores } from './live-restore.ts'
import { stepLrms } from './lrm.ts'
import { updateMembership } from './membership.ts'
import { stepMigrations } from './migration.ts'
import { stepNodeHealth } from './node-health.ts'
import { updateQuorum } from './quorum.ts'
import { updateReplications } from './replications.ts'
import { stepBulkStarts, stepBulkStartTurns } from './start-all.ts'
import { stepTasks } from './tasks.ts'
import type { Cluster } from './types.ts'

/**
 * One change can trigger another, so a simulation step repeats until the cluster is stable. This limit exists only to
 * catch endless loops.
 */
const MAX_STEP_ITERATIONS = 40

/**
 * Runs all cluster events that are due, and schedules the next step. Nothing changes between steps; continuous values
 * such as timestamps, load and uptime are computed when they are read.
 */
export function stepCluster(world: World, cluster: Cluster): void {
  cluster.nextEventAtMs = undefined
  for (let iteration = 0; iteration < MAX_STEP_ITERATIONS; iteration += 1) {
    cluster.changed = false
    stepGuestShutdowns(world, cluster)
    syncNodesWithHosts(world, cluster)
    updateMembership(world, cluster)
    updateQuorum(world, cluster)
    openWebPorts(world, cluster)
    stepGuestReboots(world, cluster)
    stepLrms(world, cluster)
    stepCrm(world, cluster)
    stepMigrations(world, cluster)
    stepBulkStarts(world, cluster)
    stepGuests(world, cluster)
    stepBulkStartTurns(world, cluster)
    stepGuestSystems(world, cluster)
    stepNodeHealth(world, cluster)
    stepTasks(world, cluster)
    stepLiveRestores(world, cluster)
    updateReplications(world, cluster)
    if (!cluster.changed) return
  }
  throw new RangeError(`the cluster ${cluster.name} does not reach a stable state`)
}

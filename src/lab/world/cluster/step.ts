import type { World } from '../types.ts'
import { followCrm } from './crm.ts'
import { followHosts } from './follow-hosts.ts'
import { followGuestSystems } from './guest-system.ts'
import { followGuests } from './guests.ts'
import { followLrms } from './lrm.ts'
import { followMembership } from './membership.ts'
import { followMigrations } from './migration.ts'
import { followQuorum } from './quorum.ts'
import { followReplications } from './replications.ts'
import { followTasks } from './tasks.ts'
import type { Cluster } from './types.ts'

/** One change can trigger another, so a step takes several rounds. No real chain comes close to this limit. */
const MAX_ROUNDS = 40

/**
 * Runs all cluster events that are due, and schedules the next step. Nothing changes between steps; continuous values
 * such as timestamps, load and uptime are computed when they are read.
 */
export function stepCluster(world: World, cluster: Cluster): void {
  cluster.nextMs = undefined
  for (let round = 0; round < MAX_ROUNDS; round += 1) {
    cluster.changed = false
    followHosts(world, cluster)
    followMembership(world, cluster)
    followQuorum(world, cluster)
    followLrms(world, cluster)
    followCrm(world, cluster)
    followMigrations(world, cluster)
    followGuests(world, cluster)
    followGuestSystems(world, cluster)
    followTasks(world, cluster)
    followReplications(world, cluster)
    if (!cluster.changed) return
  }
  throw new RangeError(`the cluster ${cluster.name} does not reach a stable state`)
}

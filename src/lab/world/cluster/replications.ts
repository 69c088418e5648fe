import type { World } from '../types.ts'
import type { Cluster, Replication } from './types.ts'

/**
 * Updates the health of each replication job. A job is healthy while its source node is running, has quorum and can
 * reach the target node.
 */
export function updateReplications(world: World, cluster: Cluster): void {
  for (const job of cluster.replications) {
    if (job.disabled === true) continue
    const healthy = isJobHealthy(cluster, job)
    if (healthy === (job.failingSinceMs === undefined)) continue
    if (healthy) {
      job.failingSinceMs = undefined
      job.healthySinceMs = world.nowMs
    } else {
      job.lastSyncMs = replicationRunStatus(world, job).lastSyncMs
      job.failingSinceMs = world.nowMs
    }
  }
}

function isJobHealthy(cluster: Cluster, job: Replication): boolean {
  const guest = cluster.guests.find(({ id }) => id === job.guest)
  const source = cluster.nodes.find(({ name }) => name === guest?.node)
  return !job.failing && source?.running === true && source.quorate && source.peers[job.target]?.member === true
}

/** Computes a job's last attempt, last success, next run and number of consecutive failures. */
export function replicationRunStatus(world: World, job: Replication) {
  const { everyMs } = job
  const lastRunMs = world.nowMs - (((world.nowMs % everyMs) + everyMs) % everyMs)
  if (job.disabled === true) {
    return { lastSyncMs: job.lastSyncMs, lastTryMs: job.lastSyncMs, nextSyncMs: job.lastSyncMs + everyMs, failures: 0 }
  }
  if (job.failingSinceMs === undefined) {
    const lastSyncMs = Math.max(job.lastSyncMs, lastRunMs >= job.healthySinceMs ? lastRunMs : Number.NEGATIVE_INFINITY)
    return { lastSyncMs, lastTryMs: lastSyncMs, nextSyncMs: lastRunMs + everyMs, failures: 0 }
  }
  const failures = Math.max(0, Math.floor((world.nowMs - job.failingSinceMs) / everyMs) + (job.failing ? 1 : 0))
  const lastTryMs = failures > 0 ? Math.max(lastRunMs, job.failingSinceMs) : job.lastSyncMs
  return { lastSyncMs: job.lastSyncMs, lastTryMs, nextSyncMs: lastRunMs + everyMs, failures }
}

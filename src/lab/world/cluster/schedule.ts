import { enqueue } from '../queue.ts'
import type { World } from '../types.ts'
import type { Cluster } from './types.ts'

/** Schedules an immediate simulation step for every cluster. Call this after a host or a network link has changed. */
export function scheduleClusterSteps(world: World): void {
  for (const cluster of world.clusters) scheduleStepAt(world, cluster, world.nowMs)
}

/** Schedules a simulation step for the cluster at `atMs`, unless an earlier one is already scheduled. */
export function scheduleStepAt(world: World, cluster: Cluster, atMs: number): void {
  if (cluster.nextEventAtMs !== undefined && cluster.nextEventAtMs <= atMs) return
  cluster.nextEventAtMs = atMs
  enqueue(world, atMs, { kind: 'cluster-step', cluster, atMs })
}

import { getClusterFeeds } from '../../../src/core/state/initial.ts'
import { applyLabAction, type World } from '../../../src/lab/world/index.ts'
import type { Simulation } from '../simulation.ts'

/** Restores every link and the QDevice, ends all maintenance, and arms HA. */
export function healClusters(world: World): void {
  for (const cluster of world.clusters) {
    cluster.blockedLinks.clear()
    if (cluster.qdevice !== undefined) cluster.qdevice.up = true
    for (const { name } of cluster.nodes) {
      applyLabAction(world, { kind: 'node-maintenance-end', host: name })
      applyLabAction(world, { kind: 'qdevice-daemon-start', host: name })
    }
    applyLabAction(world, { kind: 'arm-ha', cluster: cluster.name })
  }
}

/** Reports whether the host was shut down cleanly, in which case recovery leaves it alone. */
export function keptDown(sim: Simulation, host: string): boolean {
  if (!sim.running) return false
  return Object.values(getClusterFeeds(sim.state).peers).some((view) => view.cleanStops[host]?.kind === 'shut-down')
}

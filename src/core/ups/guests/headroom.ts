import { activePowerOutage } from '../../queries/supply.ts'
import type { NodeHeadroom, PowerOutage } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import type { State } from '../../state/types.ts'
import type { OutageEditor } from '../outage-editor.ts'

// Proxmox counts the ZFS cache as used, and that grows into the memory of stopped guests. This file remembers what was
// free while they still ran.

/** Records the free memory of each node, unless the plan has stopped a guest. A node without a reading keeps its record. */
export function recordHeadroom(editor: OutageEditor): void {
  const { relapses, guests, headroom = [] } = editor.outage
  if (relapses > 0 || Object.values(guests).some(({ stopAskedAt }) => stopAskedAt !== undefined)) return
  const current = Object.values(editor.state.powerSites).flatMap(listHeadroom)
  const kept = headroom.filter(
    (old) => !current.some(({ cluster, node }) => cluster === old.cluster && node === old.node),
  )
  editor.set({ headroom: [...kept, ...current] })
}

function listHeadroom({ cluster, trusted, nodes, guests }: PowerPlanCluster): readonly NodeHeadroom[] {
  return nodes.flatMap(({ node, online, freeBytes }) => {
    if (!trusted || !online || freeBytes === undefined) return []
    const running = guests.filter((guest) => guest.node === node && guest.running)
    return { cluster, node, freeBytes, guests: running.map(({ guest }) => guest) }
  })
}

/** Returns the current power failure, or else the last one. A repair may start a guest that the plan has given up on. */
export function findLatestOutage(state: State): PowerOutage | undefined {
  return (
    activePowerOutage(state) ??
    Object.values(state.powerOutages).sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs)[0]
  )
}

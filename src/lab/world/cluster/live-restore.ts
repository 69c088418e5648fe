import type { World } from '../types.ts'
import type { LiveRestore } from './cluster-actions.ts'
import { addTask, finishTask } from './tasks.ts'
import type { Cluster, Guest } from './types.ts'

// A live restore or import boots a VM inside its own task, and no `qmstart` is listed (`pbs_live_restore` and
// `live_import_from_files` in PVE/QemuServer.pm, qemu-server 9.2.26). The VM stays locked unless the task succeeds.

/** The task creates the disks before it starts the VM. */
const PREPARATION_MS = 5_000

const LIVE_TASKS = {
  restore: { type: 'qmrestore', lock: 'create' },
  import: { type: 'qmcreate', lock: 'import' },
} as const

export function beginLiveRestore(world: World, cluster: Cluster, guest: Guest, { kind, forMs }: LiveRestore): void {
  const { type, lock } = LIVE_TASKS[kind]
  const request = { node: guest.node, type, id: `${guest.vmid}`, forMs, startedAgoMs: PREPARATION_MS }
  guest.liveRestoreTask = addTask(world, cluster, request)
  Object.assign(guest, { lock, running: true, sinceMs: world.nowMs })
}

export function stepLiveRestores(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    const task = guest.liveRestoreTask
    if (task === undefined) continue
    if (task.endMs === undefined && !guest.running) finishTask(world, cluster, task, 'live-restore failed')
    if (task.endMs === undefined) continue
    if (task.status === 'OK') guest.lock = undefined
    guest.liveRestoreTask = undefined
  }
}

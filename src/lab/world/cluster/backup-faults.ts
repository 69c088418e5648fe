import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import { addTask } from './tasks.ts'
import type { Cluster } from './types.ts'

const FREQUENT_BACKUP_JOB = { id: 'backup-often', schedule: '*/5', storage: 'local' }
const HUNG_BACKUP_AGE_MS = 9 * 3_600_000

/**
 * Adds a backup job that is due every five minutes, so that users can see a missed backup without waiting overnight.
 */
export function addFrequentBackupJob(
  cluster: Cluster,
  kind: 'backup-often' | 'backup-miss' | 'backup-omit',
): LabActionResult {
  cluster.backupJobs = [...cluster.backupJobs.filter(({ id }) => id !== FREQUENT_BACKUP_JOB.id), FREQUENT_BACKUP_JOB]
  const [fault, suffix] = {
    'backup-often': [undefined, ''] as const,
    'backup-miss': ['miss', ', but the scheduler starts no job'] as const,
    'backup-omit': ['omit', ', and leaves out the first guest of each node'] as const,
  }[kind]
  cluster.backupFault = fault
  return actionSucceeded(`the job ${FREQUENT_BACKUP_JOB.id} is due every five minutes${suffix}`)
}

/** Adds a backup task that started nine hours ago and does not finish by itself. */
export function startHungBackup(world: World, cluster: Cluster): LabActionResult {
  const node = cluster.nodes.find(({ running }) => running)?.name
  if (node === undefined) return actionRefused('not-possible-now', `no node of ${cluster.name} is running`)
  const task = addTask(world, cluster, { node, type: 'vzdump', id: '', forMs: 100 * HUNG_BACKUP_AGE_MS })
  Object.assign(task, { startMs: world.nowMs - HUNG_BACKUP_AGE_MS })
  return actionSucceeded(`a backup on ${node} has been hanging for nine hours`)
}

export function endBackupFaults(world: World, cluster: Cluster): void {
  cluster.backupFault = undefined
  for (const task of cluster.tasks) {
    if (task.type !== 'vzdump' || task.endMs !== undefined || world.nowMs - task.startMs < HUNG_BACKUP_AGE_MS) continue
    task.endMs = world.nowMs - 1_000
    task.status = 'interrupted by signal'
  }
}

import { maybeText, row } from '../../../core/loose.ts'
import type { TaskOutcome } from '../../../ports/cluster.ts'

/** Parses `GET /nodes/{node}/tasks/{upid}/status`. A task that ends with warnings counts as successful. */
export function readTaskStatus(upid: string, data: unknown): TaskOutcome | 'running' | undefined {
  const given = row(data)
  if (given?.status === 'running') return 'running'
  if (given?.status !== 'stopped') return undefined
  const exitStatus = maybeText(given.exitstatus) ?? 'unknown'
  return { upid, exitStatus, ok: exitStatus === 'OK' || exitStatus.startsWith('WARNINGS') }
}

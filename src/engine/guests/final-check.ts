import { findFailedRequest } from '../../core/cluster/last-answers.ts'
import type { GuestModel } from '../../core/cluster/model-types.ts'
import { findGuestTask, isRunning } from '../../core/cluster/tasks.ts'
import { failure, type Result } from '../../core/result.ts'
import { elapsedMs } from '../../core/time.ts'
import type { GuestMonitorDeps } from './deps.ts'

/** If the last check before a reset or a restart takes longer than this, its result is considered stale. */
const FINAL_CHECK_LIMIT_MS = 30_000
const TASK_LOOKBACK_S = 3_600

type FinalCheckSteps = {
  /** Asks the guest itself for a sign of life. */
  readonly probe: () => Promise<unknown>
  /** Takes the last reading, after all others. */
  readonly sample?: () => Promise<Result>
}

/**
 * Reads the cluster and a guest once more, just before that is reset or restarted. Returns the guest as it is now, or
 * undefined if it has left its node or the monitor is stopping.
 */
export async function runFinalCheck(
  deps: GuestMonitorDeps,
  { id, node, vmid }: GuestModel,
  steps: FinalCheckSteps,
): Promise<Result<{ guest: GuestModel }> | undefined> {
  const { watch, clock, signal } = deps
  await watch.refresh(['status', 'resources', 'tasks', 'storage', 'ha'])
  const startedAt = clock.now()
  await steps.probe()
  const inspection = await watch.inspectGuest(id, node, Math.floor(startedAt.wallMs / 1000) - TASK_LOOKBACK_S, signal)
  const sample = await steps.sample?.()
  if (signal.aborted) return undefined
  if (!inspection.ok) return inspection
  if (sample?.ok === false) return sample
  const { config, tasks } = inspection.value
  if (tasks === undefined) return failure('no-tasks', `Could not fetch the task list from ${node}.`)
  if (elapsedMs(startedAt, clock.now()) > FINAL_CHECK_LIMIT_MS)
    return failure('slow', `${node} is responding too slowly.`)
  const model = deps.model()
  const failed = findFailedRequest(model, node)
  if (failed !== undefined) return failure(failed.code, failed.sentence)
  const guest = model.guests.find((each) => each.id === id && each.node === node)
  if (guest === undefined) return undefined
  const task = guest.task ?? findGuestTask(tasks.filter(isRunning), vmid, node)
  return { ok: true, guest: { ...guest, task, lock: guest.lock ?? config.lock, needs: config.storages } }
}

import { isHostUpdateDone } from '../../api/text/updates.ts'
import { RUN_STATES } from '../../api/updates.ts'
import { PATCH_STATES } from '../../core/patching/run.ts'
import type { State } from '../../core/state/types.ts'
import type { PatchRuns } from '../../ports/patching.ts'
import { getUpdateRunState, listRunsNewestFirst } from '../views/updates.ts'
import { asNumber, type SampleRecorder } from './table.ts'

export function collectUpdates(state: State, put: SampleRecorder): void {
  const runs = listRunsNewestFirst(state)
  const [run] = runs
  if (run === undefined) return
  for (const runState of RUN_STATES)
    put('proxmox_watchdog_update_state', { state: runState }, asNumber(runState === getUpdateRunState(run)))
  for (const { host, step, since } of run.ended === undefined ? run.hosts : []) {
    put('proxmox_watchdog_update_step_start_timestamp_seconds', { host, step }, since.wallMs / 1_000)
  }
  const updatedHosts = runs
    .toReversed()
    .flatMap(({ hosts, kind }) => (kind === 'update' ? hosts.filter(isHostUpdateDone) : []))
  for (const [host, at] of new Map(updatedHosts.map(({ host, finishedAt, since }) => [host, finishedAt ?? since]))) {
    if (state.policy.updates?.hosts.includes(host))
      put('proxmox_watchdog_update_last_success_timestamp_seconds', { host }, at.wallMs / 1_000)
  }
}

export function collectPatching(runs: PatchRuns, put: SampleRecorder): void {
  const [run] = runs
  if (run === undefined) return
  for (const state of PATCH_STATES) {
    put('proxmox_watchdog_patching_guests', { state }, run.guests.filter((guest) => guest.state === state).length)
  }
  const lastSuccessfulRun = runs.find(({ state }) => state === 'succeeded')
  put(
    'proxmox_watchdog_patching_last_success_timestamp_seconds',
    {},
    (lastSuccessfulRun?.reportedAt.wallMs ?? 0) / 1_000,
  )
}

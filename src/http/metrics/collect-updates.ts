import { RUN_STATES } from '../../api/updates.ts'
import { isDone } from '../../api/words/updates.ts'
import { PATCH_STATES } from '../../core/patching/run.ts'
import type { State } from '../../core/state/types.ts'
import type { PatchRuns } from '../../ports/patching.ts'
import { newestRuns, runStateOf } from '../views/updates.ts'
import { asNumber, type SampleRecorder } from './table.ts'

export function collectUpdates(state: State, put: SampleRecorder): void {
  const runs = newestRuns(state)
  const [run] = runs
  if (run === undefined) return
  for (const each of RUN_STATES)
    put('proxmox_watchdog_update_state', { state: each }, asNumber(each === runStateOf(run)))
  for (const { host, step, since } of run.ended === undefined ? run.hosts : []) {
    put('proxmox_watchdog_update_step_start_timestamp_seconds', { host, step }, since.wallMs / 1_000)
  }
  const done = runs.toReversed().flatMap(({ hosts, isProof }) => (isProof ? [] : hosts.filter(isDone)))
  for (const [host, at] of new Map(done.map(({ host, finishedAt, since }) => [host, finishedAt ?? since]))) {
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
  const good = runs.find(({ state }) => state === 'succeeded')
  put('proxmox_watchdog_patching_last_success_timestamp_seconds', {}, (good?.reportedAt.wallMs ?? 0) / 1_000)
}

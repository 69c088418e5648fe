import { formatDurationText } from '../../core/format.ts'
import { applyPatchReport, type PatchReport, type PatchRun, summarizePatchRun } from '../../core/patching/run.ts'
import type { Result } from '../../core/result.ts'
import type { Input } from '../../core/state/types.ts'
import { elapsedMs, HOUR_MS } from '../../core/time.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { PatchRuns } from '../../ports/patching.ts'

export const MAX_PATCH_RUNS = 10
export const MAX_PATCHED_GUESTS = 1_000
/**
 * A patch run times out if Ansible sends no report for this long. The value exceeds the time that any single playbook
 * task may take.
 */
export const REPORT_TIMEOUT_MS = 3 * HOUR_MS

export type PatchRunLogDeps = {
  readonly clock: Clock
  readonly store: Pick<AlertStore, 'transact'>
  readonly dispatch: (input: Input) => void
}

/**
 * Records the recent Ansible runs. Exactly one summary event is emitted per run, even if Ansible never reports that the
 * run has finished.
 */
export class PatchRunLog {
  readonly #deps: PatchRunLogDeps
  #runs: PatchRuns
  #timer = new AbortController()

  constructor(deps: PatchRunLogDeps) {
    this.#deps = deps
    const storedRuns = deps.store.transact((rows) => rows.listRecords('patching'))
    const runs = storedRuns.ok ? storedRuns.value.map(([, run]) => run as PatchRun) : []
    this.#runs = runs.sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs)
    void this.#scheduleTimeout()
  }

  get runs(): PatchRuns {
    return this.#runs
  }

  report(report: PatchReport): Result<{ sentence: string }> {
    const { clock, store, dispatch } = this.#deps
    const before = this.#runs.find(({ id }) => id === report.run)
    if (before !== undefined && before.state !== 'running') return { ok: true, sentence: summarizePatchRun(before) }
    const run = applyPatchReport(before, report, clock.now())
    if (run.guests.length > MAX_PATCHED_GUESTS) {
      return { ok: false, sentence: `A run can have at most ${MAX_PATCHED_GUESTS} guests: split it with --limit.` }
    }
    const runs =
      before === undefined ? [run, ...this.#runs] : this.#runs.map((existing) => (existing === before ? run : existing))
    this.#runs = runs.slice(0, MAX_PATCH_RUNS)
    const sentence = summarizePatchRun(run)
    // Commit the summary event before saving the run. A crash between the two writes then duplicates the summary
    // instead of losing it.
    if (run.state !== 'running') dispatch({ kind: 'noted', code: `patching-${run.state}`, sentence })
    // If the write fails, the run is still tracked in memory. A separate alert reports the disk failure.
    store.transact((rows) => {
      rows.putRecord('patching', run.id, run)
      for (const { id } of runs.slice(MAX_PATCH_RUNS)) rows.deleteRecord('patching', id)
    })
    void this.#scheduleTimeout()
    return { ok: true, sentence }
  }

  close(): void {
    this.#timer.abort()
  }

  async #scheduleTimeout(): Promise<void> {
    const { clock } = this.#deps
    this.#timer.abort()
    this.#timer = new AbortController()
    const { signal } = this.#timer
    const remainingMs = ({ reportedAt }: PatchRun) => REPORT_TIMEOUT_MS - elapsedMs(reportedAt, clock.now())
    const [next] = this.#runs.filter(({ state }) => state === 'running').sort((a, b) => remainingMs(a) - remainingMs(b))
    if (next === undefined) return
    await clock.sleep(Math.max(0, remainingMs(next)), signal)
    if (signal.aborted) return
    const error = `Ansible has reported nothing for ${formatDurationText(REPORT_TIMEOUT_MS)}. It may be stuck or may have been killed.`
    this.report({ run: next.id, guests: [], ended: true, error })
  }
}

import { applyPatchReport, type PatchReport, type PatchRun, summaryOf } from '../../core/patching/run.ts'
import { durationText } from '../../core/phrase.ts'
import type { Result } from '../../core/result.ts'
import type { Input } from '../../core/state/types.ts'
import { elapsedMs } from '../../core/time.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { Clock } from '../../ports/clock.ts'
import type { PatchRuns } from '../../ports/patching.ts'

export const MAX_PATCH_RUNS = 10
export const MAX_PATCHED_GUESTS = 1_000
/** A run times out after this long without a report, which is longer than any single playbook task may take. */
export const REPORT_TIMEOUT_MS = 3 * 3_600_000

export type RunLogParts = {
  readonly clock: Clock
  readonly store: Pick<AlertStore, 'transact'>
  readonly feed: (input: Input) => void
}

/** Records the recent Ansible runs. Each run ends with exactly one summary, even if Ansible never reports its end. */
export class RunLog {
  readonly #parts: RunLogParts
  #runs: PatchRuns
  #timer = new AbortController()

  constructor(parts: RunLogParts) {
    this.#parts = parts
    const kept = parts.store.transact((rows) => rows.kept('patching'))
    const runs = kept.ok ? kept.value.map(([, run]) => run as PatchRun) : []
    this.#runs = runs.sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs)
    void this.#scheduleTimeout()
  }

  get runs(): PatchRuns {
    return this.#runs
  }

  report(report: PatchReport): Result<{ sentence: string }> {
    const { clock, store, feed } = this.#parts
    const before = this.#runs.find(({ id }) => id === report.run)
    if (before !== undefined && before.state !== 'running') return { ok: true, sentence: summaryOf(before) }
    const run = applyPatchReport(before, report, clock.now())
    if (run.guests.length > MAX_PATCHED_GUESTS) {
      return { ok: false, sentence: `A run can have at most ${MAX_PATCHED_GUESTS} guests: split it with --limit.` }
    }
    const runs = before === undefined ? [run, ...this.#runs] : this.#runs.map((each) => (each === before ? run : each))
    this.#runs = runs.slice(0, MAX_PATCH_RUNS)
    const sentence = summaryOf(run)
    // The summary event is committed before the run's record, so that a crash between the two writes causes a duplicate
    // summary rather than a lost one.
    if (run.state !== 'running') feed({ kind: 'noted', code: `patching-${run.state}`, sentence })
    // If the write fails, the run is still tracked in memory. A separate alert reports the disk failure.
    store.transact((rows) => {
      rows.keep('patching', run.id, run)
      for (const { id } of runs.slice(MAX_PATCH_RUNS)) rows.forget('patching', id)
    })
    void this.#scheduleTimeout()
    return { ok: true, sentence }
  }

  close(): void {
    this.#timer.abort()
  }

  async #scheduleTimeout(): Promise<void> {
    const { clock } = this.#parts
    this.#timer.abort()
    this.#timer = new AbortController()
    const { signal } = this.#timer
    const leftMs = ({ reportedAt }: PatchRun) => REPORT_TIMEOUT_MS - elapsedMs(reportedAt, clock.now())
    const [next] = this.#runs.filter(({ state }) => state === 'running').sort((a, b) => leftMs(a) - leftMs(b))
    if (next === undefined) return
    await clock.sleep(Math.max(0, leftMs(next)), signal)
    if (signal.aborted) return
    const error = `Ansible has reported nothing for ${durationText(REPORT_TIMEOUT_MS)}. It may be stuck or may have been killed.`
    this.report({ run: next.id, guests: [], ended: true, error })
  }
}

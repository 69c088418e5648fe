import type { PatchRunResponse } from '../../api/patching.ts'
import { type PatchRun, summaryOf } from '../../core/patching/run.ts'
import type { At } from '../../core/time.ts'
import { toPastTime } from './moments.ts'

export function patchRunOf(run: PatchRun, now: At): PatchRunResponse {
  const { id, playbook, state, startedAt, reportedAt, guests } = run
  const times = { started: toPastTime(startedAt, now), reported: toPastTime(reportedAt, now) }
  return { id, playbook, state, ...times, sentence: summaryOf(run), guests: [...guests] }
}

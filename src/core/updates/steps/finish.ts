import { durationText, list } from '../../phrase.ts'
import { changesToUndo, currentHost } from '../../queries/live-update.ts'
import { runNameOf } from '../../queries/proofs.ts'
import { measuredSince } from '../../recovery/verification.ts'
import type { Draft } from '../../state/draft.ts'
import type { HostUpdate, UpdateRun } from '../../state/features/updates.ts'
import { elapsedMs } from '../../time.ts'
import { serviceBlockers } from '../checks.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-edit.ts'

const MAX_KEPT_RUNS = 20

const HOST_RESULT_LABELS: Readonly<Record<HostUpdate['result'], string>> = {
  updated: 'updated',
  'up-to-date': 'already up to date',
  incomplete: 'not fully updated',
  'not-updated': 'not updated',
}

export function needsCanaryObservation({ policy, host, run }: UpdateRunEditor): boolean {
  return policy.canary?.host === host.host && run.hosts.at(-1) !== host
}

/**
 * Checks that the first updated host (the canary) stays online, does not reboot and keeps its services running.
 * Resuming the update restarts the observation period.
 */
export function observeCanary(edit: UpdateRunEditor, context: InspectedHostContext): void {
  const { host, since, observedBootId = context.facts.bootId } = edit.host
  const pauseMs = edit.policy.canary?.pauseMs ?? 0
  if (!context.node.online || observedBootId !== context.facts.bootId) {
    return edit.stop(
      'canary-failed',
      `The first updated host, ${host}, has rebooted or left the cluster since its update.`,
    )
  }
  if (edit.host.observedBootId === undefined) edit.setHost({ observedBootId })
  if (edit.isBlockedBy(serviceBlockers(context))) return
  if (edit.sinceMs(since) >= pauseMs) finishHost(edit)
  else edit.rest('canary', `Monitoring ${host}, the first updated host, for ${durationText(pauseMs)}.`)
}

/**
 * Finishes the update of a host that is back in service. If a problem was recorded earlier, the update stops now, even
 * if this was the last host.
 */
export function finishHost(edit: UpdateRunEditor): void {
  const { draft } = edit
  const { host, result, trouble } = edit.host
  // A standalone test has no further hosts that stopping the run would protect, so reporting the problem is enough.
  if (trouble !== undefined && !edit.run.isProof) {
    edit.setHost({ trouble: undefined })
    return edit.stop(trouble.code, trouble.sentence)
  }
  if (edit.host.proof !== undefined) finishProof(edit)
  edit.goToStep('finished', { finishedAt: draft.now })
  edit.set({ lastAction: undefined })
  if (!edit.run.isProof) draft.report('update-progress', `${host} is ${HOST_RESULT_LABELS[result]}.`, { host })
  if (edit.run.abortedBy !== undefined || currentHost(edit.run) === undefined) endRun(draft, edit.run)
}

/**
 * Completes a test. If it produced a new proof, the time taken to move the guests back is added to that proof. If it
 * was part of an update, its result is added to the update's report.
 */
function finishProof(edit: UpdateRunEditor): void {
  const { draft } = edit
  const { host } = edit.host
  const { outcome, kind } = edit.proof
  const proofs = draft.state.hosts[host]?.proofs ?? []
  const last = proofs.at(-1)
  if (outcome?.ok && kind === 'recovery-test' && last?.by === 'test')
    draft.putRecord(host, { proofs: proofs.with(-1, { ...last, returnMs: measuredSince(draft, outcome.at) }) })
  if (outcome !== undefined && !edit.run.isProof) edit.note(outcome.sentence)
}

/** Ends the run and returns its report. */
export function endRun(draft: Draft, run: UpdateRun): string {
  const left = changesToUndo(run)
  const installing = run.hosts.filter(({ upgrade }) => upgrade?.state === 'running')
  const isUndone = left.length > 0 || run.hosts.some(hasUnrevertedChanges)
  const finished = isUndone ? 'ended with unfinished work' : 'has finished'
  const how = run.abortedBy === undefined ? finished : `was aborted by ${run.abortedBy}`
  const results = Object.entries(HOST_RESULT_LABELS).flatMap(([result, words]) => {
    const hosts = run.hosts.filter((host) => host.result === result).map(({ host }) => host)
    return hosts.length === 0 ? [] : [`${list(hosts)} ${words}`]
  })
  const tested = run.isProof && run.hosts[0]
  const outcome = tested?.proof?.outcome
  const cause = run.abortedBy === undefined ? 'was abandoned by an instance that runs an older version' : how
  const verdict = outcome?.sentence ?? `The ${runNameOf(run)} of ${tested?.host} ${cause}.`
  const sentence = [
    tested === undefined
      ? `The update ${how} after ${durationText(elapsedMs(run.startedAt, draft.now))}: ${results.join('; ')}.`
      : verdict,
    ...(left.length === 0 ? [] : [`You need to undo these changes by hand: ${list(left)}.`]),
    ...installing.map(
      ({ host }) => `dpkg may still be running on ${host}, which is no longer protected from a power cycle.`,
    ),
    ...run.hosts.flatMap(({ notes }) => notes).filter((note) => !verdict.includes(note)),
  ].join(' ')
  const older = Object.values(draft.state.updateRuns)
    .filter(({ id }) => id !== run.id)
    .sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs)
  for (const { id } of older.slice(MAX_KEPT_RUNS - 1)) draft.put('updateRuns', id, undefined)
  draft.put('updateRuns', run.id, { ...run, waiting: undefined, paused: undefined, ended: { at: draft.now, sentence } })
  const hasFailed = tested?.trouble !== undefined || run.hosts.some(({ proof }) => proof?.outcome?.ok === false)
  const severity = isUndone || hasFailed ? 'warning' : 'info'
  if (tested === undefined) draft.report('update-ended', sentence, { severity })
  else draft.report('proof-ended', sentence, { severity, host: tested.host })
  return sentence
}

function hasUnrevertedChanges({ result, guests, leftRunning }: HostUpdate): boolean {
  return result === 'incomplete' || leftRunning === true || guests.some(({ step }) => step === 'left')
}

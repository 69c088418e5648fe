import { formatDurationText, formatList } from '../../format.ts'
import { changesToUndo, currentHost } from '../../queries/active-update.ts'
import { getRunDisplayName } from '../../queries/proofs.ts'
import { measureElapsedMs } from '../../recovery/verification.ts'
import type { Draft } from '../../state/draft.ts'
import type { HostUpdate, UpdateRun } from '../../state/features/updates.ts'
import { elapsedMs } from '../../time.ts'
import { serviceBlockers } from '../checks.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'

const MAX_STORED_RUNS = 20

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
export function observeCanary(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const { host, since, observedBootId = context.facts.bootId } = editor.host
  const pauseMs = editor.policy.canary?.pauseMs ?? 0
  if (!context.node.online || observedBootId !== context.facts.bootId) {
    return editor.stop(
      'canary-failed',
      `The first updated host, ${host}, has rebooted or left the cluster since its update.`,
    )
  }
  if (editor.host.observedBootId === undefined) editor.setHost({ observedBootId })
  if (editor.isBlockedBy(serviceBlockers(context))) return
  if (editor.elapsedMs(since) >= pauseMs) finishHost(editor)
  else
    editor.waitWithoutDeadline(
      'canary',
      `Monitoring ${host}, the first updated host, for ${formatDurationText(pauseMs)}.`,
    )
}

/**
 * Finishes the update of a host that is back in service. If a problem was recorded earlier, the update stops now, even
 * if this was the last host.
 */
export function finishHost(editor: UpdateRunEditor): void {
  const { draft } = editor
  const { host, result, trouble } = editor.host
  // Stop the run so that the problem cannot affect the remaining hosts. A standalone outlet test has no remaining
  // hosts, so it reports the problem without stopping.
  if (trouble !== undefined && editor.run.kind === 'update') {
    editor.setHost({ trouble: undefined, stoppedInService: true })
    return editor.stop(trouble.code, trouble.sentence)
  }
  if (editor.host.proof !== undefined) finishOutletTest(editor)
  editor.goToStep('finished', { finishedAt: draft.now })
  editor.set({ lastAction: undefined })
  if (editor.run.kind === 'update')
    draft.report('update-progress', `${host} is ${HOST_RESULT_LABELS[result]}.`, { host })
  if (editor.run.abortedBy !== undefined || currentHost(editor.run) === undefined) endRun(draft, editor.run)
}

/**
 * Completes an outlet test. After a successful recovery test, the time taken to move the guests back is added to the
 * stored test result. If the test was part of an update, its outcome is added to the update's report.
 */
function finishOutletTest(editor: UpdateRunEditor): void {
  const { draft } = editor
  const { host } = editor.host
  const { outcome, kind } = editor.proof
  const proofs = draft.state.hosts[host]?.proofs ?? []
  const lastProof = proofs.at(-1)
  if (outcome?.ok && kind === 'recovery-test' && lastProof?.by === 'test')
    draft.updateHostRecord(host, {
      proofs: proofs.with(-1, { ...lastProof, returnMs: measureElapsedMs(draft, outcome.at) }),
    })
  if (outcome !== undefined && editor.run.kind === 'update') editor.note(outcome.sentence)
}

/** Ends the run and returns its report. */
export function endRun(draft: Draft, run: UpdateRun): string {
  const pendingUndos = changesToUndo(run)
  const upgradingHosts = run.hosts.filter(({ upgrade }) => upgrade?.state === 'running')
  const hasUnfinishedWork = pendingUndos.length > 0 || run.hosts.some(hasUnrevertedChanges)
  const completionText = hasUnfinishedWork ? 'ended with unfinished work' : 'has finished'
  const endText = run.abortedBy === undefined ? completionText : `was aborted by ${run.abortedBy}`
  const results = Object.entries(HOST_RESULT_LABELS).flatMap(([result, label]) => {
    const hosts = run.hosts.filter((host) => host.result === result).map(({ host }) => host)
    return hosts.length === 0 ? [] : [`${formatList(hosts)} ${label}`]
  })
  const testedHost = run.kind === 'update' ? undefined : run.hosts[0]
  const outcome = testedHost?.proof?.outcome
  const cause = run.abortedBy === undefined ? 'ended without a result' : endText
  const testSummary =
    run.drain !== undefined && run.abortedBy === undefined
      ? `${testedHost?.host} is back in service after its maintenance${hasUnfinishedWork ? ', but not all of its guests are' : ''}.`
      : (outcome?.sentence ?? `The ${getRunDisplayName(run)} of ${testedHost?.host} ${cause}.`)
  const sentence = [
    testedHost === undefined
      ? `The update ${endText} after ${formatDurationText(elapsedMs(run.startedAt, draft.now))}: ${results.join('; ')}.`
      : testSummary,
    ...(pendingUndos.length === 0 ? [] : [`You need to undo these changes manually: ${formatList(pendingUndos)}.`]),
    ...upgradingHosts.map(
      ({ host }) => `dpkg may still be running on ${host}, which is no longer protected from a power cycle.`,
    ),
    ...run.hosts.flatMap(({ notes }) => notes).filter((note) => !testSummary.includes(note)),
  ].join(' ')
  const olderRuns = Object.values(draft.state.updateRuns)
    .filter(({ id }) => id !== run.id)
    .sort((a, b) => b.startedAt.wallMs - a.startedAt.wallMs)
  for (const { id } of olderRuns.slice(MAX_STORED_RUNS - 1)) draft.put('updateRuns', id, undefined)
  draft.put('updateRuns', run.id, { ...run, waiting: undefined, paused: undefined, ended: { at: draft.now, sentence } })
  const hasFailed = testedHost?.trouble !== undefined || run.hosts.some(({ proof }) => proof?.outcome?.ok === false)
  const severity = hasUnfinishedWork || hasFailed ? 'warning' : 'info'
  if (testedHost === undefined || run.drain !== undefined) draft.report('update-ended', sentence, { severity })
  else draft.report('proof-ended', sentence, { severity, host: testedHost.host })
  return sentence
}

function hasUnrevertedChanges({ result, guests, leftRunning }: HostUpdate): boolean {
  return result === 'incomplete' || leftRunning === true || guests.some(({ step }) => step === 'left')
}

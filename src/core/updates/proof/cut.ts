import { formatDurationText, formatList } from '../../format.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { markMappingSuspect } from '../../power/outlets.ts'
import { createRequest } from '../../power/requests.ts'
import { measureElapsedMs } from '../../recovery/verification.ts'
import { getMeta } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { addMs } from '../../time.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { isDrained } from '../steps/drain.ts'
import { guestsToKeepStopped, setNoout } from '../steps/reboot.ts'
import { powerCutBlockers, timerTestBlockers } from './checks.ts'
import { type LoadTestVerdict, stepLoadTest } from './load.ts'
import { isLoneNode, placeLoneGuests, startTimerTest } from './timer.ts'

/**
 * The host's file systems are synced before the power cut is requested. If the last sync is older than this, they are
 * synced again.
 */
const MAX_SYNC_AGE_MS = 60_000
const REQUEST_TTL_MS = 2 * 60_000

export const ACCEPT_RISK_ADVICE =
  'Check the cabling. To turn the outlet off anyway, at the risk of cutting power to another machine, pass --accept-risk.'

/** Runs the steps of an outlet test that come between draining the host and requesting the power cut. */
export function preparePowerCut(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const { state, now } = editor.draft
  const { kind, outcome, mappingHash, times, load } = editor.proof
  if (outcome !== undefined) return editor.goToStep('starting-guests')
  if (editor.host.step === 'upgrading') {
    const drainMs =
      editor.run.kind === 'update'
        ? undefined
        : (times.drainMs ?? measureElapsedMs(editor.draft, editor.host.startedAt))
    editor.setTestProgress({ times: { drainMs } })
    return editor.goToStep('rebooting')
  }
  const host = findHostPolicy(state, context.host)
  if (kind === 'timer-test' && host !== undefined) return prepareTimerTest(editor, host, context)
  if (host === undefined || host.mappingHash !== mappingHash)
    return editor.stop('mapping-changed', `The outlet mapping for ${context.host} has changed in the configuration.`)
  if (kind === 'recovery-test') {
    if (editor.isBlockedBy(powerCutBlockers(state, host, context, editor.host.guests, now))) return
    if (!isDrained(editor, context)) return editor.goToStep('entering-maintenance')
  }
  if (load !== undefined) return applyLoadTestVerdict(editor, stepLoadTest(editor, load))
  if (isReadyForPowerCut(editor, context)) requestPowerCut(editor, host, context)
}

function prepareTimerTest(editor: UpdateRunEditor, host: HostPolicy, context: InspectedHostContext): void {
  const { state, now } = editor.draft
  const isLone = isLoneNode(context)
  const moves = isLone ? placeLoneGuests(context) : editor.host.guests
  if (editor.isBlockedBy(timerTestBlockers(state, host, context, moves, now))) return
  // The reboot of a lone node stops its guests, syncs its disks and releases HA's watchdog.
  if (!isLone && !isDrained(editor, context)) return editor.goToStep('entering-maintenance')
  if (isLone || isReadyForPowerCut(editor, context)) startTimerTest(editor, context)
}

function applyLoadTestVerdict(editor: UpdateRunEditor, verdict: LoadTestVerdict | undefined): void {
  if (verdict === undefined) return
  const { outcome, sentence } = verdict
  const { kind, acceptsRisk, mappingHash } = editor.proof
  if (outcome === 'confirms') editor.draft.updateHostRecord(editor.host.host, { loadTestedMapping: mappingHash })
  if (outcome === 'contradicts') {
    markMappingSuspect(editor.draft, editor.host.host, sentence)
    return editor.finishTest(false, 'wrong-outlet', `${sentence} Nothing was switched.`)
  }
  if (kind === 'load-test') return editor.finishTest(outcome === 'confirms', `load-${outcome}`, sentence)
  if (outcome === 'unclear' && !acceptsRisk)
    return editor.finishTest(false, 'load-unclear', `${sentence} Nothing was switched. ${ACCEPT_RISK_ADVICE}`)
  editor.note(sentence)
  editor.draft.report('update-progress', sentence, { host: editor.host.host })
  editor.setTestProgress({ load: undefined, evidence: outcome === 'confirms' ? 'load' : 'accepted' })
  editor.goToStep('rebooting')
}

/**
 * Reports whether it is safe to cut the power of the drained host. If it is not yet safe, makes the run wait or sends
 * the next preparatory action.
 */
function isReadyForPowerCut(editor: UpdateRunEditor, context: InspectedHostContext): boolean {
  const { host, clusterState, node } = context
  // If a storage has become inactive since the guests left, one of those guests was probably serving it.
  const lostStorages = editor.host.storages.filter((name) => !node.storages.some(({ storage }) => storage === name))
  if (lostStorages.length > 0) {
    editor.waitWithShortDeadline(
      'storage',
      `Storage ${formatList(lostStorages)} has stopped working since the guests left ${host}.`,
    )
    return false
  }
  if (clusterState.ha.nodesHoldingWatchdog.includes(node.node)) {
    editor.wait(
      'ha-not-released',
      `HA has not released its watchdog on ${host} yet.`,
      LRM_IDLE_MS + editor.policy.waitDeadlineMs,
    )
    return false
  }
  if (!setNoout(editor, context)) return false
  if (editor.wasActionAccepted({ do: 'sync' })) {
    if (editor.elapsedMs(editor.run.lastAction?.askedAt ?? editor.host.since) < MAX_SYNC_AGE_MS) return true
  }
  editor.send({ do: 'sync' })
  return false
}

function requestPowerCut(editor: UpdateRunEditor, { name }: HostPolicy, context: InspectedHostContext): void {
  const { draft, proof } = editor
  const { bootId, boot } = context.facts
  createRequest(draft, {
    target: name,
    purpose: 'update',
    by: editor.run.by,
    reason: 'a recovery test',
    goal: 'cycle',
    blocks: [],
    until: { at: addMs(draft.now, REQUEST_TTL_MS) },
    holdMs: VERIFICATION_OFF_TIME_MS,
    verifiesMapping: true,
  })
  const attempt = (proof.cut?.attempt ?? 0) + 1
  editor.setTestProgress({
    cut: { attempt, node: context.node.node, askedAt: draft.now, epoch: getMeta(draft.state).epoch },
  })
  editor.set({ lastAction: undefined })
  editor.goToStep('booting', {
    reboot: { bootId, kernel: boot.runningKernel, cycles: 0 },
    survivor: undefined,
    keptStopped: guestsToKeepStopped(editor, context),
  })
  editor.reportProgress(
    `turn outlet ${formatList(proof.outlets)} off for ${formatDurationText(VERIFICATION_OFF_TIME_MS)}`,
  )
}

import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { durationText, list } from '../../phrase.ts'
import { hostOf } from '../../power/arbiter.ts'
import { markMappingSuspect } from '../../power/outlets.ts'
import { makeRequest } from '../../power/requests.ts'
import { measuredSince } from '../../recovery/verification.ts'
import { metaOf } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { later } from '../../time.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { isDrained } from '../steps/drain.ts'
import { guestsToKeepStopped, setNoout } from '../steps/reboot.ts'
import { cutBlockers } from './checks.ts'
import { type LoadVerdict, stepLoadTest } from './load.ts'

/** The file systems are synced again if the cut has not been requested within this time. */
const MAX_SYNC_AGE_MS = 60_000
const REQUEST_TTL_MS = 2 * 60_000

export const ACCEPT_RISK_ADVICE =
  'Check the cabling. To turn the outlet off anyway, at the risk of cutting power to another machine, pass --accept-risk.'

/** Runs the part of a test between draining the host and requesting the power cut. */
export function prepareCut(edit: UpdateRunEditor, context: InspectedHostContext): void {
  const { state, now } = edit.draft
  const { kind, outcome, mappingHash, times, load } = edit.proof
  if (outcome !== undefined) return edit.goToStep('starting-guests')
  if (edit.host.step === 'upgrading') {
    const drainMs = edit.run.isProof && (times.drainMs ?? measuredSince(edit.draft, edit.host.startedAt))
    edit.setProof({ times: { drainMs } })
    return edit.goToStep('rebooting')
  }
  const host = hostOf(state, context.host)
  if (host?.mappingHash !== mappingHash)
    return edit.stop('mapping-changed', `The outlet mapping for ${context.host} has changed in the configuration.`)
  if (kind === 'recovery-test') {
    if (edit.isBlockedBy(cutBlockers(state, host, context, edit.host.guests, now))) return
    if (!isDrained(edit, context)) return edit.goToStep('entering-maintenance')
  }
  if (load !== undefined) return applyLoadVerdict(edit, stepLoadTest(edit, load))
  if (isSafeToLose(edit, context)) requestCut(edit, host, context)
}

function applyLoadVerdict(edit: UpdateRunEditor, verdict: LoadVerdict | undefined): void {
  if (verdict === undefined) return
  const { says, sentence } = verdict
  const { kind, acceptsRisk } = edit.proof
  if (says === 'contradicts') {
    markMappingSuspect(edit.draft, edit.host.host, sentence)
    return edit.endProof(false, 'wrong-outlet', `${sentence} Nothing was switched.`)
  }
  if (kind === 'load-test') return edit.endProof(says === 'confirms', `load-${says}`, sentence)
  if (says === 'unclear' && !acceptsRisk)
    return edit.endProof(false, 'load-unclear', `${sentence} Nothing was switched. ${ACCEPT_RISK_ADVICE}`)
  edit.note(sentence)
  edit.draft.report('update-progress', sentence, { host: edit.host.host })
  edit.setProof({ load: undefined, evidence: says === 'confirms' ? 'load' : 'accepted' })
  edit.goToStep('rebooting')
}

/**
 * Reports whether it is safe to cut the power of the drained host. If it is not yet safe, the function waits or starts
 * the next preparation step.
 */
function isSafeToLose(edit: UpdateRunEditor, context: InspectedHostContext): boolean {
  const { host, site, node } = context
  // If a storage has become inactive since the guests left, one of those guests was probably serving it.
  const lost = edit.host.storages.filter((name) => !node.storages.some(({ storage }) => storage === name))
  if (lost.length > 0) {
    edit.waitBriefly('storage', `Storage ${list(lost)} has stopped working since the guests left ${host}.`)
    return false
  }
  if (site.ha.holding.includes(node.node)) {
    edit.wait(
      'ha-not-released',
      `HA has not released its watchdog on ${host} yet.`,
      LRM_IDLE_MS + edit.policy.waitDeadlineMs,
    )
    return false
  }
  if (!setNoout(edit, context)) return false
  if (edit.wasActionAccepted({ do: 'sync' })) {
    if (edit.sinceMs(edit.run.lastAction?.askedAt ?? edit.host.since) < MAX_SYNC_AGE_MS) return true
  }
  edit.send({ do: 'sync' })
  return false
}

function requestCut(edit: UpdateRunEditor, { name }: HostPolicy, context: InspectedHostContext): void {
  const { draft, proof } = edit
  const { bootId, boot } = context.facts
  makeRequest(draft, {
    target: name,
    purpose: 'update',
    by: edit.run.by,
    reason: 'a recovery test',
    goal: 'cycle',
    blocks: [],
    until: { at: later(draft.now, REQUEST_TTL_MS) },
    holdMs: VERIFICATION_OFF_TIME_MS,
    verifiesMapping: true,
  })
  const attempt = (proof.cut?.attempt ?? 0) + 1
  edit.setProof({ cut: { attempt, node: context.node.node, askedAt: draft.now, epoch: metaOf(draft.state).epoch } })
  edit.set({ lastAction: undefined })
  edit.goToStep('booting', {
    reboot: { bootId, kernel: boot.runningKernel, cycles: 0 },
    keptStopped: guestsToKeepStopped(edit, context),
  })
  edit.reportProgress(`turn outlet ${list(proof.outlets)} off for ${durationText(VERIFICATION_OFF_TIME_MS)}`)
}

import { formatList } from '../../format.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import {
  arePrimaryOutletsProven,
  findFailedStart,
  findLatestRecoveryProof,
  getPrimaryOutletKeys,
  hasFailedToBootInTest,
} from '../../queries/proofs.ts'
import type { UpdatesPolicy } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { guestsOnNode } from '../cluster-state.ts'
import type { HostContext, InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { powerCutBlockers } from './checks.ts'
import { estimateGuestMovesMs, estimatePowerCutMs } from './estimate.ts'

/**
 * Reports whether a host is due for a periodic recovery test. A test is due if the host's recovery has never been
 * verified, or was last verified at least `proveRecoveryAfterMs` ago. Returns false if periodic tests are disabled or
 * the host has no outlets.
 */
export function isRecoveryTestDue(state: State, policy: UpdatesPolicy, host: HostPolicy, now: Instant): boolean {
  if (policy.proveRecoveryAfterMs === undefined || host.levels.length === 0) return false
  const lastProof = findLatestRecoveryProof(state, host)
  return lastProof === undefined || elapsedMs(lastProof.at, now) >= policy.proveRecoveryAfterMs
}

/**
 * Checks whether an update can run a periodic recovery test on the host. Returns the reason to skip the test, or
 * undefined if it can run.
 */
export function findTestSkipReason(
  state: State,
  host: HostPolicy,
  context: InspectedHostContext,
  moves: Parameters<typeof powerCutBlockers>[3],
  now: Instant,
): string | undefined {
  const { name } = host
  if (!arePrimaryOutletsProven(state, host))
    return `Its outlet has never been verified. Run \`proxmox-watchdog outlets verify ${name} --drain\` once.`
  if (hasFailedToBootInTest(state, name))
    return `It did not come back by itself in its last test. Fix the cause, then run \`proxmox-watchdog outlets verify ${name} --drain\`.`
  if (findFailedStart(state, name, 'cut') !== undefined)
    return `It stayed off after its last power cycle. Fix the cause, then run \`proxmox-watchdog outlets verify ${name} --drain\`.`
  const persistentBlockers = powerCutBlockers(state, host, context, moves, now).filter((hold) => hold.lasting)
  if (persistentBlockers[0] !== undefined) return persistentBlockers[0].sentence
  // Skip the test if the host has guests that start at boot and were not migrated. The update's reboot has started
  // them, so the test would have to shut them down a second time.
  const migratedIds = new Set(
    moves.flatMap(({ guest, handling }) => (handling === 'ha' || handling === 'migrate' ? [guest] : [])),
  )
  const autostartGuests = guestsOnNode(context.clusterState, context.node.node).filter(
    ({ guest, onboot, ha }) => onboot && !ha && !migratedIds.has(guest),
  )
  return autostartGuests.length === 0
    ? undefined
    : `It starts ${formatList(autostartGuests.map((guest) => guest.name))} at boot, so the test would cut power to running guests.`
}

/**
 * Starts a recovery test of a host that an update has just rebooted, if a test is due. It must be called after the new
 * kernel has become the default and before any guest is moved back. Returns true if a test was started, in which case
 * the host must not be put back into service yet.
 */
export function startRecoveryTestIfDue(editor: UpdateRunEditor, context: HostContext): boolean {
  const { state, now } = editor.draft
  const { run, host: update } = editor
  const host = findHostPolicy(state, update.host)
  const isConfirmed = update.reboot !== undefined && update.result === 'updated' && update.trouble === undefined
  if (host === undefined || !isConfirmed || update.proof !== undefined || run.abortedBy !== undefined) return false
  if (!isRecoveryTestDue(state, editor.policy, host, now) || update.testSkipped) return false
  const { inspection } = context
  const skipReason = run.hosts.some(({ proof }) => proof?.outcome?.ok === false)
    ? 'An earlier test in this update did not pass.'
    : inspection.ok
      ? findTestSkipReason(state, host, { ...context, facts: inspection.facts }, update.guests, now)
      : inspection.sentence
  if (skipReason !== undefined) {
    editor.setHost({ testSkipped: true })
    editor.note(`The recovery of ${host.name} was not tested. ${skipReason}`)
    return false
  }
  const durationMs = estimatePowerCutMs(state, host.name) + estimateGuestMovesMs(context.clusterState, update.guests)
  editor.goToStep('rebooting', {
    proof: {
      kind: 'recovery-test',
      outlets: getPrimaryOutletKeys(host),
      mappingHash: host.mappingHash,
      expectedEndAt: addMs(now, durationMs),
      evidence: 'proven',
      times: {},
    },
  })
  editor.draft.report('proof-started', `Testing the recovery of ${host.name} while no guests are running on it.`, {
    host: host.name,
  })
  return true
}

import { list } from '../../phrase.ts'
import { hostOf } from '../../power/arbiter.ts'
import { arePrimaryOutletsProven, hasFailedToBootInTest, lastProofOf, primaryOutletsOf } from '../../queries/proofs.ts'
import type { UpdatesPolicy } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { type At, elapsedMs, later } from '../../time.ts'
import type { HostContext, InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { guestsOn } from '../site.ts'
import { cutBlockers } from './checks.ts'
import { estimateCutMs, estimateMovesMs } from './estimate.ts'

/** Reports whether updates are configured to test recovery, and the host's last proof is missing or too old. */
export function isProofDue(state: State, policy: UpdatesPolicy, host: HostPolicy, now: At): boolean {
  if (policy.proveRecoveryAfterMs === undefined || host.levels.length === 0) return false
  const last = lastProofOf(state, host)
  return last === undefined || elapsedMs(last.at, now) >= policy.proveRecoveryAfterMs
}

/** Returns the reason why an update must skip a host's due recovery test, or undefined if the test can run. */
export function whyUpdateSkipsProof(
  state: State,
  host: HostPolicy,
  context: InspectedHostContext,
  moves: Parameters<typeof cutBlockers>[3],
  now: At,
): string | undefined {
  const { name } = host
  if (!arePrimaryOutletsProven(state, host))
    return `Its outlet has never been verified. Run proxmox-watchdog outlets verify ${name} --drain once.`
  if (hasFailedToBootInTest(state, name))
    return `It did not come back by itself in its last test. Fix the cause, then run proxmox-watchdog outlets verify ${name} --drain.`
  const lasting = cutBlockers(state, host, context, moves, now).filter((hold) => hold.lasting)
  if (lasting[0] !== undefined) return lasting[0].sentence
  // The reboot has started these guests, so the test would have to shut them down a second time.
  const moved = new Set(
    moves.flatMap(({ guest, handling }) => (handling === 'ha' || handling === 'migrate' ? [guest] : [])),
  )
  const started = guestsOn(context.site, context.node.node).filter(
    ({ guest, onboot, ha }) => onboot && !ha && !moved.has(guest),
  )
  return started.length === 0
    ? undefined
    : `It starts ${list(started.map((guest) => guest.name))} at boot, so it is not free of guests.`
}

/**
 * Starts a recovery test of a host that an update has just rebooted, if a test is due. It must be called after the new
 * kernel has become the default and before any guest is moved back. Returns true if a test was started, in which case
 * the host must not be put back into service yet.
 */
export function beginProofIfDue(edit: UpdateRunEditor, context: HostContext): boolean {
  const { state, now } = edit.draft
  const { run, host: update } = edit
  const host = hostOf(state, update.host)
  const isConfirmed = update.reboot !== undefined && update.result === 'updated' && update.trouble === undefined
  if (host === undefined || !isConfirmed || update.proof !== undefined || run.abortedBy !== undefined) return false
  const prefix = `The recovery of ${host.name} was not tested.`
  if (!isProofDue(state, edit.policy, host, now) || update.notes.some((note) => note.startsWith(prefix))) return false
  const { inspected } = context
  const why = run.hosts.some(({ proof }) => proof?.outcome?.ok === false)
    ? 'An earlier test in this update did not pass.'
    : inspected.ok
      ? whyUpdateSkipsProof(state, host, { ...context, facts: inspected.facts }, update.guests, now)
      : inspected.sentence
  if (why !== undefined) {
    edit.note(`${prefix} ${why}`)
    return false
  }
  const takesMs = estimateCutMs(state, host.name) + estimateMovesMs(context.site, update.guests)
  edit.goToStep('rebooting', {
    proof: {
      kind: 'recovery-test',
      outlets: primaryOutletsOf(host),
      mappingHash: host.mappingHash,
      expectedEndAt: later(now, takesMs),
      evidence: 'proven',
      times: {},
    },
  })
  edit.draft.report('proof-started', `Testing the recovery of ${host.name} while no guests are running on it.`, {
    host: host.name,
  })
  return true
}

import { durationText } from '../../phrase.ts'
import type { HostObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, UpdateRun } from '../../state/features/updates.ts'
import { hostProblemBlockers, packageManagerBlockers, rebootReasonsOf, serviceBlockers } from '../checks.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { releaseWatchdogs } from './two-nodes.ts'

/**
 * The time after which an unreachable host is reported. An upgrade may restart the network and sshd, but that never
 * takes this long.
 */
const UNREACHABLE_MS = 5 * 60_000

/**
 * Returns the name of the upgrade's systemd unit. It includes the start time, because run IDs restart at 1 after the
 * state is lost.
 */
export function upgradeUnitName({ id, startedS }: UpdateRun, attempt: number): string {
  return `proxmox-watchdog-${id}-${startedS}-upgrade-${attempt}`
}

export function upgrade(edit: UpdateRunEditor, context: InspectedHostContext): void {
  const { host, run, policy } = edit
  if (edit.isBlockedBy(packageManagerBlockers(context))) return
  if (host.work?.packages === 0 || host.upgrade?.state === 'done') return afterUpgrade(edit, context)
  if (host.work?.restartsCluster === true || host.work?.rebootReasons.length !== 0) {
    if (!releaseWatchdogs(edit, context)) return
  }
  // Each systemd unit runs only once. A start that may have been lost is repeated under the same unit name, and only a
  // failed upgrade gets a new name.
  const attempt = (host.upgrade?.attempt ?? 1) + (host.upgrade?.state === 'failed' ? 1 : 0)
  const { changedFiles, upgradeDeadlineMs: deadlineMs } = policy
  edit.send(
    { do: 'upgrade', unit: upgradeUnitName(run, attempt), securityOnly: run.securityOnly, changedFiles, deadlineMs },
    { result: 'incomplete', upgrade: { attempt, state: 'running', since: edit.draft.now } },
  )
}

/**
 * Decides whether to reboot from the host's current state, regardless of what the check before the upgrade predicted.
 */
function afterUpgrade(edit: UpdateRunEditor, context: InspectedHostContext): void {
  const rebootReasons = rebootReasonsOf(context.facts)
  const reboots = rebootReasons.length > 0
  if (edit.isBlockedBy([...hostProblemBlockers(context.facts.problems, reboots), ...serviceBlockers(context)])) return
  const work = edit.host.work && { ...edit.host.work, rebootReasons }
  if (reboots) edit.goToStep('rebooting', { work })
  else edit.goToStep('starting-guests', { work, result: 'updated' })
}

/** Monitors a running upgrade, even during a pause or a power failure, because other features wait for it to end. */
export function watchUpgrade(
  edit: UpdateRunEditor,
  known: NonNullable<HostUpdate['upgrade']>,
  { inspected }: HostObservation,
): void {
  const { host } = edit.host
  if (!inspected.ok) {
    if (known.unreachableSince === undefined) edit.setHost({ upgrade: { ...known, unreachableSince: edit.draft.now } })
    else if (edit.isDeadlineExceeded(known.unreachableSince, UNREACHABLE_MS)) {
      const sentence = `${host} has been unreachable for ${durationText(UNREACHABLE_MS)} during its upgrade. It will not be power-cycled, because dpkg may be running. Check its console.`
      edit.stop('upgrade-unreachable', `${sentence} ${inspected.sentence}`)
    }
    return
  }
  if (known.unreachableSince !== undefined) edit.setHost({ upgrade: { ...known, unreachableSince: undefined } })
  const { state = 'running', sentence } = inspected.facts.upgrade ?? {}
  if (state === 'running') return handleUpgradeRunning(edit, known, sentence)
  if (state === 'missing' && edit.isSettling()) return
  edit.setHost({ upgrade: { attempt: known.attempt, since: known.since, state } })
  edit.set({ turn: edit.run.turn + 1, waiting: undefined })
  if (state === 'failed') edit.stop('upgrade-failed', sentence ?? `The upgrade of ${host} has failed.`)
  else if (state === 'done' && sentence !== undefined) edit.note(sentence)
}

function handleUpgradeRunning(
  edit: UpdateRunEditor,
  { since, attempt }: NonNullable<HostUpdate['upgrade']>,
  doing = '',
): void {
  const { host } = edit.host
  const { upgradeDeadlineMs } = edit.policy
  if (edit.isDeadlineExceeded(since, upgradeDeadlineMs)) {
    const sentence = `The upgrade of ${host} is still running after ${durationText(upgradeDeadlineMs)}, in unit ${upgradeUnitName(edit.run, attempt)}. It will not be interrupted.`
    edit.stop('upgrade-overdue', `${sentence} ${doing}`.trim())
  } else edit.rest('upgrade-running', `${host} is installing packages. ${doing}`.trim())
}

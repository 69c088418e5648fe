import { formatDurationText } from '../../format.ts'
import type { HostObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, UpdateRun } from '../../state/features/updates.ts'
import { hostProblemBlockers, listRebootReasons, packageManagerBlockers, serviceBlockers } from '../checks.ts'
import type { InspectedHostContext } from '../host-context.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { releaseWatchdogs } from './two-nodes.ts'

/**
 * How long a host may be unreachable during an upgrade before this is reported. An upgrade may restart the network and
 * sshd, but those restarts take much less time.
 */
const UNREACHABLE_TIMEOUT_MS = 5 * 60_000

/**
 * Returns the name of the upgrade's systemd unit. It includes the start time, because run IDs restart at 1 after the
 * state is lost.
 */
export function upgradeUnitName({ id, startedS }: UpdateRun, attempt: number): string {
  return `proxmox-watchdog-${id}-${startedS}-upgrade-${attempt}`
}

export function upgrade(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const { host, run, policy } = editor
  if (editor.isBlockedBy(packageManagerBlockers(context))) return
  if (host.work?.packages === 0 || host.upgrade?.state === 'done') return continueAfterUpgrade(editor, context)
  if (host.work?.restartsCluster === true || host.work?.rebootReasons.length !== 0) {
    if (!releaseWatchdogs(editor, context)) return
  }
  // The systemd unit's name includes the attempt number, which increases only after a failed upgrade. Each unit runs
  // only once, so it is safe to resend a start command that may have been lost.
  const attempt = (host.upgrade?.attempt ?? 1) + (host.upgrade?.state === 'failed' ? 1 : 0)
  const { changedFiles, upgradeDeadlineMs: deadlineMs } = policy
  editor.send(
    { do: 'upgrade', unit: upgradeUnitName(run, attempt), securityOnly: run.securityOnly, changedFiles, deadlineMs },
    { result: 'incomplete', upgrade: { attempt, state: 'running', since: editor.draft.now } },
  )
}

/**
 * Decides whether the upgraded host needs a reboot. The decision is based on the host's current state, not on what the
 * package check predicted before the upgrade.
 */
function continueAfterUpgrade(editor: UpdateRunEditor, context: InspectedHostContext): void {
  const rebootReasons = listRebootReasons(context.facts)
  const needsReboot = rebootReasons.length > 0
  if (editor.isBlockedBy([...hostProblemBlockers(context.facts.problems, needsReboot), ...serviceBlockers(context)]))
    return
  const work = editor.host.work && { ...editor.host.work, rebootReasons }
  if (needsReboot) editor.goToStep('rebooting', { work })
  else editor.goToStep('starting-guests', { work, result: 'updated' })
}

/**
 * Monitors a running upgrade. This continues during a pause or a power failure, because other watchdog features wait
 * for the upgrade to finish.
 */
export function watchUpgrade(
  editor: UpdateRunEditor,
  progress: NonNullable<HostUpdate['upgrade']>,
  { inspection }: HostObservation,
): void {
  const { host } = editor.host
  if (!inspection.ok) {
    if (progress.unreachableSince === undefined)
      editor.setHost({ upgrade: { ...progress, unreachableSince: editor.draft.now } })
    else if (editor.isDeadlineExceeded(progress.unreachableSince, UNREACHABLE_TIMEOUT_MS)) {
      const sentence = `${host} has been unreachable for ${formatDurationText(UNREACHABLE_TIMEOUT_MS)} during its upgrade. It will not be power-cycled, because dpkg may be running. Check its console.`
      editor.stop('upgrade-unreachable', `${sentence} ${inspection.sentence}`)
    }
    return
  }
  if (progress.unreachableSince !== undefined) editor.setHost({ upgrade: { ...progress, unreachableSince: undefined } })
  const { state = 'running', sentence } = inspection.facts.upgrade ?? {}
  if (state === 'running') return handleUpgradeRunning(editor, progress, sentence)
  if (state === 'missing' && editor.isAwaitingActionEffect()) return
  editor.setHost({ upgrade: { attempt: progress.attempt, since: progress.since, state } })
  editor.set({ turn: editor.run.turn + 1, waiting: undefined })
  if (state === 'failed') editor.stop('upgrade-failed', sentence ?? `The upgrade of ${host} has failed.`)
  else if (state === 'done' && sentence !== undefined) editor.note(sentence)
}

function handleUpgradeRunning(
  editor: UpdateRunEditor,
  { since, attempt }: NonNullable<HostUpdate['upgrade']>,
  statusText = '',
): void {
  const { host } = editor.host
  const { upgradeDeadlineMs } = editor.policy
  if (editor.isDeadlineExceeded(since, upgradeDeadlineMs)) {
    const sentence = `The upgrade of ${host} is still running after ${formatDurationText(upgradeDeadlineMs)}, in unit ${upgradeUnitName(editor.run, attempt)}. It will not be interrupted.`
    editor.stop('upgrade-overdue', `${sentence} ${statusText}`.trim())
  } else editor.waitWithoutDeadline('upgrade-running', `${host} is installing packages. ${statusText}`.trim())
}

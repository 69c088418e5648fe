import { formatCount, formatDurationText } from '../format.ts'
import { DOWN_AFTER_MS, type RestartEvidence } from '../state/features/applications.ts'
import type { RecordedReset, ResetEvidence, ResetOrderEvidence } from '../state/features/guests.ts'
import { DAY_MS, elapsedMs } from '../time.ts'
import { hasPanicked, inactiveMs, isUnresponsive } from './activity.ts'
import { MAX_DAILY_RESTARTS } from './applications/restart.ts'

/** Lists the evidence for a reset or a restart, or for one that only dry-run mode prevented. No decision reads these lines. */
export function describeResetBasis({ evidence, heldBy }: RecordedReset): string[] {
  return [
    ...('applications' in evidence ? describeDeadApplications(evidence) : describeHang(evidence)),
    heldBy === 'dry-run' ? 'Only dry-run mode was in the way.' : 'Nothing was in the way.',
  ]
}

function describeDeadApplications({ applications, recentRestarts, isOrdered }: RestartEvidence): string[] {
  if (isOrdered)
    return [
      'Order: an operator asked for this restart while an application was down.',
      'Guest: it had no lock or task, its storage was active, and its cluster had quorum.',
    ]
  const down = applications.filter(({ isDown }) => isDown)
  return [
    `Applications: ${down.length} of ${applications.length} had failed for at least ${formatDurationText(DOWN_AFTER_MS)}, none of them with a 503.`,
    'Guest: it had responded in this run, still had its address, and had no lock, task or pending change.',
    'Cluster: it had quorum, the guest’s storage was active, and no other guest had failed with it.',
    `Earlier restarts: ${recentRestarts} of ${MAX_DAILY_RESTARTS} in 24 hours.`,
  ]
}

function describeHang(evidence: ResetEvidence | ResetOrderEvidence): string[] {
  if ('isOrdered' in evidence)
    return [
      'Order: an operator asked for this reset while the VM was reported as hung.',
      'VM: it showed no sign of life when it was read again, and had no lock or task.',
      'Cluster: it had quorum, the VM’s storage was active, and no other VM was hung.',
    ]
  const { monitorState, policy, now } = evidence
  const { outageResets, resets } = monitorState.record
  const recentResets = resets.filter((at) => elapsedMs(at, now) < DAY_MS).length
  return [
    ...describeSigns(evidence),
    'Cluster: it had quorum, the VM had no lock or task, and its storage was active.',
    `Earlier resets: ${outageResets} of ${policy.maxResetsPerOutage} in this outage, and ${recentResets} of ${policy.maxResetsPerDay} in 24 hours.`,
  ]
}

function describeSigns({ monitorState, now }: ResetEvidence): string[] {
  if (hasPanicked(monitorState)) return ['QEMU: it reported the state guest-panicked.']
  if (isUnresponsive(monitorState)) {
    const silentText = formatDurationText(elapsedMs(monitorState.observations.silentSince ?? now, now))
    return [
      `QEMU: its process did not respond, and the VM sent no packet, for ${silentText}.`,
      'Probes: every address that used to reply had stopped replying, and no application answered.',
      'Configuration: it had no pending changes, and HA did not manage the VM.',
    ]
  }
  return [
    `QEMU: the VM had no disk or network activity for ${formatDurationText(inactiveMs(monitorState, now))}.`,
    `Guest agent: it missed ${formatCount(monitorState.observations.misses ?? 0, 'ping')} in a row.`,
    'Probes: every address that used to reply had stopped replying.',
  ]
}

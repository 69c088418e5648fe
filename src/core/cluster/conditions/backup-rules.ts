import { hasUnreadBackupLog } from '../backup-results.ts'
import { guestName, whyNotReplicated } from '../guest-duty.ts'
import type { ClusterModel, GuestModel } from '../model-types.ts'
import type { Replication } from '../types.ts'
import type { ActiveCondition, Rule, RuleContext } from './rule.ts'
import { findGuestById, guestResolutionMessage, nodeResolutionMessage } from './rule.ts'
import { scheduleIntervalS } from './schedule.ts'

/** How long a failed backup is reported if no job will repeat it, as with a manual backup. */
const MANUAL_BACKUP_ALERT_S = 86_400

/**
 * Reports a failed backup for the affected guest, or for the node if the job failed before it reached all its guests.
 */
const backupFailedRule: Rule = {
  name: 'PveBackupFailed',
  holding({ model }) {
    if (!model.trusted) return []
    const unread = 'The log of a later backup has not been read yet.'
    const guests = model.guests.flatMap((guest): ActiveCondition[] => {
      const { id, lastBackup } = guest
      if (lastBackup === undefined || lastBackup.ok || !isFailedBackupRelevant(guest, model)) return []
      const { node, endS, status } = lastBackup
      const sentence = `The last backup of ${guestName(guest)} on ${node} failed: ${status || 'no reason was logged'}`
      return [
        {
          subject: id,
          sentence,
          labels: { node },
          suppressedBy: hasUnreadBackupLog(model.tasks, endS) ? unread : undefined,
        },
      ]
    })
    const nodes = model.brokenBackups.map(({ node, endS, status }) => ({
      subject: node,
      sentence: `The last backup job on ${node} failed: ${status}`,
      suppressedBy: hasUnreadBackupLog(model.tasks, endS, node) ? unread : undefined,
    }))
    return [...guests, ...nodes]
  },
  isKnown({ model }, subject) {
    if (!model.trusted || model.sections.tasks?.fresh !== true || hasUnreadBackupLog(model.tasks)) return false
    // Proxmox lists only recent tasks, so a failure that is no longer listed does not resolve the alert unless the
    // guest or node was removed.
    if (!subject.includes('/')) {
      const isThere = model.nodes.some(({ name }) => name === subject)
      return !isThere || model.tasks.some(({ type, node, endS }) => type === 'vzdump' && node === subject && endS)
    }
    const guest = findGuestById(model, subject)
    if (guest === undefined) return model.sections.resources?.fresh === true
    return guest.lastBackup !== undefined || guest.backupJob === 'disabled'
  },
  over(subject, context) {
    if (subject.includes('/')) return describeGuestBackupResolution(subject, context)
    return nodeResolutionMessage(({ name }) => `The backup jobs on ${name} are no longer failing.`)(subject, context)
  },
}

/**
 * Reports whether a failed backup should still trigger an alert. It should not if all backup jobs of the guest are
 * disabled.
 */
function isFailedBackupRelevant({ backupJob, lastBackup }: GuestModel, { at }: ClusterModel): boolean {
  if (backupJob === 'none') return at.wallMs / 1000 - (lastBackup?.endS ?? 0) < MANUAL_BACKUP_ALERT_S
  return backupJob !== 'disabled'
}

const describeGuestBackupResolution = guestResolutionMessage((name, { lastBackup, backupJob }) => {
  if (lastBackup?.ok === true) return `The last backup of ${name} succeeded.`
  if (backupJob === 'disabled') return `The backup jobs of ${name} are disabled.`
  return `${name} is in no backup job, and its failed backup is more than a day old.`
})

const describeBackupCoverageResolution = guestResolutionMessage((name, { backupJob }) =>
  backupJob === 'enabled' ? `${name} is now in a backup job.` : `${name} is now exempt from backups.`,
)

const notBackedUpRule: Rule = {
  name: 'PveGuestNotBackedUp',
  holding({ model: { backups, guests } }) {
    if (backups?.fresh !== true) return []
    const without = guests.filter(({ backedUp }) => backedUp === false)
    if (without.length === 0) return []
    // If no job is enabled at all, report that once instead of once per guest.
    if (!backups.value.jobs.some(({ enabled }) => enabled)) {
      return [{ subject: '', sentence: 'No backup job is enabled, so no guest is backed up.' }]
    }
    return without.map((guest) => ({
      subject: guest.id,
      sentence: `${guestName(guest)} is not in any ${guest.backupJob === 'disabled' ? 'enabled ' : ''}backup job.`,
    }))
  },
  isKnown: ({ model: { backups, trusted } }) => trusted && backups?.fresh === true,
  over(subject, context) {
    const isAnyEnabled = context.model.backups?.value.jobs.some(({ enabled }) => enabled) === true
    if (subject === '') return isAnyEnabled ? 'A backup job is enabled.' : 'No guest needs a backup any more.'
    const isStillUncovered = findGuestById(context.model, subject)?.backedUp === false
    return isStillUncovered
      ? 'No backup job is enabled, so this alert is replaced by a single alert for all guests.'
      : describeBackupCoverageResolution(subject, context)
  },
}

/** Returns the replication jobs that are expected to run. */
const activeReplicationJobs = ({ trusted, replication }: ClusterModel) =>
  trusted ? replication.filter(({ fresh, idle }) => fresh && idle === undefined) : []

/** Only the source node reports on a job, so its state is unknown while that node is offline. */
const isReplicationJobKnown: Rule['isKnown'] = ({ model }, subject) => {
  const job = model.replication.find(({ id }) => id === subject)
  return model.trusted && (job === undefined ? model.sections.replication?.fresh === true : job.fresh)
}

function replicatedGuestName({ guest: vmid }: Replication, { model }: RuleContext): string {
  const guest = model.guests.find((each) => each.vmid === vmid)
  return guest === undefined ? `guest ${vmid}` : guestName(guest)
}

/**
 * Builds the function that describes how a replication alert ended. `recovered` is the text for a job that is still
 * enabled.
 */
function replicationResolutionMessage(recovered: string): Rule['over'] {
  return (id, { model }) => {
    const job = model.replication.find((each) => each.id === id)
    if (job === undefined) return `Replication job ${id} was removed.`
    return `Replication job ${id} ${job.idle === undefined ? recovered : `is ${job.idle}`}.`
  }
}

const replicationFailedRule: Rule = {
  name: 'PveReplicationFailed',
  holding: (context) =>
    activeReplicationJobs(context.model)
      .filter(({ failures, error }) => failures > 0 || error !== undefined)
      .map((job) => ({
        subject: job.id,
        sentence: `Replication job ${job.id} of ${replicatedGuestName(job, context)} from ${job.source} to ${job.target} failed${job.error === undefined ? '.' : `: ${job.error}`}`,
        suppressedBy:
          whyNotReplicated(job, context.model, context.clues.inHands) ?? rebootSuppressionReason(job, context),
      })),
  isKnown: isReplicationJobKnown,
  over: replicationResolutionMessage('succeeded'),
}

/** Explains a failure that is due to a reboot of the source or target node. Proxmox retries such jobs by itself. */
function rebootSuppressionReason(
  { source, target, lastTryS }: Replication,
  { boots, stops, model }: RuleContext,
): string | undefined {
  const nowS = model.at.wallMs / 1000
  for (const node of [source, target]) {
    if (stops[node]?.kind === 'rebooting') return `${node} is being rebooted.`
    const bootedS = boots[node]?.bootedS ?? 0
    if (lastTryS < bootedS && nowS - bootedS < REPLICATION_BOOT_GRACE_S)
      return `${node} has booted, and the job has not run since.`
  }
  return undefined
}

/**
 * Proxmox waits up to half an hour before it retries a failed job (pve-guest-common, PVE/ReplicationState.pm,
 * job_status).
 */
const REPLICATION_BOOT_GRACE_S = 2_400
const STALE_INTERVALS = 3
const REPLICATION_GRACE_S = 900

const replicationStaleRule: Rule = {
  name: 'PveReplicationStale',
  holding: (context) =>
    activeReplicationJobs(context.model)
      // If a job has never succeeded, compare the current time with its scheduled time instead.
      .filter(({ lastSyncS, nextSyncS, schedule }) => {
        const nowS = context.model.at.wallMs / 1000
        if (lastSyncS === 0) return nextSyncS > 0 && nowS > nextSyncS + REPLICATION_GRACE_S
        return nowS > lastSyncS + STALE_INTERVALS * scheduleIntervalS(schedule) + REPLICATION_GRACE_S
      })
      .map((job) => ({
        subject: job.id,
        sentence: `Replication job ${job.id} of ${replicatedGuestName(job, context)} to ${job.target} is overdue: ${job.lastSyncS === 0 ? 'it has never succeeded' : 'the last sync was more than three intervals ago'}.`,
        suppressedBy:
          whyNotReplicated(job, context.model, context.clues.inHands) ??
          rebootSuppressionReason(job, context) ??
          (context.model.guests.find(({ vmid }) => vmid === job.guest)?.task === undefined
            ? undefined
            : 'A task is running on the guest.'),
      })),
  isKnown: isReplicationJobKnown,
  over: replicationResolutionMessage('is up to date again'),
}

export const backupRules: readonly Rule[] = [
  backupFailedRule,
  notBackedUpRule,
  replicationFailedRule,
  replicationStaleRule,
]

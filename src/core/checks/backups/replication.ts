import { explainIdleReplication } from '../../cluster/guest-state.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import type { ReplicationStatus } from '../../cluster/types.ts'
import { formatGuestName } from '../../format.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { computeLongestGapSeconds } from './calendar.ts'

/** Returns the replication jobs that are expected to run. */
const activeReplicationJobs = ({ trusted, replication }: ClusterModel) =>
  trusted ? replication.filter(({ fresh, idle }) => fresh && idle === undefined) : []

/** Only the source node reports on a job, so its state is unknown while that node is offline. */
const isReplicationJobKnown: NonNullable<CheckAlert['isKnown']> = ({ model }, subject) => {
  const job = model.replication.find(({ id }) => id === subject)
  return model.trusted && (job === undefined ? model.sections.replication?.fresh === true : job.fresh)
}

function replicatedGuestName({ guest: vmid }: ReplicationStatus, { model }: ClusterContext): string {
  const guest = model.guests.find((candidate) => candidate.vmid === vmid)
  return guest === undefined ? `guest ${vmid}` : formatGuestName(guest)
}

/**
 * Returns a `describeResolution` function for a replication alert. `recoveredText` is used if the job is still enabled.
 */
function replicationResolutionMessage(recoveredText: string): CheckAlert['describeResolution'] {
  return (id, { model }) => {
    const job = model.replication.find((candidate) => candidate.id === id)
    if (job === undefined) return `Replication job ${id} was removed.`
    return `Replication job ${id} ${job.idle === undefined ? recoveredText : `is ${job.idle}`}.`
  }
}

const replicationFailedAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'job',
  description: 'A replication job failed when it last ran.',
  firstStep: 'Check the replication job’s log.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Replication job ${subjectName} is failing`,
  findProblems: (context) =>
    activeReplicationJobs(context.model)
      .filter(({ failures, error }) => failures > 0 || error !== undefined)
      .map((job) => ({
        subject: job.id,
        sentence: `Replication job ${job.id} for ${replicatedGuestName(job, context)} from ${job.source} to ${job.target} failed${job.error === undefined ? '.' : `: ${job.error}`}`,
        suppressedBy:
          explainIdleReplication(job, context.model, context.evidence.nodesExpectedDown) ??
          rebootSuppressionReason(job, context),
      })),
  isKnown: isReplicationJobKnown,
  describeResolution: replicationResolutionMessage('succeeded'),
}

/**
 * Returns a reason to suppress the alert if a reboot of the source or target node explains the job's failure. Proxmox
 * retries failed jobs automatically.
 */
function rebootSuppressionReason(
  { source, target, lastTryS }: ReplicationStatus,
  { boots, presence, model }: ClusterContext,
): string | undefined {
  const nowS = model.at.wallMs / 1000
  for (const node of [source, target]) {
    if (presence(node).stop === 'rebooting') return `${node} is being rebooted.`
    const bootedS = boots[node]?.bootedAtS ?? 0
    if (lastTryS < bootedS && nowS - bootedS < REPLICATION_BOOT_GRACE_S)
      return `The job has not run since ${node} booted.`
  }
  return undefined
}

/**
 * How long to wait after a node boots for a failed job to be retried. Proxmox waits up to half an hour between attempts
 * (pve-guest-common, PVE/ReplicationState.pm, job_status).
 */
const REPLICATION_BOOT_GRACE_S = 2_400

const DEFAULT_SCHEDULE = '*/15'

const STALE_AFTER_INTERVALS = 3

const REPLICATION_GRACE_S = 900

const MAX_COPY_S = 86_400

/** A first copy can take hours, and a node runs its jobs one at a time, so a new job may also wait that long for its turn. */
function explainFirstCopy({ source, lastSyncS }: ReplicationStatus, model: ClusterModel): string | undefined {
  if (lastSyncS > 0) return undefined
  const { nowS } = getNodeTimes(model, source)
  const isCopying = listRunningJobs(model).some((job) => job.source === source && nowS - job.lastTryS < MAX_COPY_S)
  return isCopying ? `${source} is still copying.` : undefined
}

const listRunningJobs = memoizeByIdentity(({ replication }: ClusterModel) =>
  replication.filter(({ fresh, isRunning }) => fresh && isRunning),
)

const replicationStaleAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'job',
  description: 'The last successful replication was more than three scheduled intervals ago.',
  firstStep: 'Run `pvesr status` on the source node.',
  forMs: 5 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Replication job ${subjectName} is overdue`,
  findProblems: (context) =>
    activeReplicationJobs(context.model)
      .filter(({ lastSyncS, nextSyncS, schedule = DEFAULT_SCHEDULE }) => {
        const nowS = context.model.at.wallMs / 1000
        const gapS = computeLongestGapSeconds(schedule, nowS)
        // Without a last sync or a regular interval, rely on the time at which Proxmox wanted to run the job next.
        if (lastSyncS === 0 || gapS === undefined) return nextSyncS > 0 && nowS > nextSyncS + REPLICATION_GRACE_S
        return nowS > lastSyncS + STALE_AFTER_INTERVALS * gapS + REPLICATION_GRACE_S
      })
      .map((job) => ({
        subject: job.id,
        sentence: `Replication job ${job.id} for ${replicatedGuestName(job, context)} to ${job.target} is overdue: ${job.lastSyncS === 0 ? 'it has never succeeded' : 'the last sync was more than three intervals ago'}.`,
        suppressedBy:
          explainIdleReplication(job, context.model, context.evidence.nodesExpectedDown) ??
          rebootSuppressionReason(job, context) ??
          explainFirstCopy(job, context.model) ??
          (context.model.guests.find(({ vmid }) => vmid === job.guest)?.task === undefined
            ? undefined
            : 'A task is running on the guest.'),
      })),
  isKnown: isReplicationJobKnown,
  describeResolution: replicationResolutionMessage('is up to date again'),
}

export const replication: Check = {
  name: 'replication',
  title: 'Replication',
  area: 'backups',
  sections: ['replication'],
  alerts: { PveReplicationFailed: replicationFailedAlert, PveReplicationStale: replicationStaleAlert },
  applies: ({ model }) => model.replication.length > 0,
}

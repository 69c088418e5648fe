import { formatCount } from '../../format.ts'
import { asBoolean, asRows, asText, maybeLine, maybeNumber, maybeText, type Row } from '../../lenient-parse.ts'
import { failure } from '../../result.ts'
import { computeLongestGapSeconds, formatTimestamp } from '../backups/calendar.ts'
import { type BackupServerCheck, type BackupServerContext, HOUR, MINUTE } from '../frame/check.ts'
import { fail, get, type Reading, type ReadSteps, tryGet } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { DATASTORE_AUDIT_PRIVILEGE, datastores, hasPrivilege, listDatastores } from './datastores.ts'
import { snapshots } from './snapshots.ts'

const JOB_NAMES = { verify: 'Verify job', sync: 'Sync job', prune: 'Prune job', gc: 'Garbage collection of' } as const
type JobKind = keyof typeof JOB_NAMES

export type ServerJob = {
  readonly kind: JobKind
  /** The ID of the job. For a garbage collection, this is the name of the datastore. */
  readonly id: string
  readonly store: string
  readonly schedule?: string
  /** The last finished run. `status` is `OK`, `WARNINGS: n`, `unknown`, or the text of an error. */
  readonly last?: { readonly status: string; readonly endS?: number }
  /**
   * The warnings of the last run, if they can mean that work was left undone. `sinceS` is the end of the first run in
   * the current series of such runs.
   */
  readonly warnings?: { readonly count: number; readonly sinceS: number }
  readonly isRunning: boolean
  /**
   * The time at which the next run is due. The server calculates it from the last run, so it is in the past if the job
   * is overdue.
   */
  readonly dueAtS?: number
  /** Changes whenever a run starts or ends. */
  readonly runKey: string
  /** When `runKey` was first read. It is undefined if the key has not changed since the watchdog started. */
  readonly runChangedAtS?: number
  /** When the job was read from the server. */
  readonly readAtS: number
  /** True if the due time is unchanged since the previous poll, and that poll was recent. */
  readonly isDueTimeStable: boolean
}

const POLL_INTERVAL_MS = 5 * MINUTE
/**
 * If two polls are further apart than this, `isDueTimeStable` is false. The server may have been off in between, and
 * may need time to catch up on its jobs.
 */
const MAX_POLL_GAP_S = (3 * POLL_INTERVAL_MS) / 1000
/**
 * A failed verify job waits this long for the snapshots. That covers one of their polls, and ends while the job's reading
 * is still current, so the failure is also reported if the server is turned off after the job.
 */
const MAX_SNAPSHOT_WAIT_S = (12 * MINUTE) / 1000

const WARNINGS_STATUS = /^WARNINGS: (\d+)$/
/** A restore, sync or verification locks the snapshot that it reads, so a prune job may have to leave a few for later. */
const MAX_BUSY_SNAPSHOTS = 2
/** This is less than a day, so that the second run of a daily job exceeds it. */
const MAX_BUSY_S = (20 * HOUR) / 1000
const WARNING_EXPLANATIONS: Partial<Record<JobKind, string>> = {
  sync: 'Backups may be missing on the remote. A push skips every group that another user or token owns there.',
  prune: 'It could not remove some snapshots, so the datastore may fill up.',
  gc: 'Chunks of some backups may be missing.',
}

/**
 * Counts the warnings that can mean that a run left work undone. Pull and verify jobs end with an error in that case
 * (proxmox-backup 4.2.3, src/server/push.rs, pull.rs and prune_job.rs). The token may not read the task's log.
 */
function countSeriousWarnings(kind: JobKind, job: Row, status = ''): number {
  const count = Number(WARNINGS_STATUS.exec(status)?.[1] ?? 0)
  if (kind !== 'prune') return kind === 'gc' || job['sync-direction'] === 'push' ? count : 0
  // A prune job without retention options warns once in every run that it keeps everything.
  const hasRetention = Object.keys(job).some((key) => key.startsWith('keep-'))
  return count === 1 && !hasRetention ? 0 : count
}

/**
 * Returns when a garbage collection is really due. The server calculates `next-run` differently for it than for other
 * jobs (garbage_collection_status in src/api2/admin/datastore.rs, proxmox-backup 3.2.4):
 * - While one runs, or if none has ever succeeded, it counts from now. The time keeps moving, so the first one is kept.
 * - Otherwise it counts from the end of the last run, even after the schedule has changed. The scheduler counts from
 *   the change, so a time in the past then does not mean that a run was missed.
 */
function correctGcDueTime(
  { schedule, runKey, readAtS, dueAtS }: Pick<ServerJob, 'schedule' | 'runKey' | 'readAtS' | 'dueAtS'>,
  previous: ServerJob,
): number | undefined {
  if (schedule === previous.schedule) return runKey === previous.runKey ? (previous.dueAtS ?? dueAtS) : dueAtS
  if (dueAtS === undefined || dueAtS > readAtS) return dueAtS
  return readAtS + (computeLongestGapSeconds(schedule, readAtS) ?? 0)
}

function parseJob(kind: JobKind, job: Row, previous: readonly ServerJob[], readAtS: number): ServerJob {
  const id = asText(kind === 'gc' ? job.store : job.id)
  const previousJob = previous.find((candidate) => candidate.kind === kind && candidate.id === id)
  const status = maybeLine(job['last-run-state'])
  const schedule = maybeText(job.schedule)
  const runKey = `${job.upid} ${job['last-run-endtime']}`
  const reported = { schedule, runKey, readAtS, dueAtS: maybeNumber(job['next-run']) }
  const dueAtS = kind === 'gc' && previousJob ? correctGcDueTime(reported, previousJob) : reported.dueAtS
  // The server omits the result of the last run while the job is running.
  const last = status === undefined ? previousJob?.last : { status, endS: maybeNumber(job['last-run-endtime']) }
  const count = countSeriousWarnings(kind, job, last?.status)
  return {
    ...{ kind, id, store: asText(job.store), ...reported, dueAtS, last },
    warnings: count === 0 ? undefined : { count, sinceS: previousJob?.warnings?.sinceS ?? last?.endS ?? readAtS },
    runChangedAtS: previousJob && (previousJob.runKey === runKey ? previousJob.runChangedAtS : readAtS),
    isRunning: status === undefined && (job['last-run-upid'] ?? job.upid) != null,
    isDueTimeStable:
      previousJob !== undefined && previousJob.dueAtS === dueAtS && readAtS - previousJob.readAtS <= MAX_POLL_GAP_S,
  }
}

function jobReading(
  kind: JobKind,
  description: string,
  list: () => ReadSteps<unknown> = () => get(`/admin/${kind}`),
  needs: Reading['requiredPrivileges'] = [],
): Reading<readonly ServerJob[]> {
  return {
    ...{
      name: `${kind}-jobs`,
      description,
      scope: 'source',
      intervalMs: POLL_INTERVAL_MS,
      requiredPrivileges: [DATASTORE_AUDIT_PRIVILEGE, ...needs],
    },
    *read({ previous = [], now }) {
      const jobRows = asRows(yield* list())?.filter((job) => !asBoolean(job.disable))
      return jobRows?.map((job) => parseJob(kind, job, previous, now.wallMs / 1000))
    },
  }
}

function* listSyncJobs(): ReadSteps<unknown> {
  // The server lists push jobs only if `sync-direction` is set. Servers before 3.3 have no push jobs and reject the
  // parameter, so the request is then repeated without it.
  const response = yield* tryGet('/admin/sync', { 'sync-direction': 'all' })
  const jobRows = response.ok
    ? response.value
    : response.code === 'rejected'
      ? yield* get('/admin/sync')
      : yield* fail(response)
  if (yield* hasPrivilege('/remote', 'Remote.Audit')) return jobRows
  return yield* fail(failure('forbidden', 'The token needs the Remote.Audit privilege to list sync jobs.'))
}

export const JOB_READINGS = {
  verify: jobReading('verify', 'the verify jobs'),
  sync: jobReading('sync', 'the sync jobs', listSyncJobs, [{ path: '/remote', anyOf: ['Remote.Audit'], below: true }]),
  prune: jobReading('prune', 'the prune jobs'),
  gc: jobReading('gc', 'the garbage collection jobs'),
} as const

const JOB_OVERDUE_THRESHOLD: Threshold = {
  key: 'serverJobOverdue',
  unit: 'duration',
  default: 12 * HOUR,
  scope: ['storage'],
  description:
    'How long a Backup Server job may be late, or keep running after its next run is due, before PbsJobOverdue fires.',
}

const listServerJobs = (context: BackupServerContext) =>
  Object.values(JOB_READINGS).flatMap((reading) => context.listKnownValues(reading).flatMap(({ value }) => value))
const jobSubject = ({ kind, id }: ServerJob) => `${kind}/${id}`
const formatJobName = (kind = '', id = '') => `${JOB_NAMES[kind as JobKind] ?? 'Job'} ${id}`
const jobTitle = ({ kind, id }: ServerJob) => formatJobName(kind, id)

/** Reports whether the job's last run ended with an error, or with warnings that need attention. */
function hasFailed({ kind, last, warnings }: ServerJob): boolean {
  if (last === undefined || last.status === 'OK') return false
  if (warnings === undefined) return !WARNINGS_STATUS.test(last.status)
  return kind !== 'prune' || warnings.count > MAX_BUSY_SNAPSHOTS || (last.endS ?? 0) - warnings.sinceS > MAX_BUSY_S
}

function isLate({ dueAtS, readAtS, store }: ServerJob, context: BackupServerContext): boolean {
  const limitMs = context.threshold(JOB_OVERDUE_THRESHOLD, { storage: store })
  return dueAtS !== undefined && (readAtS - dueAtS) * 1000 > limitMs
}

/** Returns a reason to excuse a job if its datastore has been unplugged at any time since `sinceS`. */
function unpluggedReason({ store }: ServerJob, sinceS: number, context: BackupServerContext): string | undefined {
  const { isUnplugged, unpluggedAtS = 0 } = listDatastores(context).find(({ name }) => name === store) ?? {}
  return isUnplugged === true || unpluggedAtS > sinceS ? `Datastore ${store} was unplugged.` : undefined
}

/** A failed verify job waits for the next poll of the snapshots, so that it shares a message with the damaged ones. */
function unreadSnapshotsReason(
  { kind, runChangedAtS = 0 }: ServerJob,
  context: BackupServerContext,
): string | undefined {
  const reading = context.read(snapshots)
  if (kind !== 'verify' || reading.state !== 'known') return undefined
  if (context.now.wallMs / 1000 - runChangedAtS > MAX_SNAPSHOT_WAIT_S) return undefined
  const isUnread = reading.value.guests.length > 0 && reading.value.atS < Math.floor(runChangedAtS)
  return isUnread ? 'The snapshots have not been read since this run.' : undefined
}

function describeFailure(job: ServerJob, { source }: BackupServerContext): string {
  const { status, endS } = job.last ?? {}
  const timeSuffix = endS === undefined ? '' : ` at ${formatTimestamp(endS)}`
  if (status === 'unknown') return `${jobTitle(job)} on ${source} was interrupted${timeSuffix}.`
  if (job.warnings === undefined) return `${jobTitle(job)} on ${source} failed${timeSuffix}: ${status}`
  return `${jobTitle(job)} on ${source} finished${timeSuffix} with ${formatCount(job.warnings.count, 'warning')}. ${WARNING_EXPLANATIONS[job.kind]}`
}

/** Builds an `isKnown` function that lets an alert resolve once its job has been removed or satisfies `isResolved`. */
function createResolutionPredicate(isResolved: (job: ServerJob, context: BackupServerContext) => boolean) {
  return (context: BackupServerContext, subject: string): boolean => {
    const [kind, id] = subject.split('/')
    const reading = JOB_READINGS[kind as JobKind] as Reading<readonly ServerJob[]> | undefined
    if (reading !== undefined && context.read(reading).state === 'unknown') return false
    const job = listServerJobs(context).find((candidate) => jobSubject(candidate) === subject)
    if (job !== undefined) return isResolved(job, context)
    // The job is not listed, which usually means that it was removed. However, the server also omits the garbage
    // collection job of an unreadable datastore. For that kind of job, check that the datastore is gone too.
    const isRemoved =
      context.read(datastores).state === 'known' && !listDatastores(context).some(({ name }) => name === id)
    return kind !== 'gc' || isRemoved
  }
}

const jobResolutionMessage = (recoveredText: string) => (subject: string, context: BackupServerContext) =>
  `${formatJobName(...subject.split('/'))} ${listServerJobs(context).some((job) => jobSubject(job) === subject) ? recoveredText : 'was removed or disabled'}.`

export const serverJobs: BackupServerCheck = {
  name: 'pbs-jobs',
  title: 'Jobs',
  area: 'backups',
  source: 'backup-server',
  readings: [datastores, ...Object.values(JOB_READINGS)],
  thresholds: [JOB_OVERDUE_THRESHOLD],
  alerts: {
    PbsJobFailed: {
      severity: 'warning',
      subjectKind: ['kind', 'server_job'],
      description:
        'The last run of a verify, sync, prune or garbage collection job failed, or warned of work that it left undone.',
      firstStep: 'Check the job’s latest task log on the Backup Server.',
      forMs: 0,
      keepFiringMs: 0,
      summary: (_, { kind, server_job, server }) => `${formatJobName(kind, server_job)} on ${server} failed`,
      findProblems: (context) =>
        listServerJobs(context)
          .filter(hasFailed)
          .map((job) => ({
            subject: jobSubject(job),
            sentence: describeFailure(job, context),
            suppressedBy: unpluggedReason(job, job.last?.endS ?? 0, context) ?? unreadSnapshotsReason(job, context),
          })),
      isKnown: createResolutionPredicate(({ last, warnings }) => last !== undefined && warnings === undefined),
      describeResolution: jobResolutionMessage('has succeeded'),
    },
    PbsJobOverdue: {
      severity: 'warning',
      subjectKind: ['kind', 'server_job'],
      description: 'A verify, sync, prune or garbage collection job did not run on schedule or has not finished.',
      firstStep: 'Look for a stuck task on the Backup Server, and check that proxmox-backup-proxy is running.',
      forMs: 0,
      keepFiringMs: 0,
      summary: (_, { kind, server_job, server }) => `${formatJobName(kind, server_job)} on ${server} is overdue`,
      findProblems: (context) =>
        listServerJobs(context)
          .filter((job) => job.isDueTimeStable && isLate(job, context))
          .map((job) => ({
            subject: jobSubject(job),
            sentence: `${jobTitle(job)} on ${context.source} was due at ${formatTimestamp(job.dueAtS ?? 0)}, but ${job.isRunning ? 'its previous run has not finished' : job.last === undefined ? 'it has never completed' : 'it has not run'}.`,
            suppressedBy: unpluggedReason(job, job.readAtS - MAX_POLL_GAP_S, context),
          })),
      // A watchdog restart resets the due time of a garbage collection job that has never run, so the job no longer
      // looks late. Keep the alert firing until the job has run or its schedule has been removed.
      isKnown: createResolutionPredicate(
        (job, context) => !isLate(job, context) && (job.last !== undefined || job.dueAtS === undefined),
      ),
      describeResolution: jobResolutionMessage('is no longer overdue'),
    },
  },
  metrics: {
    proxmox_watchdog_pbs_job_ok: {
      help: 'Whether the last run of a verify, sync, prune or gc job succeeded.',
      labels: ['kind', 'server_job'],
      samples: (context) =>
        buildMetricSamples(listServerJobs(context), (job) => [
          { kind: job.kind, server_job: job.id },
          job.last && !hasFailed(job),
        ]),
    },
    proxmox_watchdog_pbs_job_due_timestamp_seconds: {
      help: 'Unix time at which the job is next due. For an overdue job, this stays in the past until the job runs.',
      labels: ['kind', 'server_job'],
      samples: (context) =>
        buildMetricSamples(listServerJobs(context), (job) => [{ kind: job.kind, server_job: job.id }, job.dueAtS]),
    },
  },
  applies: (context) => listServerJobs(context).length > 0,
  rows: (context) =>
    listServerJobs(context).map((job) => ({
      subject: jobSubject(job),
      name: jobTitle(job),
      ...(job.schedule === undefined && job.last === undefined && { state: 'not-applicable' }),
      values: [
        {
          label: 'Last run',
          ...(job.last?.endS === undefined
            ? { text: job.isRunning ? 'running' : 'never' }
            : { timeMs: job.last.endS * 1000 }),
        },
        { label: 'Schedule', text: job.schedule ?? 'none' },
      ],
    })),
}

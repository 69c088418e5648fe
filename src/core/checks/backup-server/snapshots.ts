import { finishedBackupRuns, listGuestBackupResults, NO_ALERT_TAG } from '../../cluster/backup-results.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { isOnBackupServer } from '../../cluster/server-storages.ts'
import { formatCount, formatGuestName, formatTruncatedList } from '../../format.ts'
import { asRow, asRows, asText, maybeNumber, numberOrZero, type Row } from '../../lenient-parse.ts'
import { computeLongestGapSeconds, formatTimestamp } from '../backups/calendar.ts'
import { listEnabledJobs, listJobGuests } from '../backups/jobs.ts'
import { type BackupServerCheck, type BackupServerContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { fail, mayStillBeRunning, type Reading, tryGet } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { DATASTORE_AUDIT_PRIVILEGE, listDatastores } from './datastores.ts'

/** The snapshots of one existing guest in one storage. Times are in Unix seconds. */
export type GuestSnapshots = {
  /** `CLUSTER/STORAGE/VMID` */
  readonly subject: string
  readonly storage: string
  readonly guest: Pick<GuestModel, 'id' | 'vmid' | 'name' | 'tags'>
  readonly newestSnapshotAtS?: number
  readonly count: number
  /**
   * The guest's backup schedule for this storage, or undefined if no job backs the guest up there.
   * - `gapS` is the longest interval between two runs. If there are several jobs, the most frequent one is used.
   * - `sinceS` is when the watchdog first saw the guest in such a job, saw it get a more frequent schedule, or last saw
   *   its node offline.
   */
  readonly expectedSchedule?: {
    readonly schedule: string | undefined
    readonly gapS: number
    readonly sinceS: number
    /**
     * False if the guest has had this schedule, on a node that was online, since the watchdog first read this storage.
     * Otherwise no snapshot is expected from before `sinceS`.
     */
    readonly isNew: boolean
  }
  /** The start time of the last backup that Proxmox VE reported as successful. */
  readonly lastReportedBackupAtS?: number
  /** When the snapshots were last requested, successfully or not. */
  readonly triedAtS?: number
  /**
   * The result of listing the guest's snapshots, or undefined if they have not been listed yet. `version` is used to
   * detect an outdated listing. It changes when the backup group changes or a verify job finishes.
   */
  readonly listing?: {
    readonly atS: number
    readonly version: string
    readonly newestSnapshotAtS?: number
    readonly verifyFailedTimesS: readonly number[]
    readonly newestVerifiedSnapshotAtS?: number
  }
}

export type Snapshots = {
  readonly atS: number
  readonly guests: readonly GuestSnapshots[]
  /**
   * The clusters, storages and guests whose snapshots could not be read. `prefix` is the start of the affected alert
   * subjects, such as `home/` for a whole cluster. `reason` is omitted if another alert already reports the failure.
   */
  readonly gaps: readonly { readonly prefix: string; readonly datastore?: string; readonly reason?: string }[]
}

const GROUP_POLL_INTERVAL_S = 600
/**
 * How often to list the snapshots of a backup group that appears unchanged. A manual verification updates the
 * snapshots, but is not visible in the list of backup groups.
 */
const SNAPSHOT_LIST_INTERVAL_S = 3 * 3_600
/**
 * The maximum number of backup groups whose snapshots are listed per poll. This limits the load on the server, which
 * reads the manifest of every snapshot that it lists. The groups take turns, in the order of their last request.
 */
const MAX_GROUPS_PER_POLL = 40

const isClusterReadable = (model: ClusterModel) =>
  model.trusted && model.sections.resources?.fresh === true && model.backups?.value.serverStorages !== undefined

/**
 * Reads the snapshots of the guests that exist in the clusters. Other snapshots on the server are ignored, because they
 * belong to deleted guests or to other clusters.
 */
export const snapshots: Reading<Snapshots> = {
  name: 'snapshots',
  description: 'the snapshots',
  scope: 'source',
  // The interval is short so that snapshots are read soon after a cluster becomes readable. Most polls return the
  // previous value, because requests are normally sent only every GROUP_POLL_INTERVAL_S.
  intervalMs: MINUTE,
  requiredPrivileges: [DATASTORE_AUDIT_PRIVILEGE],
  *read({ previous, now, clusters, server = { host: '' } }) {
    const atS = Math.floor(now.wallMs / 1000)
    const isNewCluster = ({ cluster }: ClusterModel) => previous?.gaps.some(({ prefix }) => prefix === `${cluster}/`)
    const isWaiting = ({ count, triedAtS = 0 }: GuestSnapshots) =>
      count > 0 && atS - triedAtS >= SNAPSHOT_LIST_INTERVAL_S
    const isDue =
      previous === undefined || Math.abs(atS - previous.atS) >= GROUP_POLL_INTERVAL_S || previous.guests.some(isWaiting)
    if (!isDue && !clusters.some((model) => isNewCluster(model) && isClusterReadable(model))) return previous
    // A finished verify job may have changed the verification state of any snapshot.
    const verifications = yield* tryGet('/admin/verify')
    const verifiedS = Math.max(
      0,
      ...(asRows(verifications.ok && verifications.value) ?? []).map((job) => numberOrZero(job['last-run-endtime'])),
    )
    const previousBySubject = new Map(previous?.guests.map((entry) => [entry.subject, entry]))
    const found: { guest: GuestSnapshots; version: string; params: Record<string, string | undefined> }[] = []
    const gaps: Snapshots['gaps'][number][] = []
    let matchedStorages = 0
    for (const model of clusters) {
      if (!isClusterReadable(model)) {
        const isRefused = model.backups !== undefined && model.backups.value.serverStorages === undefined
        const reason = isRefused
          ? `Could not fetch the storage configuration from cluster ${model.cluster}.`
          : undefined
        gaps.push({ prefix: `${model.cluster}/`, reason })
        continue
      }
      for (const storage of model.backups?.value.serverStorages?.filter((entry) => isOnBackupServer(entry, server)) ??
        []) {
        matchedStorages += 1
        const prefix = `${model.cluster}/${storage.storage}/`
        const location = { store: storage.datastore, ns: storage.namespace || undefined }
        const response = yield* tryGet('/admin/datastore/{store}/groups', location)
        if (!response.ok && !['rejected', 'not-found', 'server-error'].includes(response.code))
          return yield* fail(response)
        const groups = response.ok ? asRows(response.value) : []
        if (groups === undefined) return undefined
        if (!response.ok)
          gaps.push({
            prefix,
            datastore: storage.datastore,
            reason: storage.isDisabled ? undefined : response.sentence,
          })
        else
          for (const entry of buildGuestSnapshots(model, storage.storage, groups, previousBySubject, atS))
            found.push({ ...entry, version: `${entry.version} ${verifiedS}`, params: { ...location, ...entry.params } })
      }
    }
    if (clusters.length > 0 && gaps.length === 0 && matchedStorages === 0 && server.storages?.length !== 0) {
      const reason =
        'No cluster storage points to this server. Add the storages that use this server to `storages`, or set `storages: []` if it only stores copies from another server.'
      gaps.push({ prefix: '', reason })
    }
    const lastListedS = ({ guest, version }: (typeof found)[number]) =>
      guest.listing?.version === version ? guest.listing.atS : 0
    const stale = found.filter((entry) => entry.guest.count > 0 && atS - lastListedS(entry) >= SNAPSHOT_LIST_INTERVAL_S)
    stale.sort((a, b) => (a.guest.triedAtS ?? 0) - (b.guest.triedAtS ?? 0))
    for (const entry of stale.slice(0, MAX_GROUPS_PER_POLL)) {
      const response = yield* tryGet('/admin/datastore/{store}/snapshots', entry.params)
      const snapshotRows = response.ok ? asRows(response.value) : undefined
      const listing = snapshotRows && { ...summarizeSnapshots(snapshotRows), atS, version: entry.version }
      entry.guest = {
        ...entry.guest,
        triedAtS: atS,
        ...(listing && { listing, newestSnapshotAtS: listing.newestSnapshotAtS }),
      }
      if (listing !== undefined) continue
      const reason = `Could not list the snapshots of ${formatGuestName(entry.guest.guest)}.`
      gaps.push({ prefix: entry.guest.subject, reason })
      // The server may still be working on that request, so the other groups wait for the next poll.
      if (!response.ok && mayStillBeRunning(response.code)) break
    }
    return { atS, guests: found.map(({ guest }) => guest), gaps }
  },
}

function buildGuestSnapshots(
  model: ClusterModel,
  storage: string,
  groups: readonly Row[],
  previousBySubject: ReadonlyMap<string, GuestSnapshots>,
  atS: number,
) {
  const byId = new Map(groups.map((group) => [`${asText(group['backup-type'])}/${asText(group['backup-id'])}`, group]))
  const schedules = new Map<number, { schedule: string | undefined; gapS: number }>()
  for (const job of listEnabledJobs(model).filter((candidate) => candidate.storage === storage)) {
    const gapS = computeLongestGapSeconds(job.schedule, atS)
    if (gapS === undefined) continue
    for (const { vmid } of listJobGuests(model, job))
      if (gapS < (schedules.get(vmid)?.gapS ?? Number.POSITIVE_INFINITY))
        schedules.set(vmid, { schedule: job.schedule, gapS })
  }
  const successfulBackups = finishedBackupRuns(model.tasks)
    .flatMap(listGuestBackupResults)
    .filter(([, candidate]) => candidate.ok && candidate.storage === storage)
  const reportedBackups = new Map(successfulBackups.toReversed())
  const wasRead = [...previousBySubject.keys()].some((subject) => subject.startsWith(`${model.cluster}/${storage}/`))
  const offlineNodes = new Set(model.nodes.flatMap(({ name, online }) => (online === false ? name : [])))
  return model.guests.flatMap(({ id, vmid, name, tags, type, node }) => {
    const params = { 'backup-type': type === 'lxc' ? 'ct' : 'vm', 'backup-id': String(vmid) }
    const group = byId.get(`${params['backup-type']}/${vmid}`)
    const current = schedules.get(vmid)
    if (group === undefined && current === undefined) return []
    const subject = `${model.cluster}/${storage}/${vmid}`
    const previousEntry = previousBySubject.get(subject)
    // The manifest is the last file written to a snapshot. The group's `last-backup` may refer to an unfinished
    // snapshot that has no manifest yet.
    const isFinished = Array.isArray(group?.files) && group.files.includes('index.json.blob')
    const version = `${group?.['last-backup']} ${group?.['backup-count']} ${isFinished}`
    const listing = group && previousEntry?.listing
    const before = previousEntry?.expectedSchedule
    const isMoreFrequent = before && current && current.schedule !== before.schedule && current.gapS < before.gapS
    const start = offlineNodes.has(node) || isMoreFrequent ? { sinceS: atS, isNew: true } : before
    const guest: GuestSnapshots = {
      ...{ subject, storage, guest: { id, vmid, name, tags }, listing, count: numberOrZero(group?.['backup-count']) },
      newestSnapshotAtS: isFinished ? maybeNumber(group?.['last-backup']) : listing?.newestSnapshotAtS,
      expectedSchedule: current && { sinceS: atS, isNew: wasRead, ...start, ...current },
      lastReportedBackupAtS: reportedBackups.get(vmid)?.startS ?? previousEntry?.lastReportedBackupAtS,
      triedAtS: previousEntry?.triedAtS,
    }
    return { guest, version, params }
  })
}

function summarizeSnapshots(snapshotRows: readonly Row[]) {
  const findBackupTimes = (predicate: (snapshot: Row, state: unknown) => boolean) =>
    snapshotRows
      .filter((snapshot) => predicate(snapshot, asRow(snapshot.verification)?.state))
      .map((snapshot) => numberOrZero(snapshot['backup-time']))
      .sort((a, b) => b - a)
  return {
    newestSnapshotAtS: findBackupTimes(({ size }) => size != null)[0],
    verifyFailedTimesS: findBackupTimes((_, state) => state !== undefined && state !== 'ok'),
    newestVerifiedSnapshotAtS: findBackupTimes((_, state) => state === 'ok')[0],
  }
}

const SNAPSHOT_OVERDUE_THRESHOLD: Threshold = {
  key: 'snapshotOverdue',
  unit: 'duration',
  default: 30 * HOUR,
  scope: ['storage', 'guest'],
  description:
    'Alert when a guest’s newest snapshot on a Backup Server is older than the backup interval plus this grace period.',
}

/**
 * The allowance for clock skew. A snapshot is normally timestamped just after its backup task starts, but timestamps up
 * to this much earlier are accepted.
 */
const CLOCK_TOLERANCE_S = 300

const listGuestSnapshots = (context: BackupServerContext) =>
  context.listKnownValues(snapshots).flatMap(({ value }) => value.guests)

function findMissingSnapshotProblem(
  entry: GuestSnapshots,
  atS: number,
  context: BackupServerContext,
): string | undefined {
  const { guest, storage, newestSnapshotAtS, expectedSchedule, lastReportedBackupAtS } = entry
  if (expectedSchedule === undefined || guest.tags.includes(NO_ALERT_TAG) || !isNewestSnapshotKnown(entry))
    return undefined
  const location = `${context.source} (storage ${storage})`
  const statusText =
    newestSnapshotAtS === undefined
      ? `${formatGuestName(guest)} has no snapshot on ${location}`
      : `The newest snapshot of ${formatGuestName(guest)} on ${location} is from ${formatTimestamp(newestSnapshotAtS)}`
  if (lastReportedBackupAtS !== undefined && (newestSnapshotAtS ?? 0) < lastReportedBackupAtS - CLOCK_TOLERANCE_S) {
    return `${statusText}, although Proxmox VE reported a successful backup at ${formatTimestamp(lastReportedBackupAtS)}.`
  }
  const limitS =
    expectedSchedule.gapS + context.threshold(SNAPSHOT_OVERDUE_THRESHOLD, { storage, guest: guest.vmid }) / 1000
  const fromS = Math.max(
    newestSnapshotAtS ?? expectedSchedule.sinceS,
    expectedSchedule.isNew ? expectedSchedule.sinceS : 0,
  )
  return atS - fromS > limitS ? `${statusText}, although the guest is scheduled to be backed up there.` : undefined
}

/** Reports whether the guest's newest finished snapshot is known, or the guest is known to have none. */
const isNewestSnapshotKnown = ({ count, newestSnapshotAtS, listing }: GuestSnapshots) =>
  count === 0 || newestSnapshotAtS !== undefined || listing !== undefined

function collectFindings(
  context: BackupServerContext,
  describe: (guest: GuestSnapshots, atS: number) => string | undefined,
) {
  return context.listKnownValues(snapshots).flatMap(({ value }) =>
    value.guests.flatMap((guest): Finding[] => {
      const sentence = describe(guest, value.atS)
      return sentence === undefined ? [] : [{ subject: guest.subject, sentence }]
    }),
  )
}

/**
 * Builds an `isKnown` function that lets an alert resolve once the guest satisfies `isResolved`. The alert also
 * resolves if the storage was read successfully and the guest is no longer listed.
 */
function createResolutionPredicate(isResolved: (guest: GuestSnapshots) => boolean) {
  return (context: BackupServerContext, subject: string) =>
    context.listKnownValues(snapshots).some(({ value: { gaps, guests } }) => {
      const guest = guests.find((entry) => entry.subject === subject)
      return guest === undefined ? !gaps.some(({ prefix }) => subject.startsWith(prefix)) : isResolved(guest)
    })
}

function snapshotResolutionMessage(describe: (name: string, guest: GuestSnapshots) => string) {
  return (subject: string, context: BackupServerContext) => {
    const entry = listGuestSnapshots(context).find((guest) => guest.subject === subject)
    return entry === undefined
      ? `Guest ${subject.split('/').at(-1)} was removed, or is no longer backed up to ${context.source}.`
      : describe(formatGuestName(entry.guest), entry)
  }
}

/** Returns the guests whose snapshots have not been listed for much longer than they should be, or not at all. */
const listUnreachedGuests = ({ guests, atS }: Snapshots) =>
  guests.filter(({ count, listing }) => count > 0 && atS - (listing?.atS ?? 0) > 2 * SNAPSHOT_LIST_INTERVAL_S)

const LABELS = ['cluster', 'storage', 'vmid'] as const
const labelsOf = ({ subject, storage, guest }: GuestSnapshots) => ({
  cluster: subject.split('/')[0] ?? '',
  storage,
  vmid: String(guest.vmid),
})
const toTimestampCell = (label: string, atS: number | undefined) =>
  atS === undefined ? { label, text: 'none' } : { label, timeMs: atS * 1000 }

export const serverSnapshots: BackupServerCheck = {
  name: 'pbs-snapshots',
  title: 'Snapshots',
  area: 'backups',
  source: 'backup-server',
  readings: [snapshots],
  thresholds: [SNAPSHOT_OVERDUE_THRESHOLD],
  alerts: {
    PbsSnapshotOverdue: {
      severity: 'warning',
      subjectKind: LABELS,
      description: 'A guest that is scheduled to be backed up to a Backup Server has no recent snapshot there.',
      firstStep: 'Back the guest up now, and check that no prune or sync job removes its new snapshots.',
      forMs: 15 * MINUTE,
      keepFiringMs: 0,
      summary: (_, { vmid, server }) => `Guest ${vmid} has no recent snapshot on ${server}`,
      findProblems: (context) =>
        collectFindings(context, (guest, atS) => findMissingSnapshotProblem(guest, atS, context)),
      isKnown: createResolutionPredicate(
        ({ newestSnapshotAtS, expectedSchedule, guest }) =>
          (newestSnapshotAtS !== undefined &&
            (expectedSchedule?.isNew !== true || newestSnapshotAtS >= expectedSchedule.sinceS)) ||
          expectedSchedule === undefined ||
          guest.tags.includes(NO_ALERT_TAG),
      ),
      describeResolution: snapshotResolutionMessage((name, { expectedSchedule, guest }) =>
        expectedSchedule === undefined || guest.tags.includes(NO_ALERT_TAG)
          ? `${name} is no longer checked for recent snapshots.`
          : `${name} has a recent snapshot.`,
      ),
    },
    PbsVerificationFailed: {
      severity: 'critical',
      stake: 'protection',
      subjectKind: LABELS,
      description: 'A snapshot of an existing guest failed verification and cannot be fully restored.',
      firstStep: 'Back the guest up now, then check the datastore’s disks.',
      forMs: 0,
      keepFiringMs: 0,
      summary: (_, { vmid, server }) => `A backup of guest ${vmid} on ${server} is damaged`,
      findProblems: (context) =>
        collectFindings(context, ({ guest, storage, listing }) => {
          const [failedS] = listing?.verifyFailedTimesS ?? []
          if (listing === undefined || failedS === undefined) return undefined
          const lastVerifiedText =
            listing.newestVerifiedSnapshotAtS === undefined
              ? 'No snapshot has passed verification.'
              : `The newest verified snapshot is from ${formatTimestamp(listing.newestVerifiedSnapshotAtS)}.`
          return `Verification failed for ${formatCount(listing.verifyFailedTimesS.length, 'snapshot')} of ${formatGuestName(guest)} on ${context.source} (storage ${storage}). The newest damaged snapshot is from ${formatTimestamp(failedS)}. ${lastVerifiedText}`
        }),
      isKnown: createResolutionPredicate(({ listing, count }) => listing !== undefined || count === 0),
      describeResolution: snapshotResolutionMessage((name) => `${name} no longer has any damaged snapshots.`),
    },
  },
  listUncheckedItems(context) {
    const unavailable = listDatastores(context).flatMap(({ name, error, isUnplugged }) =>
      error || isUnplugged ? name : [],
    )
    return context.listKnownValues(snapshots).flatMap(({ value }) => {
      const reasons = value.gaps.flatMap(({ reason = [], datastore = '' }) =>
        unavailable.includes(datastore) ? [] : reason,
      )
      const names = listUnreachedGuests(value).map(({ guest }) => formatGuestName(guest))
      if (names.length > 0) reasons.push(`There is no recent list of the snapshots of ${formatTruncatedList(names)}.`)
      return reasons.map((why) => ({ description: 'the snapshots', why }))
    })
  },
  applies: (context) =>
    context.listKnownValues(snapshots).some(({ value }) => value.guests.length + value.gaps.length > 0),
  metrics: {
    proxmox_watchdog_pbs_snapshot_timestamp_seconds: {
      help: 'Unix time of the guest’s newest completed snapshot, or 0 if it has none.',
      labels: LABELS,
      samples: (context) =>
        buildMetricSamples(listGuestSnapshots(context).filter(isNewestSnapshotKnown), (entry) => [
          labelsOf(entry),
          entry.newestSnapshotAtS ?? 0,
        ]),
    },
    proxmox_watchdog_pbs_snapshots_damaged: {
      help: 'Number of the guest’s snapshots that failed verification.',
      labels: LABELS,
      samples: (context) =>
        buildMetricSamples(listGuestSnapshots(context), (entry) => [
          labelsOf(entry),
          entry.listing?.verifyFailedTimesS.length,
        ]),
    },
  },
  rows: (context) =>
    listGuestSnapshots(context).map((entry) => ({
      subject: entry.subject,
      name: formatGuestName(entry.guest),
      ...(entry.count === 0 || entry.listing !== undefined
        ? entry.newestSnapshotAtS === undefined && { state: 'not-applicable' }
        : { state: 'unknown' }),
      values: [
        toTimestampCell('Newest', entry.newestSnapshotAtS),
        { label: 'Storage', text: entry.storage },
        { label: 'Snapshots', text: String(entry.count) },
        ...(entry.listing === undefined
          ? []
          : [toTimestampCell('Newest verified', entry.listing.newestVerifiedSnapshotAtS)]),
      ],
    })),
}

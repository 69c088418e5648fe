import { backupsOfRun, finishedBackupRuns, NO_ALERT_TAG } from '../../cluster/backup-results.ts'
import { guestTitle } from '../../cluster/guest-duty.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { isOnServer } from '../../cluster/server-storages.ts'
import { maybeNumber, number, type Row, row, rows, text } from '../../loose.ts'
import { count } from '../../phrase.ts'
import { timeText } from '../backups/calendar.ts'
import { enabledJobsOf, guestsOfJob, longestGapOf } from '../backups/jobs.ts'
import { type BackupServerCheck, type BackupServerContext, type Finding, HOUR, MINUTE } from '../frame/check.ts'
import { fail, type Reading, type ReadSteps, tryGet } from '../frame/reading.ts'
import { samplesOf } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { DATASTORE_AUDIT, datastoresOf } from './datastores.ts'

/** The snapshots of one existing guest in one storage. Times are in Unix seconds. */
export type GuestSnapshots = {
  /** `CLUSTER/STORAGE/VMID` */
  readonly subject: string
  readonly storage: string
  readonly guest: Pick<GuestModel, 'id' | 'vmid' | 'name' | 'tags'>
  readonly newestS?: number
  readonly count: number
  /**
   * Set if a job backs the guest up to this storage. `gapS` is the longest gap between runs of the most frequent such
   * job, and `sinceS` is when such a job was first seen.
   */
  readonly expected?: {
    readonly gapS: number
    readonly sinceS: number
    /** True if the watchdog saw the guest being added to the job. Older snapshots then did not come from that job. */
    readonly isNew: boolean
  }
  /** The start time of the last backup that Proxmox VE reported as successful. */
  readonly reportedS?: number
  /**
   * Undefined until the snapshots have been listed. `version` identifies the state of the backup group at that time.
   */
  readonly listed?: {
    readonly atS: number
    readonly version: string
    readonly newestS?: number
    readonly failedS: readonly number[]
    readonly verifiedS?: number
  }
}

export type Snapshots = {
  readonly atS: number
  readonly guests: readonly GuestSnapshots[]
  /** The subject prefixes whose snapshots could not be read. `why` is set unless another alert reports the cause. */
  readonly gaps: readonly { readonly prefix: string; readonly datastore?: string; readonly why?: string }[]
}

const GROUPS_EVERY_S = 600
/**
 * A manual verification does not change the list of backup groups, so the snapshots of each group are also listed at
 * this interval.
 */
const LIST_EVERY_S = 3 * 3_600
/** Limits the load on the server, which reads the manifest of every snapshot in a group in order to list them. */
const MAX_LISTS_PER_READING = 40

const isReadable = (model: ClusterModel) =>
  model.trusted && model.sections.resources?.fresh === true && model.backups?.value.serverStorages !== undefined

/**
 * Reads the snapshots of the guests that exist in the clusters. Other snapshots on the server are ignored, because they
 * belong to deleted guests or to other clusters.
 */
export const snapshots: Reading<Snapshots> = {
  name: 'snapshots',
  what: 'the snapshots',
  per: 'source',
  // The short interval picks up a cluster as soon as it becomes readable. Otherwise `read` sends requests only every
  // GROUPS_EVERY_S.
  everyMs: MINUTE,
  needs: [DATASTORE_AUDIT],
  *read({ previous, now, clusters, server = { host: '' } }) {
    const atS = Math.floor(now.wallMs / 1000)
    const isNewCluster = ({ cluster }: ClusterModel) => previous?.gaps.some(({ prefix }) => prefix === `${cluster}/`)
    const isDue = previous === undefined || Math.abs(atS - previous.atS) >= GROUPS_EVERY_S
    if (!isDue && !clusters.some((model) => isNewCluster(model) && isReadable(model))) return previous
    // A finished verify job may have changed the verification state of any snapshot.
    const verifications = yield* tryGet('/admin/verify')
    const verifiedS = Math.max(
      0,
      ...(rows(verifications.ok && verifications.value) ?? []).map((job) => number(job['last-run-endtime'])),
    )
    const before = new Map(previous?.guests.map((each) => [each.subject, each]))
    const found: { guest: GuestSnapshots; version: string; params: Record<string, string | undefined> }[] = []
    const gaps: Snapshots['gaps'][number][] = []
    let matched = 0
    for (const model of clusters) {
      if (!isReadable(model)) {
        const isRefused = model.backups !== undefined && model.backups.value.serverStorages === undefined
        const why = isRefused ? `Could not fetch the storage configuration from cluster ${model.cluster}.` : undefined
        gaps.push({ prefix: `${model.cluster}/`, why })
        continue
      }
      for (const storage of model.backups?.value.serverStorages?.filter((each) => isOnServer(each, server)) ?? []) {
        matched += 1
        const prefix = `${model.cluster}/${storage.storage}/`
        const place = { store: storage.datastore, ns: storage.namespace || undefined }
        const response = yield* tryGet('/admin/datastore/{store}/groups', place)
        if (!response.ok && !['rejected', 'not-found', 'server-error'].includes(response.code))
          return yield* fail(response)
        const groups = response.ok ? rows(response.value) : []
        if (groups === undefined) return undefined
        if (!response.ok) gaps.push({ prefix, datastore: storage.datastore, why: response.sentence })
        else
          for (const each of guestsIn(model, storage.storage, groups, before, atS))
            found.push({ ...each, version: `${each.version} ${verifiedS}`, params: { ...place, ...each.params } })
      }
    }
    if (clusters.length > 0 && gaps.length === 0 && matched === 0 && server.storages?.length !== 0) {
      const why =
        'No cluster storage points to this server. List the storages that use it under `storages`, or set `storages: []` if the server only keeps copies.'
      gaps.push({ prefix: '', why })
    }
    const lastListedS = ({ guest, version }: (typeof found)[number]) =>
      guest.listed?.version === version ? guest.listed.atS : 0
    const stale = found.filter((each) => each.guest.count > 0 && atS - lastListedS(each) >= LIST_EVERY_S)
    for (const each of stale.sort((a, b) => lastListedS(a) - lastListedS(b)).slice(0, MAX_LISTS_PER_READING)) {
      const listed = yield* listSnapshots(each.params)
      if (listed === undefined)
        gaps.push({
          prefix: each.guest.subject,
          why: `Could not list the snapshots of ${guestTitle(each.guest.guest)}.`,
        })
      else each.guest = { ...each.guest, newestS: listed.newestS, listed: { ...listed, atS, version: each.version } }
    }
    return { atS, guests: found.map(({ guest }) => guest), gaps }
  },
}

function guestsIn(
  model: ClusterModel,
  storage: string,
  groups: readonly Row[],
  before: ReadonlyMap<string, GuestSnapshots>,
  atS: number,
) {
  const byId = new Map(groups.map((group) => [`${text(group['backup-type'])}/${text(group['backup-id'])}`, group]))
  const gapsS = new Map<number, number>()
  for (const job of enabledJobsOf(model).filter((each) => each.storage === storage)) {
    const gapS = longestGapOf(job, atS)
    if (gapS === undefined) continue
    for (const { vmid } of guestsOfJob(model, job)) gapsS.set(vmid, Math.min(gapS, gapsS.get(vmid) ?? gapS))
  }
  const good = finishedBackupRuns(model.tasks)
    .flatMap(backupsOfRun)
    .filter(([, each]) => each.ok && each.storage === storage)
  const reported = new Map(good.toReversed())
  const wasRead = [...before.keys()].some((subject) => subject.startsWith(`${model.cluster}/${storage}/`))
  return model.guests.flatMap(({ id, vmid, name, tags, type }) => {
    const params = { 'backup-type': type === 'lxc' ? 'ct' : 'vm', 'backup-id': String(vmid) }
    const group = byId.get(`${params['backup-type']}/${vmid}`)
    const gapS = gapsS.get(vmid)
    if (group === undefined && gapS === undefined) return []
    const subject = `${model.cluster}/${storage}/${vmid}`
    const known = before.get(subject)
    // The manifest is the last file written to a snapshot. The group's `last-backup` may refer to an unfinished
    // snapshot that has no manifest yet.
    const isFinished = Array.isArray(group?.files) && group.files.includes('index.json.blob')
    const version = `${group?.['last-backup']} ${group?.['backup-count']} ${isFinished}`
    const listed = group && known?.listed
    const guest: GuestSnapshots = {
      ...{ subject, storage, guest: { id, vmid, name, tags }, listed, count: number(group?.['backup-count']) },
      newestS: isFinished ? maybeNumber(group?.['last-backup']) : listed?.newestS,
      expected: gapS === undefined ? undefined : { sinceS: atS, isNew: wasRead, ...known?.expected, gapS },
      reportedS: reported.get(vmid)?.startS ?? known?.reportedS,
    }
    return { guest, version, params }
  })
}

function* listSnapshots(
  params: Record<string, string | undefined>,
): ReadSteps<Omit<NonNullable<GuestSnapshots['listed']>, 'atS' | 'version'> | undefined> {
  const response = yield* tryGet('/admin/datastore/{store}/snapshots', params)
  const listed = response.ok ? rows(response.value) : undefined
  if (listed === undefined) return undefined
  const timesOf = (isWanted: (snapshot: Row, state: unknown) => boolean) =>
    listed
      .filter((each) => isWanted(each, row(each.verification)?.state))
      .map((each) => number(each['backup-time']))
      .sort((a, b) => b - a)
  return {
    newestS: timesOf(({ size }) => size != null)[0],
    failedS: timesOf((_, state) => state !== undefined && state !== 'ok'),
    verifiedS: timesOf((_, state) => state === 'ok')[0],
  }
}

const SNAPSHOT_OVERDUE: Threshold = {
  key: 'snapshotOverdue',
  unit: 'duration',
  default: 30 * HOUR,
  per: ['storage', 'guest'],
  describe:
    'Alert when a guest’s newest snapshot on a Backup Server is older than the backup interval plus this grace period.',
}

/**
 * Allows for clock differences. The node that makes a snapshot sets its timestamp, shortly after the task has started.
 */
const CLOCK_TOLERANCE_S = 300

const guestsOf = (context: BackupServerContext) => context.known(snapshots).flatMap(({ value }) => value.guests)

function describeIfMissing(each: GuestSnapshots, atS: number, context: BackupServerContext): string | undefined {
  const { guest, storage, newestS, expected, reportedS } = each
  if (expected === undefined || guest.tags.includes(NO_ALERT_TAG) || !isNewestSnapshotKnown(each)) return undefined
  const place = `${context.source} (storage ${storage})`
  const has =
    newestS === undefined
      ? `${guestTitle(guest)} has no snapshot on ${place}`
      : `The newest snapshot of ${guestTitle(guest)} on ${place} is from ${timeText(newestS)}`
  if (reportedS !== undefined && (newestS ?? 0) < reportedS - CLOCK_TOLERANCE_S) {
    return `${has}, although Proxmox VE reported a successful backup at ${timeText(reportedS)}.`
  }
  const limitS = expected.gapS + context.threshold(SNAPSHOT_OVERDUE, { storage, guest: guest.vmid }) / 1000
  const fromS = Math.max(newestS ?? expected.sinceS, expected.isNew ? expected.sinceS : 0)
  return atS - fromS > limitS ? `${has}, although the guest is scheduled to be backed up there.` : undefined
}

/** Reports whether the guest's newest finished snapshot is known, or the guest is known to have none. */
const isNewestSnapshotKnown = ({ count, newestS, listed }: GuestSnapshots) =>
  count === 0 || newestS !== undefined || listed !== undefined

function findingsOf(
  context: BackupServerContext,
  describe: (guest: GuestSnapshots, atS: number) => string | undefined,
) {
  return context.known(snapshots).flatMap(({ value }) =>
    value.guests.flatMap((guest): Finding[] => {
      const sentence = describe(guest, value.atS)
      return sentence === undefined ? [] : [{ subject: guest.subject, sentence }]
    }),
  )
}

/**
 * Builds an `isKnown` function that lets an alert resolve once the guest satisfies `isOver`, or is missing from a
 * storage that could be read.
 */
function isKnownWhen(isOver: (guest: GuestSnapshots) => boolean) {
  return (context: BackupServerContext, subject: string) =>
    context.known(snapshots).some(({ value: { gaps, guests } }) => {
      const guest = guests.find((each) => each.subject === subject)
      return guest === undefined ? !gaps.some(({ prefix }) => subject.startsWith(prefix)) : isOver(guest)
    })
}

function resolutionFor(describe: (name: string, guest: GuestSnapshots) => string) {
  return (subject: string, context: BackupServerContext) => {
    const each = guestsOf(context).find((guest) => guest.subject === subject)
    return each === undefined
      ? `Guest ${subject.split('/').at(-1)} was removed, or is no longer backed up to ${context.source}.`
      : describe(guestTitle(each.guest), each)
  }
}

const LABELS = ['cluster', 'storage', 'vmid'] as const
const labelsOf = ({ subject, storage, guest }: GuestSnapshots) => ({
  cluster: subject.split('/')[0] ?? '',
  storage,
  vmid: String(guest.vmid),
})
const timeValue = (label: string, atS: number | undefined) =>
  atS === undefined ? { label, text: 'none' } : { label, timeMs: atS * 1000 }

export const serverSnapshots: BackupServerCheck = {
  name: 'pbs-snapshots',
  title: 'Snapshots',
  area: 'backups',
  source: 'backup-server',
  readings: [snapshots],
  thresholds: [SNAPSHOT_OVERDUE],
  alerts: {
    PbsSnapshotOverdue: {
      severity: 'warning',
      about: LABELS,
      means: 'A guest that is scheduled to be backed up to a Backup Server has no recent snapshot there.',
      firstStep: 'Back the guest up now, and check that no prune or sync job removes its new snapshots.',
      forMs: 15 * MINUTE,
      keepFiringMs: 0,
      summary: (_, { vmid, server }) => `Guest ${vmid} has no recent snapshot on ${server}`,
      failing: (context) => findingsOf(context, (guest, atS) => describeIfMissing(guest, atS, context)),
      isKnown: isKnownWhen(
        ({ newestS, expected, guest }) =>
          (newestS !== undefined && (expected?.isNew !== true || newestS >= expected.sinceS)) ||
          expected === undefined ||
          guest.tags.includes(NO_ALERT_TAG),
      ),
      resolution: resolutionFor((name, { expected, guest }) =>
        expected === undefined || guest.tags.includes(NO_ALERT_TAG)
          ? `Snapshots of ${name} are no longer expected.`
          : `${name} has a recent snapshot.`,
      ),
    },
    PbsVerificationFailed: {
      severity: 'critical',
      about: LABELS,
      means: 'A snapshot of an existing guest failed verification and cannot be fully restored.',
      firstStep: 'Back the guest up now, then check the datastore’s disks.',
      forMs: 0,
      keepFiringMs: 0,
      summary: (_, { vmid, server }) => `A backup of guest ${vmid} on ${server} is damaged`,
      failing: (context) =>
        findingsOf(context, ({ guest, storage, listed }) => {
          const [failedS] = listed?.failedS ?? []
          if (listed === undefined || failedS === undefined) return undefined
          const good =
            listed.verifiedS === undefined
              ? 'No snapshot has passed verification.'
              : `The newest verified snapshot is from ${timeText(listed.verifiedS)}.`
          return `Verification failed for ${count(listed.failedS.length, 'snapshot')} of ${guestTitle(guest)} on ${context.source} (storage ${storage}). The newest damaged snapshot is from ${timeText(failedS)}. ${good}`
        }),
      isKnown: isKnownWhen(({ listed, count }) => listed !== undefined || count === 0),
      resolution: resolutionFor((name) => `${name} no longer has any damaged snapshots.`),
    },
  },
  unwatched(context) {
    const unavailable = datastoresOf(context).flatMap(({ name, error, isUnplugged }) =>
      error || isUnplugged ? name : [],
    )
    const gaps = context.known(snapshots).flatMap(({ value }) => value.gaps)
    return gaps.flatMap(({ why, datastore = '' }) =>
      why === undefined || unavailable.includes(datastore) ? [] : { what: 'the snapshots', why },
    )
  },
  applies: (context) => context.known(snapshots).some(({ value }) => value.guests.length + value.gaps.length > 0),
  metrics: {
    proxmox_watchdog_pbs_snapshot_timestamp_seconds: {
      help: 'Unix time of the guest’s newest completed snapshot, or 0 if it has none.',
      labels: LABELS,
      samples: (context) =>
        samplesOf(guestsOf(context).filter(isNewestSnapshotKnown), (each) => [labelsOf(each), each.newestS ?? 0]),
    },
    proxmox_watchdog_pbs_snapshots_damaged: {
      help: 'Number of the guest’s snapshots that failed verification.',
      labels: LABELS,
      samples: (context) => samplesOf(guestsOf(context), (each) => [labelsOf(each), each.listed?.failedS.length]),
    },
  },
  rows: (context) =>
    guestsOf(context).map((each) => ({
      subject: each.subject,
      name: `${each.guest.name} (${each.guest.vmid})`,
      ...(isNewestSnapshotKnown(each)
        ? each.newestS === undefined && { state: 'not-applicable' }
        : { state: 'unknown' }),
      values: [
        timeValue('Newest', each.newestS),
        { label: 'Storage', text: each.storage },
        { label: 'Snapshots', text: String(each.count) },
        ...(each.listed === undefined ? [] : [timeValue('Newest verified', each.listed.verifiedS)]),
      ],
    })),
}

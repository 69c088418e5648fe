import { describeFreeSpace } from '../../alert-catalog/worsening.ts'
import { asRow, asRows, asText, maybeLine, maybeNumber } from '../../lenient-parse.ts'
import { failure } from '../../result.ts'
import { formatTimestamp } from '../backups/calendar.ts'
import { type BackupServerCheck, type BackupServerContext, DAY, HOUR, MINUTE } from '../frame/check.ts'
import { fail, get, type Reading, type ReadSteps } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

export type Datastore = {
  readonly name: string
  readonly usedRatio?: number
  readonly freeBytes?: number
  /** When the server expects the datastore to be full. A time in the past means that its usage is not growing. */
  readonly estimatedFullAtS?: number
  /**
   * The error that prevents the datastore from being read. An unplugged removable datastore is not treated as an error.
   */
  readonly error?: string
  readonly isUnplugged: boolean
  /** When a removable datastore was last seen unplugged. */
  readonly unpluggedAtS?: number
  /** The size of a datastore in S3 is unknown, because the server reports that of its local cache instead. */
  readonly isInS3?: boolean
}

export const DATASTORE_AUDIT_PRIVILEGE = { path: '/datastore', anyOf: ['Datastore.Audit'], below: true } as const

/**
 * Reports whether the token has a privilege on a path. Use it to interpret an empty list, because the server silently
 * omits objects that the token is not allowed to see.
 */
export function* hasPrivilege(path: string, privilege: string): ReadSteps<boolean> {
  // The response maps each privilege to its propagate flag. Accept the privilege only if it propagates to subpaths.
  return asRow(asRow(yield* get('/access/permissions', { path }))?.[path])?.[privilege] === true
}

export const datastores: Reading<readonly Datastore[]> = {
  name: 'datastores',
  description: 'the datastores',
  scope: 'source',
  // An unplugged datastore must be noticed before PveStorageInactive fires for its storage.
  intervalMs: MINUTE,
  maxAgeMs: 15 * MINUTE,
  requiredPrivileges: [DATASTORE_AUDIT_PRIVILEGE],
  *read({ previous, now }) {
    const usageRows = asRows(yield* get('/status/datastore-usage'))
    if (usageRows?.length === 0 && !(yield* hasPrivilege('/datastore', 'Datastore.Audit'))) {
      return yield* fail(failure('forbidden', 'The token does not have permission to view any datastores.'))
    }
    return usageRows?.map((store): Datastore => {
      // Calculate the size as `used` plus `avail`, because the server's `total` includes blocks that only root may use.
      // Servers before 3.0 return -1 for an unknown size.
      const [used = -1, free = -1] = [maybeNumber(store.used), maybeNumber(store.avail)]
      const isUnplugged = store['mount-status'] === 'notmounted'
      const isInS3 = store['backend-type'] === 's3'
      return {
        name: asText(store.store),
        ...(!isInS3 && used >= 0 && used + free > 0 && { usedRatio: used / (used + free), freeBytes: free }),
        estimatedFullAtS: maybeNumber(store['estimated-full-date']),
        error: isUnplugged ? undefined : maybeLine(store.error),
        ...{ isUnplugged, isInS3 },
        unpluggedAtS: isUnplugged
          ? now.wallMs / 1000
          : previous?.find(({ name }) => name === store.store)?.unpluggedAtS,
      }
    })
  },
}

const DATASTORE_FULL_THRESHOLD: Threshold = {
  key: 'datastoreFull',
  unit: 'percent',
  default: 90,
  scope: ['storage'],
  description:
    'Alert when a Backup Server datastore is more than this percentage full. In an override, set `storage` to the datastore name.',
}

const TIME_TO_FULL_THRESHOLD: Threshold = {
  key: 'datastoreFullWithin',
  unit: 'duration',
  default: 7 * DAY,
  scope: ['storage'],
  description:
    'Alert when a datastore is more than half full and the Backup Server estimates that it will fill up within this time.',
}

/**
 * The minimum usage ratio at which the server's "estimated full" date is trusted. A new datastore grows quickly until
 * its first backups are pruned, so early estimates are misleading.
 */
const MIN_RATIO_FOR_ESTIMATE = 0.5

export const listDatastores = (context: BackupServerContext) =>
  context.listKnownValues(datastores).flatMap(({ value }) => value)

function findCapacityProblem({ name, usedRatio = 0, estimatedFullAtS = 0 }: Datastore, context: BackupServerContext) {
  const target = { storage: name }
  const timeToFullMs = estimatedFullAtS * 1000 - context.now.wallMs
  const isFullSoon =
    usedRatio > MIN_RATIO_FOR_ESTIMATE &&
    timeToFullMs > 0 &&
    timeToFullMs < context.threshold(TIME_TO_FULL_THRESHOLD, target)
  if (!isFullSoon && usedRatio <= context.threshold(DATASTORE_FULL_THRESHOLD, target) / 100) return undefined
  const estimate =
    timeToFullMs > 0 ? ` At this rate it will be full on ${formatTimestamp(estimatedFullAtS).slice(0, 10)}.` : ''
  return `Datastore ${name} on ${context.source} is ${Math.floor(usedRatio * 100)} % full.${estimate}`
}

const isSizeMissing = ({ usedRatio, isInS3 }: Datastore) => usedRatio === undefined && isInS3 !== true

const datastoreResolutionMessage = (recoveredText: string) => (name: string, context: BackupServerContext) =>
  `Datastore ${name} ${listDatastores(context).some((store) => store.name === name) ? recoveredText : 'was removed'}.`

export const serverDatastores: BackupServerCheck = {
  name: 'pbs-datastores',
  title: 'Datastores',
  area: 'backups',
  source: 'backup-server',
  readings: [datastores],
  thresholds: [DATASTORE_FULL_THRESHOLD, TIME_TO_FULL_THRESHOLD],
  alerts: {
    PbsDatastoreFull: {
      severity: 'warning',
      subjectKind: ['datastore'],
      description: 'A datastore is more than 90 % full (`thresholds.datastoreFull`), or will be full within a week.',
      firstStep:
        'Prune old snapshots and run garbage collection. Note that garbage collection itself needs some free space.',
      forMs: 15 * MINUTE,
      keepFiringMs: 15 * MINUTE,
      summary: (subjectName) => `Datastore ${subjectName} is filling up`,
      findProblems: (context) =>
        listDatastores(context).flatMap((store) => {
          const sentence = findCapacityProblem(store, context)
          return sentence === undefined
            ? []
            : { subject: store.name, sentence, facts: describeFreeSpace(store.usedRatio ?? 0) }
        }),
      isKnown: (context, subject) =>
        context.read(datastores).state === 'known' &&
        !listDatastores(context).some((store) => store.name === subject && isSizeMissing(store)),
      describeResolution: (subject, context) =>
        datastoreResolutionMessage(
          listDatastores(context).some(({ name, isInS3 }) => name === subject && isInS3)
            ? 'is in S3. Only its local cache was nearly full, which is normal'
            : 'has enough space again',
        )(subject, context),
    },
    PbsDatastoreUnavailable: {
      severity: 'warning',
      subjectKind: ['datastore'],
      description: 'A datastore is unavailable. Removable datastores that are unplugged are ignored.',
      firstStep: 'Check that the disk is mounted and that the datastore is not in maintenance mode.',
      forMs: HOUR,
      keepFiringMs: 0,
      summary: (subjectName) => `Datastore ${subjectName} is not available`,
      findProblems: (context) =>
        listDatastores(context).flatMap(({ name, error }) =>
          error === undefined
            ? []
            : { subject: name, sentence: `Datastore ${name} on ${context.source} is unavailable: ${error}` },
        ),
      describeResolution: datastoreResolutionMessage('no longer reports an error'),
    },
  },
  listUncheckedItems: (context) =>
    listDatastores(context)
      .filter((store) => isSizeMissing(store) && store.error === undefined && !store.isUnplugged)
      .map(({ name }) => ({
        description: `the size of ${name}`,
        why: `The token needs Datastore.Audit on /datastore/${name}.`,
      })),
  metrics: {
    proxmox_watchdog_pbs_datastore_used_ratio: {
      help: 'Fraction of the datastore that is in use, from 0 to 1.',
      labels: ['datastore'],
      samples: (context) =>
        buildMetricSamples(listDatastores(context), ({ name, usedRatio }) => [{ datastore: name }, usedRatio]),
    },
    proxmox_watchdog_pbs_datastore_available: {
      help: 'Whether the datastore is available.',
      labels: ['datastore'],
      samples: (context) =>
        buildMetricSamples(listDatastores(context), (store) => [
          { datastore: store.name },
          !store.error && !store.isUnplugged,
        ]),
    },
  },
  rows: (context) =>
    listDatastores(context).map(({ name, usedRatio, freeBytes = 0, isUnplugged, isInS3 }) => {
      const row = { subject: name, name }
      if (isInS3 === true) return { ...row, values: [{ label: 'Used', text: 'not known for S3' }] }
      if (usedRatio === undefined) return { ...row, values: [], state: isUnplugged ? 'not-applicable' : 'unknown' }
      return {
        ...row,
        values: [
          { label: 'Used', ratio: usedRatio },
          { label: 'Free', bytes: freeBytes },
        ],
      }
    }),
}

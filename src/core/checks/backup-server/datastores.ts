import { maybeNumber, maybeText, row, rows, text } from '../../loose.ts'
import { failure } from '../../result.ts'
import { timeText } from '../backups/calendar.ts'
import { type BackupServerCheck, type BackupServerContext, DAY, HOUR, MINUTE } from '../frame/check.ts'
import { fail, get, type Reading, type ReadSteps } from '../frame/reading.ts'
import { samplesOf } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

export type Datastore = {
  readonly name: string
  readonly usedRatio?: number
  readonly freeBytes?: number
  /** When the server expects the datastore to be full. A time in the past means that its usage is not growing. */
  readonly fullS?: number
  /** Why the datastore cannot be read. Undefined for a removable datastore that is not plugged in. */
  readonly error?: string
  readonly isUnplugged: boolean
}

export const DATASTORE_AUDIT = { path: '/datastore', anyOf: ['Datastore.Audit'], below: true } as const

/**
 * Reports whether the token has a privilege on a path. The server omits objects that the token may not see, so an empty
 * list does not prove that none exist.
 */
export function* hasPrivilege(path: string, privilege: string): ReadSteps<boolean> {
  // The value says whether the privilege propagates to the objects below the path.
  return row(row(yield* get('/access/permissions', { path }))?.[path])?.[privilege] === true
}

export const datastores: Reading<readonly Datastore[]> = {
  name: 'datastores',
  what: 'the datastores',
  per: 'source',
  everyMs: 5 * MINUTE,
  needs: [DATASTORE_AUDIT],
  *read() {
    const listed = rows(yield* get('/status/datastore-usage'))
    if (listed?.length === 0 && !(yield* hasPrivilege('/datastore', 'Datastore.Audit'))) {
      return yield* fail(failure('forbidden', 'The token does not have permission to view any datastores.'))
    }
    return listed?.map((store): Datastore => {
      // `total` includes blocks that only root may use. Servers before 3.0 give -1 for an unknown size.
      const [used = -1, free = -1] = [maybeNumber(store.used), maybeNumber(store.avail)]
      const isUnplugged = store['mount-status'] === 'notmounted'
      return {
        name: text(store.store),
        ...(used >= 0 && used + free > 0 && { usedRatio: used / (used + free), freeBytes: free }),
        fullS: maybeNumber(store['estimated-full-date']),
        error: isUnplugged ? undefined : maybeText(store.error),
        isUnplugged,
      }
    })
  },
}

const DATASTORE_FULL: Threshold = {
  key: 'datastoreFull',
  unit: 'percent',
  default: 90,
  per: ['storage'],
  describe:
    'Alert when a Backup Server datastore is more than this percentage full. In an override, set `storage` to the datastore name.',
}

const DATASTORE_FULL_WITHIN: Threshold = {
  key: 'datastoreFullWithin',
  unit: 'duration',
  default: 7 * DAY,
  per: ['storage'],
  describe:
    'Alert when a datastore is more than half full and the Backup Server estimates that it will fill up within this time.',
}

/**
 * The server's estimate is ignored up to this usage, because a new datastore grows quickly until its first backups are
 * pruned.
 */
const MIN_RATIO_FOR_ESTIMATE = 0.5

export const datastoresOf = (context: BackupServerContext) => context.known(datastores).flatMap(({ value }) => value)

function describeIfFull({ name, usedRatio = 0, fullS = 0 }: Datastore, context: BackupServerContext) {
  const target = { storage: name }
  const leftMs = fullS * 1000 - context.now.wallMs
  const isSoon =
    usedRatio > MIN_RATIO_FOR_ESTIMATE && leftMs > 0 && leftMs < context.threshold(DATASTORE_FULL_WITHIN, target)
  if (!isSoon && usedRatio <= context.threshold(DATASTORE_FULL, target) / 100) return undefined
  const estimate = leftMs > 0 ? ` At this rate it will be full on ${timeText(fullS).slice(0, 10)}.` : ''
  return `Datastore ${name} on ${context.source} is ${Math.floor(usedRatio * 100)} % full.${estimate}`
}

const resolutionFor = (words: string) => (name: string, context: BackupServerContext) =>
  `Datastore ${name} ${datastoresOf(context).some((store) => store.name === name) ? words : 'was removed'}.`

export const serverDatastores: BackupServerCheck = {
  name: 'pbs-datastores',
  title: 'Datastores',
  area: 'backups',
  source: 'backup-server',
  readings: [datastores],
  thresholds: [DATASTORE_FULL, DATASTORE_FULL_WITHIN],
  alerts: {
    PbsDatastoreFull: {
      severity: 'warning',
      about: ['datastore'],
      means: 'A datastore is more than 90 % full (`thresholds.datastoreFull`), or will be full within a week.',
      firstStep:
        'Prune old snapshots and run garbage collection. Note that garbage collection itself needs some free space.',
      forMs: 15 * MINUTE,
      keepFiringMs: 15 * MINUTE,
      summary: (what) => `Datastore ${what} is filling up`,
      failing: (context) =>
        datastoresOf(context).flatMap((store) => {
          const sentence = describeIfFull(store, context)
          return sentence === undefined ? [] : { subject: store.name, sentence }
        }),
      isKnown: (context, subject) =>
        context.read(datastores).state === 'known' &&
        !datastoresOf(context).some(({ name, usedRatio }) => name === subject && usedRatio === undefined),
      resolution: resolutionFor('has enough space again'),
    },
    PbsDatastoreUnavailable: {
      severity: 'warning',
      about: ['datastore'],
      means: 'A datastore is unavailable. Removable datastores that are unplugged are ignored.',
      firstStep: 'Check that the disk is mounted and that the datastore is not in maintenance mode.',
      forMs: HOUR,
      keepFiringMs: 0,
      summary: (what) => `Datastore ${what} is not available`,
      failing: (context) =>
        datastoresOf(context).flatMap(({ name, error }) =>
          error === undefined
            ? []
            : { subject: name, sentence: `Datastore ${name} on ${context.source} is unavailable: ${error}` },
        ),
      resolution: resolutionFor('no longer reports an error'),
    },
  },
  unwatched: (context) =>
    datastoresOf(context)
      .filter(({ usedRatio, error, isUnplugged }) => usedRatio === undefined && error === undefined && !isUnplugged)
      .map(({ name }) => ({
        what: `the size of ${name}`,
        why: `The token needs Datastore.Audit on /datastore/${name}.`,
      })),
  metrics: {
    proxmox_watchdog_pbs_datastore_used_ratio: {
      help: 'Fraction of the datastore that is in use, from 0 to 1.',
      labels: ['datastore'],
      samples: (context) => samplesOf(datastoresOf(context), ({ name, usedRatio }) => [{ datastore: name }, usedRatio]),
    },
    proxmox_watchdog_pbs_datastore_available: {
      help: 'Whether the datastore is available.',
      labels: ['datastore'],
      samples: (context) =>
        samplesOf(datastoresOf(context), (store) => [{ datastore: store.name }, !store.error && !store.isUnplugged]),
    },
  },
  rows: (context) =>
    datastoresOf(context).map(({ name, usedRatio, freeBytes = 0, isUnplugged }) => ({
      ...{ subject: name, name },
      ...(usedRatio === undefined
        ? { values: [], state: isUnplugged ? 'not-applicable' : 'unknown' }
        : {
            values: [
              { label: 'Used', ratio: usedRatio },
              { label: 'Free', bytes: freeBytes },
            ],
          }),
    })),
}

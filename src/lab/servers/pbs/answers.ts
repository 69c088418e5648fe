/**
 * The responses of the emulated Backup Server. They follow proxmox-backup 3.2.4 (src/api2/admin, src/api2/status.rs,
 * src/server/jobstate.rs) and the 2026 version of pbs-api-types, which adds removable datastores and push jobs.
 */

export const PBS_FAULTS = [
  'verify-fail',
  'sync-fail',
  'stall',
  'lose-snapshots',
  'full',
  'maintenance',
  'off',
  'ok',
] as const
export type PbsFault = (typeof PBS_FAULTS)[number]

export const LAB_DATASTORE = 'tank'
export const LAB_NAMESPACE = 'home'

export type Snapshot = { readonly type: 'vm' | 'ct'; readonly id: string; readonly timeS: number }

export type PbsState = {
  readonly nowS: number
  readonly faults: ReadonlySet<PbsFault>
  readonly privileges: readonly string[]
  /** Version 3.2 supports neither push jobs nor removable datastores. */
  readonly version: '3.2' | '4'
  /** The snapshots in the cluster's namespace, oldest first. */
  readonly snapshots: readonly Snapshot[]
}

export class PbsError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

type Parameters = Readonly<Record<string, string | undefined>>
type Route = {
  readonly path: RegExp
  readonly parameters: (state: PbsState) => Readonly<Record<string, RegExp>>
  readonly answer: (state: PbsState, parameters: Parameters) => unknown
}

const DAY_S = 86_400
const TIB = 1024 ** 4
const SAFE_ID = /^\w[\w.-]*$/
const NAMESPACE = /^(?:\w[\w.-]*(?:\/\w[\w.-]*){0,6})?$/
const OFFLINE = 'offline maintenance mode: disk replacement'
const UPID = 'UPID:pbs:000002F1:00000C35:00000001:67000000:verificationjob:tank\\x3av\\x2dweekly:root@pam:'

const mayAudit = ({ privileges }: PbsState) => privileges.includes('Datastore.Audit')

/**
 * Returns the status of a daily job. `next-run` is calculated from the last run, so it is in the past if the scheduler
 * has stalled.
 */
function jobStatus({ nowS, faults }: PbsState, error?: string) {
  const lastS = Math.floor(nowS / DAY_S - (faults.has('stall') ? 3 : 0)) * DAY_S
  return {
    schedule: 'daily',
    'last-run-upid': UPID,
    'last-run-state': error ?? 'OK',
    'last-run-endtime': lastS + (error === undefined ? 0 : 1),
    'next-run': lastS + DAY_S,
  }
}

function snapshotsIn(state: PbsState, { store, ns = '' }: Parameters): readonly Snapshot[] {
  const path = ['/datastore', store, ns].filter(Boolean).join('/')
  if (!mayAudit(state))
    throw new PbsError(403, `permission check failed - missing Datastore.Audit|Datastore.Backup on ${path}`)
  if (store !== LAB_DATASTORE) throw new PbsError(400, `no such datastore '${store}'`)
  if (state.faults.has('maintenance')) throw new PbsError(400, `datastore '${store}' is unavailable: ${OFFLINE}`)
  // The root namespace holds a guest from another cluster with the same VMID as one of the lab's guests. The cluster's
  // namespace also holds a snapshot of a deleted guest (999).
  if (ns === '') return [{ type: 'vm', id: '100', timeS: state.nowS - (state.nowS % DAY_S) - 400 * DAY_S }]
  if (ns !== LAB_NAMESPACE) throw new PbsError(400, 'ENOENT: No such file or directory')
  const [first] = state.snapshots
  const kept = state.snapshots.filter(({ id }) => !state.faults.has('lose-snapshots') || id !== first?.id)
  const old =
    first !== undefined && kept.length < state.snapshots.length ? [{ ...first, timeS: first.timeS - 30 * DAY_S }] : []
  return [{ type: 'vm', id: '999', timeS: 1_700_000_000 }, ...old, ...kept]
}

const filesOf = ({ type }: Snapshot) => [type === 'vm' ? 'drive-scsi0.img.fidx' : 'root.pxar.didx', 'index.json.blob']

const ROUTES: readonly Route[] = [
  {
    path: /^\/access\/permissions$/,
    parameters: () => ({ path: /^\//, 'auth-id': /@/ }),
    answer: ({ privileges }, { path = '/' }) =>
      privileges.length === 0 ? {} : { [path]: Object.fromEntries(privileges.map((name) => [name, true])) },
  },
  {
    path: /^\/status\/datastore-usage$/,
    parameters: () => ({}),
    answer(state) {
      const { faults, version } = state
      if (!mayAudit(state)) return []
      const used = (faults.has('full') ? 1.9 : 0.8) * TIB
      const sizes = {
        total: Math.round(2.1 * TIB),
        used: Math.round(used),
        avail: Math.round(2 * TIB - used),
        'estimated-full-date': 0,
      }
      const store = { store: LAB_DATASTORE, ...(faults.has('maintenance') ? { error: OFFLINE } : sizes) }
      return version === '3.2'
        ? [store]
        : [
            { ...store, 'mount-status': 'nonremovable' },
            { store: 'usb', 'mount-status': 'notmounted' },
          ]
    },
  },
  {
    path: /^\/admin\/datastore\/(?<store>[^/]+)\/groups$/,
    parameters: () => ({ ns: NAMESPACE }),
    answer: (state, parameters) =>
      [...Map.groupBy(snapshotsIn(state, parameters), ({ type, id }) => `${type}/${id}`).values()].flatMap((group) =>
        group.slice(-1).map((last) => ({
          ...{
            'backup-type': last.type,
            'backup-id': last.id,
            'last-backup': last.timeS,
            'backup-count': group.length,
          },
          ...{ files: filesOf(last), owner: 'root@pam' },
        })),
      ),
  },
  {
    path: /^\/admin\/datastore\/(?<store>[^/]+)\/snapshots$/,
    parameters: () => ({ ns: NAMESPACE, 'backup-type': /^(?:vm|ct|host)$/, 'backup-id': SAFE_ID }),
    answer(state, parameters) {
      const damaged = state.faults.has('verify-fail') ? state.snapshots[0] : undefined
      return snapshotsIn(state, parameters)
        .filter(
          ({ type, id }) => (parameters['backup-type'] ?? type) === type && (parameters['backup-id'] ?? id) === id,
        )
        .map((each) => ({
          ...{
            'backup-type': each.type,
            'backup-id': each.id,
            'backup-time': each.timeS,
            size: 2 ** 33,
            protected: false,
          },
          files: filesOf(each).map((filename) => ({ filename, 'crypt-mode': 'none', size: 2 ** 32 })),
          ...(state.nowS - each.timeS > DAY_S && {
            verification: { state: each === damaged || each.id === '999' ? 'failed' : 'ok', upid: UPID },
          }),
        }))
    },
  },
  {
    path: /^\/admin\/verify$/,
    parameters: () => ({ store: SAFE_ID }),
    answer(state) {
      const error = state.faults.has('verify-fail')
        ? 'verification failed - please check the log for details'
        : undefined
      return mayAudit(state) ? [{ id: 'v-daily', store: LAB_DATASTORE, ...jobStatus(state, error) }] : []
    },
  },
  {
    path: /^\/admin\/prune$/,
    parameters: () => ({ store: SAFE_ID }),
    answer: (state) =>
      mayAudit(state) ? [{ id: 'p-daily', store: LAB_DATASTORE, 'keep-daily': 7, ...jobStatus(state) }] : [],
  },
  {
    path: /^\/admin\/sync$/,
    parameters: ({ version }) => ({
      store: SAFE_ID,
      ...(version !== '3.2' && { 'sync-direction': /^(?:all|pull|push)$/ }),
    }),
    answer(state, { 'sync-direction': wanted = 'pull' }) {
      const direction = state.version === '3.2' ? 'pull' : 'push'
      if (!mayAudit(state) || !state.privileges.includes('Remote.Audit') || (wanted !== 'all' && wanted !== direction))
        return []
      const status = jobStatus(state, state.faults.has('sync-fail') ? 'client error (Connect)' : undefined)
      const job = { id: 's-offsite', store: LAB_DATASTORE, remote: 'offsite', 'remote-store': 'copies', ...status }
      return [direction === 'push' ? { ...job, 'sync-direction': direction } : job]
    },
  },
  {
    path: /^\/admin\/gc$/,
    parameters: () => ({ store: SAFE_ID }),
    answer(state) {
      const { 'last-run-upid': upid, ...status } = jobStatus(state)
      return mayAudit(state) && !state.faults.has('maintenance')
        ? [{ store: LAB_DATASTORE, upid, 'removed-bytes': 0, ...status }]
        : []
    },
  },
]

/** Returns the `data` of a GET request below /api2/json, or throws `PbsError`. Unknown parameters are refused. */
export function answerOf(state: PbsState, path: string, query: URLSearchParams): unknown {
  const route = ROUTES.find((each) => each.path.test(path))
  if (route === undefined) throw new PbsError(404, `Path '/api2/json${path}' not found.`)
  const known = route.parameters(state)
  for (const [name, value] of query) {
    const problem = !Object.hasOwn(known, name)
      ? 'schema does not allow additional properties'
      : !known[name]?.test(value) && 'value does not match the regex pattern'
    if (problem) throw new PbsError(400, `parameter verification failed - '${name}': ${problem}`)
  }
  return route.answer(state, { ...Object.fromEntries(query), ...route.path.exec(path)?.groups })
}

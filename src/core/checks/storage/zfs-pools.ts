import { formatCount, formatTruncatedList } from '../../format.ts'
import { asRow, asRows, asText, maybeLine, maybeNumber, numberOrZero, type Row } from '../../lenient-parse.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { fail, NOT_APPLICABLE, type Reading, tryGet } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'
import { splitNodeSubject } from '../nodes/persistent-faults.ts'
import { type Disk, getLatestDiskList } from './disk-list.ts'

/** A disk in a pool, or a vdev that groups disks, such as `mirror-0`. */
type PoolMember = {
  readonly name: string
  readonly state: string
  readonly isDisk: boolean
  /** The sum of the read, write and checksum errors. */
  readonly errors: number
  /** True if a counter may stand for thousands or millions of errors. */
  readonly mayBeAbbreviated: boolean
}

type PoolDetails = {
  readonly state: string
  readonly members: readonly PoolMember[]
  /** The `scan` line of `zpool status`, which describes the last or current scrub or resilver. */
  readonly scan: string
  /** The `errors` line of `zpool status`, or undefined if it reports no errors. */
  readonly dataErrors?: string
  /** True if that line says that there are none. */
  readonly isDataIntact: boolean
}

export type ZfsPool = {
  readonly name: string
  readonly health: string
  readonly usedRatio?: number
  /**
   * The output of `zpool status`, or undefined if it could not be read. `detailsError` holds the error, except when the
   * node does not support the request.
   */
  readonly details?: PoolDetails
  readonly detailsError?: string
  /** True if the output of `zpool status` has been read at least once. */
  readonly hasHadDetails?: boolean
}

const ZFS_ERROR_THRESHOLD: Threshold = {
  key: 'zfsErrors',
  unit: 'count',
  default: 0,
  scope: ['node'],
  description:
    'PveZfsErrors fires when a device in a ZFS pool has more than this number of read, write and checksum errors. A counter of 10 or more always fires it, because Proxmox reports 12.0K as 12.',
}

/** The states of a healthy pool member. `AVAIL` and `INUSE` apply to spares. */
const HEALTHY_STATES = new Set(['ONLINE', 'AVAIL', 'INUSE'])
const WORKING_POOL_STATES = ['ONLINE', 'DEGRADED']

/** Reads `zpool list` and `zpool status` (pve-storage, PVE/API2/Disks/ZFS.pm). Neither command accesses the disks. */
export const zfsPoolsReading: Reading<readonly ZfsPool[]> = {
  name: 'zfs',
  description: 'the ZFS pools',
  scope: 'node',
  intervalMs: 5 * MINUTE,
  isSlow: true,
  isStored: true,
  getEssentials: (pools) => pools.map(({ name, hasHadDetails }) => [name, hasHadDetails]),
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit'], below: false }],
  *read({ node, clusters, previous = [] }) {
    const response = yield* tryGet('/nodes/{node}/disks/zfs', { node })
    if (!response.ok) {
      // `zpool list` fails on a node that has not loaded the ZFS kernel module. A failed command is therefore an error
      // only if the node has a ZFS storage or had a pool.
      const usesZfs = clusters.some(({ storages }) =>
        storages.some((storage) => storage.node === node && storage.type === 'zfspool'),
      )
      const isUnused = response.code === 'server-error' && !usesZfs && previous.length === 0
      return isUnused ? NOT_APPLICABLE : yield* fail(response)
    }
    const entries = asRows(response.value)
    if (entries === undefined) return undefined
    const pools: ZfsPool[] = []
    for (const entry of entries) {
      const name = asText(entry.name)
      const status = yield* tryGet('/nodes/{node}/disks/zfs/{name}', { node, name })
      const details = status.ok ? parseDetails(status.value) : undefined
      const hasHadDetails = details !== undefined || previous.some((pool) => pool.name === name && pool.hasHadDetails)
      const isComplete = status.ok ? details !== undefined : status.code === 'not-supported' && !hasHadDetails
      const detailsError = isComplete
        ? undefined
        : status.ok
          ? 'The response has an unexpected format.'
          : status.sentence
      const usedRatio = numberOrZero(entry.size) > 0 ? numberOrZero(entry.alloc) / numberOrZero(entry.size) : undefined
      const health = maybeLine(entry.health) ?? 'UNKNOWN'
      pools.push({ name, health, usedRatio, details, detailsError, hasHadDetails })
    }
    return pools
  },
}

function parseDetails(data: unknown): PoolDetails | undefined {
  const pool = asRow(data)
  const state = maybeLine(pool?.state)
  if (pool === undefined || state === undefined) return undefined
  const errors = maybeLine(pool.errors)
  const isDataIntact = errors === 'No known data errors'
  const dataErrors = isDataIntact ? undefined : errors?.replace(/, use '-v'.*/, '')
  return { state, members: collectMembers(pool), scan: asText(pool.scan), dataErrors, isDataIntact }
}

/**
 * Returns all descendants of an entry in the vdev tree. Every member has to be checked, because a pool can be ONLINE
 * while one of its members is not. Headings such as `spares` have no state and are skipped.
 */
function collectMembers(parent: Row): PoolMember[] {
  return (asRows(parent.children) ?? []).flatMap((child) => {
    const descendants = collectMembers(child)
    const state = maybeLine(child.state)
    if (state === undefined) return descendants
    // A spare has no error counters. `zpool status` prints "currently in use" in those columns, which Proxmox parses as
    // three zeros.
    const counters = [child.read, child.write, child.cksum]
    const errors = counters.reduce((sum: number, counter) => sum + numberOrZero(counter), 0)
    const mayBeAbbreviated = counters.some(mayHaveLostSuffix)
    return [
      { name: asText(child.name), state, isDisk: descendants.length === 0, errors, mayBeAbbreviated },
      ...descendants,
    ]
  })
}

/**
 * ZFS abbreviates a count to three digits, and Proxmox drops the suffix: `1.47K`, `12.0K` and `133K` arrive as 1.47, 12
 * and 133. Only a whole number below ten is therefore likely to be exact.
 */
function mayHaveLostSuffix(counter: unknown): boolean {
  const count = maybeNumber(counter)
  return count === undefined ? /^\d/.test(asText(counter)) : count >= 10 || !Number.isInteger(count)
}

function listZfsPools(context: ClusterContext): (ZfsPool & { readonly node: string; readonly subject: string })[] {
  return context
    .listKnownValues(zfsPoolsReading)
    .flatMap(({ node, value }) => value.map((pool) => ({ ...pool, node, subject: `${node}/${pool.name}` })))
}

/**
 * Returns the pool members that match `isAffected`. If any of them are disks, only the disks are returned, because the
 * state of a parent vdev just reflects the state of its disks.
 */
function affectedMembers({ details }: ZfsPool, isAffected: (member: PoolMember) => boolean): readonly PoolMember[] {
  const affected = details?.members.filter(isAffected) ?? []
  return affected.some(({ isDisk }) => isDisk) ? affected.filter(({ isDisk }) => isDisk) : affected
}

const unhealthyMembers = (pool: ZfsPool) => affectedMembers(pool, ({ state }) => !HEALTHY_STATES.has(state))
const getPoolState = ({ health, details }: ZfsPool) => (health === 'ONLINE' ? (details?.state ?? health) : health)
const isHealthy = (pool: ZfsPool) =>
  getPoolState(pool) === 'ONLINE' && unhealthyMembers(pool).length + listActiveSpares(pool).length === 0

/**
 * Returns the hot spares that stand in for a disk of this pool. The failed disk may be ONLINE again after a reboot. A
 * shared spare is also INUSE while another pool uses it, but is then not a member of any vdev of this pool.
 */
function listActiveSpares({ details }: ZfsPool): readonly PoolMember[] {
  const members = details?.members ?? []
  const hasSpareVdev = members.some(({ name, isDisk }) => !isDisk && /^spare\b/.test(name))
  return hasSpareVdev ? members.filter(({ state }) => state === 'INUSE') : []
}

/** ZFS names a member by its device, or by a link that ends in its serial number or WWN. */
function findMemberDisk(member: PoolMember, disks: readonly Disk[]): Disk | undefined {
  const path = member.name.replace(/-part\d+$|(?<=\/[sv]d[a-z]+)\d+$|(?<=n\d+)p\d+$/, '')
  return disks.find(({ name, serial, wwn }) =>
    [`/${name}`, `_${serial}`, `-${wwn}`].some((ending) => path.endsWith(ending)),
  )
}

/** A member that has errors or has failed, with the name of its disk if that is known. */
export type FaultyMember = { readonly disk?: string; readonly hasFailed: boolean }

export function listFaultyMembers({ details }: ZfsPool, node: string, context: ClusterContext): FaultyMember[] {
  const { disks = [], removed = [] } = getLatestDiskList(context, node) ?? {}
  return (details?.members ?? [])
    .filter(({ isDisk, state, errors }) => isDisk && (errors > 0 || !HEALTHY_STATES.has(state)))
    .map((member) => ({
      disk: findMemberDisk(member, [...disks, ...removed])?.name,
      hasFailed: !HEALTHY_STATES.has(member.state),
    }))
}

export function findOnlyDisk([member, ...others]: readonly FaultyMember[]): string | undefined {
  return others.length > 0 ? undefined : member?.disk
}

/** Only `zpool offline` leaves a disk OFFLINE that its node still has. The rest of the pool must be in order. */
function hasOnlyOfflineDisks(pool: ZfsPool, node: string, context: ClusterContext): boolean {
  const { members = [], isDataIntact } = pool.details ?? {}
  const { disks = [] } = getLatestDiskList(context, node) ?? {}
  const unhealthy = unhealthyMembers(pool)
  const isRestSound = members.every(
    (member) => unhealthy.includes(member) || (member.errors === 0 && !member.mayBeAbbreviated),
  )
  const isTakenOffline = (member: PoolMember) =>
    member.state === 'OFFLINE' && findMemberDisk(member, disks) !== undefined
  const isWorking = WORKING_POOL_STATES.includes(getPoolState(pool)) && isDataIntact === true
  return isWorking && isRestSound && unhealthy.length > 0 && unhealthy.every(isTakenOffline)
}

function describeDegradedPool(pool: ZfsPool, node: string): string {
  const unhealthyDevices = unhealthyMembers(pool).filter(({ name }) => name !== pool.name)
  const members = formatTruncatedList([
    ...unhealthyDevices.map(({ name, state }) => `${name} is ${state}`),
    ...listActiveSpares(pool).map(({ name }) => `hot spare ${name} is in use`),
  ])
  const separator = getPoolState(pool) === 'ONLINE' ? ', but ' : ': '
  const resilver =
    pool.details?.scan.startsWith('resilver in progress') === true ? ' The pool is being resilvered.' : ''
  return `ZFS pool ${pool.name} on ${node} is ${getPoolState(pool)}${members === '' ? '' : separator}${members}.${resilver}`
}

/** Returns the number of errors that the last finished scrub or resilver could not repair. */
function countScanErrors({ details }: ZfsPool): number {
  return Number(/ with (\d+) errors on /.exec(details?.scan ?? '')?.[1] ?? 0)
}

function describeErrors(pool: ZfsPool, errorLimit: number): string[] {
  const members = affectedMembers(pool, ({ errors, mayBeAbbreviated }) => errors > errorLimit || mayBeAbbreviated)
  const { scan = '', dataErrors } = pool.details ?? {}
  const kind = scan.startsWith('resilver') ? 'resilver' : 'scrub'
  return [
    ...(members.length === 0
      ? []
      : [
          `ZFS has recorded read, write or checksum errors on ${formatTruncatedList(members.map(({ name }) => name))}.`,
        ]),
    ...(countScanErrors(pool) === 0
      ? []
      : [`The last ${kind} found ${formatCount(countScanErrors(pool), 'error')} that it could not repair.`]),
    ...(dataErrors === undefined ? [] : [`zpool status reports: ${dataErrors}.`]),
  ]
}

const findPool = (context: ClusterContext, subject: string) =>
  listZfsPools(context).find((pool) => pool.subject === subject)

/**
 * Reports whether the pool was read successfully or is known to have been removed. A pool that is missing from the list
 * may just have failed to import. It is therefore treated as removed only if all ZFS storages on its node are active.
 */
function isPoolStateKnown(context: ClusterContext, subject: string): boolean {
  const { model } = context
  const [node] = splitNodeSubject(subject)
  if (!model.nodes.some(({ name }) => name === node)) return model.trusted
  if (context.read(zfsPoolsReading, node).state === 'unknown') return false
  const pool = findPool(context, subject)
  if (pool !== undefined) return pool.detailsError === undefined
  return !model.storages.some(
    (storage) => storage.node === node && storage.type === 'zfspool' && storage.active !== true,
  )
}

function poolResolutionMessage(recoveredText: string): CheckAlert['describeResolution'] {
  return (subject, context) => {
    const [node, name] = splitNodeSubject(subject)
    return `ZFS pool ${name} on ${node} ${findPool(context, subject) === undefined ? 'is no longer imported' : recoveredText}.`
  }
}

const OFFLINE_ADVICE = 'When you have finished, run `zpool online` on the node. For a new disk, run `zpool replace`.'
const INTACT_ADVICE =
  'Check the disk and its cable, and reset the counters with `zpool clear`. Replace the disk if the errors return.'

const poolDegraded: CheckAlert = {
  severity: 'critical',
  stake: 'data',
  disruptiveIf: 'the pool has stopped',
  subjectKind: ['node', 'pool'],
  description: 'A ZFS pool, or one of its members, is not ONLINE, or a hot spare has taken over from a disk.',
  firstStep: 'Run `zpool status` on the node, and reconnect or replace the affected disk.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, pool }) => `ZFS pool ${pool} on ${node} is degraded`,
  findProblems: (context) =>
    listZfsPools(context)
      .filter((pool) => !isHealthy(pool))
      .map((pool) => {
        const open = context
          .open('PveZfsPoolDegraded')
          .find(({ subject, firing }) => firing && subject === pool.subject)
        const wasIntended = open?.facts?.isIntended === true
        const isUnread = pool.details === undefined && WORKING_POOL_STATES.includes(getPoolState(pool))
        // A disk that has rung does not ring again when it is taken offline and pulled.
        const isIntended = isUnread
          ? wasIntended
          : (open === undefined || wasIntended) && hasOnlyOfflineDisks(pool, pool.node, context)
        return {
          subject: pool.subject,
          sentence: describeDegradedPool(pool, pool.node),
          facts: {
            isDisruptive: !WORKING_POOL_STATES.includes(getPoolState(pool)),
            failedMembers: isIntended ? 0 : pool.details && unhealthyMembers(pool).length,
            firstDisk: findOnlyDisk(listFaultyMembers(pool, pool.node, context)) ?? '',
            ...(isIntended && { isIntended, firstStep: OFFLINE_ADVICE }),
          },
        }
      }),
  isKnown: isPoolStateKnown,
  describeResolution: poolResolutionMessage('is ONLINE again, including all its members'),
}

const poolErrors: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'pool'],
  description: 'A ZFS pool has read, write or checksum errors or damaged data, or its last scrub found errors.',
  firstStep: 'Run `zpool status -v` on the node to see which disks and files are affected.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, pool }) => `ZFS pool ${pool} on ${node} has errors`,
  findProblems: (context) =>
    listZfsPools(context).flatMap((pool): Finding[] => {
      const errors = describeErrors(pool, context.threshold(ZFS_ERROR_THRESHOLD, { node: pool.node }))
      if (errors.length === 0) return []
      const isDamaged = countScanErrors(pool) > 0 || pool.details?.dataErrors !== undefined
      const isIntact = !isDamaged && pool.details?.isDataIntact === true
      const verdict = isIntact ? ['No data is damaged, as far as ZFS knows.'] : []
      const facts = {
        extent: isDamaged ? ['damaged-data'] : [],
        firstDisk: findOnlyDisk(listFaultyMembers(pool, pool.node, context)) ?? '',
        firstStep: isIntact ? INTACT_ADVICE : undefined,
      }
      const sentence = [`ZFS pool ${pool.name} on ${pool.node} has errors.`, ...errors, ...verdict].join(' ')
      return [{ subject: pool.subject, sentence, facts }]
    }),
  // Keep the alert open during a scrub. A running scrub hides the previous result and has not yet shown that the errors
  // are gone.
  isKnown: (context, subject) =>
    isPoolStateKnown(context, subject) && !/in progress|paused/.test(findPool(context, subject)?.details?.scan ?? ''),
  describeResolution: poolResolutionMessage('no longer reports errors'),
}

/** Shortens the `scan` line to its result and date, without the progress of a running scan. */
function describeScan({ details }: ZfsPool): string {
  if (details === undefined) return 'unknown'
  return /^.*? \d\d:\d\d:\d\d \d{4}/.exec(details.scan)?.[0] ?? 'none'
}

export const zfsPools: Check = {
  name: 'zfs-pools',
  title: 'ZFS pools',
  area: 'storage',
  readings: [zfsPoolsReading],
  thresholds: [ZFS_ERROR_THRESHOLD],
  alerts: { PveZfsPoolDegraded: poolDegraded, PveZfsErrors: poolErrors },
  applies: (context) =>
    context.model.nodes.some(({ name }) => {
      const result = context.read(zfsPoolsReading, name)
      return result.state === 'unknown' || (result.state === 'known' && result.value.length > 0)
    }),
  listUncheckedItems: (context) =>
    listZfsPools(context).flatMap(({ node, name, detailsError, hasHadDetails }) =>
      detailsError === undefined
        ? []
        : [{ node, description: `the members of ZFS pool ${name}`, why: detailsError, isNeverRead: !hasHadDetails }],
    ),
  metrics: {
    proxmox_watchdog_cluster_zfs_pool_healthy: {
      help: 'Whether the ZFS pool and all its members are ONLINE, and no hot spare is in use.',
      labels: ['node', 'pool'],
      samples: (context) =>
        buildMetricSamples(listZfsPools(context), (pool) => [{ node: pool.node, pool: pool.name }, isHealthy(pool)]),
    },
    proxmox_watchdog_cluster_zfs_pool_has_errors: {
      help: 'Whether the ZFS pool has nonzero error counters or damaged data, or its last scrub found errors.',
      labels: ['node', 'pool'],
      samples: (context) =>
        buildMetricSamples(listZfsPools(context), (pool) => [
          { node: pool.node, pool: pool.name },
          pool.details && describeErrors(pool, 0).length > 0,
        ]),
    },
  },
  rows: (context) =>
    listZfsPools(context).map((pool) => ({
      subject: pool.subject,
      name: `${pool.name} on ${pool.node}`,
      values: [
        { label: 'State', text: getPoolState(pool) },
        ...(pool.usedRatio === undefined ? [] : [{ label: 'Used', ratio: pool.usedRatio }]),
        { label: 'Last scan', text: describeScan(pool) },
      ],
    })),
}

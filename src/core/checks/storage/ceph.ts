import { readCeph } from '../../cluster/ceph-status.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import type { Ceph } from '../../cluster/types.ts'
import { type At, elapsedMs } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import { fail, type Reading, tryGet } from '../frame/reading.ts'
import { isGuestListFresh, samplesOf } from '../frame/subjects.ts'
import { plannedAbsenceReason } from '../nodes/absences.ts'

const MAX_NAMED_REASONS = 5
/** How long Ceph may take to bring its OSDs up to date after a node boots. */
const RECOVERY_AFTER_BOOT_S = 1_800

/** The health checks that fail whenever a Ceph node is down (Ceph, doc/rados/operations/health-checks.rst). */
const EXPECTED_WHILE_NODE_DOWN =
  /^(?:MON_DOWN|MON_CLOCK_SKEW|MGR_DOWN|OSD_(?:\w+_)?DOWN|OSD_FLAGS|OSDMAP_FLAGS|OSD_SLOW_PING_TIME_\w+|PG_AVAILABILITY|PG_DEGRADED|OBJECT_MISPLACED|SLOW_OPS|FS_DEGRADED|FS_WITH_FAILED_MDS|MDS_INSUFFICIENT_STANDBY|MDS_SLOW_METADATA_IO)\b/
const ONLY_NOOUT = 'OSDMAP_FLAGS: noout flag(s) set'

/** Reports whether the node that is polled for cluster-wide data does not have Ceph installed. */
function isUnsupported({ trusted, ceph, nodes }: ClusterModel): boolean {
  const codes = nodes.flatMap(({ online, errors }) => (online === true && errors.ceph?.code) || [])
  return trusted && ceph?.fresh !== true && codes.length > 0 && codes.every((code) => code === 'not-supported')
}

const usesCeph = ({ storages }: ClusterModel) => storages.some(({ type }) => type === 'rbd' || type === 'cephfs')

/**
 * `searchedAt` is when all nodes were queried and none had Ceph, for example because the storage is on an external Ceph
 * cluster.
 */
type CephOnNode = { readonly node?: string; readonly ceph?: Ceph; readonly searchedAt?: At }

/**
 * Reads Ceph's health from another node if the node that is normally polled does not have Ceph installed. Only nodes
 * with Ceph installed report its health.
 */
export const cephOnOtherNode: Reading<CephOnNode> = {
  name: 'ceph-on-other-node',
  what: 'the Ceph health status',
  per: 'source',
  everyMs: 2 * MINUTE,
  needs: [{ path: '/', anyOf: ['Sys.Audit', 'Datastore.Audit'], below: false }],
  *read({ clusters: [model], previous, now }) {
    if (model === undefined || !isUnsupported(model) || !usesCeph(model)) return {}
    if (previous?.searchedAt !== undefined && elapsedMs(previous.searchedAt, now) < HOUR) return previous
    const online = model.nodes.flatMap(({ name, online }) => (online === true ? name : []))
    for (const node of online.toSorted((a, b) => Number(b === previous?.node) - Number(a === previous?.node))) {
      const status = yield* tryGet('/nodes/{node}/ceph/status', { node })
      if (!status.ok && status.code === 'not-supported') continue
      const ceph = status.ok ? readCeph(status.value) : yield* fail(status)
      return ceph && { node, ceph }
    }
    return online.length === model.nodes.length ? { searchedAt: now } : {}
  },
}

type CephHealth = { readonly status: Ceph['health']; readonly reasons: readonly string[] }

/** Returns Ceph's health without the muted checks and the watchdog's own `noout`, or undefined if it is not current. */
function healthOf(context: ClusterContext): CephHealth | undefined {
  const { model, clues } = context
  const ceph = model.ceph?.fresh === true ? model.ceph.value : context.known(cephOnOtherNode)[0]?.value.ceph
  if (ceph === undefined) return undefined
  const { health, checks, muted = [] } = ceph
  const reasons = checks
    .filter((check) => !muted.includes(check.split(':')[0] ?? ''))
    .filter((check) => check !== ONLY_NOOUT || clues.ownsNoout !== true)
  const isExplained = checks.length > 0 && reasons.length === 0 && health !== 'unknown'
  return { status: isExplained ? 'HEALTH_OK' : health, reasons }
}

function describeHealth({ status, reasons }: CephHealth, cluster: string): string {
  const more = reasons.length > MAX_NAMED_REASONS ? `; and ${reasons.length - MAX_NAMED_REASONS} more` : ''
  const why = reasons.length === 0 ? '' : `: ${reasons.slice(0, MAX_NAMED_REASONS).join('; ')}${more}`
  return `Ceph reports ${status === 'unknown' ? 'an unknown health status' : status} in cluster ${cluster}${why}.`
}

function suppressionReason({ reasons }: CephHealth, context: ClusterContext): string | undefined {
  if (reasons.length === 0 || !reasons.every((reason) => EXPECTED_WHILE_NODE_DOWN.test(reason))) return undefined
  for (const node of context.model.nodes) {
    const hasJustBooted = node.online === true && (node.uptimeS ?? RECOVERY_AFTER_BOOT_S) < RECOVERY_AFTER_BOOT_S
    const reason = hasJustBooted ? `${node.name} has just booted.` : plannedAbsenceReason(node, context)
    if (reason !== undefined) return reason
  }
  return undefined
}

function isRemoved(context: ClusterContext): boolean {
  if (!isUnsupported(context.model) || !isGuestListFresh(context)) return false
  return !usesCeph(context.model) || context.known(cephOnOtherNode)[0]?.value.searchedAt !== undefined
}

function describeResolution(_subject: string, context: ClusterContext): string {
  if (isRemoved(context)) return 'Ceph is no longer configured.'
  return healthOf(context)?.status === 'HEALTH_OK' ? 'Ceph is healthy again.' : 'Ceph now reports only a warning.'
}

const FIRST_STEP = 'Run ceph health detail on a node.'

const cephWarning: CheckAlert = {
  severity: 'warning',
  about: 'cluster',
  means:
    "Ceph reports HEALTH_WARN. Muted checks, the watchdog's own `noout` and the effects of a planned reboot are ignored.",
  firstStep: FIRST_STEP,
  forMs: 5 * MINUTE,
  keepFiringMs: 2 * MINUTE,
  expectedInPowerFailure: true,
  summary: (what) => `Ceph reports a warning in ${what}`,
  failing(context) {
    const health = healthOf(context)
    if (health?.status !== 'HEALTH_WARN' && health?.status !== 'unknown') return []
    return [
      {
        subject: '',
        sentence: describeHealth(health, context.source),
        suppressedBy: suppressionReason(health, context),
      },
    ]
  },
  // Keep the warning open if the status has worsened to HEALTH_ERR.
  isKnown: (context) => healthOf(context)?.status === 'HEALTH_OK' || isRemoved(context),
  resolution: describeResolution,
}

const cephError: CheckAlert = {
  severity: 'critical',
  about: 'cluster',
  means: 'Ceph reports HEALTH_ERR, so guests may be unable to read or write.',
  firstStep: FIRST_STEP,
  forMs: MINUTE,
  keepFiringMs: 2 * MINUTE,
  expectedInPowerFailure: true,
  summary: (what) => `Ceph reports an error in ${what}`,
  failing(context) {
    const health = healthOf(context)
    return health?.status === 'HEALTH_ERR' ? [{ subject: '', sentence: describeHealth(health, context.source) }] : []
  },
  isKnown: (context) => (healthOf(context)?.status ?? 'unknown') !== 'unknown' || isRemoved(context),
  resolution: describeResolution,
}

const LEVELS = { HEALTH_OK: 0, HEALTH_WARN: 1, HEALTH_ERR: 2, unknown: undefined }

export const cephHealth: Check = {
  name: 'ceph',
  title: 'Ceph',
  area: 'storage',
  sections: ['ceph'],
  readings: [cephOnOtherNode],
  applies: ({ model }) => model.ceph !== undefined,
  alerts: { PveCephWarning: cephWarning, PveCephError: cephError },
  metrics: {
    proxmox_watchdog_cluster_ceph_health: {
      help: "Ceph health (0 = healthy, 1 = warning, 2 = error), ignoring muted checks and the watchdog's own noout flag.",
      labels: [],
      samples: (context) => samplesOf([healthOf(context)], (health) => [{}, health && LEVELS[health.status]]),
    },
  },
  rows(context) {
    const health = healthOf(context)
    return health === undefined
      ? []
      : [{ subject: '', name: 'Ceph', values: [{ label: 'State', text: health.status }] }]
  },
}

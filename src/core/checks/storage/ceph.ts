import { parseCephStatus } from '../../cluster/ceph-status.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import type { CephStatus } from '../../cluster/types.ts'
import { formatClusterSuffix, limitLines } from '../../format.ts'
import { hasOwnCeph } from '../../placement/ceph.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { clusterSettingsReading } from '../cluster/failover-readings.ts'
import { type Check, type CheckAlert, type ClusterContext, HOUR, MINUTE } from '../frame/check.ts'
import { fail, type Reading, tryGet } from '../frame/reading.ts'
import { buildMetricSamples, isGuestListFresh } from '../frame/subjects.ts'
import { plannedAbsenceReason } from '../nodes/planned-downtime.ts'
import { cephLayoutReading } from './ceph-layout.ts'

const MAX_LISTED_REASONS = 5
/** How long Ceph may take to bring its OSDs up to date after a node boots. */
const RECOVERY_AFTER_BOOT_S = 1_800

/** The health checks that fail whenever a Ceph node is down (Ceph, doc/rados/operations/health-checks.rst). */
const NODE_DOWN_WARNING_PATTERN =
  /^(?:MON_DOWN|MON_CLOCK_SKEW|MGR_DOWN|OSD_(?:\w+_)?DOWN|OSD_FLAGS|OSDMAP_FLAGS|OSD_SLOW_PING_TIME_\w+|PG_AVAILABILITY|PG_DEGRADED|OBJECT_MISPLACED|SLOW_OPS|FS_DEGRADED|FS_WITH_FAILED_MDS|MDS_INSUFFICIENT_STANDBY|MDS_SLOW_METADATA_IO)\b/
const NOOUT_FLAG_WARNING = 'OSDMAP_FLAGS: noout flag(s) set'

/** Reports whether the regular Ceph status poll fails because the polled node does not have Ceph installed. */
function isCephUnsupported({ trusted, ceph, nodes }: ClusterModel): boolean {
  const codes = nodes.flatMap(({ online, errors }) => (online === true && errors.ceph?.code) || [])
  return trusted && ceph?.fresh !== true && codes.length > 0 && codes.every((code) => code === 'not-supported')
}

export const usesCeph = ({ storages }: ClusterModel) => storages.some(({ type }) => type === 'rbd' || type === 'cephfs')

/**
 * The Ceph status and the node that reported it. If no node has Ceph installed (as with an external Ceph cluster), both
 * are undefined. In that case, `allNodesQueriedAt` records when all nodes were last tried.
 */
type CephStatusLookup = { readonly node?: string; readonly ceph?: CephStatus; readonly allNodesQueriedAt?: Instant }

/**
 * Reads Ceph's health from any online node that has Ceph installed. This fallback is used when the regular poll goes to
 * a node without Ceph, which cannot report the health.
 */
export const cephFallbackReading: Reading<CephStatusLookup> = {
  name: 'ceph-on-other-node',
  description: 'the Ceph health status',
  scope: 'source',
  intervalMs: 2 * MINUTE,
  requiredPrivileges: [{ path: '/', anyOf: ['Sys.Audit', 'Datastore.Audit'], below: false }],
  *read({ clusters: [model], previous, now }) {
    if (model === undefined || !isCephUnsupported(model) || !usesCeph(model)) return {}
    if (previous?.allNodesQueriedAt !== undefined && elapsedMs(previous.allNodesQueriedAt, now) < HOUR) return previous
    const online = model.nodes.flatMap(({ name, online }) => (online === true ? name : []))
    for (const node of online.toSorted((a, b) => Number(b === previous?.node) - Number(a === previous?.node))) {
      const status = yield* tryGet('/nodes/{node}/ceph/status', { node })
      if (!status.ok && status.code === 'not-supported') continue
      const ceph = status.ok ? parseCephStatus(status.value) : yield* fail(status)
      return ceph && { node, ceph }
    }
    return online.length === model.nodes.length ? { allNodesQueriedAt: now } : {}
  },
}

const toCheckCode = (check: string) => check.split(':')[0] ?? ''

type CephHealth = { readonly status: CephStatus['health']; readonly reasons: readonly string[] }

/**
 * Returns Ceph's health, or undefined if no current status is available. Muted health checks are ignored. The `noout`
 * warning is also ignored if the watchdog set that flag itself.
 */
function getEffectiveHealth(context: ClusterContext): CephHealth | undefined {
  const { model, evidence } = context
  const ceph =
    model.ceph?.fresh === true ? model.ceph.value : context.listKnownValues(cephFallbackReading)[0]?.value.ceph
  if (ceph === undefined) return undefined
  const { health, checks, muted = [] } = ceph
  const reasons = checks
    .filter((check) => !muted.includes(toCheckCode(check)))
    .filter((check) => check !== NOOUT_FLAG_WARNING || evidence.ownsNoout !== true)
  const areAllChecksIgnored = checks.length > 0 && reasons.length === 0 && health !== 'unknown'
  return { status: areAllChecksIgnored ? 'HEALTH_OK' : health, reasons }
}

function describeHealth({ status, reasons }: CephHealth, { source, evidence }: ClusterContext): string {
  const reasonsText = reasons.length === 0 ? '' : `: ${limitLines(reasons, MAX_LISTED_REASONS).join('; ')}`
  return `Ceph reports ${status === 'unknown' ? 'an unknown health status' : status}${formatClusterSuffix(source, evidence.onlyNode)}${reasonsText}.`
}

/** Lists the codes of the checks that fail, except for those that planned work explains. */
function listUnexplainedChecks({ reasons }: CephHealth, context: ClusterContext): readonly string[] {
  const ofNodes = reasons.filter((reason) => NODE_DOWN_WARNING_PATTERN.test(reason))
  const explained = suppressionReason(ofNodes, context) === undefined ? [] : ofNodes
  return reasons.filter((reason) => !explained.includes(reason)).map(toCheckCode)
}

function suppressionReason(reasons: readonly string[], context: ClusterContext): string | undefined {
  if (reasons.length === 0 || !reasons.every((reason) => NODE_DOWN_WARNING_PATTERN.test(reason))) return undefined
  const { nodesLeftOff = [] } = context.evidence
  if (areOnlyLeftOffNodesDown(reasons, nodesLeftOff, context))
    return 'Ceph is missing only nodes that are expected to be away.'
  for (const node of context.model.nodes.filter(({ name }) => !nodesLeftOff.includes(name))) {
    const hasJustBooted = node.online === true && (node.uptimeS ?? RECOVERY_AFTER_BOOT_S) < RECOVERY_AFTER_BOOT_S
    const reason = hasJustBooted ? `${node.name} has just booted.` : plannedAbsenceReason(node, context)
    if (reason !== undefined) return reason
  }
  return undefined
}

/**
 * A node can be left off for months, so it must not excuse a daemon that is down elsewhere, or data that is
 * unavailable.
 */
function areOnlyLeftOffNodesDown(
  reasons: readonly string[],
  nodesLeftOff: readonly string[],
  context: ClusterContext,
): boolean {
  const { monitors = [], osds = [] } = context.listKnownValues(cephLayoutReading)[0]?.value ?? {}
  const down = [...monitors.filter(({ inQuorum }) => !inQuorum), ...osds.filter(({ up }) => !up)]
  const isDataAvailable = !reasons.some((reason) => reason.startsWith('PG_AVAILABILITY'))
  return isDataAvailable && down.length > 0 && down.every(({ host }) => nodesLeftOff.includes(host))
}

function isCephRemoved(context: ClusterContext): boolean {
  if (!isCephUnsupported(context.model) || !isGuestListFresh(context)) return false
  return (
    !usesCeph(context.model) || context.listKnownValues(cephFallbackReading)[0]?.value.allNodesQueriedAt !== undefined
  )
}

function describeResolution(_subject: string, context: ClusterContext): string {
  if (isCephRemoved(context)) return 'Ceph is no longer configured.'
  return getEffectiveHealth(context)?.status === 'HEALTH_OK'
    ? 'Ceph is healthy again.'
    : 'Ceph health has improved from an error to a warning.'
}

const TROUBLESHOOTING_HINT = 'Run `ceph health detail` on a node.'

const cephWarning: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description:
    "Ceph reports HEALTH_WARN. Muted checks, the watchdog's own `noout` and the effects of a planned reboot are ignored.",
  firstStep: TROUBLESHOOTING_HINT,
  forMs: 5 * MINUTE,
  keepFiringMs: 2 * MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Ceph reports a warning in ${subjectName}`,
  findProblems(context) {
    const health = getEffectiveHealth(context)
    if (health?.status !== 'HEALTH_WARN' && health?.status !== 'unknown') return []
    return [
      {
        subject: '',
        sentence: describeHealth(health, context),
        facts: { extent: listUnexplainedChecks(health, context) },
        suppressedBy: suppressionReason(health.reasons, context),
      },
    ]
  },
  // Keep the warning open if the status has worsened to HEALTH_ERR.
  isKnown: (context) => getEffectiveHealth(context)?.status === 'HEALTH_OK' || isCephRemoved(context),
  describeResolution,
}

const cephError: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'cluster',
  description: 'Ceph reports HEALTH_ERR, so guests may be unable to read or write.',
  firstStep: TROUBLESHOOTING_HINT,
  forMs: MINUTE,
  keepFiringMs: 2 * MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `Ceph reports an error in ${subjectName}`,
  findProblems(context) {
    const health = getEffectiveHealth(context)
    if (health?.status !== 'HEALTH_ERR') return []
    const facts = { extent: listUnexplainedChecks(health, context) }
    return [{ subject: '', sentence: describeHealth(health, context), facts }]
  },
  isKnown: (context) => (getEffectiveHealth(context)?.status ?? 'unknown') !== 'unknown' || isCephRemoved(context),
  describeResolution,
}

const HEALTH_METRIC_VALUES = { HEALTH_OK: 0, HEALTH_WARN: 1, HEALTH_ERR: 2, unknown: undefined }

export const cephHealth: Check = {
  name: 'ceph',
  title: 'Ceph',
  area: 'storage',
  sections: ['ceph'],
  readings: [cephFallbackReading],
  applies: ({ model, listKnownValues }) =>
    hasOwnCeph({ model, settings: listKnownValues(clusterSettingsReading)[0]?.value }),
  alerts: { PveCephWarning: cephWarning, PveCephError: cephError },
  metrics: {
    proxmox_watchdog_cluster_ceph_health: {
      help: "Ceph health (0 = healthy, 1 = warning, 2 = error), ignoring muted checks and the watchdog's own noout flag.",
      labels: [],
      samples: (context) =>
        buildMetricSamples([getEffectiveHealth(context)], (health) => [
          {},
          health && HEALTH_METRIC_VALUES[health.status],
        ]),
    },
  },
  rows(context) {
    const health = getEffectiveHealth(context)
    return health === undefined
      ? []
      : [{ subject: '', name: 'Ceph', values: [{ label: 'State', text: health.status }] }]
  },
}

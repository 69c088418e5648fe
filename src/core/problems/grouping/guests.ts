import { compareSeverity } from '../../alert-catalog/severity.ts'
import { assessGuest } from '../../assessment/assess.ts'
import type { BootWait, GuestAssessment } from '../../assessment/types.ts'
import { buildFailoverFacts } from '../../checks/cluster/failover-readings.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { awaitsGatedStart, findOutlook, isLeftDown } from '../../checks/guests/losses.ts'
import { recallGuest, wasRunningOn } from '../../cluster/guest-runs.ts'
import { isManagedByHa, isSilenced, shouldRun } from '../../cluster/guest-state.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { formatGuestName, stripFinalPeriod } from '../../format.ts'
import { type Failover, isUnrecoverable, predictFailover } from '../../placement/failover.ts'
import { buildFailoverContext } from '../../placement/failover-context.ts'
import { findPresence } from '../../power/presence/presence.ts'
import { isReportedDown } from '../../queries/guest-reports.ts'
import type { RepairOutlook } from '../../state/features/guest-repairs.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { followReturn, type GuestProgress, toGuestRecordKey } from '../down/guests.ts'
import { findCheckContext, hostToNodeName } from '../down/site.ts'
import type { DownList } from '../down/types.ts'
import { formatNameList } from '../format.ts'
import type { Consequence } from '../types.ts'
import type { Cause, CauseEffect, OutageCause, ProblemContext } from './types.ts'

// This file says what has become of the guests that were running on the hosts of a problem.

type Outage = Pick<OutageCause, 'id' | 'cluster' | 'hosts' | 'sinceMs' | 'firstMs'> & Partial<Pick<Cause, 'planned'>>

export type GuestFate = {
  readonly guest: GuestModel
  /** The form in which a problem's record lists the guest, such as `main/qemu/100`. */
  readonly key: string
  readonly assessment: GuestAssessment
  readonly progress: GuestProgress
  readonly isMissing: boolean
  readonly hasRecord: boolean
  readonly isMoved: boolean
  /** Whether its node is silent, but is known to run because one of its guests responds. */
  readonly isOnLiveNode: boolean
  /** When the guest was first seen running again. */
  readonly upMs?: number
  /** Whether the watchdog will start a guest that is down. Undefined if no failure has stopped it. */
  readonly outlook?: RepairOutlook
  readonly context: ClusterContext
}

const getDownKeys = memoizeByIdentity(({ records }: DownList) => new Set(records.map(({ key }) => key)))

export function listGuestFates(site: ProblemContext, outage: Outage): readonly GuestFate[] {
  const { id, hosts = [], sinceMs, firstMs = sinceMs } = outage
  // Nothing is known to have happened to the guests of a host whose state is unknown.
  if (id === 'unknown') return []
  const known = new Set(site.previousGuestsByCause?.[id])
  const policies = getPolicyIndex(site.state.policy)
  return site.clusters.flatMap(({ cluster }) => {
    const members = hosts.filter((host) => (outage.cluster ?? policies.host(host)?.cluster) === cluster)
    const hostsByNode = new Map(members.map((host) => [hostToNodeName(site, cluster, host), host]))
    const context = members.length + known.size === 0 ? undefined : findCheckContext(site, cluster)
    if (context === undefined) return []
    const { model, evidence } = context
    const runs = evidence.guestRuns
    const hasAnnouncedStop = (node: string) => findPresence(site.state, hostsByNode.get(node) ?? '')?.stop !== undefined
    return model.guests.flatMap((guest): GuestFate[] => {
      const [key, run, isMoved] = [`${cluster}/${guest.id}`, runs?.[guest.id], !hostsByNode.has(guest.node)]
      const wasRunning =
        run !== undefined &&
        hostsByNode.has(run.node) &&
        (wasRunningOn(run, run.node, firstMs) || isLeftDown(guest, context))
      const isExpected = !isMoved && shouldRun(guest) === true && !isSilenced(guest)
      if (guest.template || !(known.has(key) || wasRunning || isExpected)) return []
      const assessment = assessGuest(guest, context)
      // The planned stop of a node stops its guests as a person would. The power failure plan records its own stops.
      const isStoppedAlone = assessment.isLeftOff && assessment.stop?.cause === 'person'
      const isDeliberate = isManagedByHa(guest) || (isStoppedAlone && (!outage.planned || id === 'power'))
      if (isDeliberate && shouldRun(guest) === false) return []
      const hasRecord = site.down !== undefined && getDownKeys(site.down).has(toGuestRecordKey(cluster, guest.id))
      const { progress, isMissing } = followReturn(site, { ...assessment, guest }, context, hasRecord)
      const outlook = progress === 'down' ? predictReturn(guest, context, outage, hasAnnouncedStop) : undefined
      const recalled = recallGuest(guest, run)
      return [
        {
          guest: recalled,
          key,
          assessment,
          progress,
          isMissing,
          hasRecord,
          outlook,
          context,
          isMoved,
          isOnLiveNode: site.state.liveHosts[nodeToHostName(site.state, cluster, guest.node)]?.guestReply !== undefined,
          upMs: run?.upMs,
        },
      ]
    })
  })
}

/** The record explains a stop only once the node is back. Until then, a guest without a stop task counts as lost. */
function predictReturn(
  guest: GuestModel,
  context: ClusterContext,
  outage: Outage,
  hasAnnouncedStop: (node: string) => boolean,
): RepairOutlook | undefined {
  const { guestRuns, predictRepair } = context.evidence
  const { task } = guestRuns?.[guest.id] ?? {}
  const { cause, stop } = assessGuest(guest, context)
  // An update starts its guests again, unless it is aborted by force.
  if (cause === 'plan') return { kind: 'held' }
  if (stop !== undefined) return findOutlook(guest, context)
  if (isManagedByHa(guest) || (task?.kind ?? 'start') !== 'start') return undefined
  if (outage.planned && hasAnnouncedStop(guest.node)) return undefined
  const outlook = predictRepair?.(guest, 'node-failure')
  // A spare that has merely fallen silent can still turn out to have failed.
  return outage.planned && outlook?.kind === 'expected'
    ? { kind: 'held', reason: `${guest.node} may have been shut down on purpose.` }
    : outlook
}

/** Describes the guests that have not come back with their hosts, although the owner wants them to. */
export function describeMissingGuests(site: ProblemContext, outage: Outage) {
  const isWanted = ({ guest, assessment }: GuestFate) => !isSilenced(guest) && !assessment.isLeftOff
  const missing = listGuestFates(site, outage).filter((fate) => fate.isMissing && isWanted(fate))
  return { effects: describeGuestFates(missing), isWaiting: missing.some((fate) => isAwaited(site, fate)) }
}

/** Reports whether the problem of its host must follow a missing guest. One that nothing will start is left to its alert. */
function isAwaited({ state }: ProblemContext, { guest, key, context, outlook }: GuestFate): boolean {
  if (outlook?.kind === 'expected' || awaitsGatedStart(guest, context)) return true
  return !isLeftDown(guest, context) && !isReportedDown(state, key)
}

/** Returns one line for each fate, such as `db (101) and web (102) are down until HA moves them`. */
export function describeGuestFates(fates: readonly GuestFate[]): readonly CauseEffect[] {
  const listFailovers = memoizeByIdentity((context: ClusterContext) => {
    const nodes = new Set(
      fates.flatMap((fate) => (fate.context === context && isLeftToHa(fate) ? fate.guest.node : [])),
    )
    const failoverContext = buildFailoverContext(buildFailoverFacts(context))
    return [...nodes].flatMap((node) => predictFailover(failoverContext, node))
  })
  const lines = fates.flatMap((fate) => {
    const failover = isLeftToHa(fate)
      ? listFailovers(fate.context).find(({ guest }) => guest.id === fate.guest.id)
      : undefined
    const [severity, ...texts] = describeFate(fate, failover) ?? []
    return severity === undefined ? [] : [{ severity, texts, fate }]
  })
  const groups = [...Map.groupBy(lines, ({ texts }) => texts[0]).values()].map((group): CauseEffect => {
    const { severity, texts } = group[0] as (typeof lines)[number]
    const names = group.map(({ fate }) => formatGuestName(fate.guest))
    const downGuests = group.flatMap(({ fate }) => (fate.progress === 'down' ? fate.guest.id : []))
    const text = (names.length > 1 ? texts.at(-1) : texts[0]) ?? ''
    const guests = group.map(({ fate }) => fate.guest.id)
    return { severity, sentence: text.replace('#', () => formatNameList(names)), guests, downGuests }
  })
  return groups.toSorted((a, b) => compareSeverity(b, a))
}

function isLeftToHa({ guest, progress, isMoved }: GuestFate): boolean {
  return progress === 'down' && !isMoved && guest.running !== false && isManagedByHa(guest)
}

/** A severity, the text for one guest, and the text for several if that differs. `#` stands for the names. */
type Wording = readonly [Consequence['severity'], string, string?]

/** Continues `is down` and `are down` for guests that Proxmox will not start. */
function describeOutlook({ outlook }: GuestFate): readonly [one: string, many?: string] {
  const reason = stripFinalPeriod(outlook?.reason ?? '')
  switch (outlook?.kind) {
    case 'expected':
      return [' until the watchdog can start it', ' until the watchdog can start them']
    case 'held':
      return [', and may have to be started by hand']
    case 'refused':
      return [` and will stay down. ${reason}`, ` and will stay down. For each: ${reason}`]
    default:
      return [' and will stay down, because "Start at boot" is not set']
  }
}

function describeBoot({ isEarly, isPaused, isAsked }: BootWait): Wording {
  if (isEarly) return ['warning', '# is booting', '# are booting']
  if (isPaused)
    return ['warning', '# was started, but cannot be checked now', '# were started, but cannot be checked now']
  if (!isAsked) return ['warning', '# may still be booting', '# may still be booting']
  return [
    'critical',
    '# was started, but shows no sign of life. Open its console in Proxmox',
    '# were started, but show no sign of life. Open their consoles in Proxmox',
  ]
}

function describeFate(fate: GuestFate, failover?: Failover): Wording | undefined {
  const { guest, progress, isMoved, context } = fate
  const down = (severity: Wording[0], one = '', many = one): Wording => [
    severity,
    `# is down${one}`,
    `# are down${many}`,
  ]
  const withHa = (verb: string, reason: string) =>
    down(
      'critical',
      `, and HA ${verb} it: ${reason}`,
      `, and HA ${verb} them${/\bits?\b/.test(reason) ? '. For each,' : ':'} ${reason}`,
    )
  const isHa = isManagedByHa(guest)
  if (progress === 'back') return isMoved && isHa ? ['info', 'HA moved #'] : undefined
  if (progress === 'awaited' && fate.assessment.wait !== undefined) return describeBoot(fate.assessment.wait)
  if (guest.ha?.state === 'error') return down('critical', ': HA has given up on it', ': HA has given up on them')
  if (isMoved && isHa && guest.running !== undefined) return ['warning', `HA is trying to start # on ${guest.node}`]
  if (progress === 'unknown')
    return guest.running === true || fate.isOnLiveNode ? undefined : ['warning', '# may be down']
  if (!isHa && guest.onboot === false) return down('critical', ...describeOutlook(fate))
  if (!isLeftToHa(fate)) return down('critical')
  const { trusted, ha, viewComparison } = context.model
  if (!trusted && Object.values(viewComparison.views).some(({ viewQuality }) => viewQuality === 'no-quorum'))
    return withHa('cannot move', 'the cluster has no quorum')
  if (!trusted || ha?.fresh !== true || guest.ha === undefined) return down('critical')
  if (ha.value.armed.startsWith('disarm')) return withHa('cannot move', 'HA is disarmed')
  if (failover === undefined) return withHa('will not move', `its HA state is ${guest.ha.state}`)
  if (failover.outcome === 'unread') return down('critical')
  if (failover.reason === undefined) return down('warning', ' until HA moves it', ' until HA moves them')
  return withHa(isUnrecoverable(failover) ? 'cannot move' : 'may fail to move', failover.reason)
}

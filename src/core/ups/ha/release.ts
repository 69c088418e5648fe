import { INITIAL_ATTEMPT, isInFlight, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { decideWhetherToRevert, listSettingOwners } from '../../actions/shared-settings.ts'
import { formatDurationText, formatList, stripFinalPeriod } from '../../format.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/lrm.ts'
import type { ActionAttempt, HaRequestedState } from '../../state/features/cluster-actions.ts'
import type { ClusterProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { findUrgentShutdownReason } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { HA_RELEASE_MS } from '../timing/budget.ts'
import { listReleaseBlockers } from './quorum.ts'

const HA_ACTION_TIMEOUT_MS = 60_000
/** How long HA stays disarmed for a node that responds again, but is not yet a member of its cluster. */
const JOIN_WAIT_MS = 60_000

/**
 * The progress of disarming HA:
 * - `wait`: The result is not known yet.
 * - `quiet`: No node will fence itself.
 * - `holding`: HA ignores its services, but the local resource managers (LRMs) keep their watchdogs active for about
 *   ten more minutes. An LRM keeps it for longer while it has a running task or a service in `error`.
 * - `refused`: HA could not be disarmed.
 *
 * With `holding` or `refused`, the remaining nodes reset themselves if they lose quorum.
 */
export type HaReleaseState = 'wait' | 'quiet' | 'holding' | 'refused'

/**
 * Disarms HA before the first node of a cluster shuts down. Otherwise the remaining nodes would fence themselves on
 * losing quorum, and HA would move guests to nodes that are about to shut down.
 */
export function releaseHaWatchdogs(editor: OutageEditor, name: string): HaReleaseState {
  const clusterStatus = editor.getClusterState(name)
  if (isHaActiveAgain(editor.cluster(name), clusterStatus)) {
    editor.setCluster(name, { ha: 'armed', haSince: editor.now, haAttempt: INITIAL_ATTEMPT, haFollowedAt: undefined })
  }
  const cluster = editor.cluster(name)
  if (cluster.ha === 'free' || cluster.ha === 'quiet') return 'quiet'
  if (cluster.haMethod === undefined && isNoNodeLeftToFence(editor, clusterStatus))
    return recordHaAlreadyIdle(editor, name)
  if (cluster.ha === 'refused') return 'refused'
  if (cluster.haSince === undefined || cluster.ha === 'rearmed' || cluster.ha === 'arming') {
    // Wait for any pending request to arm HA. Otherwise it could take effect after HA has been disarmed.
    if (isInFlight(editor.draft, cluster.haAttempt)) return 'wait'
    editor.setCluster(name, { ha: 'armed', haSince: editor.now, haAttempt: INITIAL_ATTEMPT, haFollowedAt: undefined })
    return releaseHaWatchdogs(editor, name)
  }
  if (clusterStatus === undefined) {
    const isClusterConfigured = getClusterFeeds(editor.state).peersConfigured.includes(name)
    if (!isClusterConfigured && cluster.haMethod === undefined) return recordHaAlreadyIdle(editor, name)
    return isHaReleaseOverdue(editor, cluster.haSince)
      ? recordReleaseFailed(editor, name, 'the HA status could not be fetched')
      : waitForHaRelease(editor, cluster)
  }
  // There is no need to disarm HA if it is already inactive. This shortcut applies only if the plan has never disarmed
  // HA. Otherwise, the plan may have just rearmed HA, and the status could still show it as inactive.
  if (cluster.ha === 'armed' && clusterStatus.ha.quiet && cluster.haMethod === undefined)
    return recordHaAlreadyIdle(editor, name)
  if (cluster.ha === 'quieting' && clusterStatus.ha.quiet && wasReadAfterRequest(cluster.haAttempt, clusterStatus))
    return recordHaReleased(editor, name)
  if (cluster.haFollowedAt !== undefined) return 'holding'
  if (isHaReleaseOverdue(editor, cluster.haSince)) {
    if (mayIgnoreMovingServices(editor, cluster, clusterStatus)) {
      editor.setCluster(name, { ha: 'quieting', haMethod: 'ignore', haSince: editor.now })
      return requestHaRelease(editor, editor.cluster(name), clusterStatus)
    }
    return recordReleaseFailed(editor, name, cluster.haAttempt.lastError ?? clusterStatus.ha.busy ?? 'timed out')
  }
  return requestHaRelease(editor, cluster, clusterStatus)
}

/**
 * Reports whether HA is active although the plan has marked it as disarmed. This happens if HA was marked too early, or
 * if it has been rearmed since.
 */
function isHaActiveAgain({ ha, haSince }: ClusterProgress, clusterStatus: PowerPlanCluster | undefined): boolean {
  if (ha !== 'free' && ha !== 'quiet') return false
  return (
    clusterStatus?.trusted === true &&
    !clusterStatus.ha.quiet &&
    haSince !== undefined &&
    elapsedMs(haSince, clusterStatus.at) > 0
  )
}

/** Without quorum, HA cannot be disarmed. That is not needed if every node that responds has outlasted its watchdog. */
function isNoNodeLeftToFence({ state }: OutageEditor, clusterStatus: PowerPlanCluster | undefined): boolean {
  const unfenced = clusterStatus?.ha.unfenced ?? []
  if (clusterStatus?.trusted !== false || unfenced.length === 0) return false
  return clusterStatus.nodes.every(
    ({ node, host = '' }) => unfenced.includes(node) || state.liveHosts[host]?.verdict === 'down',
  )
}

/**
 * Reports whether the deadline for disarming HA has passed. The deadline is shorter in an urgent shutdown, because HA
 * need not be disarmed if all nodes shut down together.
 */
function isHaReleaseOverdue(editor: OutageEditor, since: Instant): boolean {
  const { haDeadlineMs } = editor.policy
  const limitMs = isAnyShutdownUrgent(editor) ? Math.min(haDeadlineMs, HA_RELEASE_MS) : haDeadlineMs
  return elapsedMs(since, editor.now) >= limitMs
}

function isAnyShutdownUrgent(editor: OutageEditor): boolean {
  const { state, policy, outage, now } = editor
  return editor
    .hosts()
    .some(({ hostPlan }) => findUrgentShutdownReason(state, policy, outage, hostPlan, now) !== undefined)
}

/**
 * Reports whether to stop waiting for a service that HA is moving, such as one in `recovery` that no node can take. HA
 * would defer disarming for it, but drops an ignored service in any state unless it has been asked to disarm (`manage`
 * in PVE/HA/Manager.pm).
 */
function mayIgnoreMovingServices(
  editor: OutageEditor,
  cluster: ClusterProgress,
  { ha, trusted }: PowerPlanCluster,
): boolean {
  if (cluster.ha !== 'armed' || cluster.haMethod === 'disarm') return false
  return trusted && ha.moving === true && ha.way !== 'none' && !isAnyShutdownUrgent(editor)
}

/**
 * Reports whether the cluster status was read after the request was sent. Such a status shows the result even if the
 * response was lost.
 */
function wasReadAfterRequest({ askedAt }: ActionAttempt, { at, trusted }: PowerPlanCluster): boolean {
  return trusted && (askedAt === undefined || elapsedMs(askedAt, at) > 0)
}

/** Proxmox refuses to change a service in `error`, so the plan leaves it as it is. */
function omitFailedServices(
  services: readonly HaRequestedState[],
  { ha }: PowerPlanCluster,
): readonly HaRequestedState[] {
  return services.filter(({ sid }) => !ha.failed?.some((failed) => failed.sid === sid))
}

/** Says for how long the nodes will keep their watchdogs active, after HA has begun to ignore its services. */
export function describeHaWait(editor: OutageEditor, name: string): string {
  const ha = editor.getClusterState(name)?.ha
  const blockers = (ha === undefined ? [] : listReleaseBlockers(ha)).map(({ sid, node }) => `${sid} on ${node}`)
  const { haFollowedAt = editor.now } = editor.cluster(name)
  const remainingMs = LRM_IDLE_MS - elapsedMs(haFollowedAt, editor.now)
  if (blockers.length > 0) return `as long as the HA error of ${formatList(blockers)} lasts`
  return remainingMs > 0 ? `up to ${formatDurationText(remainingMs)}` : 'longer than usual'
}

function formatWatchdogHolders(editor: OutageEditor, cluster: string): string {
  const holders = editor.getClusterState(cluster)?.ha.holding ?? []
  return holders.length === 0 ? 'the LRMs' : formatList(holders)
}

function requestHaRelease(
  editor: OutageEditor,
  cluster: ClusterProgress,
  clusterStatus: PowerPlanCluster,
): HaReleaseState {
  const { ha } = clusterStatus
  const name = cluster.cluster
  if (ha.way === 'none') return recordReleaseFailed(editor, name, ha.why ?? 'no method is available')
  const isBusy = ha.busy !== undefined && cluster.ha === 'armed'
  if (isBusy || !mayRetry(editor.draft, cluster.haAttempt)) return waitForHaRelease(editor, cluster)
  // The HA resources are recorded before they are changed, so that they can be restored.
  const newServices = ha.services.filter(({ sid }) => !cluster.haServices.some((recorded) => recorded.sid === sid))
  const services = omitFailedServices([...cluster.haServices, ...newServices], clusterStatus)
  // Once the `ignore` method has been used, keep using it, even if HA has since left `freeze` mode. Services that were
  // set to `ignored` must be restored one by one.
  const way = cluster.haMethod === 'ignore' ? 'ignore' : ha.way
  if (way === 'ignore' && services.length === 0) {
    recordServicesIgnored(editor, name)
    return releaseHaWatchdogs(editor, name)
  }
  const haAttempt = sendPowerPlanAction(
    editor.draft,
    cluster.haAttempt,
    { do: 'quiet-ha', cluster: name, method: way, services },
    HA_ACTION_TIMEOUT_MS,
  )
  editor.setCluster(name, { ha: 'quieting', haMethod: way, haServices: services, haAttempt })
  return waitForHaRelease(editor, cluster)
}

function waitForHaRelease(editor: OutageEditor, { haSince }: ClusterProgress): 'wait' {
  const remainingMs = editor.policy.haDeadlineMs - (haSince === undefined ? 0 : elapsedMs(haSince, editor.now))
  editor.draft.scheduleWakeIn(Math.max(0, remainingMs))
  return 'wait'
}

function recordHaAlreadyIdle(editor: OutageEditor, name: string): 'quiet' {
  editor.setCluster(name, { ha: 'free', haSince: editor.now })
  return 'quiet'
}

function recordReleaseFailed(editor: OutageEditor, name: string, reason: string): 'refused' {
  const { haServices, haSince } = editor.cluster(name)
  editor.setCluster(name, { ha: 'refused' })
  const serviceList = haServices.length === 0 ? '' : ` (${formatList(haServices.map(({ sid }) => sid))})`
  const durationSuffix = haSince === undefined ? '' : ` within ${formatDurationText(elapsedMs(haSince, editor.now))}`
  editor.report(
    'power-ha-refused',
    `HA in cluster ${name}${serviceList} could not be disarmed${durationSuffix}: ${stripFinalPeriod(reason)}. If shutting down a node would break quorum, all nodes will shut down together.`,
  )
  return 'refused'
}

/**
 * Records that all HA services have been set to `ignored`. Before pve-ha-manager 5.1.3, this is the only way to disarm
 * HA.
 */
export function recordServicesIgnored(editor: OutageEditor, name: string): void {
  editor.setCluster(name, {
    ha: 'quieting',
    haFollowedAt: editor.now,
    haAttempt: { ...INITIAL_ATTEMPT, askedAt: editor.now },
  })
  if (editor.getClusterState(name)?.ha.disarmed === true) return
  editor.report(
    'power-ha-letting-go',
    `HA in cluster ${name} has stopped managing its resources, but ${formatWatchdogHolders(editor, name)} will keep the HA watchdog active for ${describeHaWait(editor, name)}. Until then, a node whose shutdown would break quorum will only shut down together with the rest.`,
  )
}

export function recordHaReleased(editor: OutageEditor, name: string): 'quiet' {
  editor.setCluster(name, { ha: 'quiet', haSince: editor.now, haAttempt: INITIAL_ATTEMPT })
  editor.report('power-ha-quiet', `HA in cluster ${name} has released the node watchdogs: no node will fence itself.`)
  return 'quiet'
}

/** Reports whether the plan has disarmed HA and has not yet seen it armed again. */
export function mustRearmHa({ ha, haMethod }: ClusterProgress): boolean {
  return haMethod !== undefined && ha !== 'rearmed' && ha !== 'free'
}

/**
 * Rearms HA after a power failure, and returns true when there is nothing left to do. It waits until a node with quorum
 * has reported the cluster status.
 */
export function armHa(editor: OutageEditor, name: string): boolean {
  const cluster = editor.cluster(name)
  // HA is rearmed after any attempt to disarm it, because even an attempt that failed may have taken effect.
  if (!mustRearmHa(cluster) || cluster.haMethod === undefined) return true
  const clusterStatus = editor.getClusterState(name)
  if (clusterStatus?.trusted !== true) return false
  const decision = decideWhetherToRevert(
    cluster.haMethod === 'disarm' ? listSettingOwners(editor.state, name, 'ha-disarmed', 'ups') : [],
  )
  if (decision.action === 'wait' || mustKeepServicesIgnored(editor, cluster, clusterStatus)) return false
  if (decision.action === 'leave') {
    editor.setCluster(name, { ha: 'rearmed', haAttempt: INITIAL_ATTEMPT })
    editor.report(
      'power-ha-left',
      `HA in cluster ${name} will stay disarmed for ${decision.reason}, and will be armed again afterwards.`,
    )
    return true
  }
  if (
    cluster.ha === 'arming' &&
    isHaRestored(cluster, clusterStatus) &&
    wasReadAfterRequest(cluster.haAttempt, clusterStatus)
  )
    return recordHaArmed(editor, name)
  if (isNodeStillJoining(editor, clusterStatus)) return false
  if (!mayRetry(editor.draft, cluster.haAttempt)) return false
  const previousAttempt = cluster.ha === 'arming' ? cluster.haAttempt : INITIAL_ATTEMPT
  const { haMethod } = cluster
  const services = omitFailedServices(cluster.haServices, clusterStatus)
  const haAttempt = sendPowerPlanAction(
    editor.draft,
    previousAttempt,
    { do: 'arm-ha', cluster: name, method: haMethod, services },
    HA_ACTION_TIMEOUT_MS,
  )
  editor.setCluster(name, { ha: 'arming', haAttempt })
  return false
}

/**
 * Reports whether a node has just come back, but has not joined its cluster yet. An armed HA would fence it and move its
 * guests, even those whose disks are local.
 */
function isNodeStillJoining({ outage, draft }: OutageEditor, { nodes }: PowerPlanCluster): boolean {
  return nodes.some(({ host = '', online }) => {
    const onAt = outage.hosts[host]?.onAt
    return !online && onAt !== undefined && !draft.hasReached(addMs(onAt, JOIN_WAIT_MS))
  })
}

/**
 * Reports whether the HA services must stay `ignored` for now. HA starts no guests while it is in `freeze` mode. In
 * that mode, the services stay `ignored` until the plan has started the guests directly.
 */
function mustKeepServicesIgnored(
  { outage }: OutageEditor,
  { cluster, ha, haMethod }: ClusterProgress,
  clusterStatus: PowerPlanCluster,
): boolean {
  if (haMethod !== 'ignore' || ha === 'arming' || clusterStatus.ha.disarmed !== true) return false
  return Object.values(outage.guests).some(
    (guest) => guest.cluster === cluster && guest.step !== 'running' && guest.step !== 'given-up',
  )
}

/**
 * Reports whether HA's settings are restored. The node watchdogs are not checked, because an HA local resource manager
 * (LRM) may hold its watchdog regardless of which services HA manages.
 */
function isHaRestored({ haMethod, haServices }: ClusterProgress, { ha }: PowerPlanCluster): boolean {
  if (haMethod === 'disarm') return ha.disarmed !== true
  return haServices.every(({ sid }) => ha.services.some((service) => service.sid === sid))
}

export function recordHaArmed(editor: OutageEditor, name: string): true {
  editor.setCluster(name, { ha: 'rearmed', haAttempt: INITIAL_ATTEMPT, haFollowedAt: undefined })
  editor.report('power-ha-armed', `HA in cluster ${name} is armed again.`)
  return true
}

import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { decideSettingRelease, settingOwnersOf } from '../../actions/shared-settings.ts'
import { LRM_IDLE_MS } from '../../node-watchdog/holding.ts'
import { asClause, durationText, list } from '../../phrase.ts'
import type { Attempt } from '../../state/features/cluster-actions.ts'
import type { ClusterProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster } from '../../state/features/ups-site.ts'
import { feedsOf } from '../../state/initial.ts'
import { type At, elapsedMs } from '../../time.ts'
import { urgencyOf } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { HA_RELEASE_MS } from '../timing/budget.ts'

const HA_ACTION_TIMEOUT_MS = 60_000

/**
 * The state of HA for the plan. With `quiet`, no node fences itself. With `holding`, HA ignores its services, but the
 * LRMs hold their watchdogs for ten more minutes. With `refused`, HA stays armed. In the last two states, losing quorum
 * resets the remaining nodes.
 */
export type HaReleaseState = 'wait' | 'quiet' | 'holding' | 'refused'

/**
 * Disarms HA before the first node of a cluster shuts down. Otherwise the remaining nodes would fence themselves on
 * losing quorum, and HA would move guests to nodes that are about to shut down.
 */
export function releaseHaWatchdogs(edit: OutageEditor, name: string): HaReleaseState {
  const site = edit.site(name)
  if (isHaActiveAgain(edit.cluster(name), site)) {
    edit.setCluster(name, { ha: 'armed', haSince: edit.now, haAttempt: NO_ATTEMPT, haFollowedAt: undefined })
  }
  const cluster = edit.cluster(name)
  if (cluster.ha === 'free' || cluster.ha === 'quiet') return 'quiet'
  if (cluster.ha === 'refused') return 'refused'
  if (cluster.haSince === undefined || cluster.ha === 'rearmed' || cluster.ha === 'arming') {
    // An arm command that is still in flight could take effect after the disarm command.
    if (isInFlight(edit.draft, cluster.haAttempt)) return 'wait'
    edit.setCluster(name, { ha: 'armed', haSince: edit.now, haAttempt: NO_ATTEMPT, haFollowedAt: undefined })
    return releaseHaWatchdogs(edit, name)
  }
  if (site === undefined) {
    const isAsked = feedsOf(edit.state).peersConfigured.includes(name)
    if (!isAsked && cluster.haMethod === undefined) return recordNothingToRelease(edit, name)
    return isHaReleaseOverdue(edit, cluster.haSince)
      ? recordReleaseFailed(edit, name, 'the HA status could not be fetched')
      : waitForHaRelease(edit, cluster)
  }
  // A status that shows HA as inactive is trusted only if the plan has not changed HA before. If the plan has just
  // rearmed HA, the status may be outdated, so HA is disarmed again.
  if (cluster.ha === 'armed' && site.ha.quiet && cluster.haMethod === undefined)
    return recordNothingToRelease(edit, name)
  if (cluster.ha === 'quieting' && site.ha.quiet && wasReadAfterRequest(cluster.haAttempt, site))
    return recordHaReleased(edit, name)
  if (cluster.haFollowedAt !== undefined) return awaitLrms(edit, cluster, cluster.haFollowedAt)
  if (isHaReleaseOverdue(edit, cluster.haSince)) {
    return recordReleaseFailed(edit, name, cluster.haAttempt.lastError ?? site.ha.busy ?? 'timed out')
  }
  return requestHaRelease(edit, cluster, site)
}

/**
 * Reports whether HA is active although the plan recorded it as disarmed. Either the record was made too early, or HA
 * has been armed since.
 */
function isHaActiveAgain({ ha, haSince }: ClusterProgress, site: PowerPlanCluster | undefined): boolean {
  if (ha !== 'free' && ha !== 'quiet') return false
  return site?.trusted === true && !site.ha.quiet && haSince !== undefined && elapsedMs(haSince, site.at) > 0
}

/**
 * Reports whether the wait for HA is over. The wait is shorter in an urgent shutdown, because HA need not be disarmed
 * if all nodes shut down together.
 */
function isHaReleaseOverdue(edit: OutageEditor, since: At): boolean {
  const { state, policy, outage, now } = edit
  const isInHurry = edit.hosts().some(({ hostPlan }) => urgencyOf(state, policy, outage, hostPlan, now) !== undefined)
  const limitMs = isInHurry ? Math.min(policy.haDeadlineMs, HA_RELEASE_MS) : policy.haDeadlineMs
  return elapsedMs(since, now) >= limitMs
}

/**
 * Reports whether the cluster status was read after the request was sent. Such a status shows the result even if the
 * response was lost.
 */
function wasReadAfterRequest({ askedAt }: Attempt, { at, trusted }: PowerPlanCluster): boolean {
  return trusted && (askedAt === undefined || elapsedMs(askedAt, at) > 0)
}

/**
 * Waits for the LRMs to become idle and release their watchdogs, which cannot be sped up. An LRM that misses the
 * deadline is assumed to be busy with other work.
 */
function awaitLrms(edit: OutageEditor, { cluster }: ClusterProgress, followedAt: At): HaReleaseState {
  const leftMs = LRM_IDLE_MS + edit.policy.haDeadlineMs - elapsedMs(followedAt, edit.now)
  if (leftMs <= 0)
    return recordReleaseFailed(
      edit,
      cluster,
      `${watchdogHolders(edit, cluster)} did not release the HA watchdog in time`,
    )
  edit.draft.wakeIn(leftMs)
  return 'holding'
}

function watchdogHolders(edit: OutageEditor, cluster: string): string {
  const holding = edit.site(cluster)?.ha.holding ?? []
  return holding.length === 0 ? 'the LRMs' : list(holding)
}

function requestHaRelease(edit: OutageEditor, cluster: ClusterProgress, site: PowerPlanCluster): HaReleaseState {
  const { ha } = site
  const name = cluster.cluster
  if (ha.way === 'none') return recordReleaseFailed(edit, name, ha.why ?? 'no method is available')
  const isBusy = ha.busy !== undefined && cluster.ha === 'armed'
  if (isBusy || !mayRetry(edit.draft, cluster.haAttempt)) return waitForHaRelease(edit, cluster)
  // The HA resources are recorded before they are changed, so that they can be restored.
  const services = cluster.haMethod === undefined ? ha.services : cluster.haServices
  // Services that were set to `ignored` must be restored one by one, even if HA has left `freeze` mode since.
  const way = cluster.haMethod === 'ignore' ? 'ignore' : ha.way
  if (way === 'ignore' && services.length === 0) {
    recordServicesIgnored(edit, name)
    return releaseHaWatchdogs(edit, name)
  }
  const haAttempt = sendPlanAction(
    edit.draft,
    cluster.haAttempt,
    { do: 'quiet-ha', cluster: name, method: way, services },
    HA_ACTION_TIMEOUT_MS,
  )
  edit.setCluster(name, { ha: 'quieting', haMethod: way, haServices: services, haAttempt })
  return waitForHaRelease(edit, cluster)
}

function waitForHaRelease(edit: OutageEditor, { haSince }: ClusterProgress): 'wait' {
  const leftMs = edit.policy.haDeadlineMs - (haSince === undefined ? 0 : elapsedMs(haSince, edit.now))
  edit.draft.wakeIn(Math.max(0, leftMs))
  return 'wait'
}

function recordNothingToRelease(edit: OutageEditor, name: string): 'quiet' {
  edit.setCluster(name, { ha: 'free', haSince: edit.now })
  return 'quiet'
}

function recordReleaseFailed(edit: OutageEditor, name: string, why: string): 'refused' {
  const { haServices, haSince } = edit.cluster(name)
  edit.setCluster(name, { ha: 'refused' })
  const what = haServices.length === 0 ? '' : ` (${list(haServices.map(({ sid }) => sid))})`
  const within = haSince === undefined ? '' : ` within ${durationText(elapsedMs(haSince, edit.now))}`
  edit.report(
    'power-ha-refused',
    `HA in cluster ${name}${what} could not be disarmed${within}: ${asClause(why)}. Nodes will shut down all at once, unless the remaining nodes keep quorum.`,
  )
  return 'refused'
}

/** Records that HA now ignores its services, which is all that HA before pve-ha-manager 5.1.3 supports. */
export function recordServicesIgnored(edit: OutageEditor, name: string): void {
  edit.setCluster(name, { ha: 'quieting', haFollowedAt: edit.now, haAttempt: { ...NO_ATTEMPT, askedAt: edit.now } })
  if (edit.site(name)?.ha.disarmed === true) return
  edit.report(
    'power-ha-letting-go',
    `HA in cluster ${name} has stopped managing its resources, but ${watchdogHolders(edit, name)} will keep the HA watchdog active for up to ${durationText(LRM_IDLE_MS)} more. Until then, nodes will shut down all at once, unless the remaining nodes keep quorum.`,
  )
}

export function recordHaReleased(edit: OutageEditor, name: string): 'quiet' {
  edit.setCluster(name, { ha: 'quiet', haSince: edit.now, haAttempt: NO_ATTEMPT })
  edit.report('power-ha-quiet', `HA in cluster ${name} has released the node watchdogs: no node will fence itself.`)
  return 'quiet'
}

/** Reports whether the plan has disarmed HA and has not yet seen it armed again. */
export function mustRearmHa({ ha, haMethod }: ClusterProgress): boolean {
  return haMethod !== undefined && ha !== 'rearmed' && ha !== 'free'
}

/**
 * Arms HA again after a power failure, and reports whether that is complete. It needs a status from a node with quorum.
 */
export function armHa(edit: OutageEditor, name: string): boolean {
  const cluster = edit.cluster(name)
  // Any disarm attempt may have taken effect, regardless of its result.
  if (!mustRearmHa(cluster) || cluster.haMethod === undefined) return true
  const site = edit.site(name)
  if (site?.trusted !== true) return false
  const next = decideSettingRelease(
    cluster.haMethod === 'disarm' ? settingOwnersOf(edit.state, name, 'ha-disarmed', 'ups') : [],
  )
  if (next.do === 'wait' || isStartingGuestsWhileHaFrozen(edit, cluster, site)) return false
  if (next.do === 'leave') {
    edit.setCluster(name, { ha: 'rearmed', haAttempt: NO_ATTEMPT })
    edit.report(
      'power-ha-left',
      `HA in cluster ${name} will stay disarmed for ${next.reason}, and will be armed again afterwards.`,
    )
    return true
  }
  if (cluster.ha === 'arming' && isHaRestored(cluster, site) && wasReadAfterRequest(cluster.haAttempt, site))
    return recordHaArmed(edit, name)
  if (!mayRetry(edit.draft, cluster.haAttempt)) return false
  const before = cluster.ha === 'arming' ? cluster.haAttempt : NO_ATTEMPT
  const { haMethod, haServices: services } = cluster
  const haAttempt = sendPlanAction(
    edit.draft,
    before,
    { do: 'arm-ha', cluster: name, method: haMethod, services },
    HA_ACTION_TIMEOUT_MS,
  )
  edit.setCluster(name, { ha: 'arming', haAttempt })
  return false
}

/** HA starts no guests in `freeze` mode, so its guests stay `ignored` until the plan has started them itself. */
function isStartingGuestsWhileHaFrozen(
  { outage }: OutageEditor,
  { cluster, ha, haMethod }: ClusterProgress,
  site: PowerPlanCluster,
): boolean {
  if (haMethod !== 'ignore' || ha === 'arming' || site.ha.disarmed !== true) return false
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
  return haServices.every(({ sid }) => ha.services.some((each) => each.sid === sid))
}

export function recordHaArmed(edit: OutageEditor, name: string): true {
  edit.setCluster(name, { ha: 'rearmed', haAttempt: NO_ATTEMPT, haFollowedAt: undefined })
  edit.report('power-ha-armed', `HA in cluster ${name} is armed again.`)
  return true
}

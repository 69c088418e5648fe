import type { AlertNames } from '../../alert-catalog/names.ts'
import type { NodeModel } from '../../cluster/model-types.ts'
import { getDependencies, listLostServices, runsWatchdog } from '../../dependencies/queries.ts'
import { isAlive } from '../../power/presence/presence.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { State } from '../../state/types.ts'
import { MINUTE_MS } from '../../time.ts'
import type { Site } from '../types.ts'
import { findClusterModel, hostToNodeName } from './site.ts'

/** These alerts come from the node itself, so they tell a node that is cut off from one that has hung. */
export const SELF_FENCE_ALERTS: AlertNames = ['PveQuorumLost', 'PveFenceCountdown']

/** watchdog-mux waits 60 seconds for HA, and the timer another 10 (watchdog-mux.c). The rest is a margin. */
const RESET_MS = 2 * MINUTE_MS

/**
 * Reports whether a node has dropped out of a cluster that carries on, and is about to reset itself or is booting after
 * that reset. The watchdog must be able to call the owner if it does not come back.
 */
export function isSelfFenceHandled(site: Site, host: string): boolean {
  const { state, now } = site
  const { cluster = '', bootGraceMs = 0 } = getPolicyIndex(state.policy).host(host) ?? {}
  const model = findClusterModel(site, cluster)
  const node = model?.nodes.find(({ name }) => name === hostToNodeName(site, cluster, host))
  if (!model?.trusted || node === undefined) return false
  if (model.nodes.some((other) => other !== node && other.viewQuality === 'no-quorum')) return false
  const liveHost = state.liveHosts[host]
  const allowedMs = RESET_MS + (isAlive(liveHost) ? state.policy.intervalMs : bootGraceMs)
  const recentMs = listWarningTimesMs(state, cluster, node).filter((atMs) => now.wallMs - atMs < allowedMs)
  if (recentMs.length === 0 || carriesWatchdogOrRouter(state, host)) return false
  // The cluster can see the node return before the probes do.
  return node.online ? liveHost?.verdict === 'down' : recentMs.some((atMs) => wasTimerArmed(node, atMs))
}

/** These alerts resolve when the node falls silent, but their records remain for a while. */
function listWarningTimesMs({ alerts }: State, cluster: string, { name }: NodeModel): readonly number[] {
  return SELF_FENCE_ALERTS.flatMap((alert) => {
    const record = alerts[`${alert}/${cluster}/${name}`]
    return (record?.state === 'quiet' ? record.fired?.startsMs : record?.since.wallMs) ?? []
  })
}

/** Without quorum, HA's resource manager cannot write its status. The others therefore still have its last one. */
function wasTimerArmed({ lrm, stopping }: NodeModel, atMs: number): boolean {
  return lrm?.state === 'active' && stopping === undefined && Math.abs(atMs - lrm.timestampS * 1000) < RESET_MS
}

function carriesWatchdogOrRouter(state: State, host: string): boolean {
  const lost = listLostServices(getDependencies(state), (provider) => provider.host === host)
  return (
    runsWatchdog(state, host) !== 'no' || [...lost.keys()].some(({ kind }) => ['watchdog', 'gateway'].includes(kind))
  )
}

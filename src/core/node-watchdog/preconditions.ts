import type { Hold } from '../codes.ts'
import { formatDurationText, formatList } from '../format.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import type { NodeWatchdogFacts } from './inspection.ts'
import { isWatchdogMux } from './inspection.ts'
import { LRM_IDLE_MS } from './lrm.ts'
import type { DisarmObservation, DisarmRefusal } from './types.ts'

type DisarmTarget = Pick<DisarmRow, 'cluster' | 'node' | 'permanent' | 'acceptsQuorumLoss'>

/** Reports whether HA could fence a node and therefore has to be disarmed. */
export function needsHaDisarm({ armedState, services }: DisarmObservation): boolean {
  return armedState === 'armed' || armedState === 'disarming' || services.length > 0
}

/** Reports whether someone other than proxmox-watchdog has disarmed HA or is disarming it. */
export function isDisarmedManually({ armedState, owners }: DisarmObservation): boolean {
  return (
    (armedState === 'disarmed' || armedState === 'disarming') &&
    !owners.some(({ mustRevertSetting }) => mustRevertSetting)
  )
}

/**
 * Returns the reason to refuse a disarm request, if there is one. The check is repeated until the request makes its
 * first change to HA or watchdog-mux. It runs again before watchdog-mux is stopped.
 */
export function checkDisarm(request: DisarmTarget, observation: DisarmObservation): Hold<DisarmRefusal> | undefined {
  const { node, cluster } = request
  if (!observation.trusted) {
    return buildDisarmRefusal(
      'not-trusted',
      `Cannot disarm: no node with quorum has recently reported the status of cluster ${cluster}.`,
    )
  }
  if (!observation.isClusterMember)
    return buildDisarmRefusal('no-such-node', `Cluster ${cluster} has no node called ${node}.`)
  if (observation.haActivity !== undefined)
    return buildDisarmRefusal('ha-transition', `${observation.haActivity} Try again when HA has finished.`)
  if (observation.armedState === 'unknown' && observation.services.length > 0)
    return buildUnsupportedHaVersionRefusal(observation.services)
  if (request.permanent) return checkPermanentDisarm(request, observation)
  if (needsHaDisarm(observation) || observation.armedState === 'disarmed') return undefined
  if (observation.nodesHoldingWatchdog.length > 0)
    return observation.armedState === 'unknown' ? buildWatchdogInUseRefusal(cluster, observation) : undefined
  const sentence = `HA in cluster ${cluster} manages no services, so the nodes will not fence themselves and there is nothing to disarm.`
  return buildDisarmRefusal('nothing-to-disarm', sentence)
}

function checkPermanentDisarm(request: DisarmTarget, observation: DisarmObservation): Hold<DisarmRefusal> | undefined {
  const { node } = request
  if (!observation.isReachable) {
    return buildDisarmRefusal(
      'no-inside',
      `SSH access is required to permanently stop watchdog-mux on ${node}. Configure ssh for its cluster.`,
    )
  }
  if (!observation.online) return buildDisarmRefusal('node-away', `${node} is offline in cluster ${request.cluster}.`)
  if (observation.costsQuorum !== false && !request.acceptsQuorumLoss) {
    const verb = observation.costsQuorum ? 'would' : 'might'
    const sentence = `The cluster ${verb} lose quorum if ${node} were reset by accident. Nothing was changed. Use --accept-quorum-loss to proceed anyway.`
    return buildDisarmRefusal('quorum-cost', sentence)
  }
  return observation.inside?.ok === true ? checkMuxCanStop(node, observation.inside.facts) : undefined
}

/**
 * Checks a node's inspection results and returns the reason why watchdog-mux must not be stopped, if there is one.
 * Connected clients are not a reason to refuse, because the caller waits for them to disconnect.
 */
export function checkMuxCanStop(node: string, facts: NodeWatchdogFacts): Hold<DisarmRefusal> | undefined {
  if (!facts.root)
    return buildDisarmRefusal(
      'not-root',
      `The SSH user on ${node} is not root and cannot see which process has the watchdog device open.`,
    )
  const otherHolder = facts.holders.find((holder) => !isWatchdogMux(holder))
  if (otherHolder !== undefined) {
    const sentence = `${otherHolder.command} (PID ${otherHolder.pid}) also has ${otherHolder.device} open on ${node}, so the device would keep running.`
    return buildDisarmRefusal('device-held', sentence)
  }
  if (facts.holders.length === 0) return undefined
  const unstoppableDevices = facts.devices.filter(({ state, nowayout }) => state !== 'inactive' && nowayout !== false)
  if (unstoppableDevices.length > 0 || facts.devices.length === 0) {
    const isCertain = unstoppableDevices.some(({ nowayout }) => nowayout === true)
    const sentence = isCertain
      ? `The watchdog device on ${node} cannot be stopped once it has started (nowayout), so stopping watchdog-mux would reset the node.`
      : `Could not determine whether the watchdog device on ${node} can be stopped, so stopping watchdog-mux might reset the node.`
    return buildDisarmRefusal('nowayout', sentence)
  }
  return undefined
}

/**
 * Builds the error for the case where HA has no services left, but a local resource manager (LRM) still holds its
 * watchdog. The user has to wait, because the LRM's idle timeout cannot be shortened.
 */
function buildWatchdogInUseRefusal(cluster: string, { nodesHoldingWatchdog }: DisarmObservation): Hold<DisarmRefusal> {
  const verbPhrase = nodesHoldingWatchdog.length === 1 ? 'holds its watchdog' : 'hold their watchdogs'
  const sentence =
    `HA in cluster ${cluster} no longer manages any services, but ${formatList(nodesHoldingWatchdog)} still ${verbPhrase}. An LRM releases its watchdog after ` +
    `${formatDurationText(LRM_IDLE_MS)} with no services to run. Until then, losing quorum would reset the node. Try again before you start work.`
  return buildDisarmRefusal('not-released', sentence)
}

/**
 * Builds the refusal message for pve-ha-manager versions before 5.1.3. The message tells the user to disarm HA by
 * setting every service to `ignored`. This works because the HA manager drops ignored services, and an LRM without
 * services releases its watchdog.
 */
function buildUnsupportedHaVersionRefusal(services: readonly string[]): Hold<DisarmRefusal> {
  const commands = services.map((sid) => `ha-manager set ${sid} --state ignored`)
  const sentence =
    'Disarming HA through the API requires pve-ha-manager 5.1.3 (Proxmox VE 9.2) or later. Instead, run on any node: ' +
    `${commands.join('; ')}. Each LRM releases its watchdog about 10 min later and logs "watchdog closed (disabled)". ` +
    `To arm HA again, set ${formatList(services)} back to started, or to stopped if the guest should stay off.`
  return buildDisarmRefusal('too-old', sentence)
}

function buildDisarmRefusal(code: DisarmRefusal, sentence: string): Hold<DisarmRefusal> {
  return { code, sentence }
}

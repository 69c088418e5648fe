import { formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import {
  describeWatchdogDevice,
  hasWatchdogMuxClient,
  isSelfFencingActive,
  isWatchdogDeviceOpen,
  usesSoftdog,
} from './node-watchdog-state.ts'
import type { AuditedCluster, NodeFacts } from './types.ts'

/** Returns findings if a node is about to be reset or could be reset by accident. */
export function nodeFindings({ cluster, model }: AuditedCluster, facts: NodeFacts): readonly Risk[] {
  const { node, online } = facts
  if (online === false) return []
  const scope = { cluster, node }
  const hasHaServices = (model?.ha?.value.services ?? []).some(({ state }) => state !== 'ignored')
  const found = [...imminentResetFindings(facts, scope), ...stoppedWatchdogMuxFindings(facts, hasHaServices, scope)]
  const isDeviceOpen = isWatchdogDeviceOpen(facts)
  const hasClient = hasWatchdogMuxClient(facts)
  if (isDeviceOpen === undefined && hasClient !== true) {
    const errors = [facts.journalError, facts.inspectionError].filter((error) => error !== undefined)
    const errorText = errors.length > 0 ? ` ${errors.join(' ')}` : ''
    const sentence = `The state of the watchdog device on ${node} is unknown.${errorText}`
    return [...found, createRisk('watchdog-unseen', sentence, scope)]
  }
  if (isSelfFencingActive(facts) === true) {
    const sentence = `HA is active on ${node}, so the node will reset itself if it loses quorum for about a minute.`
    const remedy = `Before you work on its network, run \`proxmox-watchdog node-watchdog disarm ${node} --for 2h\`.`
    found.push(createRisk('self-fence-active', sentence, { ...scope, remedy }))
  } else if (isDeviceOpen === true || hasClient === true)
    found.push(openWatchdogDeviceFinding(facts, hasClient, hasHaServices, model?.nodes.length === 1, scope))
  return [...found, ...nowayoutFindings(facts, isDeviceOpen === true, scope)]
}

type NodeRef = { readonly cluster: string; readonly node: string }

/**
 * Returns the finding for a node where HA is inactive but the watchdog device is still open (the Proxmox default). If
 * the cluster has HA services, the finding is informational, because HA will use the device again. The same goes for a
 * node that needs a hardware timer. Otherwise the open device is an unnecessary risk.
 *
 * `hasClient` is true if a client is connected to watchdog-mux. Because HA is inactive on this node, that client is
 * assumed to be the HA manager.
 */
function openWatchdogDeviceFinding(
  facts: NodeFacts,
  hasClient: boolean | undefined,
  hasHaServices: boolean,
  isSingleNode: boolean,
  scope: NodeRef,
): Risk {
  const { node, timer } = facts
  const idleText = hasHaServices
    ? 'HA is idle on that node'
    : hasClient === false
      ? `${isSingleNode ? 'nothing else uses' : 'HA does not use'} it`
      : 'no connected client was detected'
  const usageText =
    hasClient === true ? 'its only client is the HA manager, which disconnects if quorum is lost' : idleText
  const sentence = `watchdog-mux on ${node} holds ${describeWatchdogDevice(facts)} open, and ${usageText}.`
  if (hasHaServices || timer === 'proved') return createRisk('time-bomb', sentence, { ...scope, severity: 'info' })
  // Disarming would also stop a hardware timer, which may be all that ends a hang.
  if (timer === 'needed' || usesSoftdog(facts) === false) {
    const remedy = `Keep it running, so that a hardware timer can reset the node after a hang: see \`proxmox-watchdog node-watchdog hardware ${node}\`.`
    return createRisk('time-bomb', sentence, { ...scope, severity: 'info', remedy })
  }
  const remedy = `${isSingleNode ? 'To close it' : 'If you do not use HA'}, run \`proxmox-watchdog node-watchdog disarm ${node} --for-good\`. Otherwise never kill or stop watchdog-mux.`
  return createRisk('time-bomb', sentence, { ...scope, remedy })
}

function imminentResetFindings({ node, journal, inside }: NodeFacts, scope: NodeRef): Risk[] {
  const isMuxRunning = (inside?.units['watchdog-mux']?.pid ?? 0) > 0
  const hasNoHolders = inside?.root === true && inside.holders.length === 0
  const unfedDevice = hasNoHolders ? inside.devices.find(({ state }) => state === 'active') : undefined
  const identity = unfedDevice?.identity === undefined ? '' : ` (${unfedDevice.identity})`
  return [
    journal?.fence !== undefined && createRisk('fence-near', journal.fence.sentence, scope),
    inside?.marker === true &&
      !isMuxRunning &&
      createRisk('stale-marker', `/run/watchdog-mux.active exists on ${node}, but watchdog-mux is not running.`, scope),
    unfedDevice !== undefined &&
      createRisk(
        'device-unfed',
        `${unfedDevice.name} on ${node}${identity} is running, but no process is feeding it.`,
        scope,
      ),
  ].filter((risk) => risk !== false)
}

function stoppedWatchdogMuxFindings(
  { node, inside, journal }: NodeFacts,
  hasHaServices: boolean,
  scope: NodeRef,
): Risk[] {
  const unit = inside?.units['watchdog-mux']
  const isMuxStopped = unit === undefined ? journal?.mux === 'ended' : unit.pid === 0
  if (!isMuxStopped || !hasHaServices) return []
  const masked = /^masked/.test(unit?.enabled ?? '')
  const sentence = `watchdog-mux on ${node} is not running${masked ? ' and is masked' : ''}, but the cluster has HA resources.`
  const remedy = `Run \`proxmox-watchdog node-watchdog arm ${node}\`, or take the node out of HA.`
  return [createRisk('mux-missing', sentence, { ...scope, remedy })]
}

function nowayoutFindings(facts: NodeFacts, isDeviceOpen: boolean, scope: NodeRef): Risk[] {
  if (!isDeviceOpen) return []
  const { node, inside, journal } = facts
  const hasNowayout = inside?.devices.some(({ nowayout }) => nowayout === true) ?? journal?.softdog?.nowayout === true
  const sentence = `The watchdog device on ${node} has nowayout set: once it is open it cannot be stopped.`
  return hasNowayout ? [createRisk('nowayout', sentence, scope)] : []
}

/** Reports all nodes that use softdog in a single finding, because most clusters use it everywhere. */
export function softdogFindings({ cluster, nodes }: AuditedCluster): readonly Risk[] {
  const softdogNodes = nodes.filter(
    (facts) => facts.online !== false && isWatchdogDeviceOpen(facts) === true && usesSoftdog(facts) === true,
  )
  if (softdogNodes.length === 0) return []
  const names = softdogNodes.map(({ node }) => node)
  const remedy = `A power cycle can still recover a hung node. To see whether its board has a timer that can, run \`proxmox-watchdog node-watchdog hardware ${softdogNodes[0]?.node}\`.`
  const sentence = `The watchdog device on ${formatList(names)} is softdog, which cannot reset a node whose kernel panics or hangs.`
  return [createRisk('softdog', sentence, { cluster, subjects: names, remedy })]
}

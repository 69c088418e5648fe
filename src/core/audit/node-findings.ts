import { list } from '../phrase.ts'
import { finding } from './finding.ts'
import {
  describeWatchdogDevice,
  hasWatchdogMuxClient,
  isSelfFencingActive,
  isWatchdogDeviceOpen,
  usesSoftdog,
} from './node-picture.ts'
import type { AuditedCluster, AuditFinding, NodeFacts } from './types.ts'

/** Reports what is about to reset a node, and what could reset it by accident. */
export function nodeFindings({ cluster, model }: AuditedCluster, facts: NodeFacts): readonly AuditFinding[] {
  const { node, online } = facts
  if (online === false) return []
  const about = { cluster, node }
  const services = (model?.ha?.value.services ?? []).some(({ state }) => state !== 'ignored')
  const found = [...imminentResetFindings(facts, about), ...watchdogMuxMissingFindings(facts, services, about)]
  const held = isWatchdogDeviceOpen(facts)
  const client = hasWatchdogMuxClient(facts)
  if (held === undefined && client !== true) {
    const troubles = [facts.journalTrouble, facts.insideTrouble].filter((each) => each !== undefined)
    const said = troubles.length > 0 ? ` ${troubles.join(' ')}` : ''
    const remedy =
      'Grant Sys.Syslog on /nodes (see proxmox-watchdog proxmox check), and configure ssh for the node’s cluster.'
    return [
      ...found,
      finding('watchdog-unseen', `The state of the watchdog device on ${node} is unknown.${said}`, remedy, about),
    ]
  }
  if (isSelfFencingActive(facts) === true) {
    found.push(
      finding(
        'self-fence-active',
        `HA is active on ${node}, so the node will reset itself if it loses quorum for about a minute.`,
        `Before you work on its network, run proxmox-watchdog node-watchdog disarm ${node} --for 2h.`,
        about,
      ),
    )
  } else if (held === true || client === true) found.push(openDeviceFinding(facts, client, services, about))
  return [...found, ...nowayoutFindings(facts, held === true, about)]
}

type NodeRef = { readonly cluster: string; readonly node: string }

/**
 * Reports a watchdog device that is open although HA is not active on the node. If the cluster has HA services, the
 * device will be used again. Otherwise it is an unnecessary risk, which every new Proxmox installation has. In this
 * situation, the only possible client of watchdog-mux is the HA manager.
 */
function openDeviceFinding(
  facts: NodeFacts,
  client: boolean | undefined,
  services: boolean,
  about: NodeRef,
): AuditFinding {
  const { node } = facts
  const idle = services ? 'HA is idle there' : client === false ? 'HA does not use it' : 'no client was seen'
  const use = client === true ? 'only the HA manager uses it (the manager releases it when quorum is lost)' : idle
  return finding(
    'time-bomb',
    `watchdog-mux on ${node} holds ${describeWatchdogDevice(facts)} open, and ${use}.`,
    services
      ? 'Never kill or stop watchdog-mux by hand.'
      : `If you do not use HA, run proxmox-watchdog node-watchdog disarm ${node} --for-good. Otherwise never kill or stop watchdog-mux.`,
    services ? { ...about, severity: 'info' } : about,
  )
}

function imminentResetFindings({ node, journal, inside }: NodeFacts, about: NodeRef): AuditFinding[] {
  const muxRuns = (inside?.units['watchdog-mux']?.pid ?? 0) > 0
  const running = inside?.root === true && inside.holders.length === 0
  const unfed = running ? inside.devices.find(({ state }) => state === 'active') : undefined
  return [
    ...(journal?.fence === undefined
      ? []
      : [
          finding(
            'fence-near',
            journal.fence.sentence,
            'Check the node’s network and corosync now. This is the last chance to move important guests off the node.',
            about,
          ),
        ]),
    ...(inside?.marker === true && !muxRuns
      ? [
          finding(
            'stale-marker',
            `/run/watchdog-mux.active exists on ${node}, but watchdog-mux is not running.`,
            'Migrate the guests off the node and reboot it. Do not start anything that opens the watchdog device.',
            about,
          ),
        ]
      : []),
    ...(unfed === undefined
      ? []
      : [
          finding(
            'device-unfed',
            `${unfed.name} on ${node}${unfed.identity === undefined ? '' : ` (${unfed.identity})`} is running, but no process is feeding it.`,
            'Expect the node to reset when the device’s timeout expires. Find out which program opened the device.',
            about,
          ),
        ]),
  ]
}

function watchdogMuxMissingFindings(
  { node, inside, journal }: NodeFacts,
  services: boolean,
  about: NodeRef,
): AuditFinding[] {
  const unit = inside?.units['watchdog-mux']
  const gone = unit === undefined ? journal?.mux === 'ended' : unit.pid === 0
  if (!gone || !services) return []
  const masked = /^masked/.test(unit?.enabled ?? '')
  const sentence = `watchdog-mux on ${node} is not running${masked ? ' and is masked' : ''}, but HA manages services.`
  return [
    finding(
      'mux-missing',
      sentence,
      `Run proxmox-watchdog node-watchdog arm ${node}, or take the node out of HA.`,
      about,
    ),
  ]
}

function nowayoutFindings(facts: NodeFacts, held: boolean, about: NodeRef): AuditFinding[] {
  if (!held) return []
  const { node, inside, journal } = facts
  const stuck = inside?.devices.some(({ nowayout }) => nowayout === true) ?? journal?.softdog?.nowayout === true
  return [
    ...(stuck
      ? [
          finding(
            'nowayout',
            `The watchdog device on ${node} has nowayout set: once it is open it cannot be stopped.`,
            'Do not stop watchdog-mux on this node except to reboot. Remove nowayout from the kernel module options.',
            about,
          ),
        ]
      : []),
  ]
}

/** Reports all nodes that use softdog in a single finding, because most clusters use it everywhere. */
export function softdogFindings({ cluster, nodes }: AuditedCluster): readonly AuditFinding[] {
  const soft = nodes.filter(
    (facts) => facts.online !== false && isWatchdogDeviceOpen(facts) === true && usesSoftdog(facts) === true,
  )
  if (soft.length === 0) return []
  const names = list(soft.map(({ node }) => node))
  const remedy =
    'A power cycle can still recover a hung node. To use a hardware watchdog, set WATCHDOG_MODULE in /etc/default/pve-ha-manager.'
  const sentence = `The watchdog device on ${names} is softdog, which cannot reset a node whose kernel panics or hangs.`
  return [finding('softdog', sentence, remedy, { cluster })]
}

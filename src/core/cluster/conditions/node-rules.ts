import { durationText } from '../../phrase.ts'
import type { RebootVerdict } from '../../reboots/types.ts'
import { elapsedMs } from '../../time.ts'
import { CLEAN_SHUTDOWN_GRACE_MS } from '../clean-stops.ts'
import { guestName } from '../guest-duty.ts'
import type { NodeModel } from '../model-types.ts'
import {
  type ActiveCondition,
  findGuestById,
  guestResolutionMessage,
  hasTrustedView,
  nodeResolutionMessage,
  type Rule,
  type RuleContext,
} from './rule.ts'

/** A node that was rebooted on purpose has this long to come back before an alert fires. */
const REBOOT_GRACE_MS = 600_000

const nodeOfflineRule: Rule = {
  name: 'PveNodeOffline',
  holding(context) {
    return context.model.nodes
      .filter(({ online, nodeId }) => online === false && nodeId !== undefined)
      .map(
        (node): ActiveCondition => ({
          subject: node.name,
          sentence: describeOfflineNode(node, context),
          suppressedBy: plannedAbsenceReason(node, context),
        }),
      )
  },
  isKnown: hasTrustedView,
  over: nodeResolutionMessage(({ name }) => `${name} is back online.`),
}

function describeOfflineNode({ name, standing }: NodeModel, { model, stops }: RuleContext): string {
  const { agreement, margin } = model
  const left = margin === undefined ? '' : ` ${describeRemainingMargin(margin.survivesFailures)}`
  const how = stops[name]?.kind === 'shut-down' ? ' It was shut down cleanly.' : ''
  const says = standing === 'no-quorum' ? ' It still responds, but has no quorum.' : ''
  return `${name} is offline in cluster ${model.cluster}, according to ${agreement.believed}.${how}${says}${left}`
}

function describeRemainingMargin(failures: number): string {
  if (failures === 0) return 'The cluster may lose quorum if one more node fails.'
  return `The cluster can lose ${failures} more ${failures === 1 ? 'node' : 'nodes'} and keep quorum.`
}

export function plannedAbsenceReason(
  { name, inMaintenance }: NodeModel,
  { model, stops, clues }: RuleContext,
): string | undefined {
  if (clues.inHands?.includes(name) === true) return `${name} is in maintenance or was switched off on purpose.`
  if (inMaintenance) return `${name} is in maintenance mode in Proxmox.`
  const stop = stops[name]
  if (stop === undefined) return undefined
  const isReboot = stop.kind === 'rebooting'
  if (elapsedMs(stop.at, model.at) > (isReboot ? REBOOT_GRACE_MS : CLEAN_SHUTDOWN_GRACE_MS)) return undefined
  return isReboot ? `${name} is being rebooted.` : `${name} was shut down cleanly.`
}

/** Converts an HA service ID such as `vm:100` to a guest ID, so that the alert is about the guest. */
function guestIdOfHaService(sid: string): string {
  const [, kind, vmid] = /^(vm|ct):(\d+)$/.exec(sid) ?? []
  return vmid === undefined ? sid : `${kind === 'ct' ? 'lxc' : 'qemu'}/${vmid}`
}

const haErrorRule: Rule = {
  name: 'PveHaError',
  holding: ({ model }) =>
    (model.ha?.fresh === true ? model.ha.value.services : [])
      .filter(({ state }) => state === 'error')
      .map(({ sid, node }) => ({
        subject: guestIdOfHaService(sid),
        sentence: `HA has given up on ${guestName(findGuestById(model, guestIdOfHaService(sid)) ?? { id: sid, name: '' })} on ${node} (state error). Fix the cause, then set its HA state to disabled and back to started.`,
      })),
  isKnown: ({ model: { ha, trusted } }) => trusted && ha?.fresh === true,
  over: guestResolutionMessage((name) => `HA no longer reports an error for ${name}.`),
}

const haFenceRule: Rule = {
  name: 'PveHaFence',
  holding({ model: { ha } }) {
    if (ha?.fresh !== true) return []
    const { nodeStates, services } = ha.value
    const nodes = Object.keys(nodeStates).filter((node) => nodeStates[node] === 'fence')
    const fenced = services.filter(({ state }) => state === 'fence').map(({ node }) => node)
    return [...new Set([...nodes, ...fenced])].map((node) => {
      const count = services.filter((service) => service.node === node && service.state === 'fence').length
      const wait =
        count === 0 ? '' : `; ${count === 1 ? 'one service is' : `${count} services are`} waiting to be recovered`
      return { subject: node, sentence: `HA is fencing ${node}${wait}.` }
    })
  },
  isKnown: ({ model: { ha, trusted } }) => trusted && ha?.fresh === true,
  over: (node) => `HA is no longer fencing ${node}.`,
}

/** A node is reset within two minutes of the first watchdog warning, so older warnings are ignored. */
const FENCE_COUNTDOWN_MS = 150_000

const fenceCountdownRule: Rule = {
  name: 'PveFenceCountdown',
  holding: ({ model, clues }) =>
    Object.entries(clues.fences ?? {})
      .filter(([, { at }]) => elapsedMs(at, model.at) <= FENCE_COUNTDOWN_MS)
      .map(([subject, { sentence }]) => ({ subject, sentence })),
  // If the caller provides no data on fence countdowns, another component is responsible for this alert.
  isKnown: ({ clues }) => clues.fences !== undefined,
  over: nodeResolutionMessage(({ name, online, own }) => {
    const over = `The fence countdown on ${name} is over`
    if (online === false) return `${over}, and the node is offline.`
    // The uptime shows whether the node was reset, but only if it is current.
    if (online !== true || own?.fresh !== true) return `${over}.`
    return `${over}. The node is online, and has been up for ${durationText(own.value.uptimeS * 1000)}.`
  }),
}

/** How long the alert about a reboot keeps firing. */
const REBOOT_ALERT_MS = 3_600_000
/** Intentional reboots trigger no alert. */
const INTENTIONAL_CAUSES = new Set(['clean-reboot', 'clean-shutdown', 'update', 'own-cycle'])

const nodeRebootedRule: Rule = {
  name: 'PveNodeRebooted',
  holding: ({ model, clues }) =>
    Object.entries(clues.reboots ?? {})
      .filter(
        ([, { at, verdict }]) => elapsedMs(at, model.at) <= REBOOT_ALERT_MS && !INTENTIONAL_CAUSES.has(verdict.cause),
      )
      .map(([node, { at, verdict }]) => ({
        subject: node,
        sentence: describeUnexpectedReboot(node, verdict),
        episode: String(at.wallMs),
      })),
  // Right after the watchdog starts, earlier reboots are not known yet.
  isKnown: ({ clues, model }, node) =>
    clues.reboots?.[node] !== undefined || (model.trusted && model.nodes.every(({ name }) => name !== node)),
  over: (node) => `No further unexpected reboot of ${node} was seen.`,
}

/** Describes an unexpected reboot. The node name is removed from the start of the explanation to avoid repeating it. */
function describeUnexpectedReboot(node: string, { sentence }: RebootVerdict): string {
  const cause = sentence.replace(`${node}: `, '')
  return `${node} rebooted unexpectedly. ${cause} For details, run proxmox-watchdog why ${node}.`
}

export const nodeRules: readonly Rule[] = [
  nodeOfflineRule,
  haErrorRule,
  haFenceRule,
  fenceCountdownRule,
  nodeRebootedRule,
]

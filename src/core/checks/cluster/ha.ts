import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import type { HaService } from '../../cluster/types.ts'
import { formatDurationText } from '../../format.ts'
import { elapsedMs, isReached } from '../../time.ts'
import { action, markGuest, words } from '../../words.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import {
  buildMetricSamples,
  findGuestById,
  findNodeByName,
  guestResolutionMessage,
  hasRecovered,
  nodeResolutionMessage,
} from '../frame/subjects.ts'
import { describePendingRepair, explainStillDown, isAwaitingHaRepair, quoteStartError } from '../guests/losses.ts'
import { haStartsReading, quoteHaStartError } from './ha-start-errors.ts'

/**
 * The known service states of the HA manager (PVE::HA::Manager). The service state metric has one series for each of
 * them. A service in an unlisted state gets an extra series for that state.
 */
const SERVICE_STATES = [
  ...['started', 'stopped', 'request_stop', 'request_start', 'request_start_balance', 'fence', 'recovery'],
  ...['migrate', 'relocate', 'freeze', 'error', 'ignored', 'queued', 'deleting'],
]

/** Converts an HA service ID such as `vm:100` to a guest ID, so that the alert is about the guest. */
function haServiceIdToGuestId(sid: string): string {
  const [, kind, vmid] = /^(vm|ct):(\d+)$/.exec(sid) ?? []
  return vmid === undefined ? sid : `${kind === 'ct' ? 'lxc' : 'qemu'}/${vmid}`
}

/** HA recovers a guest by moving only its configuration. The runbook says how to move that back. */
function describeStrandedDisk({ node, vmid, needs }: GuestModel, { model }: ClusterContext): string {
  const local = model.storages.find((entry) => entry.node === node && !entry.shared && needs?.includes(entry.storage))
  if (local === undefined || model.replication.some(({ id }) => id.startsWith(`${vmid}-`))) return ''
  return ` Its disk on ${local.storage} may still be on its former node: see the runbook.`
}

const PRESS_START = action({
  order: 'start',
  text: 'press Start in the watchdog’s web UI',
  lead: 'press',
  onPage: 'press Start here',
})

const haErrorAlert: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'guest',
  description: 'HA has given up on a service, which will remain unmanaged until an operator intervenes.',
  firstStep: words`Fix the cause, then ${PRESS_START}, or set its HA state to disabled, then started.`,
  forMs: MINUTE,
  keepFiringMs: 0,
  summary: (subjectName) => `HA has given up on ${subjectName}`,
  findProblems: (context) =>
    (context.model.ha?.fresh === true ? context.model.ha.value.services : [])
      .filter(({ state }) => state === 'error')
      .map(({ sid, node }) => {
        const subject = haServiceIdToGuestId(sid)
        const guest = findGuestById(context.model, subject)
        const hint =
          guest === undefined
            ? ''
            : quoteHaStartError(guest, context) + quoteStartError(guest, context) + describeStrandedDisk(guest, context)
        return {
          subject,
          series: [{ service: sid, node }],
          sentence: words`HA has given up on ${markGuest(guest ?? { id: sid, name: '' })} on ${node} (state error).${hint}`,
          suppressedBy: guest && describePendingRepair(guest, context),
        }
      }),
  isKnown(context, subject) {
    const { model } = context
    if (!model.trusted || model.ha?.fresh !== true || isAwaitingHaRepair('PveHaError', subject, context)) return false
    const guest = findGuestById(model, subject)
    return guest?.running !== true || hasRecovered('PveHaError', guest, context)
  },
  describePresent(subject, context) {
    const guest = findGuestById(context.model, subject)
    const present =
      guest && describeStrandedDisk(guest, context) === '' ? explainStillDown(subject, context) : undefined
    return present && { remarks: present.remarks }
  },
  describeResolution: guestResolutionMessage((name) => words`HA no longer reports an error for ${name}.`),
}

const haFencingAlert: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description: 'HA is fencing a node. Once the node is confirmed to be down, its services will start on other nodes.',
  firstStep: 'Wait for HA to recover the guests, and do not start them manually.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (subjectName) => `HA is fencing ${subjectName}`,
  findProblems({ model: { ha }, evidence }) {
    if (ha?.fresh !== true) return []
    const { nodeStates, services } = ha.value
    const nodes = Object.keys(nodeStates).filter((node) => nodeStates[node] === 'fence')
    const fencedServiceNodes = services.filter(({ state }) => state === 'fence').map(({ node }) => node)
    return [...new Set([...nodes, ...fencedServiceNodes])].map((node) => {
      const waiting = services.filter((service) => service.node === node && service.state === 'fence')
      const count = waiting.length
      const waitingText =
        count === 0 ? '' : `; ${count === 1 ? 'one service is' : `${count} services are`} waiting to be recovered`
      return {
        subject: node,
        sentence: `HA is fencing ${node}${waitingText}.`,
        series: count === 0 ? undefined : waiting.map(({ sid }) => ({ service: sid })),
        // HA moves the guests of a node that was shut down by fencing it.
        suppressedBy: evidence.nodesLeftOff?.includes(node) ? `${node} is expected to be away.` : undefined,
      }
    })
  },
  isKnown: ({ model: { ha, trusted } }) => trusted && ha?.fresh === true,
  describeResolution: (node) => `HA is no longer fencing ${node}.`,
}

/**
 * The HA service states that are either harmless or covered by another alert. The API reports some stopped services as
 * `disabled`, although the HA manager itself has no such state.
 */
const EXPECTED_STATES = new Set([...SERVICE_STATES.filter((state) => state !== 'recovery'), 'disabled'])

/** Explains why HA cannot manage a service. Returns undefined if the service is not stuck. */
function explainStuckService({ state, node }: HaService, { model }: ClusterContext): string | undefined {
  if (state === 'recovery') return 'No node is available to run it.'
  if (!EXPECTED_STATES.has(state)) return `Its HA state is ${state}, which the watchdog does not recognize.`
  const owner = findNodeByName(model, node)
  const isUnattended = state === 'started' && owner?.online === true && owner.lrm?.dead === true
  return isUnattended ? `The HA resource manager (pve-ha-lrm) on ${node} has stopped reporting.` : undefined
}

const haStuckAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'guest',
  description:
    'HA cannot manage a guest: no node is available for it, its state is unknown, or the resource manager on its node has stopped reporting.',
  firstStep: 'Run `ha-manager status` on a node.',
  forMs: 10 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `HA cannot manage ${subjectName}`,
  findProblems: (context) =>
    (context.model.ha?.fresh === true ? context.model.ha.value.services : []).flatMap((service) => {
      const reason = explainStuckService(service, context)
      if (reason === undefined) return []
      const subject = haServiceIdToGuestId(service.sid)
      const name = markGuest(findGuestById(context.model, subject) ?? { id: subject, name: '' })
      const suppressedBy =
        context.evidence.nodesExpectedDown?.includes(service.node) === true
          ? `${service.node} is in maintenance.`
          : undefined
      return [{ subject, sentence: words`HA cannot manage ${name}. ${reason}`, suppressedBy }]
    }),
  describeResolution: guestResolutionMessage((name) => words`The HA state of ${name} has changed.`),
}

/**
 * The maximum age of a journal warning that the HA watchdog is about to reset a node. Older warnings are ignored,
 * because the reset happens within two minutes of the first warning.
 */
const FENCE_COUNTDOWN_MS = 150_000

/**
 * A restart of the watchdog forgets the warnings. The countdown that an earlier process has reported may then go on, until
 * it is over or the node's resource manager has written its status again.
 */
function mayCountDownUnseen({ model, evidence: { watchedSince }, open }: ClusterContext, node: string): boolean {
  const { since } = open('PveFenceCountdown').find(({ subject }) => subject === node) ?? {}
  if (since === undefined || watchedSince === undefined || isReached(watchedSince, since)) return false
  const ageMs = elapsedMs(since, model.at)
  const { lrm } = findNodeByName(model, node) ?? {}
  const warnedS = getNodeTimes(model, node).nowS - ageMs / 1000
  const isManagedAgain = lrm !== undefined && lrm.state !== 'lost_agent_lock' && lrm.timestampS > warnedS
  return ageMs <= FENCE_COUNTDOWN_MS && !isManagedAgain
}

const fenceCountdownAlert: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description: 'A node’s journal shows that its HA watchdog is about to reset it.',
  firstStep: 'Check the cluster network immediately.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (subjectName) => `${subjectName} is about to be reset by its HA watchdog`,
  findProblems: ({ model, evidence }) =>
    Object.entries(evidence.imminentFences ?? {})
      .filter(([, { at }]) => elapsedMs(at, model.at) <= FENCE_COUNTDOWN_MS)
      .map(([subject, { sentence }]) => ({ subject, sentence })),
  // Keep the alert open while fencing warnings are unavailable, because the node may still be about to reset.
  isKnown: (context, node) => context.evidence.imminentFences !== undefined && !mayCountDownUnseen(context, node),
  describeResolution: nodeResolutionMessage(
    ({ name, online, own }) => {
      const prefix = `The HA watchdog on ${name} is no longer counting down to a reset`
      if (online === false) return `${prefix}, and the node is offline.`
      // The uptime shows whether the node was reset. Omit it if the node's status is stale.
      if (online !== true || own?.fresh !== true) return `${prefix}.`
      return `${prefix}. The node is online, and has been up for ${formatDurationText(own.value.uptimeS * 1000)}.`
    },
    (name) =>
      `The countdown of the HA watchdog on ${name} is over. The node may have been reset: the cluster is not reporting its state.`,
  ),
}

export const highAvailability: Check = {
  name: 'ha',
  title: 'High availability',
  area: 'cluster',
  sections: ['ha'],
  quotedJournals: [haStartsReading],
  alerts: {
    PveHaError: haErrorAlert,
    PveHaFence: haFencingAlert,
    PveHaStuck: haStuckAlert,
    PveFenceCountdown: fenceCountdownAlert,
  },
  metrics: {
    proxmox_watchdog_cluster_ha_armed: {
      help: 'Whether HA is armed; absent on Proxmox VE versions before 9.2, which do not report it.',
      labels: [],
      samples: ({ model: { ha } }) =>
        ha?.fresh !== true || ha.value.armed === 'unknown' ? [] : [{ value: Number(ha.value.armed === 'armed') }],
    },
    proxmox_watchdog_cluster_ha_service_state: {
      help: 'State of the HA service: 1 for the current state, 0 for the others.',
      labels: ['service', 'node', 'state'],
      samples: ({ model: { ha } }) =>
        (ha?.fresh === true ? ha.value.services : []).flatMap(({ sid, node, state }) =>
          buildMetricSamples(
            SERVICE_STATES.includes(state) ? SERVICE_STATES : [...SERVICE_STATES, state],
            (candidateState) => [{ service: sid, node, state: candidateState }, candidateState === state],
          ),
        ),
    },
  },
}

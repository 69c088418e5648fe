import type { ActionPreview } from '../../api/page.ts'
import { describeAffectedHost, describeAffectedOutlets, describeSwitchAction } from '../../api/text/actions.ts'
import { describePowerRequests } from '../../api/text/power.ts'
import { listNodeNamesForHosts } from '../../core/cluster/host-matching.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { GuardCode, Hold } from '../../core/codes.ts'
import { formatDurationText } from '../../core/format.ts'
import { listPowerCutHolds } from '../../core/guards/evaluate.ts'
import { handleOperatorRequest } from '../../core/orders/handle-order.ts'
import { listPauseWarnings } from '../../core/orders/postpone-order.ts'
import { findHostPolicy as policyOf } from '../../core/power/arbiter.ts'
import { hostsOnOutlet } from '../../core/power/outlets.ts'
import { formatNameList } from '../../core/problems/format.ts'
import { cachedUnresponsiveHosts } from '../../core/recovery/explain.ts'
import { Draft } from '../../core/state/draft.ts'
import { outletKey } from '../../core/state/features/power.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import type { OperatorRequest, State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { listCutWarnings } from '../../core/what-if/manual-cut.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters } from '../views/cluster-models.ts'
import { createViewContext, toHostView, type ViewContext } from '../views/hosts.ts'
import { toRequestView } from '../views/power.ts'
import { mapDefined } from '../views/timestamps.ts'
import { describeRestartHolds } from './preview-holds.ts'

/**
 * The action-specific parts of a preview. A hash of `facts` is used to detect changes between the preview and the
 * user's confirmation. `facts` must therefore not contain volatile values, such as elapsed times or measurements.
 */
export type PreviewDetails = Pick<ActionPreview, 'will' | 'refused' | 'typeToConfirm'> & {
  readonly against?: readonly string[]
  readonly facts?: unknown
}

type SwitchOrderRequest = Extract<OperatorRequest, { order: 'switch' }>

/**
 * Previews an operator request by applying it to a temporary copy of the state, so that the preview matches what would
 * really happen.
 */
export function previewOrder(daemon: Daemon, order: OperatorRequest): PreviewDetails {
  const sentence = daemon.pair?.getRefusalReason()
  if (sentence !== undefined) return { will: [], refused: { code: 'not-leader', sentence } }
  const viewContext = createViewContext(daemon)
  const draft = new Draft(viewContext.state, viewContext.now)
  handleOperatorRequest(draft, order)
  const response = draft.effects.find((effect) => effect.kind === 'answer')
  if (response === undefined) throw new TypeError('expected a response to the command')
  const refused = response.ok ? undefined : { code: response.code, sentence: response.sentence }
  const clusters = currentClusters(daemon).map(({ model }) => model)
  if (order.order === 'switch')
    return { ...previewSwitch(order, viewContext, clusters, refused?.sentence ?? ''), refused }
  if (refused !== undefined) return { will: [], refused }
  if (draft.changes.length === 0) return { will: [response.sentence], facts: 'nothing' }
  const unblockedHosts = findUnblockedHosts(viewContext.state, draft.state, viewContext.now)
  const cancelledRequests = Object.values(viewContext.state.requests).filter(
    ({ id }) => draft.state.requests[id] === undefined,
  )
  return {
    will: [
      describeEffect(order) ?? response.sentence,
      ...describeHeldWork(order, viewContext.state, clusters),
      ...describeRestartHolds(clusters, draft.state),
      ...describePowerRequests(cancelledRequests.map((request) => toRequestView(request, viewContext.now))).map(
        (line) => `This cancels the request for ${line}.`,
      ),
    ],
    against: [
      ...listSafeguardsToClear(order, viewContext.state),
      ...(order.order === 'pause' ? listPauseWarnings(viewContext.state) : []),
      ...(unblockedHosts.length === 0
        ? []
        : [
            `Nothing else blocks the recovery of ${formatNameList(unblockedHosts)}, so a power cycle will start immediately.`,
            ...unblockedHosts.flatMap((name) => {
              const host = policyOf(viewContext.state, name)
              return host === undefined ? [] : listCutWarnings(viewContext.state, clusters, host, false)
            }),
          ]),
    ],
    typeToConfirm: unblockedHosts[0],
    facts: [unblockedHosts, cancelledRequests.map(({ id }) => id)],
  }
}

/**
 * Describes the effect of an operator request in the future tense. The request's normal response is in the past tense,
 * so it would be misleading in a preview.
 */
function describeEffect(order: Exclude<OperatorRequest, SwitchOrderRequest>): string | undefined {
  const formatTarget = (target: string) => (target === '*' ? 'all hosts' : target)
  switch (order.order) {
    case 'pause': {
      const duration = order.forMs === undefined ? 'until resumed' : `for ${formatDurationText(order.forMs)}`
      return `Recovery of ${formatTarget(order.target)} will be paused ${duration}. A power cycle already in progress will finish.`
    }
    case 'resume':
      return `Recovery of ${formatTarget(order.target)} will be resumed.`
    case 'maintenance':
      return `${order.host} will be in maintenance for ${formatDurationText(order.forMs)}. It will still be monitored, but not power-cycled.`
    case 'maintenance-end':
      return `Maintenance will end for ${order.host}.`
    case 'clear-lockout':
      return `The lockout on ${order.host} will be cleared, along with its power cycle count and any outlet mapping warning.`
    case 'accept-device':
    case 'postpone':
      return undefined
  }
}

const HELD_WORK = 'the repairs of guests and services, updates and patching'

/** A pause or maintenance holds back more than power cycles, if it covers a Proxmox node. */
function describeHeldWork(order: OperatorRequest, state: State, clusters: readonly ClusterModel[]): string[] {
  const coversNode = (target: string) =>
    clusters.some(
      ({ nodes }) => target === '*' || listNodeNamesForHosts([target], nodes, state.policy.hosts).length > 0,
    )
  switch (order.order) {
    case 'pause':
      return coversNode(order.target) ? [`The pause will also hold back ${HELD_WORK}.`] : []
    case 'resume':
      return coversNode(order.target) ? [`The pause will no longer hold back ${HELD_WORK}.`] : []
    case 'maintenance':
      return coversNode(order.host)
        ? [`The maintenance will also hold back ${HELD_WORK}. No application in its guests will be reported meanwhile.`]
        : []
    case 'maintenance-end':
      return coversNode(order.host)
        ? [
            `The maintenance will no longer hold back ${HELD_WORK}. The applications in its guests will be reported again.`,
          ]
        : []
    default:
      return []
  }
}

/**
 * Finds the safeguards that the operator request would clear, and returns the reason why each one was set. A safeguard
 * is a power cycle lockout, a warning about the outlet mapping, or forced dry-run mode.
 */
function listSafeguardsToClear(order: OperatorRequest, state: State): string[] {
  if (order.order === 'resume' && order.target === '*')
    return mapDefined(state.meta.meta?.forcedDryRun, (reason) => [reason]) ?? []
  const record = order.order === 'clear-lockout' ? state.hosts[order.host] : undefined
  return [record?.lockout, record?.mappingSuspect].flatMap((safeguard) => safeguard?.sentence ?? [])
}

/**
 * Returns the failed hosts that would be power-cycled immediately, because an operator request unblocks their recovery.
 * `before` is the current state, and `after` is the state with the request applied.
 */
function findUnblockedHosts(before: State, after: State, now: Instant): string[] {
  const isBlocked = (state: State, host: HostPolicy) =>
    listPowerCutHolds(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state)).length > 0
  const isUnresponsive = ({ name }: HostPolicy) => ['down', 'wedged'].includes(before.liveHosts[name]?.verdict ?? '')
  return before.policy.hosts
    .filter((host) => isUnresponsive(host) && !isBlocked(after, host) && isBlocked(before, host))
    .map(({ name }) => name)
}

/**
 * The safety guards that do not apply to manual requests. They are omitted from previews to avoid confusing the user.
 */
const AUTOMATIC_ONLY_GUARDS: ReadonlySet<GuardCode> = new Set(['dry-run', 'startup-grace', 'protected-outlet'])

function previewSwitch(
  order: SwitchOrderRequest,
  viewContext: ViewContext,
  clusters: readonly ClusterModel[],
  refusal: string,
): PreviewDetails {
  const { state, now } = viewContext
  const targetHost = policyOf(state, order.target)
  const keys = targetHost === undefined ? [order.target] : (targetHost.levels[0] ?? []).map(outletKey)
  const outlets = viewContext.outlets.filter((outlet) => keys.includes(outletKey(outlet)))
  if (outlets.length === 0) return { will: [] }
  const poweredHosts = [
    ...new Set([
      ...(targetHost === undefined ? [] : [targetHost]),
      ...outlets.flatMap((outlet) => hostsOnOutlet(state, outlet)),
    ]),
  ]
  const hosts = poweredHosts.map((host) => toHostView(host, undefined, viewContext))
  const action = order.verify === true ? 'verify' : order.goal
  // If the outlet is a host's only power source, use that host's `offHoldMs` as the default off time.
  const fullyPoweredHost =
    targetHost ?? poweredHosts.find(({ levels }) => levels[0]?.map(outletKey).join() === order.target)
  const holdMs = order.holdMs ?? fullyPoweredHost?.offHoldMs ?? state.policy.offHoldMs
  const cutWarnings =
    order.goal === 'on'
      ? []
      : poweredHosts.flatMap((host) => listCutWarnings(state, clusters, host, action === 'verify'))
  const will = [
    ...describeAffectedOutlets(outlets, undefined, action),
    ...hosts.flatMap((host) => describeAffectedHost(host, action)),
    ...cutWarnings,
    describeSwitchAction(action, { untilMs: order.untilMs, holdMs }, 'you turn it on again'),
  ]
  const targetFacts = [keys, holdMs, poweredHosts.map(({ name, mappingHash }) => [name, mappingHash])]
  if (order.goal === 'on') {
    const targets = [...poweredHosts.map(({ name }) => name), ...keys.map((key) => `outlet:${key}`)]
    const offRequests = Object.values(state.requests).filter(
      ({ goal, target }) => goal === 'off' && targets.includes(target),
    )
    return {
      will,
      against: describePowerRequests(offRequests.map((request) => toRequestView(request, now))),
      facts: [targetFacts, offRequests.map(({ id }) => id)],
    }
  }
  const guards: Hold<GuardCode>[] = poweredHosts
    .flatMap((host) => listPowerCutHolds(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state)))
    .filter(({ code, sentence }) => !AUTOMATIC_ONLY_GUARDS.has(code) && !refusal.includes(sentence))
  // The `evidence-missing` guard means that too few probe rounds have failed. That is obvious for a host that is alive,
  // so omit the guard in that case.
  const isAlive = guards.some(({ code }) => code === 'host-alive')
  const relevantGuards = guards.filter(({ code }) => !isAlive || code !== 'evidence-missing')
  const notes = [
    ...(getEffectiveMode(state) === 'dry-run'
      ? ['Dry-run mode only blocks automatic actions. If you confirm, the power will really be cut.']
      : []),
    ...(order.protected && outlets.some((outlet) => outlet.protected)
      ? ['This outlet is protected, but will be switched anyway.']
      : []),
  ]
  return {
    will,
    against: [...new Set([...notes, ...relevantGuards.map(({ sentence }) => sentence)])],
    typeToConfirm: poweredHosts[0]?.name ?? order.target,
    facts: [
      targetFacts,
      notes,
      cutWarnings,
      hosts.map(({ verdict }) => verdict),
      relevantGuards.map(({ code }) => code),
    ],
  }
}

export function refusedPreview(code: string, sentence: string): PreviewDetails {
  return { will: [], refused: { code, sentence } }
}

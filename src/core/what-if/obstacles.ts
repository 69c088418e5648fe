import type { GuardCode, Hold } from '../codes.ts'
import { describeProvider, findHostSubnet, getDependencies, listLostServices } from '../dependencies/queries.ts'
import { ROUTED } from '../dependencies/subnets.ts'
import { formatShortList } from '../format.ts'
import { GUARD_REASON_CLAUSES } from '../guards/reasons.ts'
import { getTimerCommand } from '../queries/hardware-timer.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { Provider, ServiceKind } from '../state/features/dependencies.ts'
import { isSingleNode } from '../state/single-node.ts'
import type { State } from '../state/types.ts'
import { GUARDS_BY_PRECEDENCE, getGuardPersistence } from './guard-persistence.ts'
import type { SimulatedFailure } from './types.ts'

/** A reason why a host with an outlet would not be power-cycled, which stays until a person removes it. */
export type Obstacle = {
  readonly cause: GuardCode | 'watchdog-stops'
  /** Completes the sentence "If the host hangs, it cannot be power-cycled, because ...". */
  readonly reason: string
  readonly remedy: string
  /** The guest or host whose loss leads to the obstacle. */
  readonly provider?: Provider
  /** Whether the owner knows of it without a message, because they have chosen it or another alert reports it. */
  readonly isKnownToOwner: boolean
}

type Explanation = Pick<Obstacle, 'reason' | 'remedy' | 'provider'>

const LAYOUT_CAUSES: readonly Obstacle['cause'][] = ['runs-here', 'watchdog-stops']

export function createObstacleRisk(hosts: readonly string[], { cause, reason, remedy, provider }: Obstacle): Risk {
  const sentence = `If ${formatShortList(hosts, 5, 5, 'or')} hangs, it cannot be power-cycled, because ${reason}.`
  // A lost reference target is no limit, because any device in the subnet can be added as another.
  const isLimit = LAYOUT_CAUSES.includes(cause) || (provider !== undefined && cause !== 'self-isolated')
  return createRisk('unrecoverable-host', sentence, { subjects: hosts, cause, remedy, ...(isLimit && { isLimit }) })
}

/** Lists the obstacles behind the holds of a simulated failure. The one to remove first comes first. */
export function listObstacles(state: State, failure: SimulatedFailure, holds: readonly Hold<GuardCode>[]): Obstacle[] {
  const { host } = failure
  // The owner who set `runsHere` has been warned by the configuration check.
  if (host.levels.length === 0 || (host.runsHere && failure.watchdog !== 'is-replaced')) return []
  const isHeld = (code: GuardCode) => holds.some((hold) => hold.code === code)
  const stop = failure.watchdog === 'stops' ? explainWatchdogStop(state, failure) : undefined
  const ofGuards = GUARDS_BY_PRECEDENCE.filter(isHeld).flatMap((cause): Obstacle[] => {
    const persistence = getGuardPersistence(state, host, cause)
    if (persistence.kind !== 'lasting') return []
    const explanation = explainHold(state, failure, cause)
    if (explanation !== undefined) return [{ cause, ...explanation, isKnownToOwner: false }]
    const { reason = GUARD_REASON_CLAUSES[cause], remedy, hasOwnAlert } = persistence
    return [{ cause, reason, remedy, isKnownToOwner: hasOwnAlert }]
  })
  if (isHeld('runs-here')) {
    // Nothing else matters on the watchdog's own host. If the owner has put it there, that is listed but not sent.
    const unordered = ofGuards.find(({ cause }) => cause === 'runs-here')
    if (unordered !== undefined) return [unordered]
    return stop === undefined ? [] : [{ cause: 'runs-here', ...stop, isKnownToOwner: true }]
  }
  // One lost service often makes several guards block, and only some of them can be traced back to it.
  const rank = ({ provider, isKnownToOwner }: Obstacle) => (isKnownToOwner ? 2 : provider === undefined ? 1 : 0)
  return [
    ...(stop === undefined ? [] : [{ cause: 'watchdog-stops', ...stop, isKnownToOwner: false } as const]),
    ...ofGuards.toSorted((a, b) => rank(a) - rank(b)),
  ]
}

/** Returns a clause that offers HA as a further remedy, unless there is no other node on which HA could start a guest. */
function offerHa(state: State, { host }: SimulatedFailure, guest: string): string {
  return isSingleNode(state, host.cluster) ? '' : `, or let HA manage ${guest}`
}

function explainWatchdogStop(state: State, failure: SimulatedFailure): Explanation | undefined {
  const { name, cluster } = failure.host
  const remedy = isSingleNode(state, cluster)
    ? `Set up a hardware timer with \`proxmox-watchdog ${getTimerCommand(state, name)}\`. If the board has none, run the watchdog on a separate machine.`
    : 'Run the watchdog or a second instance (`pair`) on a separate machine, or let HA manage that guest.'
  return explainLoss(state, failure, 'this watchdog needs', findLostProvider(failure, 'watchdog'), remedy)
}

/** Traces a guard's hold back to a service that fails with the host. */
function explainHold(state: State, failure: SimulatedFailure, code: GuardCode): Explanation | undefined {
  const { host } = failure
  const explain = (what: string, provider: Provider | undefined, remedy: string) =>
    explainLoss(state, failure, what, provider, remedy)
  const gateway = findLostProvider(failure, 'gateway')
  const isRouted = (other: typeof host) => findHostSubnet(getDependencies(state), other) === ROUTED
  if (code === 'peers-unknown' && failure.membership?.keepsQuorum === false) {
    const what = 'it may only be cut off and still have quorum with the QDevice, which depends on'
    return explain(what, findLostQdevice(state, failure), QDEVICE_REMEDY)
  }
  if (code === 'self-isolated' && gateway !== undefined && isRouted(host)) {
    const remedy = `Give the watchdog an address in the subnet of ${host.name}${offerHa(state, failure, 'the router')}.`
    return explain('the watchdog reaches it only through', gateway, remedy)
  }
  if (code === 'self-isolated') {
    const providers = state.policy.references.map(({ name }) => findLostProvider(failure, 'reference', name))
    const remedy = 'Add a device in the watchdog’s own subnet, such as a switch, to `references`.'
    return explain('every reference target needs', providers.includes(undefined) ? undefined : providers[0], remedy)
  }
  if (code === 'storm' && state.policy.hosts.some((other) => other.cluster === host.cluster && isRouted(other))) {
    const what = 'too many hosts would seem to be down: the watchdog reaches others only through'
    return explain(
      what,
      gateway,
      `Give the watchdog an address in their subnet${offerHa(state, failure, 'the router')}.`,
    )
  }
  if (code === 'power-device-unreachable') {
    const providers = host.levels.map((level) =>
      level.map(({ device }) => findLostProvider(failure, 'power-device', device)).find(Boolean),
    )
    const remedy = `Use a device that the watchdog reaches directly, also as a \`fallback\`${offerHa(state, failure, 'that guest')}.`
    return explain('its power device needs', providers.includes(undefined) ? undefined : providers[0], remedy)
  }
  return undefined
}

const QDEVICE_REMEDY = 'Run the QDevice on a machine outside the cluster.'

/** `remedy` applies if the provider is on the failed host. Otherwise the way out is to stop the failure from spreading. */
function explainLoss(
  state: State,
  failure: SimulatedFailure,
  what: string,
  provider: Provider | undefined,
  remedy: string,
): Explanation | undefined {
  if (provider === undefined) return undefined
  const reason = `${what} ${describeProvider(provider)}`
  if (provider.host === failure.host.name) return { reason, remedy, provider }
  const { node } = provider
  if (!failure.fencedNodes.includes(node ?? '')) {
    const cephRemedy = 'Move its disks to local storage, or let Ceph keep enough copies and monitors to lose a node.'
    return { reason: `${reason}, whose disk is on Ceph, which would block I/O`, remedy: cephRemedy, provider }
  }
  const quorumRemedy = `Bring back the nodes that are down, add a QDevice outside the cluster, or keep HA guests off ${node}.`
  return {
    reason: `${reason}, which would stop when ${node} loses quorum and resets itself`,
    remedy: findLostQdevice(state, failure) === undefined ? quorumRemedy : QDEVICE_REMEDY,
    provider,
  }
}

function findLostProvider({ lost }: SimulatedFailure, kind: ServiceKind, name?: string): Provider | undefined {
  return [...lost].find(([service]) => service.kind === kind && (name ?? service.name) === service.name)?.[1]
}

/** A QDevice that HA could restart is lost too, because HA needs its vote to do so. */
function findLostQdevice(state: State, { host }: SimulatedFailure): Provider | undefined {
  const lost = listLostServices(getDependencies(state), (provider) => provider.host === host.name)
  return [...lost].find(([{ kind, cluster }]) => kind === 'qdevice' && cluster === host.cluster)?.[1]
}

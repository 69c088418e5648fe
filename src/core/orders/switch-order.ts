import type { GuardCode, Hold } from '../codes.ts'
import { formatDurationText, stripFinalPeriod } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import {
  findHostPolicy,
  findTargetOperation,
  OUTLET_PREFIX,
  POWER_ON_REQUEST_TTL_MS,
  resolveTargetPolicy,
} from '../power/arbiter.ts'
import { findDevicePolicy, findOutletPolicy, hostsOnOutlet, isKeptOffOnRequest } from '../power/outlets.ts'
import { getPresence } from '../power/presence/presence.ts'
import { createRequest, endRequest, requestsForTarget } from '../power/requests.ts'
import { canWakeDirectly, wakeOnRequest } from '../start/start.ts'
import type { Draft } from '../state/draft.ts'
import { type DeviceRef, outletKey, type PowerRequest } from '../state/features/power.ts'
import { getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import type { OperatorRequest } from '../state/types.ts'
import { addMs, elapsedMs, isReached } from '../time.ts'
import { refuseOperatorRequest, respondToOperator, unknownHostMessage } from './respond.ts'

type SwitchOrder = Extract<OperatorRequest, { order: 'switch' }>

/**
 * How long an outlet stays off when an operator tests which host is connected to it. This is just long enough to probe
 * the hosts twice and see which one went down.
 */
export const VERIFICATION_OFF_TIME_MS = 30_000

/**
 * Handles an operator's request to turn on, turn off, power-cycle or verify a host or outlet. Some guards restrict only
 * automatic actions and are skipped here. Guards that enforce a safety guarantee still apply.
 */
export function handleSwitchRequest(draft: Draft, order: SwitchOrder): void {
  if (getRoundState(draft.state).stopping) {
    return refuseOperatorRequest(
      draft,
      order,
      'stopping',
      'The watchdog is stopping and will not start any new power operations.',
    )
  }
  const target = resolveSwitchTarget(draft, order)
  if (target === undefined) return
  const busyMessage = outletBusyMessage(draft, target)
  if (busyMessage !== undefined) return refuseOperatorRequest(draft, order, 'cycle-in-flight', busyMessage, target)
  const host = findHostPolicy(draft.state, target)
  if (order.goal === 'on' && host?.levels.length === 0) return wakeHostOnRequest(draft, order, host)
  const refusals = listSwitchRefusals(draft, order, target)
  // Refuse to turn on an outlet that does not exist, because the command would be retried indefinitely and its alert
  // would never resolve.
  const missingOutletRefusal = refusals.find(({ code }) => code === 'outlet-missing')
  if (order.goal === 'on' && missingOutletRefusal !== undefined && !isTurnedOffByWatchdog(draft, target)) {
    return refuseOperatorRequest(draft, order, missingOutletRefusal.code, missingOutletRefusal.sentence, target)
  }
  if (order.goal === 'on' && host !== undefined && isPoweredButDown(draft, host))
    return wakePoweredHost(draft, order, host)
  if (order.goal === 'on') return turnOn(draft, order, target)
  if (refusals.length > 0) {
    const [first] = refusals as [Hold<GuardCode>]
    return refuseOperatorRequest(draft, order, first.code, refusals.map(({ sentence }) => sentence).join(' '), target)
  }
  if (order.goal === 'off') return turnOff(draft, order, target)
  requestPowerCycle(draft, order, target)
}

/**
 * Resolves a host name or `DEVICE/OUTLET` to a request target. If the outlet is a host's only primary outlet, the
 * target is that host.
 */
function resolveSwitchTarget(draft: Draft, order: SwitchOrder): string | undefined {
  if (findHostPolicy(draft.state, order.target) !== undefined) return order.target
  const slash = order.target.indexOf('/')
  if (slash < 0) {
    refuseOperatorRequest(draft, order, 'unknown-host', unknownHostMessage(draft, order.target))
    return undefined
  }
  const ref: DeviceRef = { device: order.target.slice(0, slash), outlet: order.target.slice(slash + 1) }
  if (findDevicePolicy(draft.state, ref.device) === undefined) {
    refuseOperatorRequest(draft, order, 'unknown-device', `There is no power device named ${ref.device}.`)
    return undefined
  }
  if (!hasOutlet(draft, ref)) {
    refuseOperatorRequest(
      draft,
      order,
      'unknown-outlet',
      ref.outlet === '' ? `No outlet was specified for ${ref.device}.` : `${ref.device} has no outlet ${ref.outlet}.`,
    )
    return undefined
  }
  const key = outletKey(ref)
  const poweredHost = hostsOnOutlet(draft.state, ref).find(
    ({ levels }) => levels[0]?.length === 1 && outletKey(levels[0][0] as DeviceRef) === key,
  )
  return poweredHost?.name ?? `${OUTLET_PREFIX}${key}`
}

/** Reports whether the device has the outlet. Falls back to the configuration if the device has not been read yet. */
function hasOutlet(draft: Draft, ref: DeviceRef): boolean {
  const readings = draft.state.liveDevices[ref.device]?.readings
  if (readings !== undefined && Object.keys(readings).length > 0) return readings[ref.outlet] !== undefined
  return findOutletPolicy(draft.state, ref) !== undefined
}

/**
 * Returns a refusal message if a power operation on another target is using one of this target's outlets. Two
 * operations must never share an outlet.
 */
function outletBusyMessage(draft: Draft, target: string): string | undefined {
  const keys = getTargetOutletKeys(draft, target)
  const other = Object.values(draft.state.operations).find(
    (operation) => operation.target !== target && operation.outlets.some(({ ref }) => keys.has(outletKey(ref))),
  )
  return other === undefined ? undefined : `A power operation on ${other.target} is already using the same outlet.`
}

function listSwitchRefusals(draft: Draft, order: SwitchOrder, target: string): Hold<GuardCode>[] {
  const hostPolicy = resolveTargetPolicy(draft.state, target)
  if (hostPolicy === undefined) return []
  const runningOperation = findTargetOperation(draft.state, target)
  return listPowerCutHolds(draft.state, hostPolicy, 'operator', draft.now).filter(({ code }) => {
    if (code === 'protected-outlet') return !order.protected
    // An "off" request may replace a running power cycle of the same host. A request for a second power cycle is
    // refused.
    return code !== 'cycle-in-flight' || runningOperation === undefined || order.goal !== 'off'
  })
}

function isTurnedOffByWatchdog({ state }: Draft, target: string): boolean {
  const hostPolicy = resolveTargetPolicy(state, target)
  return (
    findTargetOperation(state, target) !== undefined ||
    (hostPolicy !== undefined && isKeptOffOnRequest(state, hostPolicy))
  )
}

/**
 * Reports whether a host is down although its outlets are on, in which case an ON command would have no effect. Returns
 * false if this is uncertain.
 *
 * The host may be down because an outlet was turned off after it was last read. The outlet state must therefore be
 * newer than the host's last reply, unless the host is known to have shut down cleanly.
 */
function isPoweredButDown(draft: Draft, host: HostPolicy): boolean {
  const { state, now } = draft
  const liveState = state.liveHosts[host.name]
  if (liveState === undefined || isTurnedOffByWatchdog(draft, host.name)) return false
  if (requestsForTarget(state, host.name).some(({ goal }) => goal === 'off')) return false
  const isShutDown = getPresence(state, host, now).stop?.kind === 'shut-down'
  if (liveState.verdict !== 'down' && !(isShutDown && liveState.failures > 0)) return false
  // If the BMC or an outlet reports that the machine is off, an ON command can start it.
  if (listHostOutlets(host).some((ref) => state.outlets[outletKey(ref)]?.manuallyOffSince !== undefined)) return false
  const { intervalMs, deviceCheckMs } = state.policy
  return (host.levels[0] ?? []).every(({ device, outlet }) => {
    const { reachable, identityOk, readings } = state.liveDevices[device] ?? {}
    const reading = readings?.[outlet]
    if (reachable !== true || identityOk === false || reading?.state !== 'on') return false
    if (elapsedMs(reading.at, now) > 2 * deviceCheckMs) return false
    return isShutDown || liveState.lastLifeAt === undefined || elapsedMs(liveState.lastLifeAt, reading.at) > intervalMs
  })
}

/**
 * Uses Wake-on-LAN to start a host whose outlets are already on. Refuses the request if that is not possible.
 * The alternative would be a power cycle, which the operator must request explicitly.
 */
function wakePoweredHost(draft: Draft, order: SwitchOrder, host: HostPolicy): void {
  const { name } = host
  if (wakeOnRequest(draft, host)) {
    draft.updateHostRecord(name, { bootGraceUntil: addMs(draft.now, host.bootGraceMs) })
    return confirmWaking(draft, order, host)
  }
  const graceUntil = draft.state.hosts[name]?.bootGraceUntil
  const bootingNote =
    graceUntil === undefined || isReached(graceUntil, draft.now)
      ? ''
      : ' It was switched on recently and may still be booting.'
  const sentence = `${name} is not responding, but its power is already on and it has no wakeOnLan setting.${bootingNote} To start it, power-cycle it: \`proxmox-watchdog outlets cycle ${name}\`.`
  refuseOperatorRequest(draft, order, 'needs-cycle', sentence, name)
}

/** Wakes a host that has no power device. */
function wakeHostOnRequest(draft: Draft, order: SwitchOrder, host: HostPolicy): void {
  const { name } = host
  if (!wakeOnRequest(draft, host)) {
    return refuseOperatorRequest(
      draft,
      order,
      'unmapped',
      `No power device is configured for ${name}, so the watchdog only monitors it.`,
      name,
    )
  }
  confirmWaking(draft, order, host)
}

function confirmWaking(draft: Draft, order: SwitchOrder, host: HostPolicy): void {
  const { name } = host
  draft.report('claim-made', `${order.by} asked for ${name} to be turned on: ${stripFinalPeriod(order.reason)}.`, {
    host: name,
  })
  const needsAdvice = host.levels.length > 0 && !canWakeDirectly(draft.state, host)
  const advice = needsAdvice ? ` If it stays off, run \`proxmox-watchdog outlets cycle ${name}\`.` : ''
  respondToOperator(draft, true, 'turning-on', `${name} is being started with Wake-on-LAN.${advice}`)
}

function turnOn(draft: Draft, order: SwitchOrder, target: string): void {
  endEarlierRequests(draft, target)
  createOperatorRequest(draft, order, target, { goal: 'on', until: { at: addMs(draft.now, POWER_ON_REQUEST_TTL_MS) } })
  respondToOperator(draft, true, 'turning-on', `${order.target} is being turned on.`)
}

/**
 * Ends earlier operator requests for the same outlets, so that only the latest request applies. This includes both
 * requests for a host and requests for a single outlet.
 */
function endEarlierRequests(draft: Draft, target: string): void {
  const keys = getTargetOutletKeys(draft, target)
  for (const request of Object.values(draft.state.requests)) {
    if (request.purpose !== 'operator' || request.goal === 'hands-off') continue
    const overlaps =
      request.target === target || [...getTargetOutletKeys(draft, request.target)].some((key) => keys.has(key))
    if (overlaps) endRequest(draft, request.id)
  }
}

function getTargetOutletKeys(draft: Draft, target: string): Set<string> {
  return new Set((resolveTargetPolicy(draft.state, target)?.levels.flat() ?? []).map(outletKey))
}

function turnOff(draft: Draft, order: SwitchOrder, target: string): void {
  if (order.untilMs === undefined) {
    return refuseOperatorRequest(
      draft,
      order,
      'end-missing',
      'Specify how long the power should stay off, for example --for 2h or --until-released.',
      target,
    )
  }
  const until = order.untilMs === 'release' ? 'release' : { at: addMs(draft.now, order.untilMs) }
  endEarlierRequests(draft, target)
  createOperatorRequest(draft, order, target, { goal: 'off', until })
  const durationPhrase =
    order.untilMs === 'release' ? 'until it is turned on manually' : `for ${formatDurationText(order.untilMs)}`
  respondToOperator(draft, true, 'turning-off', `${order.target} is being turned off ${durationPhrase}.`)
}

function requestPowerCycle(draft: Draft, order: SwitchOrder, target: string): void {
  const verify = order.verify === true
  if (verify && findHostPolicy(draft.state, target) === undefined) {
    return refuseOperatorRequest(
      draft,
      order,
      'unknown-host',
      `${order.target} is not a configured host, so its outlet cannot be verified.`,
    )
  }
  const holdMs = order.holdMs ?? (verify ? VERIFICATION_OFF_TIME_MS : undefined)
  createOperatorRequest(draft, order, target, {
    goal: 'cycle',
    until: { at: addMs(draft.now, POWER_ON_REQUEST_TTL_MS) },
    holdMs,
    ...(verify ? { verifiesMapping: true } : {}),
  })
  respondToOperator(draft, true, 'cycling', `Starting a ${verify ? 'supervised ' : ''}power cycle of ${order.target}.`)
}

function createOperatorRequest(
  draft: Draft,
  order: SwitchOrder,
  target: string,
  fields: Pick<PowerRequest, 'goal' | 'until'> & Partial<PowerRequest>,
): void {
  createRequest(draft, {
    target,
    purpose: 'operator',
    by: order.by,
    reason: order.reason,
    blocks: fields.goal === 'off' ? ['recovery'] : [],
    ...(order.protected ? { overridesProtected: true } : {}),
    ...fields,
  })
  // Emit an event with the operator's name, because the power operation's own events do not include it.
  const action =
    order.goal === 'cycle' ? `a power cycle of ${order.target}` : `${order.target} to be turned ${order.goal}`
  draft.report('claim-made', `${order.by} asked for ${action}: ${stripFinalPeriod(order.reason)}.`, { host: target })
}

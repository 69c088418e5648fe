import { formatDurationText, formatList } from '../format.ts'
import { findHostPolicy } from '../power/arbiter.ts'
import { listOutletConflicts } from '../power/outlet-conflicts.ts'
import { createRequest, endRequest, listMaintenanceRequests, requestMaintenance } from '../power/requests.ts'
import { findDrain } from '../queries/active-update.ts'
import type { Draft } from '../state/draft.ts'
import { getHostRecord } from '../state/initial.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { OperatorRequest } from '../state/types.ts'
import { addMs } from '../time.ts'
import { handlePostponeRequest, listPauseWarnings } from './postpone-order.ts'
import { acceptWithWarnings, refuseOperatorRequest, respondToOperator, unknownHostMessage } from './respond.ts'
import { handleSwitchRequest } from './switch-order.ts'

/** Carries out an operator's request or refuses it with a reason. Each request gets exactly one response. */
export function handleOperatorRequest(draft: Draft, order: OperatorRequest): void {
  switch (order.order) {
    case 'switch':
      return handleSwitchRequest(draft, order)
    case 'pause':
      return pauseRecovery(draft, order)
    case 'resume':
      return resumeRecovery(draft, order)
    case 'postpone':
      return handlePostponeRequest(draft, order)
    case 'maintenance':
      return startMaintenance(draft, order)
    case 'maintenance-end':
      return endMaintenance(draft, order)
    case 'clear-lockout':
      return clearLockout(draft, order)
    case 'accept-device':
      return acceptDevice(draft, order)
  }
}

/** Refuses the request and returns false if the target is neither `*` nor a configured host. */
function requireKnownHost(draft: Draft, order: OperatorRequest, target: string): boolean {
  if (target === '*' || findHostPolicy(draft.state, target) !== undefined) return true
  refuseOperatorRequest(draft, order, 'unknown-host', unknownHostMessage(draft, target))
  return false
}

function pauseRecovery(draft: Draft, order: Extract<OperatorRequest, { order: 'pause' }>): void {
  if (!requireKnownHost(draft, order, order.target)) return
  createRequest(draft, {
    target: order.target,
    purpose: 'operator',
    by: order.by,
    reason: order.reason,
    goal: 'hands-off',
    blocks: ['recovery', 'update'],
    until: order.forMs === undefined ? 'release' : { at: addMs(draft.now, order.forMs) },
  })
  const targetLabel = order.target === '*' ? 'all hosts' : order.target
  const durationPhrase = order.forMs === undefined ? 'until resumed' : `for ${formatDurationText(order.forMs)}`
  const sentence = `Recovery of ${targetLabel} is paused ${durationPhrase}. A power cycle already in progress will finish.`
  draft.report('claim-made', `${order.by}: ${sentence}`, order.target === '*' ? {} : { host: order.target })
  acceptWithWarnings(draft, 'paused', sentence, listPauseWarnings(draft.state))
}

function resumeRecovery(draft: Draft, order: Extract<OperatorRequest, { order: 'resume' }>): void {
  if (!requireKnownHost(draft, order, order.target)) return
  const pauses = Object.values(draft.state.requests).filter(
    ({ purpose, goal, target }) => purpose === 'operator' && goal === 'hands-off' && target === order.target,
  )
  for (const { id } of pauses) endRequest(draft, id)
  const forcedDryRun = draft.state.meta.meta?.forcedDryRun
  if (order.target === '*' && forcedDryRun !== undefined) draft.updateMeta({ forcedDryRun: undefined })
  const targetLabel = order.target === '*' ? 'all hosts' : order.target
  const wasPaused = pauses.length > 0 || (order.target === '*' && forcedDryRun !== undefined)
  const sentence = wasPaused ? `Recovery of ${targetLabel} has resumed.` : `Recovery of ${targetLabel} was not paused.`
  if (wasPaused)
    draft.report('claim-ended', `${order.by}: ${sentence}`, order.target === '*' ? {} : { host: order.target })
  respondToOperator(draft, true, 'resumed', sentence)
}

function startMaintenance(draft: Draft, order: Extract<OperatorRequest, { order: 'maintenance' }>): void {
  if (!requireKnownHost(draft, order, order.host)) return
  requestMaintenance(draft, order)
  const sentence = `${order.host} is in maintenance for ${formatDurationText(order.forMs)}. It is still monitored, but will not be power-cycled.`
  draft.report('claim-made', `${order.by}: ${sentence}`, { host: order.host })
  respondToOperator(draft, true, 'maintenance', sentence)
}

function endMaintenance(draft: Draft, order: Extract<OperatorRequest, { order: 'maintenance-end' }>): void {
  if (!requireKnownHost(draft, order, order.host)) return
  const requests = listMaintenanceRequests(draft.state, order.host)
  for (const { id } of requests) endRequest(draft, id)
  const drainText = findDrain(draft.state, order.host)
    ? ' Its guests will move back once it has quorum and storage.'
    : ''
  const sentence =
    requests.length > 0
      ? `${order.host} is no longer in maintenance.${drainText}`
      : `${order.host} was not in maintenance.`
  if (requests.length > 0) draft.report('claim-ended', `${order.by}: ${sentence}`, { host: order.host })
  respondToOperator(draft, true, 'maintenance-ended', sentence)
}

function clearLockout(draft: Draft, order: Extract<OperatorRequest, { order: 'clear-lockout' }>): void {
  if (!requireKnownHost(draft, order, order.host)) return
  const record = getHostRecord(draft.state, order.host)
  const cleared: string[] = []
  if (record.lockout !== undefined) cleared.push('the lockout')
  if ((record.outage?.cycles ?? 0) > 0) cleared.push('the cycle counter')
  if (record.mappingSuspect !== undefined) cleared.push('the outlet mapping warning')
  if (cleared.length === 0)
    return respondToOperator(draft, true, 'nothing-to-clear', `${order.host} is not locked out.`)
  const outage =
    record.outage === undefined ? undefined : { ...record.outage, cycles: 0, wouldCycles: 0, wouldCycleAt: undefined }
  draft.updateHostRecord(order.host, { lockout: undefined, mappingSuspect: undefined, cycleTimes: [], outage })
  // This request cannot clear outlet conflicts, because they are derived from the device's outlets and their names.
  // List the remaining conflicts in the response.
  const host = findHostPolicy(draft.state, order.host)
  const conflicts = host === undefined ? [] : listOutletConflicts(draft.state, host).map(({ sentence }) => sentence)
  const sentence = `Cleared ${formatList(cleared)} for ${order.host}.`
  draft.report('lockout-cleared', `${order.by}: ${[sentence, ...conflicts].join(' ')}`, { host: order.host })
  acceptWithWarnings(draft, 'cleared', sentence, conflicts)
}

/** Deletes the pinned identity of a power device. The next successful poll pins the device's new identity. */
function acceptDevice(draft: Draft, order: Extract<OperatorRequest, { order: 'accept-device' }>): void {
  const device = getPolicyIndex(draft.state.policy).device(order.device)
  if (device === undefined) {
    const names = draft.state.policy.devices.map(({ name }) => name)
    return refuseOperatorRequest(
      draft,
      order,
      'unknown-device',
      `There is no power device named ${order.device}. Configured devices: ${formatList(names) || 'none'}.`,
    )
  }
  const operation = Object.values(draft.state.operations).find(
    ({ phase, outlets }) => phase === 'checking' && outlets.some(({ ref }) => ref.device === order.device),
  )
  if (operation !== undefined) {
    return refuseOperatorRequest(
      draft,
      order,
      'cycle-in-flight',
      `A power operation on ${operation.target} is using ${order.device} right now.`,
    )
  }
  draft.put('pins', order.device, undefined)
  const deviceState = draft.state.liveDevices[order.device]
  if (deviceState !== undefined) draft.put('liveDevices', order.device, { ...deviceState, identityOk: undefined })
  const sentence = `The identity of ${order.device} will be recorded the next time the device responds.`
  const warning = 'Verify the outlet of each connected host: `proxmox-watchdog outlets verify HOST`.'
  draft.report('identity-accepted', `${order.by}: ${sentence} ${warning}`, { device: order.device })
  for (const host of getPolicyIndex(draft.state.policy).hostsOnDevice(order.device)) {
    const suspect = {
      at: draft.now,
      sentence: `${order.device} was replaced, and ${host.name}’s outlet has not been verified yet.`,
    }
    draft.updateHostRecord(host.name, {
      mappingSuspect: suspect,
      mappingVerifiedAt: undefined,
      provenOutlets: undefined,
      loadTestedMapping: undefined,
    })
  }
  acceptWithWarnings(draft, 'accepted', sentence, [warning])
}

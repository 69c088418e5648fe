import { MINUTE } from '../../checks/frame/check.ts'
import type { EventCode } from '../../codes.ts'
import { formatDurationText } from '../../format.ts'
import { formatOutletSubject } from '../../power/arbiter.ts'
import { hostsOnOutlet } from '../../power/outlets.ts'
import { formatOutletList, isRecoveryTestPowerCut, outletKey, type PowerOperation } from '../../state/features/power.ts'
import { type Instant, isReached } from '../../time.ts'
import type { AlertContext } from './condition.ts'
import { getRaisedAlertDescription, isRaised, targetDisplayName } from './condition.ts'
import type { OwnAlert } from './declaration.ts'
import { createUnhealthyHostEvaluator, getHostState, healthChanged } from './host-conditions.ts'
import { hasCommittedPowerOff, isFullPowerCycle, isPowerOnOverdue } from './operation-progress.ts'

/**
 * Marks an alert subject as an orphaned outlet. An outlet is orphaned if it was left off and its device is no longer
 * configured.
 */
export const ORPHANED_OUTLET_PREFIX = 'orphan:'
/** The events that describe how a power operation ended. */
const OPERATION_END_EVENTS: readonly EventCode[] = [
  'cycle-done',
  'cycle-failed',
  'cycle-abandoned',
  'switched-on',
  'claim-made',
  'cycle-fallback',
]

export const OPERATION_ALERTS = {
  ProxmoxPowerCycle: {
    severity: 'critical',
    stake: 'availability',
    about: 'target',
    kind: 'condition',
    means:
      'A host is being power-cycled. The alert resolves when all of its outlets are confirmed to be back on, or the host responds without that confirmation.',
    forMs: 0,
    keepFiringMs: 0,
    everyTime: true,
    trigger: 'operation',
    hasInputChanged: (before, after) => before.operations !== after.operations || before.liveHosts !== after.liveHosts,
    evaluate: (context, target, record) => {
      const operation = context.findActiveOperation(target)
      // A recovery test deliberately cuts the power of a drained host, so it must not fire this alert.
      if (operation === undefined || isRecoveryTestPowerCut(operation)) return 'over'
      if (!isFullPowerCycle(operation) || !hasCommittedPowerOff(operation)) return 'over'
      if (!isPowerOnOverdue(context, operation)) return 'holds'
      // The cycle is not announced again if its host fails once more before the ON is confirmed.
      return record === undefined ? 'over' : evaluateOverduePowerOn(context, operation)
    },
    // The summary has no verb, because it is shown both while the alert fires and after it resolves.
    summary: (_context, target) => `Power cycle of ${targetDisplayName(target)}`,
    describe(context, target) {
      const operation = context.findActiveOperation(target)
      if (operation === undefined) return ''
      const { state } = context
      const cycles = operation.purpose === 'recovery' ? state.hosts[target]?.outage?.cycles : undefined
      const count = cycles === undefined ? '' : ` (cycle ${cycles} of ${state.policy.maxCyclesPerOutage})`
      return `${formatOutletSubject(operation)} being turned off for ${formatDurationText(operation.holdMs)}${count}${describeRequester(context, operation)}: ${operation.reason}.`
    },
    describeResolution(context, target) {
      const message =
        operationEndMessage(context, target) ?? `The power cycle of ${targetDisplayName(target)} has finished.`
      const abortReason = Object.values(context.previousState.operations).find(
        (operation) => operation.target === target,
      )?.aborted
      return abortReason === undefined ? message : `${message} It was aborted: ${abortReason.sentence}`
    },
  },
  ProxmoxPowerCycleFailed: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'raised',
    means: 'A power cycle failed because the dead host could not be powered off.',
    forMs: 0,
    keepFiringMs: 0,
    onEvent: (context, { code, host, sentence }) =>
      code === 'cycle-failed' && host !== undefined && context.host(host) !== undefined
        ? { subject: host, holds: true, sentence }
        : undefined,
    hasInputChanged: (before, after, host) =>
      before.operations !== after.operations || healthChanged(before, after, host),
    evaluate: createUnhealthyHostEvaluator((context, host, _now, record) => {
      if (!isRaised(record)) return 'over'
      const operation = context.findActiveOperation(host.name)
      return operation !== undefined && operation.phase !== 'checking' ? 'over' : 'holds'
    }),
    summary: (_context, host) => `The power cycle of ${host} failed`,
    describe: (_context, _host, record) => getRaisedAlertDescription(record),
    describeResolution: (context, host) =>
      getHostState(context, host).now?.verdict === 'up'
        ? `${host} is responding again.`
        : `${host} is being power-cycled again.`,
  },
  ProxmoxOutletNotOn: {
    severity: 'emergency',
    about: 'target',
    kind: 'condition',
    means: 'An outlet that the watchdog turned off cannot be turned on, or has been off for too long.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'operation',
    onEvent(_context, { code, host, device, outlet = '', sentence }) {
      if (code !== 'breadcrumb-orphaned') return undefined
      const key = device === undefined ? '' : outletKey({ device, outlet })
      const facts = host === undefined ? undefined : { hosts: [host] }
      return { subject: `${ORPHANED_OUTLET_PREFIX}${key}`, holds: true, sentence, facts }
    },
    resolveAtStart: (_isTakeover, subject) => (subject.startsWith(ORPHANED_OUTLET_PREFIX) ? '' : undefined),
    hasInputChanged: (before, after) =>
      before.operations !== after.operations ||
      before.liveDevices !== after.liveDevices ||
      before.liveHosts !== after.liveHosts,
    evaluate(context, subject, record) {
      if (subject.startsWith(ORPHANED_OUTLET_PREFIX))
        return isRaised(record) && !isOrphanedOutletOn(context, subject)
          ? evaluateLackOfPower(context, record?.raised?.facts?.hosts?.[0])
          : 'over'
      const operation = context.findActiveOperation(subject)
      return operation !== undefined && isPowerOnOverdue(context, operation)
        ? evaluateOverduePowerOn(context, operation)
        : 'over'
    },
    summary(_context, subject) {
      if (!subject.startsWith(ORPHANED_OUTLET_PREFIX))
        return `${targetDisplayName(subject)} has to be turned on manually`
      const key = subject.slice(ORPHANED_OUTLET_PREFIX.length)
      return key === ''
        ? 'Check the outlets: one that the watchdog turned off may still be off'
        : `Outlet ${key} has to be turned on manually`
    },
    describe(context, subject, record) {
      if (subject.startsWith(ORPHANED_OUTLET_PREFIX)) return getRaisedAlertDescription(record)
      const operation = context.findActiveOperation(subject)
      if (operation === undefined) return ''
      const pendingOutlets = operation.outlets.filter(({ step }) => step !== 'on')
      const errorMessage =
        pendingOutlets.find(({ lastError }) => lastError !== undefined)?.lastError?.sentence ??
        'The power is still off.'
      return `Turn ${formatOutletList(pendingOutlets)} on manually. The watchdog turned the power off, and keeps trying to restore it: ${errorMessage}`
    },
    describeResolution(context, subject) {
      if (subject.startsWith(ORPHANED_OUTLET_PREFIX)) return 'There are no more outlets waiting to be turned on.'
      const operation = context.findActiveOperation(subject)
      if (operation?.kind === 'off')
        return `${targetDisplayName(subject)} will stay off as requested: ${operation.reason}.`
      if (operation !== undefined && isPowerOnOverdue(context, operation))
        return `${targetDisplayName(subject)} is responding again. The watchdog keeps trying to turn on ${formatOutletList(operation.outlets)}.`
      return (
        operationEndMessage(context, subject) ?? `All outlets for ${targetDisplayName(subject)} are confirmed to be on.`
      )
    },
  },
} satisfies Record<string, OwnAlert>

function evaluateOverduePowerOn(context: AlertContext, { outlets, turningOnSince, mustBeOnBy }: PowerOperation) {
  const [host] = outlets.flatMap(({ ref }) => hostsOnOutlet(context.state, ref))
  return evaluateLackOfPower(context, host?.name, turningOnSince ?? mustBeOnBy)
}

/** A host that has replied after `since` has power, whatever its power device says. */
function evaluateLackOfPower(context: AlertContext, host = '', since?: Instant) {
  const { hosts, liveHosts } = context.state
  // With a suspect mapping, the outlet may belong to another machine, which is still off.
  if (context.host(host) === undefined || hosts[host]?.mappingSuspect !== undefined) return 'holds'
  const { lastLifeAt, verdict, failures = 0, unknownRounds = 0 } = liveHosts[host] ?? {}
  // After a restart, the first round of probes decides.
  if (lastLifeAt === undefined) return failures + unknownRounds === 0 ? 'unsure' : 'holds'
  const hasReplied = since === undefined || isReached(since, lastLifeAt)
  return hasReplied && (verdict !== 'down' || failures === 0) ? 'over' : 'holds'
}

function isOrphanedOutletOn(context: AlertContext, subject: string): boolean {
  const [device = '', ...outlet] = subject.slice(ORPHANED_OUTLET_PREFIX.length).split('/')
  const deviceState = context.state.liveDevices[device]
  return deviceState?.identityOk === true && deviceState.readings[outlet.join('/')]?.state === 'on'
}

function describeRequester({ state }: AlertContext, operation: PowerOperation): string {
  if (operation.purpose === 'recovery') return ''
  return `, at the request of ${state.requests[operation.request.id]?.by ?? operation.purpose}`
}

/**
 * Returns the message that describes how the target's power operation ended. Returns undefined unless the operation
 * ended while the current input was processed.
 */
function operationEndMessage({ draft }: AlertContext, target: string): string | undefined {
  return draft.events.findLast(({ host, code }) => host === target && OPERATION_END_EVENTS.includes(code))?.sentence
}

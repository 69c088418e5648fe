import type { ConditionResult } from '../../alert-catalog/built-in-types.ts'
import { toRecordKey } from '../../alert-catalog/names.ts'
import { MINUTE } from '../../checks/frame/check.ts'
import type { EventCode } from '../../codes.ts'
import { formatDurationText, formatList } from '../../format.ts'
import {
  activePowerOutage,
  findUpsUnitPolicy,
  getPowerSource,
  getReasonToIgnoreUps,
  getStatusReading,
  hasFreshStatus,
  reportsOutputOff,
} from '../../queries/supply.ts'
import { isPlanObstacle } from '../../risk-catalog/outputs.ts'
import { describeRisk } from '../../risk-catalog/risk.ts'
import type { HostProgress, LiveUpsState } from '../../state/features/ups.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { UpsUnitPolicy } from '../../state/ups-policy.ts'
import { UPS_PROBLEMS, type UpsProblem } from '../../ups/battery/units.ts'
import { findInsufficientRuntimeRisk, listPlanRisks } from '../../ups/risks.ts'
import { computeBatteryBudget } from '../../ups/timing/budget.ts'
import type { AlertContext, Condition } from './condition.ts'
import { firstClause, notice, type OwnAlert, warnIfEventDoes } from './declaration.ts'

const upsChanged: Condition['hasInputChanged'] = (before, after) =>
  before.upsUnits !== after.upsUnits || before.liveUps !== after.liveUps
const outagesChanged: Condition['hasInputChanged'] = (before, after) => before.powerOutages !== after.powerOutages
/**
 * Detects changes to the cluster data that the power failure plan uses. UPS changes are ignored, because the plan is
 * too expensive to evaluate on every UPS poll.
 */
const powerSitesChanged: Condition['hasInputChanged'] = (before, after) => before.powerSites !== after.powerSites

export const POWER_ALERTS = {
  PowerFailure: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    means: 'A power failure has started, changed or ended. The notification says what the watchdog will do next.',
    events: ['power-outage-begun', 'power-outage-urgent', 'power-returning', 'power-relapsed'],
    summary: firstClause,
  }),
  PowerFailureStage: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    means: 'A stage of the power failure plan is shutting down the listed hosts and guests, or has been rescheduled.',
    events: ['power-stage-begun', 'power-stage-would-begin', 'power-stage-moved', 'power-stage-deferred'],
    summary: firstClause,
  }),
  PowerFailureHost: notice({
    severity: 'warning',
    about: 'host',
    means: 'A host is being shut down because of a power failure, stays up after all, or has come back up afterwards.',
    events: ['power-node-shutting-down', 'power-node-spared', 'power-node-back'],
    summary: (host, _message, code) => {
      if (code === 'power-node-back') return `${host} is back after the power failure`
      if (code === 'power-node-spared') return `${host} stays up, because mains power is back`
      return `${host} is being shut down because of a power failure`
    },
  }),
  PowerFailureTrouble: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    means: 'A step of the power failure plan has failed, or is left to you.',
    events: [
      'power-ha-refused',
      'power-guest-held-up',
      'power-guest-left',
      'power-node-left-off',
      'power-mains-unwatched',
      'power-plan-not-saved',
      'power-guest-not-back',
    ],
    refine: (context, event) => (event.code === 'power-node-left-off' ? warnIfEventDoes(context, event) : {}),
    summary: firstClause,
  }),
  PowerFailureOver: notice({
    severity: 'warning',
    about: 'watchdog',
    means:
      'Power has been restored. The report lists the time on battery, the energy used, the hosts that were shut down, and anything that did not come back.',
    events: ['power-outage-over'],
    summary: () => 'The power failure is over',
  }),
  PowerNodeNotOff: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means:
      'A host still responds or draws power after being asked to shut down, and may lose power while it is running.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'outageHost',
    hasInputChanged: outagesChanged,
    evaluate: createOutageHostEvaluator(({ step }) => (step === 'not-off' ? 'holds' : 'over')),
    summary: (_context, host) => `${host} did not shut down in time`,
    quotesEvent: true,
    describe: (context, host) =>
      lastEventMessage(context, 'power-node-not-off', host) ??
      `The watchdog will keep retrying while the battery lasts, and the rest of the power failure plan will continue.`,
    describeResolution: (context, host) =>
      lastEventMessage(context, 'power-node-off', host) ?? `The power failure plan is no longer waiting for ${host}.`,
  },
  PowerHostNotBack: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means: 'A host that was shut down for a power failure is still down after every start method has been tried.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'outageHost',
    hasInputChanged: outagesChanged,
    evaluate: createOutageHostEvaluator(({ lateReported, step }) =>
      lateReported === true && step === 'starting' ? 'holds' : 'over',
    ),
    summary: (_context, host) => `${host} has not come back after the power failure`,
    quotesEvent: true,
    describe: (context, host) =>
      lastEventMessage(context, 'power-node-not-back', host) ??
      'All attempts to start the host have failed. Press its power button.',
    describeResolution: (context, host) =>
      lastEventMessage(context, 'power-node-back', host) ?? `The normal recovery rules now apply to ${host}.`,
  },
  PowerReturnStuck: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'condition',
    means:
      'Mains power is back, but restoring hosts, HA, Ceph, guests or replication is taking too long. The watchdog keeps trying for a day.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'outage',
    hasInputChanged: outagesChanged,
    evaluate({ state }) {
      const outage = activePowerOutage(state)
      return outage?.phase === 'returning' && outage.notBackReported === true ? 'holds' : 'over'
    },
    summary: () => 'The site has not fully recovered after the power failure',
    quotesEvent: true,
    describe: (context) => lastEventMessage(context, 'power-return-stuck') ?? 'Check in Proxmox what is still down.',
    describeResolution: (context) => lastEventMessage(context, 'power-outage-over') ?? 'The power failure is over.',
  },
  PowerPlanImpossible: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'condition',
    means: 'The configured power failure plan would not work if mains failed now.',
    forMs: 2 * MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'powerPlan',
    describeEnd: () => 'The power failure plan is no longer configured.',
    hasInputChanged: (before, after) =>
      before.powerSites !== after.powerSites ||
      getClusterFeeds(before).loginFailures !== getClusterFeeds(after).loginFailures,
    evaluate({ state }, _subject, record) {
      if (state.policy.ups === undefined) return 'ended'
      if (seriousPlanRisks(state).length > 0) return 'holds'
      const hasLogins = state.policy.ups.hosts.some(
        ({ hasOwnSsh, shutdownBy }) => hasOwnSsh && shutdownBy.includes('ssh'),
      )
      const isUntested = hasLogins && getClusterFeeds(state).loginFailures === undefined
      return isUntested && record?.state === 'firing' ? 'unsure' : 'over'
    },
    summary: () => 'The power failure plan cannot be carried out as configured',
    describe: ({ state }) => seriousPlanRisks(state).join(' '),
    describeResolution: () => 'The power failure plan can be carried out again.',
  },
  UpsOnBattery: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS is on battery.',
    forMs: 30_000,
    keepFiringMs: 0,
    trigger: 'ups',
    hasInputChanged: upsChanged,
    evaluate: createUpsEvaluator((context, unit) => {
      const supply = getPowerSource(context.state, unit, context.now)
      if (supply === 'battery') return 'holds'
      return supply === 'mains' || getReasonToIgnoreUps(context.state, unit, context.now) !== undefined
        ? 'over'
        : 'unsure'
    }),
    summary: (_context, ups) => `UPS ${ups} is on battery`,
    describe: ({ state }, ups) =>
      `It powers ${describePoweredHosts(state, ups)}.${describeRemainingBattery(state, ups)}`,
    describeResolution({ state }, ups) {
      const reportsOnline = state.liveUps[ups]?.heard?.status.includes('OL') === true
      return reportsOnline ? `UPS ${ups} is on mains again.` : `UPS ${ups} is no longer on battery.`
    },
  },
  UpsLowBattery: {
    severity: 'critical',
    stake: 'availability',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS battery is low. Everything that the UPS powers is being shut down now.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'ups',
    hasInputChanged: upsChanged,
    evaluate: createUpsEvaluator(({ state }, { name }) => (state.upsUnits[name]?.low === true ? 'holds' : 'over')),
    summary: (_context, ups) => `The battery of UPS ${ups} is low`,
    describe: ({ state }, ups) =>
      `It powers ${describePoweredHosts(state, ups)}.${describeRemainingBattery(state, ups)}`,
    describeResolution: (_context, ups) => `The battery of UPS ${ups} is no longer low.`,
  },
  UpsNotHeard: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS is not responding: a power failure would not be noticed, and host recovery is temporarily delayed.',
    forMs: 30_000,
    keepFiringMs: 0,
    trigger: 'ups',
    hasInputChanged: upsChanged,
    // If the UPS has reported that its output is off, the UpsOff alert fires instead of this one.
    evaluate: createUpsEvaluator(({ state, now }, unit, upsState) =>
      hasFreshStatus(state, unit, now) || reportsOutputOff(upsState) ? 'over' : 'holds',
    ),
    summary: (_context, ups) => `UPS ${ups} is not responding`,
    describe({ state, now }, ups) {
      const unit = state.policy.ups?.units.find(({ name }) => name === ups)
      const isOnBattery = unit !== undefined && getPowerSource(state, unit, now) === 'battery'
      const assumption = isOnBattery
        ? ' It was on battery when it last responded, so the watchdog assumes that it still is.'
        : ''
      return `${state.liveUps[ups]?.reading.sentence ?? 'It has never responded.'}${assumption}`
    },
    describeResolution: (_context, ups) => `UPS ${ups} is responding again.`,
  },
  UpsLoginRefused: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means:
      'upsd rejected the watchdog’s LOGIN command, so the NUT primary may cut the power while the hosts are still shutting down.',
    forMs: 30_000,
    keepFiringMs: 0,
    trigger: 'ups',
    hasInputChanged: upsChanged,
    evaluate: createUpsEvaluator((_context, _unit, { reading }) => {
      if (reading.loginRefused !== undefined) return 'holds'
      return reading.hearing === 'heard' ? 'over' : 'unsure'
    }),
    summary: (_context, ups) => `UPS ${ups} may cut the power before the hosts have shut down`,
    describe: ({ state }, ups) =>
      `${state.liveUps[ups]?.reading.loginRefused ?? ''} The NUT primary does not know about the hosts, and may cut the power while they are running.`,
    describeResolution: (_context, ups) => `The watchdog is now logged in to UPS ${ups}.`,
  },
  UpsReplaceBattery: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS needs a new battery.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition('replace-battery', 'needs a new battery', 'The UPS no longer reports a worn battery.'),
  },
  UpsOverload: {
    severity: 'critical',
    stake: 'availability',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS is overloaded.',
    forMs: 5_000,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition('overload', 'is overloaded', 'The UPS is no longer overloaded.'),
  },
  UpsBypass: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS is on bypass: its hosts run directly on mains and would lose power immediately in a power failure.',
    forMs: 30_000,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition('bypass', 'is on bypass and provides no protection', 'The UPS is no longer on bypass.'),
  },
  UpsOff: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS reports that its output is off. Many UPSes do not report mains status in this state.',
    forMs: 30_000,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition('off', 'reports that it is off', 'The UPS no longer reports that it is off.'),
  },
  UpsAlarm: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS reports an alarm, such as a missing battery or a failed fan.',
    // Some healthy UPSes raise the flag for a minute every day. The event `ups-alarm` records that too.
    forMs: 5 * MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition('alarm', 'reports an alarm', 'The UPS alarm has cleared.'),
  },
  UpsTestFailed: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means: 'A UPS did not pass its last self-test.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'ups',
    ...upsProblemCondition(
      'test-failed',
      'did not pass its self-test',
      'The UPS no longer reports a failed self-test.',
    ),
  },
  UpsBudgetTooSmall: {
    severity: 'warning',
    about: 'ups',
    kind: 'condition',
    means:
      'A UPS does not have enough battery runtime to shut down the hosts that it powers, even if the plan began at once.',
    forMs: 5 * MINUTE,
    keepFiringMs: 5 * MINUTE,
    trigger: 'upsInPlan',
    hasInputChanged: powerSitesChanged,
    evaluate: createUpsEvaluator((context, unit) => {
      const { state, now } = context
      // Do not evaluate the alert on battery power. The power failure plan already accounts for the remaining runtime.
      if (getPowerSource(state, unit, now) !== 'mains' || !hasFreshStatus(state, unit, now)) return 'unsure'
      if (describeRuntimeShortfall(state, unit.name) !== undefined)
        return isRecharging(context, unit.name) ? 'unsure' : 'holds'
      const isFiring = state.alerts[toRecordKey('UpsBudgetTooSmall', unit.name)]?.state === 'firing'
      return isFiring && hasNarrowReserve(state, unit.name) ? 'unsure' : 'over'
    }),
    summary: (_context, ups) => `The battery of UPS ${ups} would not last through a shutdown`,
    describe: ({ state }, ups) => describeRuntimeShortfall(state, ups) ?? '',
    describeResolution: (_context, ups) => `UPS ${ups} now has enough runtime for the power failure plan.`,
  },
  UpsForcedShutdown: notice({
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    means: 'A UPS or `upsmon -c fsd` has announced a power cut.',
    events: ['ups-forced-shutdown'],
    summary: firstClause,
  }),
  UpsForcedShutdownLatched: notice({
    severity: 'warning',
    about: 'watchdog',
    means:
      'The forced-shutdown flag (FSD) was already set when the watchdog or its machine started. The watchdog ignores it to avoid a shutdown loop.',
    events: ['ups-fsd-latched'],
    summary: firstClause,
  }),
} satisfies Record<string, OwnAlert>

/**
 * Returns the serious problems with the power failure plan, except insufficient battery runtime, which has its own
 * alert.
 */
function seriousPlanRisks(state: State): readonly string[] {
  const { ups } = state.policy
  if (ups === undefined) return []
  return listPlanRisks(state, ups)
    .filter((risk) => isPlanObstacle(risk) && risk.code !== 'too-short')
    .map(describeRisk)
}

/** The runtime follows the load. The alert would flap if it ended with less than this share of the runtime to spare. */
const MIN_RESERVE_RATIO = 0.1

function hasNarrowReserve(state: State, unit: string): boolean {
  const { ups } = state.policy
  const { marginMs = 0, runtimeMs = 0 } = (ups && computeBatteryBudget(state, ups, unit)) ?? {}
  return marginMs < runtimeMs * MIN_RESERVE_RATIO
}

const MAX_RECHARGE_MS = 12 * 60 * MINUTE
const CHARGED_PERCENT = 90

/** The runtime of a battery that a power failure has drained says nothing about its size. */
function isRecharging(context: AlertContext, unit: string): boolean {
  const { restoredAt } = context.state.upsUnits[unit] ?? {}
  const { chargePercent = CHARGED_PERCENT } = context.state.liveUps[unit]?.heard ?? {}
  return restoredAt !== undefined && context.elapsedMs(restoredAt) < MAX_RECHARGE_MS && chargePercent < CHARGED_PERCENT
}

function describeRuntimeShortfall(state: State, unit: string): string | undefined {
  const { ups } = state.policy
  if (ups === undefined) return undefined
  return findInsufficientRuntimeRisk(state, ups, unit)?.sentence
}

function createUpsEvaluator(
  evaluate: (context: AlertContext, unit: UpsUnitPolicy, upsState: LiveUpsState) => ConditionResult,
): Condition['evaluate'] {
  return (context, name) => {
    const { ups } = context.state.policy
    const unit = ups === undefined ? undefined : findUpsUnitPolicy(ups, name)
    if (unit === undefined) return 'ended'
    const upsState = context.state.liveUps[name]
    // Leave the alert unchanged until the UPS has been polled at least once since the watchdog started.
    return upsState === undefined ? 'unsure' : evaluate(context, unit, upsState)
  }
}

/** Builds a condition that is true for as long as a UPS reports the given problem. */
function upsProblemCondition(problem: UpsProblem, summary: string, resolution: string): Condition {
  const { isPresent, describe } = UPS_PROBLEMS[problem]
  return {
    hasInputChanged: upsChanged,
    evaluate: createUpsEvaluator((_context, _unit, upsState) => {
      const reading = getStatusReading(upsState)
      return reading === undefined ? 'unsure' : isPresent(reading) ? 'holds' : 'over'
    }),
    summary: (_context, ups) => `UPS ${ups} ${summary}`,
    describe({ state }, ups) {
      const reading = getStatusReading(state.liveUps[ups])
      const statusText =
        reading === undefined ? '' : `It ${describe(reading)}. Its status is ${reading.status.join(' ')}.`
      return `${statusText}${describeRemainingBattery(state, ups)}`
    },
    describeResolution: () => resolution,
  }
}

function createOutageHostEvaluator(evaluate: (host: HostProgress) => ConditionResult): Condition['evaluate'] {
  return ({ state }, name) => {
    const host = activePowerOutage(state)?.hosts[name]
    return host === undefined ? 'over' : evaluate(host)
  }
}

function describePoweredHosts(state: State, unit: string): string {
  const hosts = state.policy.ups?.hosts.filter(({ units }) => units.includes(unit)).map(({ host }) => host) ?? []
  return hosts.length === 0 ? 'none of the configured hosts' : formatList(hosts)
}

function describeRemainingBattery(state: State, unit: string): string {
  const { chargePercent, runtimeMs } = state.liveUps[unit]?.heard ?? {}
  const parts = [
    ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} % charge`]),
    ...(runtimeMs === undefined ? [] : [`${formatDurationText(runtimeMs)} of estimated runtime`]),
  ]
  return parts.length === 0 ? '' : ` The battery has ${formatList(parts)} left.`
}

function lastEventMessage({ draft }: AlertContext, code: EventCode, host?: string): string | undefined {
  return draft.events.findLast((event) => event.code === code && event.host === host)?.sentence
}

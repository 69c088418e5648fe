import { formatDurationText } from '../../format.ts'
import type { HostProgress, PowerOutage, StageProgress } from '../../state/features/ups.ts'
import { memoizeByIdentity, memoizeByState } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'
import { hasLastTime, RESERVE_PERCENT, type UpsPolicy } from '../../state/ups-policy.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import {
  type BatteryStatus,
  computeHostBattery,
  findUrgentShutdownReason,
  listOutlastingHosts,
  lowMarkChargePercent,
  lowMarkRuntimeMs,
  mayShutDown,
} from '../battery/runtime.ts'
import { findRemaining, isLeftToNode } from '../remaining.ts'
import { estimateHostShutdown, HA_RELEASE_MS, lrmWaitMs, type StagesEstimate, sumUpStages } from './budget.ts'

/**
 * A stage may have to begin early to give HA time to release the node watchdogs. It does so when the remaining battery
 * runtime is within a window just above the total time needed. This constant is the minimum size of the window. The
 * reported runtime fluctuates, so it could skip over a smaller window.
 */
const MIN_EARLY_START_WINDOW_MS = 2 * 60_000

export type StageStartReason = {
  readonly triggerCode: 'time' | 'charge' | 'runtime' | 'budget' | 'low-battery' | 'forced-shutdown'
  readonly sentence: string
}

/** The inputs for deciding whether a stage is due for one host on battery. */
export type StageTimingInput = {
  readonly state: State
  readonly policy: UpsPolicy
  readonly outage: PowerOutage
  readonly host: HostProgress
  readonly now: Instant
}

/**
 * One of the conditions that begin a stage. The plan acts on `reason` and every countdown prints `inMs`, so the two
 * cannot disagree.
 */
type Trigger = {
  /** The time until the condition holds if the load stays the same, or infinity if the readings do not tell. */
  readonly inMs: number
  /** Set if the condition holds now. */
  readonly reason?: StageStartReason
}

const NEVER: Trigger = { inMs: Number.POSITIVE_INFINITY }

function createTrigger(
  triggerCode: StageStartReason['triggerCode'],
  inMs: number,
  describe: () => string,
  isDue = inMs <= 0,
): Trigger {
  return { inMs, reason: isDue ? { triggerCode, sentence: describe() } : undefined }
}

/** Combines triggers. If several are due, the first gives the reason. */
function chooseEarliest(...triggers: readonly Trigger[]): Trigger {
  return {
    inMs: Math.min(...triggers.map(({ inMs }) => inMs)),
    reason: triggers.find(({ reason }) => reason !== undefined)?.reason,
  }
}

/** Decides whether a stage is due for this host, or when it will be. Returns undefined if the host is not on battery. */
function decideStageStart(input: StageTimingInput, index: number): Trigger | undefined {
  const { outage, host, policy, state, now } = input
  const stage = outage.stages[index]
  const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
  const urgency = findUrgentShutdownReason(state, policy, outage, host.hostPlan, now)
  if (urgency !== undefined) return { inMs: 0, reason: urgency }
  if (stage === undefined || battery === undefined) return undefined
  const { inMs, reason } = chooseEarliest(
    checkTime(outage, stage, battery),
    checkBattery(input, index, battery),
    checkHaRelease(input, index, battery),
  )
  return { inMs: reason === undefined ? inMs : 0, reason }
}

/** Returns why a stage is due for this host, or undefined if it is not due or the host is not on battery. */
export function findStageStartReason(input: StageTimingInput, index: number): StageStartReason | undefined {
  return decideStageStart(input, index)?.reason
}

/**
 * Returns the time on battery after which a stage is due, or undefined if it has no time trigger. A plan that goes by the
 * battery lets its first third pass, and leaves the last stage to the budget.
 */
export function stageTriggerMs(
  { stages }: PowerOutage,
  { plan, postponedToMs }: StageProgress,
  { outlook, onBatteryMs }: BatteryStatus,
): number | undefined {
  const afterMs = postponedToMs ?? plan.afterMs
  if (afterMs === undefined || outlook === undefined || outlook.isStuck) return afterMs
  const plans = stages.map((stage) => stage.plan)
  return hasLastTime(plan, plans) ? undefined : Math.max(afterMs, onBatteryMs + outlook.firstThirdMs)
}

/** The readings of a UPS that is not responding will get stuck, and the stage then falls back to its own time. */
function checkTime(outage: PowerOutage, stage: StageProgress, battery: BatteryStatus): Trigger {
  const { onBatteryMs, outlook } = battery
  const msUntilTime = (status: BatteryStatus) =>
    (stageTriggerMs(outage, stage, status) ?? Number.POSITIVE_INFINITY) - onBatteryMs
  const inMs = msUntilTime(battery)
  const fallbackInMs =
    outlook === undefined
      ? inMs
      : Math.max(outlook.stuckInMs, msUntilTime({ ...battery, outlook: { ...outlook, isStuck: true } }))
  const describe = () => `on battery for ${formatDurationText(onBatteryMs)}`
  return createTrigger('time', Math.min(inMs, fallbackInMs), describe, inMs <= 0)
}

/** Checks the stage's own thresholds, and whether just enough runtime is left to finish the shutdown. */
function checkBattery(input: StageTimingInput, index: number, battery: BatteryStatus): Trigger {
  const stage = input.outage.stages[index]
  return chooseEarliest(
    stage === undefined ? NEVER : checkThresholds(stage, battery),
    checkReserve(input, index, battery),
    checkRuntimeBudget(input, index, battery),
    checkLowMark(input, index, battery),
    checkKeptHosts(input, index),
  )
}

function checkThresholds({ plan }: StageProgress, battery: BatteryStatus): Trigger {
  return chooseEarliest(checkCharge(plan.chargeBelowPercent, battery), checkRuntime(plan.runtimeBelowMs, battery))
}

function checkCharge(belowPercent: number | undefined, { chargePercent, runtimeMs, isSilent }: BatteryStatus): Trigger {
  if (belowPercent === undefined || chargePercent === undefined) return NEVER
  // The last known charge does not fall.
  if (isSilent && chargePercent > belowPercent) return NEVER
  const inMs =
    runtimeMs === undefined || chargePercent === 0 ? NEVER.inMs : runtimeMs - (runtimeMs * belowPercent) / chargePercent
  return createTrigger('charge', inMs, () => `${Math.round(chargePercent)} % charge left`, chargePercent < belowPercent)
}

function checkRuntime(belowMs: number | undefined, { runtimeMs }: BatteryStatus): Trigger {
  if (belowMs === undefined || runtimeMs === undefined) return NEVER
  const describe = () => `${formatDurationText(runtimeMs)} of runtime left`
  return createTrigger('runtime', runtimeMs - belowMs, describe, runtimeMs < belowMs)
}

/** Checks when the stage must begin to finish before only the reserve of the battery is left. */
function checkReserve(input: StageTimingInput, index: number, battery: BatteryStatus): Trigger {
  const inMs = msUntilReserveTrigger(battery, () => estimateRemainingStages(input, index))
  return createTrigger('budget', inMs, () => `the last ${RESERVE_PERCENT} % of the battery are kept in reserve`)
}

function msUntilReserveTrigger(battery: BatteryStatus, estimate: () => StagesEstimate): number {
  const { outlook, reserveDelayMs } = battery
  if (outlook === undefined) return Number.POSITIVE_INFINITY
  return Math.max(reserveDelayMs, msUntilTrigger(battery, outlook.usableMs, estimate()))
}

/**
 * Returns how long a shutdown can wait if it has to end within `leftMs`. In the first third of the runtime, only its usual
 * time is a reason to begin, because most power failures end by then.
 */
function msUntilTrigger(battery: BatteryStatus, leftMs: number, { usualMs, requiredMs }: StagesEstimate): number {
  const { outlook, onBatteryMs, runtimeMs = 0 } = battery
  const firstThirdMs = outlook?.firstThirdMs ?? (onBatteryMs + runtimeMs) / 3 - onBatteryMs
  return Math.min(leftMs - usualMs, Math.max(firstThirdMs, leftMs - requiredMs))
}

/**
 * Checks when HA must begin to release the node watchdogs. A node that stays up needs others for quorum until then, and
 * those have to be off before the reserve. A stage that begins for this reason stops nothing yet.
 */
function checkHaRelease(input: StageTimingInput, index: number, battery: BatteryStatus): Trigger {
  const { state, policy, host } = input
  const { outlook, reserveDelayMs, runtimeMs = Number.POSITIVE_INFINITY } = battery
  if (outlook === undefined || findRemaining(state) === undefined) return NEVER
  const waitMs = remainingLrmWaitMs(input, index)
  const needMs = HA_RELEASE_MS + waitMs + estimateHostShutdown(state, policy, host.hostPlan).nodeMs
  const inMs = Math.max(reserveDelayMs, outlook.usableMs - needMs)
  if (waitMs === 0 || runtimeMs - inMs < needMs) return NEVER
  return createTrigger('budget', inMs, () => `HA takes ${formatDurationText(waitMs)} to release the node watchdogs`)
}

/** Checks when the stage must begin for the shutdown to finish before the battery runs out. */
function checkRuntimeBudget(input: StageTimingInput, index: number, battery: BatteryStatus): Trigger {
  const { runtimeMs } = battery
  if (runtimeMs === undefined) return NEVER
  const { marginMs } = input.policy
  const needMs = estimateRemainingStages(input, index).requiredMs
  const waitMs = remainingLrmWaitMs(input, index)
  // Begin the stage early so that HA has time to release the node watchdogs. If the battery is too low for that, the
  // nodes shut down together without waiting for HA.
  const earlyStartInMs =
    waitMs > 0 && runtimeMs >= needMs + waitMs
      ? runtimeMs - (needMs + waitMs + Math.max(marginMs, MIN_EARLY_START_WINDOW_MS))
      : NEVER.inMs
  return createTrigger('budget', Math.min(earlyStartInMs, msUntilRuntimeTrigger(input, index, battery)), () => {
    const haClause = earlyStartInMs > 0 ? '' : `, HA takes ${formatDurationText(waitMs)} to release the node watchdogs`
    return `${formatDurationText(runtimeMs)} of runtime left${haClause}, and shutting everything down takes ${formatDurationText(needMs)} plus a margin of ${formatDurationText(marginMs)}`
  })
}

/** Returns how long a stage can wait and still finish, with the margin, before the battery is empty. */
function msUntilRuntimeTrigger(input: StageTimingInput, index: number, battery: BatteryStatus): number {
  const { runtimeMs = Number.POSITIVE_INFINITY } = battery
  const estimate = estimateRemainingStages(input, index)
  return Math.min(runtimeMs - estimate.requiredMs, msUntilTrigger(battery, runtimeMs - input.policy.marginMs, estimate))
}

/**
 * Checks when the stage must begin to finish before the UPS reports a low battery. That matters if the watchdog stays
 * up, because upsmon then cuts the power. Without a runtime, half of the charge above the low mark may be used.
 */
function checkLowMark(input: StageTimingInput, index: number, battery: BatteryStatus): Trigger {
  const { state, policy, host } = input
  const remaining = findRemaining(state)
  if (remaining === undefined) return NEVER
  const { runtimeMs, chargePercent = 100 } = battery
  const describe = (left: string) => `${left} left, and the guests must be off before the battery is low`
  if (runtimeMs === undefined) {
    const isDue = chargePercent <= (100 + lowMarkChargePercent(state, host.hostPlan)) / 2
    return createTrigger('budget', NEVER.inMs, () => describe(`${Math.round(chargePercent)} % charge`), isDue)
  }
  const estimate = estimateRemainingStages(input, index, (other) => sharesUps(other, host), remaining.hosts)
  const leftMs = runtimeMs - lowMarkRuntimeMs(state, host.hostPlan, battery)
  const inMs = msUntilTrigger(battery, leftMs - policy.marginMs, estimate)
  return createTrigger('budget', inMs, () => describe(`${formatDurationText(runtimeMs)} of runtime`))
}

/** Checks when the stage must begin, so that the battery of a host that is kept for last is large enough. */
function checkKeptHosts(input: StageTimingInput, index: number): Trigger {
  const kept = findTightestKeptHost(input, index)
  if (kept === undefined) return NEVER
  const describe = () =>
    `${kept.host} has to go last, but has only ${formatDurationText(kept.runtimeMs)} of runtime left`
  return createTrigger('budget', kept.spareMs, describe)
}

/** Returns the host that is kept for last and has the least runtime to spare once all hosts on battery are off. */
function findTightestKeptHost(input: StageTimingInput, index: number) {
  const { state, policy, outage, host, now } = input
  const estimate = () =>
    estimateRemainingStages(input, index, ({ hostPlan }) => mayShutDown(state, policy, outage, hostPlan, now))
  const [tightest] = listOutlastingHosts(state, policy, outage, host.hostPlan, now)
    .flatMap((hostPlan) => {
      const battery = computeHostBattery(state, policy, outage, hostPlan, now)
      if (battery?.runtimeMs === undefined) return []
      const { runtimeMs } = battery
      const untilEmptyMs = runtimeMs - estimate().requiredMs - policy.marginMs
      return {
        host: hostPlan.host,
        runtimeMs,
        spareMs: Math.min(untilEmptyMs, msUntilReserveTrigger(battery, estimate)),
      }
    })
    .sort((a, b) => a.spareMs - b.spareMs)
  return tightest
}

/**
 * Returns how long a stage can still be postponed, or 0 if the runtime is unknown. The shutdown must finish before the
 * UPS reports a low battery, because upsmon then forces a shutdown and cuts the power.
 */
export function spareRuntimeMs(input: StageTimingInput, index: number): number {
  const { outage, host, policy, state, now } = input
  const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
  if (battery?.runtimeMs === undefined) return 0
  const reservedMs =
    lowMarkRuntimeMs(state, host.hostPlan, battery, { chargePercent: 0, runtimeMs: 0 }) +
    estimateRemainingStages(input, index).requiredMs +
    remainingLrmWaitMs(input, index) +
    policy.marginMs
  return Math.min(battery.runtimeMs - reservedMs, checkBattery(input, index, battery).inMs)
}

/**
 * A shutdown stage that has not begun yet. The stage can be triggered by hosts that are on battery. `queries` groups
 * those hosts by cluster and UPS, and holds one timing input per group.
 */
export type UpcomingStage = {
  readonly index: number
  readonly stage: StageProgress
  readonly queries: readonly StageTimingInput[]
  /** The time until the stage is due if the load stays the same. */
  readonly dueInMs: number
}

export function upcomingStages(state: State, outage: PowerOutage, now: Instant): readonly UpcomingStage[] {
  const policy = state.policy.ups
  if (policy === undefined || outage.phase !== 'on-battery') return []
  return outage.stages.flatMap((stage, index) => {
    if (stage.begunAt !== undefined) return []
    const shedsGuests = stage.plan.shedTags.length > 0
    const hosts = Object.values(outage.hosts).filter((host) =>
      shedsGuests ? host.stage < 0 || host.stage >= index : host.stage === index && hasWorkLeft(state, outage, host),
    )
    // A stage becomes due at the same time for all hosts that share a cluster and UPSes. Evaluate one host per group.
    const hostByGroup = new Map(
      hosts.map((host) => [`${host.cluster} ${host.hostPlan.onBatteryWhen} ${host.hostPlan.units}`, host]),
    )
    const due = [...hostByGroup.values()].flatMap((host) => {
      const input = { state, policy, outage, host, now }
      const inMs = decideStageStart(input, index)?.inMs
      return inMs === undefined ? [] : [{ question: input, inMs }]
    })
    if (due.length === 0) return []
    const queries = due.map(({ question: input }) => input)
    return [{ index, stage, queries, dueInMs: Math.min(...due.map(({ inMs }) => inMs)) }]
  })
}

/** A host that stays up may have lost its other guests to an earlier stage, which leaves its own nothing to do. */
function hasWorkLeft(state: State, { guests }: PowerOutage, { host, step }: HostProgress): boolean {
  if (step !== 'running' || findRemaining(state)?.hosts.has(host) !== true) return step === 'running'
  return Object.values(guests).some(
    (guest) => guest.host === host && guest.step === 'running' && !isLeftToNode(state, guest),
  )
}

/** Reports whether the shutdown cannot wait, because it is urgent or needs all the remaining battery runtime. */
export function hasNoSpareRuntime(input: StageTimingInput, index: number): boolean {
  const { state, policy, outage, host, now } = input
  if (findUrgentShutdownReason(state, policy, outage, host.hostPlan, now) !== undefined) return true
  if (checkKeptHosts(input, index).reason !== undefined) return true
  const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
  if (battery === undefined) return false
  if (chooseEarliest(checkReserve(input, index, battery), checkLowMark(input, index, battery)).reason) return true
  return msUntilRuntimeTrigger(input, index, battery) <= 0
}

/** Reports whether a host's stage would be due even if HA needed no time to release the node watchdogs. */
export function isDueRegardlessOfHa(input: StageTimingInput): boolean {
  const { state, policy, outage, host, now } = input
  const stage = outage.stages[host.stage]
  const battery = computeHostBattery(state, policy, outage, host.hostPlan, now)
  const own = stage && battery && chooseEarliest(checkTime(outage, stage, battery), checkThresholds(stage, battery))
  return own?.reason !== undefined || hasNoSpareRuntime(input, host.stage)
}

function remainingLrmWaitMs({ state, outage, host, now }: StageTimingInput, index: number): number {
  const plans = outage.stages.map(({ plan }) => plan)
  const { ha, haFollowedAt } = outage.clusters[host.cluster] ?? {}
  if (ha === 'refused') return 0
  const waitMs = lrmWaitMs(state.powerSites[host.cluster], plans, index)
  return Math.max(0, waitMs - (haFollowedAt === undefined ? 0 : elapsedMs(haFollowedAt, now)))
}

/**
 * Returns the time needed to run the stage at `index` and all later stages. By default, only hosts that share a UPS with
 * `host` are included. Only the guests count for the `emptiedHosts`.
 */
function estimateRemainingStages(
  { state, policy, outage, host, now }: StageTimingInput,
  index: number,
  isIncluded = (other: HostProgress) => sharesUps(other, host),
  emptiedHosts?: ReadonlySet<string>,
): StagesEstimate {
  const estimateHost = getHostEstimator(state, policy, now)
  const stages = []
  for (let stageIndex = index; stageIndex < outage.stages.length; stageIndex += 1) {
    const estimates = Object.values(outage.hosts)
      .filter((other) => other.stage === stageIndex && other.step !== 'off' && isIncluded(other))
      .map(({ hostPlan }) => estimateHost(hostPlan))
      .map((estimate) => (emptiedHosts?.has(estimate.host) ? { ...estimate, nodeMs: 0, usualNodeMs: 0 } : estimate))
    stages.push(estimates)
  }
  return sumUpStages(state, policy, stages)
}

/** Every host of a stage needs the estimates of all the others, several times in each decision. */
const getHostEstimator = memoizeByState((state: State, policy: UpsPolicy) =>
  memoizeByIdentity((hostPlan: HostProgress['hostPlan']) => estimateHostShutdown(state, policy, hostPlan)),
)

export function sharesUps(a: HostProgress, b: HostProgress): boolean {
  return a.hostPlan.units.some((unit) => b.hostPlan.units.includes(unit))
}

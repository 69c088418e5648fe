import { durationText } from '../../phrase.ts'
import type { HostProgress, PowerOutage, StageProgress } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs } from '../../time.ts'
import { type Battery, batteryOf, urgencyOf } from '../battery/runtime.ts'
import { HA_RELEASE_MS, lrmWaitMs, shutdownEstimateOf, stageDurationMs } from './budget.ts'

/**
 * The minimum width of the range of battery runtimes in which a stage begins early to give HA time to release the
 * watchdogs. A narrower range could be missed, because the runtime that a UPS reports fluctuates.
 */
const MIN_EARLY_START_WINDOW_MS = 2 * 60_000

export type DueReason = {
  readonly because: 'time' | 'charge' | 'runtime' | 'budget' | 'low-battery' | 'forced-shutdown'
  readonly sentence: string
}

/** The inputs for deciding whether a stage is due for one host on battery. */
export type StageDueInput = {
  readonly state: State
  readonly policy: UpsPolicy
  readonly outage: PowerOutage
  readonly host: HostProgress
  readonly now: At
}

/** Returns why a stage is due for this host, or undefined if it is not due or the host is not on battery. */
export function stageDueReason(question: StageDueInput, index: number): DueReason | undefined {
  const { outage, host, policy, state, now } = question
  const stage = outage.stages[index]
  const battery = batteryOf(state, policy, outage, host.hostPlan, now)
  const hurry = urgencyOf(state, policy, outage, host.hostPlan, now)
  if (hurry !== undefined) return hurry
  if (stage === undefined || battery === undefined) return undefined
  return dueByTrigger(stage, battery) ?? dueByBudget(question, index, battery)
}

/** Returns the time on battery after which a stage is due, or undefined if it has no time trigger. */
export function stageTriggerMs({ plan, postponedToMs }: StageProgress): number | undefined {
  return postponedToMs ?? plan.afterMs
}

function dueByTrigger(stage: StageProgress, battery: Battery): DueReason | undefined {
  const { plan } = stage
  const { onBatteryMs, chargePercent, runtimeMs } = battery
  if (onBatteryMs >= (stageTriggerMs(stage) ?? Number.POSITIVE_INFINITY)) {
    return { because: 'time', sentence: `on battery for ${durationText(onBatteryMs)}` }
  }
  if (plan.chargeBelowPercent !== undefined && chargePercent !== undefined && chargePercent < plan.chargeBelowPercent) {
    return { because: 'charge', sentence: `${Math.round(chargePercent)} % charge left` }
  }
  if (plan.runtimeBelowMs !== undefined && runtimeMs !== undefined && runtimeMs < plan.runtimeBelowMs) {
    return { because: 'runtime', sentence: `${durationText(runtimeMs)} of runtime left` }
  }
  return undefined
}

/** Makes a stage due if the remaining shutdown would otherwise not fit into the battery's runtime. */
function dueByBudget(question: StageDueInput, index: number, { runtimeMs }: Battery): DueReason | undefined {
  if (runtimeMs === undefined) return undefined
  const { marginMs } = question.policy
  const needMs = remainingShutdownMs(question, index)
  const waitMs = remainingLrmWaitMs(question, index)
  // A stage begins early to give HA time to release the watchdogs, but only if the battery lasts long enough for that.
  // Otherwise the nodes shut down together without waiting.
  const isTimeToWait =
    runtimeMs >= needMs + waitMs && runtimeMs <= needMs + waitMs + Math.max(marginMs, MIN_EARLY_START_WINDOW_MS)
  if (runtimeMs > needMs + marginMs && (waitMs === 0 || !isTimeToWait)) return undefined
  const ha = waitMs === 0 || !isTimeToWait ? '' : `, HA takes ${durationText(waitMs)} to release the node watchdogs`
  return {
    because: 'budget',
    sentence: `${durationText(runtimeMs)} of runtime left${ha}, and shutting everything down takes ${durationText(needMs)} plus a margin of ${durationText(marginMs)}`,
  }
}

/**
 * Estimates when a stage will be due, for display only. Returns infinity if the UPS reports too little data for an
 * estimate, and undefined if the host is not on battery.
 */
function dueInMs(question: StageDueInput, index: number): number | undefined {
  if (stageDueReason(question, index) !== undefined) return 0
  const { outage, host, policy, state, now } = question
  const stage = outage.stages[index]
  const battery = batteryOf(state, policy, outage, host.hostPlan, now)
  if (stage === undefined || battery === undefined) return undefined
  const byTimeMs = (stageTriggerMs(stage) ?? Number.POSITIVE_INFINITY) - battery.onBatteryMs
  return Math.min(byTimeMs, dueByBatteryInMs(question, index, battery))
}

/** Estimates when a stage will be due because of the charge, the runtime or the time that the shutdown needs. */
function dueByBatteryInMs(question: StageDueInput, index: number, { chargePercent, runtimeMs }: Battery): number {
  const { outage, policy } = question
  const plan = outage.stages[index]?.plan
  if (plan === undefined || runtimeMs === undefined) return Number.POSITIVE_INFINITY
  const needMs = remainingShutdownMs(question, index)
  const waitMs = remainingLrmWaitMs(question, index)
  const dueAtRuntimeMs = Math.max(
    plan.runtimeBelowMs ?? 0,
    chargePercent ? (runtimeMs * (plan.chargeBelowPercent ?? 0)) / chargePercent : 0,
    needMs + policy.marginMs,
    waitMs > 0 && runtimeMs >= needMs + waitMs
      ? needMs + waitMs + Math.max(policy.marginMs, MIN_EARLY_START_WINDOW_MS)
      : 0,
  )
  return runtimeMs - dueAtRuntimeMs
}

/**
 * Returns how long a stage can still be postponed, or 0 if the runtime is unknown. The shutdown must finish before the
 * UPS reports a low battery, because upsmon then forces a shutdown and cuts the power.
 */
export function spareRuntimeMs(question: StageDueInput, index: number): number {
  const { outage, host, policy, state, now } = question
  const battery = batteryOf(state, policy, outage, host.hostPlan, now)
  if (battery?.runtimeMs === undefined) return 0
  const { runtimeMs, chargePercent } = battery
  const lowMs = host.hostPlan.units.map((unit) => {
    const { lowRuntimeMs = 0, lowChargePercent = 0 } = state.upsNow[unit]?.heard ?? {}
    return Math.max(lowRuntimeMs, chargePercent ? (runtimeMs * lowChargePercent) / chargePercent : 0)
  })
  const keptMs =
    Math.max(...lowMs) + remainingShutdownMs(question, index) + remainingLrmWaitMs(question, index) + policy.marginMs
  return Math.min(runtimeMs - keptMs, dueByBatteryInMs(question, index, battery))
}

/** A stage that has not begun yet, with the inputs for each group of hosts on battery that can trigger it. */
export type UpcomingStage = {
  readonly index: number
  readonly stage: StageProgress
  readonly questions: readonly StageDueInput[]
  /** The time until the stage is due, for a countdown. */
  readonly inMs: number
}

export function upcomingStages(state: State, outage: PowerOutage, now: At): readonly UpcomingStage[] {
  const policy = state.policy.ups
  if (policy === undefined || outage.phase !== 'on-battery') return []
  return outage.stages.flatMap((stage, index) => {
    if (stage.begunAt !== undefined) return []
    const sheds = stage.plan.shedTags.length > 0
    const hosts = Object.values(outage.hosts).filter((host) =>
      sheds ? host.stage < 0 || host.stage >= index : host.stage === index && host.step === 'running',
    )
    // Hosts with the same cluster and the same UPSes reach a stage at the same time, so only one of them is evaluated.
    const kinds = new Map(
      hosts.map((host) => [`${host.cluster} ${host.hostPlan.onBatteryWhen} ${host.hostPlan.units}`, host]),
    )
    const due = [...kinds.values()].flatMap((host) => {
      const question = { state, policy, outage, host, now }
      const inMs = dueInMs(question, index)
      return inMs === undefined ? [] : [{ question, inMs }]
    })
    if (due.length === 0) return []
    const questions = due.map(({ question }) => question)
    return [{ index, stage, questions, inMs: Math.min(...due.map(({ inMs }) => inMs)) }]
  })
}

/** Reports whether the remaining shutdown leaves no battery runtime to spare. */
export function isOutOfBudget(question: StageDueInput, index: number): boolean {
  const { state, policy, outage, host, now } = question
  if (urgencyOf(state, policy, outage, host.hostPlan, now) !== undefined) return true
  const runtimeMs = batteryOf(state, policy, outage, host.hostPlan, now)?.runtimeMs
  return runtimeMs !== undefined && runtimeMs <= remainingShutdownMs(question, index) + policy.marginMs
}

function remainingLrmWaitMs({ state, outage, host, now }: StageDueInput, index: number): number {
  const plans = outage.stages.map(({ plan }) => plan)
  const { ha, haFollowedAt } = outage.clusters[host.cluster] ?? {}
  if (ha === 'refused') return 0
  const waitMs = lrmWaitMs(state.powerSites[host.cluster], plans, index)
  return Math.max(0, waitMs - (haFollowedAt === undefined ? 0 : elapsedMs(haFollowedAt, now)))
}

/**
 * Returns the time needed to shut down this stage and the later ones, counting the hosts that share a UPS with this
 * host.
 */
function remainingShutdownMs({ state, policy, outage, host }: StageDueInput, index: number): number {
  let needMs = HA_RELEASE_MS
  for (let at = index; at < outage.stages.length; at += 1) {
    const needs = Object.values(outage.hosts)
      .filter((each) => each.stage === at && each.step !== 'off' && sharesUps(each, host))
      .map(({ hostPlan }) => shutdownEstimateOf(state, policy, hostPlan))
    needMs += stageDurationMs(needs)
  }
  return needMs
}

function sharesUps(a: HostProgress, b: HostProgress): boolean {
  return a.hostPlan.units.some((unit) => b.hostPlan.units.includes(unit))
}

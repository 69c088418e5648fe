import type { Judgement } from '../../alert-catalog/own-types.ts'
import type { ConditionName } from '../../alert-catalog/table.ts'
import type { EventCode } from '../../codes.ts'
import { list, spell } from '../../phrase.ts'
import { isHeard, liveOutage, restsAfterSilence, saysOff, supplyOf, unitOf, wordsOf } from '../../queries/supply.ts'
import type { HostProgress, UnitNow } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import type { UnitPolicy } from '../../state/ups-policy.ts'
import { UNIT_TROUBLES, type UnitTrouble } from '../../ups/battery/units.ts'
import { budgetRisk, planRisks } from '../../ups/risks.ts'
import type { Condition, Sight } from './condition.ts'

type OfPower = Extract<
  ConditionName,
  `Power${'NodeNotOff' | 'HostNotBack' | 'ReturnStuck' | 'PlanImpossible'}` | `Ups${string}`
>

const byUnits: Condition['isTouched'] = (before, after) =>
  before.upsUnits !== after.upsUnits || before.upsNow !== after.upsNow
const byOutages: Condition['isTouched'] = (before, after) => before.powerOutages !== after.powerOutages
/** Evaluating the plan is expensive, so it is repeated only when a cluster changes and not on every UPS poll. */
const bySites: Condition['isTouched'] = (before, after) => before.powerSites !== after.powerSites

export const upsConditions: Record<OfPower, Condition> = {
  UpsOnBattery: {
    isTouched: byUnits,
    judge: ofUnit((sight, unit) => {
      const supply = supplyOf(sight.state, unit, sight.now)
      if (supply === 'battery') return 'holds'
      return supply === 'mains' || restsAfterSilence(sight.state, unit, sight.now) !== undefined ? 'over' : 'unsure'
    }),
    summary: (_sight, ups) => `UPS ${ups} is on battery`,
    why: ({ state }, ups) => `It powers ${carriedBy(state, ups)}.${leftOf(state, ups)}`,
    end({ state }, ups) {
      const isSaid = state.upsNow[ups]?.heard?.status.includes('OL') === true
      return isSaid ? `UPS ${ups} is on mains again.` : `UPS ${ups} is not on battery any more.`
    },
  },
  UpsLowBattery: {
    isTouched: byUnits,
    judge: ofUnit(({ state }, { name }) => (state.upsUnits[name]?.low === true ? 'holds' : 'over')),
    summary: (_sight, ups) => `The battery of UPS ${ups} is low`,
    why: ({ state }, ups) => `It powers ${carriedBy(state, ups)}.${leftOf(state, ups)}`,
    end: (_sight, ups) => `The battery of UPS ${ups} is not low any more.`,
  },
  UpsNotHeard: {
    isTouched: byUnits,
    // A UPS that reports `OFF` has its own alert.
    judge: ofUnit(({ state, now }, unit, known) => (isHeard(state, unit, now) || saysOff(known) ? 'over' : 'holds')),
    summary: (_sight, ups) => `UPS ${ups} is not responding`,
    why({ state, now }, ups) {
      const unit = state.policy.ups?.units.find(({ name }) => name === ups)
      const isOnBattery = unit !== undefined && supplyOf(state, unit, now) === 'battery'
      const counts = isOnBattery ? ' It was on battery when it last responded, and is assumed to still be.' : ''
      return `${state.upsNow[ups]?.reading.sentence ?? 'It has never responded.'}${counts}`
    },
    end: (_sight, ups) => `UPS ${ups} is responding again.`,
  },
  UpsLoginRefused: {
    isTouched: byUnits,
    judge: ofUnit((_sight, _unit, { reading }) => {
      if (reading.loginRefused !== undefined) return 'holds'
      return reading.hearing === 'heard' ? 'over' : 'unsure'
    }),
    summary: (_sight, ups) => `UPS ${ups} may cut the power before the hosts have shut down`,
    why: ({ state }, ups) =>
      `${state.upsNow[ups]?.reading.loginRefused ?? ''} The NUT primary does not know about the hosts, and may cut the power while they are running.`,
    end: (_sight, ups) => `UPS ${ups} accepts the watchdog’s LOGIN.`,
  },
  UpsReplaceBattery: trouble('replace-battery', 'needs a new battery', 'It no longer reports a worn battery.'),
  UpsOverload: trouble('overload', 'is overloaded', 'It is no longer overloaded.'),
  UpsBypass: trouble('bypass', 'is on bypass and gives no protection', 'It is not on bypass any more.'),
  UpsOff: trouble('off', 'reports that it is off', 'It no longer reports that it is off.'),
  UpsAlarm: trouble('alarm', 'reports an alarm', 'Its alarm has cleared.'),
  UpsTestFailed: trouble('test-failed', 'did not pass its self-test', 'It no longer reports a failed self-test.'),
  UpsBudgetTooSmall: {
    isTouched: bySites,
    judge: ofUnit((sight, unit) => {
      const { state, now } = sight
      // While the UPS is on battery, the plan already acts on the remaining runtime.
      if (supplyOf(state, unit, now) !== 'mains' || !isHeard(state, unit, now)) return 'unsure'
      return shortOf(state, unit.name) === undefined ? 'over' : 'holds'
    }),
    summary: (_sight, ups) => `The battery of UPS ${ups} would not last through a shutdown`,
    why: ({ state }, ups) => shortOf(state, ups) ?? '',
    end: (_sight, ups) => `The battery of UPS ${ups} lasts long enough for the plan.`,
  },
  PowerPlanImpossible: {
    isTouched: bySites,
    judge: ({ state }) => (state.policy.ups === undefined ? 'ended' : graveRisks(state).length > 0 ? 'holds' : 'over'),
    summary: () => 'The power failure plan cannot be carried out as configured',
    why: ({ state }) => graveRisks(state).join(' '),
    end: () => 'Nothing blocks the plan any more.',
  },
  PowerNodeNotOff: {
    isTouched: byOutages,
    judge: ofHost(({ step }) => (step === 'not-off' ? 'holds' : 'over')),
    summary: (_sight, host) => `${host} did not shut down in time`,
    why: (sight, host) =>
      reported(sight, 'power-node-not-off', host) ??
      `The shutdown is retried while the battery lasts; the plan goes on without it.`,
    end: (sight, host) => reported(sight, 'power-node-off', host) ?? `The plan no longer waits for ${host}.`,
  },
  PowerReturnStuck: {
    isTouched: byOutages,
    judge({ state }) {
      const outage = liveOutage(state)
      return outage?.phase === 'returning' && outage.toldNotBack === true ? 'holds' : 'over'
    },
    summary: () => 'The cluster has not fully recovered after the power failure',
    why: (sight) => reported(sight, 'power-return-stuck') ?? 'The watchdog keeps trying.',
    end: (sight) => reported(sight, 'power-outage-over') ?? 'It is over.',
  },
  PowerHostNotBack: {
    isTouched: byOutages,
    judge: ofHost(({ toldLate, step }) => (toldLate === true && step === 'starting' ? 'holds' : 'over')),
    summary: (_sight, host) => `${host} has not come back after the power failure`,
    why: (sight, host) =>
      reported(sight, 'power-node-not-back', host) ?? 'All ways to start it were tried. Start it by hand.',
    end: (sight, host) => reported(sight, 'power-node-back', host) ?? `Normal recovery now takes over for ${host}.`,
  },
}

/** Returns the serious problems with the plan, except insufficient runtime, which has its own alert. */
function graveRisks(state: State): readonly string[] {
  const { ups } = state.policy
  if (ups === undefined) return []
  return planRisks(state, ups).flatMap(({ code, grave, sentence }) => (grave && code !== 'too-short' ? [sentence] : []))
}

function shortOf(state: State, unit: string): string | undefined {
  const { ups } = state.policy
  if (ups === undefined) return undefined
  return budgetRisk(state, ups, unit)?.sentence
}

function ofUnit(judge: (sight: Sight, unit: UnitPolicy, now: UnitNow) => Judgement): Condition['judge'] {
  return (sight, name) => {
    const { ups } = sight.state.policy
    const unit = ups === undefined ? undefined : unitOf(ups, name)
    if (unit === undefined) return 'ended'
    const now = sight.state.upsNow[name]
    // Leave the alert unchanged until this process has polled the UPS.
    return now === undefined ? 'unsure' : judge(sight, unit, now)
  }
}

/** Builds a condition that is true for as long as a UPS reports the given problem. */
function trouble(which: UnitTrouble, summary: string, end: string): Condition {
  const { holds, say } = UNIT_TROUBLES[which]
  return {
    isTouched: byUnits,
    judge: ofUnit((_sight, _unit, now) => {
      const words = wordsOf(now)
      return words === undefined ? 'unsure' : holds(words) ? 'holds' : 'over'
    }),
    summary: (_sight, ups) => `UPS ${ups} ${summary}`,
    why({ state }, ups) {
      const words = wordsOf(state.upsNow[ups])
      const what = words === undefined ? '' : `It ${say(words)}. Its status is ${words.status.join(' ')}.`
      return `${what}${leftOf(state, ups)}`
    },
    end: () => end,
  }
}

function ofHost(judge: (host: HostProgress) => Judgement): Condition['judge'] {
  return ({ state }, name) => {
    const host = liveOutage(state)?.hosts[name]
    return host === undefined ? 'over' : judge(host)
  }
}

function carriedBy(state: State, unit: string): string {
  const hosts = state.policy.ups?.hosts.filter(({ units }) => units.includes(unit)).map(({ host }) => host) ?? []
  return hosts.length === 0 ? 'none of the configured hosts' : list(hosts)
}

function leftOf(state: State, unit: string): string {
  const { chargePercent, runtimeMs } = state.upsNow[unit]?.heard ?? {}
  const parts = [
    ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} % charge`]),
    ...(runtimeMs === undefined ? [] : [`${spell(runtimeMs)} of estimated runtime`]),
  ]
  return parts.length === 0 ? '' : ` Left: ${list(parts)}.`
}

function reported({ draft }: Sight, code: EventCode, host?: string): string | undefined {
  return draft.events.findLast((each) => each.code === code && each.host === host)?.sentence
}

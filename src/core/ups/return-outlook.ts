import { runsWatchdog } from '../dependencies/queries.ts'
import { formatDurationText, formatList } from '../format.ts'
import type { State } from '../state/types.ts'
import type { UpsPolicy } from '../state/ups-policy.ts'
import { computeUpsLoadShares } from './battery/load.ts'
import { lowMarkRuntimeMs } from './battery/runtime.ts'
import {
  assessStayingUp,
  findRemaining,
  findStagedOwnHost,
  findStagedUpsdHost,
  listStagedHosts,
  type Remaining,
} from './remaining.ts'
import { findRestartMethods, listEssentialRisks } from './risks.ts'
import { computeBatteryBudget, estimateFinalShutdownMs } from './timing/budget.ts'

/** Whether the site comes back without a person after a power failure, and when it would not. */
export type ReturnOutlook = {
  /** False if there is a time at which mains power could return without everything being started. */
  readonly byItself: boolean
  /** The first sentence is the verdict, and the others say when the site would not come back. */
  readonly sentences: readonly [string, ...string[]]
}

/** Why the watchdog would stop before the battery is low, and whether `ups.stayUp` would prevent that. */
export type EarlyStop = { readonly sentence: string; readonly isCuredByStayingUp: boolean }

/** Returns undefined if the plan shuts no host down. */
export function assessReturn(state: State): ReturnOutlook | undefined {
  const { ups } = state.policy
  const stagedHosts = listStagedHosts(state)
  if (ups === undefined || stagedHosts.length === 0) return undefined
  const unstartableHosts = [...findRestartMethods(state, ups)].flatMap(([host, { kind }]) =>
    kind === 'nothing' ? [host] : [],
  )
  const obstacles = [
    findEarlyStop(state)?.sentence,
    describeUnknownOwnHost(state),
    unstartableHosts.length > 0 &&
      `If mains power returns before the UPS cuts its output, nothing starts ${formatList(unstartableHosts)}.`,
    listEssentialRisks(state, ups).some(({ grave }) => grave) && 'A guest that the watchdog needs may not start again.',
  ].filter((sentence) => typeof sentence === 'string')
  if (obstacles.length > 0)
    return { byItself: false, sentences: ['The site may stay off after a power failure.', ...obstacles] }
  const remaining = findRemaining(state)
  const how =
    remaining === undefined
      ? 'For that, the watchdog’s own machine must keep running or boot when power returns.'
      : `${formatList([...remaining.hosts])} will stay up until the battery is low. After that, NUT’s primary must turn ${ups.units.length === 1 ? 'the' : 'every'} UPS off, and the firmware must boot when power returns.`
  return { byItself: true, sentences: ['The site comes back by itself after a power failure.', how] }
}

/** Returns a warning if the plan may shut down the watchdog's host without knowing it. */
export function describeUnknownOwnHost(state: State): string | undefined {
  const mayBeStaged = listStagedHosts(state).some((host) => runsWatchdog(state, host) === 'unknown')
  if (!mayBeStaged || findStagedOwnHost(state) !== undefined) return undefined
  return 'In a power failure, the watchdog may stop with one of the hosts, and everything would then stay off unless the UPS cuts its output. Set `runsIn`.'
}

/**
 * Returns why the plan would stop the watchdog before the battery is low. The UPS may then never cut its output, so no
 * firmware sees its power return, and nothing starts the hosts.
 */
export function findEarlyStop(state: State): EarlyStop | undefined {
  const { ups } = state.policy
  const assessment = assessStayingUp(state)
  if (ups === undefined || assessment === undefined) return undefined
  const ownHost = findStagedOwnHost(state)
  const consequence =
    ownHost === undefined
      ? `Once ${findStagedUpsdHost(state)} has shut down with upsd, the watchdog cannot see mains power return, and may leave everything off for hours.`
      : `If mains power returns after ${ownHost} has shut down with the watchdog, but before the battery is empty, everything stays off.`
  if (!assessment.ok) return { sentence: `${consequence} ${assessment.sentence}`, isCuredByStayingUp: false }
  if (ups.stayUp !== true) {
    const sentence = `${consequence} With \`ups.stayUp\`, it stays up until the battery is low.`
    return { sentence, isCuredByStayingUp: true }
  }
  const reason = explainSlowHaRelease(state, ups, assessment) ?? explainLateLowMark(state, ups, assessment)
  return reason === undefined ? undefined : { sentence: `${consequence} ${reason}`, isCuredByStayingUp: false }
}

/** Explains that the nodes on another UPS would have to go while HA still holds the watchdogs, and take the rest along. */
function explainSlowHaRelease(state: State, ups: UpsPolicy, { hosts }: Remaining): string | undefined {
  const ownUnits = ups.hosts.flatMap(({ host, units }) => (hosts.has(host) ? units : []))
  const unit = ups.units.find(
    ({ name }) => !ownUnits.includes(name) && computeBatteryBudget(state, ups, name)?.cannotWaitForHa,
  )
  if (unit === undefined) return undefined
  return `It would fence itself if it stayed up, because UPS ${unit.name} does not last the ten minutes that this version of HA needs to release the node watchdogs. Update to pve-ha-manager 5.1.3 or newer.`
}

/** Explains that a UPS reports a low battery too late for the hosts that stay up, which then cannot wait for it. */
function explainLateLowMark(state: State, ups: UpsPolicy, { hosts }: Remaining): string | undefined {
  for (const hostPlan of ups.hosts.filter(({ host }) => hosts.has(host))) {
    const needMs = estimateFinalShutdownMs(state, ups, hostPlan)
    for (const unit of hostPlan.units) {
      const { runtimeMs, chargePercent } = state.liveUps[unit]?.heard ?? {}
      // During a power failure, the shares no longer describe the full load.
      if (runtimeMs === undefined || state.upsUnits[unit]?.supply !== 'mains') continue
      const shares = computeUpsLoadShares(state, ups, unit)
      const loadRatio = shares.hosts.reduce(
        (sum, { host, ratio }) => sum + (hosts.has(host) ? ratio : 0),
        shares.restRatio,
      )
      if (loadRatio <= 0) continue
      const lowMs = lowMarkRuntimeMs(state, { units: [unit] }, { runtimeMs: runtimeMs / loadRatio, chargePercent })
      if (lowMs >= needMs) continue
      return `It cannot wait for a low battery, because ${hostPlan.host} needs ${formatDurationText(needMs)} to shut down, and UPS ${unit} would report one only about ${formatDurationText(lowMs)} before it is empty. Set \`ignorelb\` and \`override.battery.runtime.low = ${Math.ceil(needMs / 1_000)}\` for it in ups.conf.`
    }
  }
  return undefined
}

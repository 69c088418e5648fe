import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import { getDependencies, runsWatchdog } from '../dependencies/queries.ts'
import { listCircleRisks } from '../dependencies/risks.ts'
import { formatDurationText, formatList } from '../format.ts'
import { activePowerOutage } from '../queries/supply.ts'
import { createRisk, describeRisk, fitToMachine, groupRisks, type Risk } from '../risk-catalog/risk.ts'
import { outletKey } from '../state/features/power.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import type { UpsPolicy } from '../state/ups-policy.ts'
import { estimateLowMarkMs } from './battery/load.ts'
import { listFirmwareRisks } from './firmware-risks.ts'
import { listPrimaryRisks } from './primary-risks.ts'
import {
  assessStayingUp,
  findRemaining,
  findStagedOwnHost,
  findStagedUpsdHost,
  listStagedHosts,
  type Remaining,
} from './remaining.ts'
import { listPlanRisks } from './risks.ts'
import { computeBatteryBudget, estimateFinalShutdownMs } from './timing/budget.ts'

/** Lists everything that would go wrong in a power failure, with or without a UPS. */
export function listPowerRisks(state: State): Risk[] {
  const { ups } = state.policy
  const risks = [
    ...(ups === undefined ? [] : listPlanRisks(state, ups)),
    ...listEarlyStopRisks(state),
    ...listUnknownOwnHostRisks(state),
    ...listCircleRisks(getDependencies(state)),
    ...listOutletRisks(state),
    ...listPrimaryRisks(state),
    ...listFirmwareRisks(state),
  ]
  return fitToMachine(risks, state.policy)
}

/** Selects the risks by which the site is predicted to stay off. Those that are merely untested do not count. */
export function listReturnObstacles(risks: readonly Risk[]): Risk[] {
  return groupRisks(risks.filter(({ topic, severity }) => topic === 'return' && severity !== 'info'))
}

/**
 * Says whether the site comes back without a person, given its risks. An accepted risk counts too. The first sentence is
 * the verdict. Returns undefined if the plan shuts no host down.
 */
export function summarizeReturn(state: State, risks: readonly Risk[] = listPowerRisks(state)) {
  const { ups } = state.policy
  if (ups === undefined || listStagedHosts(state).length === 0) return undefined
  const obstacles = listReturnObstacles(risks)
  if (obstacles.length > 0)
    return {
      byItself: false,
      sentences: ['The site may stay off after a power failure.', ...obstacles.map(describeRisk)],
    }
  const remaining = findRemaining(state)
  const how =
    remaining === undefined
      ? 'For that, the watchdog’s own machine must keep running or boot when power returns.'
      : `${formatList([...remaining.hosts])} will stay up until the battery is low. After that, NUT’s primary must turn ${ups.units.length === 1 ? 'the' : 'every'} UPS off, and the firmware must boot when power returns.`
  const isUntested = risks.some(({ topic }) => topic === 'return')
  const verdict = isUntested
    ? 'The site should come back by itself after a power failure, but the watchdog cannot test that.'
    : 'The site comes back by itself after a power failure.'
  return { byItself: true, sentences: [verdict, how] }
}

function listOutletRisks({ liveDevices, policy }: State): Risk[] {
  return Object.values(liveDevices).flatMap(({ device, faults = {} }) =>
    Object.entries(faults).flatMap(([outlet, outletFaults]) => {
      const fault = outletFaults.find(({ code }) => code === 'outlet-stays-off')
      const [host] = getPolicyIndex(policy).hostsOnOutlet(outletKey({ device, outlet }))
      if (fault === undefined || host === undefined) return []
      const alerts = [{ alertname: 'OutletStaysOff' satisfies BuiltInAlertName, device, outlet }]
      return createRisk('outlet-stays-off', fault.sentence, { subjects: [host.name], remedy: fault.remedy, alerts })
    }),
  )
}

/** Returns a risk if the plan may shut down the watchdog's host without knowing it. */
function listUnknownOwnHostRisks(state: State): Risk[] {
  const subjects = listStagedHosts(state).filter((host) => runsWatchdog(state, host) === 'unknown')
  if (subjects.length === 0 || findStagedOwnHost(state) !== undefined) return []
  const sentence =
    'In a power failure, the watchdog may stop with one of the hosts, and everything would then stay off unless the UPS cuts its output.'
  const remedy = 'Name its guest with `proxmox-watchdog setup proxmox --runs-in ID`, or the variable RUNS_IN.'
  return [createRisk('stays-off', sentence, { subjects, cause: 'runs-in', remedy, isLimit: true })]
}

/**
 * Returns a risk if the plan would stop the watchdog before the battery is low. The UPS may then never cut its output, so no
 * firmware sees its power return, and nothing starts the hosts.
 */
function listEarlyStopRisks(state: State): Risk[] {
  const { ups } = state.policy
  const assessment = assessStayingUp(state)
  if (ups === undefined || assessment === undefined) return []
  const ownHost = findStagedOwnHost(state)
  const consequence =
    ownHost === undefined
      ? `Once ${findStagedUpsdHost(state)} has shut down with upsd, the watchdog cannot see mains power return, and may leave everything off for hours.`
      : `If mains power returns after ${ownHost} has shut down with the watchdog, but before the battery is empty, everything stays off.`
  // An owner who has set `stayUp: false` has made the choice.
  const details = { subjects: [ownHost ?? findStagedUpsdHost(state) ?? ''], isAccepted: ups.stayUp === false }
  if (assessment.ok && ups.stayUp !== true) {
    const remedy = 'With `ups.stayUp`, it stays up until the battery is low.'
    return [createRisk('stays-off', consequence, { ...details, remedy, command: 'setup ups' })]
  }
  const remedy = assessment.ok
    ? (explainSlowHaRelease(state, ups, assessment) ?? explainLateLowMark(state, ups, assessment))
    : assessment.sentence
  return remedy === undefined ? [] : [createRisk('stays-off', consequence, { ...details, remedy, isLimit: true })]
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
      // During a power failure, the shares no longer describe the full load, so the estimate from its start applies.
      const lowMs =
        state.upsUnits[unit]?.supply === 'mains'
          ? estimateLowMarkMs(state, ups, unit)
          : activePowerOutage(state)?.units[unit]?.lowMarkMs
      if (lowMs === undefined || lowMs >= needMs) continue
      return `It cannot wait for a low battery, because ${hostPlan.host} needs ${formatDurationText(needMs)} to shut down, and UPS ${unit} would report one only about ${formatDurationText(lowMs)} before it is empty. Set \`ignorelb\` and \`override.battery.runtime.low = ${Math.ceil(needMs / 1_000)}\` for it in ups.conf.`
    }
  }
  return undefined
}

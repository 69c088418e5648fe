import { runsWatchdog } from '../dependencies/queries.ts'
import { formatShortList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { DAY_MS } from '../time.ts'

/** Cycling wedged hosts is offered for this long after a host was wedged. */
export const WEDGED_OFFER_MS = 30 * DAY_MS

/** Lists the settings that would keep a failed host down. `wedgedHosts` are those that were wedged recently. */
export function listHostRisks(state: State, wedgedHosts: readonly string[]): Risk[] {
  return [findWedgedRisk(state, new Set(wedgedHosts)), findIdlePackageRisk(state)].filter((risk) => risk !== undefined)
}

const canBeCycled = (state: State, { name, levels }: HostPolicy) =>
  levels.length > 0 && runsWatchdog(state, name) !== 'yes'

function findWedgedRisk(state: State, wedgedHosts: ReadonlySet<string>): Risk | undefined {
  // A host that differs from `cycle` has a setting of its own, which is its owner's decision.
  if (state.policy.onWedged === 'cycle') return undefined
  const subjects = state.policy.hosts
    .filter((host) => wedgedHosts.has(host.name) && host.onWedged !== 'cycle' && canBeCycled(state, host))
    .map(({ name }) => name)
  if (subjects.length === 0) return undefined
  const sentence = `The services of ${formatShortList(subjects)} have hung before while the kernel still responded, and such a host is not power-cycled. A power cycle would also stop any guests that still run.`
  return createRisk('no-wedged-cycle', sentence, { subjects })
}

function findIdlePackageRisk({ policy, hosts }: State): Risk | undefined {
  const subjects = policy.hosts
    .filter(({ name, rescueWaitMs }) => rescueWaitMs !== undefined && hosts[name]?.lacksNetworkRescue)
    .map(({ name }) => name)
  if (policy.mode !== 'act' || subjects.length === 0) return undefined
  const sentence = `The network of ${formatShortList(subjects)} would not be repaired, because the node package there is missing or still in dry-run.`
  return createRisk('node-package-idle', sentence, { subjects })
}

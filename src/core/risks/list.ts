import { compareSeverity } from '../alert-catalog/severity.ts'
import { listChannelRisks, listHostedMonitorRisks } from '../audit/notification-findings.ts'
import { listQuorumLossRisks } from '../audit/quorum-findings.ts'
import type { AlertingTargets } from '../audit/types.ts'
import type { ClusterContext } from '../checks/frame/check.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import { findQdeviceProvider } from '../dependencies/order.ts'
import { getDependencies } from '../dependencies/queries.ts'
import { listAlertPathRisks } from '../dependencies/risks.ts'
import { formatList } from '../format.ts'
import { createRisk, fitToMachine, type Risk } from '../risk-catalog/risk.ts'
import { wordForSingleNode } from '../state/single-node.ts'
import type { State } from '../state/types.ts'
import { listPowerRisks } from '../ups/return-risks.ts'
import { type CardReset, listHungCardRisks, listRootInVmsRisks, listUnstartedGuestRisks } from './cluster.ts'
import { listHostRisks } from './hosts.ts'
import { createUnmatchedRunsInRisk, listRepairRisks, listResetRisks, listUnprovenOutletRisks } from './installation.ts'

/** The facts about the configuration and the running process that are not part of the state. */
export type RiskFacts = AlertingTargets & {
  readonly hasProxmox: boolean
  /** The changed settings that take effect only after a restart. */
  readonly needsRestart: readonly string[]
  /** The keys under `guests` that the owner has set neither to true nor to false. */
  readonly undecidedRepairs?: readonly ('restart' | 'recover')[]
  readonly clusters?: readonly ClusterModel[]
  readonly getCheckContext?: (model: ClusterModel) => ClusterContext
  /** The hosts that were wedged within `WEDGED_OFFER_MS`. */
  readonly wedgedHosts?: readonly string[]
  readonly cardResets?: readonly CardReset[]
  /** The risks that were found beforehand, in the configuration and by predicting the failure of each host. */
  readonly found?: readonly Risk[]
}

/** Lists what would go wrong in a failure tonight. The gravest come first, and otherwise the ones to fix first. */
export function listRisks(state: State, facts: RiskFacts): Risk[] {
  const { hasProxmox, needsRestart, undecidedRepairs = [], clusters = [], found = [] } = facts
  const dependencies = getDependencies(state)
  const contexts = clusters.flatMap((model) => facts.getCheckContext?.(model) ?? [])
  const restartSentence = `Changes to ${formatList(needsRestart)} take effect only after a restart.`
  const powerRisks = listPowerRisks(state)
  // The plan already asks for "Start at boot" on the guests that it needs.
  const planGuests = powerRisks.flatMap(({ cause, subjects }) => (cause === 'onboot' ? subjects : []))
  const guestRisks = contexts
    .flatMap((context) => listUnstartedGuestRisks(state, context, undecidedRepairs.includes('restart')))
    .filter(({ subjects }) => !subjects.some((name) => planGuests.includes(name)))
  const risks = [
    needsRestart.length > 0 && createRisk('restart-needed', restartSentence, { subjects: needsRestart }),
    !hasProxmox && createRisk('no-proxmox', 'Guests, storage and backups are not monitored.'),
    dependencies.unmatchedRunsIn !== undefined && createUnmatchedRunsInRisk(dependencies.unmatchedRunsIn),
    ...listResetRisks(state),
    ...found,
    // These notes explain the order of the plan, and only `ups plan` shows them.
    ...powerRisks.filter(({ code }) => code !== 'carries-us'),
    ...listRepairRisks(state, clusters, undecidedRepairs),
    ...guestRisks,
    ...listHostRisks(state, facts.wedgedHosts ?? []),
    ...contexts.flatMap((context) => listHungCardRisks(state, context, facts.cardResets ?? [])),
    ...listUnprovenOutletRisks(state),
    ...clusters.flatMap((model) => {
      const nodes = model.nodes.map(({ name, online, lrm }) => ({ node: name, online, lrm, master: false }))
      return listQuorumLossRisks(model, nodes, findQdeviceProvider(dependencies, model.cluster)?.node)
    }),
    ...listAlertPathRisks(state),
    ...listChannelRisks(facts),
    ...listHostedMonitorRisks(facts, dependencies),
    ...contexts.flatMap(listRootInVmsRisks),
    state.policy.mode === 'dry-run' &&
      createRisk('dry-run', 'The watchdog is in dry-run mode, so it only reports what it would do.'),
  ]
  const worded = risks.flatMap((risk) => (risk ? { ...risk, sentence: wordForSingleNode(state, risk.sentence) } : []))
  return fitToMachine(worded.sort(compareSeverity), state.policy)
}

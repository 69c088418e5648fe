import type { BuiltInAlertName } from '../alert-catalog/names.ts'
import { type Essential, listEssentials } from '../dependencies/order.ts'
import {
  describeService,
  findHostSubnet,
  getDependencies,
  listServices,
  runsWatchdog,
} from '../dependencies/queries.ts'
import { ROUTED } from '../dependencies/subnets.ts'
import { formatDurationText, formatGuestName, formatList, stripFinalPeriod } from '../format.ts'
import { createRisk, fitToMachine, type Risk } from '../risk-catalog/risk.ts'
import { computeRestartMethods, type RestartMethod, withExperience } from '../start/start.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { PowerPlanCluster } from '../state/features/ups-observation.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import { isSingleNode } from '../state/single-node.ts'
import type { State } from '../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../state/ups-policy.ts'
import { countRemainingVotes } from './ha/quorum.ts'
import { withOrderedStages } from './order.ts'
import { findRemaining } from './remaining.ts'
import { computeBatteryBudget, estimateStayingHostsMs } from './timing/budget.ts'

/** Returns the current risks of all clusters, hosts and UPSes. */
export function listPlanRisks(state: State, configured: UpsPolicy): readonly Risk[] {
  const policy = withOrderedStages(state, configured)
  const sites = Object.values(state.powerSites)
  const restartMethods = findRestartMethods(state, configured)
  const risks = [
    ...sites.flatMap((site) => [
      ...listArmedHaRisks(site, policy),
      ...listStoppedGuestRisks(site),
      ...accessRisks(site),
    ]),
    ...policy.hosts.flatMap((hostPlan) => hostRisks(state, policy, hostPlan, restartMethods.get(hostPlan.host))),
    ...listEssentialRisks(state, configured),
    ...listAlertPathRisks(state),
    ...policy.units.flatMap(({ name }) => findInsufficientRuntimeRisk(state, configured, name) ?? []),
  ]
  return fitToMachine(risks, state.policy)
}

/**
 * Returns a risk if HA cannot be disarmed and a shutdown stage would leave the cluster without quorum. The remaining
 * nodes would then fence themselves.
 */
export function listArmedHaRisks(site: PowerPlanCluster, policy: UpsPolicy): readonly Risk[] {
  const { ha, cluster } = site
  if (ha.quiet || ha.way !== 'none') return []
  const stoppedNodes: string[] = []
  for (const { name, hosts } of policy.stages) {
    const stageNodes = site.nodes
      .filter(({ host }) => host !== undefined && hosts.includes(host))
      .map(({ node }) => node)
    stoppedNodes.push(...stageNodes)
    const remainingNodes = site.nodes.filter(({ node }) => !stoppedNodes.includes(node))
    const votes = countRemainingVotes(site, stoppedNodes)
    if (
      stageNodes.length === 0 ||
      remainingNodes.length === 0 ||
      votes === undefined ||
      votes.remaining >= votes.required
    )
      continue
    const sentence = `Cluster ${cluster} would lose quorum without ${formatList(stageNodes)} in stage ${name} (${votes.remaining} of ${votes.required} required votes), and HA cannot be disarmed: ${stripFinalPeriod(ha.why ?? 'no method is available')}. That stage will be delayed until the last one, so all nodes will shut down together.`
    return [createRisk('ha-stays-armed', sentence, { cluster, subjects: remainingNodes.map(({ node }) => node) })]
  }
  return []
}

/**
 * A booting node starts the `onboot` guests that HA ignores as soon as it has quorum, before the plan can restore their
 * state. The plan must ignore stopped guests too, because any service keeps its node's watchdog active (PVE/HA/LRM.pm).
 */
function listStoppedGuestRisks({ cluster, ha, guests }: PowerPlanCluster): readonly Risk[] {
  if (ha.quiet || ha.way !== 'ignore') return []
  const stopped = ha.services.filter(({ request }) => request === 'stopped' || request === 'disabled')
  const vmids = new Set(stopped.map(({ sid }) => sid.split(':')[1]))
  const subjects = guests
    .filter(({ guest, onboot }) => onboot && vmids.has(guest.split('/')[1]))
    .map(({ name }) => name)
  if (subjects.length === 0) return []
  const sentence = `HA keeps ${formatList(subjects)} stopped, but after a power failure "Start at boot" would apply until HA takes over again.`
  return [createRisk('stopped-guest-boots', sentence, { cluster, subjects })]
}

const MISSING_PRIVILEGE_EFFECTS = {
  nodes: 'no node can be shut down through the API',
  guests: 'guests cannot be shut down before their node',
  ceph: 'the Ceph noout flag cannot be set',
  ha: 'HA cannot be disarmed',
} as const

function accessRisks({ cluster, lacks = [] }: PowerPlanCluster): readonly Risk[] {
  if (lacks.length === 0) return []
  const sentence = `If the power of cluster ${cluster} fails, ${formatList(lacks.map((privilege) => `${MISSING_PRIVILEGE_EFFECTS[privilege.for]} (${privilege.sentence})`))}.`
  const severity = lacks.some((privilege) => privilege.for !== 'ceph') ? 'critical' : 'warning'
  return [createRisk('no-access', sentence, { cluster, severity })]
}

function hostRisks(
  state: State,
  policy: UpsPolicy,
  { host, shutdownBy, hasOwnSsh }: UpsHostPolicy,
  restartMethod: RestartMethod | undefined,
): readonly Risk[] {
  const isStaged = policy.stages.some(({ hosts }) => hosts.includes(host))
  if (!isStaged) return []
  const risks: Risk[] = []
  const subjects = [host]
  if (shutdownBy.length === 0) risks.push(createNoShutdownRisk(host))
  else if (hasOwnSsh !== true && isKnownNotToBeNode(state, host)) {
    const sentence = `${host} is not a Proxmox node, so it cannot be shut down through Proxmox.`
    risks.push(createRisk('no-way-down', sentence, { subjects, remedy: 'Add `ssh` to its entry under `ups.hosts`.' }))
  }
  const loginFailure = getClusterFeeds(state).loginFailures?.[host]
  if (loginFailure !== undefined) {
    const sentence = `${host} could not be shut down in a power failure, because the test of its SSH login failed: ${loginFailure}`
    risks.push(createRisk('login-failed', sentence, { subjects }))
  }
  const isOwn = runsWatchdog(state, host)
  if (isOwn === 'unknown') {
    const sentence = `The watchdog may run in a guest on ${host}, so ${host} will shut down last. Set \`runsIn\` to the ID of the watchdog’s guest, or to \`none\`.`
    risks.push(createRisk('carries-us', sentence, { subjects }))
  }
  if (isOwn === 'yes') {
    const finalMs = estimateStayingHostsMs(state)
    const when =
      finalMs === undefined
        ? 'last.'
        : `last, when the battery is low. That takes ${formatDurationText(finalMs)}, which the HOSTSYNC of the primary upsmon must cover.`
    const sentence = `${host} runs the watchdog, so it will shut down ${when} It can only restart automatically if its power is cut and restored. Configure the primary upsmon to turn off the UPS after the shutdown (POWERDOWNFLAG), and set the firmware to boot when power returns.`
    risks.push(createRisk('carries-us', sentence, { subjects }))
  } else risks.push(...listStartRisks(host, restartMethod))
  return risks
}

export function createNoShutdownRisk(host: string): Risk {
  const sentence = `There is no way to shut ${host} down in a power failure, so it will run until the UPS battery is empty.`
  return createRisk('no-way-down', sentence, { subjects: [host] })
}

export function listStartRisks(host: string, method: RestartMethod | undefined): Risk[] {
  if (method?.kind !== 'nothing') return []
  const sentence = `A power failure may leave a host off: ${method.sentence}`
  return [createRisk('no-way-up', sentence, { subjects: [host], remedy: method.remedy })]
}

/** Returns the risks that the plan has because the watchdog runs in, or needs, a guest of the hosts that it stops. */
export function listEssentialRisks(state: State, policy: UpsPolicy): readonly Risk[] {
  const risks = listEssentials(getDependencies(state)).flatMap((essential) => essentialRisks(state, policy, essential))
  // One guest may be the hub of many devices.
  return [...new Map(risks.map((risk) => [risk.sentence, risk])).values()]
}

/** Returns the risks of a guest that the watchdog runs in or needs. The plan cannot start such a guest by itself. */
function essentialRisks(state: State, { stages }: UpsPolicy, { service, provider }: Essential): readonly Risk[] {
  const { host = '', cluster = '', node = '' } = provider
  const site = state.powerSites[cluster]
  const guest = site?.guests.find((candidate) => candidate.guest === provider.guest?.id)
  const stagedHosts = stages.flatMap(({ hosts }) => hosts)
  if (site === undefined || guest === undefined || !stagedHosts.includes(host)) return []
  const title = formatGuestName(guest)
  const risk = (cause: string, sentence: string, remedy: string, isGrave = false) =>
    createRisk(isGrave ? 'plan-cannot-finish' : 'carries-us', sentence, { subjects: [host, title], cause, remedy })
  const otherNodes = site.nodes.filter((other) => other.node !== node && stagedHosts.includes(other.host ?? ''))
  const votes = countRemainingVotes(
    site,
    otherNodes.map((other) => other.node),
  )
  const isOwn = service.kind === 'watchdog'
  const routedHosts = state.policy.hosts
    .filter((other) => service.kind === 'gateway' && stagedHosts.includes(other.name))
    .flatMap((other) => (findHostSubnet(getDependencies(state), other) === ROUTED ? [other.name] : []))
  // Only an outlet could start the gateway's own host, if that is behind the gateway too.
  const isGatewayStranded =
    routedHosts.includes(host) &&
    findRemaining(state)?.hosts.has(host) !== true &&
    getPolicyIndex(state.policy).host(host)?.levels.length === 0
  const hostedStorages = (guest.storages ?? []).filter((name) =>
    listEssentials(getDependencies(state)).some(
      (other) =>
        other.service.kind === 'storage' &&
        other.service.name === name &&
        stagedHosts.includes(other.provider.host ?? ''),
    ),
  )
  return [
    // The list of storages is missing until the guest's configuration has been read.
    !guest.onboot &&
      guest.storages !== undefined &&
      (isOwn || routedHosts.length > 0) &&
      risk(
        'onboot',
        `${title} runs ${describeService(service)}, but does not start at boot, so the plan could not finish.`,
        `Turn on its onboot option${isSingleNode(state, cluster) ? '' : ', even if HA manages it'}.`,
        true,
      ),
    isOwn &&
      votes !== undefined &&
      votes.remaining < votes.required &&
      risk(
        'quorum',
        `Proxmox starts ${title} only once the cluster has quorum, so this watchdog cannot start the first nodes${findRemaining(state) === undefined ? '' : ' once it has stopped'}.`,
        `Set the firmware of ${formatList(otherNodes.map((other) => other.node))} to boot when power returns too.`,
      ),
    service.kind === 'power-device' &&
      runsWatchdog(state, host) !== 'yes' &&
      findRemaining(state) === undefined &&
      risk(
        'hub',
        `The plan shuts down ${title}, so no outlet behind it can start a host until that guest is back.`,
        'Run `proxmox-watchdog setup ups --ups-wake HOST=MAC` to use Wake-on-LAN, or set the firmware to boot when power returns.',
      ),
    routedHosts.length > 0 &&
      risk(
        'gateway',
        `The watchdog reaches ${formatList(routedHosts)} only through ${title}. While that guest is down, it cannot wake a host there, and uses its outlet only if a meter shows that it is off.`,
        'Set the firmware to boot when power returns, or give the watchdog an address in that subnet.',
        isGatewayStranded,
      ),
    isOwn &&
      hostedStorages.length > 0 &&
      risk(
        'storage',
        `${title} runs the watchdog from the storage ${formatList(hostedStorages)}, which stops at the same time and may start later.`,
        'Move its disk to local storage.',
      ),
  ].filter((entry) => entry !== false)
}

/** Returns a risk if the watchdog would stay up, but could not send an alert. */
function listAlertPathRisks(state: State): readonly Risk[] {
  const loss = findRemaining(state)?.alertPath.loss
  return loss === undefined ? [] : [createRisk('no-alert-on-battery', loss.sentence, { subjects: [loss.host] })]
}

/** Reports whether every node of the host's cluster is known to be another host. */
function isKnownNotToBeNode({ policy, powerSites }: State, host: string): boolean {
  const nodes = powerSites[policy.hosts.find(({ name }) => name === host)?.cluster ?? '']?.nodes ?? []
  return nodes.length > 0 && nodes.every((node) => node.host !== undefined && node.host !== host)
}

/** Returns a risk if the runtime that the UPS reports is too short for the shutdown. */
export function findInsufficientRuntimeRisk(state: State, policy: UpsPolicy, unit: string): Risk | undefined {
  const { requiredMs = 0, runtimeMs = 0, marginMs } = computeBatteryBudget(state, policy, unit) ?? {}
  if (marginMs === undefined || marginMs >= 0) return undefined
  const sentence = `UPS ${unit} has ${formatDurationText(runtimeMs)} of runtime, but shutting down its hosts takes ${formatDurationText(requiredMs)} plus a margin of ${formatDurationText(policy.marginMs)}. The shutdown will start soon after mains fails, and may not finish.`
  return createRisk('too-short', sentence, {
    subjects: [unit],
    alerts: [{ alertname: 'UpsBudgetTooSmall' satisfies BuiltInAlertName, ups: unit }],
  })
}

/** Returns the restart method of each host. An outlet does not count if the plan takes its hub down, but not the watchdog. */
export function findRestartMethods(state: State, configured: UpsPolicy): ReadonlyMap<string, RestartMethod> {
  const goesWithWatchdog = (host: string) =>
    runsWatchdog(state, host) === 'yes' || findRemaining(state)?.hosts.has(host) === true
  const isLost = ({ host = '' }: Provider) =>
    configured.stages.some(({ hosts }) => hosts.includes(host)) && !goesWithWatchdog(host)
  const lostHubs = listServices(getDependencies(state), 'power-device').filter(({ providers }) =>
    providers.some(isLost),
  )
  const hosts = state.policy.hosts.map((host) => ({
    ...withExperience(state, host),
    runsHere: goesWithWatchdog(host.name),
    levels: host.levels.filter((level) => !level.some(({ device }) => lostHubs.some(({ name }) => name === device))),
  }))
  return computeRestartMethods(withOrderedStages(state, configured), hosts, Object.values(state.powerSites))
}

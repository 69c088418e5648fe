import { formatDurationText, formatGuestName, formatList } from '../../core/format.ts'
import { findUpsUnitPolicy, getStatusReading, hasFreshStatus } from '../../core/queries/supply.ts'
import { toPlanJson } from '../../core/risk-catalog/outputs.ts'
import { getRiskId, type Risk } from '../../core/risk-catalog/risk.ts'
import { canWakeDirectly, isWakeableByProxmox, listDestinations, type RestartMethod } from '../../core/start/start.ts'
import type { PowerPlanCluster } from '../../core/state/features/ups-observation.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../../core/state/ups-policy.ts'
import { UPS_PROBLEMS } from '../../core/ups/battery/units.ts'
import { runningGuestsOfHost } from '../../core/ups/guests/progress.ts'
import { listReleaseBlockers } from '../../core/ups/ha/quorum.ts'
import { listPowerRisks } from '../../core/ups/return-risks.ts'
import { findRestartMethods } from '../../core/ups/risks.ts'
import { estimateHostShutdown } from '../../core/ups/timing/budget.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { HostShell, NodeShell } from '../../ports/node-shell.ts'
import type { PlanCheckResult, UpsWatch } from '../../ports/ups.ts'

export type UpsPlanCheckDeps = {
  readonly clock: Clock
  readonly state: () => State
  readonly ups: () => UpsWatch | undefined
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
  readonly hostShell?: (host: string) => HostShell | undefined
  /** Reads the cluster's state and the API token's privileges again, and passes both to the core. */
  readonly refresh: (watch: ClusterWatch) => Promise<void>
}

/**
 * Checks each step of the power failure plan against the real UPSes, APIs, shells and devices, without changing
 * anything.
 */
export async function checkPowerFailurePlan(deps: UpsPlanCheckDeps): Promise<readonly PlanCheckResult[]> {
  const { ups: policy } = deps.state().policy
  if (policy === undefined) return []
  await Promise.all(deps.watches().map((watch) => deps.refresh(watch)))
  const units = policy.units.flatMap(({ name }) => checkUps(deps, policy, name))
  const clusters = deps.watches().flatMap((watch) => checkCluster(deps.state(), policy, watch))
  // The checks above and below report these two from fresh data.
  const risks = listPowerRisks(deps.state()).filter(({ code }) => code !== 'no-access' && code !== 'login-failed')
  const hosts = await Promise.all(policy.hosts.map((hostPlan) => checkHost(deps, policy, hostPlan)))
  return [...units, ...clusters, ...hosts.flat(), ...risks.map(toRiskResult)]
}

function toRiskResult(risk: Risk): PlanCheckResult {
  const { subject, sentence, grave } = toPlanJson(risk)
  const result = (grave ? failedResult : hintResult)(subject, sentence)
  return risk.code === 'carries-us' ? result : { ...result, risk: getRiskId(risk) }
}

function checkUps({ state, clock, ups }: UpsPlanCheckDeps, policy: UpsPolicy, name: string): PlanCheckResult[] {
  const unit = findUpsUnitPolicy(policy, name)
  const upsStatus = state().liveUps[name]
  const results: PlanCheckResult[] = []
  if (unit === undefined || !hasFreshStatus(state(), unit, clock.now())) {
    results.push(failedResult(name, upsStatus?.reading.sentence ?? 'It has not responded yet.'))
  } else {
    const { status = [], chargePercent, runtimeMs } = upsStatus?.heard ?? {}
    const batteryDetails = [
      ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} % charge`]),
      ...(runtimeMs === undefined ? [] : [`${formatDurationText(runtimeMs)} of runtime left`]),
    ]
    results.push(okResult(name, `It is responding: ${[status.join(' '), ...batteryDetails].join(', ')}.`))
    if (runtimeMs === undefined) {
      results.push(
        hintResult(
          name,
          'The UPS does not report its remaining runtime, so shutdown stages will be triggered only by time and charge.',
        ),
      )
    }
  }
  const statusReading = getStatusReading(upsStatus)
  for (const { isPresent, describe } of [UPS_PROBLEMS.bypass, UPS_PROBLEMS.off]) {
    if (statusReading !== undefined && isPresent(statusReading))
      results.push(failedResult(name, `It ${describe(statusReading)}.`))
  }
  const logins = Object.entries(ups()?.logins(name) ?? {})
  const refused = logins.find(([, { rejectionReason }]) => rejectionReason !== undefined)?.[1].rejectionReason
  const loggedInHosts = logins.filter(([, login]) => login.isLoggedIn).map(([host]) => host)
  if (refused !== undefined) results.push(failedResult(name, refused))
  else if (logins.length === 0) {
    results.push(
      hintResult(
        name,
        'No login is configured, so the NUT primary will not wait for any host before it cuts the power.',
      ),
    )
  } else if (loggedInHosts.length < logins.length)
    results.push(failedResult(name, 'The watchdog is not logged in to upsd on behalf of every host.'))
  else
    results.push(okResult(name, `The NUT primary will wait for ${formatList(loggedInHosts)} before it cuts the power.`))
  return results
}

function checkCluster(state: State, policy: UpsPolicy, watch: ClusterWatch): PlanCheckResult[] {
  const { cluster } = watch
  const site = state.powerSites[cluster]
  const poweredHosts = policy.hosts.filter(({ host }) => site?.nodes.some((node) => node.host === host))
  if (site === undefined || !site.trusted) {
    return [failedResult(cluster, 'No node with quorum has recently reported which guests are running.')]
  }
  const guests = poweredHosts.flatMap(({ host }) => runningGuestsOfHost(state, host))
  const lockedGuests = guests.filter(({ guest }) => guest.locked).map(({ guest }) => formatGuestName(guest))
  return [
    okResult(
      cluster,
      `The cluster has quorum; ${guests.length} ${guests.length === 1 ? 'guest is' : 'guests are'} running on hosts with a UPS.`,
    ),
    ...(lockedGuests.length === 0
      ? []
      : [hintResult(cluster, `${formatList(lockedGuests)} cannot be shut down while locked.`)]),
    ...checkPrivileges(site),
    ...checkHa(site),
  ]
}

function checkPrivileges({ cluster, lacks }: PowerPlanCluster): PlanCheckResult[] {
  if (lacks === undefined) return [failedResult(cluster, 'Could not query the API token’s privileges.')]
  if (lacks.length === 0) return [okResult(cluster, 'The API token is allowed to shut down guests and nodes.')]
  return lacks.map(({ for: purpose, sentence }) =>
    (purpose === 'ceph' ? hintResult : failedResult)(cluster, `For ${purpose}: ${sentence}.`),
  )
}

function checkHa({ cluster, ha }: PowerPlanCluster): PlanCheckResult[] {
  if (ha.quiet) return [okResult(cluster, 'HA manages no resources, so no node will fence itself.')]
  const resourcesText = ha.services.length === 0 ? 'no resources' : formatList(ha.services.map(({ sid }) => sid))
  if (ha.way === 'none')
    return [hintResult(cluster, `HA (${resourcesText}) stays armed: ${ha.why ?? 'it cannot be disarmed'}.`)]
  const haActionText =
    ha.way === 'disarm'
      ? `HA (${resourcesText}) will be disarmed`
      : `HA resources (${resourcesText}) will be set to ignored`
  const watchdogNote =
    ha.way === 'disarm' ? '' : ' The HA watchdogs stay active for ten minutes after the resources are set to ignored.'
  return [
    okResult(cluster, `${haActionText} before the first node shuts down, and restored afterwards.${watchdogNote}`),
    ...(ha.way === 'ignore' ? listReleaseBlockers(ha) : []).map(({ sid, node }) =>
      hintResult(
        cluster,
        `${sid} is in the HA state error and cannot be ignored, so ${node} will need quorum for as long as it runs. To save battery, clear the error with \`ha-manager set ${sid} --state disabled\`.`,
      ),
    ),
  ]
}

async function checkHost(
  deps: UpsPlanCheckDeps,
  policy: UpsPolicy,
  hostPlan: UpsHostPolicy,
): Promise<PlanCheckResult[]> {
  const state = deps.state()
  const { host } = hostPlan
  const { guests, usualGuestsMs, nodeMs, learned } = estimateHostShutdown(state, policy, hostPlan)
  const guestsText =
    guests === 0 ? '' : `${formatDurationText(usualGuestsMs)} for ${guests} ${guests === 1 ? 'guest' : 'guests'} and `
  const sourceLabel = learned ? 'measured' : 'estimated; not measured yet'
  const restartMethod = findRestartMethods(state, policy).get(host)
  return [
    ...(await Promise.all(hostPlan.shutdownBy.map((method) => checkShutdownMethod(deps, host, method)))),
    ...hostPlan.startBy.flatMap((method) => checkStartMethod(state, hostPlan, method, restartMethod)),
    okResult(host, `Shutdown takes ${guestsText}${formatDurationText(nodeMs)} for the node (${sourceLabel}).`),
  ]
}

async function checkShutdownMethod(
  deps: UpsPlanCheckDeps,
  host: string,
  method: 'api' | 'ssh',
): Promise<PlanCheckResult> {
  const login = method === 'ssh' ? await deps.hostShell?.(host)?.testLogin() : undefined
  if (login?.ok && login.limitation !== undefined) return hintResult(host, login.limitation)
  if (login?.ok) return okResult(host, 'The SSH login works, and the shutdown command is available.')
  if (login !== undefined) return failedResult(host, `SSH: ${login.sentence}`)
  const site = Object.values(deps.state().powerSites).find(({ nodes }) => nodes.some((node) => node.host === host))
  const node = site?.nodes.find((candidate) => candidate.host === host)
  if (site === undefined || node === undefined)
    return failedResult(host, 'It is not a node of any known Proxmox cluster.')
  if (method === 'ssh') {
    const shell = deps
      .shells()
      .find((candidate) => candidate.cluster === site.cluster && candidate.hasAccess(node.node))
    if (shell === undefined) return failedResult(host, 'SSH is not configured for this host.')
    const inspection = await shell.inspect(node.node)
    if (inspection.ok) return okResult(host, 'It is reachable over SSH.')
    return inspection.code === 'forced-command'
      ? hintResult(host, 'The SSH login works. Nothing more was tested, because that could run a forced command.')
      : failedResult(host, `SSH: ${inspection.sentence}`)
  }
  const watch = deps.watches().find(({ cluster }) => cluster === site.cluster)
  const nodeEndpoint = watch?.endpoints().find((endpoint) => endpoint.node === node.node)
  if (!node.online) return failedResult(host, `It is offline in cluster ${site.cluster}.`)
  if (nodeEndpoint === undefined)
    return hintResult(host, 'It has no API endpoint configured, so another node will forward the shutdown command.')
  return nodeEndpoint.ok
    ? okResult(host, 'Its API is responding.')
    : failedResult(host, nodeEndpoint.lastError?.sentence ?? 'Its API is not responding.')
}

/**
 * Checks one method of starting a host after a power failure, such as Wake-on-LAN. Problems are skipped if the power
 * failure plan already lists them as risks.
 */
function checkStartMethod(
  state: State,
  { host }: UpsHostPolicy,
  method: UpsHostPolicy['startBy'][number],
  restartMethod: RestartMethod | undefined,
): PlanCheckResult[] {
  const policy = state.policy.hosts.find(({ name }) => name === host)
  if (method === 'firmware' || policy === undefined) return []
  if (method === 'wake') {
    const caveat = 'this can only be tested with a real shutdown'
    const mac = listDestinations(state, policy)[0]?.mac
    if (canWakeDirectly(state, policy))
      return [okResult(host, `The watchdog will start this host by sending a Wake-on-LAN packet to ${mac}; ${caveat}.`)]
    if (restartMethod?.kind !== 'node') return []
    if (isWakeableByProxmox(state, policy))
      return [okResult(host, `Another node in the cluster will start this host with Wake-on-LAN; ${caveat}.`)]
    return [
      hintResult(
        host,
        'Proxmox may not know this host’s MAC address for Wake-on-LAN. Set `mac` in the host’s configuration.',
      ),
    ]
  }
  const refs = policy.levels[0] ?? []
  return refs.map(({ device, outlet }) => {
    const deviceStatus = state.liveDevices[device]
    if (deviceStatus?.reachable !== true) return failedResult(host, `Its power device ${device} is not responding.`)
    return okResult(
      host,
      `Outlet ${outlet} of ${device} is ${deviceStatus.readings[outlet]?.state ?? 'reachable'} and can be used to start this host.`,
    )
  })
}

function okResult(subject: string, sentence: string): PlanCheckResult {
  return { about: subject, result: 'ok', sentence }
}

function hintResult(subject: string, sentence: string): PlanCheckResult {
  return { about: subject, result: 'hint', sentence }
}

function failedResult(subject: string, sentence: string): PlanCheckResult {
  return { about: subject, result: 'failed', sentence }
}

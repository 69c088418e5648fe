import { durationText, guestTitle, list } from '../../core/phrase.ts'
import { hasFreshStatus, statusReadingOf, upsPolicyOf } from '../../core/queries/supply.ts'
import type { PowerPlanCluster } from '../../core/state/features/ups-site.ts'
import type { State } from '../../core/state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../../core/state/ups-policy.ts'
import { UPS_PROBLEMS } from '../../core/ups/battery/units.ts'
import { runningGuestsOfHost } from '../../core/ups/guests/progress.ts'
import { type PlanRisk, planRisks, type RestartMethod, restartMethodsOf } from '../../core/ups/risks.ts'
import { shutdownEstimateOf } from '../../core/ups/timing/budget.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { NodeShell } from '../../ports/node-shell.ts'
import type { RehearsalResult, UpsWatch } from '../../ports/ups.ts'

export type RehearsalParts = {
  readonly clock: Clock
  readonly state: () => State
  readonly ups: () => UpsWatch | undefined
  readonly watches: () => readonly ClusterWatch[]
  readonly shells: () => readonly NodeShell[]
  /** Rereads the cluster and its privileges, and feeds both to the core. */
  readonly refresh: (watch: ClusterWatch) => Promise<void>
}

/**
 * Checks each step of the power failure plan against the real UPSes, APIs, shells and devices, without changing
 * anything.
 */
export async function rehearse(parts: RehearsalParts): Promise<readonly RehearsalResult[]> {
  const { ups: policy } = parts.state().policy
  if (policy === undefined) return []
  await Promise.all(parts.watches().map((watch) => parts.refresh(watch)))
  const units = policy.units.flatMap(({ name }) => checkUps(parts, policy, name))
  const clusters = parts.watches().flatMap((watch) => checkCluster(parts.state(), policy, watch))
  const risks = planRisks(parts.state(), policy)
  const hosts = await Promise.all(policy.hosts.map((fed) => checkHost(parts, policy, fed, risks)))
  return [...units, ...clusters, ...hosts.flat()]
}

function checkUps({ state, clock, ups }: RehearsalParts, policy: UpsPolicy, name: string): RehearsalResult[] {
  const unit = upsPolicyOf(policy, name)
  const known = state().upsNow[name]
  const parts: RehearsalResult[] = []
  if (unit === undefined || !hasFreshStatus(state(), unit, clock.now())) {
    parts.push(failed(name, known?.reading.sentence ?? 'It has not responded yet.'))
  } else {
    const { status = [], chargePercent, runtimeMs } = known?.heard ?? {}
    const left = [
      ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} % charge`]),
      ...(runtimeMs === undefined ? [] : [`${durationText(runtimeMs)} of runtime left`]),
    ]
    parts.push(ok(name, `It is responding: ${[status.join(' '), ...left].join(', ')}.`))
    if (runtimeMs === undefined) {
      parts.push(
        hint(
          name,
          'The UPS does not report its remaining runtime, so shutdown stages will be triggered only by time and charge.',
        ),
      )
    }
  }
  const words = statusReadingOf(known)
  for (const { holds, say } of [UPS_PROBLEMS.bypass, UPS_PROBLEMS.off]) {
    if (words !== undefined && holds(words)) parts.push(failed(name, `It ${say(words)}.`))
  }
  const logins = Object.entries(ups()?.logins(name) ?? {})
  const refused = logins.find(([, { refused }]) => refused !== undefined)?.[1].refused
  const held = logins.filter(([, login]) => login.held).map(([host]) => host)
  if (refused !== undefined) parts.push(failed(name, refused))
  else if (logins.length === 0) {
    parts.push(
      hint(name, 'No login is configured, so the NUT primary will not wait for any host before it cuts the power.'),
    )
  } else if (held.length < logins.length)
    parts.push(failed(name, 'The watchdog’s upsd login is missing for at least one host.'))
  else parts.push(ok(name, `The NUT primary will wait for ${list(held)} before it cuts the power.`))
  return parts
}

function checkCluster(state: State, policy: UpsPolicy, watch: ClusterWatch): RehearsalResult[] {
  const { cluster } = watch
  const site = state.powerSites[cluster]
  const fed = policy.hosts.filter(({ host }) => site?.nodes.some((node) => node.host === host))
  if (site === undefined || !site.trusted) {
    return [failed(cluster, 'No node with quorum has recently reported which guests are running.')]
  }
  const guests = fed.flatMap(({ host }) => runningGuestsOfHost(state, host))
  const locked = guests.filter(({ guest }) => guest.locked).map(({ guest }) => guestTitle(guest.name, guest.guest))
  return [
    ok(
      cluster,
      `The cluster has quorum; ${guests.length} ${guests.length === 1 ? 'guest is' : 'guests are'} running on hosts with a UPS.`,
    ),
    ...(locked.length === 0 ? [] : [hint(cluster, `${list(locked)} cannot be shut down while locked.`)]),
    ...checkPrivileges(site),
    ...checkHa(site),
  ]
}

function checkPrivileges({ cluster, lacks }: PowerPlanCluster): RehearsalResult[] {
  if (lacks === undefined) return [failed(cluster, 'Could not query the API token’s privileges.')]
  if (lacks.length === 0) return [ok(cluster, 'The API token is allowed to shut down guests and nodes.')]
  return lacks.map(({ for: what, sentence }) => (what === 'ceph' ? hint : failed)(cluster, `For ${what}: ${sentence}.`))
}

function checkHa({ cluster, ha }: PowerPlanCluster): RehearsalResult[] {
  if (ha.quiet) return [ok(cluster, 'HA manages no resources, so no node will fence itself.')]
  const managed = ha.services.length === 0 ? 'no resources' : list(ha.services.map(({ sid }) => sid))
  if (ha.way === 'none') return [hint(cluster, `HA (${managed}) stays armed: ${ha.why ?? 'it cannot be disarmed'}.`)]
  const how =
    ha.way === 'disarm'
      ? 'will be disarmed'
      : 'will be set to ignored, which leaves the watchdogs active for another ten minutes,'
  return [ok(cluster, `HA (${managed}) ${how} before the first node shuts down, and armed again afterwards.`)]
}

async function checkHost(
  parts: RehearsalParts,
  policy: UpsPolicy,
  fed: UpsHostPolicy,
  risks: readonly PlanRisk[],
): Promise<RehearsalResult[]> {
  const state = parts.state()
  const { host } = fed
  const { guests, guestsMs, nodeMs, learned } = shutdownEstimateOf(state, policy, fed)
  const forGuests =
    guests === 0 ? '' : `${durationText(guestsMs)} for ${guests} ${guests === 1 ? 'guest' : 'guests'} and `
  const measured = learned ? 'measured' : 'configured, not measured yet'
  const own = risks.filter(({ subject }) => subject === host)
  const comeback = restartMethodsOf(policy, state.policy.hosts, Object.values(state.powerSites)).get(host)
  return [
    ...(await Promise.all(fed.shutdownBy.map((way) => checkShutdownMethod(parts, host, way)))),
    ...fed.startBy.flatMap((way) => checkStartMethod(state, fed, way, comeback)),
    ok(host, `Shutdown takes ${forGuests}${durationText(nodeMs)} for the node (${measured}).`),
    ...own.map(({ grave, sentence }) => (grave ? failed : hint)(host, sentence)),
  ]
}

async function checkShutdownMethod(parts: RehearsalParts, host: string, way: 'api' | 'ssh'): Promise<RehearsalResult> {
  const site = Object.values(parts.state().powerSites).find(({ nodes }) => nodes.some((node) => node.host === host))
  const node = site?.nodes.find((each) => each.host === host)
  if (site === undefined || node === undefined) return failed(host, 'It is not a node of any known Proxmox cluster.')
  if (way === 'ssh') {
    const shell = parts.shells().find((each) => each.cluster === site.cluster && each.reaches(node.node))
    if (shell === undefined) return failed(host, 'SSH is not configured for this host.')
    const looked = await shell.look(node.node)
    return looked.ok ? ok(host, 'It is reachable over SSH.') : failed(host, `SSH: ${looked.sentence}`)
  }
  const watch = parts.watches().find(({ cluster }) => cluster === site.cluster)
  const own = watch?.endpoints().find((endpoint) => endpoint.node === node.node)
  if (!node.online) return failed(host, `It is offline in cluster ${site.cluster}.`)
  if (own === undefined)
    return hint(host, 'It has no API endpoint configured, so another node will forward the shutdown command.')
  return own.ok
    ? ok(host, 'Its API is responding.')
    : failed(host, own.lastError?.sentence ?? 'Its API is not responding.')
}

/**
 * Checks one method of starting a host after a power failure. Problems that would prevent the start are not returned
 * here, because they are reported as risks of the power failure plan.
 */
function checkStartMethod(
  state: State,
  { host, mac }: UpsHostPolicy,
  way: UpsHostPolicy['startBy'][number],
  comeback: RestartMethod | undefined,
): RehearsalResult[] {
  if (way === 'firmware') return []
  if (way === 'wake') {
    const unproven = 'only a real shutdown can prove that this works'
    if (mac !== undefined)
      return [ok(host, `The watchdog will wake it with a Wake-on-LAN packet to ${mac}; ${unproven}.`)]
    if (comeback?.by !== 'node') return []
    const nodes = Object.values(state.powerSites).flatMap((site) => site.nodes)
    const isKnown = nodes.find((node) => node.host === host)?.wakeable === true
    if (isKnown) return [ok(host, `A running node of its cluster will wake it; ${unproven}.`)]
    return [hint(host, 'Proxmox may not know its MAC address for Wake-on-LAN. Set `mac` to be sure.')]
  }
  const refs = state.policy.hosts.find(({ name }) => name === host)?.levels[0] ?? []
  return refs.map(({ device, outlet }) => {
    const known = state.devicesNow[device]
    if (known?.reachable !== true) return failed(host, `Its power device ${device} is not responding.`)
    return ok(
      host,
      `Outlet ${outlet} of ${device} is ${known.readings[outlet]?.state ?? 'reachable'} and can be used to start it.`,
    )
  })
}

function ok(about: string, sentence: string): RehearsalResult {
  return { about, result: 'ok', sentence }
}

function hint(about: string, sentence: string): RehearsalResult {
  return { about, result: 'hint', sentence }
}

function failed(about: string, sentence: string): RehearsalResult {
  return { about, result: 'failed', sentence }
}

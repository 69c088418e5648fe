import type { GuardCode, Hold } from '../codes.ts'
import { describeLookalikeGuests, getDependencies, listServices, runsWatchdog } from '../dependencies/queries.ts'
import { formatList } from '../format.ts'
import { findPresence } from '../power/presence/presence.ts'
import { requestsForTarget } from '../power/requests.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { describeSelfCutObstacle, findSelfCutObstacle } from './own-host.ts'
import { findHubLostInCut } from './own-hub.ts'
import { GUARD_REASON_CLAUSES } from './reasons.ts'
import { adviseOnDoubt, describeDoubt, describeFailedStart } from './shut-down.ts'

type Remedies = Readonly<Partial<Record<GuardCode, (host: string, state: State) => string>>>

const restartByHand = () => 'Check its console, and restart it by hand.'
const checkOutlet = () => 'Restart it by hand, and check its outlet in the configuration.'
const cycleOnRequest = (host: string) => `Check its console, or run proxmox-watchdog outlets cycle ${host}.`
const checkNetwork = () => 'Check the network between it and the watchdog.'

/** The advice for each guard that does not clear by itself. The first entry that applies is used. */
const LASTING_REMEDIES: Remedies = {
  'switched-off-by-operator': (host) => `To start it, run proxmox-watchdog outlets on ${host}.`,
  'shut-down': (host, state) => adviseOnDoubt(findPresence(state, host)),
  unmapped: restartByHand,
  'runs-here': restartByHand,
  'may-run-here'(name, state) {
    const host = getPolicyIndex(state.policy).host(name)
    const obstacle = host && findSelfCutObstacle(state, host)
    const advice = obstacle
      ? describeSelfCutObstacle(name, obstacle)
      : 'Then set runsIn to say where the watchdog runs.'
    return `${restartByHand()} ${advice}`
  },
  'protected-outlet': restartByHand,
  'identity-mismatch': () => 'Restart it by hand, and check its power device.',
  'outlet-missing': checkOutlet,
  'outlet-name-mismatch': checkOutlet,
  'mapping-suspect': checkOutlet,
  'cycle-limit': (host) => `Check its console. When the host is fixed, run proxmox-watchdog lockout clear ${host}.`,
  wedged: cycleOnRequest,
  'dry-run': cycleOnRequest,
  paused(host, state) {
    const isOwnPause = requestsForTarget(state, host).some(
      ({ target, goal }) => target === host && goal === 'hands-off',
    )
    return `Restart it by hand, or run proxmox-watchdog resume${isOwnPause ? ` ${host}` : ''}.`
  },
}

/** The other guards need a person only after `heldAlertAfter`. None of these remedies overrides its guard. */
const REMEDIES: Remedies = {
  ...LASTING_REMEDIES,
  'self-isolated': checkNetwork,
  'peers-see-it': checkNetwork,
  'seen-elsewhere': checkNetwork,
  storm: () => 'Check the network and the power supply that these hosts share.',
  'split-brain-risk': () => 'Check the cluster network, and run pvecm status on each node.',
  'storage-hold': () => 'Repair the storage first.',
  'store-unavailable': () => 'Check the watchdog’s disk, or restart the host by hand.',
  'power-device-unreachable': () => 'Check the power device and its network, or restart the host by hand.',
}

export const isLastingGuard = (code: GuardCode) => code in LASTING_REMEDIES

/** Reports whether a guard only waits for something that will happen without a person. */
export const isPassingGuard = (code: GuardCode) => !(code in REMEDIES)

/** With one of these guards, a power cycle on request would be refused too, or might cut another machine. */
const OUTLET_GUARDS: readonly GuardCode[] = [
  'unmapped',
  'runs-here',
  'may-run-here',
  'protected-outlet',
  'identity-mismatch',
  'outlet-missing',
  'outlet-name-mismatch',
  'mapping-suspect',
  'power-device-unreachable',
]

const isSeenByPeers = (refusals: readonly Hold<GuardCode>[]) => refusals.some(({ code }) => code === 'peers-see-it')

function isProbedAtPveproxy({ policy }: State, host: string): boolean {
  const { channels = [] } = getPolicyIndex(policy).host(host) ?? {}
  return channels.some(({ name }) => name === 'https:8006')
}

/** The probes cannot tell a dead web service from a lost system disk, but a login can. */
function adviseOnWedgedNode(host: string, refusals: readonly Hold<GuardCode>[]): string {
  const reset = refusals.some(({ code }) => OUTLET_GUARDS.includes(code))
    ? 'use its reset or power button'
    : `run proxmox-watchdog outlets cycle ${host}`
  const guests = isSeenByPeers(refusals) ? 'It is still in its cluster, and its guests' : 'Its guests'
  return `${guests} may be running. Log in and run systemctl start pveproxy. If you cannot, or get I/O errors, reset it, which stops its guests: ${reset}.`
}

/** Reports whether a probe gets no reply from the host on which the watchdog runs, and which must therefore be running. */
export function isOwnHostOutOfReach(state: State, host: string): boolean {
  if (runsWatchdog(state, host) !== 'yes') return false
  const { latest = {}, wasSeenUp } = state.liveHosts[host] ?? {}
  const map = getDependencies(state)
  // The map may date from before this host failed, and HA restarted the watchdog on another one.
  const mayHaveMoved =
    !wasSeenUp && listServices(map, 'watchdog')[0]?.providers.some(({ guest }) => guest?.isManagedByHa)
  if (mayHaveMoved || describeLookalikeGuests(map) !== undefined) return false
  return Object.values(latest).some(({ says }) => says === 'silence')
}

/** Returns the advice for the watchdog's own host if it cannot be reached. A restart would stop its guests for nothing. */
export function adviseOnOwnHost(state: State, host: string): string | undefined {
  if (!isOwnHostOutOfReach(state, host)) return undefined
  const { address } = getPolicyIndex(state.policy).host(host) ?? {}
  const next = state.liveHosts[host]?.wedgedRounds
    ? 'If they are in order, check pveproxy at its console.'
    : 'If it has a new address, run proxmox-watchdog setup proxmox.'
  return `${host} is running, because the watchdog runs on it. Check its address (${address}), the network and the firewall. ${next}`
}

/** Tells a person what to do about a dead host whose recovery these guards block. */
export function describeRemedy(state: State, host: string, codes: readonly GuardCode[]): string {
  const ownHostAdvice = adviseOnOwnHost(state, host)
  if (ownHostAdvice !== undefined) return ownHostAdvice
  const { wedgedRounds = 0, refusals = [] } = state.liveHosts[host] ?? {}
  const mayLackPveproxy = isSeenByPeers(refusals) || (codes.includes('wedged') && isProbedAtPveproxy(state, host))
  if (wedgedRounds > 0 && mayLackPveproxy && !codes.includes('cycle-limit')) return adviseOnWedgedNode(host, refusals)
  const remedy = Object.entries(REMEDIES).find(([code]) => codes.includes(code as GuardCode))?.[1]
  return remedy?.(host, state) ?? 'Check its console, and restart it by hand if it hangs.'
}

/** Joins the guards' clauses, which complete "The host will not be power-cycled because ...". */
export function formatReasons(state: State, host: string, codes: readonly GuardCode[]): string {
  const policy = getPolicyIndex(state.policy).host(host)
  const clauses = codes.map((code) => {
    if (code === 'power-device-unreachable' && policy && findHubLostInCut(state, policy))
      return 'its power device runs on it and could not turn it on again'
    const presence = code === 'shut-down' ? findPresence(state, host) : undefined
    return (presence && describeDoubt(presence)) ?? GUARD_REASON_CLAUSES[code]
  })
  return formatList(clauses)
}

/** Gives the reasons and the remedy. Unlike the guards' own messages, the text has no countdown that could go stale. */
export function describeBlockedHost(state: State, host: string, codes: readonly GuardCode[]): string {
  if (codes.includes('host-alive') && !codes.includes('wedged'))
    return 'It has begun to respond again. Check its console if it is not up soon.'
  const ownHostAdvice = adviseOnOwnHost(state, host)
  if (ownHostAdvice !== undefined) return ownHostAdvice
  const lockout = codes.includes('cycle-limit') ? state.hosts[host]?.lockout : undefined
  if (lockout !== undefined) return `${lockout.sentence} ${describeRemedy(state, host, codes)}`
  const reason =
    codes.includes('shut-down') && findPresence(state, host)?.doubt === 'stayed-off'
      ? describeFailedStart(state, host)
      : `It will not be power-cycled, because ${formatReasons(
          state,
          host,
          codes.filter((code) => code !== 'host-alive'),
        )}.`
  return `${reason} ${describeRemedy(state, host, codes)}`
}

import type { GuardCode, Hold } from '../codes.ts'
import { describeLookalikeGuests, getDependencies, listServices, runsWatchdog } from '../dependencies/queries.ts'
import { formatList } from '../format.ts'
import { findPresence, type Presence } from '../power/presence/presence.ts'
import { requestsForTarget } from '../power/requests.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { describeHostsSource, isSetByVariable, wordForVariables } from '../variable-advice.ts'
import { joinWords, type Words } from '../words.ts'
import { adviseOrder } from './advice.ts'
import { describeSelfCutObstacle, findSelfCutObstacle } from './own-host.ts'
import { findHubLostInCut } from './own-hub.ts'
import { GUARD_REASON_CLAUSES } from './reasons.ts'
import { adviseOnDoubt, describeDoubt, describeFailedStart } from './shut-down.ts'

type Remedies = Readonly<Partial<Record<GuardCode, (host: string, state: State) => Words>>>

const say = (text: string) => (): Words => text
const restartByHand = say('Check its console, and restart it by hand.')
const checkOutlet = (_host: string, { policy }: State): Words =>
  `Restart it by hand, and check its outlet in ${describeHostsSource(policy.variables)}.`
const checkNetwork = say('Check the network between it and the watchdog.')
const cycleOnRequest = (target: string): Words => adviseOrder('Check its console, or', { kind: 'power-cycle', target })

/** The advice for each guard that does not clear by itself. The first entry that applies is used. */
const LASTING_REMEDIES: Remedies = {
  'switched-off-by-operator': (target) => adviseOrder('To start it,', { kind: 'turn-on', target }),
  'shut-down': (host, state) => adviseOnDoubt(findPresence(state, host)),
  unmapped: restartByHand,
  'runs-here': restartByHand,
  'may-run-here'(name, state) {
    const host = getPolicyIndex(state.policy).host(name)
    const obstacle = host && findSelfCutObstacle(state, host)
    const { variables } = state.policy
    const advice = obstacle
      ? wordForVariables(describeSelfCutObstacle(name, obstacle), variables)
      : `Then set ${isSetByVariable(variables, 'RUNS_IN') ? 'RUNS_IN' : 'runsIn'} to say where the watchdog runs.`
    return joinWords([restartByHand(), advice])
  },
  'protected-outlet': restartByHand,
  'identity-mismatch': say('Restart it by hand, and check its power device.'),
  'older-instance': say('Upgrade or stop the other watchdog instances, or restart the host by hand.'),
  'outlet-missing': checkOutlet,
  'outlet-name-mismatch': checkOutlet,
  'mapping-suspect': checkOutlet,
  'cycle-limit': (target) =>
    adviseOrder('Check its console. When the host is fixed,', { kind: 'clear-lockout', target }),
  wedged: cycleOnRequest,
  'dry-run': cycleOnRequest,
  paused(host, state) {
    const isOwnPause = requestsForTarget(state, host).some(
      ({ target, goal }) => target === host && goal === 'hands-off',
    )
    return adviseOrder('Restart it by hand, or', { kind: 'resume', target: isOwnPause ? host : '*' })
  },
}

/** The other guards need a person only after `heldAlertAfter`. None of these remedies overrides its guard. */
const REMEDIES: Remedies = {
  ...LASTING_REMEDIES,
  'self-isolated': checkNetwork,
  'peers-see-it': checkNetwork,
  'seen-elsewhere': checkNetwork,
  storm: say('Check the network and the power supply that these hosts share.'),
  'split-brain-risk': say('Check the cluster network, and run `pvecm status` on each node.'),
  'storage-hold': say('Repair the storage first.'),
  'store-unavailable': say('Check the watchdog’s disk, or restart the host by hand.'),
  'power-device-unreachable': say('Check the power device and its network, or restart the host by hand.'),
}

export const isLastingGuard = (code: GuardCode) => code in LASTING_REMEDIES

/** Reports whether a guard only waits for something that will happen without a person. */
export const isPassingGuard = (code: GuardCode) => !(code in REMEDIES)

/** With one of these guards, a power cycle on request would be refused too, or might cut another machine. */
const OUTLET_GUARDS: readonly GuardCode[] = [
  'older-instance',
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
function adviseOnWedgedNode(host: string, refusals: readonly Hold<GuardCode>[]): Words {
  const guests = isSeenByPeers(refusals) ? 'It is still in its cluster, and its guests' : 'Its guests'
  const text = `${guests} may be running. Log in and run \`systemctl start pveproxy\`. If you cannot, or get I/O errors, reset it, which stops its guests:`
  return refusals.some(({ code }) => OUTLET_GUARDS.includes(code))
    ? `${text} use its reset or power button.`
    : adviseOrder(text, { kind: 'power-cycle', target: host })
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
  return `${host} is running, because the watchdog runs on it. ${adviseOnAddress(state, host)}`
}

function adviseOnAddress(state: State, host: string): string {
  const { address } = getPolicyIndex(state.policy).host(host) ?? {}
  const { variables } = state.policy
  const correction = isSetByVariable(variables, 'HOSTS')
    ? 'If it has a new address, correct HOSTS.'
    : wordForVariables('If it has a new address, run `proxmox-watchdog setup proxmox`.', variables)
  const next = state.liveHosts[host]?.wedgedRounds ? 'If they are in order, check pveproxy at its console.' : correction
  return `Check its address (${address}), the network and the firewall. ${next}`
}

/** Tells a person what to do about a dead host whose recovery these guards block. */
export function adviseOnGuards(state: State, host: string, codes: readonly GuardCode[]): Words {
  const ownHostAdvice = adviseOnOwnHost(state, host)
  if (ownHostAdvice !== undefined) return ownHostAdvice
  const { wedgedRounds = 0, refusals = [], guestReply } = state.liveHosts[host] ?? {}
  if (guestReply !== undefined && !codes.includes('cycle-limit')) return adviseOnAddress(state, host)
  const mayLackPveproxy = isSeenByPeers(refusals) || (codes.includes('wedged') && isProbedAtPveproxy(state, host))
  if (wedgedRounds > 0 && mayLackPveproxy && !codes.includes('cycle-limit')) return adviseOnWedgedNode(host, refusals)
  const remedy = Object.entries(REMEDIES).find(([code]) => codes.includes(code as GuardCode))?.[1]
  return remedy?.(host, state) ?? 'Check its console, and restart it by hand if it hangs.'
}

export function adviseOnLockout(state: State, host: string): Words {
  return joinWords([state.hosts[host]?.lockout?.sentence ?? '', adviseOnGuards(state, host, ['cycle-limit'])])
}

const isPastReboot = (presence: Presence | undefined) =>
  presence?.firmwareUntil !== undefined && presence.rebootsUntil === undefined

/** Joins the guards' clauses, which complete "The host will not be power-cycled because ...". */
export function formatReasons(state: State, host: string, codes: readonly GuardCode[]): string {
  const policy = getPolicyIndex(state.policy).host(host)
  const hasGuestReply = state.liveHosts[host]?.guestReply !== undefined
  const clauses = codes.map((code) => {
    if (hasGuestReply && (code === 'host-alive' || code === 'wedged')) return 'its guests are running'
    if (code === 'power-device-unreachable' && policy && findHubLostInCut(state, policy))
      return 'its power device runs on it and could not turn it on again'
    if (code === 'rebooting' && isPastReboot(findPresence(state, host))) return 'it may be updating its firmware'
    const presence = code === 'shut-down' ? findPresence(state, host) : undefined
    return (presence && describeDoubt(presence)) ?? GUARD_REASON_CLAUSES[code]
  })
  return formatList([...new Set(clauses)])
}

/** Gives the reasons and the remedy. Unlike the guards' own messages, the text has no countdown that could go stale. */
export function adviseOnBlockedHost(state: State, host: string, codes: readonly GuardCode[]): Words {
  if (codes.includes('host-alive') && !codes.includes('wedged') && state.liveHosts[host]?.guestReply === undefined)
    return 'It has begun to respond again. Check its console if it is not up soon.'
  const ownHostAdvice = adviseOnOwnHost(state, host)
  if (ownHostAdvice !== undefined) return ownHostAdvice
  const lockout = codes.includes('cycle-limit') ? state.hosts[host]?.lockout : undefined
  if (lockout !== undefined) return joinWords([lockout.sentence, adviseOnGuards(state, host, codes)])
  const reason =
    codes.includes('shut-down') && findPresence(state, host)?.doubt === 'stayed-off'
      ? describeFailedStart(state, host)
      : `It will not be power-cycled, because ${formatReasons(
          state,
          host,
          codes.filter((code) => code !== 'host-alive'),
        )}.`
  return joinWords([reason, adviseOnGuards(state, host, codes)])
}

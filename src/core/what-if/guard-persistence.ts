import { getUnmatchedReason } from '../cluster/host-matching.ts'
import type { GuardCode } from '../codes.ts'
import { adviseOnRunsIn, describeLookalikeGuests, getDependencies } from '../dependencies/queries.ts'
import { findSelfCutObstacle } from '../guards/own-host.ts'
import { getPresence } from '../power/presence/presence.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { describeHostsSource, wordForVariables } from '../variable-advice.ts'

/**
 * How the reason of a guard ends, if a host is healthy now and the guard would block its recovery.
 * - `brief`: it ends by itself within minutes, so it only delays the power cycle.
 * - `passing`: it prevents the power cycle, but ends by itself while the host stays healthy.
 * - `ordered`: the owner has asked for it.
 * - `lasting`: it stays until a person follows `remedy`, so the owner is warned beforehand. `hasOwnAlert` is set if
 *   another alert does that already, and `reason` replaces the guard's usual clause.
 */
export type GuardPersistence =
  | { readonly kind: 'brief' | 'passing' | 'ordered' }
  | { readonly kind: 'lasting'; readonly remedy: string; readonly hasOwnAlert: boolean; readonly reason?: string }

const BRIEF = { kind: 'brief' } as const
const PASSING = { kind: 'passing' } as const
const ORDERED = { kind: 'ordered' } as const
const lasting = (remedy: string, hasOwnAlert = false) => ({ kind: 'lasting', remedy, hasOwnAlert }) as const
const lastingWithOwnAlert = (remedy: string) => lasting(remedy, true)

/** If several lasting guards block a host, the warning names the first one that has no alert of its own. */
const PERSISTENCE: Readonly<
  Record<GuardCode, GuardPersistence | ((state: State, host: HostPolicy) => GuardPersistence)>
> = {
  'host-alive': BRIEF,
  'startup-grace': BRIEF,
  'boot-grace': BRIEF,
  'network-rescue': BRIEF,
  'self-reset': BRIEF,
  rebooting: BRIEF,
  'cycle-in-flight': BRIEF,
  'former-leader': BRIEF,

  'task-running': PASSING,
  updating: PASSING,
  'ups-on-battery': PASSING,
  'ups-unknown': PASSING,
  'order-stale': PASSING,
  // The cycles of a day expire, and a lockout is cleared once the host has been healthy for a while.
  'cycle-limit': PASSING,
  // The simulated failure is one that every observer sees, so these three can only stem from a report in transit.
  'peers-see-it': PASSING,
  'quorum-cost': PASSING,
  'seen-elsewhere': PASSING,

  unmapped: ORDERED,
  'protected-outlet': ORDERED,
  'switched-off-by-operator': ORDERED,
  wedged: ORDERED,
  maintenance: ORDERED,
  paused: ORDERED,
  // If the watchdog has forced dry-run on itself, WatchdogDryRunForced says so.
  'dry-run': ORDERED,

  'may-run-here'(state, host) {
    const obstacle = findSelfCutObstacle(state, host)
    if (obstacle === undefined) return lasting(adviseOnRunsIn(state))
    return { ...lasting(obstacle.remedy), reason: `the watchdog may be running on it, and ${obstacle.reason}` }
  },
  // The owner has put the watchdog on one host, but did not mean the hosts that carry copies of its guest.
  'runs-here'(state) {
    const lookalikes = describeLookalikeGuests(getDependencies(state))
    return lookalikes === undefined ? ORDERED : { ...lasting(lookalikes), reason: 'the watchdog may be running on it' }
  },
  'peers-unknown': (state, host) => {
    const unmatched = getUnmatchedReason(state, host.name) !== undefined
    return unmatched
      ? lastingWithOwnAlert('Set `hosts[].node` to the name of its Proxmox node.')
      : lasting('Check that the watchdog can use the API of every node, and bring back the nodes that are down.')
  },
  'self-isolated': (state) =>
    getRoundState(state).isolatedSince === undefined
      ? lasting('Add a device in the watchdog’s own subnet, such as a switch, to `references`.')
      : lastingWithOwnAlert('Check the watchdog’s network and its reference targets.'),
  storm: lasting(
    'Bring back the hosts that are down, or put them into maintenance. Give hosts that fail together with another one a `cluster` of their own.',
  ),
  'ha-transition': (state, { cluster }) =>
    getClusterFeeds(state).peers[cluster]?.isHaStuck === true
      ? {
          ...lasting('Run `ha-manager status` on a node, and `proxmox-watchdog proxmox check`.'),
          reason: 'the status of HA cannot be read, or HA cannot finish recovering a guest',
        }
      : BRIEF,
  'split-brain-risk': lasting('Check the cluster network, and run `pvecm status` on each node.'),
  'storage-hold': lasting('Repair the storage, or disable it if it is no longer used.'),
  alone: (state) =>
    getRoundState(state).pair?.policy.whenAlone === 'hold'
      ? lasting('Run enough instances that can probe it, or set `pair.whenAlone: act`.')
      : BRIEF,
  'older-instance': lastingWithOwnAlert('Upgrade or stop the other instances.'),
  // The owner of a spare with a meter expects that meter to show a hang.
  'shut-down'(state, host) {
    const { doubt, power } = getPresence(state, host)
    if (doubt !== 'spare' || power.shows !== 'running') return ORDERED
    return {
      ...lasting(
        'If it never sleeps, run `proxmox-watchdog setup proxmox --always-on HOST`. Otherwise, accept this risk.',
      ),
      reason: 'it draws so little that a hang may look like sleep',
    }
  },
  'power-device-unreachable': lastingWithOwnAlert('Check the power device and its network.'),
  'identity-mismatch': lastingWithOwnAlert('If the device was replaced, run `proxmox-watchdog devices accept DEVICE`.'),
  'outlet-missing': ({ policy }) =>
    lastingWithOwnAlert(`Correct its outlet in ${describeHostsSource(policy.variables)}.`),
  'outlet-name-mismatch': lastingWithOwnAlert('Check the cabling, and run `proxmox-watchdog outlets verify HOST`.'),
  'mapping-suspect': lastingWithOwnAlert('Check the cabling, and run `proxmox-watchdog outlets verify HOST`.'),
  'evidence-missing': lastingWithOwnAlert('Repair or remove the probe that is not working.'),
  'store-unavailable': lastingWithOwnAlert('Check the watchdog’s disk.'),
  'not-leader': lastingWithOwnAlert('Check that the instances can use etcd.'),
}

export const GUARDS_BY_PRECEDENCE = Object.keys(PERSISTENCE) as readonly GuardCode[]

export function getGuardPersistence(state: State, host: HostPolicy, code: GuardCode): GuardPersistence {
  const declared = PERSISTENCE[code]
  const persistence = typeof declared === 'function' ? declared(state, host) : declared
  if (persistence.kind !== 'lasting') return persistence
  return { ...persistence, remedy: wordForVariables(persistence.remedy, state.policy.variables) }
}

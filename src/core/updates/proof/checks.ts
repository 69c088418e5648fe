import type { GuardCode, Hold } from '../../codes.ts'
import { formatList } from '../../format.ts'
import { appliesToRecoveryTest, listPowerCutHolds } from '../../guards/evaluate.ts'
import type { HostUpdate } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { hostProblemBlockers, listRebootReasons, packageManagerBlockers, permanentBlockerIf } from '../checks.ts'
import { findGuestById, runningGuestsOnNode } from '../cluster-state.ts'
import { downtimeBlockers, powerDeviceBlockers } from '../downtime.ts'
import type { InspectedHostContext } from '../host-context.ts'
import { isLoneNode, timerBlockers } from './timer.ts'

/**
 * The safety guards that do not clear by themselves. If one of them applies, an outlet test is refused or fails instead
 * of waiting.
 */
const PERSISTENT_GUARDS: readonly GuardCode[] = [
  'unmapped',
  'protected-outlet',
  'runs-here',
  'outlet-missing',
  'identity-mismatch',
  'switched-off-by-operator',
  'dry-run',
]

/**
 * Returns the conditions that prevent a test from cutting power to a running host. Conditions that prevent a reboot are
 * checked separately. This function is called before any guest is moved, and again immediately before the power cut.
 * `moves` describes what happens to each of the host's guests.
 */
export function powerCutBlockers(
  state: State,
  host: HostPolicy,
  context: InspectedHostContext,
  moves: readonly Pick<HostUpdate['guests'][number], 'guest' | 'handling'>[],
  now: Instant,
): Hold[] {
  const { clusterState, node, facts } = context
  const { name } = host
  const guests = moves.flatMap(({ guest }) => findGuestById(clusterState, guest) ?? [])
  const runsWatchdog = [...guests, ...runningGuestsOnNode(clusterState, node.node)].some((guest) => guest.runsWatchdog)
  const isTwoNodeCluster = clusterState.nodes.length === 2 && clusterState.margin.qdevice === 'none'
  const guards = listPowerCutHolds(state, host, 'update', now).filter(
    (hold) => appliesToRecoveryTest(hold) && !(isTwoNodeCluster && hold.code === 'quorum-cost'),
  )
  const hostedStorages = listServedStorages(context, moves)
  const rebootReasons = [
    ...listRebootReasons(facts),
    ...(facts.boot.fallbackKernel ? ['an unfinished kernel trial'] : []),
  ]
  return [
    ...guards.map((hold) => ({ ...hold, lasting: PERSISTENT_GUARDS.includes(hold.code) })),
    ...permanentBlockerIf(runsWatchdog, 'runs-here', `The watchdog runs in a guest on ${name}.`),
    ...permanentBlockerIf(
      isTwoNodeCluster,
      'quorum-cost',
      'A two-node cluster needs a QDevice before a node can be power-cycled or reset in a test.',
    ),
    ...permanentBlockerIf(
      hostedStorages.length > 0,
      'serves-storage',
      `${name} serves storage to other machines (${formatList(hostedStorages)}), which would hang without it.`,
    ),
    ...permanentBlockerIf(
      rebootReasons.length > 0,
      'reboot-pending',
      `${name} has a pending reboot (${formatList(rebootReasons)}) and should be rebooted cleanly before its power is cut. Run \`proxmox-watchdog updates run --only ${name}\` first.`,
    ),
    ...downtimeBlockers(state, context, moves).filter(
      ({ code }) => code !== 'serves-storage' || hostedStorages.length === 0,
    ),
    ...powerDeviceBlockers(
      context,
      host.levels.flat().map(({ device }) => device),
      moves,
    ),
    ...hostProblemBlockers(facts.problems, true),
    ...packageManagerBlockers(context),
  ]
}

/** A timer test uses no outlet, and its node comes back without the watchdog. */
const HOLDS_SKIPPED_IN_TIMER_TEST: readonly string[] = ['unmapped', 'runs-here', 'may-run-here']

/** Returns the conditions that prevent a timer test. Like `powerCutBlockers`, it is asked again before the reboot. */
export function timerTestBlockers(...[state, host, context, moves, now]: Parameters<typeof powerCutBlockers>): Hold[] {
  const { clusterState, facts } = context
  // The storages of a lone node are used only by its own guests, unless another machine is connected to it.
  const addresses = clusterState.guests.flatMap((guest) => guest.addresses ?? [])
  const servedStorages = facts.servedStorages?.filter(
    (entry) => entry.includes(' ') && !addresses.some((address) => entry.endsWith(` ${address}`)),
  )
  const seen = isLoneNode(context) ? { ...context, facts: { ...facts, servedStorages, storageServers: {} } } : context
  const holds = powerCutBlockers(state, { ...host, levels: [] }, seen, moves, now)
  return [
    ...timerBlockers(host.name, facts.timer),
    ...holds.filter(({ code }) => !HOLDS_SKIPPED_IN_TIMER_TEST.includes(code)),
  ]
}

/** Returns the storages that are served by the host itself, or by one of its guests that would be shut down. */
function listServedStorages(
  { clusterState, facts }: InspectedHostContext,
  moves: Parameters<typeof powerCutBlockers>[3],
): readonly string[] {
  const shutdownMoves = moves.filter(({ handling }) => handling !== 'ha' && handling !== 'migrate')
  const guestStorages = shutdownMoves.flatMap(({ guest: id }) => {
    const { name, addresses = [] } = findGuestById(clusterState, id) ?? {}
    return Object.entries(facts.storageServers ?? {})
      .filter(([, servers]) => servers.some((server) => addresses.includes(server)))
      .map(([storage]) => `${storage} from its guest ${name}`)
  })
  return [...(facts.servedStorages ?? []), ...guestStorages]
}

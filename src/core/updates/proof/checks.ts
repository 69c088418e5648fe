import type { GuardCode, Hold } from '../../codes.ts'
import { appliesToProof, refusalsFor } from '../../guards/evaluate.ts'
import { list } from '../../phrase.ts'
import type { HostUpdate } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import type { At } from '../../time.ts'
import { hostProblemBlockers, packageManagerBlockers, rebootReasonsOf, stopIf } from '../checks.ts'
import type { InspectedHostContext } from '../host-context.ts'
import { findGuestById, runningGuestsOnNode } from '../site.ts'

/** The guards that do not clear by themselves. A test does not wait for these to clear. */
const LASTING_GUARDS: readonly GuardCode[] = [
  'unmapped',
  'protected-outlet',
  'runs-here',
  'outlet-missing',
  'identity-mismatch',
  'switched-off-by-operator',
  'dry-run',
]

/**
 * Returns the reasons not to cut the power of a running host, in addition to the reasons that block a reboot. They are
 * checked before any guest is moved, and again immediately before the cut. `moves` describes what happens to each of
 * the host's guests.
 */
export function cutBlockers(
  state: State,
  host: HostPolicy,
  context: InspectedHostContext,
  moves: readonly Pick<HostUpdate['guests'][number], 'guest' | 'handling'>[],
  now: At,
): Hold[] {
  const { site, node, facts } = context
  const { name } = host
  const guests = moves.flatMap(({ guest }) => findGuestById(site, guest) ?? [])
  const runsWatchdog = [...guests, ...runningGuestsOnNode(site, node.node)].some((guest) => guest.runsWatchdog)
  const isOneOfTwo = site.nodes.length === 2 && site.margin.qdevice === 'none'
  const guards = refusalsFor(state, host, 'update', now).filter(
    (hold) => appliesToProof(hold) && !(isOneOfTwo && hold.code === 'quorum-cost'),
  )
  const served = servedStorages(context, moves)
  const pending = [...rebootReasonsOf(facts), ...(facts.boot.fallbackKernel ? ['an unfinished kernel trial'] : [])]
  return [
    ...guards.map((hold) => ({ ...hold, lasting: LASTING_GUARDS.includes(hold.code) })),
    ...stopIf(runsWatchdog, 'runs-here', `The watchdog runs in a guest on ${name}.`),
    ...stopIf(
      isOneOfTwo,
      'quorum-cost',
      'A two-node cluster needs a QDevice before a node can be power-cycled in a test.',
    ),
    ...stopIf(
      served.length > 0,
      'serves-storage',
      `${name} serves storage to other machines (${list(served)}), which would hang without it.`,
    ),
    ...stopIf(
      pending.length > 0,
      'reboot-pending',
      `${name} has a pending reboot (${list(pending)}), which should not be done by cutting the power. Run proxmox-watchdog updates run --only ${name} first.`,
    ),
    ...hostProblemBlockers(facts.problems, true),
    ...packageManagerBlockers(context),
  ]
}

/** Returns the storages that are served by the host itself, or by one of its guests that would be shut down. */
function servedStorages(
  { site, facts }: InspectedHostContext,
  moves: Parameters<typeof cutBlockers>[3],
): readonly string[] {
  const stopping = moves.filter(({ handling }) => handling !== 'ha' && handling !== 'migrate')
  const ofGuests = stopping.flatMap(({ guest: id }) => {
    const { name, addresses = [] } = findGuestById(site, id) ?? {}
    return Object.entries(facts.storageServers ?? {})
      .filter(([, servers]) => servers.some((server) => addresses.includes(server)))
      .map(([storage]) => `${storage} from its guest ${name}`)
  })
  return [...(facts.serves ?? []), ...ofGuests]
}

import { listInstancesLeftToHosts, runsKeptInstance } from '../dependencies/instances.ts'
import { isKeptForLast, listEssentials } from '../dependencies/order.ts'
import { describeService, getDependencies, isAt, listServices, runsWatchdog } from '../dependencies/queries.ts'
import { formatGuestName, formatList } from '../format.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { State } from '../state/types.ts'
import { RESERVE_PERCENT, type StagePolicy, type UpsPolicy } from '../state/ups-policy.ts'
import { formatGuestList } from './guests/progress.ts'
import {
  type HostedGuest,
  listCephUsers,
  listStorageUsers,
  listStrandedGuests,
  listUnorderedUsers,
} from './guests/users.ts'
import { findRemaining, findStagedOwnHost, isLeftToNode, type Remaining } from './remaining.ts'

const formatUsers = (users: readonly HostedGuest[]) => formatGuestList(users.map(({ guest }) => guest))

/** A position is the index of a configured stage, times this number, plus the number of stages added after that one. */
const POSITIONS_PER_STAGE = 1_000
const OTHER_INSTANCE = 'another instance of the watchdog'

/**
 * Returns the policy with its stages in the order that the site needs. A host that serves a storage follows the hosts
 * whose guests use it, and the hosts that are kept for last follow all others. A stage that is added for them is due at
 * the same time as the stage before it.
 */
export function withOrderedStages(state: State, policy: UpsPolicy): UpsPolicy {
  const { stages } = policy
  const configured = new Map(
    stages.flatMap(({ hosts }, index) => hosts.map((host) => [host, index * POSITIONS_PER_STAGE])),
  )
  const last = stages.findLastIndex(({ hosts }) => hosts.length > 0) * POSITIONS_PER_STAGE
  const keptHosts = new Set([...configured.keys()].filter((host) => isKeptForLast(state, { host })))
  const positions = new Map<string, number>()
  const findPosition = (host: string): number => {
    const position = configured.get(host)
    if (position === undefined || keptHosts.has(host)) return last
    if (!positions.has(host)) {
      // The first entry ends the recursion if two hosts serve each other.
      positions.set(host, position)
      const userHosts = new Set(listStorageUsers(state, { host }).map((user) => user.host ?? ''))
      userHosts.delete(host)
      positions.set(host, Math.max(position, ...[...userHosts].map((other) => findPosition(other) + 1)))
    }
    return positions.get(host) ?? position
  }
  const isLastStageFree = [...configured.keys()].every((host) => keptHosts.has(host) || findPosition(host) < last)
  const final = isLastStageFree ? last : last + POSITIONS_PER_STAGE - 1
  const hostsAt = Map.groupBy(configured.keys(), (host) => (keptHosts.has(host) ? final : findPosition(host)))
  if ([...hostsAt].every(([position, hosts]) => hosts.every((host) => configured.get(host) === position))) return policy
  const used = new Set([...hostsAt.keys(), ...stages.map((_stage, index) => index * POSITIONS_PER_STAGE)])
  const ordered = [...used]
    .sort((a, b) => a - b)
    .map((position): StagePolicy => {
      const stage = stages[Math.floor(position / POSITIONS_PER_STAGE)] as StagePolicy
      const [hosts = [], step] = [hostsAt.get(position), position % POSITIONS_PER_STAGE]
      const name = position === final ? `after-${stage.name}` : `${stage.name}-storage${step > 1 ? step : ''}`
      return step === 0 ? { ...stage, hosts } : { ...stage, hosts, name, shedTags: [] }
    })
  return { ...policy, stages: ordered.filter(({ hosts, shedTags }) => hosts.length + shedTags.length > 0) }
}

/** Explains how the stages that `withOrderedStages` returned follow from what the hosts and guests need. */
export function explainOrder(state: State, { stages }: UpsPolicy): readonly string[] {
  const sentences: string[] = []
  const hostsOff: string[] = []
  const explained = new Set<HostedGuest['guest']>()
  for (const { name, hosts } of stages) {
    hostsOff.push(...hosts)
    for (const host of hosts) sentences.push(...explainHost(state, host, name))
    const explainUsers = (users: readonly HostedGuest[], reason: string) => {
      const early = users.filter(
        ({ host = '', cluster, guest }) =>
          !hostsOff.includes(host) && !explained.has(guest) && !isLeftToNode(state, { cluster, guest: guest.guest }),
      )
      for (const { guest } of early) explained.add(guest)
      if (early.length > 0) sentences.push(`Stage ${name} also stops ${formatUsers(early)}, ${reason}.`)
    }
    explainUsers(listCephUsers(state, hostsOff), `because Ceph stops accepting writes without ${formatList(hostsOff)}`)
    explainUsers(
      listUnorderedUsers(state, hostsOff),
      'because guests cannot be stopped in order once quorum is lost. A guest may stay up if it shares a node with the guest that serves its storage, and has a higher startup order',
    )
    explainUsers(
      listStrandedGuests(state, hostsOff),
      'because the cluster no longer reports its guests once quorum is lost',
    )
  }
  return sentences
}

function explainHost(state: State, host: string, stage: string): readonly string[] {
  const map = getDependencies(state)
  const describeAtHost = (entries: ReturnType<typeof listEssentials>) =>
    entries
      .filter(({ provider }) => isAt(provider, { host }))
      .map(({ service, provider: { guest } }) =>
        guest ? `${describeService(service)} in ${formatGuestName(guest)}` : describeService(service),
      )
  const essentials = describeAtHost(listEssentials(map).filter(({ service }) => service.kind !== 'reference'))
  const [qdevice] = describeAtHost(
    listServices(map, 'qdevice').flatMap((service) => service.providers.map((provider) => ({ provider, service }))),
  )
  const reason = essentials.length > 0 ? `runs ${formatList([...new Set(essentials)])}` : describeOtherRole(state, host)
  const remaining = findRemaining(state)
  const users = listStorageUsers(state, { host })
  const storages = formatList([...new Set(users.map(({ storage }) => storage))])
  return [
    isKeptForLast(state, { host }) && `${host} goes last, in stage ${stage}, because it ${reason}.`,
    remaining?.hosts.has(host) === true && explainStayingUp(state, remaining, host),
    users.length > 0 &&
      `${host} serves the storage ${storages}, which stops in stage ${stage}, after ${formatUsers(users)}.`,
    qdevice !== undefined && `${host} runs ${qdevice}, so it stays up for as long as HA needs that vote.`,
  ].filter((sentence) => sentence !== false)
}

function explainStayingUp(state: State, { guests, alertPath }: Remaining, host: string): string {
  const listNames = (providers: readonly Provider[]) =>
    providers.flatMap((provider) =>
      provider.host === host && provider.guest !== undefined ? [formatGuestName(provider.guest)] : [],
    )
  const alertNames = listNames([...alertPath.guests.values()].map(({ provider }) => provider))
  const names = [...listNames([...guests.values()]), ...alertNames]
  if (listInstancesLeftToHosts(state).some((place) => place.host === host)) names.push(OTHER_INSTANCE)
  const when =
    state.policy.ups?.timing === 'battery'
      ? `before the charge falls to ${RESERVE_PERCENT} %`
      : 'at a low battery, or shortly before if the runtime would not suffice'
  const alertText =
    alertNames.length === 0 ? '' : ` The alerts need ${formatList(alertNames)}, which the plan stops ${when}.`
  const guestsText = names.length === 0 ? 'without any guest' : `with only ${formatList(names)}`
  const quorumText = findStagedOwnHost(state) === undefined ? '' : ', or before quorum is lost'
  return `${host} stays up ${guestsText} until the battery is low. Its other guests shut down in that stage${quorumText}.${alertText}`
}

function describeOtherRole(state: State, host: string): string {
  const otherRole = runsKeptInstance(state, host) ? `runs ${OTHER_INSTANCE}` : 'runs a reference target'
  return { yes: 'runs this watchdog', unknown: 'may run this watchdog', no: otherRole }[runsWatchdog(state, host)]
}

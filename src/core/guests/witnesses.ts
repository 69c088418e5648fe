import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { formatGuestName } from '../format.ts'
import type { ApplicationReply, GuestApplications } from '../state/features/applications.ts'
import type { Witness } from '../state/features/witnesses.ts'
import { findExcuse, type Surroundings } from './applications/excuses.ts'
import { listLearning, listWatched } from './applications/health.ts'
import { listOwnAddresses } from './life-signs.ts'

// This file decides whose reply would show that a node lives. A reply that another machine could give must not count,
// because it would keep a hung node from being power-cycled.

/** The most pings and requests that one round sends for a silent node. */
export const MAX_WITNESSES = 16

/** An error or a demand for a login may come from a proxy or a firewall on the way. */
export function isGoodResponse({ httpStatus = 0 }: Pick<ApplicationReply, 'httpStatus'>): boolean {
  return httpStatus >= 200 && httpStatus < 400
}

/** Lists the ping and one web application to which a guest responds. `pinged` is the address that replied to the last ping. */
export function listGuestWitnesses(
  guest: GuestModel,
  applications: GuestApplications,
  pinged: string | undefined,
): Witness[] {
  const [address, ...others] = listIpv4Addresses(guest, applications)
  if (!guest.running || address === undefined || others.length > 0) return []
  const ping = { guest: guest.id, title: formatGuestName(guest), address }
  const web = findWebApplication(applications, address)
  return [...(pinged === address ? [ping] : []), ...(web === undefined ? [] : [{ ...ping, web }])]
}

/** A second address may be one that moves between machines, as with keepalived. */
function listIpv4Addresses(guest: GuestModel, { observations }: GuestApplications): string[] {
  const addresses = new Set([...listOwnAddresses(guest), ...(observations.network?.addresses ?? [])])
  return [...addresses].filter((address) => !address.includes(':'))
}

/** A router may answer DNS for any address, and a `url` may lead anywhere. */
function findWebApplication(applications: GuestApplications, address: string): Witness['web'] {
  const { health, excuse } = applications.observations
  if (excuse !== undefined) return undefined
  for (const application of [...listWatched(applications), ...listLearning(applications)]) {
    const { id, host, protocol, port, path } = application
    const reply = health[id]?.reply
    if (host !== undefined || reply?.address !== address || !isGoodResponse(reply)) continue
    if (protocol === 'http' || protocol === 'https') return { protocol, port, path }
  }
  return undefined
}

/** Reports whether a guest is now known to have another address than that of its witness, or a further one. */
export function hasOtherAddress({ address }: Witness, guest: GuestModel, applications: GuestApplications): boolean {
  return listIpv4Addresses(guest, applications).some((each) => each !== address)
}

/** Reports whether a guest has a reason not to be probed that will pass, such as a backup or the absence of its node. */
export function isBrieflyUnprobed(guest: GuestModel, surroundings: Surroundings): boolean {
  const code = findExcuse(guest, surroundings)?.code
  return code !== undefined && guest.running !== false && !['tag', 'frozen', 'hung'].includes(code)
}

/**
 * Reports whether a reply could come from another node: the guest has migrated or is migrating, HA may move it, or a guest
 * elsewhere has its address. The last known values count too, because nothing can move without quorum.
 */
export function mayReplyFromElsewhere({ guest: id, address }: Witness, node: string, model: ClusterModel): boolean {
  return model.guests.some((guest) => {
    if (guest.id === id) return guest.node !== node || mayMove(guest, model)
    return guest.node !== node && guest.running !== false && guest.addresses.includes(address)
  })
}

function mayMove({ lock, task, ha, row }: GuestModel, { nodes }: ClusterModel): boolean {
  if (lock === 'migrate' || task?.type.endsWith('migrate')) return true
  return nodes.length > 1 && (ha ?? row.haState) !== undefined
}

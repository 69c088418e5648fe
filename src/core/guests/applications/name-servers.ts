import type { GuestModel } from '../../cluster/model-types.ts'
import { guessSubnet } from '../../dependencies/on-site.ts'
import { getDependencies, listServices, listServicesAt } from '../../dependencies/queries.ts'
import { findSubnet, ROUTED } from '../../dependencies/subnets.ts'
import type { Application, ApplicationReport, GuestApplications } from '../../state/features/applications.ts'
import type { State } from '../../state/types.ts'
import { listLearning } from './health.ts'
import { listAsChosen } from './listing.ts'
import { withName } from './names.ts'
import { DNS_ID } from './ports.ts'

// This file has the rules that apply only to the DNS of a guest.

/** Pi-hole, AdGuard Home and Technitium have their web pages on these ports. */
const PAGE_PORTS = [80, 443, 5380]
const SERVER_NAMES = /\b(?:pi-?hole|adguard|technitium)/i

export const isNameServerTag = (tag: string) => /^provides-name-server(?:\.|$)/i.test(tag)

/** Reports whether a guest is the watchdog's name server, or is tagged as one. */
export function isNameServer({ id, tags }: GuestModel, cluster: string, state: State): boolean {
  const services = listServicesAt(getDependencies(state), { cluster, guest: id })
  return services.some(({ kind }) => kind === 'name-server') || tags.some(isNameServerTag)
}

/**
 * Reports whether a reply from port 53 can be taken for the guest's own. A router may answer DNS for every address behind it,
 * so a guest in another subnet needs a further sign that it is a name server.
 */
export function mayHaveDns(
  watched: GuestApplications & { readonly guest: GuestModel },
  cluster: string,
  state: State,
): boolean {
  const { guest, record, observations } = watched
  const address = observations.address ?? record.address
  if (address === undefined || findSubnet({ subnets: listOwnSubnets(state) }, [address]) !== ROUTED) return true
  const pageNames = listAsChosen(watched).flatMap((each) => withName(record, { ...each, name: undefined }).name ?? [])
  return isNameServer(guest, cluster, state) || [guest.name, ...pageNames].some((name) => SERVER_NAMES.test(name))
}

/** A pod has a network of its own, but the subnet of its machine is not behind the router either. */
function listOwnSubnets(state: State): readonly string[] {
  const map = getDependencies(state)
  const addresses = listServices(map, 'watchdog').flatMap(({ addresses }) => addresses)
  return [...map.subnets, ...addresses.filter((address) => findSubnet(map, [address]) === ROUTED).map(guessSubnet)]
}

/** Reports whether a silent name server is left to its application. One that answers or cannot be probed would report nothing. */
export function isDnsFailureCovered({ applications }: ApplicationReport): boolean {
  const dns = applications.find(({ id }) => id === DNS_ID)
  return dns !== undefined && ['failing', 'down', 'unknown'].includes(dns.state) && !dns.isUnchecked
}

/**
 * Returns the DNS that allowing restarts would mark as essential, because its own web page would otherwise keep the guest
 * from being restarted. A consent that has been given, and a mark that the owner has set or removed, stay as they are.
 */
export function findDnsToMarkEssential(guest: GuestApplications): Application | undefined {
  const listed = listAsChosen(guest)
  const dns = listed.find(({ id }) => id === DNS_ID)
  if (dns === undefined || dns.origin === 'configured' || dns.isIgnored || dns.isEssential !== undefined)
    return undefined
  if (guest.policy.mayRestart !== undefined || guest.record.mayRestart) return undefined
  const isItsPage = ({ port, protocol }: Application) => protocol !== 'dns' && PAGE_PORTS.includes(port)
  return [...listed, ...listLearning(guest)].every((each) => each === dns || isItsPage(each)) ? dns : undefined
}

import type { Application, ApplicationReport, GuestApplications } from '../../state/features/applications.ts'
import { listLearning } from './health.ts'
import { listAsChosen } from './listing.ts'
import { DNS_ID } from './ports.ts'

// This file has the rules that apply only to the DNS of a guest.

/** Pi-hole, AdGuard Home and Technitium have their web pages on these ports. */
const PAGE_PORTS = [80, 443, 5380]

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

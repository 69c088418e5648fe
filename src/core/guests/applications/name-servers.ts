import type { ApplicationReport } from '../../state/features/applications.ts'
import { DNS_ID } from './ports.ts'

// This file has the rules that apply only to the DNS of a guest.

/** Reports whether a silent name server is left to its application. One that answers or cannot be probed would report nothing. */
export function isDnsFailureCovered({ applications }: ApplicationReport): boolean {
  const dns = applications.find(({ id }) => id === DNS_ID)
  return dns !== undefined && ['failing', 'down', 'unknown'].includes(dns.state) && !dns.isUnchecked
}

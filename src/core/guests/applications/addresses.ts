import type { Hold } from '../../codes.ts'
import { findSubnet, ROUTED } from '../../dependencies/subnets.ts'
import type { ApplicationRecord, GuestApplications, GuestNetwork } from '../../state/features/applications.ts'
import { DAY_MS } from '../../time.ts'

// A guest can claim any address. This file chooses the one at which its applications may be probed.

/** The private ranges of RFC 1918, and those of RFC 5737, which are not routed either. */
const PRIVATE_IPV4 = /^(?:10|192\.168|172\.(?:1[6-9]|2\d|3[01])|192\.0\.2|198\.51\.100|203\.0\.113)\./
/** Unique local addresses, without the prefixes of the clouds' metadata services. A zone would defeat every comparison. */
const PRIVATE_IPV6 = /^(?!fd00:ec2:|fd20:ce:)f[cd][\da-f]{2}:[^%]*$/
/** After this long, a guest is taken to have given up IPv4. */
const LOST_ADDRESS_MS = 7 * DAY_MS

export type AddressRules = {
  /** Reports whether an address is that of a node, a power device or the watchdog. */
  readonly isReserved: (address: string) => boolean
  readonly isReportedByOtherGuest: (address: string) => boolean
  /** The watchdog's own subnets. */
  readonly subnets: readonly string[]
  /** The loopback addresses of the lab's guests, which count as private. A real site has none. */
  readonly labAddresses?: ReadonlySet<string>
}

export type AddressChoice = { readonly address: string | undefined; readonly addressProblem: Hold | undefined }

/** A guest whose agent has stopped keeps the address at which it last answered. */
export function chooseAddress(
  { record, observations: { network } }: GuestApplications,
  rules: AddressRules,
): AddressChoice {
  const refuse = (addressProblem: Hold | undefined) => ({ address: undefined, addressProblem })
  if (network === undefined) return refuse({ code: 'unread', sentence: 'Its address has not been read yet.' })
  const remembered = network.error === undefined || record.address === undefined ? [] : [record.address]
  // An IPv4 address that comes back replaces the IPv6 address that stood in for it.
  const preferred = record.lostAddress === undefined ? record.address : undefined
  const ranked = [...remembered, ...network.addresses].sort(
    (a, b) => rankAddress(a, preferred, rules) - rankAddress(b, preferred, rules),
  )
  const address = ranked.find((each) => findAddressProblem(each, rules) === undefined)
  if (address !== undefined) return { address, addressProblem: undefined }
  if (ranked[0] !== undefined) return refuse(findAddressProblem(ranked[0], rules))
  return refuse({ code: 'no-address', sentence: explainMissingAddress(network) })
}

/** Remembers the IPv4 address of a guest whose applications have answered, if only IPv6 is left. */
export function followLostAddress({ record, observations, now }: GuestApplications): ApplicationRecord['lostAddress'] {
  const { lostAddress, address: before } = record
  if (!isIpv6(observations.address)) return undefined
  if (lostAddress !== undefined)
    return Math.abs(now.wallMs - lostAddress.sinceMs) < LOST_ADDRESS_MS ? lostAddress : undefined
  // Windows and dhcpcd give themselves a link-local address when DHCP fails.
  const hasOnlyIpv6 = observations.network?.addresses.every((each) => isIpv6(each) || each.startsWith('169.254.'))
  return before === undefined || isIpv6(before) || !hasOnlyIpv6
    ? undefined
    : { address: before, sinceMs: Math.round(now.wallMs) }
}

const isIpv6 = (address = '') => address.includes(':')

function explainMissingAddress({ hasVirtualCard, error }: GuestNetwork): string {
  if (hasVirtualCard === false)
    return 'It has no virtual network card, and an address on a passed-through one is probed only by a check with a `url`.'
  return error ?? 'None of its virtual network cards has an address.'
}

function rankAddress(address: string, lastAnswered: string | undefined, rules: AddressRules): number {
  if (address === lastAnswered) return 0
  const isRouted = (findSubnet(rules, [address]) ?? ROUTED) === ROUTED
  return (isIpv6(address) ? 3 : 1) + Number(isRouted)
}

export function findAddressProblem(address: string, rules: Omit<AddressRules, 'subnets'>): Hold | undefined {
  if (!PRIVATE_IPV4.test(address) && !PRIVATE_IPV6.test(address) && !rules.labAddresses?.has(address))
    return { code: 'not-private', sentence: `Its address ${address} is not a private one.` }
  if (rules.isReserved(address))
    return { code: 'reserved', sentence: `Its address ${address} is that of a node, a power device or the watchdog.` }
  if (rules.isReportedByOtherGuest(address))
    return { code: 'duplicate', sentence: `Another guest reports its address ${address} too.` }
  return undefined
}

/** Returns an IPv6 address in its shortest spelling and without brackets, so that it can be compared. Other text stays. */
export function toCanonicalAddress(address: string): string {
  if (!address.includes(':')) return address
  return URL.parse(`http://[${address.replace(/^\[|\]$/g, '')}]`)?.hostname.slice(1, -1) ?? address
}

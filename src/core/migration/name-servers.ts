// In 0.10.0, a DNS that was only found rang if all other applications of its guest did, and could be off for as long as they
// all could. This file turns that into choices of its own. It needs the configuration, which lists some of those applications.
// That release also took the replies of a router for a DNS in every guest behind it. Such a DNS is dropped here.

type Application = {
  readonly id: string
  readonly protocol: string
  readonly port: number
  readonly choice: string
  readonly name?: string
  readonly isEssential?: boolean
  readonly isIgnored?: boolean
  readonly downAfterMs?: number
  readonly awaitsConfiguration?: boolean
}

/** A guest with only these ports beside its DNS is a name server with its web page, such as Pi-hole or Technitium. */
const NAME_SERVER_PAGE_PORTS = [80, 443, 5380]
const USUAL_DOWN_AFTER_MS = 360_000

/**
 * Completes a marked DNS. `listed` has the configured and the stored applications of its guest that are in use, and
 * `mayHaveDns` says whether today's scan would look for it.
 */
export function finishDns<Stored extends Application>(
  stored: Stored,
  listed: readonly Application[],
  mayHaveDns: boolean,
): Stored {
  if (!stored.awaitsConfiguration) return stored
  const dns = { ...stored, awaitsConfiguration: undefined }
  const neighbours = listed.filter((each) => each !== stored)
  const followed = listed.includes(stored)
    ? neighbours.filter(({ protocol, isIgnored }) => protocol !== 'dns' && !isIgnored)
    : []
  const isFollowing = dns.choice === 'undecided' && !dns.isIgnored && followed.length > 0
  const hasRung = isFollowing && followed.every(({ choice }) => choice === 'ring')
  if (!mayHaveDns && !hasChoice(stored)) return { ...dns, isDropped: true, hasLostRing: hasRung }
  if (followed.length === 0) return dns
  const allowanceMs = Math.min(...followed.map(({ downAfterMs = USUAL_DOWN_AFTER_MS }) => downAfterMs))
  const downAfterMs = dns.downAfterMs ?? (allowanceMs > USUAL_DOWN_AFTER_MS ? allowanceMs : undefined)
  if (!hasRung) return { ...dns, downAfterMs }
  const isNameServer = neighbours.every(({ port }) => NAME_SERVER_PAGE_PORTS.includes(port))
  return { ...dns, downAfterMs, ...(isNameServer ? { choice: 'ring' } : { hasLostRing: true }) }
}

function hasChoice({ choice, isIgnored, isEssential, downAfterMs, name = 'DNS' }: Application): boolean {
  return choice !== 'undecided' || name !== 'DNS' || (isIgnored ?? isEssential ?? downAfterMs) !== undefined
}

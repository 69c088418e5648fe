// In 0.10.0, a DNS that was only found rang if all other applications of its guest did, and could be off for as long as they
// all could. This file turns that into choices of its own. It needs the configuration, which lists some of those applications.

type Application = {
  readonly id: string
  readonly protocol: string
  readonly port: number
  readonly choice: string
  readonly isIgnored?: boolean
  readonly downAfterMs?: number
  readonly awaitsConfiguration?: boolean
}

/** A guest with only these ports beside its DNS is a name server with its web page, such as Pi-hole or Technitium. */
const NAME_SERVER_PAGE_PORTS = [80, 443, 5380]
const USUAL_DOWN_AFTER_MS = 360_000

/** Completes a marked DNS. `listed` has the configured and the stored applications of its guest that are in use. */
export function finishDns<Stored extends Application>(stored: Stored, listed: readonly Application[]): Stored {
  if (!stored.awaitsConfiguration) return stored
  const dns = { ...stored, awaitsConfiguration: undefined }
  const neighbours = listed.filter((each) => each !== stored)
  const followed = neighbours.filter(({ protocol, isIgnored }) => protocol !== 'dns' && !isIgnored)
  if (!listed.includes(stored) || followed.length === 0) return dns
  const allowanceMs = Math.min(...followed.map(({ downAfterMs = USUAL_DOWN_AFTER_MS }) => downAfterMs))
  const downAfterMs = dns.downAfterMs ?? (allowanceMs > USUAL_DOWN_AFTER_MS ? allowanceMs : undefined)
  const hasRung = dns.choice === 'undecided' && !dns.isIgnored && followed.every(({ choice }) => choice === 'ring')
  if (!hasRung) return { ...dns, downAfterMs }
  const isNameServer = neighbours.every(({ port }) => NAME_SERVER_PAGE_PORTS.includes(port))
  return { ...dns, downAfterMs, ...(isNameServer ? { choice: 'ring' } : { hasLostRing: true }) }
}

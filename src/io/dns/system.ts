import { ADDRCONFIG } from 'node:dns'
import { lookup, Resolver } from 'node:dns/promises'

const QUERY_TIMEOUT_MS = 2_000

/** Every DNS request of the program goes through this object, so that a simulation can replace its methods. */
export const systemDns = {
  /**
   * Resolves a name with getaddrinfo(3), so /etc/hosts applies. It cannot be cancelled, and blocks a worker thread for
   * ten seconds or more if the name server is down. Rejects with the code ENOTFOUND if the name does not exist.
   */
  async lookup(name: string): Promise<readonly string[]> {
    return (await lookup(name, { all: true, hints: ADDRCONFIG })).map(({ address }) => address)
  },

  /** Returns the name servers in resolv.conf. A new resolver is needed to see changes to that file. */
  servers: (): readonly string[] => new Resolver().getServers(),

  /** Asks these name servers directly, which needs no worker thread. Rejects with a code such as ETIMEOUT. */
  async query(servers: readonly string[], name: string, tries = 2): Promise<readonly string[]> {
    const resolver = new Resolver({ timeout: QUERY_TIMEOUT_MS, tries })
    resolver.setServers(servers)
    return resolver.resolve4(name).catch((error) => {
      if (getErrorCode(error) !== 'ENODATA') throw error
      return resolver.resolve6(name)
    })
  },
}

export function getErrorCode(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'no reason given'
}

const NO_REPLY_CODES = ['ETIMEOUT', 'ECONNREFUSED']

/**
 * Reports whether a name server does not reply, not even with an error. It answers for `localhost` by itself (RFC 6761),
 * so this works without an internet connection.
 */
export function isSilent(server: string): Promise<boolean> {
  return systemDns.query([server], 'localhost').then(
    () => false,
    (error) => NO_REPLY_CODES.includes(getErrorCode(error)),
  )
}

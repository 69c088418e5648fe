import { ADDRCONFIG } from 'node:dns'
import { lookup, Resolver } from 'node:dns/promises'

const QUERY_TIMEOUT_MS = 2_000
const LOCAL_NAME = 'localhost'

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
      // For `localhost` only the reply matters, and a second query might get none.
      if (getErrorCode(error) !== 'ENODATA' || name === LOCAL_NAME) throw error
      return resolver.resolve6(name)
    })
  },
}

export function getErrorCode(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? 'no reason given'
}

/** `unknown` means that the query could not be sent. */
export type NameServerReply = {
  readonly outcome: 'answered' | 'failed' | 'unknown'
  readonly detail: string
  readonly isRefused?: true
}

/** Node has these codes for a reply without an address. Unbound's refusal of a stranger is `EBADRESP`. */
const REPLY_CODES = ['ENODATA', 'ENOTFOUND', 'ESERVFAIL', 'EREFUSED', 'ENOTIMP', 'EFORMERR', 'EBADRESP']

/**
 * Asks a name server for `localhost`, which it answers by itself (RFC 6761), so that this works without an internet
 * connection. Any reply is an answer, even an error. `server` may have a port, as in `192.168.1.2:5335`.
 */
export async function askNameServer(server: string): Promise<NameServerReply> {
  try {
    await systemDns.query([server], LOCAL_NAME)
    return { outcome: 'answered', detail: 'the name server responded' }
  } catch (error) {
    const code = getErrorCode(error)
    if (REPLY_CODES.includes(code)) return { outcome: 'answered', detail: `the name server responded with ${code}` }
    if (code === 'ETIMEOUT') return { outcome: 'failed', detail: 'no reply to the query' }
    if (code === 'ECONNREFUSED')
      return { outcome: 'failed', detail: 'the port is closed or unreachable', isRefused: true }
    return { outcome: 'unknown', detail: `the watchdog could not send the query (${code})` }
  }
}

export const isSilent = async (server: string) => (await askNameServer(server)).outcome === 'failed'

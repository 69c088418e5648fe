import { isIP } from 'node:net'
import { expandName, isInHostsFile, replaceLocalStub } from './resolver-files.ts'
import { getErrorCode, isSilent, systemDns } from './system.ts'

/**
 * Why an answer of the system resolver must not replace what is known about a name:
 * - `no-reply`: the first name server is down, or fails for the name or for a search domain that comes before it.
 * - `disputed`: the first name server says something else, or an mDNS name has vanished.
 */
export type Doubt = 'no-reply' | 'disputed'

const NO_SUCH_NAME_CODES = ['ENOTFOUND', 'ENODATA', 'EBADNAME']
/** The shortest time that the system resolver can be configured to wait for a name server. */
const MIN_RESOLVER_TIMEOUT_MS = 1_000

/**
 * Checks an answer of the system resolver, which took `tookMs`. An empty list of addresses means "no such name".
 *
 * If a query fails, the system resolver moves on to the next name server, search domain or source in nsswitch.conf, and
 * does not say which one answered. A public server then denies a local name, or returns a wildcard record for it. Only
 * a query to the first server alone reveals that.
 */
export async function findDoubt(
  name: string,
  addresses: readonly string[],
  tookMs: number,
): Promise<Doubt | undefined> {
  const configured = systemDns.servers()
  const servers = replaceLocalStub(configured)
  const first = servers[0] ?? configured[0]
  if (first === undefined || addresses.some((address) => isInHostsFile(name, address))) return undefined
  const exists = addresses.length > 0
  // Node drops the interface of a link-local server, so it may be unable to ask one that works.
  if (exists && /^\[?fe80:/i.test(first) && tookMs < MIN_RESOLVER_TIMEOUT_MS) return undefined
  if (/\.local\.?$/i.test(name)) {
    if (await isSilent(first)) return 'no-reply'
    // With mDNS a machine answers for its own name, so the name of a hung host does not exist.
    return exists ? undefined : 'disputed'
  }
  const fullNames = expandName(name)
  const hasOneSource = servers.length === 1 && fullNames.length === 1
  return exists && hasOneSource ? undefined : compareWithServer(first, fullNames, addresses)
}

async function compareWithServer(
  server: string,
  fullNames: readonly string[],
  addresses: readonly string[],
): Promise<Doubt | undefined> {
  for (const fullName of fullNames) {
    try {
      // One try is enough, because the next lookup asks again.
      return agree(await systemDns.query([server], fullName, 1), addresses) ? undefined : 'disputed'
    } catch (error) {
      if (!NO_SUCH_NAME_CODES.includes(getErrorCode(error))) return 'no-reply'
    }
  }
  // The server does not know the name, so any addresses come from another source, such as a VPN's resolver.
  return undefined
}

/** The system resolver omits the address families that this machine lacks, so those cannot be compared. */
function agree(ofServer: readonly string[], ofResolver: readonly string[]): boolean {
  const comparable = ofResolver.filter((address) => ofServer.some((other) => isIP(other) === isIP(address)))
  return ofResolver.length > 0 && (comparable.length === 0 || comparable.some((address) => ofServer.includes(address)))
}

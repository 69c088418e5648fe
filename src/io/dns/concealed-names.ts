import { createHash } from 'node:crypto'

const DIGEST_PREFIX = 'sha256:'
const DIGEST_LENGTH = 16

/**
 * Returns the form in which the dependency map stores a service's DNS name. The URL of a channel or a heartbeat is
 * usually a secret, and some providers put the token into the host name. The map only has to notice that such a name
 * has changed, so it gets a digest. A name that is already concealed is returned as it is.
 */
export function concealName(serviceKind: string, name: string): string {
  if ((serviceKind !== 'channel' && serviceKind !== 'heartbeat') || name.startsWith(DIGEST_PREFIX)) return name
  return DIGEST_PREFIX + createHash('sha256').update(name).digest('hex').slice(0, DIGEST_LENGTH)
}

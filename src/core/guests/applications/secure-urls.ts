import { isSilenced } from '../../cluster/guest-state.ts'
import type { SecureUrl } from '../../state/features/applications.ts'
import type { WatchedGuest } from './restart-evidence.ts'

/** Lists a guest's configured `https` URLs. The last reply of a guest that is not probed now may be long outdated. */
export function listSecureUrls({ guest, policy, observations }: WatchedGuest): SecureUrl[] {
  if (isSilenced(guest)) return []
  const isProbed = guest.running === true && observations.excuse === undefined
  return policy.checks.flatMap(({ id, host, protocol }) => {
    if (host === undefined || protocol !== 'https') return []
    const certificate = isProbed ? observations.health[id]?.reply.certificate : undefined
    return { key: `${guest.vmid}/${id}`, host, certificate, isStopped: guest.running === false }
  })
}

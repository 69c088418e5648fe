// If a name has several addresses, Node abandons each but the last after a short time instead of racing them. Its
// default is less than the round trip to a distant server (nodejs/node#52075).

const NODE_ATTEMPT_MS = 250
/** How long a connection tries one address. It is the default of the process, which libraries use too. */
export const ADDRESS_ATTEMPT_MS = 2_000

/** Returns the socket option for a request with a deadline, so that a dead address leaves time for the next ones. */
export function fitAddressAttempts(timeoutMs: number): { readonly autoSelectFamilyAttemptTimeout: number } {
  const shareMs = Math.max(NODE_ATTEMPT_MS, Math.round(timeoutMs / 3))
  return { autoSelectFamilyAttemptTimeout: Math.min(ADDRESS_ATTEMPT_MS, shareMs) }
}

import { z } from 'zod'

/** The errors that the API itself returns. Each stable code maps to an HTTP status and a description. */
export const API_ERRORS = {
  'bad-request': [400, 'The request does not fit its schema; the sentence says where.'],
  unauthorized: [401, 'The token or the password is missing or wrong.'],
  forbidden: [403, 'The login may only read, the CSRF token is wrong, or the call came from another site.'],
  'not-found': [404, 'There is nothing at this address, or not on this side of the API.'],
  'no-such-host': [404, 'No host of this name is watched.'],
  'no-such-alert': [404, 'There is no alert with this number.'],
  'no-such-cluster': [404, 'No Proxmox cluster of this name is configured.'],
  'no-such-target': [404, 'The cluster has no node, guest or storage of this name.'],
  'no-such-node': [404, 'No node of this name was seen in a Proxmox cluster, or several were.'],
  'no-such-boot': [404, 'Fewer reboots of this node are known.'],
  'method-not-allowed': [405, 'Not with this method; see the Allow header. A backup is accepted only on the socket.'],
  'too-large': [413, 'The body of the request is too large; the sentence says how large it was and may be.'],
  'too-many-streams': [429, 'More event streams are open than are allowed.'],
  'too-many-logins': [429, 'Too many logins have failed or are waiting; see the Retry-After header.'],
  refused: [409, 'The watchdog refused the request; the sentence says why.'],
  unavailable: [503, 'What was asked for is not available now; the sentence says why.'],
  internal: [500, 'Internal error; the watchdog’s log has the details.'],
} as const satisfies Record<string, readonly [number, string]>
export type ApiErrorCode = keyof typeof API_ERRORS

export const apiError = z.object({
  error: z.object({
    code: z.string().describe('stable; for programs'),
    sentence: z.string().describe('for people'),
  }),
})
export type ApiError = z.infer<typeof apiError>

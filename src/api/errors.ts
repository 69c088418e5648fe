import { z } from 'zod'

/** The errors that the API itself returns. Each stable code maps to an HTTP status and a description. */
export const API_ERRORS = {
  'bad-request': [400, 'The request is invalid; the message names the field.'],
  unauthorized: [401, 'The token or the password is missing or wrong.'],
  forbidden: [403, 'The login is read-only, the CSRF token is wrong, or the request came from another site.'],
  'not-found': [404, 'The route does not exist, or is not served on this port or socket.'],
  'no-such-host': [404, 'No host with this name is monitored.'],
  'no-such-alert': [404, 'There is no alert with this number.'],
  'no-such-cluster': [404, 'No Proxmox cluster with this name is configured.'],
  'no-such-target': [404, 'The cluster has no node, guest or storage with this name.'],
  'no-such-node': [404, 'The name matches no Proxmox node, or more than one.'],
  'no-such-boot': [404, 'There is no record of the requested reboot of this node.'],
  'method-not-allowed': [
    405,
    'The method is not allowed; see the Allow header. State backups can be requested only over the Unix socket.',
  ],
  'too-large': [413, 'The request body is too large; the message gives its size and the limit.'],
  'too-many-streams': [429, 'Too many event streams are open.'],
  'too-many-logins': [429, 'Too many logins have failed or are waiting; see the Retry-After header.'],
  refused: [409, 'The watchdog refused the request; the message says why.'],
  unavailable: [503, 'The resource is currently unavailable; the message says why.'],
  internal: [500, 'Internal error; the watchdog’s log has the details.'],
} as const satisfies Record<string, readonly [number, string]>
export type ApiErrorCode = keyof typeof API_ERRORS

export const apiError = z.object({
  error: z.object({
    code: z.string().describe('a stable, machine-readable error code'),
    sentence: z.string().describe('a human-readable message'),
  }),
})
export type ApiError = z.infer<typeof apiError>

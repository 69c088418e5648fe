import { z } from 'zod'

/** The errors that the API itself returns. Each stable code maps to an HTTP status and a description. */
export const API_ERRORS = {
  'bad-request': [400, 'The request is invalid; the message identifies the invalid field.'],
  unauthorized: [401, 'The token or password is missing or incorrect.'],
  forbidden: [403, 'The caller has read-only access, the CSRF token is invalid, or the request is cross-site.'],
  'not-found': [404, 'The route does not exist, or is not served on this port or socket.'],
  'no-such-host': [404, 'No host with this name is monitored.'],
  'no-such-alert': [404, 'There is no alert with this ID.'],
  'no-such-cluster': [404, 'No Proxmox cluster with this name is configured.'],
  'no-such-target': [404, 'The cluster has no node, guest or storage with this name.'],
  'no-such-node': [404, 'The Proxmox node name is unknown or ambiguous.'],
  'no-such-boot': [404, 'The requested reboot is not in the node’s reboot history.'],
  'method-not-allowed': [
    405,
    'The method is not allowed; see the Allow header. State backups can be requested only over the Unix socket.',
  ],
  'too-large': [413, 'The request body is too large; the message gives its size and the limit.'],
  'too-many-streams': [429, 'Too many event streams are open.'],
  'too-many-logins': [429, 'Too many logins have failed or are in progress; see the Retry-After header.'],
  refused: [409, 'The watchdog refused the request; see the message for the reason.'],
  unavailable: [503, 'The resource is currently unavailable; see the message for the reason.'],
  internal: [500, 'Internal error; see the watchdog’s log for details.'],
} as const satisfies Record<string, readonly [number, string]>
export type ApiErrorCode = keyof typeof API_ERRORS

export const apiErrorSchema = z.object({
  error: z.object({
    code: z.string().describe('a stable, machine-readable error code'),
    sentence: z.string().describe('a human-readable message'),
  }),
})
export type ApiError = z.infer<typeof apiErrorSchema>

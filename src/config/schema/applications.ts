import { z } from 'zod'
import {
  DNS_PORT,
  explainForbiddenPort,
  getApplicationId,
  type PortCheck,
} from '../../core/guests/applications/ports.ts'
import {
  APPLICATION_NAME,
  APPLICATION_PATH,
  APPLICATION_PROTOCOLS,
  type ApplicationEndpoint,
  DOWN_AFTER_MS,
  MAX_DOWN_AFTER_MS,
} from '../../core/state/features/applications.ts'
import { duration, entryName, port } from '../values.ts'
import { section } from './section.ts'

const MAX_GUESTS = 5_000
const MAX_CHECKS = 64

type CheckTarget = Partial<PortCheck> & { readonly url?: string }

export function toEndpoint({ url, protocol = 'http', port, path = '/' }: CheckTarget): ApplicationEndpoint {
  const parsed = url === undefined ? null : URL.parse(url)
  if (parsed === null) return { protocol, port: port ?? (protocol === 'dns' ? DNS_PORT : 80), path }
  const isSecure = parsed.protocol === 'https:'
  return {
    protocol: isSecure ? 'https' : 'http',
    host: parsed.hostname.replace(/^\[|\]$/g, ''),
    port: Number(parsed.port || (isSecure ? 443 : 80)),
    path: parsed.pathname + parsed.search,
  }
}

function findCheckError(check: CheckTarget): string | undefined {
  const { url, port, protocol, path } = check
  if (url === undefined && port === undefined && protocol !== 'dns') return 'specify a port or a url'
  if (url !== undefined && (port ?? protocol ?? path) !== undefined)
    return 'a url already has its port, protocol and path'
  if ((protocol === 'tcp' || protocol === 'dns') && path !== undefined) return `a ${protocol} check has no path`
  const { username, password } = URL.parse(url ?? '') ?? {}
  if (username || password) return 'remove the login from the url; a login page counts as a response'
  const endpoint = toEndpoint(check)
  if (url !== undefined && endpoint.port === 0) return 'the port must be between 1 and 65535'
  return explainForbiddenPort(endpoint)
}

/** A check without a port or a valid URL has an error of its own, and must not be taken for one of port 80. */
function areDistinct(checks: readonly CheckTarget[]): boolean {
  const complete = checks.filter(
    ({ port, protocol, url = '' }) => port !== undefined || protocol === 'dns' || URL.canParse(url),
  )
  return new Set(complete.map((check) => getApplicationId(toEndpoint(check)))).size === complete.length
}

const downAfterSchema = duration(DOWN_AFTER_MS, MAX_DOWN_AFTER_MS).optional()

const checkSchema = section({
  name: z
    .string()
    .regex(APPLICATION_NAME.pattern, APPLICATION_NAME.message)
    .optional()
    .describe('The name in messages.'),
  port: port().optional().describe('A port at the guest’s own address. Default for `dns`: 53.'),
  protocol: z
    .enum(APPLICATION_PROTOCOLS)
    .optional()
    .describe(
      'How to probe the port. `tcp` only opens a connection, and `dns` asks for `localhost` over UDP. Default: http, or https if only that gets a response.',
    ),
  path: z
    .string()
    .regex(APPLICATION_PATH.pattern, APPLICATION_PATH.message)
    .optional()
    .describe('The path to request. Default: /.'),
  url: z
    .url({ protocol: /^https?$/, error: 'expected a URL such as https://photos.example.com/' })
    .max(500)
    .optional()
    .describe(
      'A URL to request instead of a port, such as a name behind a proxy. An expiring certificate gets a warning.',
    ),
  essential: z.boolean().default(false).describe('Whether the failure of this application alone justifies a restart.'),
  downAfter: downAfterSchema.describe(
    'How long it may be off before it counts as down. Default: the guest’s `downAfter`, or 6m.',
  ),
}).superRefine((check, context) => {
  const message = findCheckError(check)
  if (message !== undefined) context.addIssue({ code: 'custom', message })
})

const guestSchema = section({
  vmid: z.int().min(100).max(999_999_999).describe('The ID of the VM or container.'),
  cluster: entryName().optional().describe('The guest’s cluster. It is required if there are several.'),
  restart: z
    .boolean()
    .optional()
    .describe(
      'Reboot the guest if all its watched applications are down, or an essential one is. This is announced five minutes ' +
        'ahead. Requires VM.PowerMgmt. By default, the choice on the guest’s screen applies.',
    ),
  downAfter: downAfterSchema.describe(
    'How long each of its applications may be off before it counts as down. By default, the choice on the page applies, or 6m.',
  ),
  checks: z
    .array(checkSchema)
    .max(MAX_CHECKS)
    .refine(areDistinct, 'two checks have the same port and path')
    .prefault([])
    .describe('Applications to watch in addition to those that are found. Their failure is critical.'),
})

export const applicationsSchema = section({
  discover: z
    .boolean()
    .optional()
    .describe(
      'Try the common web ports and the DNS port of each running guest, and watch those that have responded for an hour. Default: false.',
    ),
  guests: z.array(guestSchema).max(MAX_GUESTS).prefault([]).describe('Checks and restarts for single guests.'),
})
  .optional()
  .describe('The applications that run in the guests (docs/applications.md).')

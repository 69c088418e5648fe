import { z } from 'zod'
import { networkAddress, port, secret } from '../values.ts'
import { section } from './section.ts'

const nonEmptyString = z.string().min(1)
const stringListSchema = z.array(nonEmptyString)
const headerNameSchema = z.string().regex(/^[\w-]+$/, 'expected an HTTP header name')

const isPlainUrl = (url: string) => /^https?:\/\/[^\s?#@/][^\s?#@]*$/i.test(url) && URL.canParse(url)
const HTTPS_OR_LOOPBACK = /^https:|^http:\/\/(?:localhost|127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/i

const roleFields = {
  operators: stringListSchema
    .default([])
    .describe('Groups whose members may view the status and perform actions. `"*"` matches every authenticated user.'),
  viewers: stringListSchema
    .default([])
    .describe('Groups whose members have read-only access. `"*"` matches every authenticated user.'),
}
const hasRole = (settings: Record<keyof typeof roleFields, readonly string[]>) =>
  settings.operators.length + settings.viewers.length > 0
const MISSING_ROLE_MESSAGE = 'add a group to `operators` or `viewers`; otherwise no user can log in'

const tlsFilesSchema = section({
  certificateFile: nonEmptyString.describe('PEM file with the certificate, followed by its chain.'),
  keyFile: nonEmptyString.describe('PEM file with the unencrypted private key.'),
})

const proxySchema = section({
  secret: secret('token').describe(
    'The secret that the proxy sends as `X-Proxy-Secret`. The user and group headers are ignored in requests that lack this secret.',
  ),
  userHeader: headerNameSchema.default('Remote-User').describe('The header that contains the username.'),
  groupsHeader: headerNameSchema.default('Remote-Groups').describe('The header that contains the user’s groups.'),
  groupsSeparator: nonEmptyString.default(',').describe('The separator between groups in `groupsHeader`.'),
  ...roleFields,
}).refine(hasRole, MISSING_ROLE_MESSAGE)

const openIdSchema = section({
  issuer: z
    .string()
    .refine((url) => isPlainUrl(url) && HTTPS_OR_LOOPBACK.test(url), 'expected an https:// URL')
    .describe('The issuer URL, exactly as the provider publishes it. Plain HTTP is allowed only for localhost.'),
  clientId: nonEmptyString.describe('The client ID registered with the provider.'),
  clientSecret: secret().describe(
    'The client secret. It is sent as `client_secret_basic`, or as `client_secret_post` if the provider rejects its URL-encoded form.',
  ),
  label: nonEmptyString.default('single sign-on').describe('The provider name shown on the login button.'),
  scopes: stringListSchema
    .default(['profile', 'email', 'groups'])
    .describe('The scopes to request in addition to `openid`.'),
  groupsClaim: nonEmptyString
    .default('groups')
    .describe('The claim in the ID token or the user info that lists the user’s groups.'),
  ...roleFields,
}).refine(hasRole, MISSING_ROLE_MESSAGE)

export const httpSchema = section({
  listen: networkAddress().default('0.0.0.0').describe('Address to listen on.'),
  port: port().default(8000).describe('TCP port for the web page, /metrics, /healthz, /readyz and /api/v1.'),
  url: z
    .string()
    .refine(
      isPlainUrl,
      'expected a URL such as https://watchdog.example.org, without credentials, a query or a fragment',
    )
    .transform((url) => new URL(url).href.replace(/\/+$/, ''))
    .optional()
    .describe(
      'The public URL of the web page, used for links in notifications. Unless it points to `localhost` or a loopback address, local requests also require a login.',
    ),
  read: z
    .enum(['local', 'everybody', 'login'])
    .default('local')
    .describe(
      'Controls what can be viewed without logging in. `local`: /metrics and /pve are public. The web page and the API require a login or a token, except from localhost when `url` is unset or a loopback address. `everybody`: the web page and the read-only API are also public. `login`: all of these require a login or a token.',
    ),
  tls: tlsFilesSchema
    .optional()
    .describe(
      'Serves HTTPS instead of HTTP on the port. The certificate and key are reloaded when they change. Relative paths are resolved from the configuration file’s directory.',
    ),
  proxy: proxySchema.optional().describe('Trusts users who were authenticated by a reverse proxy.'),
  openId: openIdSchema.optional().describe('Enables login through OpenID Connect. Requires `http.url`.'),
})
  .refine((settings) => settings.openId === undefined || settings.url !== undefined, {
    path: ['openId'],
    error: 'http.url is also required, because the provider redirects users back to it',
  })
  .prefault({})
  .describe('Settings and access control for the web page, metrics and HTTP API. See docs/access.md.')

import { z } from 'zod'
import type { Route } from './route.ts'

export const sessionSchema = z.object({
  user: z
    .object({
      name: z.string(),
      role: z.enum(['viewer', 'operator']),
      via: z.enum(['password', 'token', 'proxy', 'openid']),
    })
    .optional()
    .describe('the logged-in user; omitted if the caller is not logged in'),
  mayRead: z.boolean().describe('whether the caller may view the status page'),
  mayAct: z.boolean(),
  csrf: z
    .string()
    .optional()
    .describe('the token to send in the `X-CSRF-Token` header of every POST; not required with an API token'),
  logins: z.object({
    password: z.boolean().describe('false until an account has been created with `users add`'),
    openId: z.object({ label: z.string() }).optional().describe('the identity provider, if one is configured'),
  }),
  problem: z.string().optional().describe('why the last OpenID Connect or proxy login was rejected'),
})
export type Session = z.infer<typeof sessionSchema>

export const loginRequest = z.strictObject({ name: z.string().max(256), password: z.string().max(1024) })
export type LoginRequest = z.infer<typeof loginRequest>

/**
 * The login routes. They are kept out of `ROUTES`, so that their schemas are not built until the web page is first
 * opened.
 */
export const SESSION_ROUTES = {
  session: {
    method: 'GET',
    path: '/api/v1/session',
    on: 'port',
    description:
      'The caller’s identity and permissions, and the available login methods. Does not require authentication.',
    response: sessionSchema,
  },
  login: {
    method: 'POST',
    path: '/api/v1/session/login',
    on: 'port',
    description: 'Logs in with a password and sets the session cookie. The body must be sent as `application/json`.',
    body: loginRequest,
    response: sessionSchema,
  },
  logout: {
    method: 'POST',
    path: '/api/v1/session/logout',
    on: 'port',
    description: 'Ends the session.',
    response: sessionSchema,
  },
} as const satisfies Record<string, Route>

/**
 * The path that starts an OpenID Connect login. The `to` query parameter selects the view to open after the login, such
 * as `#/alerts/7`.
 */
export const OPENID_START_PATH = '/api/v1/session/openid'
export const OPENID_CALLBACK_PATH = '/api/v1/session/openid/callback'

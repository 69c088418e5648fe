import type { Context, Hono } from 'hono'
import {
  loginRequest,
  OPENID_CALLBACK_PATH,
  OPENID_START_PATH,
  SESSION_ROUTES,
  type Session,
} from '../../api/session.ts'
import type { OpenIdFailure } from '../../ports/access.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { Cookies } from './cookies.ts'
import { type AuthContext, checkCsrfToken, getClientAddress, identifyVisitor, readCredentials } from './visitor.ts'

type LoginProblem = OpenIdFailure['code'] | 'expired'

/**
 * The messages for failed logins, keyed by error code. Only the code is passed through the browser, so that an attacker
 * cannot put arbitrary text on the login screen.
 */
const LOGIN_PROBLEM_MESSAGES: Readonly<Record<LoginProblem, string>> = {
  'not-configured': 'No identity provider is configured. Log in with a password.',
  unreachable: 'The identity provider is not available. Log in with a password instead.',
  refused: 'The identity provider did not confirm the login. Try again; the watchdog’s log has the details.',
  'no-role': 'You are not in any group that has access to this watchdog (http.openId.operators, http.openId.viewers).',
  expired: 'The login took too long, or was started in another browser. Try again.',
}
const LOGIN_ATTEMPT_TIMEOUT_MS = 10 * 60_000

/** Adds the routes for logging in and out. */
export function addSessionRoutes(app: Hono, auth: AuthContext): void {
  const { access, logins } = auth
  app.get(SESSION_ROUTES.session.path, (context) => {
    const cookies = new Cookies(context, access)
    const code = cookies.consume('problem') ?? ''
    const session = buildSessionInfo(context, auth, cookies.get('session'))
    return context.json(
      Object.hasOwn(LOGIN_PROBLEM_MESSAGES, code)
        ? { ...session, problem: LOGIN_PROBLEM_MESSAGES[code as LoginProblem] }
        : session,
    )
  })
  app.post(SESSION_ROUTES.login.path, async (context: Context) => {
    // A cross-site request cannot use this content type, so requiring it prevents login CSRF.
    if (!/^application\/json\s*(?:;|$)/i.test(context.req.header('content-type') ?? '')) {
      return errorResponse(context, 'bad-request', 'Send the login with Content-Type: application/json.')
    }
    const clientAddress = getClientAddress(context.env.incoming, logins.isFromProxy(readCredentials(context, auth)))
    const body = await parseJsonBody(context, loginRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const login = await logins.logIn(body.value.name, body.value.password, clientAddress)
    if (!login.ok) {
      if (login.retryInMs !== undefined) context.header('retry-after', `${login.retryInMs / 1000}`)
      return errorResponse(context, login.code, login.sentence)
    }
    new Cookies(context, access).set('session', login.session, login.forMs)
    return context.json(buildSessionInfo(context, auth, login.session))
  })
  app.post(SESSION_ROUTES.logout.path, (context) => {
    const visitor = identifyVisitor(context, auth)
    const refusal = checkCsrfToken(context, visitor)
    if (refusal !== undefined) return refusal
    const session = new Cookies(context, access).consume('session')
    const logoutResult = session === undefined || visitor.identity === undefined ? undefined : logins.logOut(session)
    if (logoutResult?.ok !== false) return context.json(buildSessionInfo(context, auth, undefined))
    return errorResponse(
      context,
      'unavailable',
      `This browser is logged out, but the session could not be ended on the server. ${logoutResult.sentence}`,
    )
  })
  addOpenIdRoutes(app, auth)
}

function buildSessionInfo(context: Context, auth: AuthContext, session: string | undefined): Session {
  const credentials = { ...readCredentials(context, auth), session }
  const { identity, mayRead, mayAct, csrf, problem } = identifyVisitor(context, auth, credentials)
  return { user: identity, mayRead, mayAct, csrf, logins: auth.logins.loginMethods(), problem }
}

function addOpenIdRoutes(app: Hono, { access, logins }: AuthContext): void {
  const redirectToLogin = (context: Context, problem: LoginProblem) => {
    new Cookies(context, access).set('problem', problem, LOGIN_ATTEMPT_TIMEOUT_MS)
    // Use a relative redirect. If the login failed because of an outage, `http.url` may be unreachable too.
    return context.redirect(`${'../'.repeat(context.req.path.split('/').length - 2)}#/login`)
  }
  app.get(OPENID_START_PATH, async (context) => {
    const { url = '' } = access.settings()
    const to = sanitizeFragment(context.req.query('to'))
    const started = await logins.startOpenId(url + OPENID_CALLBACK_PATH)
    if (!started.ok) return redirectToLogin(context, started.code)
    // The `attempt` cookie must be set for the host in `http.url`, because the identity provider redirects back to that
    // host. If the browser used another host name, redirect it there first. The `moved` parameter prevents a redirect
    // loop behind a proxy that rewrites the Host header.
    if (context.req.header('host') !== new URL(url).host && context.req.query('moved') === undefined) {
      return context.redirect(`${url}${OPENID_START_PATH}?${new URLSearchParams({ to, moved: '1' })}`)
    }
    new Cookies(context, access, url).set('attempt', `${started.attempt} ${to}`, LOGIN_ATTEMPT_TIMEOUT_MS)
    return context.redirect(started.url)
  })
  app.get(OPENID_CALLBACK_PATH, async (context) => {
    const { url } = access.settings()
    if (url === undefined) return redirectToLogin(context, 'not-configured')
    const cookies = new Cookies(context, access, url)
    const [attempt, to] = cookies.consume('attempt')?.split(' ') ?? []
    if (!attempt) return redirectToLogin(context, 'expired')
    const callback = new URL(url + OPENID_CALLBACK_PATH + new URL(context.req.url).search)
    const login = await logins.finishOpenId(callback, attempt)
    if (!login.ok) return redirectToLogin(context, login.code)
    cookies.set('session', login.session, login.forMs)
    return context.redirect(`${url}/${sanitizeFragment(to)}`)
  })
}

/**
 * Returns `to` if it is a URL fragment of the form `#/...`. Otherwise returns `#/`. This prevents a login link from
 * redirecting to another site.
 */
function sanitizeFragment(to = ''): string {
  return /^#\/[!-~]{0,500}$/.test(to) ? to : '#/'
}

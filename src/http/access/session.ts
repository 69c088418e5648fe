import type { Context, Hono } from 'hono'
import {
  loginRequest,
  OPENID_CALLBACK_PATH,
  OPENID_START_PATH,
  SESSION_ROUTES,
  type Session,
} from '../../api/session.ts'
import type { OpenIdFailure } from '../../ports/access.ts'
import { bodyOf, errorResponse } from '../answers.ts'
import { Cookies } from './cookies.ts'
import { type AuthContext, checkCsrfToken, clientAddressOf, credentialsOf, identifyVisitor } from './visitor.ts'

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
export function addSessionRoutes(app: Hono, gate: AuthContext): void {
  const { access, logins } = gate
  app.get(SESSION_ROUTES.session.path, (context) => {
    const cookies = new Cookies(context, access)
    const code = cookies.take('problem') ?? ''
    const session = sessionOf(context, gate, cookies.get('session'))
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
    const source = clientAddressOf(context.env.incoming, logins.isFromProxy(credentialsOf(context, gate)))
    const body = await bodyOf(context, loginRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const login = await logins.logIn(body.value.name, body.value.password, source)
    if (!login.ok) {
      if (login.retryInMs !== undefined) context.header('retry-after', `${login.retryInMs / 1000}`)
      return errorResponse(context, login.code, login.sentence)
    }
    new Cookies(context, access).set('session', login.session, login.forMs)
    return context.json(sessionOf(context, gate, login.session))
  })
  app.post(SESSION_ROUTES.logout.path, (context) => {
    const visitor = identifyVisitor(context, gate)
    const refusal = checkCsrfToken(context, visitor)
    if (refusal !== undefined) return refusal
    const session = new Cookies(context, access).take('session')
    const ended = session === undefined || visitor.identity === undefined ? undefined : logins.logOut(session)
    if (ended?.ok !== false) return context.json(sessionOf(context, gate, undefined))
    return errorResponse(
      context,
      'unavailable',
      `This browser is logged out, but the session could not be ended on the server. ${ended.sentence}`,
    )
  })
  addOpenIdRoutes(app, gate)
}

function sessionOf(context: Context, gate: AuthContext, session: string | undefined): Session {
  const shown = { ...credentialsOf(context, gate), session }
  const { identity, mayRead, mayAct, csrf, problem } = identifyVisitor(context, gate, shown)
  return { user: identity, mayRead, mayAct, csrf, logins: gate.logins.ways(), problem }
}

function addOpenIdRoutes(app: Hono, { access, logins }: AuthContext): void {
  const backToLogin = (context: Context, problem: LoginProblem) => {
    new Cookies(context, access).set('problem', problem, LOGIN_ATTEMPT_TIMEOUT_MS)
    // The redirect is relative, because the address in http.url may be unreachable when the identity provider is down.
    return context.redirect(`${'../'.repeat(context.req.path.split('/').length - 2)}#/login`)
  }
  app.get(OPENID_START_PATH, async (context) => {
    const { url = '' } = access.settings()
    const to = safeFragment(context.req.query('to'))
    const started = await logins.startOpenId(url + OPENID_CALLBACK_PATH)
    if (!started.ok) return backToLogin(context, started.code)
    // The login cookie must be set for the host name to which the identity provider sends the browser back, so the
    // browser is first redirected to that host. This happens only once, because a proxy that rewrites the Host header
    // would cause a loop.
    if (context.req.header('host') !== new URL(url).host && context.req.query('moved') === undefined) {
      return context.redirect(`${url}${OPENID_START_PATH}?${new URLSearchParams({ to, moved: '1' })}`)
    }
    new Cookies(context, access, url).set('attempt', `${started.attempt} ${to}`, LOGIN_ATTEMPT_TIMEOUT_MS)
    return context.redirect(started.url)
  })
  app.get(OPENID_CALLBACK_PATH, async (context) => {
    const { url } = access.settings()
    if (url === undefined) return backToLogin(context, 'not-configured')
    const cookies = new Cookies(context, access, url)
    const [attempt, to] = cookies.take('attempt')?.split(' ') ?? []
    if (!attempt) return backToLogin(context, 'expired')
    const callback = new URL(url + OPENID_CALLBACK_PATH + new URL(context.req.url).search)
    const login = await logins.finishOpenId(callback, attempt)
    if (!login.ok) return backToLogin(context, login.code)
    cookies.set('session', login.session, login.forMs)
    return context.redirect(`${url}/${safeFragment(to)}`)
  })
}

/** Returns a URL fragment and nothing else, so that a login link cannot redirect to another site. */
function safeFragment(to = ''): string {
  return /^#\/[!-~]{0,500}$/.test(to) ? to : '#/'
}

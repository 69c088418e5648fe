import type { Context, Hono } from 'hono'
import type { Access } from '../../ports/access.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { createBaseApp, lazyApp, limitBody, listGetPaths } from '../base-app.ts'
import { errorResponse } from '../responses.ts'
import { addSessionRoutes } from './session.ts'
import { addSocketRoutes } from './socket-routes.ts'
import { identifyVisitor, isFromOtherSite, loginRequiredResponse } from './visitor.ts'

export type AuthenticatedAppOptions = {
  readonly daemon: Daemon
  readonly access: Access
  /** The app that serves the Unix socket. */
  readonly control: Hono
  /** A signal that is aborted when the server closes. */
  readonly closeSignal: AbortSignal
  readonly onInternalError?: (error: unknown) => void
}

/**
 * Builds the app for the HTTP routes that depend on the caller's identity. This app also handles the metrics and the
 * health checks if `http.read` is `login`.
 */
export async function createAuthenticatedApp(deps: AuthenticatedAppOptions, readOnlyApp: Hono): Promise<Hono> {
  const { daemon, access, control, onInternalError } = deps
  const auth = { access, logins: await access.logins() }
  const app = createBaseApp(onInternalError)
  app.post('*', limitBody, async (context, next) =>
    isFromOtherSite(context)
      ? errorResponse(context, 'forbidden', 'Requests from other sites are not accepted.')
      : next(),
  )
  addSessionRoutes(app, auth)
  addSocketRoutes(app, control, auth)
  app.on('GET', listGetPaths(readOnlyApp), (context) => {
    const visitor = identifyVisitor(context, auth)
    if (visitor.mayRead) return readOnlyApp.fetch(context.req.raw, context.env)
    const { path } = context.req
    if (path !== '/healthz' && path !== '/readyz') return loginRequiredResponse(context, visitor)
    // Serve health checks without authentication, because a kubelet or a load balancer has no credentials and would
    // treat a 401 response as a failure of the watchdog.
    const { live, ready } = daemon.health()
    return context.json({ live, ready }, live && (ready || path === '/healthz') ? 200 : 503)
  })
  const pageApi = lazyApp(async () => {
    const page = createBaseApp(onInternalError)
    const { addPageApi } = await import('../page/routes.ts')
    addPageApi(page, deps)
    return page
  })
  app.on(['GET', 'POST'], '/api/v1/page/*', (context: Context) => {
    const visitor = identifyVisitor(context, auth)
    return visitor.mayRead
      ? pageApi(context.req.raw, { ...context.env, visitor })
      : loginRequiredResponse(context, visitor)
  })
  // The web UI's static files are served without authentication, because they contain no data and include the login
  // screen.
  const assets = lazyApp(async () => {
    const files = createBaseApp(onInternalError)
    const { addPageAssets } = await import('../page/assets.ts')
    addPageAssets(files)
    return files
  })
  app.get('/api/*', (context) => context.notFound())
  app.get('*', (context) => assets(context.req.raw, context.env))
  app.all('*', (context) => {
    context.header('allow', 'GET, HEAD')
    const sentence = `${context.req.method} is not allowed here; see /api/v1/openapi.json for the routes available on the HTTP port and the Unix socket.`
    return errorResponse(context, 'method-not-allowed', sentence)
  })
  return app
}

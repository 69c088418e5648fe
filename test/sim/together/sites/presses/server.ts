import type { Hono } from 'hono'
import { createSocketApp } from '../../../../../src/http/apps.ts'
import { createBaseApp } from '../../../../../src/http/base-app.ts'
import { addPageApi } from '../../../../../src/http/page/routes.ts'
import type { Site } from '../../site.ts'
// The route loads this on demand, which takes real time.
import '../../../../../src/http/page/preview.ts'

export const OWNER = 'web:owner'

const RIGHTS = { mayRead: true, mayAct: true }
const VISITOR = { ...RIGHTS, callerName: OWNER, canReadRestricted: true, hasReadAccess: () => true }
const SESSION = {
  ...RIGHTS,
  user: { name: 'owner', role: 'operator', via: 'password' },
  csrf: 'token',
  logins: { password: true },
}

const socketApps = new WeakMap<object, Hono>()

/** Answers a request of the page with the daemon's own routes, as for an operator who is logged in. */
export async function serve({ watchdog }: Site, path: string, request: RequestInit): Promise<Response> {
  if (path === '/api/v1/session') return Response.json(SESSION)
  const { daemon } = watchdog
  if (daemon === undefined) throw new Error('The watchdog does not run.')
  const deps = { daemon, closeSignal: new AbortController().signal }
  const { method, headers, body } = request
  return watchdog.inProcess(() => {
    if (path.startsWith('/api/v1/page/')) {
      // A feed keeps its overview for a span of real time, so each request gets a new one.
      const app = createBaseApp()
      addPageApi(app, deps)
      return app.request(path.replace(/\?after=.*/, ''), { method, headers, body }, { visitor: VISITOR })
    }
    // The socket has no login, and takes the caller's name from the body.
    const signed = typeof body === 'string' ? JSON.stringify({ ...JSON.parse(body), by: OWNER }) : body
    const app = socketApps.getOrInsertComputed(daemon, () => createSocketApp(deps))
    return app.request(path, { method, headers, body: signed }, {})
  })
}

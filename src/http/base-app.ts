import { type Context, Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { bodyTooLargeMessage, errorResponse } from './responses.ts'

/**
 * Returns an app that has the common headers and error handling, but no routes. `onFault` is called with each error
 * that caused an HTTP 500 response.
 */
export function createBaseApp(onFault?: (error: unknown) => void): Hono {
  const app = new Hono()
  app.use(async (context, next) => {
    await next()
    const { headers } = context.res
    if (!headers.has('cache-control')) context.header('cache-control', 'no-store')
    if (!headers.has('x-content-type-options')) context.header('x-content-type-options', 'nosniff')
  })
  app.onError((error, context: Context) => {
    // A client that disconnects in the middle of a body is not an internal error.
    if (error !== context.env?.incoming?.errored) onFault?.(error)
    return errorResponse(context, 'internal', 'Internal error; the watchdog’s log has the details.')
  })
  app.notFound((context) =>
    errorResponse(context, 'not-found', `No route matches ${context.req.method} ${context.req.path}.`),
  )
  return app
}

const MAX_BODY_BYTES = 64 * 1024

export const limitBody = bodyLimit({
  maxSize: MAX_BODY_BYTES,
  onError: (context) => {
    const bytes = Number(context.req.header('content-length'))
    return errorResponse(context, 'too-large', `${bodyTooLargeMessage(bytes || undefined, MAX_BODY_BYTES)}.`)
  },
})

export function listGetPaths(app: Hono): string[] {
  return app.routes.filter(({ method }) => method === 'GET').map(({ path }) => path)
}

/** Loads an app on its first request, which saves memory and startup time. */
export function lazyApp(load: () => Promise<Hono>): (request: Request, env: unknown) => Promise<Response> {
  let app: Promise<Hono> | undefined
  return async (request, env) => {
    app ??= load()
    return (await app).fetch(request, env)
  }
}

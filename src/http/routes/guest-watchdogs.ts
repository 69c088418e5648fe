import type { Hono } from 'hono'
import type { z } from 'zod'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { GuestWatchdogResult, GuestWatchdogs } from '../../ports/guest-watchdog.ts'
import { errorResponse, parseJsonBody, validateInput } from '../responses.ts'

type RouteWithInput<T> = { readonly method: string; readonly path: string } & (
  | { readonly query: z.ZodType<T> }
  | { readonly body: z.ZodType<T> }
)
type HandlerResult = GuestWatchdogResult<object> | Promise<GuestWatchdogResult<object>>

/** Adds the control socket routes that manage VM watchdogs. */
export function addGuestWatchdogRoutes(app: Hono, daemon: Daemon): void {
  const add = <T>(route: RouteWithInput<T>, handler: (watchdogs: GuestWatchdogs, input: T) => HandlerResult) =>
    app.on(route.method, route.path, async (context) => {
      const input =
        'body' in route ? await parseJsonBody(context, route.body) : validateInput(route.query, context.req.query())
      if (!input.ok) return errorResponse(context, 'bad-request', input.sentence)
      const watchdogs = daemon.guestWatchdogs?.()
      if (watchdogs === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
      const outcome = await handler(watchdogs, input.value)
      return outcome.ok ? context.json(outcome.value) : errorResponse(context, outcome.code, outcome.sentence)
    })
  add(ROUTES.guestWatchdog, (watchdogs, name) => watchdogs.status(name))
  add(ROUTES.enableGuestWatchdog, (watchdogs, order) => watchdogs.enable(order))
  add(ROUTES.disableGuestWatchdog, (watchdogs, order) => watchdogs.disable(order))
  add(ROUTES.testGuestWatchdog, (watchdogs, order) => watchdogs.test(order))
  add(ROUTES.guestWatchdogTest, (watchdogs, name) => watchdogs.getLastHangTest(name))
}

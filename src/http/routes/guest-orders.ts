import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'

/** Adds the socket routes that start and resume a guest. */
export function addGuestOrderRoutes(app: Hono, daemon: Daemon): void {
  for (const [order, route] of [
    ['start', ROUTES.startGuest],
    ['resume', ROUTES.resumeGuest],
  ] as const) {
    app.post(route.path, async (context) => {
      const body = await parseJsonBody(context, route.body)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const orders = daemon.guestOrderService?.()
      if (orders === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
      const result = await orders.run(order, body.value)
      return context.json(result, result.ok ? 200 : route.refusalStatus)
    })
  }
}

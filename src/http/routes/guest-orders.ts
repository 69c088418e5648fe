import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { bodyOf, errorResponse } from '../answers.ts'

/** Adds the socket routes that start and resume a guest. */
export function addGuestOrderRoutes(app: Hono, daemon: Daemon): void {
  for (const [order, route] of [
    ['start', ROUTES.startGuest],
    ['resume', ROUTES.resumeGuest],
  ] as const) {
    app.post(route.path, async (context) => {
      const body = await bodyOf(context, route.body)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const orders = daemon.guestOrders?.()
      if (orders === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
      const answer = await orders.run(order, body.value)
      return context.json(answer, answer.ok ? 200 : route.noWith)
    })
  }
}

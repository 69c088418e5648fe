import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'

/** Adds the socket routes that start, resume and restart a guest. */
export function addGuestOrderRoutes(app: Hono, daemon: Daemon): void {
  for (const [order, route] of [
    ['start', ROUTES.startGuest],
    ['resume', ROUTES.resumeGuest],
    ['restart', ROUTES.restartGuest],
  ] as const) {
    app.post(route.path, async (context) => {
      const body = await parseJsonBody(context, route.body)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const result = await (order === 'restart'
        ? daemon.applicationChoices?.()?.restart(body.value)
        : daemon.guestOrderService?.()?.run(order, body.value))
      if (result === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
      return context.json(result, result.ok ? 200 : route.refusalStatus)
    })
  }
}

import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { GuestOrder } from '../../core/guests/orders.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { GuestOrderRequest } from '../../ports/guest-orders.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'

/** Adds the socket routes that start, resume, restart and reset a guest. */
export function addGuestOrderRoutes(app: Hono, daemon: Daemon): void {
  for (const [order, route] of [
    ['start', ROUTES.startGuest],
    ['resume', ROUTES.resumeGuest],
    ['restart', ROUTES.restartGuest],
    ['reset', ROUTES.resetGuest],
  ] as const) {
    app.post(route.path, async (context) => {
      const body = await parseJsonBody(context, route.body)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const result = await runOrder(daemon, order, body.value)
      if (result === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
      return context.json(result, result.ok ? 200 : route.refusalStatus)
    })
  }
}

function runOrder(
  daemon: Daemon,
  order: GuestOrder | 'restart' | 'reset',
  request: GuestOrderRequest & { by: string },
) {
  if (order === 'restart') return daemon.applicationChoices?.()?.restart(request)
  const orders = daemon.guestOrderService?.()
  return order === 'reset' ? orders?.reset(request) : orders?.run(order, request)
}

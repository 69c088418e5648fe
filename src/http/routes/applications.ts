import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { listApplicationViews } from '../views/applications.ts'

export function addApplicationReadRoute(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.applications.path, (context) => context.json({ guests: listApplicationViews(daemon) }))
}

export function addApplicationChoiceRoute(app: Hono, daemon: Daemon): void {
  const route = ROUTES.chooseApplication
  app.post(route.path, async (context) => {
    const body = await parseJsonBody(context, route.body)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const choices = daemon.applicationChoices?.()
    if (choices === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
    const { choice, ...request } = body.value
    const result = choices.choose(request, choice)
    return result.ok ? context.json({ ...result, code: 'saved' }) : context.json(result, route.refusalStatus)
  })
}

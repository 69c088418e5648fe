import type { Context, Hono } from 'hono'
import type { z } from 'zod'
import { ROUTES } from '../../api/routes.ts'
import { forcedShutdownRequest, upsCommandRequest, upsCommandsQuery, upsSetRequest } from '../../api/ups.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { UpsCommandResult, UpsControl } from '../../ports/ups.ts'
import { errorResponse, parseJsonBody, validateInput } from '../responses.ts'
import { buildUpsStatus } from '../views/ups.ts'

export function addUpsReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.ups.path, (context) => context.json(buildUpsStatus(daemon.state(), daemon.now())))
}

/** Adds the control socket routes that poll or control a UPS. Callers include upsmon's NOTIFYCMD hook. */
export function addUpsControlRoutes(app: Hono, daemon: Daemon): void {
  const getControl = () => daemon.upsControl?.()
  const notConfiguredResponse = (context: Context) => errorResponse(context, 'not-found', 'No UPS is configured.')
  app.post(ROUTES.lookAtUps.path, (context) => {
    getControl()?.inspect()
    return context.json({ ok: true })
  })
  app.post(ROUTES.rehearseUps.path, async (context) => {
    const upsControl = getControl()
    return upsControl === undefined
      ? notConfiguredResponse(context)
      : context.json({ parts: await upsControl.checkPlan() })
  })
  app.get(ROUTES.upsCommands.path, async (context) => {
    const query = validateInput(upsCommandsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const result = await getControl()?.commands(query.value.ups)
    if (result === undefined) return notConfiguredResponse(context)
    return context.json(result, result.ok ? 200 : ROUTES.upsCommands.refusalStatus)
  })
  const addWriteRoute = <T>(
    route: 'upsCommand' | 'upsSet' | 'upsForce',
    schema: z.ZodType<T>,
    handler: UpsHandler<T>,
  ) =>
    app.post(ROUTES[route].path, async (context) => {
      const body = await parseJsonBody(context, schema)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const upsControl = getControl()
      if (upsControl === undefined) return notConfiguredResponse(context)
      const result = await handler(upsControl, body.value)
      return context.json(result, result.ok ? 200 : ROUTES[route].refusalStatus)
    })
  addWriteRoute('upsCommand', upsCommandRequest, (upsControl, { ups, command }) => upsControl.command(ups, command))
  addWriteRoute('upsSet', upsSetRequest, (upsControl, { ups, variable, value }) => upsControl.set(ups, variable, value))
  addWriteRoute('upsForce', forcedShutdownRequest, (upsControl, { ups }) => upsControl.forceShutdown(ups))
}

type UpsHandler<T> = (control: UpsControl, body: T) => Promise<UpsCommandResult>

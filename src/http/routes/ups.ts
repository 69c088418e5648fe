import type { Context, Hono } from 'hono'
import type { z } from 'zod'
import { ROUTES } from '../../api/routes.ts'
import { upsCommandRequest, upsCommandsQuery, upsForceRequest, upsSetRequest } from '../../api/ups.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { UpsAnswer, UpsControl } from '../../ports/ups.ts'
import { bodyOf, errorResponse, parse, routeResponse } from '../answers.ts'
import { upsOf } from '../views/ups.ts'

export function addUpsReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.ups.path, (context) => routeResponse(context, 'ups', upsOf(daemon.state(), daemon.now())))
}

/** Adds the socket routes that poll or control a UPS. One of their callers is the NOTIFYCMD of upsmon. */
export function addUpsControlRoutes(app: Hono, daemon: Daemon): void {
  const control = () => daemon.upsControl?.()
  const none = (context: Context) => errorResponse(context, 'not-found', 'No UPS is configured.')
  app.post(ROUTES.lookAtUps.path, (context) => {
    control()?.look()
    return context.json({ ok: true })
  })
  app.post(ROUTES.rehearseUps.path, async (context) => {
    const asked = control()
    return asked === undefined ? none(context) : context.json({ parts: await asked.rehearse() })
  })
  app.get(ROUTES.upsCommands.path, async (context) => {
    const query = parse(upsCommandsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const answer = await control()?.commands(query.value.ups)
    if (answer === undefined) return none(context)
    return context.json(answer, answer.ok ? 200 : ROUTES.upsCommands.noWith)
  })
  const changing = <T>(route: 'upsCommand' | 'upsSet' | 'upsForce', schema: z.ZodType<T>, act: UpsHandler<T>) =>
    app.post(ROUTES[route].path, async (context) => {
      const body = await bodyOf(context, schema)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const asked = control()
      if (asked === undefined) return none(context)
      const answer = await act(asked, body.value)
      return context.json(answer, answer.ok ? 200 : ROUTES[route].noWith)
    })
  changing('upsCommand', upsCommandRequest, (asked, { ups, command }) => asked.command(ups, command))
  changing('upsSet', upsSetRequest, (asked, { ups, variable, value }) => asked.set(ups, variable, value))
  changing('upsForce', upsForceRequest, (asked, { ups }) => asked.forceShutdown(ups))
}

type UpsHandler<T> = (control: UpsControl, asked: T) => Promise<UpsAnswer>

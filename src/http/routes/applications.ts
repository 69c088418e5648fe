import type { Context, Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import type { ApplicationChoices, ChoiceOutcome } from '../../ports/applications.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { listApplicationViews } from '../views/applications.ts'

export function addApplicationReadRoute(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.applications.path, (context) =>
    context.json({ guests: listApplicationViews(daemon), firstScan: daemon.applicationChoices?.()?.getFirstScan() }),
  )
}

export function addApplicationChoiceRoutes(app: Hono, daemon: Daemon): void {
  const { chooseApplication, confirmApplications, allowRestarts } = ROUTES
  const respond = (context: Context, choose: (choices: ApplicationChoices) => ChoiceOutcome) => {
    const choices = daemon.applicationChoices?.()
    if (choices === undefined) return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
    const result = choose(choices)
    return result.ok
      ? context.json({ ...result, code: 'saved' })
      : context.json(result, chooseApplication.refusalStatus)
  }
  app.post(chooseApplication.path, async (context) => {
    const body = await parseJsonBody(context, chooseApplication.body)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { choice, ...request } = body.value
    return respond(context, (choices) => choices.choose(request, choice))
  })
  app.post(confirmApplications.path, async (context) => {
    const body = await parseJsonBody(context, confirmApplications.body)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { answers, by } = body.value
    return respond(context, (choices) => (answers === undefined ? choices.confirmAll(by) : choices.answer(answers, by)))
  })
  app.post(allowRestarts.path, async (context) => {
    const body = await parseJsonBody(context, allowRestarts.body)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    return respond(context, (choices) => choices.allowRestarts(body.value.guests, body.value.by))
  })
}

import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import { UPDATE_REQUESTS, type UpdatePlan, updateOptions } from '../../api/updates.ts'
import { NOT_CONFIGURED } from '../../api/words/updates.ts'
import { failure } from '../../core/result.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { bodyOf, errorResponse } from '../answers.ts'
import { newestRuns, updateRunOf, updatesOf } from '../views/updates.ts'

const UPDATES_NOT_CONFIGURED = failure('not-configured', NOT_CONFIGURED)

export function addUpdateReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.updates.path, (context) => context.json(updatesOf(daemon, daemon.now())))
  app.get(ROUTES.updateHistory.path, (context) => {
    const state = daemon.state()
    return context.json({ runs: newestRuns(state).map((run) => updateRunOf(state, run, daemon.now())) })
  })
}

export function addUpdateControlRoutes(app: Hono, daemon: Daemon): void {
  app.post(ROUTES.planUpdate.path, async (context) => {
    const body = await bodyOf(context, updateOptions)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const answer = (await daemon.updates?.()?.plan(body.value)) ?? UPDATES_NOT_CONFIGURED
    return answer.ok
      ? context.json(answer.forecast satisfies UpdatePlan)
      : errorResponse(context, 'refused', answer.sentence)
  })
  for (const order of ['run', 'pause', 'resume', 'abort'] as const) {
    const route = ROUTES[`${order}Update`]
    app.post(route.path, async (context) => {
      const body = await bodyOf<{ by: string }>(context, UPDATE_REQUESTS[order])
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const { ok, code, sentence } =
        (await daemon.updates?.()?.order({ ...body.value, order })) ?? UPDATES_NOT_CONFIGURED
      return context.json({ ok, code, sentence }, ok ? 200 : route.noWith)
    })
  }
}

import type { Context, Hono } from 'hono'
import { patchReportSchema, restorePointRequest } from '../../api/patching.ts'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { Patching } from '../../ports/patching.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { toPatchRunResponse } from '../views/patching.ts'

export function addPatchingReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.patching.path, (context) =>
    context.json({ runs: (daemon.patchRuns?.() ?? []).map((run) => toPatchRunResponse(run, daemon.now())) }),
  )
}

/** Adds the routes that Ansible's inventory script and plugins call. */
export function addPatchingControlRoutes(app: Hono, daemon: Daemon): void {
  const withPatching =
    (answer: (context: Context, patching: Patching) => Promise<Response>) => async (context: Context) => {
      const patching = await daemon.patching?.()
      return patching === undefined
        ? errorResponse(context, 'unavailable', 'Guest patching is not available on this watchdog instance.')
        : answer(context, patching)
    }
  app.get(
    ROUTES.inventory.path,
    withPatching(async (context, patching) => {
      const found = await patching.inventory()
      return found.ok ? context.json({ hosts: found.hosts }) : errorResponse(context, 'unavailable', found.sentence)
    }),
  )
  app.post(
    ROUTES.reportPatching.path,
    withPatching(async (context, patching) => {
      const body = await parseJsonBody(context, patchReportSchema)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const answer = patching.report(body.value)
      return context.json(answer, answer.ok ? 200 : ROUTES.reportPatching.refusalStatus)
    }),
  )
  app.post(
    ROUTES.restorePoint.path,
    withPatching(async (context, patching) => {
      const body = await parseJsonBody(context, restorePointRequest)
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const answer = await patching.handleRequest(body.value)
      return context.json(answer, answer.ok ? 200 : ROUTES.restorePoint.refusalStatus)
    }),
  )
}

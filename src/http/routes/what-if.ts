import type { Context, Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import { whatIfQuery } from '../../api/what-if.ts'
import { describeUnknownHost } from '../../core/format.ts'
import { findHostPolicy } from '../../core/power/arbiter.ts'
import { listCutWarnings } from '../../core/what-if/manual-cut.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, validateInput } from '../responses.ts'
import { currentClusters } from '../views/cluster-models.ts'
import { withHostRisks } from '../views/risks.ts'

export function addWhatIfRoutes(app: Hono, daemon: Daemon): void {
  const respond = async (context: Context, host: string | undefined) => {
    const query = validateInput(whatIfQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const predictions = await daemon.whatIf?.({ host, fresh: query.value.fresh === 'true' })
    if (predictions === undefined)
      return errorResponse(context, 'unavailable', 'What-if analysis is not available on this watchdog instance.')
    const hosts = withHostRisks(predictions, daemon.risks?.() ?? [])
    if (host === undefined) return context.json({ hosts })
    const [found] = hosts
    return found ? context.json(found) : errorResponse(context, 'no-such-host', describeUnknownHost(host))
  }
  app.get(ROUTES.report.path, async (context) => {
    const report = await daemon.weeklyReport?.()
    if (report === undefined) return errorResponse(context, 'unavailable', 'This instance cannot build a report.')
    const { recurring, ...response } = report
    return context.json(response)
  })
  app.get(ROUTES.cutWarnings.path, (context) => {
    const [state, name] = [daemon.state(), context.req.param('host')]
    const host = findHostPolicy(state, name)
    if (host === undefined) return errorResponse(context, 'no-such-host', describeUnknownHost(name))
    const query = validateInput(ROUTES.cutWarnings.query, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const clusters = currentClusters(daemon).map(({ model }) => model)
    return context.json({ warnings: listCutWarnings(state, clusters, host, query.value.test === 'true') })
  })
  app.get(ROUTES.whatIfAll.path, (context) => respond(context, undefined))
  app.get(ROUTES.whatIf.path, (context) => respond(context, context.req.param('host')))
}

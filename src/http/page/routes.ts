import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { Context, Hono } from 'hono'
import { z } from 'zod'
import { GRAPH_RANGES, PAGE_PATHS } from '../../api/page.ts'
import { describeUnknownHost } from '../../core/format.ts'
import { findHostPolicy } from '../../core/power/arbiter.ts'
import { HOUR_MS } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { getVisitor } from '../access/visitor.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { supportFileResponse } from '../routes/support.ts'
import { streamEvents } from '../server-sent-events.ts'
import { buildApplicationList } from './application-rows.ts'
import { MAX_PAGE_STREAMS, OverviewFeed } from './feed.ts'
import { buildGuestList, findGuests, loadGuestDetails } from './guests.ts'
import { buildHostHistory } from './hosts.ts'
import { createOverviewBuilder } from './overview.ts'
import { loadPastProblems } from './past-problems.ts'
import { createForecaster } from './plan.ts'
import { loadProblemReport } from './problem-report.ts'

export type PageApiDeps = {
  readonly daemon: Daemon
  readonly onInternalError?: (error: unknown) => void
  /** Aborting this signal closes the event streams and cancels any running power failure forecast. */
  readonly closeSignal: AbortSignal
}

const MIN_COMPRESS_BYTES = 4_096

/** Adds the read-only API routes that the web page uses. The caller is responsible for checking read access. */
export function addPageApi(app: Hono, { daemon, onInternalError, closeSignal }: PageApiDeps): void {
  const feed = new OverviewFeed({
    overview: createOverviewBuilder(daemon),
    wallMs: () => daemon.now().wallMs,
    onInternalError,
  })
  const forecast = createForecaster(daemon, closeSignal)
  closeSignal.addEventListener('abort', () => feed.disconnect(), { once: true })

  app.get(PAGE_PATHS.overview, async (context) =>
    compressedJsonResponse(context, await feed.poll(context.req.query('after'))),
  )

  app.get(PAGE_PATHS.stream, (context) => {
    if (closeSignal.aborted) return errorResponse(context, 'unavailable', 'The watchdog is stopping.')
    if (feed.isFull) {
      const sentence = `Too many browser tabs are receiving live updates (the limit is ${MAX_PAGE_STREAMS}). Poll ${PAGE_PATHS.overview} instead.`
      return errorResponse(context, 'too-many-streams', sentence)
    }
    const visitor = getVisitor(context)
    return streamEvents(context, (out) => feed.follow(out, context.req.query('after'), () => visitor.hasReadAccess()))
  })

  app.get(PAGE_PATHS.history, (context) => {
    const host = context.req.param('host')
    if (findHostPolicy(daemon.state(), host) === undefined)
      return errorResponse(context, 'no-such-host', describeUnknownHost(host))
    const { range = 'hour' } = context.req.query()
    const spanMs = new Map(Object.entries(GRAPH_RANGES)).get(range)
    if (spanMs === undefined)
      return errorResponse(context, 'bad-request', 'The range must be hour, day, week or month.')
    return compressedJsonResponse(context, buildHostHistory(daemon, host, spanMs))
  })

  app.get(PAGE_PATHS.guests, async (context) => compressedJsonResponse(context, await buildGuestList(daemon)))

  app.get(PAGE_PATHS.applications, async (context) =>
    compressedJsonResponse(context, await buildApplicationList(daemon)),
  )

  app.get(PAGE_PATHS.guest, async (context) => {
    const { id = '' } = context.req.query()
    const details = await loadGuestDetails(daemon, id)
    if (details !== undefined) return compressedJsonResponse(context, details)
    const ids = findGuests(daemon, id).map(({ model, guest }) => `${model.cluster}/${guest.vmid}`)
    const sentence =
      ids.length > 1
        ? `Several clusters have a guest ${id}. End the address with ${ids.join(' or ')}.`
        : `There is no guest ${id}. It may have been removed.`
    return errorResponse(context, 'no-such-target', sentence)
  })

  app.get(PAGE_PATHS.problem, async (context) => {
    const { alert = '' } = context.req.query()
    const report = /^\d{1,15}$/.test(alert) ? await loadProblemReport(daemon, Number(alert)) : undefined
    return report === undefined
      ? errorResponse(context, 'not-found', `There is no alert ${alert}. Old alerts are deleted after a while.`)
      : compressedJsonResponse(context, report)
  })

  app.get(PAGE_PATHS.pastProblems, async (context) => {
    const past = await loadPastProblems(daemon)
    return past === undefined
      ? errorResponse(context, 'unavailable', 'The past problems cannot be read.')
      : compressedJsonResponse(context, past)
  })

  app.get(PAGE_PATHS.support, async (context) => {
    const { callerName, mayAct } = getVisitor(context)
    if (!mayAct) {
      const code = callerName === undefined ? 'unauthorized' : 'forbidden'
      return errorResponse(context, code, 'Log in as an operator to download a support file.')
    }
    const { alert = '' } = context.req.query()
    const report = /^\d{1,15}$/.test(alert) ? await loadProblemReport(daemon, Number(alert)) : undefined
    if (report === undefined) return errorResponse(context, 'not-found', `There is no alert ${alert}.`)
    const endMs = report.ended ?? daemon.now().wallMs
    const startMs = Math.min(endMs, ...report.timeline.map(({ at }) => Date.parse(at)))
    context.header('content-disposition', `attachment; filename="proxmox-watchdog-support-${alert}.json"`)
    return supportFileResponse(context, daemon, { sinceMs: startMs - HOUR_MS, untilMs: endMs + HOUR_MS })
  })
  app.get(PAGE_PATHS.plan, async (context) => {
    if (daemon.state().policy.ups === undefined) return errorResponse(context, 'not-found', 'No UPS is configured.')
    const result = await forecast()
    return result.ok
      ? compressedJsonResponse(context, result.plan)
      : errorResponse(context, 'unavailable', result.sentence)
  })

  app.post(PAGE_PATHS.preview, async (context) => {
    // A preview needs the operator role, because it may query Proxmox or log in to a node.
    const { callerName, mayAct } = getVisitor(context)
    if (!mayAct)
      return errorResponse(
        context,
        callerName === undefined ? 'unauthorized' : 'forbidden',
        'Log in as an operator to make changes.',
      )
    const body = await parseJsonBody(context, z.looseObject({}))
    const { buildPreview } = await import('./preview.ts')
    const preview = body.ok ? await buildPreview(daemon, body.value) : body
    return preview.ok ? context.json(preview.value) : errorResponse(context, 'bad-request', preview.sentence)
  })
}

/**
 * Returns a JSON response, compressed if it is large. Without compression, the data for a thousand hosts would take
 * more than a second to download on a slow phone.
 */
async function compressedJsonResponse(context: Context, value: object): Promise<Response> {
  const text = JSON.stringify(value)
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store' }
  const acceptsGzip = /\bgzip\s*(?:,|$)/.test(context.req.header('accept-encoding') ?? '')
  if (!acceptsGzip || text.length < MIN_COMPRESS_BYTES) return context.body(text, 200, headers)
  return context.body(new Uint8Array(await promisify(gzip)(text)), 200, { ...headers, 'content-encoding': 'gzip' })
}

import type { Context, Hono } from 'hono'
import type { z } from 'zod'
import {
  acknowledgeRequest,
  alertsQuery,
  channelTestRequest,
  deliveriesQuery,
  drillRequest,
  endSilenceRequest,
  problemSilenceRequest,
  replayRequest,
  silenceRequest,
  unacknowledgeRequest,
} from '../../api/alerts.ts'
import { riskIdSchema } from '../../api/risks.ts'
import { ROUTES } from '../../api/routes.ts'
import { type Alerting, type AlertingResponse, configuredChannels } from '../../ports/alerting.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody, validateInput } from '../responses.ts'
import {
  toAlertingReport,
  toAlertReport,
  toAlertResponse,
  toDeliveryResponse,
  toDrillChannelResult,
  toDrillResponse,
  toSilenceList,
} from '../views/alerts.ts'

/** Adds the read-only alert routes. Each of them returns an error if alerting is not running. */
export function addAlertReadRoutes(app: Hono, daemon: Daemon): void {
  const get = (path: string, handler: (context: Context, alerting: Alerting) => Response) => {
    app.get(path, (context) => withAlerting(context, daemon, (alerting) => handler(context, alerting)))
  }
  get(ROUTES.alerts.path, (context, alerting) => {
    const query = validateInput(alertsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const { status, before, limit } = query.value
    const found = alerting.list({ status, limit, beforeId: before })
    return context.json({
      alerts: found.map((incident) => toAlertResponse(incident, daemon.now())),
    })
  })
  get(ROUTES.alert.path, (context, alerting) => {
    const detail = findAlert(alerting, context.req.param('id') ?? '')
    return detail === undefined ? alertNotFoundResponse(context) : context.json(toAlertReport(detail, daemon.now()))
  })
  get(ROUTES.alerting.path, (context, alerting) => context.json(toAlertingReport(alerting.status(), daemon.now())))
  get(ROUTES.silences.path, (context, alerting) => context.json(toSilenceList(alerting.silences(), daemon.now())))
  get(ROUTES.deliveries.path, (context, alerting) => {
    const query = validateInput(deliveriesQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const { state, channel, alert, before, limit } = query.value
    const states = state === undefined ? undefined : [state]
    const found = alerting.deliveries({ states, channel, incident: alert, limit, beforeId: before })
    return context.json({ deliveries: found.map((delivery) => toDeliveryResponse(delivery, daemon.now())) })
  })
}

function withAlerting<Answer extends Response | Promise<Response>>(
  context: Context,
  { alerting }: Daemon,
  handler: (alerting: Alerting) => Answer,
): Answer | Response {
  return alerting === undefined
    ? errorResponse(context, 'unavailable', 'Alerting is not running on this watchdog instance.')
    : handler(alerting)
}

/** Parses a row ID, or returns undefined if the text is not one. */
function parseRowId(text: string | undefined): number | undefined {
  return text !== undefined && /^[1-9]\d{0,14}$/.test(text) ? Number(text) : undefined
}

function alertNotFoundResponse(context: Context): Response {
  return errorResponse(context, 'no-such-alert', `There is no alert with ID ${context.req.param('id')}.`)
}

function findAlert(alerting: Alerting, text: string) {
  const id = parseRowId(text)
  return id === undefined ? undefined : alerting.getIncident(id)
}

type AlertChangeHandler<Body> = (alerting: Alerting, body: Body, context: Context) => Response | Promise<Response>

/** Adds the socket routes that change alerts, silences and deliveries. */
export function addAlertWriteRoutes(app: Hono, daemon: Daemon): void {
  const post = <Body>(path: string, schema: z.ZodType<Body>, handler: AlertChangeHandler<Body>) => {
    app.post(path, (context) =>
      withAlerting(context, daemon, async (alerting) => {
        const body = await parseJsonBody(context, schema)
        if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
        return handler(alerting, body.value, context)
      }),
    )
  }
  for (const name of ['acknowledge', 'ignore'] as const) {
    post(ROUTES[name].path, acknowledgeRequest, (alerting, { by, comment }, context) => {
      const riskId = name === 'ignore' ? riskIdSchema.safeParse(context.req.param('id')).data : undefined
      if (riskId !== undefined)
        return alertMutationResponse(context, alerting.acceptRisk(riskId, daemon.knownRisks?.() ?? [], by, comment))
      const id = parseRowId(context.req.param('id'))
      return id === undefined
        ? alertNotFoundResponse(context)
        : alertMutationResponse(context, alerting[name](id, by, comment))
    })
  }
  post(ROUTES.unacknowledge.path, unacknowledgeRequest, (alerting, { by }, context) => {
    const id = parseRowId(context.req.param('id'))
    return id === undefined
      ? alertNotFoundResponse(context)
      : alertMutationResponse(context, alerting.unacknowledge(id, by))
  })
  post(ROUTES.silence.path, silenceRequest, (alerting, request, context) =>
    alertMutationResponse(context, alerting.createSilence(request)),
  )
  post(ROUTES.silenceProblem.path, problemSilenceRequest, (alerting, request, context) => {
    const id = parseRowId(context.req.param('id'))
    return id === undefined
      ? alertNotFoundResponse(context)
      : alertMutationResponse(context, alerting.silenceProblem(id, request))
  })
  post(ROUTES.endSilence.path, endSilenceRequest, (alerting, { by }, context) => {
    const id = parseRowId(context.req.param('id'))
    if (id !== undefined) return alertMutationResponse(context, alerting.endSilence(id, by))
    return errorResponse(context, 'not-found', `There is no silence with ID ${context.req.param('id')}.`)
  })
  post(ROUTES.replay.path, replayRequest, (alerting, { by, ids, channel }, context) => {
    return alertMutationResponse(context, alerting.replay({ ids, channel }, by))
  })
  post(ROUTES.testChannels.path, channelTestRequest, async (alerting, { channel, ring }, context) => {
    const errorMessage = missingChannelError(alerting, channel)
    if (errorMessage !== undefined) return errorResponse(context, 'refused', errorMessage)
    const results = await alerting.test(channel, { ring })
    const legs = results.map((result) => ({ ...toDrillChannelResult(result), ring: result.ring }))
    return context.json({ ok: legs.every(({ ok }) => ok), legs })
  })
  post(ROUTES.drill.path, drillRequest, async (alerting, { channel }, context) => {
    const errorMessage = missingChannelError(alerting, channel)
    if (errorMessage !== undefined) return errorResponse(context, 'refused', errorMessage)
    return context.json(toDrillResponse(await alerting.drill(channel), daemon.now()))
  })
}

/**
 * Returns the JSON response for a route that modifies alerting state. All such routes use the same HTTP status for a
 * refused request, so it is taken from the `acknowledge` route.
 */
function alertMutationResponse(context: Context, result: AlertingResponse): Response {
  return context.json(result, result.ok ? 200 : ROUTES.acknowledge.refusalStatus)
}

/**
 * Returns an error message if there is no matching channel to test. Without this check, the test would send nothing and
 * still report success.
 */
function missingChannelError(alerting: Alerting, channel: string | undefined): string | undefined {
  const channels = configuredChannels(alerting.status())
  if (channels.length === 0) return 'No notification channel is configured.'
  if (channel === undefined || channels.some((configured) => configured.channel === channel)) return undefined
  return `No channel called ${channel} is configured. Configured channels: ${channels.map((configured) => configured.channel).join(', ')}.`
}

import type { Hono } from 'hono'
import { eventsQuery } from '../api/events.ts'
import { orderRequestSchema } from '../api/power.ts'
import { backupRequest, ROUTES } from '../api/routes.ts'
import { describeUnknownHost } from '../core/format.ts'
import type { Daemon } from '../ports/daemon.ts'
import { notReplicatedFailure, type PairControl } from '../ports/pair.ts'
import type { AuthenticatedAppOptions } from './access/authenticated-app.ts'
import { createBaseApp, lazyApp, limitBody } from './base-app.ts'
import type { Metrics } from './metrics/metrics.ts'
import { errorResponse, parseJsonBody, validateInput } from './responses.ts'
import { addAlertReadRoutes, addAlertWriteRoutes } from './routes/alerts.ts'
import { addApplicationChoiceRoutes, addApplicationReadRoute } from './routes/applications.ts'
import { addClusterRoutes, addPveExporterRoute, addRebootRoutes } from './routes/clusters.ts'
import { addGuestOrderRoutes } from './routes/guest-orders.ts'
import { addGuestWatchdogRoutes } from './routes/guest-watchdogs.ts'
import { addNodeWatchdogRoutes } from './routes/node-watchdogs.ts'
import { addPatchingControlRoutes, addPatchingReadRoutes } from './routes/patching.ts'
import { addSupportRoute } from './routes/support.ts'
import { addUpdateControlRoutes, addUpdateReadRoutes } from './routes/updates.ts'
import { addUpsControlRoutes, addUpsReadRoutes } from './routes/ups.ts'
import { addWhatIfRoutes } from './routes/what-if.ts'
import { countAllApplications } from './views/applications.ts'
import { checkCurrentClusters } from './views/cluster-models.ts'
import { loadDryRunRecord } from './views/dry-run-record.ts'
import { toEventQuery, toEventsView } from './views/events.ts'
import { assessSite } from './views/headline.ts'
import { buildHostReport } from './views/hosts.ts'
import { listDeviceViews, listOutletViews } from './views/power.ts'
import { listProblemViews } from './views/problems.ts'
import { listInspectedRiskViews } from './views/risks.ts'
import { buildHealthView, buildStatusView, STATUS_EVENT_COUNT } from './views/status.ts'

type AppOptions = {
  readonly daemon: Daemon
  readonly metrics: Metrics
  /** Called with each internal error that caused an HTTP 500 response, so that the error can be logged. */
  readonly onInternalError?: (error: unknown) => void
}

type Listener = 'tcp' | 'socket'

/** Builds the read-only API, which exposes no secrets and changes nothing. */
function createReadOnlyApp({ daemon, metrics, onInternalError }: AppOptions, listener: Listener): Hono {
  const app = createBaseApp(onInternalError)
  addMonitoringRoutes(app, daemon, metrics)
  addStatusRoute(app, daemon, listener)
  addReadRoutes(app, daemon)
  addAlertReadRoutes(app, daemon)
  addClusterRoutes(app, daemon)
  addApplicationReadRoute(app, daemon)
  addUpdateReadRoutes(app, daemon)
  addPatchingReadRoutes(app, daemon)
  addUpsReadRoutes(app, daemon)
  addPveExporterRoute(app, daemon)
  return app
}

function addMonitoringRoutes(app: Hono, daemon: Daemon, metrics: Metrics): void {
  app.get('/metrics', async (context) => {
    const text = await metrics.scrape()
    return context.body(text, 200, { 'content-type': metrics.contentType })
  })
  app.get('/healthz', (context) => {
    const health = buildHealthView(daemon)
    return context.json(health, health.live ? 200 : 503)
  })
  app.get('/readyz', (context) => {
    const health = buildHealthView(daemon)
    return context.json(health, health.live && health.ready ? 200 : 503)
  })
}

function addStatusRoute(app: Hono, daemon: Daemon, listener: Listener): void {
  app.get(ROUTES.status.path, async (context) => {
    const events = await readRecentEvents(daemon)
    const clusters = await checkCurrentClusters(daemon)
    const status = buildStatusView(daemon, events, clusters)
    const { headline, summary } = await assessSite(daemon, status, clusters)
    // These risks name weak spots such as readable secrets, and the port may be open to everyone.
    const inspectedRisks = listener === 'socket' ? listInspectedRiskViews(daemon, status.risks) : undefined
    const applications = countAllApplications(daemon)
    return context.json({ ...status, headline, summary, inspectedRisks, applications })
  })
}

function addReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.problems.path, (context) => context.json({ problems: listProblemViews(daemon) }))
  app.get(ROUTES.host.path, (context) => {
    const name = context.req.param('host')
    const report = buildHostReport(daemon, name)
    return report === undefined
      ? errorResponse(context, 'no-such-host', describeUnknownHost(name))
      : context.json(report)
  })
  app.get(ROUTES.events.path, async (context) => {
    const query = validateInput(eventsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    return context.json(toEventsView(await daemon.events(toEventQuery(query.value))))
  })
  app.get(ROUTES.dryRunRecord.path, async (context) => context.json({ record: await loadDryRunRecord(daemon) }))
  app.get(ROUTES.outlets.path, (context) => {
    const state = daemon.state()
    const now = daemon.now()
    return context.json({ outlets: listOutletViews(state, now), devices: listDeviceViews(state, now) })
  })
  app.get(ROUTES.health.path, (context) => context.json(buildHealthView(daemon)))
  let document: Promise<object> | undefined
  app.get(ROUTES.openApi.path, async (context) => {
    document ??= import('../api/openapi.ts').then(({ buildOpenApiDocument }) => buildOpenApiDocument())
    return context.json(await document)
  })
}

/**
 * Returns the recent events, or an empty list if the history cannot be read, so that the status still works while the
 * store is broken.
 */
async function readRecentEvents(daemon: Daemon) {
  try {
    return await daemon.events({ limit: STATUS_EVENT_COUNT })
  } catch {
    return []
  }
}

/** The paths that need no login unless `http.read` is `login`. Everything under /api/ follows the page's rule. */
const MONITORING_PATHS = ['/metrics', '/pve', '/healthz', '/readyz']

/**
 * Builds the app for the TCP port. The web UI and authentication modules are loaded on demand. Unless read access
 * requires a login, metrics scrapes and health checks are served without loading the authentication module.
 */
export function createTcpApp(deps: AppOptions & AuthenticatedAppOptions): Hono {
  const readOnlyApp = createReadOnlyApp(deps, 'tcp')
  const authenticatedApp = lazyApp(async () =>
    (await import('./access/authenticated-app.ts')).createAuthenticatedApp(deps, readOnlyApp),
  )
  const app = createBaseApp(deps.onInternalError)
  app.on('GET', MONITORING_PATHS, ({ req, env }) =>
    deps.access.settings().read === 'login' ? authenticatedApp(req.raw, env) : readOnlyApp.fetch(req.raw, env),
  )
  app.all('*', ({ req, env }) => authenticatedApp(req.raw, env))
  return app
}

/** Builds the app for the Unix socket, which serves every route to any process that can open the socket. */
export function createSocketApp(deps: AppOptions & { readonly closeSignal: AbortSignal }): Hono {
  const { daemon, closeSignal, onInternalError } = deps
  const app = createReadOnlyApp(deps, 'socket')
  app.use(limitBody)
  const stream = lazyApp(async () =>
    (await import('./event-stream.ts')).createEventStreamApp(daemon, closeSignal, onInternalError),
  )
  app.get(ROUTES.stream.path, ({ req, env }) => stream(req.raw, env))
  app.get(ROUTES.export.path, (context) => context.json(daemon.exportState()))
  addSupportRoute(app, daemon)
  if (daemon.pair !== undefined) restrictRoutesToLeader(app, daemon.pair)
  addWriteRoutes(app, daemon)
  addAlertWriteRoutes(app, daemon)
  addRebootRoutes(app, daemon)
  addGuestOrderRoutes(app, daemon)
  addApplicationChoiceRoutes(app, daemon)
  addGuestWatchdogRoutes(app, daemon)
  addNodeWatchdogRoutes(app, daemon)
  addWhatIfRoutes(app, daemon)
  addUpdateControlRoutes(app, daemon)
  addPatchingControlRoutes(app, daemon)
  addUpsControlRoutes(app, daemon)
  return app
}

/**
 * Restricts the routes that write directly to replicated state, so that only the leader accepts them. The leader
 * reports success only after etcd has stored the change.
 */
function restrictRoutesToLeader(app: Hono, pair: PairControl): void {
  for (const name of [
    'silence',
    'silenceProblem',
    'ignore',
    'endSilence',
    'chooseApplication',
    'confirmApplications',
    'allowRestarts',
    'disarmNodeWatchdog',
    'armNodeWatchdog',
  ] as const) {
    const { path, refusalStatus } = ROUTES[name]
    app.post(path, async (context, next) => {
      // A watchdog instance that cannot find a leader sends notifications itself, so it is also allowed to manage its
      // own silences.
      if (!name.endsWith('NodeWatchdog') && pair.status().role === 'detached') return next()
      const sentence = pair.getRefusalReason()
      if (sentence !== undefined) return context.json({ ok: false, code: 'not-leader', sentence }, refusalStatus)
      await next()
      const replication = context.res.ok ? await pair.permit() : undefined
      if (replication?.ok === false) context.res = context.json(notReplicatedFailure(replication), refusalStatus)
    })
  }
}

function addWriteRoutes(app: Hono, daemon: Daemon): void {
  app.post(ROUTES.orders.path, async (context) => {
    const body = await parseJsonBody(context, orderRequestSchema)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const result = await daemon.order(body.value)
    return context.json(result, result.ok ? 200 : ROUTES.orders.refusalStatus)
  })
  app.post(ROUTES.reload.path, async (context) => {
    const result = await daemon.reload()
    return context.json(result, result.ok ? 200 : ROUTES.reload.refusalStatus)
  })
  app.post(ROUTES.backup.path, async (context) => {
    const body = await parseJsonBody(context, backupRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { file } = body.value
    const outcome = await daemon.backup(file)
    return outcome.ok ? context.json({ file }) : errorResponse(context, 'refused', outcome.sentence)
  })
}

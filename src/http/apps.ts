import type { Hono } from 'hono'
import { eventsQuery } from '../api/events.ts'
import { order } from '../api/power.ts'
import { backupRequest, ROUTES } from '../api/routes.ts'
import type { Daemon } from '../ports/daemon.ts'
import { notCopied, type PairFace } from '../ports/pair.ts'
import type { GuardedParts } from './access/guarded-app.ts'
import { bodyOf, errorAnswer, parse, routeAnswer } from './answers.ts'
import { baseApp, limitBody, onDemand, readablePaths } from './base-app.ts'
import type { Metrics } from './metrics/metrics.ts'
import { addAlertChanging, addAlertReading } from './routes/alerts.ts'
import { addClusterReading, addPve, addRebootReading } from './routes/clusters.ts'
import { addGuestWatchdogs } from './routes/guest-watchdogs.ts'
import { addNodeWatchdogs } from './routes/node-watchdogs.ts'
import { addPatching, addPatchingReading } from './routes/patching.ts'
import { addUpdateOrders, addUpdateReading } from './routes/updates.ts'
import { addUps, addUpsAsking } from './routes/ups.ts'
import { eventsOf, queryOf } from './views/events.ts'
import { hostReportOf } from './views/hosts.ts'
import { devicesOf, outletsOf } from './views/power.ts'
import { healthOf, STATUS_EVENTS, statusOf } from './views/status.ts'

type AppParts = {
  readonly daemon: Daemon
  readonly metrics: Metrics
  /** Called with an internal error that became a 500; the caller logs it. */
  readonly onFault?: (error: unknown) => void
}

/** Builds the read-only API, which exposes no secrets and changes nothing. */
function readApp({ daemon, metrics, onFault }: AppParts): Hono {
  const app = baseApp(onFault)
  addProbes(app, daemon, metrics)
  addReading(app, daemon)
  addAlertReading(app, daemon)
  addClusterReading(app, daemon)
  addUpdateReading(app, daemon)
  addPatchingReading(app, daemon)
  addUps(app, daemon)
  addPve(app, daemon)
  return app
}

function addProbes(app: Hono, daemon: Daemon, metrics: Metrics): void {
  app.get('/metrics', async (context) => {
    const text = await metrics.scrape()
    return context.body(text, 200, { 'content-type': metrics.contentType })
  })
  app.get('/healthz', (context) => {
    const health = healthOf(daemon)
    return routeAnswer(context, 'health', health, health.live ? 200 : 503)
  })
  app.get('/readyz', (context) => {
    const health = healthOf(daemon)
    return routeAnswer(context, 'health', health, health.live && health.ready ? 200 : 503)
  })
}

function addReading(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.status.path, async (context) => {
    return routeAnswer(context, 'status', statusOf(daemon, await recentEvents(daemon)))
  })
  app.get(ROUTES.host.path, (context) => {
    const name = context.req.param('host')
    const report = hostReportOf(daemon, name)
    return report === undefined
      ? errorAnswer(context, 'no-such-host', `No host called ${name} is watched.`)
      : routeAnswer(context, 'host', report)
  })
  app.get(ROUTES.events.path, async (context) => {
    const query = parse(eventsQuery, context.req.query())
    if (!query.ok) return errorAnswer(context, 'bad-request', query.sentence)
    return routeAnswer(context, 'events', eventsOf(await daemon.events(queryOf(query.value))))
  })
  app.get(ROUTES.outlets.path, (context) => {
    const state = daemon.state()
    const now = daemon.now()
    return context.json({ outlets: outletsOf(state, now), devices: devicesOf(state, now) })
  })
  app.get(ROUTES.health.path, (context) => routeAnswer(context, 'health', healthOf(daemon)))
  let document: Promise<object> | undefined
  app.get(ROUTES.openApi.path, async (context) => {
    document ??= import('../api/openapi.ts').then(({ openApiDocument }) => openApiDocument())
    return context.json(await document)
  })
}

/**
 * Returns the recent events, or none if the history cannot be read. The status is needed most in that case, so it must
 * not fail too.
 */
async function recentEvents(daemon: Daemon) {
  try {
    return await daemon.events({ limit: STATUS_EVENTS })
  } catch {
    return []
  }
}

/**
 * Builds the app for the TCP port. It serves scrapers and health checks without loading the code of the page or the
 * logins.
 */
export function tcpApp(parts: AppParts & GuardedParts): Hono {
  const reading = readApp(parts)
  const guarded = onDemand(async () => (await import('./access/guarded-app.ts')).guardedApp(parts, reading))
  const app = baseApp(parts.onFault)
  app.on('GET', readablePaths(reading), ({ req, env }) =>
    parts.access.settings().read === 'login' ? guarded(req.raw, env) : reading.fetch(req.raw, env),
  )
  app.all('*', ({ req, env }) => guarded(req.raw, env))
  return app
}

/** Builds the app for the Unix socket, which serves every route to any process that can open the socket. */
export function socketApp(parts: AppParts & { readonly closing: AbortSignal }): Hono {
  const { daemon, closing, onFault } = parts
  const app = readApp(parts)
  app.use(limitBody)
  const stream = onDemand(async () => (await import('./event-stream.ts')).eventStreamApp(daemon, closing, onFault))
  app.get(ROUTES.stream.path, ({ req, env }) => stream(req.raw, env))
  app.get(ROUTES.export.path, (context) => context.json(daemon.exportState()))
  if (daemon.pair !== undefined) addLeaderOnly(app, daemon.pair)
  addChanging(app, daemon)
  addAlertChanging(app, daemon)
  addRebootReading(app, daemon)
  addGuestWatchdogs(app, daemon)
  addNodeWatchdogs(app, daemon)
  addUpdateOrders(app, daemon)
  addPatching(app, daemon)
  addUpsAsking(app, daemon)
  return app
}

/**
 * Restricts changes to replicated rows that bypass the core. Only the leader makes them, and it responds after etcd has
 * stored them.
 */
function addLeaderOnly(app: Hono, pair: PairFace): void {
  for (const name of ['silence', 'endSilence', 'disarmNodeWatchdog', 'armNodeWatchdog'] as const) {
    const { path, noWith } = ROUTES[name]
    app.post(path, async (context, next) => {
      // A detached instance sends its own notifications, so it also manages its own silences.
      if ((name === 'silence' || name === 'endSilence') && pair.status().role === 'detached') return next()
      const sentence = pair.refusal()
      if (sentence !== undefined) return context.json({ ok: false, code: 'not-leader', sentence }, noWith)
      await next()
      const copied = context.res.ok ? await pair.permit() : undefined
      if (copied?.ok === false) context.res = context.json(notCopied(copied), noWith)
    })
  }
}

function addChanging(app: Hono, daemon: Daemon): void {
  app.post(ROUTES.orders.path, async (context) => {
    const body = await bodyOf(context, order)
    if (!body.ok) return errorAnswer(context, 'bad-request', body.sentence)
    const answer = await daemon.order(body.value)
    return routeAnswer(context, 'orders', answer, answer.ok ? 200 : ROUTES.orders.noWith)
  })
  app.post(ROUTES.reload.path, async (context) => {
    const answer = await daemon.reload()
    return context.json(answer, answer.ok ? 200 : ROUTES.reload.noWith)
  })
  app.post(ROUTES.backup.path, async (context) => {
    const body = await bodyOf(context, backupRequest)
    if (!body.ok) return errorAnswer(context, 'bad-request', body.sentence)
    const { file } = body.value
    const outcome = await daemon.backup(file)
    return outcome.ok ? context.json({ file }) : errorAnswer(context, 'refused', outcome.sentence)
  })
}

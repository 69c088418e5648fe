import type { Context, Hono } from 'hono'
import { historyQuery } from '../../api/cluster.ts'
import { rebootsQuery } from '../../api/reboots.ts'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parse } from '../answers.ts'
import { renderPve } from '../pve/render.ts'
import { resolveScrapeTarget } from '../pve/target.ts'
import { backupsOf } from '../views/backups.ts'
import { checkResultsOf } from '../views/checks.ts'
import { clusterOf, guestsOf } from '../views/cluster.ts'
import { clusterNamed, currentClusters, type WatchedClusterModel } from '../views/cluster-models.ts'
import { fetchHistory, HistoryQueue } from '../views/history.ts'
import { rebootsOf } from '../views/reboots.ts'

/** Adds the read-only routes for Proxmox clusters. */
export function addClusterRoutes(app: Hono, daemon: Daemon): void {
  const queue = new HistoryQueue()
  app.get(ROUTES.clusters.path, (context) =>
    context.json({ clusters: currentClusters(daemon).map(({ model }) => clusterOf(model)) }),
  )
  app.get(ROUTES.backups.path, (context) => context.json(backupsOf(daemon)))
  app.get(ROUTES.checks.path, (context) => context.json({ checks: checkResultsOf(daemon) }))
  app.get(ROUTES.guests.path, (context) => {
    const seen = clusterNamed(daemon, context.req.param('cluster'))
    return seen === undefined
      ? noSuchCluster(context, daemon, context.req.param('cluster'))
      : context.json(guestsOf(seen.model))
  })
  app.get(ROUTES.history.path, async (context) => {
    const query = parse(historyQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const seen = selectCluster(daemon, query.value.cluster)
    if (seen === undefined) return noSuchCluster(context, daemon, query.value.cluster)
    const answer = await fetchHistory(seen, query.value, queue, daemon.now())
    return answer.ok ? context.json(answer.history) : errorResponse(context, answer.code, answer.sentence)
  })
}

/** Returns the named cluster. The name may be omitted if only one cluster is configured. */
function selectCluster(daemon: Daemon, name: string | undefined): WatchedClusterModel | undefined {
  if (name !== undefined) return clusterNamed(daemon, name)
  const [first, second] = currentClusters(daemon)
  return second === undefined ? first : undefined
}

function noSuchCluster(context: Context, daemon: Daemon, name: string | undefined): Response {
  const names = (daemon.clusters?.() ?? []).map(({ cluster }) => cluster)
  if (names.length === 0) {
    return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
  }
  const there = `Configured clusters: ${names.join(', ')}.`
  return name === undefined
    ? errorResponse(context, 'bad-request', `Specify which cluster to use. ${there}`)
    : errorResponse(context, 'no-such-cluster', `No Proxmox cluster called ${name} is configured. ${there}`)
}

export function addRebootRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.reboots.path, async (context) => {
    const query = parse(rebootsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    if (daemon.reboots === undefined) {
      const sentence = 'No Proxmox cluster is configured, so reboots are not tracked.'
      return errorResponse(context, 'unavailable', sentence)
    }
    const answer = await daemon.reboots(context.req.param('node') ?? '', query.value.boot)
    return answer.ok
      ? context.json(rebootsOf(answer, daemon.now()))
      : errorResponse(context, answer.code, answer.sentence)
  })
}

const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Adds `GET /pve?target=` with the parameters of prometheus-pve-exporter. `cluster=0` and `node=0` each omit a group of
 * metrics. `module` is ignored, because the credentials come from the configuration. The route serves the last poll and
 * never queries Proxmox.
 */
export function addPveExporterRoute(app: Hono, daemon: Daemon): void {
  app.get('/pve', (context) => {
    const found = resolveScrapeTarget(currentClusters(daemon), context.req.query('target'))
    if (!found.ok) return context.text(`${found.sentence}\n`, found.status)
    const parts = { cluster: isEnabled(context.req.query('cluster')), node: isEnabled(context.req.query('node')) }
    return context.body(renderPve(found.scope, parts), 200, { 'content-type': CONTENT_TYPE })
  })
}

function isEnabled(text: string | undefined): boolean {
  return text === undefined || !['false', '0', ''].includes(text.toLowerCase())
}

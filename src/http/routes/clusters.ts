import type { Context, Hono } from 'hono'
import { historyQuery } from '../../api/cluster.ts'
import { rebootsQuery } from '../../api/reboots.ts'
import { ROUTES } from '../../api/routes.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { renderPve } from '../pve/render.ts'
import { resolveScrapeTarget } from '../pve/target.ts'
import { errorResponse, validateInput } from '../responses.ts'
import { buildBackupsView } from '../views/backups.ts'
import { listCheckResults } from '../views/checks.ts'
import { toClusterView, toGuestsView } from '../views/cluster.ts'
import { currentClusters, findClusterByName, type WatchedClusterModel } from '../views/cluster-models.ts'
import { fetchHistory, HistoryQueryCache } from '../views/history.ts'
import { toRebootsView } from '../views/reboots.ts'

/** Adds the read-only routes for Proxmox clusters. */
export function addClusterRoutes(app: Hono, daemon: Daemon): void {
  const queue = new HistoryQueryCache()
  app.get(ROUTES.clusters.path, (context) => {
    const onlyNode = findOnlyNode(daemon.state())
    return context.json({
      clusters: currentClusters(daemon).map(({ model }) => ({ ...toClusterView(model), onlyNode })),
    })
  })
  app.get(ROUTES.backups.path, (context) => context.json(buildBackupsView(daemon)))
  app.get(ROUTES.checks.path, (context) => context.json({ checks: listCheckResults(daemon) }))
  app.get(ROUTES.guests.path, (context) => {
    const watchedCluster = findClusterByName(daemon, context.req.param('cluster'))
    return watchedCluster === undefined
      ? clusterNotFoundResponse(context, daemon, context.req.param('cluster'))
      : context.json(toGuestsView(daemon, watchedCluster.model))
  })
  app.get(ROUTES.history.path, async (context) => {
    const query = validateInput(historyQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    const watchedCluster = selectCluster(daemon, query.value.cluster)
    if (watchedCluster === undefined) return clusterNotFoundResponse(context, daemon, query.value.cluster)
    const result = await fetchHistory(watchedCluster, query.value, queue, daemon.now(), findOnlyNode(daemon.state()))
    return result.ok ? context.json(result.history) : errorResponse(context, result.code, result.sentence)
  })
}

/** Returns the named cluster. The name may be omitted if only one cluster is configured. */
function selectCluster(daemon: Daemon, name: string | undefined): WatchedClusterModel | undefined {
  if (name !== undefined) return findClusterByName(daemon, name)
  const [first, second] = currentClusters(daemon)
  return second === undefined ? first : undefined
}

function clusterNotFoundResponse(context: Context, daemon: Daemon, name: string | undefined): Response {
  const names = (daemon.clusters?.() ?? []).map(({ cluster }) => cluster)
  if (names.length === 0) {
    return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
  }
  const configuredHint = `Configured clusters: ${names.join(', ')}.`
  return name === undefined
    ? errorResponse(context, 'bad-request', `Specify which cluster to use. ${configuredHint}`)
    : errorResponse(context, 'no-such-cluster', `No Proxmox cluster called ${name} is configured. ${configuredHint}`)
}

export function addRebootRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.reboots.path, async (context) => {
    const query = validateInput(rebootsQuery, context.req.query())
    if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
    if (daemon.reboots === undefined) {
      const sentence = 'No Proxmox cluster is configured, so reboots are not tracked.'
      return errorResponse(context, 'unavailable', sentence)
    }
    const result = await daemon.reboots(context.req.param('node') ?? '', query.value.boot)
    return result.ok
      ? context.json({ ...toRebootsView(result, daemon.now()), onlyNode: findOnlyNode(daemon.state()) })
      : errorResponse(context, result.code, result.sentence)
  })
}

const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Adds `GET /pve?target=`, which accepts the same parameters as prometheus-pve-exporter. `cluster=0` omits the cluster
 * metrics, and `node=0` omits the node metrics. `module` is ignored, because the credentials come from the
 * configuration. The route serves data from the last poll and never queries Proxmox.
 */
export function addPveExporterRoute(app: Hono, daemon: Daemon): void {
  app.get('/pve', async (context) => {
    const found = resolveScrapeTarget(currentClusters(daemon), context.req.query('target'))
    if (!found.ok) return context.text(`${found.sentence}\n`, found.status)
    const groups = { cluster: isEnabled(context.req.query('cluster')), node: isEnabled(context.req.query('node')) }
    return context.body(await renderPve(found.scope, groups), 200, { 'content-type': CONTENT_TYPE })
  })
}

function isEnabled(text: string | undefined): boolean {
  return text === undefined || !['false', '0', ''].includes(text.toLowerCase())
}

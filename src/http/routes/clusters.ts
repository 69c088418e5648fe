import type { Context, Hono } from 'hono'
import { historyQuery } from '../../api/cluster.ts'
import { rebootsQuery } from '../../api/reboots.ts'
import { ROUTES } from '../../api/routes.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorAnswer, parse } from '../answers.ts'
import { renderPve } from '../pve/render.ts'
import { scopeOf } from '../pve/target.ts'
import { clusterOf, guestsOf } from '../views/cluster.ts'
import { clusterNamed, clustersNow, type SeenCluster } from '../views/cluster-models.ts'
import { HistoryQueue, historyAnswer } from '../views/history.ts'
import { rebootsOf } from '../views/reboots.ts'

/** Adds the read-only routes for Proxmox clusters. */
export function addClusterReading(app: Hono, daemon: Daemon): void {
  const queue = new HistoryQueue()
  app.get(ROUTES.clusters.path, (context) =>
    context.json({ clusters: clustersNow(daemon).map(({ model }) => clusterOf(model)) }),
  )
  app.get(ROUTES.guests.path, (context) => {
    const seen = clusterNamed(daemon, context.req.param('cluster'))
    return seen === undefined
      ? noSuchCluster(context, daemon, context.req.param('cluster'))
      : context.json(guestsOf(seen.model))
  })
  app.get(ROUTES.history.path, async (context) => {
    const query = parse(historyQuery, context.req.query())
    if (!query.ok) return errorAnswer(context, 'bad-request', query.sentence)
    const seen = chosen(daemon, query.value.cluster)
    if (seen === undefined) return noSuchCluster(context, daemon, query.value.cluster)
    const answer = await historyAnswer(seen, query.value, queue, daemon.now())
    return answer.ok ? context.json(answer.history) : errorAnswer(context, answer.code, answer.sentence)
  })
}

/** Returns the named cluster. The name may be omitted if only one cluster is configured. */
function chosen(daemon: Daemon, name: string | undefined): SeenCluster | undefined {
  if (name !== undefined) return clusterNamed(daemon, name)
  const [first, second] = clustersNow(daemon)
  return second === undefined ? first : undefined
}

function noSuchCluster(context: Context, daemon: Daemon, name: string | undefined): Response {
  const names = (daemon.clusters?.() ?? []).map(({ cluster }) => cluster)
  if (names.length === 0) {
    return errorAnswer(context, 'no-such-cluster', 'No Proxmox cluster is configured.')
  }
  const there = `Configured clusters: ${names.join(', ')}.`
  return name === undefined
    ? errorAnswer(context, 'bad-request', `Several clusters are configured: choose one. ${there}`)
    : errorAnswer(context, 'no-such-cluster', `No Proxmox cluster called ${name} is configured. ${there}`)
}

export function addRebootReading(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.reboots.path, async (context) => {
    const query = parse(rebootsQuery, context.req.query())
    if (!query.ok) return errorAnswer(context, 'bad-request', query.sentence)
    if (daemon.reboots === undefined) {
      const sentence = 'No Proxmox cluster is configured, so reboots are not tracked.'
      return errorAnswer(context, 'unavailable', sentence)
    }
    const answer = await daemon.reboots(context.req.param('node') ?? '', query.value.boot)
    return answer.ok
      ? context.json(rebootsOf(answer, daemon.now()))
      : errorAnswer(context, answer.code, answer.sentence)
  })
}

const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Adds `GET /pve?target=` with the parameters of prometheus-pve-exporter. `cluster=0` and `node=0` each omit a group of
 * metrics. `module` is ignored, because the credentials come from the configuration. The route serves the last poll and
 * never queries Proxmox.
 */
export function addPve(app: Hono, daemon: Daemon): void {
  app.get('/pve', (context) => {
    const found = scopeOf(clustersNow(daemon), context.req.query('target'))
    if (!found.ok) return context.text(`${found.sentence}\n`, found.status)
    const parts = { cluster: wanted(context.req.query('cluster')), node: wanted(context.req.query('node')) }
    return context.body(renderPve(found.scope, parts), 200, { 'content-type': CONTENT_TYPE })
  })
}

function wanted(text: string | undefined): boolean {
  return text === undefined || !['false', '0', ''].includes(text.toLowerCase())
}

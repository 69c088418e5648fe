import type { Context, Hono } from 'hono'
import {
  armRequest,
  disarmRequest,
  type NodeWatchdogProgressResponse,
  type NodeWatchdogStatusResponse,
  nodeWatchdogQuery,
} from '../../api/audit.ts'
import { ROUTES } from '../../api/routes.ts'
import type { At } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { NodeName, NodeWatchdogProgress, NodeWatchdogStatus, NodeWatchdogs } from '../../ports/node-watchdog.ts'
import { bodyOf, errorResponse, parse, routeResponse } from '../answers.ts'
import { mapDefined, toFutureTime, toPastTime } from '../views/moments.ts'

/** Adds the socket routes for the audit and for node watchdogs. */
export function addNodeWatchdogRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.audit.path, async (context) => {
    if (daemon.audit === undefined)
      return errorResponse(context, 'unavailable', 'The audit is not available on this watchdog instance.')
    return context.json({ findings: await daemon.audit() })
  })
  app.get(ROUTES.nodeWatchdog.path, (context) =>
    withNode(context, daemon, async (watchdogs, name) => {
      const status = await watchdogs.status(name)
      return status === undefined
        ? noSuchNode(context, name)
        : routeResponse(context, 'nodeWatchdog', nodeWatchdogStatusOf(status, daemon.now()))
    }),
  )
  app.get(ROUTES.nodeWatchdogWork.path, (context) =>
    withNode(context, daemon, async (watchdogs, name) => {
      const work = watchdogs.work(name)
      return work === undefined
        ? noSuchNode(context, name)
        : routeResponse(context, 'nodeWatchdogWork', nodeWatchdogProgressOf(work, daemon.now()))
    }),
  )
  app.post(ROUTES.disarmNodeWatchdog.path, async (context) => {
    const watchdogs = daemon.nodeWatchdogs?.()
    if (watchdogs === undefined) return noClusterResponse(context)
    const body = await bodyOf(context, disarmRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const answer = await watchdogs.disarm({
      node: context.req.param('node'),
      ...body.value,
    })
    return context.json(answer, answer.ok ? 200 : ROUTES.disarmNodeWatchdog.noWith)
  })
  app.post(ROUTES.armNodeWatchdog.path, async (context) => {
    const watchdogs = daemon.nodeWatchdogs?.()
    if (watchdogs === undefined) return noClusterResponse(context)
    const body = await bodyOf(context, armRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { by, cluster } = body.value
    const node = context.req.param('node')
    const answer = await watchdogs.arm({ node, by, cluster })
    return context.json(answer, answer.ok ? 200 : ROUTES.armNodeWatchdog.noWith)
  })
}

async function withNode(
  context: Context,
  daemon: Daemon,
  answer: (watchdogs: NodeWatchdogs, name: NodeName) => Promise<Response>,
): Promise<Response> {
  const watchdogs = daemon.nodeWatchdogs?.()
  if (watchdogs === undefined) return noClusterResponse(context)
  const query = parse(nodeWatchdogQuery, context.req.query())
  if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
  const { cluster } = query.value
  const node = context.req.param('node') ?? ''
  return answer(watchdogs, { node, cluster })
}

function noClusterResponse(context: Context): Response {
  return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured, so there are no nodes to disarm.')
}

function noSuchNode(context: Context, { node }: NodeName): Response {
  return errorResponse(context, 'no-such-node', `The Proxmox node name ${node} is unknown or ambiguous.`)
}

function nodeWatchdogProgressOf({ row, working, steps }: NodeWatchdogProgress, now: At): NodeWatchdogProgressResponse {
  return {
    working,
    steps: steps.map(({ id, at, sentence }) => ({ id, at: toPastTime(at, now), sentence })),
    request: row && {
      goal: row.goal,
      forGood: row.permanent,
      by: row.by,
      reason: row.reason,
      since: toPastTime(row.since, now),
      rearm: row.goal === 'armed' ? undefined : mapDefined(row.rearmAt, (at) => toFutureTime(at, now)),
      settled: row.settledAt !== undefined,
      note: row.note,
    },
  }
}

function nodeWatchdogStatusOf(status: NodeWatchdogStatus, now: At): NodeWatchdogStatusResponse {
  const { cluster, armed, facts, findings } = status
  const { node, online, lrm, journal, inside } = facts
  return {
    ...nodeWatchdogProgressOf(status, now),
    cluster,
    node,
    armed,
    online,
    lrm: mapDefined(lrm, ({ state, watchdog }) => ({ state, watchdog })),
    journal: mapDefined(journal, (read) => ({
      mux: read.mux,
      driver: read.driver,
      lrm: read.lrm,
      crm: read.crm,
      clients: [...read.clients],
    })),
    inside: mapDefined(inside, (seen) => ({
      root: seen.root,
      marker: seen.marker,
      deviceNode: seen.deviceNode,
      holders: [...seen.holders],
      devices: [...seen.devices],
      modules: seen.modules.map(({ name }) => name),
      units: Object.fromEntries(
        Object.entries(seen.units).map(([name, { enabled, active }]) => [name, { enabled, active }]),
      ),
      configuredModule: seen.configuredModule,
    })),
    trouble: [facts.journalTrouble, facts.insideTrouble].filter((each) => each !== undefined),
    findings: [...findings],
  }
}

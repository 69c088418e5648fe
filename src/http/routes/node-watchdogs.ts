import type { Context, Hono } from 'hono'
import {
  type ArmingProgressResponse,
  armRequest,
  disarmRequest,
  type NodeWatchdogStatusResponse,
  nodeWatchdogQuery,
} from '../../api/audit.ts'
import { ROUTES } from '../../api/routes.ts'
import { formatCount } from '../../core/format.ts'
import { toAuditJson } from '../../core/risk-catalog/outputs.ts'
import { groupRisks } from '../../core/risk-catalog/risk.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { Instant } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type {
  NodeSelector,
  NodeWatchdogProgress,
  NodeWatchdogStatus,
  NodeWatchdogs,
} from '../../ports/node-watchdog.ts'
import { errorResponse, parseJsonBody, validateInput } from '../responses.ts'
import { mapDefined, toFutureTime, toPastTime } from '../views/timestamps.ts'

/** Adds the control socket routes that run an audit and manage the watchdogs of nodes. */
export function addNodeWatchdogRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.audit.path, async (context) => {
    if (daemon.audit === undefined)
      return errorResponse(context, 'unavailable', 'The audit is not available on this watchdog instance.')
    const findings = await daemon.audit()
    const { length } = groupRisks(daemon.risks?.() ?? []).filter(
      (risk) => !risk.isAccepted && !findings.some(({ code }) => code === risk.code),
    )
    const note = length === 0 ? undefined : `The status lists ${formatCount(length, 'other risk')}.`
    return context.json({ findings: findings.map(toAuditJson), note })
  })
  app.get(ROUTES.nodeWatchdog.path, (context) =>
    withNode(context, daemon, async (watchdogs, name) => {
      const status = await watchdogs.status(name)
      return status === undefined
        ? nodeNotFoundResponse(context, name)
        : context.json({ ...toStatusResponse(status, daemon.now()), onlyNode: findOnlyNode(daemon.state()) })
    }),
  )
  app.get(ROUTES.nodeWatchdogWork.path, (context) =>
    withNode(context, daemon, async (watchdogs, name) => {
      const progress = watchdogs.getProgress(name)
      return progress === undefined
        ? nodeNotFoundResponse(context, name)
        : context.json(toProgressResponse(progress, daemon.now()))
    }),
  )
  app.post(ROUTES.disarmNodeWatchdog.path, async (context) => {
    const watchdogs = daemon.nodeWatchdogs?.()
    if (watchdogs === undefined) return noClusterResponse(context)
    const body = await parseJsonBody(context, disarmRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const result = await watchdogs.disarm({
      node: context.req.param('node'),
      ...body.value,
    })
    return context.json(result, result.ok ? 200 : ROUTES.disarmNodeWatchdog.refusalStatus)
  })
  app.post(ROUTES.armNodeWatchdog.path, async (context) => {
    const watchdogs = daemon.nodeWatchdogs?.()
    if (watchdogs === undefined) return noClusterResponse(context)
    const body = await parseJsonBody(context, armRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { by, cluster } = body.value
    const node = context.req.param('node')
    const result = await watchdogs.arm({ node, by, cluster })
    return context.json(result, result.ok ? 200 : ROUTES.armNodeWatchdog.refusalStatus)
  })
}

async function withNode(
  context: Context,
  daemon: Daemon,
  handler: (watchdogs: NodeWatchdogs, name: NodeSelector) => Promise<Response>,
): Promise<Response> {
  const watchdogs = daemon.nodeWatchdogs?.()
  if (watchdogs === undefined) return noClusterResponse(context)
  const query = validateInput(nodeWatchdogQuery, context.req.query())
  if (!query.ok) return errorResponse(context, 'bad-request', query.sentence)
  const { cluster } = query.value
  const node = context.req.param('node') ?? ''
  return handler(watchdogs, { node, cluster })
}

function noClusterResponse(context: Context): Response {
  return errorResponse(context, 'no-such-cluster', 'No Proxmox cluster is configured, so there are no nodes to disarm.')
}

function nodeNotFoundResponse(context: Context, { node }: NodeSelector): Response {
  return errorResponse(context, 'no-such-node', `The Proxmox node name ${node} is unknown or ambiguous.`)
}

function toProgressResponse({ row, isInProgress, steps }: NodeWatchdogProgress, now: Instant): ArmingProgressResponse {
  return {
    working: isInProgress,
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

function toStatusResponse(status: NodeWatchdogStatus, now: Instant): NodeWatchdogStatusResponse {
  const { cluster, armed, facts, findings } = status
  const { node, online, lrm, journal, inside } = facts
  return {
    ...toProgressResponse(status, now),
    cluster,
    node,
    armed,
    online,
    lrm: mapDefined(lrm, ({ state, watchdog }) => ({ state, watchdog })),
    journal: mapDefined(journal, (journalFacts) => ({
      mux: journalFacts.mux,
      driver: journalFacts.driver,
      lrm: journalFacts.lrm,
      crm: journalFacts.crm,
      clients: [...journalFacts.clients],
    })),
    inside: mapDefined(inside, (inspection) => ({
      root: inspection.root,
      marker: inspection.marker,
      deviceNode: inspection.deviceNode,
      holders: [...inspection.holders],
      devices: [...inspection.devices],
      modules: inspection.modules.map(({ name }) => name),
      units: Object.fromEntries(
        Object.entries(inspection.units).map(([name, { enabled, activeState }]) => [
          name,
          { enabled, active: activeState },
        ]),
      ),
      configuredModule: inspection.configuredModule,
    })),
    trouble: [facts.journalError, facts.inspectionError].filter((error) => error !== undefined),
    findings: findings.map(toAuditJson),
  }
}

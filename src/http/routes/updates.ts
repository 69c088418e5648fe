import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import {
  type ProofPlanResponse,
  proofOptions,
  proofRequest,
  UPDATE_REQUESTS,
  type UpdatePlan,
  updateOptions,
} from '../../api/updates.ts'
import { NOT_CONFIGURED } from '../../api/words/updates.ts'
import { failure } from '../../core/result.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { bodyOf, errorResponse } from '../answers.ts'
import { newestRuns, toPlacementResponse, updateRunOf, updatesOf } from '../views/updates.ts'

const UPDATES_NOT_CONFIGURED = failure('not-configured', NOT_CONFIGURED)
const PROOFS_NOT_CONFIGURED = failure(
  'not-configured',
  'A recovery test requires rolling updates to be configured. Add `ssh` to the cluster under `proxmox`, and add `updates: {}` to the configuration. These settings will not start any updates.',
)

export function addUpdateReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.updates.path, (context) => context.json(updatesOf(daemon, daemon.now())))
  app.get(ROUTES.updateHistory.path, (context) => {
    const state = daemon.state()
    return context.json({ runs: newestRuns(state).map((run) => updateRunOf(state, run, daemon.now())) })
  })
}

export function addUpdateControlRoutes(app: Hono, daemon: Daemon): void {
  app.post(ROUTES.planUpdate.path, async (context) => {
    const body = await bodyOf(context, updateOptions)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const answer = (await daemon.updates?.()?.plan(body.value)) ?? UPDATES_NOT_CONFIGURED
    if (!answer.ok) return errorResponse(context, 'refused', answer.sentence)
    const hosts = answer.forecast.hosts.map((host) => ({ ...host, guests: host.guests.map(toPlacementResponse) }))
    return context.json({ ...answer.forecast, hosts } satisfies UpdatePlan)
  })
  app.post(ROUTES.planProof.path, async (context) => {
    const body = await bodyOf(context, proofOptions)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const answer = (await daemon.updates?.()?.planProof(body.value)) ?? PROOFS_NOT_CONFIGURED
    if (!answer.ok) return errorResponse(context, 'refused', answer.sentence)
    const guests = answer.plan.guests.map(toPlacementResponse)
    return context.json({ ...answer.plan, guests } satisfies ProofPlanResponse)
  })
  app.post(ROUTES.runProof.path, async (context) => {
    const body = await bodyOf(context, proofRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { by, ...options } = body.value
    const { ok, code, sentence } = (await daemon.updates?.()?.prove(options, by)) ?? PROOFS_NOT_CONFIGURED
    return context.json({ ok, code, sentence }, ok ? 200 : ROUTES.runProof.noWith)
  })
  for (const order of ['run', 'pause', 'resume', 'abort'] as const) {
    const route = ROUTES[`${order}Update`]
    app.post(route.path, async (context) => {
      const body = await bodyOf<{ by: string }>(context, UPDATE_REQUESTS[order])
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const { ok, code, sentence } =
        (await daemon.updates?.()?.order({ ...body.value, order })) ?? UPDATES_NOT_CONFIGURED
      return context.json({ ok, code, sentence }, ok ? 200 : route.noWith)
    })
  }
}

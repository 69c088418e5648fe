import type { Hono } from 'hono'
import { ROUTES } from '../../api/routes.ts'
import { DRAIN_NOT_CONFIGURED_MESSAGE, UPDATES_NOT_CONFIGURED_MESSAGE } from '../../api/text/updates.ts'
import {
  drainRequest,
  type HardwareTimerResponse,
  hardwareTimerRequest,
  type RecoveryTestPlanResponse,
  recoveryTestOptionsSchema,
  recoveryTestRequest,
  UPDATE_REQUEST_SCHEMAS,
  type UpdatePlan,
  updateOptionsSchema,
} from '../../api/updates.ts'
import { describeSelfReset } from '../../core/queries/hardware-timer.ts'
import { failure } from '../../core/result.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { errorResponse, parseJsonBody } from '../responses.ts'
import { buildUpdatesView, listRunsNewestFirst, toPlacementResponse, toUpdateRunResponse } from '../views/updates.ts'

const UPDATES_NOT_CONFIGURED = failure('not-configured', UPDATES_NOT_CONFIGURED_MESSAGE)
const RECOVERY_TEST_NOT_CONFIGURED = failure(
  'not-configured',
  'Configure rolling updates before running a recovery test or using a hardware timer. Run `proxmox-watchdog setup ssh --ssh-for updates`. That will not start any updates.',
)

export function addUpdateReadRoutes(app: Hono, daemon: Daemon): void {
  app.get(ROUTES.updates.path, (context) => context.json(buildUpdatesView(daemon, daemon.now())))
  app.get(ROUTES.updateHistory.path, (context) => {
    const state = daemon.state()
    return context.json({
      runs: listRunsNewestFirst(state).map((run) => toUpdateRunResponse(state, run, daemon.now())),
    })
  })
}

export function addUpdateControlRoutes(app: Hono, daemon: Daemon): void {
  app.post(ROUTES.planUpdate.path, async (context) => {
    const body = await parseJsonBody(context, updateOptionsSchema)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const result = (await daemon.updates?.()?.plan(body.value)) ?? UPDATES_NOT_CONFIGURED
    if (!result.ok) return errorResponse(context, 'refused', result.sentence)
    const hosts = result.forecast.hosts.map((host) => ({ ...host, guests: host.guests.map(toPlacementResponse) }))
    return context.json({ ...result.forecast, hosts } satisfies UpdatePlan)
  })
  app.post(ROUTES.planProof.path, async (context) => {
    const body = await parseJsonBody(context, recoveryTestOptionsSchema)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const result = (await daemon.updates?.()?.planProof(body.value)) ?? RECOVERY_TEST_NOT_CONFIGURED
    if (!result.ok) return errorResponse(context, 'refused', result.sentence)
    const guests = result.plan.guests.map(toPlacementResponse)
    return context.json({ ...result.plan, guests } satisfies RecoveryTestPlanResponse)
  })
  app.post(ROUTES.runProof.path, async (context) => {
    const body = await parseJsonBody(context, recoveryTestRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { by, ...options } = body.value
    const { ok, code, sentence } =
      (await daemon.updates?.()?.startOutletTest(options, by)) ?? RECOVERY_TEST_NOT_CONFIGURED
    return context.json({ ok, code, sentence }, ok ? 200 : ROUTES.runProof.refusalStatus)
  })
  app.post(ROUTES.hardwareTimer.path, async (context) => {
    const body = await parseJsonBody(context, hardwareTimerRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { host, change, by } = body.value
    const timers = daemon.updates?.()?.timers
    const result =
      (await (change ? timers?.change(host, change, by) : timers?.read(host))) ?? RECOVERY_TEST_NOT_CONFIGURED
    if (!result.ok) return errorResponse(context, 'refused', result.sentence)
    const { state = 'off', name, problem, proof, needsTest = true } = result.timer ?? {}
    const selfReset = describeSelfReset(daemon.state(), host, daemon.now().wallMs)
    const { objection } = result
    return context.json({
      state,
      name,
      problem,
      objection,
      needsTest,
      proof,
      selfReset,
    } satisfies HardwareTimerResponse)
  })
  app.post(ROUTES.drainHost.path, async (context) => {
    const body = await parseJsonBody(context, drainRequest)
    if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
    const { by, ...options } = body.value
    const { ok, code, sentence } =
      (await daemon.updates?.()?.startDrain(options, by)) ?? failure('not-configured', DRAIN_NOT_CONFIGURED_MESSAGE)
    // A drain that has begun always warns not to shut the host down yet.
    return context.json({ ok, code, sentence, hasWarning: ok || undefined }, ok ? 200 : ROUTES.drainHost.refusalStatus)
  })
  for (const order of ['run', 'pause', 'resume', 'abort'] as const) {
    const route = ROUTES[`${order}Update`]
    app.post(route.path, async (context) => {
      const body = await parseJsonBody<{ by: string }>(context, UPDATE_REQUEST_SCHEMAS[order])
      if (!body.ok) return errorResponse(context, 'bad-request', body.sentence)
      const { ok, code, sentence } =
        (await daemon.updates?.()?.order({ ...body.value, order })) ?? UPDATES_NOT_CONFIGURED
      return context.json({ ok, code, sentence }, ok ? 200 : route.refusalStatus)
    })
  }
}

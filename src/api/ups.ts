import { z } from 'zod'
import type { Route } from './route.ts'
import { futureTimeSchema, isoTimestampSchema, pastTimeSchema } from './values.ts'

const upsUnitSchema = z.object({
  name: z.string(),
  supply: z.enum(['mains', 'battery', 'unknown']),
  since: pastTimeSchema.optional().describe('when the UPS switched to its current power source'),
  heard: z.boolean().describe('whether the UPS responded recently'),
  why: z.string().optional().describe('why the UPS is not responding'),
  status: z.array(z.string()).describe('the NUT status flags, such as OL, OB and LB'),
  chargePercent: z.number().optional(),
  runtimeMs: z.number().optional(),
  loadPercent: z.number().optional(),
  watts: z.number().optional(),
  forcedShutdown: z.enum(['none', 'latched', 'ordered']),
})
export type UpsUnit = z.infer<typeof upsUnitSchema>

const shutdownStageSchema = z.object({
  name: z.string(),
  postponedTo: futureTimeSchema.optional().describe('when the stage begins, if an operator has postponed it'),
  begun: pastTimeSchema.optional(),
  why: z.string().optional(),
  committed: z.boolean().describe('whether the stage will be completed even if mains power returns'),
  finished: pastTimeSchema.optional(),
  waits: z.string().optional().describe('why this shutdown stage is deferred until the final stage'),
})

const powerOutageSchema = z.object({
  id: z.string(),
  started: isoTimestampSchema,
  ended: isoTimestampSchema.optional(),
  stage: z.enum(['on-battery', 'returning', 'over']).describe('the overall state of the power failure'),
  dryRun: z.boolean(),
  stages: z.array(shutdownStageSchema).describe('the stages of the power failure plan'),
  hosts: z.array(z.object({ host: z.string(), step: z.string(), since: pastTimeSchema, error: z.string().optional() })),
  guests: z.array(z.object({ guest: z.string(), name: z.string(), node: z.string(), step: z.string() })),
  clusters: z.array(z.object({ cluster: z.string(), ha: z.string(), ceph: z.string() })),
  report: z.string().optional().describe('a summary of the power failure, available after it ends'),
  story: z.array(z.object({ at: isoTimestampSchema, sentence: z.string() })),
})
export type UpsOutage = z.infer<typeof powerOutageSchema>

export const upsStatusResponse = z.object({
  configured: z.boolean(),
  units: z.array(upsUnitSchema),
  outage: powerOutageSchema.optional().describe('the current power failure'),
  ended: z.array(powerOutageSchema).describe('past power failures, newest first'),
})
export type UpsStatusResponse = z.infer<typeof upsStatusResponse>

const upsCommandResponse = z.object({ ok: z.boolean(), code: z.string(), sentence: z.string() })

export const upsCommandsQuery = z.strictObject({ ups: z.string().min(1) })
export const upsCommandRequest = z.strictObject({
  ups: z.string().min(1),
  command: z.string().regex(/^[\w.-]{1,128}$/, 'expected a command such as test.battery.start.quick'),
})

export const upsSetRequest = z.strictObject({
  ups: z.string().min(1),
  variable: z.string().regex(/^[\w.-]{1,128}$/, 'expected a variable such as battery.charge.low'),
  value: z.string().max(256),
})
export const forcedShutdownRequest = z.strictObject({ ups: z.string().min(1) })

export const upsPlanCheckSchema = z.object({
  about: z.string().describe('the UPS, cluster or host that was checked'),
  result: z.enum(['ok', 'hint', 'failed']),
  sentence: z.string(),
  risk: z.string().optional().describe('the ID of the risk, if the result is one'),
})
export type PlanCheckResponse = z.infer<typeof upsPlanCheckSchema>

export const UPS_ROUTES = {
  ups: {
    method: 'GET',
    path: '/api/v1/ups',
    on: 'both',
    description: 'The status of each UPS, the progress of the current power failure, and past power failures.',
    response: upsStatusResponse,
  },
  lookAtUps: {
    method: 'POST',
    path: '/api/v1/ups/look',
    on: 'socket',
    description:
      'Polls every UPS now, for example after upsmon detects a change. The request only triggers a poll; the watchdog acts on the UPS readings.',
    response: z.object({ ok: z.boolean() }),
  },
  rehearseUps: {
    method: 'POST',
    path: '/api/v1/ups/rehearse',
    on: 'socket',
    description:
      'Checks access to every UPS, API, shell and power device that the power failure plan needs, without changing anything.',
    response: z.object({ parts: z.array(upsPlanCheckSchema) }),
  },
  upsCommands: {
    method: 'GET',
    path: '/api/v1/ups/commands',
    on: 'socket',
    description: 'Lists the NUT instant commands that a UPS supports.',
    query: upsCommandsQuery,
    response: upsCommandResponse.extend({ commands: z.array(z.string()) }),
    refusalStatus: 409,
  },
  upsCommand: {
    method: 'POST',
    path: '/api/v1/ups/command',
    on: 'socket',
    description: 'Runs a command on a UPS, such as a battery test, and waits for the UPS driver to accept it.',
    body: upsCommandRequest,
    response: upsCommandResponse,
    refusalStatus: 409,
  },
  upsSet: {
    method: 'POST',
    path: '/api/v1/ups/set',
    on: 'socket',
    description: 'Sets a UPS variable and waits for the UPS driver to accept the value.',
    body: upsSetRequest,
    response: upsCommandResponse,
    refusalStatus: 409,
  },
  upsForce: {
    method: 'POST',
    path: '/api/v1/ups/fsd',
    on: 'socket',
    description:
      'Sets the forced shutdown (FSD) flag of a UPS in upsd. Every system that monitors the UPS will shut down immediately, even on mains power.',
    body: forcedShutdownRequest,
    response: upsCommandResponse,
    refusalStatus: 409,
  },
} as const satisfies Record<string, Route>

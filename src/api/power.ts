import { z } from 'zod'
import { RUN_KINDS } from '../core/state/features/updates.ts'
import { DAY_MS } from '../core/time.ts'
import type { Route } from './route.ts'
import { callerNameSchema, durationMsSchema, futureTimeSchema, pastTimeSchema, singleLineString } from './values.ts'

export const codedErrorSchema = z.object({ code: z.string(), sentence: z.string() })

export const outletSchema = z.object({
  device: z.string(),
  outlet: z.string().describe('the configured number or name of the outlet; empty for a BMC'),
  label: z.string().optional().describe('the configured outlet label'),
  alias: z.string().optional().describe('the name of the outlet on the device'),
  host: z.string().optional().describe('the host that the outlet powers'),
  cluster: z.string().optional(),
  level: z
    .int()
    .optional()
    .describe('which of the host’s power devices the outlet belongs to: 0 for the primary, 1 for the fallback'),
  state: z.enum(['on', 'off', 'unknown']),
  watts: z.number().optional(),
  maxWatts: z.number().optional().describe('the configured power limit'),
  overLimit: z.boolean(),
  protected: z.boolean().describe('whether the outlet can only be switched manually, with --protected'),
  read: pastTimeSchema.optional().describe('when the outlet’s state was last read'),
  stale: z.boolean().optional().describe('set if the device is not responding, so `state` and `watts` are old'),
  offByUs: z.boolean().describe('whether the watchdog turned the outlet off and must turn it on again'),
  deviceTimer: futureTimeSchema.optional().describe('when the device’s built-in timer will turn the outlet on'),
  offByPersonSince: pastTimeSchema.optional(),
  tripped: z.string().optional().describe('why the device’s own protection turned the outlet off'),
  offOnPurpose: z.object({ by: z.string(), since: pastTimeSchema }).optional(),
})
export type Outlet = z.infer<typeof outletSchema>

export const deviceStatusSchema = z.object({
  name: z.string(),
  driver: z.string(),
  reachable: z.boolean().nullable().describe('whether the power device is reachable; null until it has been checked'),
  since: pastTimeSchema.optional(),
  failures: z.int().describe('the number of consecutive failed checks'),
  identityOk: z.boolean().optional().describe('whether the device’s identity matches the one recorded on first use'),
  pinned: z.object({ deviceId: z.string(), model: z.string(), since: pastTimeSchema }).optional(),
  lastError: codedErrorSchema.optional(),
  faults: z
    .array(codedErrorSchema)
    .optional()
    .describe('faults reported by the device; includes only outlets that are assigned to hosts'),
})
export type Device = z.infer<typeof deviceStatusSchema>

export const outletsResponse = z.object({ outlets: z.array(outletSchema), devices: z.array(deviceStatusSchema) })
export type OutletsResponse = z.infer<typeof outletsResponse>

export const outletProgressSchema = z.object({
  device: z.string(),
  outlet: z.string(),
  step: z.enum(['planned', 'arming', 'turning-off', 'off', 'turning-on', 'settling', 'on']),
  attempts: z.int().describe('the number of attempts at the current step'),
  state: z.enum(['on', 'off', 'unknown']).optional().describe('the last known outlet state'),
  watts: z.number().optional(),
  owesOn: z.boolean().describe('whether the watchdog turned the outlet off and has not yet verified that it is on'),
  deviceTimer: futureTimeSchema.optional(),
  lastError: codedErrorSchema.optional(),
})

export const powerOperationSchema = z.object({
  id: z.string(),
  target: z.string().describe('a host, or outlet:DEVICE/OUTLET'),
  kind: z.enum(['cycle', 'off', 'on']),
  purpose: z.string(),
  reason: z.string(),
  barrier: z.enum(['checking', 'all-off', 'holding', 'all-on', 'stuck']),
  level: z.int().describe('which power devices are in use: 0 for the primary, 1 for the fallback'),
  basis: z.array(z.string()).describe('the evidence that led to the power operation'),
  created: pastTimeSchema,
  holdMs: z.number(),
  holdEnds: futureTimeSchema.optional(),
  mustBeOnBy: futureTimeSchema.optional(),
  aborted: codedErrorSchema.optional(),
  verifiesMapping: z.boolean(),
  legs: z.array(outletProgressSchema),
})
export type Operation = z.infer<typeof powerOperationSchema>

export const powerRequestSchema = z.object({
  id: z.string(),
  target: z.string().describe('a host, outlet:DEVICE/OUTLET, or * for every host'),
  purpose: z.string(),
  by: z.string(),
  reason: z.string(),
  runKind: z.enum(RUN_KINDS).optional().describe('for the purpose `update`: the kind of its run'),
  goal: z.enum(['on', 'off', 'cycle', 'hands-off']),
  blocks: z.array(z.string()),
  made: pastTimeSchema,
  ends: futureTimeSchema
    .optional()
    .describe('when the power request expires; missing if it stays active until released'),
  renewed: z.boolean().describe('whether the power request must be renewed periodically to stay active'),
})
export type PowerRequest = z.infer<typeof powerRequestSchema>

const targetNameSchema = singleLineString(255)
const reasonSchema = singleLineString(500)

const powerSwitchRequestSchema = z
  .strictObject({
    by: callerNameSchema,
    order: z.literal('switch'),
    target: targetNameSchema.describe('a host, or DEVICE/OUTLET'),
    goal: z.enum(['on', 'off', 'cycle']),
    reason: reasonSchema,
    protected: z.boolean().default(false).describe('switch the outlet even if it is protected'),
    verify: z.boolean().optional().describe('run a supervised power cycle that verifies the outlet mapping'),
    holdMs: z
      .int()
      .min(0)
      .max(DAY_MS)
      .optional()
      .describe('how long the outlet stays off during a power cycle; overrides the configured value'),
    untilMs: z
      .union([durationMsSchema, z.literal('release')])
      .optional()
      .describe('required for `off`: how long the outlet stays off, or `release` to keep it off indefinitely'),
  })
  .refine((order) => order.goal !== 'off' || order.untilMs !== undefined, {
    path: ['untilMs'],
    message: 'turning the power off requires a duration in milliseconds, or "release"',
  })
  .refine((order) => order.verify !== true || order.goal === 'cycle', {
    path: ['verify'],
    message: 'verifying an outlet mapping requires a power cycle',
  })

export const orderRequestSchema = z.discriminatedUnion('order', [
  powerSwitchRequestSchema,
  z.strictObject({
    by: callerNameSchema,
    order: z.literal('pause'),
    target: targetNameSchema,
    forMs: durationMsSchema.optional(),
    reason: reasonSchema,
  }),
  z.strictObject({ by: callerNameSchema, order: z.literal('resume'), target: targetNameSchema }),
  z.strictObject({
    by: callerNameSchema,
    order: z.literal('postpone'),
    forMs: durationMsSchema.describe('how long to delay the next shutdown stage'),
  }),
  z.strictObject({
    by: callerNameSchema,
    order: z.literal('maintenance'),
    host: targetNameSchema,
    forMs: durationMsSchema,
    reason: reasonSchema,
  }),
  z.strictObject({ by: callerNameSchema, order: z.literal('maintenance-end'), host: targetNameSchema }),
  z.strictObject({ by: callerNameSchema, order: z.literal('clear-lockout'), host: targetNameSchema }),
  z.strictObject({ by: callerNameSchema, order: z.literal('accept-device'), device: targetNameSchema }),
])
export type OrderRequest = z.input<typeof orderRequestSchema>

export const orderResponse = z.object({
  ok: z.boolean(),
  code: z.string(),
  sentence: z.string(),
  operation: z.string().optional().describe('the ID of the power operation for this request, if one has started'),
  hasWarning: z.boolean().optional().describe('set if the request has succeeded, but `sentence` includes a warning'),
})

export const ORDERS_ROUTE = {
  method: 'POST',
  path: '/api/v1/orders',
  on: 'socket',
  description:
    'Submits a command to switch power, pause, resume, start or end maintenance, clear a lockout, accept a replaced device, or postpone a power failure stage.',
  body: orderRequestSchema,
  response: orderResponse,
  refusalStatus: 409,
} as const satisfies Route

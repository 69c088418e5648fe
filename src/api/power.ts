import { z } from 'zod'
import { by, forMs, future, line, past } from './values.ts'

export const problem = z.object({ code: z.string(), sentence: z.string() })

export const outlet = z.object({
  device: z.string(),
  outlet: z.string().describe('as configured: a number or name for a strip, empty for a BMC'),
  label: z.string().optional().describe('from the configuration'),
  alias: z.string().optional().describe('what the device calls it'),
  host: z.string().optional().describe('the host that it feeds'),
  cluster: z.string().optional(),
  level: z.int().optional().describe('among the devices of its host: 0 is the first choice, 1 its fallback'),
  state: z.enum(['on', 'off', 'unknown']),
  watts: z.number().optional(),
  maxWatts: z.number().optional().describe('its configured limit'),
  overLimit: z.boolean(),
  protected: z.boolean().describe('never switched but by hand with --protected'),
  read: past.optional().describe('when it was last read'),
  offByUs: z.boolean().describe('the watchdog turned it off and must turn it on again'),
  deviceTimer: future.optional().describe('when a timer inside the device turns it on'),
  offByPersonSince: past.optional(),
  tripped: z.string().optional().describe('why the protection of its device has turned it off'),
  offOnPurpose: z.object({ by: z.string(), since: past }).optional(),
})
export type Outlet = z.infer<typeof outlet>

export const device = z.object({
  name: z.string(),
  driver: z.string(),
  reachable: z.boolean().nullable().describe('null until it was tried'),
  since: past.optional(),
  failures: z.int().describe('failed checks in a row'),
  identityOk: z.boolean().optional().describe('whether it is the device that was pinned'),
  pinned: z.object({ deviceId: z.string(), model: z.string(), since: past }).optional(),
  lastError: problem.optional(),
  faults: z.array(problem).optional().describe('why outlets that feed hosts cannot be relied on'),
})
export type Device = z.infer<typeof device>

export const outlets = z.object({ outlets: z.array(outlet), devices: z.array(device) })
export type Outlets = z.infer<typeof outlets>

export const leg = z.object({
  device: z.string(),
  outlet: z.string(),
  step: z.enum(['planned', 'arming', 'turning-off', 'off', 'turning-on', 'settling', 'on']),
  attempts: z.int().describe('tries of the present step'),
  state: z.enum(['on', 'off', 'unknown']).optional().describe('as last read'),
  watts: z.number().optional(),
  owesOn: z.boolean().describe('the watchdog turned it off, and it is not yet verified on'),
  deviceTimer: future.optional(),
  lastError: problem.optional(),
})

export const operation = z.object({
  id: z.string(),
  target: z.string().describe('a host, or outlet:DEVICE/OUTLET'),
  kind: z.enum(['cycle', 'off', 'on']),
  purpose: z.string(),
  reason: z.string(),
  barrier: z.enum(['checking', 'all-off', 'holding', 'all-on', 'stuck']),
  level: z.int().describe('0 is the first choice of power devices, 1 its fallback'),
  basis: z.array(z.string()).describe('the evidence that decided'),
  created: past,
  holdMs: z.number(),
  holdEnds: future.optional(),
  mustBeOnBy: future.optional(),
  aborted: problem.optional(),
  verifiesMapping: z.boolean(),
  legs: z.array(leg),
})
export type Operation = z.infer<typeof operation>

export const request = z.object({
  id: z.string(),
  target: z.string().describe('a host, outlet:DEVICE/OUTLET, or * for every host'),
  purpose: z.string(),
  by: z.string(),
  reason: z.string(),
  goal: z.enum(['on', 'off', 'cycle', 'hands-off']),
  blocks: z.array(z.string()),
  made: past,
  ends: future.optional().describe('missing where only its owner ends it'),
  renewed: z.boolean().describe('it ends unless its owner renews it'),
})
export type PowerRequest = z.infer<typeof request>

const name = line(255)
const reason = line(500)

const switchOrder = z
  .strictObject({
    by,
    order: z.literal('switch'),
    target: name.describe('a host, or DEVICE/OUTLET'),
    goal: z.enum(['on', 'off', 'cycle']),
    reason,
    protected: z.boolean().default(false).describe('switch it even though the outlet is protected'),
    verify: z.boolean().optional().describe('a supervised cycle that proves the mapping'),
    holdMs: z.int().min(0).max(86_400_000).optional().describe('between OFF and ON, instead of the configured time'),
    untilMs: z
      .union([forMs, z.literal('release')])
      .optional()
      .describe('for `off`, and needed there: how long it stays off, or `release`'),
  })
  .refine((order) => order.goal !== 'off' || order.untilMs !== undefined, {
    path: ['untilMs'],
    message: 'an OFF needs to know how long: milliseconds, or "release"',
  })
  .refine((order) => order.verify !== true || order.goal === 'cycle', {
    path: ['verify'],
    message: 'only a cycle can verify a mapping',
  })

export const order = z.discriminatedUnion('order', [
  switchOrder,
  z.strictObject({ by, order: z.literal('pause'), target: name, forMs: forMs.optional(), reason }),
  z.strictObject({ by, order: z.literal('resume'), target: name }),
  z.strictObject({ by, order: z.literal('postpone'), forMs: forMs.describe('how much later the next stage begins') }),
  z.strictObject({ by, order: z.literal('maintenance'), host: name, forMs, reason }),
  z.strictObject({ by, order: z.literal('maintenance-end'), host: name }),
  z.strictObject({ by, order: z.literal('clear-lockout'), host: name }),
  z.strictObject({ by, order: z.literal('accept-device'), device: name }),
])
export type OrderRequest = z.input<typeof order>

export const orderAnswer = z.object({
  ok: z.boolean(),
  code: z.string(),
  sentence: z.string(),
  operation: z.string().optional().describe('the ID of the power operation that carries it out, if it has started'),
})

import { z } from 'zod'
import { TIMER_STATES } from '../core/state/features/hardware-timer.ts'
import { HOST_STEPS } from '../core/state/features/updates.ts'
import type { Route } from './route.ts'
import { callerNameSchema, durationMsSchema, futureTimeSchema, pastTimeSchema, singleLineString } from './values.ts'

export const RUN_STATES = ['running', 'waiting', 'paused', 'stopped', 'aborting', 'aborted', 'finished'] as const

const messageListSchema = z.array(z.string()).readonly()
const updateBlockersSchema = z
  .array(
    z.object({
      code: z.string(),
      sentence: z.string(),
      lasting: z
        .boolean()
        .optional()
        .describe('true if this problem is not expected to clear by itself, so the update does not wait for it'),
    }),
  )
  .readonly()

const guestPlacementSchema = z.object({
  guest: z.string(),
  name: z.string(),
  way: z.enum(['ha', 'migrate', 'shut-down', 'with-host', 'stay', 'blocked']),
  target: z.string().optional(),
  sentence: z.string(),
})

const hostUpdateSchema = z.object({
  host: z.string(),
  step: z.enum(HOST_STEPS),
  since: pastTimeSchema.describe('when the step began'),
  condition: z
    .enum(['power-cycling', 'not-back', 'booted', 'in-service'])
    .optional()
    .describe('the state of the host if its step does not tell: during a power cycle, or after the run has stopped'),
  tookMs: z.number().optional().describe('how long the update took, once it has finished'),
  result: z
    .enum(['not-updated', 'incomplete', 'updated', 'up-to-date'])
    .describe(
      'the result of the host’s update; `incomplete` means that the host may have been changed but was not checked afterwards',
    ),
  packages: z.number().optional(),
  rebootReasons: messageListSchema,
  guests: z.array(guestPlacementSchema.extend({ step: z.enum(['leaving', 'away', 'back', 'left']) })),
  test: z
    .object({
      stage: z
        .string()
        .optional()
        .describe('the current step of the test; omitted while guests are being moved and after the test has ended'),
      passed: z
        .boolean()
        .optional()
        .describe('whether the test passed; omitted if it has no result yet or was aborted'),
      code: z.string().optional(),
    })
    .optional()
    .describe('the host’s recovery test or load test, if the run includes one'),
  notes: messageListSchema,
})
export type HostUpdateResponse = z.infer<typeof hostUpdateSchema>

const updateRunSchema = z.object({
  id: z.string(),
  kind: z
    .enum(['update', 'recovery-test', 'load-test', 'timer-test', 'drain'])
    .optional()
    .describe('the type of run; tests and drains do not install any packages'),
  by: z.string(),
  state: z
    .enum(RUN_STATES)
    .describe(
      'a `waiting` run continues automatically; a run that is `paused` (by an operator) or `stopped` (by a failure) must be continued with `resume`',
    ),
  code: z.string().optional().describe('why the run is waiting, paused or stopped'),
  sentence: z.string().describe('what the run is doing, or how it ended'),
  securityOnly: z.boolean(),
  started: pastTimeSchema,
  ended: pastTimeSchema.optional(),
  leftMs: z.number().optional().describe('the remaining time, estimated from the hosts that have already finished'),
  leftovers: messageListSchema.describe('the temporary changes that an active run has not undone yet'),
  hosts: z.array(hostUpdateSchema).describe('the hosts, in update order'),
})
export type UpdateRunResponse = z.infer<typeof updateRunSchema>

const updatesResponse = z.object({
  schedule: z
    .object({
      hosts: z.array(z.string()).readonly(),
      automatic: z.boolean(),
      windows: messageListSchema,
      opens: futureTimeSchema
        .optional()
        .describe('when the next update window opens; omitted if an update can start now'),
    })
    .optional()
    .describe('the update schedule; omitted if updates are not configured'),
  run: updateRunSchema.optional().describe('the active run, or the most recent one if none is active'),
})
export type UpdatesResponse = z.infer<typeof updatesResponse>

const updatePlanSchema = z.object({
  securityOnly: z.boolean(),
  startsInMs: z.number(),
  takesMs: z.number().describe('a rough estimate of the total duration'),
  objections: updateBlockersSchema,
  hosts: z
    .array(
      z.object({
        host: z.string(),
        canary: z.boolean(),
        runsWatchdog: z.boolean(),
        packages: z
          .array(z.object({ name: z.string(), from: z.string().optional(), to: z.string() }))
          .readonly()
          .optional()
          .describe('the packages to update; omitted if the host could not be checked'),
        rebootReasons: messageListSchema,
        ifRebootHangs: z.string().optional(),
        guests: z.array(guestPlacementSchema).readonly(),
        steps: z.array(z.object({ atMs: z.number(), step: z.enum(HOST_STEPS), what: z.string() })).readonly(),
        takesMs: z.number(),
        objections: updateBlockersSchema,
        warnings: messageListSchema,
      }),
    )
    .readonly(),
})
export type UpdatePlan = z.infer<typeof updatePlanSchema>

const skipWindowSchema = z.boolean().optional().describe('do not wait for an update window')

export const updateOptionsSchema = z.strictObject({
  only: z.array(singleLineString(255)).min(1).max(1000).optional().describe('default: every host'),
  securityOnly: z.boolean().optional().describe('default: as configured'),
  now: skipWindowSchema,
})

export const UPDATE_REQUEST_SCHEMAS = {
  run: updateOptionsSchema.extend({ by: callerNameSchema }),
  pause: z.strictObject({ by: callerNameSchema }),
  resume: z.strictObject({ by: callerNameSchema, now: skipWindowSchema }),
  abort: z.strictObject({
    by: callerNameSchema,
    force: z.boolean().optional().describe('abort the run immediately without undoing its changes'),
  }),
}

export const recoveryTestOptionsSchema = z.strictObject({
  host: singleLineString(255),
  byLoad: z
    .boolean()
    .optional()
    .describe('only check that the outlet’s power draw rises under CPU load, without cutting power'),
  drain: z
    .boolean()
    .optional()
    .describe('with `byLoad`: move the guests off the host first, as a recovery test always does'),
  timer: z.boolean().optional().describe('enable and test the host’s hardware timer instead of its outlet'),
  acceptRisk: z
    .boolean()
    .optional()
    .describe('turn off the outlet even if it is unverified, at the risk of cutting power to another machine'),
})
export const recoveryTestRequest = recoveryTestOptionsSchema.extend({ by: callerNameSchema })

export const drainRequest = z.strictObject({
  by: callerNameSchema,
  host: singleLineString(255),
  forMs: durationMsSchema.optional().describe('how long the maintenance lasts; default: until it is ended'),
  reason: singleLineString(500).default('by hand'),
})

const recoveryTestPlanSchema = z.object({
  kind: z.enum(['recovery-test', 'load-test', 'timer-test']),
  host: z.string(),
  objections: updateBlockersSchema.describe(
    'the problems that block the test; the test can start only if this list is empty',
  ),
  warnings: messageListSchema,
  guests: z.array(guestPlacementSchema).readonly(),
  steps: messageListSchema,
  takesMs: z.number().describe('a rough estimate of the total duration'),
})
export type RecoveryTestPlanResponse = z.infer<typeof recoveryTestPlanSchema>

export const hardwareTimerRequest = z.strictObject({
  by: callerNameSchema,
  host: singleLineString(255),
  change: z.enum(['enable', 'disable']).optional().describe('default: only look'),
})

const hardwareTimerSchema = z.object({
  state: z.enum(TIMER_STATES).describe('see docs/hardware-timer.md'),
  name: z.string().optional().describe('the timer and its driver; omitted if none was found'),
  problem: z.string().optional().describe('why the node has gone back to softdog'),
  objection: z.string().optional().describe('why the timer cannot be enabled'),
  needsTest: z.boolean().describe('true if the node can take HA services, so that only a test can enable the timer'),
  proof: z
    .object({ atMs: z.number(), resetMs: z.number() })
    .optional()
    .describe('the Unix time and result of the test'),
  selfReset: z.string().optional().describe('as in the status of the host'),
})
export type HardwareTimerResponse = z.infer<typeof hardwareTimerSchema>

const updateOrderResponse = z.object({ ok: z.boolean(), code: z.string(), sentence: z.string() })

const defineOrderRoute = (order: keyof typeof UPDATE_REQUEST_SCHEMAS, description: string) =>
  ({
    method: 'POST',
    path: `/api/v1/updates/${order}`,
    on: 'socket',
    description,
    body: UPDATE_REQUEST_SCHEMAS[order],
    response: updateOrderResponse,
    refusalStatus: 409,
  }) as const

export const UPDATE_ROUTES = {
  updates: {
    method: 'GET',
    path: '/api/v1/updates',
    on: 'both',
    description: 'The schedule of rolling host updates, and the active or most recent run.',
    response: updatesResponse,
  },
  updateHistory: {
    method: 'GET',
    path: '/api/v1/updates/history',
    on: 'both',
    description: 'Recent rolling updates, newest first.',
    response: z.object({ runs: z.array(updateRunSchema) }),
  },
  planUpdate: {
    method: 'POST',
    path: '/api/v1/updates/plan',
    on: 'socket',
    description:
      'Shows what a rolling update would do, and what would block it. Runs `apt-get update` on the hosts, which may take minutes.',
    body: updateOptionsSchema,
    response: updatePlanSchema,
  },
  planProof: {
    method: 'POST',
    path: '/api/v1/recovery-tests/plan',
    on: 'socket',
    description: 'Shows what a recovery test of a host would do, and what would block it, without changing anything.',
    body: recoveryTestOptionsSchema,
    response: recoveryTestPlanSchema,
  },
  runProof: {
    method: 'POST',
    path: '/api/v1/recovery-tests/run',
    on: 'socket',
    description:
      'Moves the guests off a host, power-cycles it and moves them back. Use the update endpoints to monitor, pause or abort the test.',
    body: recoveryTestRequest,
    response: updateOrderResponse,
    refusalStatus: 409,
  },
  hardwareTimer: {
    method: 'POST',
    path: '/api/v1/hardware-timer',
    on: 'socket',
    description: 'Reads the hardware timer of a node, and enables or disables it from the next boot.',
    body: hardwareTimerRequest,
    response: hardwareTimerSchema,
  },
  drainHost: {
    method: 'POST',
    path: '/api/v1/maintenance/drain',
    on: 'socket',
    description:
      'Puts a host into maintenance and moves its guests away. It is safe to shut down while the run in `/api/v1/updates` has the code `drained`. The guests move back when the maintenance ends.',
    body: drainRequest,
    response: updateOrderResponse,
    refusalStatus: 409,
  },
  runUpdate: defineOrderRoute('run', 'Starts a rolling update.'),
  pauseUpdate: defineOrderRoute(
    'pause',
    'Pauses the update. A migration, upgrade or reboot that is already in progress will be allowed to finish.',
  ),
  resumeUpdate: defineOrderRoute('resume', 'Resumes a paused or stopped update.'),
  abortUpdate: defineOrderRoute('abort', 'Puts the current host back into service and aborts the update.'),
} as const satisfies Record<string, Route>

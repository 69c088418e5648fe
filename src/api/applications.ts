import { z } from 'zod'
import { explainForbiddenPort } from '../core/guests/applications/ports.ts'
import {
  APPLICATION_NAME,
  APPLICATION_ORIGINS,
  APPLICATION_PATH,
  APPLICATION_PROTOCOLS,
  APPLICATION_STATES,
  DOWN_AFTER_MS,
  MAX_DOWN_AFTER_MS,
  RESTART_STAGES,
  RING_CHOICES,
  SHALLOW_ANSWERS,
} from '../core/state/features/applications.ts'
import { guestOrderRequest } from './guest-orders.ts'
import { orderResponse } from './power.ts'
import type { Route } from './route.ts'
import { isoTimestampSchema, singleLineString } from './values.ts'

const reasonSchema = z.object({ code: z.string(), sentence: z.string() })

const applicationSchema = z.object({
  id: z
    .string()
    .describe('unique within the guest, such as `8096`, `80/health` or `53/udp`; it never includes a query'),
  title: z.string(),
  protocol: z.enum(APPLICATION_PROTOCOLS),
  origin: z
    .enum([...APPLICATION_ORIGINS, 'confirmed'])
    .describe('`confirmed` stands for an application that was found, and whose `choice` is `ring`'),
  choice: z
    .enum(RING_CHOICES)
    .describe('what its owner wants of a failure; it is kept while the application is not watched'),
  state: z
    .enum(APPLICATION_STATES)
    .describe('`failing` has not lasted long enough to be `down`, and `learning` has not responded for an hour yet'),
  isEssential: z.boolean().describe('whether its failure alone justifies a restart of the guest'),
  isUnanswered: z
    .literal(true)
    .optional()
    .describe('set if it only warns, its owner has not chosen either way, and it can be confirmed now'),
  detail: z.string().optional().describe('the result of the last probe, or why there was none'),
  downSince: isoTimestampSchema.optional(),
  watchesOnly: z
    .enum(SHALLOW_ANSWERS)
    .optional()
    .describe(
      'set if it responds with a redirect or a login prompt, as a proxy does while everything behind it is dead',
    ),
  availability: z
    .object({
      ratio: z.number().optional().describe('the share of the watched time without an outage'),
      downMs: z.number(),
      days: z
        .string()
        .describe('one character a day: `+` up, `~` down for less than an hour, `-` down, `?` not watched'),
    })
    .optional()
    .describe('the last 30 days in UTC, oldest first'),
  downAfterMs: z.number().optional().describe('how long it may be off, if that is more than the usual six minutes'),
  isDownAfterConfigured: z.boolean().optional().describe('whether only the configuration can change `downAfterMs`'),
})
export type ApplicationView = z.infer<typeof applicationSchema>

const guestApplicationsSchema = z.object({
  cluster: z.string(),
  guest: z.string().describe('the guest ID, such as `qemu/100`'),
  title: z.string(),
  address: z.string().optional().describe('the address that is probed'),
  isAddressConfirmed: z.boolean(),
  notWatched: reasonSchema.optional().describe('why none of its applications is watched'),
  applications: z.array(applicationSchema),
  downAfterMs: z.number().optional().describe('the guest’s `downAfter` in the configuration'),
  restart: z.object({
    isAllowed: z.boolean(),
    isConfigured: z.boolean().describe('whether the configuration sets `isAllowed`'),
    canBeAllowed: z.literal(true).optional().describe('set if restarts are not allowed yet, and would be possible'),
    marksDnsEssential: z
      .literal(true)
      .optional()
      .describe('set if allowing restarts would mark the guest’s DNS as essential'),
    hold: reasonSchema.optional().describe('why the guest would not be restarted'),
    stage: z.enum(RESTART_STAGES).optional().describe('how far the restart of the current outage is'),
    since: isoTimestampSchema.optional().describe('when that stage began'),
    due: isoTimestampSchema.optional().describe('when an announced restart is due; missing while something holds it'),
    failure: z.string().optional().describe('why the restart has failed'),
  }),
})
export type GuestApplicationsView = z.infer<typeof guestApplicationsSchema>

const firstScanSchema = z
  .object({ scannedGuests: z.int(), totalGuests: z.int().describe('0 until Proxmox has been read') })
  .describe('present until the first scan has ended, whose applications are watched at once')

const nameSchema = z.string().regex(APPLICATION_NAME.pattern, APPLICATION_NAME.message)

const additionSchema = z
  .strictObject({
    do: z.literal('add'),
    protocol: z.enum(APPLICATION_PROTOCOLS).default('http'),
    port: z.int('expected a number from 1 to 65535').min(1).max(65_535),
    path: z.string().regex(APPLICATION_PATH.pattern, APPLICATION_PATH.message).default('/'),
    name: nameSchema.optional(),
  })
  .superRefine((endpoint, context) => {
    const message = explainForbiddenPort(endpoint)
    if (message !== undefined) context.addIssue({ code: 'custom', path: ['port'], message })
    if (!endpoint.protocol.startsWith('http') && endpoint.path !== '/')
      context.addIssue({ code: 'custom', path: ['path'], message: `a ${endpoint.protocol} check has no path` })
  })

const applicationIdSchema = singleLineString(600).describe('the ID of one of the guest’s applications')

export const applicationChoiceRequest = guestOrderRequest.extend({
  choice: z.discriminatedUnion('do', [
    additionSchema,
    z.strictObject({
      do: z.enum(['confirm', 'unconfirm', 'stop-watching', 'watch', 'delete']),
      id: applicationIdSchema,
    }),
    z.strictObject({ do: z.literal('rename'), id: applicationIdSchema, name: nameSchema.optional() }),
    z.strictObject({ do: z.literal('mark-essential'), id: applicationIdSchema, isEssential: z.boolean() }),
    z.strictObject({ do: z.literal('allow-restart'), isAllowed: z.boolean() }),
    z.strictObject({
      do: z.literal('set-down-after'),
      id: applicationIdSchema,
      downAfterMs: z
        .int()
        .min(DOWN_AFTER_MS)
        .max(MAX_DOWN_AFTER_MS)
        .optional()
        .describe('how long it may be off; leave it out to return to six minutes'),
    }),
  ]),
})
export type ApplicationChoiceRequest = z.infer<typeof applicationChoiceRequest>

export const restartConsentRequest = guestOrderRequest
  .pick({ by: true })
  .extend({ guests: z.array(guestOrderRequest.omit({ by: true })) })

const confirmationRequest = guestOrderRequest.pick({ by: true }).extend({
  answers: z
    .array(guestOrderRequest.omit({ by: true }).extend({ id: applicationIdSchema, rings: z.boolean() }))
    .optional()
    .describe('choices for exactly these found applications instead; if one is refused, nothing changes'),
})

export const APPLICATION_ROUTES = {
  applications: {
    method: 'GET',
    path: '/api/v1/applications',
    on: 'both',
    description:
      'Lists the applications of each guest, or why it is not watched. Clusters in which applications are neither discovered nor added are left out.',
    response: z.object({ guests: z.array(guestApplicationsSchema), firstScan: firstScanSchema.optional() }),
  },
  chooseApplication: {
    method: 'POST',
    path: '/api/v1/applications/choices',
    on: 'socket',
    description:
      'Adds, confirms, renames, marks, deletes or stops watching an application of a guest, or allows restarts of the guest. `watch` undoes `stop-watching`, and restores the earlier choice. `confirm` undoes it too, and lets the application ring.',
    body: applicationChoiceRequest,
    response: orderResponse,
    refusalStatus: 409,
  },
  confirmApplications: {
    method: 'POST',
    path: '/api/v1/applications/confirm-all',
    on: 'socket',
    description: 'Confirms all applications that have `isUnanswered`. It never changes how one is probed.',
    body: confirmationRequest,
    response: orderResponse,
    refusalStatus: 409,
  },
  allowRestarts: {
    method: 'POST',
    path: '/api/v1/applications/allow-restarts',
    on: 'socket',
    description:
      'Allows restarts for dead applications in several guests. If that is refused for one, nothing changes.',
    body: restartConsentRequest,
    response: orderResponse,
    refusalStatus: 409,
  },
} as const satisfies Record<string, Route>

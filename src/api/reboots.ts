import { z } from 'zod'
import { REBOOT_CAUSES, type RebootCause } from '../core/reboots/types.ts'
import { PLANNED_CYCLES } from '../core/state/features/power.ts'
import type { Route } from './route.ts'
import { onlyNodeSchema, pastTimeSchema } from './values.ts'

const REBOOT_CAUSE_CODES = Object.keys(REBOOT_CAUSES) as [RebootCause, ...RebootCause[]]
const rebootCauseSchema = z.enum(REBOOT_CAUSE_CODES)

export const rebootDiagnosisSchema = z.object({
  cause: rebootCauseSchema.describe(
    'a stable code for the reboot cause; docs/reboots.md explains each code and what to do',
  ),
  confidence: z
    .enum(['certain', 'probable', 'possible'])
    .describe('`certain` means that the logs state the cause, and `possible` means a plausible guess'),
  sentence: z.string(),
  lines: z
    .array(
      z.object({
        source: z
          .enum(['previous', 'current', 'copy', 'netconsole', 'peers', 'watchdog'])
          .describe(
            '`previous` and `current` are the journals before and after the reboot, and `copy` is the watchdog’s copy of the journal',
          ),
        text: z.string(),
      }),
    )
    .describe('the log lines that show the cause'),
  missing: z.array(z.string()).describe('missing evidence that would have helped to identify the cause'),
  couldBe: z.array(rebootCauseSchema).describe('other causes that are consistent with the same evidence'),
  before: rebootCauseSchema.optional().describe('why the node was down before its power was cut'),
  plannedAs: z
    .enum(PLANNED_CYCLES)
    .optional()
    .describe('for `own-cycle`, why power was cut if it was not to recover the node'),
})
export type RebootDiagnosisReport = z.infer<typeof rebootDiagnosisSchema>

export const rebootSchema = rebootDiagnosisSchema.extend({
  boot: z.int().describe('the reboot index: -1 is the most recent, and -2 is the one before it'),
  bootId: z.string().optional().describe('the ID of the new boot'),
  began: pastTimeSchema.describe('when the new boot began'),
  lastLife: pastTimeSchema.optional().describe('when the node was last known to be running before the reboot'),
})
export type Reboot = z.infer<typeof rebootSchema>

export const rebootsResponse = z.object({
  cluster: z.string(),
  onlyNode: onlyNodeSchema,
  node: z.string(),
  host: z.string().optional().describe('the node’s host name in the watchdog’s configuration'),
  reboots: z.array(rebootSchema).describe('newest first'),
})
export type RebootsResponse = z.infer<typeof rebootsResponse>

export const rebootsQuery = z.strictObject({
  boot: z.coerce.number().int().min(-50).max(-1).optional().describe('return only this reboot; -1 is the newest'),
})

/**
 * The API routes that report why a node rebooted. Their responses include journal lines, which may contain sensitive
 * data, so these routes are not part of the public read-only API.
 */
export const REBOOT_ROUTES = {
  reboots: {
    method: 'GET',
    path: '/api/v1/nodes/:node/reboots',
    on: 'socket',
    description:
      'Explains why a Proxmox node rebooted. `:node` is the node name, `CLUSTER/NODE` (with the slash encoded as %2F), or the configured host name. ' +
      'If the newest reboot has not been analysed yet, this request analyses it, which may take a few seconds.',
    query: rebootsQuery,
    response: rebootsResponse,
  },
} as const satisfies Record<string, Route>

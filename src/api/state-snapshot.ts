import { z } from 'zod'
import { convertExport } from '../core/migration/files.ts'
import { SNAPSHOT_FORMAT_NAME, SNAPSHOT_FORMAT_VERSION, type StateSnapshot } from '../core/plan/snapshot.ts'
import { DURABLE_COLLECTION_NAMES } from '../core/state/types.ts'
import type { UpsPolicy } from '../core/state/ups-policy.ts'
import { failFastArray, failFastRecord } from './fail-fast.ts'

const timestampSchema = z.looseObject({ wallMs: z.number(), bootId: z.string(), monoMs: z.number() })
const tableRowsSchema = failFastRecord(z.looseObject({})).default({})

/**
 * The names of the numeric UPS settings, whose values are durations in milliseconds or percentages. A snapshot may omit
 * these settings if no host is powered by a UPS.
 */
const UPS_NUMERIC_SETTINGS = [
  'debounceMs',
  'marginMs',
  'guestDownMs',
  'guestDeadlineMs',
  'nodeDownMs',
  'nodeDeadlineMs',
  'haDeadlineMs',
  'stableMs',
  'returnChargePercent',
  'firmwareWaitMs',
  'bootPatienceMs',
  'outletHoldMs',
] as const satisfies readonly (keyof UpsPolicy)[]

const upsPolicySchema = z
  .looseObject({
    units: failFastArray(z.looseObject({ name: z.string(), deadMs: z.number().nonnegative() })),
    hosts: failFastArray(z.looseObject({ host: z.string(), units: failFastArray(z.string()) })),
    stages: failFastArray(z.looseObject({ name: z.string(), hosts: failFastArray(z.string()) })),
  })
  .superRefine((policy, context) => {
    for (const name of UPS_NUMERIC_SETTINGS) {
      const amount = policy[name]
      if (amount === undefined && policy.hosts.length === 0) continue
      if (typeof amount === 'number' && amount >= 0) continue
      context.addIssue({ code: 'custom', path: [name], message: 'expected a non-negative number' })
    }
  })

/**
 * The schema of an exported state snapshot. It validates the overall structure and every number that is used in time
 * calculations. Table rows are not validated in detail, because the watchdog itself wrote them. Omitted collections
 * default to empty.
 */
const stateSnapshotSchema = z.looseObject({
  format: z.literal(SNAPSHOT_FORMAT_NAME),
  version: z.literal(SNAPSHOT_FORMAT_VERSION),
  at: timestampSchema,
  state: z.looseObject({
    policy: z.looseObject({
      mode: z.enum(['dry-run', 'act']),
      intervalMs: z.number().positive(),
      failureThreshold: z.int().positive(),
      deviceCheckMs: z.number().positive(),
      ups: upsPolicySchema.optional(),
      hosts: failFastArray(
        z.looseObject({
          name: z.string(),
          levels: failFastArray(failFastArray(z.looseObject({}))),
          channels: failFastArray(z.looseObject({})),
        }),
      ),
      references: failFastArray(z.looseObject({})),
      devices: failFastArray(z.looseObject({ name: z.string(), outlets: failFastArray(z.looseObject({})) })),
    }),
    ...Object.fromEntries(DURABLE_COLLECTION_NAMES.map((name) => [name, tableRowsSchema])),
    liveHosts: tableRowsSchema,
    liveDevices: tableRowsSchema,
    liveRound: z.looseObject({
      now: z.looseObject({
        round: z.number(),
        at: timestampSchema,
        startedAt: timestampSchema,
        graceFrom: timestampSchema,
        lastTickAt: timestampSchema,
      }),
    }),
    feeds: tableRowsSchema,
    liveUps: tableRowsSchema,
    powerSites: tableRowsSchema,
  }),
})

/** Validates parsed JSON as an exported state snapshot. On failure it returns messages that name the invalid fields. */
export function parseStateSnapshot(
  json: unknown,
):
  | { readonly ok: true; readonly snapshot: StateSnapshot }
  | { readonly ok: false; readonly messages: readonly string[] } {
  const parsed = stateSnapshotSchema.safeParse(convertExport(json))
  if (parsed.success) return { ok: true, snapshot: parsed.data as unknown as StateSnapshot }
  const messages = parsed.error.issues
    .slice(0, 10)
    .map(({ path, message }) => `${path.join('.') || 'top level'}: ${message}`)
  return { ok: false, messages }
}

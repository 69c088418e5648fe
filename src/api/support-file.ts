import { z } from 'zod'
import { convertSupportFile } from '../core/migration/files.ts'
import type { Result } from '../core/result.ts'
import {
  type RecordedDecision,
  SUPPORT_FORMAT_NAME,
  SUPPORT_FORMAT_VERSION,
} from '../core/support/recorded-decision.ts'
import { failFastArray, failFastRecord } from './fail-fast.ts'

/** No version keeps nearly as many recordings. */
const MAX_DECISIONS = 10_000

const decisionSchema = z.object({
  at: z.object({ wallMs: z.number().min(-8e15).max(8e15), bootId: z.string(), monoMs: z.number() }),
  outcomes: failFastArray(
    z.object({
      code: z.string(),
      host: z.string().optional(),
      guards: failFastArray(z.string()).optional(),
      sentence: z.string(),
    }),
  ),
  isReplayable: z.boolean().optional(),
  input: z.looseObject({ kind: z.string() }).nullable(),
  state: z.looseObject({ policy: z.looseObject({}) }),
})

/** The rows of a state are not validated, because the watchdog itself wrote them. */
const supportFileSchema = z.object({
  format: z.literal(SUPPORT_FORMAT_NAME),
  version: z.literal(SUPPORT_FORMAT_VERSION),
  watchdogVersion: z.string(),
  hasSentences: z.boolean(),
  leftOut: failFastRecord(z.number()),
  keptNames: failFastArray(z.string()),
  decisions: failFastArray(decisionSchema, MAX_DECISIONS),
  current: z.array(z.unknown()),
  configuration: z.array(z.unknown()),
  events: z.array(z.unknown()),
  messages: z.array(z.unknown()),
  journals: z.array(z.unknown()),
})

export type SupportFile = Omit<z.output<typeof supportFileSchema>, 'decisions'> & {
  readonly decisions: readonly RecordedDecision[]
}

/** Validates parsed JSON as a file that `support` wrote. The sentence of a failure names the invalid fields. */
export function parseSupportFile(json: unknown): Result<{ file: SupportFile }> {
  const parsed = supportFileSchema.safeParse(convertSupportFile(json))
  if (parsed.success) return { ok: true, file: parsed.data as unknown as SupportFile }
  const problems = parsed.error.issues.slice(0, 5).map(({ path, message }) => `${path.join('.')}: ${message}`)
  return { ok: false, sentence: `This version cannot read the support file (${problems.join('; ')}).` }
}

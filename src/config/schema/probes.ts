import { z } from 'zod'
import { defaultIssueMessage } from '../problems/issue-messages.ts'
import type { Registries } from '../registry.ts'

export type ProbeEntry = string | Readonly<Record<string, Record<string, unknown>>>

const MAX_PROBES = 16

/**
 * Returns the schema of one entry of `probes`. An entry is either a probe kind, such as `icmp`, or a map from the kind
 * to its settings, such as `{ tcp: { port: 22 } }`.
 */
function probeEntrySchema(probes: Registries['probes']): z.ZodType<ProbeEntry> {
  const kinds = Object.keys(probes)
  const nameOnlySchema = z.enum(kinds).superRefine((kind, context) => {
    // A bare probe name, such as `icmp`, uses the default settings. Reject it if the probe has required settings.
    const parsed = (probes[kind] as Registries['probes'][string]).schema.safeParse({}, { error: defaultIssueMessage })
    const issue = parsed.error?.issues[0]
    if (issue === undefined) return
    const issueText = `\`${issue.path.join('.')}\`: ${issue.message}`
    context.addIssue({
      code: 'custom',
      message: `a \`${kind}\` probe requires settings, written as { ${kind}: { ... } }; ${issueText}`,
    })
  })
  const shape = Object.fromEntries(
    kinds.map((kind) => [kind, (probes[kind] as Registries['probes'][string]).schema.optional()]),
  )
  const withSettingsSchema = z
    .strictObject(shape)
    .refine((entry) => Object.keys(entry).length === 1, {
      error: 'each list entry must contain exactly one probe type',
      // Skip this check if the entry already has an error, so that an unknown kind of probe is not reported twice.
      when: ({ issues }) => issues.length === 0,
    })
    .meta({ minProperties: 1, maxProperties: 1 })
  return z.union([nameOnlySchema, withSettingsSchema]) as unknown as z.ZodType<ProbeEntry>
}

/** Returns the schema of a `probes` list. `fallback` lists the probe kinds to use if the key is omitted. */
export function probeListSchema(probes: Registries['probes'], fallback: readonly string[]) {
  return z
    .array(probeEntrySchema(probes))
    .min(1, 'expected at least one probe')
    .max(MAX_PROBES)
    .prefault(fallback.filter((kind) => Object.hasOwn(probes, kind)))
}

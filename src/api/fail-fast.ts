import { z } from 'zod'

// Zod collects an issue for every invalid field of every item, so a few megabytes of invalid items exhaust the heap.
// These schemas are for files that others may have written, and stop at the first invalid item.

export function failFastArray<Item>(schema: z.ZodType<Item>, maxLength = Number.POSITIVE_INFINITY) {
  return z
    .array(z.unknown())
    .max(maxLength)
    .transform((items, context) => parseEntries(items.entries(), schema, context).map(([, item]) => item))
}

export function failFastRecord<Item>(schema: z.ZodType<Item>) {
  return z
    .record(z.string(), z.unknown())
    .transform((record, context) => Object.fromEntries(parseEntries(Object.entries(record), schema, context)))
}

function parseEntries<Key extends PropertyKey, Item>(
  entries: Iterable<[Key, unknown]>,
  schema: z.ZodType<Item>,
  context: z.RefinementCtx,
): [Key, Item][] {
  const parsedEntries: [Key, Item][] = []
  for (const [key, value] of entries) {
    const parsed = schema.safeParse(value)
    if (!parsed.success) {
      for (const { path, message } of parsed.error.issues)
        context.addIssue({ code: 'custom', path: [key, ...path], message })
      return []
    }
    parsedEntries.push([key, parsed.data])
  }
  return parsedEntries
}

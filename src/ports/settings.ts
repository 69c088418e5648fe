import type { z } from 'zod'

/**
 * The schema of a driver's configuration: a strict object in which every key has a description. Durations are parsed to
 * milliseconds.
 */
export type SettingsSchema<Settings> = z.ZodObject & z.ZodType<Settings>

/** The output type of a schema. A secret is any value with a `reveal` method, because it may come from a short URL. */
export type SettingsOf<Schema extends z.ZodType> = WithRevealableSecrets<z.output<Schema>>

type WithRevealableSecrets<Value> = Value extends { reveal(): string }
  ? { reveal(): string }
  : { readonly [Key in keyof Value]: WithRevealableSecrets<Value[Key]> }

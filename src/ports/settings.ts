import type { z } from 'zod'

/**
 * The schema of a driver's configuration: a strict object in which every key has a description. Durations are parsed to
 * milliseconds.
 */
export type SettingsSchema<Settings> = z.ZodObject & z.ZodType<Settings>

/**
 * The type of the settings that a schema produces. Secrets are typed as any value with a `reveal` method, because they
 * may be extracted from a channel URL instead of being configured directly.
 */
export type InferSettings<Schema extends z.ZodType> = WithRevealableSecrets<z.output<Schema>>

type WithRevealableSecrets<Value> = Value extends { reveal(): string }
  ? { reveal(): string }
  : { readonly [Key in keyof Value]: WithRevealableSecrets<Value[Key]> }

import type { z } from 'zod'

/**
 * The schema of a driver's configuration: a strict object in which every key has a description. Durations are parsed to
 * milliseconds.
 */
export type SettingsSchema<Settings> = z.ZodObject & z.ZodType<Settings>

/**
 * The settings type that a schema produces. A secret is typed as any object with a `reveal` method. This allows a
 * secret to come from a channel URL instead of its own configuration key.
 */
export type InferSettings<Schema extends z.ZodType> = WithRevealableSecrets<z.output<Schema>>

type WithRevealableSecrets<Value> = Value extends { reveal(): string }
  ? { reveal(): string }
  : { readonly [Key in keyof Value]: WithRevealableSecrets<Value[Key]> }

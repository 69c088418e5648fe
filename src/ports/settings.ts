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

/**
 * A setting that names a server: a host name, an IP address, or an http or https URL, which may be a secret. Undefined
 * stands for an optional setting that is not set.
 */
export type ServerSetting = string | { reveal(): string } | undefined

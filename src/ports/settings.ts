import type { z } from 'zod'

/** A driver's keys in the configuration: a strict object, every key described. Durations come out as milliseconds. */
export type SettingsSchema<Settings> = z.ZodObject & z.ZodType<Settings>

/** What a schema yields, read-only. A secret is anything that can be revealed, since it may come from a short URL. */
export type SettingsOf<Schema extends z.ZodType> = Loosened<z.output<Schema>>

type Loosened<Value> = Value extends { reveal(): string }
  ? { reveal(): string }
  : { readonly [Key in keyof Value]: Loosened<Value[Key]> }

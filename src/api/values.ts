import { z } from 'zod'
import { DAY_MS } from '../core/time.ts'

export const isoTimestampSchema = z.iso.datetime().describe('a timestamp in UTC')

/**
 * A time in the past. `at` is for display. `agoMs` comes from the monotonic clock, so it stays correct if the wall
 * clock jumps.
 */
export const pastTimeSchema = z.object({
  at: isoTimestampSchema,
  agoMs: z.number().describe('milliseconds elapsed since `at`'),
})
export type PastTime = z.infer<typeof pastTimeSchema>

export const futureTimeSchema = z.object({
  at: isoTimestampSchema,
  inMs: z.number().describe('milliseconds remaining until `at`; negative if overdue'),
})
export type FutureTime = z.infer<typeof futureTimeSchema>

/**
 * The name of the caller for the event history, such as `cli:root`. The name is not verified on the Unix socket. On the
 * HTTP port, the server derives it from the login.
 */
export const callerNameSchema = z
  .string()
  .regex(/^[\w.:@-]{1,64}$/, 'expected 1 to 64 letters, digits or the characters . : @ _ -')

const SINGLE_LINE_PATTERN = /^\P{Cc}*$/u
const SINGLE_LINE_MESSAGE = 'expected a single line of text'

/**
 * Returns a schema for one line of text. Control characters are rejected, because they would end up in tables and logs.
 */
export const singleLineString = (max: number) =>
  z.string().min(1).max(max).regex(SINGLE_LINE_PATTERN, SINGLE_LINE_MESSAGE)

export const commentSchema = z.string().max(500).regex(SINGLE_LINE_PATTERN, SINGLE_LINE_MESSAGE).default('')

export const durationMsSchema = z
  .int()
  .min(1000)
  .max(366 * DAY_MS)

export const siteProblemSchema = z.object({
  severity: z.enum(['critical', 'warning']),
  sentence: z.string().describe('a description of the problem'),
})
export type SiteProblem = z.infer<typeof siteProblemSchema>

export const onlyNodeSchema = z.string().optional().describe('the name of the Proxmox node, if the site has only one')

export const countsByNameSchema = z.record(z.string(), z.int())

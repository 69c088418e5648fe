import type { Context } from 'hono'
import type { z } from 'zod'
import { API_ERRORS, type ApiError, type ApiErrorCode } from '../api/errors.ts'
import type { Result } from '../core/result.ts'

export function errorResponse(context: Context, code: ApiErrorCode, sentence: string): Response {
  const body: ApiError = { error: { code, sentence } }
  return context.json(body, API_ERRORS[code][0])
}

export type InputValidationResult<T> = Result<{ value: T }>

/** Validates untrusted input. On failure it returns a message that names the invalid field. */
export function validateInput<T>(schema: z.ZodType<T>, input: unknown): InputValidationResult<T> {
  const result = schema.safeParse(input)
  if (result.success) return { ok: true, value: result.data }
  const messages = result.error.issues.slice(0, 3).map(({ path, message }) => {
    return path.length === 0 ? message : `${path.join('.')}: ${message}`
  })
  return { ok: false, sentence: `${messages.join('; ')}.` }
}

/** Parses and validates the JSON body of a request, or returns an error message. */
export async function parseJsonBody<T>(context: Context, schema: z.ZodType<T>): Promise<InputValidationResult<T>> {
  let body: unknown
  try {
    body = await context.req.json()
  } catch {
    return { ok: false, sentence: 'The request body is not valid JSON.' }
  }
  return validateInput(schema, body)
}

/** Returns the message for an oversized body, with its size (if known) and the limit. */
export function bodyTooLargeMessage(bytes: number | undefined, maxBytes: number): string {
  const max = formatThousands(maxBytes)
  if (bytes === undefined) return `The request body is larger than ${max} bytes`
  return `The request body is ${formatThousands(bytes)} bytes, but the limit is ${max}`
}

/** Formats a number with thousands separators, such as `4,194,304`. */
export function formatThousands(count: number): string {
  return count.toLocaleString('en')
}

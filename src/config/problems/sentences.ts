import type { z } from 'zod'

const EXPECTED_TYPE_MESSAGES: Readonly<Record<string, string>> = {
  string: 'text is expected',
  number: 'a number is expected',
  int: 'a whole number is expected',
  boolean: 'true or false is expected',
  object: 'a map of settings is expected',
  record: 'a map is expected',
  array: 'a list is expected',
}

/** The fallback message for a value that matches no member of a union. */
export const NO_MATCHING_FORMAT = 'this value does not match any accepted format'

/** Returns the message for an issue whose schema defines none. The message never contains the value. */
export function defaultIssueMessage(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      return EXPECTED_TYPE_MESSAGES[issue.expected as string] ?? `${issue.expected} is expected`
    case 'invalid_value':
      return expectedOneOfMessage(issue.values as readonly unknown[])
    case 'too_small':
    case 'too_big':
      return describeBound(issue.code === 'too_small', issue)
    case 'not_multiple_of':
      return `a multiple of ${issue.divisor} is expected`
    case 'invalid_format':
      return 'this value has the wrong format'
    case 'invalid_union':
      return NO_MATCHING_FORMAT
    case 'custom':
      return typeof issue.message === 'string' ? issue.message : 'this value is not valid'
    default:
      return 'this value is not valid'
  }
}

export function expectedOneOfMessage(values: readonly unknown[]): string {
  return values.length === 1 ? `${values[0]} is expected` : `one of ${values.join(', ')} is expected`
}

function describeBound(low: boolean, issue: z.core.$ZodRawIssue): string {
  const limit = Number(low ? issue.minimum : issue.maximum)
  if (issue.origin === 'string')
    return low && limit === 1 ? 'this must not be empty' : `${boundPrefix(low)} ${limit} characters are expected`
  if (issue.origin === 'array')
    return `${boundPrefix(low)} ${limit} ${limit === 1 ? 'entry is' : 'entries are'} expected`
  // Do not print JavaScript's maximum safe integer as a limit, since it would not help the user.
  if (Math.abs(limit) >= Number.MAX_SAFE_INTEGER) return 'a smaller number is expected'
  const exclusive = issue.inclusive === false
  if (exclusive) return `${low ? 'more' : 'less'} than ${limit} is expected`
  return `${boundPrefix(low)} ${limit} is expected`
}

const boundPrefix = (low: boolean) => (low ? 'at least' : 'at most')

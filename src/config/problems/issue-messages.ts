import type { z } from 'zod'

const EXPECTED_TYPE_MESSAGES: Readonly<Record<string, string>> = {
  string: 'expected text',
  number: 'expected a number',
  int: 'expected a whole number',
  boolean: 'expected true or false',
  object: 'expected a map of settings',
  record: 'expected a map',
  array: 'expected a list',
}

/** The fallback message for a value that matches no member of a union. */
export const NO_MATCHING_FORMAT_MESSAGE = 'this value does not match any accepted format'

/**
 * Returns the error message for a zod issue whose schema has no custom message. The message never contains the rejected
 * value.
 */
export function defaultIssueMessage(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      return EXPECTED_TYPE_MESSAGES[issue.expected as string] ?? `expected ${issue.expected}`
    case 'invalid_value':
      return expectedOneOfMessage(issue.values as readonly unknown[])
    case 'too_small':
    case 'too_big':
      return describeBound(issue.code === 'too_small', issue)
    case 'not_multiple_of':
      return `expected a multiple of ${issue.divisor}`
    case 'invalid_format':
      return 'this value has the wrong format'
    case 'invalid_union':
      return NO_MATCHING_FORMAT_MESSAGE
    case 'custom':
      return typeof issue.message === 'string' ? issue.message : 'this value is not valid'
    default:
      return 'this value is not valid'
  }
}

export function expectedOneOfMessage(values: readonly unknown[]): string {
  return values.length === 1 ? `expected ${values[0]}` : `expected one of ${values.join(', ')}`
}

function describeBound(isMinimum: boolean, issue: z.core.$ZodRawIssue): string {
  const limit = Number(isMinimum ? issue.minimum : issue.maximum)
  if (issue.origin === 'string')
    return isMinimum && limit === 1 ? 'must not be empty' : `expected ${boundPrefix(isMinimum)} ${limit} characters`
  if (issue.origin === 'array')
    return `expected ${boundPrefix(isMinimum)} ${limit} ${limit === 1 ? 'entry' : 'entries'}`
  // Do not print JavaScript's maximum safe integer as a limit, since it would not help the user.
  if (Math.abs(limit) >= Number.MAX_SAFE_INTEGER) return 'expected a smaller number'
  const exclusive = issue.inclusive === false
  if (exclusive) return `expected ${isMinimum ? 'more' : 'less'} than ${limit}`
  return `expected ${boundPrefix(isMinimum)} ${limit}`
}

const boundPrefix = (isMinimum: boolean) => (isMinimum ? 'at least' : 'at most')

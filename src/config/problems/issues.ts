import type { z } from 'zod'
import { isRecord } from '../../core/json.ts'
import { findSectionsWithKey, type JsonSchema, listAllowedKeys } from '../json-schema.ts'
import { formatPath, type Path, valueAt } from '../path.ts'
import type { ConfigurationProblem } from '../problem.ts'
import { INLINE_SECRET_MESSAGE, INVALID_ADDRESS_PREFIX, INVALID_DURATION_MESSAGE } from '../values.ts'
import { closestMatch } from './closest-match.ts'
import { expectedOneOfMessage, NO_MATCHING_FORMAT_MESSAGE } from './issue-messages.ts'
import { createProblemAtPath, type ValueSources } from './origins.ts'
import { suggestHostEntry, suggestProbeEntry, suggestReplacementLines } from './suggest-lines.ts'
import { formatYamlLine, suggestSecretReference } from './suggest-values.ts'
import { formatValueForMessage, mayBeSecret } from './value-format.ts'

type Issue = z.core.$ZodIssue
export type IssueContext = { readonly data: unknown; readonly sources: ValueSources; readonly schema: () => JsonSchema }

/** Converts schema issues into problems with positions, values and suggestions. */
export function issuesToProblems(
  issues: readonly Issue[],
  data: unknown,
  sources: ValueSources,
  schema: () => JsonSchema,
): ConfigurationProblem[] {
  const context = { data, sources, schema }
  // If a value has the wrong type, such as a string instead of a list, drop any errors about its length.
  const formatIssuePath = ({ path }: Issue) => formatPath(path as Path)
  const wrongTypePaths = new Set(issues.filter(({ code }) => code === 'invalid_type').map(formatIssuePath))
  const relevantIssues = issues.filter(
    (issue) => !/^too_/.test(issue.code) || !wrongTypePaths.has(formatIssuePath(issue)),
  )
  return relevantIssues.flatMap((issue) => issueToProblems(issue, [], context))
}

function issueToProblems(issue: Issue, base: Path, context: IssueContext): ConfigurationProblem[] {
  const path = [...base, ...(issue.path as Path)]
  const probe = suggestProbeEntry(path, context)
  if (probe !== undefined) {
    const message = 'expected a probe type, or a map with the type as its key and the settings as its value'
    return [createProblem(message, probe.path, context, { replacementLines: [probe.line], showValueType: false })]
  }
  const host = suggestHostEntry(path, context)
  if (host !== undefined) {
    const message = 'each entry needs a `name` key, followed by its settings'
    return [createProblem(message, host.path, context, { replacementLines: host.lines, showValueType: false })]
  }
  const misspelledKey = findMisspelledKey(path, context)
  // If a key is missing because it is misspelled, report only the typo. zod usually reports the typo as a separate
  // issue. It does not do so for a misspelled discriminator (`driver` or `type`), so that case is reported here.
  if (misspelledKey !== undefined)
    return 'discriminator' in issue ? [unknownKeyProblem(misspelledKey, path.slice(0, -1), context)] : []
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKeyProblem(key, path, context))
  if (issue.code === 'invalid_union') {
    if ('discriminator' in issue) return [unknownVariantProblem(issue, path, context)]
    if (issue.message === NO_MATCHING_FORMAT_MESSAGE) return unionIssuesToProblems(issue.errors, path, context)
  }
  return [invalidValueProblem(issue, path, context)]
}

/**
 * Looks for a misspelling of the key at `path` among the unknown keys of the same map. Returns undefined if it finds
 * none, or if the key at `path` is present.
 */
function findMisspelledKey(path: Path, context: IssueContext): string | undefined {
  const [map, key] = [valueAt(context.data, path.slice(0, -1)), path.at(-1)]
  if (!isRecord(map) || typeof key !== 'string' || Object.hasOwn(map, key)) return undefined
  const allowedKeys = listAllowedKeys(context.schema(), context.data, path.slice(0, -1))
  return Object.keys(map).find(
    (candidate) => !allowedKeys.includes(candidate) && suggestKey(candidate, allowedKeys, map) === key,
  )
}

/** Returns the key that the user probably meant, such as `name` for `nam` or `name pve1`. */
function suggestKey(key: string, allowedKeys: readonly string[], map: unknown): string | undefined {
  const [, word = ''] = KEY_WITHOUT_COLON.exec(key) ?? []
  if (allowedKeys.includes(word)) return word
  const synonyms = KEY_SYNONYMS.find(([pattern]) => pattern.test(key.replaceAll(/[-_ ]/g, '')))?.[1]
  return (
    synonyms?.find(
      (candidate) => allowedKeys.includes(candidate) && !(isRecord(map) && Object.hasOwn(map, candidate)),
    ) ?? closestMatch(key, allowedKeys)
  )
}

/** Maps key names from other programs to the equivalent keys in this configuration. The most likely key comes first. */
const KEY_SYNONYMS: readonly [RegExp, readonly string[]][] = [
  [/^(?:host|hostname|fqdn|node)$/i, ['name', 'address', 'server']],
  [/^(?:ip|ipv4|ipv6|ipaddress|addr|url|target)$/i, ['address', 'server']],
  [/^(?:user|login|email|account)$/i, ['username']],
  [/^(?:pass|passwd|pwd|passwort)$/i, ['password']],
  [/^(?:socket|plug|port|number|index)$/i, ['outlet']],
  [/^(?:nodes|servers|machines|targets)$/i, ['hosts']],
  [/^(?:devices|strips|plugs|pdus?|power)$/i, ['powerDevices']],
  [/^(?:type|kind|model)$/i, ['driver']],
  [/^(?:checks?|monitors?)$/i, ['probes']],
  [/^(?:id|title|label|alias)$/i, ['name']],
]

const KEY_WITHOUT_COLON = /^([A-Za-z]+)[ =:]+([^\s[\]{}][^[\]{}]*)$/

/**
 * Returns the problems for a value that matches no member of a union. If a member has the same type as the value (such
 * as string or map), only that member's errors are reported. Otherwise the message lists the accepted forms.
 */
function unionIssuesToProblems(
  issuesByMember: readonly (readonly Issue[])[],
  path: Path,
  context: IssueContext,
): ConfigurationProblem[] {
  const value = valueAt(context.data, path)
  const isString = typeof value === 'string'
  const isTypeMismatch = (issue: Issue) =>
    issue.path.length === 0 && (issue.code === 'invalid_type' || (issue.code === 'invalid_value' && !isString))
  const memberIssues = issuesByMember.find((issues) => !issues.some(isTypeMismatch))
  if (memberIssues !== undefined && value !== null)
    return memberIssues.flatMap((issue) => issueToProblems(issue, path, context))
  const messages = new Set(issuesByMember.flat().map((issue) => describeAlternative(issue.message)))
  messages.delete(NO_MATCHING_FORMAT_MESSAGE)
  const message = messages.size === 0 ? NO_MATCHING_FORMAT_MESSAGE : `expected ${[...messages].join(' or ')}`
  return [createProblem(message, path, context)]
}

/** Turns a union member's error message into a noun phrase for use in a combined message, `expected A or B`. */
function describeAlternative(message: string): string {
  return message === INLINE_SECRET_MESSAGE ? '{ env: NAME } or { file: PATH }' : message.replace(/^expected /, '')
}

/** Maps the path of each removed key to the key that replaces it. */
const REPLACEMENTS_BY_REMOVED_KEY = new Map([['ups.phases', 'stages']])

function unknownKeyProblem(key: string, path: Path, context: IssueContext): ConfigurationProblem {
  const replacement = REPLACEMENTS_BY_REMOVED_KEY.get([...path, key].join('.'))
  if (replacement !== undefined) {
    const message = `\`${key}\` is now called \`${replacement}\`; rename it`
    return createProblemAtPath(context.sources, [...path, key], { message }, 'key')
  }
  const candidates = listAllowedKeys(context.schema(), context.data, path)
  const inProbes = path.at(-2) === 'probes'
  const [, word = '', value] = KEY_WITHOUT_COLON.exec(key) ?? []
  if (candidates.includes(word)) {
    const instead = mayBeSecret([...path, word]) ? {} : { replacementLines: [`${word}: ${value}`] }
    return createProblemAtPath(context.sources, [...path, word], {
      message: 'expected a colon and a space after the key',
      ...instead,
    })
  }
  const suggestion = suggestKey(key, candidates, valueAt(context.data, path))
  const parentSections = suggestion === undefined ? findSectionsWithKey(context.schema(), key) : []
  const message = inProbes ? `unknown probe type \`${key}\`` : `\`${key}\` is not a known key`
  const hint =
    parentSections.length > 0
      ? `; it belongs under \`${parentSections.join('` or `')}\``
      : suggestion === undefined && candidates.length > 0
        ? ` (known: ${candidates.join(', ')})`
        : ''
  return createProblemAtPath(context.sources, [...path, key], { message: message + hint, suggestion }, 'key')
}

function unknownVariantProblem(issue: Issue, path: Path, context: IssueContext): ConfigurationProblem {
  const options = ((issue as { options?: readonly unknown[] }).options ?? []).map(String)
  const value = valueAt(context.data, path)
  if (value === undefined || value === null) {
    return createProblemAtPath(context.sources, path, {
      message: `\`${path.at(-1)}\` is required: ${expectedOneOfMessage(options)}`,
    })
  }
  const message = `unknown ${path.at(-1)}: ${expectedOneOfMessage(options)}`
  return createProblem(message, path, context, {
    suggestion: typeof value === 'string' ? closestMatch(value, options) : undefined,
  })
}

function invalidValueProblem(issue: Issue, path: Path, context: IssueContext): ConfigurationProblem {
  const value = valueAt(context.data, path)
  const replacementLines = suggestReplacementLines(issue, path, context)
  const isNumber = issue.code === 'invalid_type' && issue.expected === 'string' && typeof value === 'number'
  if (isNumber && issue.message !== INVALID_DURATION_MESSAGE && !issue.message.startsWith(INVALID_ADDRESS_PREFIX)) {
    return createProblem(`${issue.message}; put the number in quotes`, path, context, { replacementLines })
  }
  return createProblem(issue.message, path, context, {
    suggestion: replacementLines === undefined ? suggestAllowedValue(issue, value) : undefined,
    replacementLines,
    // Custom validation rules can report an error at an optional key that is not set. Do not call that key "required".
    required: issue.code !== 'custom',
    // Add "found a list" or "found a map" to the message only if the value has the wrong type.
    showValueType: issue.code === 'invalid_type',
  })
}

function suggestAllowedValue(issue: Issue, value: unknown): string | undefined {
  if (issue.code !== 'invalid_value' || typeof value !== 'string') return undefined
  return closestMatch(value, issue.values.map(String))
}

type ProblemDetails = {
  readonly suggestion?: string | undefined
  readonly replacementLines?: readonly string[] | undefined
  readonly required?: boolean
  readonly showValueType?: boolean
}

function createProblem(
  message: string,
  path: Path,
  context: IssueContext,
  details: ProblemDetails = {},
): ConfigurationProblem {
  const { suggestion, replacementLines, required = true, showValueType = true } = details
  const value = valueAt(context.data, path)
  const missing = value === undefined && required && isRecord(valueAt(context.data, path.slice(0, -1)))
  const isSecret = message === INLINE_SECRET_MESSAGE || mayBeSecret(path)
  const displayValue =
    isSecret || (typeof value === 'object' && !showValueType) ? undefined : formatValueForMessage(value)
  const reference = message === INLINE_SECRET_MESSAGE ? suggestSecretReference(value) : undefined
  const prefix = missing ? `\`${path.at(-1)}\` is required: ` : value === null ? 'the value is empty: ' : ''
  return createProblemAtPath(context.sources, path, {
    message: prefix + message,
    value: displayValue,
    ...(isSecret ? {} : { suggestion, replacementLines }),
    ...(reference === undefined ? {} : { replacementLines: [formatYamlLine(path, reference)] }),
  })
}

import { parsePrometheusDuration } from '../duration.ts'
import type { YamlEntry } from '../entry.ts'
import type { FindingCode } from '../finding.ts'
import { findTemplateError, isTemplated } from '../go/template.ts'
import { httpUrlError, parseGoUrl } from '../go/url.ts'
import { isTimeZoneName, validateRange } from './calendar.ts'

/**
 * Describes an invalid value and how to fix it. `message` completes a sentence that starts with the name of the key.
 */
export type ValueProblem = {
  readonly message: string
  readonly remedy: string
  readonly code?: FindingCode
  /**
   * The first Alertmanager version that accepts the value. If unset, the value is invalid regardless of the version.
   */
  readonly minVersion?: string
}

type ValueValidator = (text: string, entry: YamlEntry) => ValueProblem | undefined

const valueProblem = (message: string, remedy: string, code?: FindingCode): ValueProblem => ({
  message,
  remedy,
  code,
})

const DURATION_HINT = 'Specify a duration with a unit, such as 30s, 5m, 4h or 1d12h.'
/** Matches the syntax of Go's `time.ParseDuration`. */
const GO_DURATION = /^[-+]?(?:0|(?:(?:\d+\.?\d*|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+)$/
/** These patterns match the number syntax that gopkg.in/yaml.v2 accepts (resolve.go). */
const INTEGER = /^[-+]?(?:0x[\da-f_]+|0o[0-7_]+|0b[01_]+|\d[\d_]*)$/i
const NUMBER = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i

/** Matches the syntax of Go's `filepath.Match`, which validates the whole pattern even if no file matches. */
const GLOB = /^(?:[^[\\]|\\.|\[\^?(?:(?:\\.|[^\\\]-])(?:-(?:\\.|[^\\\]-]))?)+\])*$/s

const isNumber = (text: string, entry: YamlEntry) => entry.isUnquoted && (INTEGER.test(text) || NUMBER.test(text))

const urlProblem = (error: string | undefined) =>
  error === undefined
    ? undefined
    : valueProblem(
        `is not a valid URL: ${error}`,
        'Specify the full URL, such as http://10.0.0.7:8000/path.',
        'url-invalid',
      )

/** Validators for scalars, keyed by the type names that schemas.ts uses. */
export const VALUE_VALIDATORS: Readonly<Record<string, ValueValidator>> = {
  text: () => undefined,
  any: () => undefined,
  flag: (_, entry) => {
    if (entry.asBoolean() !== undefined) return undefined
    return valueProblem('is not a boolean', 'Use true or false, without quotes.')
  },
  integer: (text, entry) =>
    isNumber(text, entry) ? undefined : valueProblem('is not a number', 'Use a number without quotes.'),
  whole: (text, entry) =>
    isNumber(text, entry) && !text.startsWith('-')
      ? undefined
      : valueProblem('is not a non-negative number', 'Use a number without quotes.'),
  duration: (text) =>
    parsePrometheusDuration(text) === undefined
      ? valueProblem('is not a valid duration', DURATION_HINT, 'duration-invalid')
      : undefined,
  goDuration: (text, entry) =>
    isNumber(text, entry) || GO_DURATION.test(text)
      ? undefined
      : valueProblem('is not a valid duration', 'Specify a duration such as 10s or 1m30s.'),
  timeSpan: (text) =>
    GO_DURATION.test(text)
      ? undefined
      : valueProblem('is not a valid duration', 'Specify a duration such as 30s, 1m30s or 1h.'),
  url: (text) => urlProblem(httpUrlError(text)),
  secretUrl: (text) => (text === '<secret>' ? undefined : urlProblem(httpUrlError(text))),
  anyUrl: (text) => {
    const url = parseGoUrl(text)
    return urlProblem(url.ok ? undefined : url.sentence)
  },
  templateUrl: (text) => {
    if (!isTemplated(text)) return urlProblem(httpUrlError(text))
    const error = findTemplateError(text)
    if (error !== undefined) {
      return valueProblem(
        `is not a valid template: ${error}`,
        'Check the template’s braces and function names. Only Go’s built-in template functions are available in a URL.',
        'url-invalid',
      )
    }
    // Alertmanager versions before 0.31 do not expand templates in a URL.
    return { message: 'is a template', remedy: '', minVersion: '0.31' }
  },
  files: (text) =>
    GLOB.test(text)
      ? undefined
      : valueProblem('is not a valid glob pattern', 'Close each [ with ], or escape a literal bracket as \\[.'),
  hostPort: (text) =>
    text === '' || /^(?:\[[^[\]]*\]|[^:[\]]*):[^:[\]]+$/.test(text)
      ? undefined
      : valueProblem('is not in the form host:port', 'Specify a host and port, such as mail.example.org:587.'),
  tlsVersion: (text) =>
    /^TLS1[0-3]$/.test(text) ? undefined : valueProblem('is not a valid TLS version', 'Use TLS12 or TLS13.'),
  label: (text) => validateLabelName(text),
  location: (text) =>
    isTimeZoneName(text)
      ? undefined
      : valueProblem(
          'is not a valid time zone',
          'Use UTC or a time zone name such as Europe/Berlin, with exact capitalization.',
          'time-interval-invalid',
        ),
  weekdays: (text) => validateCalendarRange(text, 'weekdays'),
  daysOfMonth: (text) => validateCalendarRange(text, 'daysOfMonth'),
  months: (text) => validateCalendarRange(text, 'months'),
  years: (text) => validateCalendarRange(text, 'years'),
}

function validateCalendarRange(text: string, kind: Parameters<typeof validateRange>[1]): ValueProblem | undefined {
  const problem = validateRange(text, kind)
  return problem === undefined ? undefined : valueProblem(problem.message, problem.remedy, 'time-interval-invalid')
}

/** Validates a label name. Since 0.27, any text is valid unless Alertmanager runs in classic mode. */
export function validateLabelName(name: string): ValueProblem | undefined {
  if (/^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name)) return undefined
  if (name === '') return valueProblem('contains an empty label name', 'Specify a label name, such as host.')
  return {
    message: `contains a label name (${name}) with characters other than letters, digits and underscores`,
    remedy: '',
    minVersion: '0.27',
  }
}

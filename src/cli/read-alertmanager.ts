import { checkAlertmanager } from '../clients/alertmanager/check.ts'
import { UnquotedScalar } from '../clients/alertmanager/entry.ts'
import { type ConfigurationProblem, formatProblems } from '../config/problem.ts'
import { explainMistakes, findInvisibleCharacters } from '../config/typos/explain.ts'
import { normalizePastedText } from '../config/typos/normalize.ts'
import { readDocument, type SourceDocument } from '../config/yaml/document.ts'
import type { ScalarConverter } from '../config/yaml/plain-data.ts'
import { isRecord } from '../core/json.ts'
import type { Result } from '../core/result.ts'

type ReadResult = Result<{ source: SourceDocument }>

/** The characters that YAML allows. Alertmanager rejects any other character, wherever it appears. */
const VALID_YAML_CHARACTERS = /^[\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]*$/u

/**
 * Returns the first YAML document in `text`, because Alertmanager ignores any later documents. A carriage return
 * without a line feed is treated as a line break.
 */
function firstDocument(text: string): string {
  const lines = text.replaceAll(/\r(?!\n)/g, '\n').split('\n')
  const startIndex = lines.findIndex((line) => !/^\s*(?:#.*)?$|^%/.test(line))
  const endIndex = lines.findIndex((line, index) => index > startIndex && /^(?:---|\.\.\.)(?:\s|$)/.test(line))
  return endIndex < 0 ? lines.join('\n') : `${lines.slice(0, endIndex).join('\n')}\n`
}

/**
 * Parses an alertmanager.yml file and records the source position of each value. Returns an error message if the file
 * cannot be parsed.
 */
export function parseAlertmanagerYaml(fileText: string, file: string): ReadResult {
  if (!VALID_YAML_CHARACTERS.test(fileText))
    return { ok: false, sentence: `${file} contains a control character, which YAML does not allow.` }
  const text = firstDocument(fileText)
  // An empty file is handled here, because the shared YAML reader's error message is specific to the watchdog's own
  // configuration.
  if (text.replaceAll(/^\s*#.*$/gm, '').trim() === '') return { ok: false, sentence: `${file} is empty.` }
  const { document, problems } = readDocument(text, file, readAlertmanagerScalar)
  if (document === undefined || problems.length > 0 || UNICODE_INDENT_PATTERN.test(text)) {
    return { ok: false, sentence: explainProblems(text, file, problems) }
  }
  const { data } = document
  if (!isRecord(data) || !(Object.hasOwn(data, 'route') || Object.hasOwn(data, 'receivers'))) {
    return {
      ok: false,
      sentence: `${file} is not an Alertmanager configuration: it has neither a route nor receivers.`,
    }
  }
  return { ok: true, source: document }
}

/** Matches indentation made of Unicode spaces, which YAML treats as part of the key. */
const UNICODE_INDENT_PATTERN = /^[ -]*(?! )[\p{Zs}\p{Cf}]\s*[\w-]+:/mu

/** The keys whose values are not secret and may be quoted in messages. */
const NON_SECRET_KEYS = new Set(
  (
    'global templates route routes receiver receivers name match match_re matchers continue group_by group_wait ' +
    'group_interval repeat_interval inhibit_rules source_match source_matchers target_match target_matchers equal ' +
    'time_intervals mute_time_intervals active_time_intervals webhook_configs email_configs send_resolved max_alerts'
  ).split(' '),
)
/** The codes of the findings that a wrongly indented line can cause. */
const STRUCTURE_ERROR_CODES: ReadonlySet<string> = new Set([
  'malformed',
  'key-unknown',
  'key-missing',
  'receiver-undefined',
  'receiver-unnamed',
])
const MAX_DIAGNOSTIC_INPUT_LENGTH = 64 * 1024

/**
 * Explains a syntax error and suggests a corrected line. Invisible characters that break the syntax are reported as
 * errors, because Alertmanager does not remove them before parsing.
 */
function explainProblems(text: string, file: string, problems: readonly ConfigurationProblem[]): string {
  if (text.length > MAX_DIAGNOSTIC_INPUT_LENGTH) return formatProblems(problems)
  const textChecker = {
    parse(candidateText: string) {
      const result = readDocument(candidateText, file, readAlertmanagerScalar)
      return { readable: result.document !== undefined, problems: result.problems }
    },
    /**
     * Validates a suggested fix against both the YAML syntax and Alertmanager's rules. A line may be valid YAML at
     * several indentation levels, although Alertmanager accepts only one of them.
     */
    load(candidateText: string) {
      const { document: source, problems: found } = readDocument(candidateText, file, readAlertmanagerScalar)
      if (source === undefined || found.length > 0) return { readable: source !== undefined, problems: found }
      const { findings } = checkAlertmanager(source, { deadMan: 'Watchdog', relays: [] })
      const structureErrors = findings.filter(({ code }) => STRUCTURE_ERROR_CODES.has(code))
      return {
        readable: true,
        problems: structureErrors.map(({ line = 1, sentence }) => ({ line, path: '', message: sentence })),
      }
    },
  }
  const invisibleCharacterProblem =
    textChecker.parse(normalizePastedText(text)).problems.length === 0
      ? findInvisibleCharacters(text, file, NON_SECRET_KEYS)
      : undefined
  if (invisibleCharacterProblem !== undefined) return formatProblems([invisibleCharacterProblem])
  // Only syntax errors are reported here. `alertmanager check` reports the other problems once the file parses.
  const problemsFound = explainMistakes(text, { file, textChecker, knownKeys: NON_SECRET_KEYS }).filter(
    (problem) => problem.file !== undefined,
  )
  return formatProblems(problemsFound)
}

/**
 * Preserves the source text of an unquoted scalar. Alertmanager's parser (gopkg.in/yaml.v2) converts such a scalar to
 * the type of the setting. For example, `0123` is text in a string setting, and `yes` is true in a boolean setting.
 */
function readAlertmanagerScalar({ value, source, type }: Parameters<ScalarConverter>[0]): unknown {
  if (type !== 'PLAIN') return value
  const text = source ?? ''
  return /^(?:|~|null|Null|NULL)$/.test(text) ? null : new UnquotedScalar(text)
}

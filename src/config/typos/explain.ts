import type { ConfigurationProblem } from '../problem.ts'
import { mayBeSecret } from '../problems/value-format.ts'
import { CODE_FENCE_MESSAGE, type Edit } from './edits.ts'
import { normalizePastedText } from './normalize.ts'
import { fixRecurringMistakes } from './recurring-mistakes.ts'
import { repairMistakes, type TextChecker, type ValidationOutcome } from './repair.ts'

export type ExplainOptions = {
  readonly file: string
  readonly textChecker: TextChecker
  /** The keys that the schema defines. Messages may show their values, unless the key name suggests a secret. */
  readonly knownKeys: ReadonlySet<string>
}

/**
 * Returns the problems in a configuration file. Typos are listed first, each with its corrected line, followed by any
 * other problems. If the YAML cannot be repaired, only the first syntax error is reported, because it usually causes
 * the later ones.
 */
export function explainMistakes(
  text: string,
  { file, textChecker, knownKeys }: ExplainOptions,
): readonly ConfigurationProblem[] {
  const conflictLine = findMergeConflict(text)
  if (conflictLine !== undefined)
    return [{ file, line: conflictLine, column: 1, path: '', message: MERGE_CONFLICT_MESSAGE }]
  const fixed = fixRecurringMistakes(text, textChecker)
  const recurringProblems = fixed.fixes.map(({ additionalOccurrences, ...edit }): ConfigurationProblem => {
    const { message, ...location } = editToProblem(edit, text, file, knownKeys)
    const countSuffix =
      additionalOccurrences === 0
        ? ''
        : additionalOccurrences === 1
          ? ' (also on 1 other line)'
          : ` (also on ${additionalOccurrences} other lines)`
    return { ...location, message: message + countSuffix }
  })
  const { edits, checkResult } = repairMistakes(fixed.text, textChecker)
  const typoProblems = edits.map((edit) => editToProblem(edit, fixed.text, file, knownKeys))
  return [...recurringProblems, ...typoProblems, ...remainingProblems(checkResult)]
}

const MERGE_CONFLICT_MESSAGE =
  'the file has an unresolved Git merge conflict here; keep one version, and delete the <<<, === and >>> lines'

/** Returns the line number of an unresolved Git merge conflict, if there is one. */
function findMergeConflict(text: string): number | undefined {
  const lines = text.split('\n')
  const index = lines.findIndex((line) => /^<{7}(?: |$)/.test(line))
  return index >= 0 && lines.some((line) => /^>{7}(?: |$)/.test(line)) ? index + 1 : undefined
}

function remainingProblems({ readable, problems }: ValidationOutcome): readonly ConfigurationProblem[] {
  return readable ? problems : problems.slice(0, 1)
}

function editToProblem(
  { index, line, description }: Edit,
  text: string,
  file: string,
  knownKeys: ReadonlySet<string>,
): ConfigurationProblem {
  const originalLine = text.split('\n')[index] ?? ''
  const column = originalLine.length - originalLine.trimStart().length + 1
  const message =
    line === '' || line.trim().startsWith('#')
      ? description
      : `${description}; write \`${redactLine(line, knownKeys)}\``
  return { file, line: index + 1, column, path: '', message }
}

const INVISIBLE_CHARACTERS_MESSAGE =
  'this line contains invisible or look-alike characters, probably pasted from a web page or word processor'

/**
 * Returns a problem for the first line with invisible or look-alike characters, or undefined if there is none. It is
 * meant for callers that parse the text without calling `normalizePastedText` first.
 */
export function findInvisibleCharacters(
  text: string,
  file: string,
  knownKeys: ReadonlySet<string>,
): ConfigurationProblem | undefined {
  const normalizedLines = normalizePastedText(text).split('\n')
  const index = text.split(/\r\n?|\n/).findIndex((line, lineIndex) => line !== normalizedLines[lineIndex])
  if (index < 0) return undefined
  const line = normalizedLines[index] ?? ''
  return editToProblem(
    { index, line, description: line === '' ? CODE_FENCE_MESSAGE : INVISIBLE_CHARACTERS_MESSAGE },
    text,
    file,
    knownKeys,
  )
}

const MAX_SHOWN_LENGTH = 120
const KEY_PATTERN = /(?<=^|[\s{,])["']?([\w.-]+)["']?\s*:(?=\s|$)/g
/** Matches the keys whose values are notification URLs or topics, which contain a secret. */
const SECRET_URL_KEY_PATTERN = /^(?:url|webhook|topic)$/
/**
 * Matches words that suggest a secret. The pattern is applied to values as well as keys. After a syntax error, YAML may
 * merge the next line into a value, and that line may hold a password.
 */
const SECRET_WORD_PATTERN = /pass|secret|token|credential|community/i

/**
 * Redacts a line for use in a message. Everything from the first unknown key or secret value onward is replaced with
 * dots. Unrecognized text is hidden too, because a typo may have separated a password from its key.
 */
function redactLine(line: string, knownKeys: ReadonlySet<string>): string {
  const code = line.replace(/\s+#.*$/, '').trimEnd()
  const start = /^\s*(?:- +)*[[{\s]*/.exec(code)?.[0].length ?? 0
  const keys = [...code.matchAll(KEY_PATTERN)]
  if (keys.length === 0 && !/[^\s[\]{},]/.test(code.slice(start))) return code
  if (keys[0]?.index !== start) return `${code.slice(0, start)}...`
  const isSecret = (key: string) => mayBeSecret([key]) || SECRET_URL_KEY_PATTERN.test(key)
  const firstRedactedKey = keys.find(([, key = '']) => !knownKeys.has(key) || isSecret(key))
  const cutIndex =
    firstRedactedKey === undefined
      ? code.length
      : firstRedactedKey.index + (knownKeys.has(firstRedactedKey[1] ?? '') ? firstRedactedKey[0].length : 0)
  const secretWordIndex = SECRET_WORD_PATTERN.exec(code.slice(0, firstRedactedKey?.index))?.index ?? cutIndex
  const visibleText = code.slice(0, Math.min(cutIndex, secretWordIndex, MAX_SHOWN_LENGTH))
  return visibleText === code ? code : `${visibleText}${/\s$/.test(visibleText) ? '' : ' '}...`
}

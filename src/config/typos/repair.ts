import type { ConfigurationProblem } from '../problem.ts'
import { INVALID_YAML_PREFIX } from '../yaml/error-messages.ts'
import { candidateEdits, closeBrackets, type Edit, UNBALANCED_DELIMITERS_MESSAGE } from './edits.ts'

/**
 * The result of checking the text of a configuration file. `readable` is true if it could be parsed as a YAML document.
 */
export type ValidationOutcome = { readonly readable: boolean; readonly problems: readonly ConfigurationProblem[] }
/**
 * Checks the text of a configuration file. `parse` reports only YAML syntax errors, and `load` reports all problems.
 */
export type TextChecker = { parse(text: string): ValidationOutcome; load(text: string): ValidationOutcome }

export type RepairResult = { readonly edits: readonly Edit[]; readonly checkResult: ValidationOutcome }
type RepairStep = { readonly edit: Edit; readonly lines: readonly string[]; readonly checkResult: ValidationOutcome }

const MAX_EDITS = 6
const SEARCH_LINES_BEFORE_ERROR = 20
const SEARCH_LINES_AFTER_ERROR = 3
/**
 * The maximum number of characters to parse in total while searching for repairs. Parsing this many takes a fraction of
 * a second on a small machine.
 */
const MAX_PARSED_CHARACTERS = 150_000
type ParseBudget = { remainingCharacters: number }

/**
 * Searches for single-line edits that repair the file. A suggested edit is usually more helpful than the YAML parser's
 * error message.
 *
 * Syntax errors are fixed first. Once the YAML is valid, an edit is accepted only if it removes a problem and adds
 * none. Returns no edits if the syntax errors cannot all be fixed.
 */
export function repairMistakes(text: string, checker: TextChecker): RepairResult {
  const initialResult = checker.load(text)
  const budget = { remainingCharacters: MAX_PARSED_CHARACTERS }
  const edits: Edit[] = []
  let lines: readonly string[] = text.split('\n')
  let checkResult = initialResult
  while (edits.length < MAX_EDITS && checkResult.problems.length > 0) {
    const step = isValidYaml(checkResult)
      ? findStructureFix(lines, checkResult, checker, budget)
      : findSyntaxFix(lines, checkResult, checker, budget)
    if (step === undefined) break
    edits.push(step.edit)
    lines = step.lines
    checkResult = step.checkResult
  }
  return isValidYaml(checkResult) ? { edits, checkResult } : { edits: [], checkResult: initialResult }
}

/**
 * Returns the best edit for the first YAML syntax error, or undefined if no edit helps. The best edit is the one that
 * leaves the fewest problems in the file.
 */
function findSyntaxFix(
  lines: readonly string[],
  current: ValidationOutcome,
  checker: TextChecker,
  budget: ParseBudget,
): RepairStep | undefined {
  const errorLine = firstProblemLine(current)
  let best: RepairStep | undefined
  for (const edit of likelyEdits(lines, errorLine - 1)) {
    if (
      best !== undefined &&
      isValidYaml(best.checkResult) &&
      Math.abs(edit.index - best.edit.index) > SEARCH_LINES_AFTER_ERROR
    )
      break
    const edited = lines.with(edit.index, edit.line)
    const [from, to] = findSectionRange(edited, edit.index)
    const section = edited.slice(from, to).join('\n')
    if (!consumeBudget(budget, section.length)) break
    // Check the edited section first, because that is cheaper than loading the whole file and most candidate edits fix
    // nothing.
    const sectionResult = checker.parse(section)
    if (!sectionResult.readable && from + firstProblemLine(sectionResult) <= Math.max(errorLine, edit.index + 1))
      continue
    const editedText = edited.join('\n')
    if (!consumeBudget(budget, 2 * editedText.length)) break
    const editedResult = checker.load(editedText)
    const parsesFurther =
      isValidYaml(editedResult) || firstProblemLine(editedResult) > Math.max(errorLine, edit.index + 1)
    // Reject the edit if parsing gets no further than before, or if the edited line still has a problem.
    if (!parsesFurther || editedResult.problems.some(({ line }) => line === edit.index + 1)) continue
    if (best === undefined || problemScore(editedResult) < problemScore(best.checkResult))
      best = { edit, lines: edited, checkResult: editedResult }
    if (editedResult.problems.length === 0) break
  }
  return best
}

/**
 * Yields candidate edits for a syntax error at `errorLine`. An unclosed quote or bracket can cause an error much later,
 * so every line up to the error is checked for one. Other edits are tried only near the error.
 */
function* likelyEdits(lines: readonly string[], errorLine: number): Generator<Edit> {
  for (const [index, line] of lines.slice(0, errorLine + 1).entries()) {
    const closed = closeBrackets(line)
    if (closed !== line) yield { index, line: closed, description: UNBALANCED_DELIMITERS_MESSAGE }
  }
  const from = Math.min(errorLine + SEARCH_LINES_AFTER_ERROR, lines.length - 1)
  const order = [errorLine, errorLine - 1]
  for (let index = from; index >= Math.max(0, errorLine - SEARCH_LINES_BEFORE_ERROR); index -= 1) order.push(index)
  for (const index of new Set(order)) if (index >= 0) yield* candidateEdits(lines, index)
}

/** Matches error messages that point to a misplaced line or two merged lines, rather than an invalid value. */
const STRUCTURE_ERROR_PATTERN =
  /is not a known key|appears twice|the probe .+ is listed twice|is listed twice for |` is required|a (?:list|map)\b/
const MAX_CANDIDATE_LINES = 8

/**
 * Returns an edit that fixes a structural mistake in valid YAML, such as a list entry without its dash. Returns
 * undefined if no such edit is found.
 */
function findStructureFix(
  lines: readonly string[],
  current: ValidationOutcome,
  checker: TextChecker,
  budget: ParseBudget,
): RepairStep | undefined {
  const previousKeys = new Set(current.problems.map(problemKey))
  const structureProblems = current.problems.filter(({ message, value = '', suggestion, replacementLines }) => {
    const hasSuggestion = suggestion !== undefined || (replacementLines !== undefined && value !== 'a map')
    return !hasSuggestion && (STRUCTURE_ERROR_PATTERN.test(message) || /\s\S+:/.test(value))
  })
  const candidateIndexes = structureProblems.flatMap(({ line }) =>
    line === undefined ? [] : [line - 1, line - 2, line],
  )
  for (const index of [...new Set(candidateIndexes)].slice(0, MAX_CANDIDATE_LINES)) {
    for (const edit of candidateEdits(lines, index)) {
      const edited = lines.with(index, edit.line)
      const editedText = edited.join('\n')
      if (!consumeBudget(budget, 2 * editedText.length)) return undefined
      const editedResult = checker.load(editedText)
      const isBetter =
        editedResult.problems.length < previousKeys.size &&
        editedResult.problems.every((problem) => previousKeys.has(problemKey(problem)))
      // Accept the edit only if its section has no errors left. A remaining error could hide new ones, because
      // validation may skip the rest of the section.
      const [from, to] = findSectionRange(edited, index)
      const isSectionValid = !editedResult.problems.some(({ line = 0 }) => line > from && line <= to)
      if (editedResult.readable && isBetter && isSectionValid) return { edit, lines: edited, checkResult: editedResult }
    }
  }
  return undefined
}

/** Returns the start (inclusive) and end (exclusive) of the top-level section that contains the line. */
function findSectionRange(lines: readonly string[], index: number): [number, number] {
  const startsSection = (line: string) => /^[^\s#-]/.test(line)
  const from = lines.findLastIndex((line, at) => at <= index && startsSection(line))
  const to = lines.findIndex((line, at) => at > index && startsSection(line))
  return [Math.max(from, 0), to < 0 ? lines.length : to]
}

/**
 * Reports whether an edit reduced the problems in the file. If the file was already valid YAML, the edit must not add a
 * new problem.
 */
export function isImprovement(editedResult: ValidationOutcome, before: ValidationOutcome): boolean {
  const previousKeys = new Set(before.problems.map(problemKey))
  return (
    problemScore(editedResult) < problemScore(before) &&
    (!isValidYaml(before) || editedResult.problems.every((problem) => previousKeys.has(problemKey(problem))))
  )
}

const isValidYaml = ({ problems }: ValidationOutcome) =>
  !problems.some(({ message }) => message.startsWith(INVALID_YAML_PREFIX))
const firstProblemLine = ({ problems }: ValidationOutcome) => Math.min(...problems.map(({ line }) => line ?? 1))
/**
 * Returns a score for a check result, where lower is better. Invalid YAML gets a large penalty, because a syntax error
 * hides any other problems in the file.
 */
const problemScore = (result: ValidationOutcome) =>
  result.problems.length + (isValidYaml(result) ? 0 : 1000 - firstProblemLine(result) / 1000)
const problemKey = ({ line, message }: ConfigurationProblem) => `${line} ${message}`

function consumeBudget(budget: ParseBudget, characters: number): boolean {
  budget.remainingCharacters -= characters
  return budget.remainingCharacters >= 0
}

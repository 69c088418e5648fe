import type { Problem } from '../problem.ts'
import { INVALID_YAML_PREFIX } from '../yaml/sentences.ts'
import { candidateEdits, closeBrackets, type Edit, UNBALANCED_MESSAGE } from './edits.ts'

/** The result of checking a text. `readable` is true if the text could be parsed into a document. */
export type CheckResult = { readonly readable: boolean; readonly problems: readonly Problem[] }
/** Checks a text. `parse` reports only YAML syntax errors, and `load` reports all problems. */
export type TextChecker = { parse(text: string): CheckResult; load(text: string): CheckResult }

export type RepairResult = { readonly edits: readonly Edit[]; readonly judged: CheckResult }
type RepairStep = { readonly edit: Edit; readonly lines: readonly string[]; readonly judged: CheckResult }

const MAX_EDITS = 6
const SEARCH_LINES_BEFORE_ERROR = 20
const SEARCH_LINES_AFTER_ERROR = 3
/** The search parses at most this many characters, which takes a fraction of a second on a small machine. */
const MAX_PARSED_CHARACTERS = 150_000
type ParseBudget = { left: number }

/**
 * Searches for line edits that repair the file, because the YAML parser's own errors rarely help. An edit is accepted
 * only if it removes problems and adds none. No edits are returned if the text remains invalid YAML.
 */
export function repairMistakes(text: string, judge: TextChecker): RepairResult {
  const first = judge.load(text)
  const budget = { left: MAX_PARSED_CHARACTERS }
  const edits: Edit[] = []
  let lines: readonly string[] = text.split('\n')
  let judged = first
  while (edits.length < MAX_EDITS && judged.problems.length > 0) {
    const step = isValidYaml(judged)
      ? findStructureFix(lines, judged, judge, budget)
      : findSyntaxFix(lines, judged, judge, budget)
    if (step === undefined) break
    edits.push(step.edit)
    lines = step.lines
    judged = step.judged
  }
  return isValidYaml(judged) ? { edits, judged } : { edits: [], judged: first }
}

/** Returns the edit that fixes the YAML syntax of the affected section and leaves the fewest problems in the file. */
function findSyntaxFix(
  lines: readonly string[],
  judged: CheckResult,
  judge: TextChecker,
  budget: ParseBudget,
): RepairStep | undefined {
  const brokenAt = firstProblemLine(judged)
  let best: RepairStep | undefined
  for (const edit of likelyEdits(lines, brokenAt - 1)) {
    if (
      best !== undefined &&
      isValidYaml(best.judged) &&
      Math.abs(edit.index - best.edit.index) > SEARCH_LINES_AFTER_ERROR
    )
      break
    const edited = lines.with(edit.index, edit.line)
    const [from, to] = sectionAt(edited, edit.index)
    const section = edited.slice(from, to).join('\n')
    if (!consumeBudget(budget, section.length)) break
    // Check the edited section first, because that is cheaper than loading the whole file and most candidate edits fix
    // nothing.
    const part = judge.parse(section)
    if (!part.readable && from + firstProblemLine(part) <= Math.max(brokenAt, edit.index + 1)) continue
    const changed = edited.join('\n')
    if (!consumeBudget(budget, 2 * changed.length)) break
    const now = judge.load(changed)
    const isFurther = isValidYaml(now) || firstProblemLine(now) > Math.max(brokenAt, edit.index + 1)
    // Reject the edit if parsing gets no further than before, or if the edited line still has a problem.
    if (!isFurther || now.problems.some(({ line }) => line === edit.index + 1)) continue
    if (best === undefined || problemScore(now) < problemScore(best.judged)) best = { edit, lines: edited, judged: now }
    if (now.problems.length === 0) break
  }
  return best
}

/**
 * Yields candidate edits. An unclosed quote or bracket causes an error far below it, while other mistakes are close to
 * the error.
 */
function* likelyEdits(lines: readonly string[], brokenAt: number): Generator<Edit> {
  for (const [index, line] of lines.slice(0, brokenAt + 1).entries()) {
    const closed = closeBrackets(line)
    if (closed !== line) yield { index, line: closed, words: UNBALANCED_MESSAGE }
  }
  const from = Math.min(brokenAt + SEARCH_LINES_AFTER_ERROR, lines.length - 1)
  const order = [brokenAt, brokenAt - 1]
  for (let index = from; index >= Math.max(0, brokenAt - SEARCH_LINES_BEFORE_ERROR); index -= 1) order.push(index)
  for (const index of new Set(order)) if (index >= 0) yield* candidateEdits(lines, index)
}

/** Matches the messages caused by a misplaced or merged line, as opposed to a bad value. */
const STRUCTURE_ERROR_PATTERN = /is not a known key|is given twice|is required|a (?:list|map)\b/
const MAX_CANDIDATE_LINES = 8

/**
 * Looks for an edit to a file that is valid YAML but has the wrong structure, such as a list entry without its dash.
 */
function findStructureFix(
  lines: readonly string[],
  judged: CheckResult,
  judge: TextChecker,
  budget: ParseBudget,
): RepairStep | undefined {
  const before = new Set(judged.problems.map(problemKey))
  const misplaced = judged.problems.filter(({ message, value = '', suggestion, instead }) => {
    const isUnderstood = suggestion !== undefined || (instead !== undefined && value !== 'a map')
    return !isUnderstood && (STRUCTURE_ERROR_PATTERN.test(message) || /\s\S+:/.test(value))
  })
  const places = misplaced.flatMap(({ line }) => (line === undefined ? [] : [line - 1, line - 2, line]))
  for (const index of [...new Set(places)].slice(0, MAX_CANDIDATE_LINES)) {
    for (const edit of candidateEdits(lines, index)) {
      const edited = lines.with(index, edit.line)
      const changed = edited.join('\n')
      if (!consumeBudget(budget, 2 * changed.length)) return undefined
      const now = judge.load(changed)
      const isBetter = now.problems.length < before.size && now.problems.every((one) => before.has(problemKey(one)))
      // Require that the whole section has no errors, because an earlier error may prevent the rest of it from being
      // validated.
      const [from, to] = sectionAt(edited, index)
      const isHealthy = !now.problems.some(({ line = 0 }) => line > from && line <= to)
      if (now.readable && isBetter && isHealthy) return { edit, lines: edited, judged: now }
    }
  }
  return undefined
}

/** Returns the start (inclusive) and end (exclusive) of the top-level section that contains the line. */
function sectionAt(lines: readonly string[], index: number): [number, number] {
  const begins = (line: string) => /^[^\s#-]/.test(line)
  const from = lines.findLastIndex((line, at) => at <= index && begins(line))
  const to = lines.findIndex((line, at) => at > index && begins(line))
  return [Math.max(from, 0), to < 0 ? lines.length : to]
}

/**
 * Reports whether an edit reduced the problems in the file. If the file was already valid YAML, the edit must not add a
 * new problem.
 */
export function isImprovement(now: CheckResult, before: CheckResult): boolean {
  const known = new Set(before.problems.map(problemKey))
  return (
    problemScore(now) < problemScore(before) &&
    (!isValidYaml(before) || now.problems.every((one) => known.has(problemKey(one))))
  )
}

const isValidYaml = ({ problems }: CheckResult) =>
  !problems.some(({ message }) => message.startsWith(INVALID_YAML_PREFIX))
const firstProblemLine = ({ problems }: CheckResult) => Math.min(...problems.map(({ line }) => line ?? 1))
/**
 * Returns a score for a check result, where lower is better. Invalid YAML scores worst, because its other problems are
 * still unknown.
 */
const problemScore = (judged: CheckResult) =>
  judged.problems.length + (isValidYaml(judged) ? 0 : 1000 - firstProblemLine(judged) / 1000)
const problemKey = ({ line, message }: Problem) => `${line} ${message}`

function consumeBudget(budget: ParseBudget, characters: number): boolean {
  budget.left -= characters
  return budget.left >= 0
}

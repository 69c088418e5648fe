import type { Problem } from '../problem.ts'
import { asSeen } from './as-seen.ts'
import { type Edit, FENCE_WORDS } from './edits.ts'
import { fixSlips, type Judge, type Judged } from './find.ts'
import { fixHabits } from './habits.ts'
import { shownLine } from './shown-line.ts'

export type Explaining = {
  readonly file: string
  readonly judge: Judge
  /** Keys whose values may be repeated in a message, where nothing else says that they are secret. */
  readonly knownKeys: ReadonlySet<string>
}

/**
 * What is wrong with a text, as the lines to write: one problem for each slip, and after those what is wrong beside them.
 * Where no slip is found, the first thing that keeps it from being YAML: the others mostly follow from it.
 */
export function explainSlips(text: string, { file, judge, knownKeys }: Explaining): readonly Problem[] {
  const merge = mergeLeftIn(text)
  if (merge !== undefined) return [{ file, line: merge, column: 1, path: '', message: MERGE_WORDS }]
  const fixed = fixHabits(text, judge)
  const habits = fixed.habits.map(({ more, ...edit }): Problem => {
    const { message, ...place } = slipProblem(edit, text, file, knownKeys)
    const others = more === 0 ? '' : more === 1 ? ' (likewise in another line)' : ` (likewise in ${more} other lines)`
    return { ...place, message: message + others }
  })
  const { edits, judged } = fixSlips(fixed.text, judge)
  const slips = edits.map((edit) => slipProblem(edit, fixed.text, file, knownKeys))
  return [...habits, ...slips, ...rest(judged)]
}

const MERGE_WORDS =
  'two versions of the file meet here that git could not merge; keep one of them, and delete the lines of <<<, === and >>>'

/** The line where git left both versions. */
function mergeLeftIn(text: string): number | undefined {
  const lines = text.split('\n')
  const index = lines.findIndex((line) => /^<{7}(?: |$)/.test(line))
  return index >= 0 && lines.some((line) => /^>{7}(?: |$)/.test(line)) ? index + 1 : undefined
}

function rest({ readable, problems }: Judged): readonly Problem[] {
  return readable ? problems : problems.slice(0, 1)
}

function slipProblem({ index, line, words }: Edit, text: string, file: string, known: ReadonlySet<string>): Problem {
  const before = text.split('\n')[index] ?? ''
  const column = before.length - before.trimStart().length + 1
  const message = line === '' || line.trim().startsWith('#') ? words : `${words}; write \`${shownLine(line, known)}\``
  return { file, line: index + 1, column, path: '', message }
}

const UNSEEN_WORDS =
  'this line holds blanks or characters that no keyboard has, as web pages and word processors put them into a text'

/** The first line that looks right and is not: for a reader that takes a text as it is written. */
export function unseenProblem(text: string, file: string, knownKeys: ReadonlySet<string>): Problem | undefined {
  const seen = asSeen(text).split('\n')
  const index = text.split(/\r\n?|\n/).findIndex((line, at) => line !== seen[at])
  if (index < 0) return undefined
  const line = seen[index] ?? ''
  return slipProblem({ index, line, words: line === '' ? FENCE_WORDS : UNSEEN_WORDS }, text, file, knownKeys)
}

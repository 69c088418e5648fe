/** An error in the configuration. It never contains the value of a secret. */
export type ConfigurationProblem = {
  /**
   * The name of the configuration file, or `environment` for a problem with an environment variable. It is undefined if
   * the problem has no specific source.
   */
  readonly file?: string
  /** The line and column start at 1. Either both are set or neither is. */
  readonly line?: number
  readonly column?: number
  /**
   * A key path such as `hosts[1].power[0].outlet`, or a variable name. It is empty for a problem with the whole file.
   */
  readonly path: string
  /** The offending value, shortened. It is omitted if it could be a secret or is not a scalar. */
  readonly value?: string
  readonly message: string
  readonly suggestion?: string
  /** The suggested replacement, as lines of YAML. */
  readonly replacementLines?: readonly string[]
}

/** A warning about a configuration that loaded successfully. */
export type Warning = { readonly code: string; readonly sentence: string }

const MAX_PROBLEMS_SHOWN = 50

/** Formats a problem on one line as `FILE:LINE:COL: path: message (found VALUE)`, followed by any suggestion. */
export function formatProblem(problem: ConfigurationProblem): string {
  const position = problem.line === undefined ? '' : `:${problem.line}:${problem.column ?? 1}`
  const parts = [
    problem.file === undefined ? '' : `${problem.file}${position}: `,
    problem.path === '' ? '' : `${problem.path}: `,
    problem.message,
    problem.value === undefined ? '' : ` (found ${problem.value})`,
    problem.suggestion === undefined ? '' : `; did you mean "${problem.suggestion}"?`,
    problem.replacementLines === undefined
      ? ''
      : `; write ${problem.replacementLines.map((line) => `\`${line}\``).join(' and ')}`,
  ]
  return parts.join('')
}

/** Formats the problems one per line, and truncates a very long list. */
export function formatProblems(problems: readonly ConfigurationProblem[]): string {
  const lines = problems.slice(0, MAX_PROBLEMS_SHOWN).map(formatProblem)
  const omittedCount = problems.length - MAX_PROBLEMS_SHOWN
  if (omittedCount > 0) lines.push(`... and ${omittedCount} more ${omittedCount === 1 ? 'problem' : 'problems'}`)
  return lines.join('\n')
}

/** Sorts the problems by position and removes duplicates. Problems without a position come last. */
export function sortProblems(problems: readonly ConfigurationProblem[]): ConfigurationProblem[] {
  const sortKey = (problem: ConfigurationProblem) =>
    [problem.line ?? Number.MAX_SAFE_INTEGER, problem.column ?? 0] as const
  const seen = new Set<string>()
  return [...problems]
    .sort((a, b) => sortKey(a)[0] - sortKey(b)[0] || sortKey(a)[1] - sortKey(b)[1])
    .filter((problem) => {
      const key = formatProblem(problem)
      if (seen.has(key)) return false
      seen.add(key)
      return true
    })
}

import { formatPath, type Path } from '../path.ts'
import type { ConfigurationProblem } from '../problem.ts'
import type { Position, SourceDocument } from '../yaml/document.ts'

export const ENVIRONMENT_SOURCE = 'environment'

/** Records which environment variable set each value that did not come from the file. */
export class VariableOrigins {
  readonly #variables = new Map<string, string>()

  set(path: Path, variable: string): void {
    this.#variables.set(formatPath(path), variable)
  }

  /** Returns the variable that set the value at `path` or one of its ancestors. */
  variable(path: Path): string | undefined {
    for (let length = path.length; length > 0; length--) {
      const variable = this.#variables.get(formatPath(path.slice(0, length)))
      if (variable !== undefined) return variable
    }
    return undefined
  }

  /** Returns the variable that set the value at exactly this path. */
  variableAtExactPath(path: Path): string | undefined {
    return this.#variables.get(formatPath(path))
  }
}

/** The sources used to trace a value of the merged configuration back to a line or a variable. */
export type ValueSources = { readonly document?: SourceDocument | undefined; readonly origins: VariableOrigins }

/** Creates a problem that points to the line or variable that set the value at `path`. */
export function createProblemAtPath(
  sources: ValueSources,
  path: Path,
  details: Omit<ConfigurationProblem, 'file' | 'line' | 'column' | 'path'>,
  at: 'key' | 'value' = 'value',
): ConfigurationProblem {
  const variable = sources.origins.variable(path)
  const { document } = sources
  if (variable !== undefined || document === undefined) {
    const pathText = formatPath(path)
    const message = variable === undefined || pathText === '' ? details.message : `${details.message} (${pathText})`
    // Drop the suggested YAML lines, because the value came from an environment variable.
    const { replacementLines: _, ...rest } = details
    return { ...rest, file: ENVIRONMENT_SOURCE, path: variable ?? pathText, message }
  }
  return { ...details, file: document.file, ...document.position(path, at), path: formatPath(path) }
}

/** Describes where a value was set, such as `line 31` or `from HOSTS`, for a message about a conflicting value. */
export function describeLocation(sources: ValueSources, path: Path): string {
  const variable = sources.origins.variable(path)
  if (variable !== undefined) return `from ${variable}`
  const position: Position | undefined = sources.document?.position(path)
  return position === undefined ? 'given' : `line ${position.line}`
}

import { formatPath, type Path } from '../path.ts'
import type { Problem } from '../problem.ts'
import type { Position, SourceDocument } from '../yaml/document.ts'

export const ENVIRONMENT = 'environment'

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
export function problemAt(
  places: ValueSources,
  path: Path,
  found: Omit<Problem, 'file' | 'line' | 'column' | 'path'>,
  at: 'key' | 'value' = 'value',
): Problem {
  const variable = places.origins.variable(path)
  const { document } = places
  if (variable !== undefined || document === undefined) {
    const tail = formatPath(path)
    const message = variable === undefined || tail === '' ? found.message : `${found.message} (${tail})`
    // Drop the suggested YAML lines, because the value came from an environment variable.
    const { instead: _, ...rest } = found
    return { ...rest, file: ENVIRONMENT, path: variable ?? tail, message }
  }
  return { ...found, file: document.file, ...document.position(path, at), path: formatPath(path) }
}

/** Describes where a value was set, such as `line 31` or `from HOSTS`, for a message about a conflicting value. */
export function describeLocation(places: ValueSources, path: Path): string {
  const variable = places.origins.variable(path)
  if (variable !== undefined) return `from ${variable}`
  const position: Position | undefined = places.document?.position(path)
  return position === undefined ? 'given' : `line ${position.line}`
}

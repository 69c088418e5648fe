/** The location of a value in the configuration, as keys and list indexes from the root. */
export type Path = readonly (string | number)[]

/** Formats a path like `hosts[1].power[0].outlet`. */
export function formatPath(path: Path): string {
  let text = ''
  for (const segment of path)
    text += typeof segment === 'number' ? `[${segment}]` : text === '' ? segment : `.${segment}`
  return text
}

/** Returns the value at `path`, or undefined if there is none. Inherited properties are ignored. */
export function valueAt(data: unknown, path: Path): unknown {
  let value = data
  for (const segment of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, segment)) return undefined
    value = (value as Record<string | number, unknown>)[segment]
  }
  return value
}

export function arrayOrEmpty(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

/** The location of a value in the configuration, as keys and list indexes from the root. */
export type Path = readonly (string | number)[]

/** Formats a path like `hosts[1].power[0].outlet`. */
export function formatPath(path: Path): string {
  let text = ''
  for (const step of path) text += typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`
  return text
}

/** Returns the value at `path`, or undefined if there is none. Inherited properties are ignored. */
export function valueAt(data: unknown, path: Path): unknown {
  let value = data
  for (const step of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, step)) return undefined
    value = (value as Record<string | number, unknown>)[step]
  }
  return value
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

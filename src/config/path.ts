/** Where a value sits in the configuration: keys and list indexes from the top. */
export type Path = readonly (string | number)[]

/** `hosts[1].power[0].outlet`. */
export function formatPath(path: Path): string {
  let text = ''
  for (const step of path) text += typeof step === 'number' ? `[${step}]` : text === '' ? step : `.${step}`
  return text
}

/** The value at `path`; undefined where there is none. Own keys only. */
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

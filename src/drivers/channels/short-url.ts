import type { Failure } from '../../core/result.ts'

/** The query parameters of a short URL. */
export type UrlOptions = {
  /** Returns the first non-empty value of the parameter. */
  get(name: string): string | undefined
  all(name: string): readonly string[]
  /** Parses a boolean parameter. Returns `defaultValue` if it is absent, and undefined if it is not a valid boolean. */
  getBoolean(name: string, defaultValue: boolean): boolean | undefined
}

const TRUE_VALUES = new Set(['yes', 'y', 'true', '1'])
const FALSE_VALUES = new Set(['no', 'n', 'false', '0'])

/**
 * Parses the query of a short URL as shoutrrr does. Parameter names are case-insensitive. `names` maps each alias to
 * its canonical name. `ignored` lists shoutrrr options that are accepted but have no effect, such as the title.
 *
 * Returns undefined if the URL has an unknown parameter. Ignoring it would be unsafe, because it could be a privacy
 * setting or part of a secret.
 *
 * See pkg/format/prop_key_resolver.go and format.go in nicholas-fedor/shoutrrr 0.9.1. The parameter names come from the
 * `key` tags in each service's config.
 */
export function parseUrlOptions(
  url: URL,
  names: Readonly<Record<string, string>>,
  ignored: readonly string[],
): UrlOptions | undefined {
  const values = new Map<string, string[]>()
  for (const [rawKey, value] of url.searchParams) {
    const key = rawKey.toLowerCase()
    const name = Object.hasOwn(names, key) ? names[key] : undefined
    if (name === undefined && !ignored.includes(key)) return undefined
    if (name !== undefined && value !== '') values.set(name, [...(values.get(name) ?? []), value])
  }
  const get = (name: string) => values.get(name)?.[0]
  return {
    get,
    all: (name) => values.get(name) ?? [],
    getBoolean: (name, defaultValue) => parseYesNo(get(name) ?? (defaultValue ? 'yes' : 'no')),
  }
}

export function parseYesNo(text: string): boolean | undefined {
  const normalized = text.toLowerCase()
  return TRUE_VALUES.has(normalized) || (FALSE_VALUES.has(normalized) ? false : undefined)
}

/**
 * Returns the failure for an invalid short URL. The error message must not quote any part of the URL, because it may
 * contain secrets.
 */
export function invalidShortUrl(sentence: string): Failure {
  return { ok: false, sentence }
}

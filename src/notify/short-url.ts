import type { Failure } from '../core/result.ts'

/** What follows the `?` of a short URL. */
export type Options = {
  /** The first of that name that says something. */
  get(name: string): string | undefined
  all(name: string): readonly string[]
  /** `usual` where it is not given; undefined where it is neither yes nor no. */
  isYes(name: string, usual: boolean): boolean | undefined
}

const YES = new Set(['yes', 'y', 'true', '1'])
const NO = new Set(['no', 'n', 'false', '0'])

/**
 * The options of a short URL as shoutrrr reads them: in any letter case, and some by several names (`names`: written name
 * -> the name that it is asked for by). `ignored`: what shoutrrr lets one say that our messages decide by themselves, such
 * as their title; it may stand there, and changes nothing. Undefined where there is anything else: it may be what keeps a
 * message private, or a part of a secret. Source: pkg/format/prop_key_resolver.go and format.go of nicholas-fedor/shoutrrr
 * 0.9.1; the names are the `key` tags of each service's config.
 */
export function optionsOf(
  url: URL,
  names: Readonly<Record<string, string>>,
  ignored: readonly string[],
): Options | undefined {
  const given = new Map<string, string[]>()
  for (const [written, value] of url.searchParams) {
    const key = written.toLowerCase()
    const name = Object.hasOwn(names, key) ? names[key] : undefined
    if (name === undefined && !ignored.includes(key)) return undefined
    if (name !== undefined && value !== '') given.set(name, [...(given.get(name) ?? []), value])
  }
  const get = (name: string) => given.get(name)?.[0]
  return {
    get,
    all: (name) => given.get(name) ?? [],
    isYes: (name, usual) => yesOrNo(get(name) ?? (usual ? 'yes' : 'no')),
  }
}

export function yesOrNo(text: string): boolean | undefined {
  const word = text.toLowerCase()
  return YES.has(word) || (NO.has(word) ? false : undefined)
}

/** Why a short URL cannot be used. The sentence repeats nothing of it. */
export function wrong(sentence: string): Failure {
  return { ok: false, sentence }
}

import type { Result } from '../core/result.ts'

// The grammar and the defaults are those of github.com/distribution/reference (regexp.go, normalize.go).

export const DOCKER_HUB = 'docker.io'

/** It has a tag, a digest or both. With both, the digest is what gets pulled. */
export type Reference = {
  readonly registry: string
  readonly repository: string
  readonly tag?: string
  readonly digest?: string
}

const MAX_NAME_LENGTH = 255
const REGISTRY = /^(?:[a-z0-9]+(?:(?:\.|-+)[a-z0-9]+)*|\[[a-f0-9:]+\])(?::\d+)?$/i
const REPOSITORY = /^[a-z0-9]+(?:(?:[._/]|__|-+)[a-z0-9]+)*$/
const TAG = /^\w[\w.-]{0,127}$/
export const DIGEST = /^(?:sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128})$/

export type Written = { readonly name: string; readonly tag?: string; readonly digest?: string }

/** `NAME[:TAG][@DIGEST]`, unchecked. */
export function split(text: string): Written {
  const [named = '', ...digests] = text.split('@')
  const digest = digests.length === 0 ? undefined : digests.join('@')
  const colon = named.indexOf(':', named.lastIndexOf('/'))
  return colon < 0 ? { name: named, digest } : { name: named.slice(0, colon), tag: named.slice(colon + 1), digest }
}

export function joined({ name, tag, digest }: Written): string {
  return `${name}${tag ? `:${tag}` : ''}${digest ? `@${digest}` : ''}`
}

/** Checked here, since some registries answer a malformed reference with 500. */
export function parseReference(text: string): Result<{ reference: Reference }> {
  const invalid = (why: string) => ({ ok: false, sentence: `It is not a valid reference: ${why}.` }) as const
  const { name, tag, digest } = split(text)
  if (name.length > MAX_NAME_LENGTH) return invalid(`a name has at most ${MAX_NAME_LENGTH} characters`)
  const [first = '', ...rest] = name.split('/')
  const hasRegistry = rest.length > 0 && (first === 'localhost' || /[.:A-Z]/.test(first))
  const registry = hasRegistry ? registryName(first) : DOCKER_HUB
  const path = hasRegistry ? rest.join('/') : name
  if (!REGISTRY.test(registry) || !URL.canParse(`https://${registry}`))
    return invalid('a registry is a host with an optional port')
  if (!REPOSITORY.test(path)) return invalid('a name has lowercase letters and digits, separated by . _ - or /')
  if (tag !== undefined && !TAG.test(tag)) return invalid('a tag has 1 to 128 letters, digits and . _ -')
  if (digest !== undefined && !DIGEST.test(digest)) return invalid('a digest is sha256: and 64 lowercase hex digits')
  const repository = registry === DOCKER_HUB && !path.includes('/') ? `library/${path}` : path
  return { ok: true, reference: { registry, repository, tag: tag ?? (digest ? undefined : 'latest'), digest } }
}

export function registryName(host: string): string {
  return host === `index.${DOCKER_HUB}` ? DOCKER_HUB : host.toLowerCase()
}

export function fullName({ registry, repository, tag, digest }: Reference): string {
  return joined({ name: `${registry}/${repository}`, tag, digest })
}

const VERSION = /^(?:v|version-v?|release[-.])?\d/i
const COMMIT = /(?:^|[-._])g?(?=\d*[a-f])[a-f\d]{7,}(?:$|[-._])/

/** Whether newer versions can be told from it: not from `latest` or a commit. */
export function isVersion(tag: string): boolean {
  return VERSION.test(tag) && !COMMIT.test(tag)
}

/**
 * The highest of `tags` above `tag` that differs from it in its numbers only. So `1.27-alpine` leads to `1.29-alpine`, and
 * never to `1.29`, `1.29.1-alpine` or a release candidate.
 */
export function newerTag(tag: string, tags: readonly string[]): string | undefined {
  const shapeOf = (text: string) => text.replace(/\d+/g, '#')
  const numbersOf = (text: string) => (text.match(/\d+/g) ?? []).map(Number)
  const shape = shapeOf(tag)
  const digits = String(numbersOf(tag)[0]).length
  let newest = tag
  for (const other of tags) {
    if (shapeOf(other) !== shape) continue
    const [theirs, ours] = [numbersOf(other), numbersOf(newest)]
    // Many repositories also have dates as tags: 20250108 does not follow 3.
    if (String(theirs[0]).length > digits + 1) continue
    const difference = theirs.map((number, index) => number - (ours[index] ?? 0)).find((each) => each !== 0)
    if (difference !== undefined && difference > 0) newest = other
  }
  return newest === tag ? undefined : newest
}

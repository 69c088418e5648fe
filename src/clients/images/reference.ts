import type { Result } from '../../core/result.ts'

// The grammar and the defaults are those of github.com/distribution/reference (regexp.go, normalize.go).

export const DOCKER_HUB = 'docker.io'

/** A parsed image reference with a tag, a digest or both. If it has both, the digest is pulled. */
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

export type ReferenceParts = { readonly name: string; readonly tag?: string; readonly digest?: string }

/** Splits `NAME[:TAG][@DIGEST]` into its parts without validating them. */
export function splitReference(text: string): ReferenceParts {
  const [named = '', ...digests] = text.split('@')
  const digest = digests.length === 0 ? undefined : digests.join('@')
  const colon = named.indexOf(':', named.lastIndexOf('/'))
  return colon < 0 ? { name: named, digest } : { name: named.slice(0, colon), tag: named.slice(colon + 1), digest }
}

export function joinReference({ name, tag, digest }: ReferenceParts): string {
  return `${name}${tag ? `:${tag}` : ''}${digest ? `@${digest}` : ''}`
}

/** Parses and validates a reference locally, because some registries respond to a malformed one with 500. */
export function parseReference(text: string): Result<{ reference: Reference }> {
  const invalid = (why: string) =>
    ({ ok: false, sentence: `The image name is not a valid reference: ${why}.` }) as const
  const { name, tag, digest } = splitReference(text)
  if (name.length > MAX_NAME_LENGTH) return invalid(`the name must have at most ${MAX_NAME_LENGTH} characters`)
  const [first = '', ...rest] = name.split('/')
  const hasRegistry = rest.length > 0 && (first === 'localhost' || /[.:A-Z]/.test(first))
  const registry = hasRegistry ? registryName(first) : DOCKER_HUB
  const path = hasRegistry ? rest.join('/') : name
  if (!REGISTRY.test(registry) || !URL.canParse(`https://${registry}`))
    return invalid('the registry must be a host with an optional port')
  if (!REPOSITORY.test(path))
    return invalid('the name must consist of lowercase letters and digits, separated by . _ - or /')
  if (tag !== undefined && !TAG.test(tag)) return invalid('the tag must consist of 1 to 128 letters, digits and . _ -')
  if (digest !== undefined && !DIGEST.test(digest))
    return invalid('the digest must be sha256: followed by 64 lowercase hex digits')
  const repository = registry === DOCKER_HUB && !path.includes('/') ? `library/${path}` : path
  return { ok: true, reference: { registry, repository, tag: tag ?? (digest ? undefined : 'latest'), digest } }
}

export function registryName(host: string): string {
  return host === `index.${DOCKER_HUB}` ? DOCKER_HUB : host.toLowerCase()
}

export function fullName({ registry, repository, tag, digest }: Reference): string {
  return joinReference({ name: `${registry}/${repository}`, tag, digest })
}

const VERSION = /^(?:v|version-v?|release[-.])?\d/i
const COMMIT = /(?:^|[-._])g?(?=\d*[a-f])[a-f\d]{7,}(?:$|[-._])/

/** Reports whether the tag is a version that can be compared with others, unlike `latest` or a commit hash. */
export function isVersion(tag: string): boolean {
  return VERSION.test(tag) && !COMMIT.test(tag)
}

/** Matches numbers, but skips the digits in the names of CPU architectures. */
const NUMBER_OR_ARCHITECTURE =
  /(?<![a-z])(?:arm(?:32|64)?(?:v\d+)?|amd64(?:v\d)?|aarch64|x86(?:[-_]64)?|x64|i[36]86|ppc64|s390|riscv64|mips64)|(\d+)/gi
const PRERELEASE =
  /(?<![a-z])(?:rc|alpha|beta|dev|pre|preview|nightly|snapshot|test|unstable|canary)(?![a-z])|\d[ab]\d/i
/**
 * The largest jump in the major version that counts as an update, since projects may skip one or two. A larger jump
 * usually comes from an older numbering scheme.
 */
const MAX_MAJOR_STEP = 3

const tagPatternOf = (tag: string) => tag.replace(NUMBER_OR_ARCHITECTURE, (word, digits) => (digits ? '#' : word))
const numbersInTag = (tag: string) =>
  [...tag.matchAll(NUMBER_OR_ARCHITECTURE)].flatMap(([, each]) => (each ? Number(each) : []))
const versionOf = (tag: string) => /\d+(?:\.\d+)*/.exec(tag)?.[0].split('.').map(Number) ?? []
/** Compares two versions by the components that both of them have. */
const compare = (a: readonly number[], b: readonly number[]) =>
  a.map((number, index) => number - (b[index] ?? number)).find((each) => each !== 0) ?? 0

export type TagUpdates = {
  readonly newerTag?: string
  /** The newest tags within the current minor version and within the current major version, excluding `newerTag`. */
  readonly closerTags?: readonly string[]
  /** A tag with a higher version that may or may not be an update. It is set only if there is no `newerTag`. */
  readonly unclearTag?: string
}

/**
 * Finds the tags that are higher than `tag` and differ from it only in their numbers. For example, `1.27-alpine` leads
 * to `1.29-alpine`, but never to `1.29`, `1.29.1-alpine`, a release candidate or another architecture.
 */
export function findTagUpdates(tag: string, tags: readonly string[]): TagUpdates {
  const [shape, ours] = [tagPatternOf(tag), numbersInTag(tag)]
  const [major = 0, minor] = ours
  const higher = tags
    .filter((other) => tagPatternOf(other) === shape)
    .map((text) => ({ text, numbers: numbersInTag(text) }))
    .filter(({ numbers }) => compare(numbers, ours) > 0)
    .sort((a, b) => compare(a.numbers, b.numbers))
  const majorOf = (each?: { numbers: number[] }) => each?.numbers[0] ?? major
  const jump = higher.findIndex((each, index) => majorOf(each) - majorOf(higher[index - 1]) > MAX_MAJOR_STEP)
  const steady = jump < 0 ? higher : higher.slice(0, jump)
  // Many repositories also use dates as tags, and 20250108 is not an update of version 3.
  const isNear = (number: number) => String(number).length <= String(major).length + 1
  // Build numbers and dates can increase by any amount, so the limit on major version jumps does not apply to them.
  const isCounter = versionOf(tag).length === 1 || major > 9_999
  const newerTag = (isCounter ? higher.filter((each) => isNear(majorOf(each))) : steady).at(-1)?.text
  if (newerTag === undefined) {
    const isAbove = (other: string) => {
      const version = versionOf(other)
      const [first = 0] = version
      const isComparable = isCounter ? isNear(first) : version.length > 1 && first - major <= MAX_MAJOR_STEP
      return isComparable && isVersion(other) && !PRERELEASE.test(other) && compare(version, versionOf(tag)) > 0
    }
    return { unclearTag: higher.find((each) => !isCounter || isNear(majorOf(each)))?.text ?? tags.findLast(isAbove) }
  }
  const series = higher.filter((each) => majorOf(each) === major)
  const closer = [series.findLast(({ numbers }) => numbers[1] === minor), series.at(-1), steady.at(-1)]
  const closerTags = [...new Set(closer.flatMap((each) => (each && each.text !== newerTag ? each.text : [])))]
  return { newerTag, closerTags: closerTags.length > 0 ? closerTags : undefined }
}

export function newerTag(tag: string, tags: readonly string[]): string | undefined {
  return findTagUpdates(tag, tags).newerTag
}

import type { Result } from '../../core/result.ts'

// The syntax and defaults of image references follow github.com/distribution/reference (regexp.go, normalize.go).

export const DOCKER_HUB = 'docker.io'

/** A parsed image reference with a tag, a digest or both. If it has both, the image is pulled by digest. */
export type ImageReference = {
  readonly registry: string
  readonly repository: string
  readonly tag?: string
  readonly digest?: string
}

const MAX_NAME_LENGTH = 255
const REGISTRY_PATTERN = /^(?:[a-z0-9]+(?:(?:\.|-+)[a-z0-9]+)*|\[[a-f0-9:]+\])(?::\d+)?$/i
const REPOSITORY_PATTERN = /^[a-z0-9]+(?:(?:[._/]|__|-+)[a-z0-9]+)*$/
export const TAG_PATTERN = /^\w[\w.-]{0,127}$/
export const DIGEST_PATTERN = /^(?:sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128})$/

export type ReferenceParts = { readonly name: string; readonly tag?: string; readonly digest?: string }

/** Splits `NAME[:TAG][@DIGEST]` into its parts without validating them. */
export function splitReference(text: string): ReferenceParts {
  const [nameAndTag = '', ...digests] = text.split('@')
  const digest = digests.length === 0 ? undefined : digests.join('@')
  const colon = nameAndTag.indexOf(':', nameAndTag.lastIndexOf('/'))
  return colon < 0
    ? { name: nameAndTag, digest }
    : { name: nameAndTag.slice(0, colon), tag: nameAndTag.slice(colon + 1), digest }
}

export function joinReference({ name, tag, digest }: ReferenceParts): string {
  return `${name}${tag ? `:${tag}` : ''}${digest ? `@${digest}` : ''}`
}

/** Parses and validates a reference locally, because some registries respond to a malformed one with 500. */
export function parseReference(text: string): Result<{ reference: ImageReference }> {
  const invalid = (reason: string) =>
    ({ ok: false, sentence: `The image name is not a valid reference: ${reason}.` }) as const
  const { name, tag, digest } = splitReference(text)
  if (name.length > MAX_NAME_LENGTH) return invalid(`the name must have at most ${MAX_NAME_LENGTH} characters`)
  const [first = '', ...rest] = name.split('/')
  const hasRegistry = rest.length > 0 && (first === 'localhost' || /[.:A-Z]/.test(first))
  const registry = hasRegistry ? normalizeRegistryName(first) : DOCKER_HUB
  const path = hasRegistry ? rest.join('/') : name
  if (!REGISTRY_PATTERN.test(registry) || !URL.canParse(`https://${registry}`))
    return invalid('the registry must be a host with an optional port')
  if (!REPOSITORY_PATTERN.test(path))
    return invalid('the name must consist of lowercase letters and digits, separated by . _ - or /')
  if (tag !== undefined && !TAG_PATTERN.test(tag))
    return invalid('the tag must consist of 1 to 128 letters, digits and . _ -')
  if (digest !== undefined && !DIGEST_PATTERN.test(digest))
    return invalid('the digest must be sha256: followed by 64 lowercase hex digits')
  const repository = registry === DOCKER_HUB && !path.includes('/') ? `library/${path}` : path
  return { ok: true, reference: { registry, repository, tag: tag ?? (digest ? undefined : 'latest'), digest } }
}

export function normalizeRegistryName(host: string): string {
  return host === `index.${DOCKER_HUB}` ? DOCKER_HUB : host.toLowerCase()
}

export function formatImageReference({ registry, repository, tag, digest }: ImageReference): string {
  return joinReference({ name: `${registry}/${repository}`, tag, digest })
}

const VERSION_PATTERN = /^(?:v|version-v?|release[-.])?\d/i
const COMMIT_HASH_PATTERN = /(?:^|[-._])g?(?=\d*[a-f])[a-f\d]{7,}(?:$|[-._])/

/** Reports whether the tag is a version that can be compared with others, unlike `latest` or a commit hash. */
export function isVersion(tag: string): boolean {
  return VERSION_PATTERN.test(tag) && !COMMIT_HASH_PATTERN.test(tag)
}

/** Matches numbers, but skips the digits in the names of CPU architectures. */
const NUMBER_OR_ARCHITECTURE =
  /(?<![a-z])(?:arm(?:32|64)?(?:v\d+)?|amd64(?:v\d)?|aarch64|x86(?:[-_]64)?|x64|i[36]86|ppc64|s390|riscv64|mips64)|(\d+)/gi
const PRERELEASE_PATTERN =
  /(?<![a-z])(?:rc|alpha|beta|dev|pre|preview|nightly|snapshot|test|unstable|canary)(?![a-z])|\d[ab]\d/i
/**
 * The largest jump in the major version that is still treated as an update. Projects sometimes skip one or two major
 * versions. A larger jump usually means that the tag belongs to an older numbering scheme.
 */
const MAX_MAJOR_VERSION_GAP = 3

const toTagPattern = (tag: string) => tag.replace(NUMBER_OR_ARCHITECTURE, (word, digits) => (digits ? '#' : word))
const extractTagNumbers = (tag: string) =>
  [...tag.matchAll(NUMBER_OR_ARCHITECTURE)].flatMap(([, digits]) => (digits ? Number(digits) : []))
const parseTagVersion = (tag: string) => /\d+(?:\.\d+)*/.exec(tag)?.[0].split('.').map(Number) ?? []
/** Compares two versions component by component. Extra components of the longer version are ignored. */
const compareVersionNumbers = (a: readonly number[], b: readonly number[]) =>
  a.map((number, index) => number - (b[index] ?? number)).find((difference) => difference !== 0) ?? 0

export type TagUpdates = {
  readonly newerTag?: string
  /**
   * More conservative alternatives to `newerTag`:
   * - the newest tag of the current minor version
   * - the newest tag of the current major version
   * - the newest tag before the major version jumps by more than `MAX_MAJOR_VERSION_GAP`
   */
  readonly closerTags?: readonly string[]
  /**
   * A tag that has a higher version but is not clearly an update. For example, its format may differ from the current
   * tag's. Set only if there is no `newerTag`.
   */
  readonly possibleUpdateTag?: string
}

/**
 * Finds updates for `tag`. An update has a higher version and the same format, so only the numbers differ. For example,
 * `1.29-alpine` is an update of `1.27-alpine`. The tags `1.29` and `1.29.1-alpine` are not, nor are release candidates
 * or tags for other architectures.
 */
export function findTagUpdates(tag: string, tags: readonly string[]): TagUpdates {
  const [pattern, currentNumbers] = [toTagPattern(tag), extractTagNumbers(tag)]
  const [major = 0, minor] = currentNumbers
  const higherTags = tags
    .filter((other) => toTagPattern(other) === pattern)
    .map((text) => ({ text, versionNumbers: extractTagNumbers(text) }))
    .filter(({ versionNumbers }) => compareVersionNumbers(versionNumbers, currentNumbers) > 0)
    .sort((a, b) => compareVersionNumbers(a.versionNumbers, b.versionNumbers))
  const getMajor = (candidate?: { versionNumbers: number[] }) => candidate?.versionNumbers[0] ?? major
  const jumpIndex = higherTags.findIndex(
    (candidate, index) => getMajor(candidate) - getMajor(higherTags[index - 1]) > MAX_MAJOR_VERSION_GAP,
  )
  const tagsBeforeJump = jumpIndex < 0 ? higherTags : higherTags.slice(0, jumpIndex)
  // The new major version may have at most one more digit than the current one. Many repositories also use dates as
  // tags, and 20250108 is not an update of version 3.
  const hasSimilarLength = (number: number) => String(number).length <= String(major).length + 1
  // Build numbers and dates can increase by any amount, so the limit on major version jumps does not apply to them.
  const isCounter = parseTagVersion(tag).length === 1 || major > 9_999
  const newerTag = (
    isCounter ? higherTags.filter((candidate) => hasSimilarLength(getMajor(candidate))) : tagsBeforeJump
  ).at(-1)?.text
  if (newerTag === undefined) {
    const isHigherVersion = (other: string) => {
      const version = parseTagVersion(other)
      const [first = 0] = version
      const isComparable = isCounter
        ? hasSimilarLength(first)
        : version.length > 1 && first - major <= MAX_MAJOR_VERSION_GAP
      return (
        isComparable &&
        isVersion(other) &&
        !PRERELEASE_PATTERN.test(other) &&
        compareVersionNumbers(version, parseTagVersion(tag)) > 0
      )
    }
    return {
      possibleUpdateTag:
        higherTags.find((candidate) => !isCounter || hasSimilarLength(getMajor(candidate)))?.text ??
        tags.findLast(isHigherVersion),
    }
  }
  const sameMajorTags = higherTags.filter((candidate) => getMajor(candidate) === major)
  const closerCandidates = [
    sameMajorTags.findLast(({ versionNumbers }) => versionNumbers[1] === minor),
    sameMajorTags.at(-1),
    tagsBeforeJump.at(-1),
  ]
  const closerTags = [
    ...new Set(
      closerCandidates.flatMap((candidate) => (candidate && candidate.text !== newerTag ? candidate.text : [])),
    ),
  ]
  return { newerTag, closerTags: closerTags.length > 0 ? closerTags : undefined }
}

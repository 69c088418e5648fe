import { formatContainer } from '../../core/images/containers.ts'
import type { CheckedContainer, CheckedImage, ImageReport, ProblemWithLocation } from '../../core/images/types.ts'
import { compareWithTag } from './compare.ts'
import type { RunningContainer } from './docker.ts'
import { findImages, type ImageSource } from './files/find.ts'
import {
  findTagUpdates,
  formatImageReference,
  type ImageReference,
  isVersion,
  normalizeRegistryName,
  parseReference,
  splitReference,
} from './reference.ts'
import { type RegistryAccess, RegistryClient } from './registry.ts'

export type CheckRequest = {
  readonly sources: readonly ImageSource[]
  readonly containers?: readonly RunningContainer[]
  /** The registry settings. If several entries name the same registry, later fields override earlier ones. */
  readonly registries: readonly RegistryAccess[]
  /** Patterns of images and files to skip, in which `*` matches any text. */
  readonly ignore: readonly string[]
  /** Whether to also look for newer versions and digests. This is always done for the images of containers. */
  readonly updates: boolean
  readonly pausedUntilMs?: ImageReport['pausedUntilMs']
}

export const MAX_IMAGES = 2_000
const MAX_DISPLAY_LENGTH = 400
const MAX_CONCURRENT_REGISTRIES = 4

type ImageUsage = {
  readonly image: string
  readonly places: string[]
  readonly containers: RunningContainer[]
  readonly parsed: ReturnType<typeof parseReference>
  /** Why the image might never be pulled. Undefined if at least one reference to the image is certain to be pulled. */
  uncertaintyReason?: string
}
type ImageVerdict = Omit<CheckedImage, 'image' | 'places'>

/**
 * Checks the images of the files and of the running containers against their registries. Duplicates are checked only once.
 */
export async function checkImages(request: CheckRequest): Promise<ImageReport> {
  const { usages, skipped, readErrors, uncheckedContainers } = collectImages(request)
  const checkedContainers = [...uncheckedContainers]
  const images: CheckedImage[] = []
  const validImages = usages.flatMap(({ parsed, uncertaintyReason, containers, ...use }) => {
    if (!parsed.ok)
      images.push({ ...use, ...downgradeIfUncertain({ state: 'missing', why: parsed.sentence }, uncertaintyReason) })
    return parsed.ok ? [{ use, containers, uncertaintyReason, reference: parsed.reference }] : []
  })
  const pausedUntilMs: Record<string, number> = {}
  const registryQueue = Map.groupBy(validImages, ({ reference }) => reference.registry).entries()
  const worker = async () => {
    for (const [name, uses] of registryQueue) {
      const settings = request.registries.filter(({ registry }) => normalizeRegistryName(registry) === name)
      const access: RegistryAccess = Object.assign({}, ...settings, { registry: name })
      const registry = await RegistryClient.open(access, request.pausedUntilMs?.[name])
      // After a rate limit, start at an arbitrary image. Otherwise every check would stop at the same one.
      const start = (request.pausedUntilMs?.[name] ?? 0) % uses.length
      for (const { use, containers, uncertaintyReason, reference } of [...uses.slice(start), ...uses.slice(0, start)]) {
        const verdict = downgradeIfUncertain(
          await checkReference(registry, reference, request.updates, containers.length > 0),
          uncertaintyReason,
        )
        const compared = await checkContainers(registry, reference, verdict, containers)
        checkedContainers.push(...compared)
        images.push({
          ...use,
          ...addContainerResults(verdict, compared),
          link: registry.getTagsPageUrl(reference.repository),
        })
      }
      if (registry.pausedUntilMs > Date.now()) pausedUntilMs[name] = registry.pausedUntilMs
    }
  }
  await Promise.all(Array.from({ length: MAX_CONCURRENT_REGISTRIES }, worker))
  images.sort((a, b) => (a.image < b.image ? -1 : 1))
  checkedContainers.sort((a, b) => a.host.localeCompare(b.host) || a.name.localeCompare(b.name))
  return { images, containers: checkedContainers, skipped, unread: readErrors, pausedUntilMs }
}

async function checkContainers(
  registry: RegistryClient,
  reference: ImageReference,
  { digest, why, updatesUnknown }: ImageVerdict,
  containers: readonly RunningContainer[],
): Promise<CheckedContainer[]> {
  const results: CheckedContainer[] = []
  for (const container of containers) {
    const result =
      digest === undefined
        ? ({ state: 'unchecked', why: why ?? updatesUnknown } as const)
        : await compareWithTag(container, registry, reference.repository, digest)
    results.push({ host: container.host, name: container.name, image: formatImageReference(reference), ...result })
  }
  return results
}

function addContainerResults(verdict: ImageVerdict, containers: readonly CheckedContainer[]): ImageVerdict {
  if (containers.length === 0) return verdict
  // If the tag's digest is known, a container is unchecked only because a further request to the registry failed.
  const failure = verdict.digest && containers.find(({ state }) => state === 'unchecked')?.why
  const hasOutdatedContainer = containers.some(({ state }) => state === 'outdated')
  return { ...verdict, why: verdict.why ?? failure, hasOutdatedContainer }
}

/** Downgrades `missing` to `unknown` if it is not certain that the image will be pulled. */
function downgradeIfUncertain(verdict: ImageVerdict, uncertainty: string | undefined): ImageVerdict {
  if (verdict.state !== 'missing' || uncertainty === undefined) return verdict
  return {
    state: 'unknown',
    why: `${verdict.why} However, this image might not actually be used, because ${uncertainty}.`,
  }
}

function collectImages({ sources, containers = [], ignore }: CheckRequest): {
  usages: ImageUsage[]
  skipped: ProblemWithLocation[]
  readErrors: ProblemWithLocation[]
  uncheckedContainers: CheckedContainer[]
} {
  const patterns = ignore.map((text) => new RegExp(`^${text.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*')}$`))
  const isIgnored = (text: string) => patterns.some((pattern) => pattern.test(text))
  const identify = (text: string) => {
    const parsed = parseReference(text)
    const displayText = text.slice(0, MAX_DISPLAY_LENGTH)
    const image = parsed.ok ? formatImageReference(parsed.reference) : displayText
    const isExcluded = [displayText, image].some((name) => isIgnored(name) || isIgnored(splitReference(name).name))
    return { parsed, displayText, image, isExcluded }
  }
  const { found, readErrors } = findImages(sources, isIgnored)
  const used = new Map<string, ImageUsage>()
  const skipped: ProblemWithLocation[] = []
  for (const { text, file, line, skipReason, uncertaintyReason } of found) {
    const place = `${file}:${line}`
    const { parsed, displayText, image, isExcluded } = identify(text)
    if (isExcluded) continue
    const use = used.get(image)
    if (skipReason !== undefined) skipped.push({ place, why: `${displayText} ${skipReason}.` })
    else if (use !== undefined) {
      use.places.push(place)
      use.uncertaintyReason &&= uncertaintyReason
    } else if (used.size < MAX_IMAGES)
      used.set(image, { image, places: [place], containers: [], parsed, uncertaintyReason })
    else {
      readErrors.push({
        place,
        why: `Only the first ${MAX_IMAGES} images were checked. Limit the search to fewer folders.`,
      })
      break
    }
  }
  const uncheckedContainers: CheckedContainer[] = []
  for (const container of containers) {
    const { parsed, displayText, image, isExcluded } = identify(container.image)
    if (isExcluded) continue
    let why = container.uncheckedReason
    if (!parsed.ok) why ??= parsed.sentence
    if (!used.has(image) && used.size >= MAX_IMAGES) why ??= `Only the first ${MAX_IMAGES} images were checked.`
    if (why !== undefined) {
      uncheckedContainers.push({
        host: container.host,
        name: container.name,
        image: displayText,
        state: 'unchecked',
        why,
      })
      continue
    }
    const use = used.get(image) ?? { image, places: [], containers: [], parsed }
    use.places.push(formatContainer(container))
    use.containers.push(container)
    used.set(image, { ...use, uncertaintyReason: undefined })
  }
  return { usages: [...used.values()], skipped, readErrors, uncheckedContainers }
}

async function checkReference(
  registry: RegistryClient,
  { repository, tag, digest: pinnedDigest }: ImageReference,
  updates: boolean,
  isRunning: boolean,
): Promise<ImageVerdict> {
  const manifest = await registry.manifest(repository, pinnedDigest ?? tag ?? '')
  if (!manifest.ok) return { state: 'unknown', why: manifest.sentence }
  if (!manifest.exists)
    return { state: 'missing', why: `The registry does not have this ${pinnedDigest ? 'digest' : 'tag'}.` }
  if (!updates && !isRunning) return { state: 'exists' }
  if (tag === undefined)
    return { state: 'exists', updatesUnknown: 'The image has no tag, so newer versions cannot be identified.' }
  const tagManifest = pinnedDigest === undefined ? manifest : await registry.manifest(repository, tag)
  const current =
    tagManifest.ok && tagManifest.exists && tagManifest.digest === undefined
      ? await registry.pullDigest(repository, tag)
      : tagManifest
  const tagList = isVersion(tag) ? await registry.tags(repository) : undefined
  const digest = current.ok ? current.digest : undefined
  const failure = [current, tagList].find((result) => result?.ok === false)
  const isPinOutdated = pinnedDigest === undefined || digest === undefined ? undefined : pinnedDigest !== digest
  const { newerTag, closerTags, possibleUpdateTag } = findTagUpdates(tag, tagList?.ok ? tagList.tags : [])
  const isTagGone = tagManifest.ok && !tagManifest.exists
  const reasons = [
    failure?.sentence,
    isTagGone && 'The image’s tag no longer exists in the registry.',
    tagList?.ok &&
      !tagList.tags.includes(tag) &&
      'The registry’s tag list is incomplete: the current tag is missing from it.',
    possibleUpdateTag &&
      `${possibleUpdateTag} has a higher version number, but may be another variant or an unrelated tag rather than an update.`,
    tagList === undefined &&
      pinnedDigest === undefined &&
      !isRunning &&
      'The image’s tag is not a version number, and no digest is pinned.',
  ]
  return {
    state: 'exists',
    digest,
    isPinOutdated,
    newerTag,
    closerTags,
    updatesUnknown: newerTag !== undefined || isPinOutdated ? undefined : reasons.find(Boolean) || undefined,
    why: failure && `Could not check for updates: ${failure.sentence}`,
  }
}

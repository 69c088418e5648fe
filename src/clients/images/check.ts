import type { CheckedImage, ImageReport, LocatedProblem } from '../../core/images/types.ts'
import { findImages, type ImageSource } from './files/find.ts'
import {
  findTagUpdates,
  fullName,
  isVersion,
  parseReference,
  type Reference,
  registryName,
  splitReference,
} from './reference.ts'
import { Registry, type RegistryAccess } from './registry.ts'

export type CheckRequest = {
  readonly sources: readonly ImageSource[]
  /** The registry settings. If several entries name the same registry, later fields override earlier ones. */
  readonly registries: readonly RegistryAccess[]
  /** Patterns of images and files to skip, in which `*` matches any text. */
  readonly ignore: readonly string[]
  /** Whether to also look for newer versions and digests. */
  readonly updates: boolean
  readonly pausedUntilMs?: ImageReport['pausedUntilMs']
}

export const MAX_IMAGES = 2_000
const MAX_SHOWN_LENGTH = 400
const MAX_CONCURRENT_REGISTRIES = 4

type ImageUsage = {
  readonly image: string
  readonly places: string[]
  readonly parsed: ReturnType<typeof parseReference>
  /** The reason why the image might never be pulled. It is set only if every use of the image has such a reason. */
  doubt?: string
}
type ImageVerdict = Omit<CheckedImage, 'image' | 'places'>

/** Finds the image references in the files and looks up each one once in its registry. */
export async function checkImages(request: CheckRequest): Promise<ImageReport> {
  const { used, skipped, unread } = collectImages(request)
  const images: CheckedImage[] = []
  const valid = used.flatMap(({ parsed, doubt, ...use }) => {
    if (!parsed.ok) images.push({ ...use, ...downgradeIfUncertain({ state: 'missing', why: parsed.sentence }, doubt) })
    return parsed.ok ? [{ use, doubt, reference: parsed.reference }] : []
  })
  const pausedUntilMs: Record<string, number> = {}
  const waiting = Map.groupBy(valid, ({ reference }) => reference.registry).entries()
  const work = async () => {
    for (const [name, uses] of waiting) {
      const settings = request.registries.filter(({ registry }) => registryName(registry) === name)
      const access: RegistryAccess = Object.assign({}, ...settings, { registry: name })
      const registry = await Registry.open(access, request.pausedUntilMs?.[name])
      for (const { use, doubt, reference } of uses) {
        const verdict = downgradeIfUncertain(await checkReference(registry, reference, request.updates), doubt)
        images.push({ ...use, ...verdict, link: registry.link(reference.repository) })
      }
      if (registry.pausedUntilMs > Date.now()) pausedUntilMs[name] = registry.pausedUntilMs
    }
  }
  await Promise.all(Array.from({ length: MAX_CONCURRENT_REGISTRIES }, work))
  return { images: images.sort((a, b) => (a.image < b.image ? -1 : 1)), skipped, unread, pausedUntilMs }
}

/** Downgrades `missing` to `unknown` if it is not certain that the image will be pulled. */
function downgradeIfUncertain(verdict: ImageVerdict, doubt: string | undefined): ImageVerdict {
  if (verdict.state !== 'missing' || doubt === undefined) return verdict
  return { state: 'unknown', why: `${verdict.why} However, the image may never be pulled: ${doubt}.` }
}

function collectImages({ sources, ignore }: CheckRequest): {
  used: ImageUsage[]
  skipped: LocatedProblem[]
  unread: LocatedProblem[]
} {
  const patterns = ignore.map((text) => new RegExp(`^${text.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*')}$`))
  const isIgnored = (text: string) => patterns.some((pattern) => pattern.test(text))
  const { found, unread } = findImages(sources, isIgnored)
  const used = new Map<string, ImageUsage>()
  const skipped: LocatedProblem[] = []
  for (const { text, file, line, skip, doubt } of found) {
    const place = `${file}:${line}`
    const parsed = parseReference(text)
    const shown = text.slice(0, MAX_SHOWN_LENGTH)
    const image = parsed.ok ? fullName(parsed.reference) : shown
    if ([shown, image].some((each) => isIgnored(each) || isIgnored(splitReference(each).name))) continue
    const use = used.get(image)
    if (skip !== undefined) skipped.push({ place, why: `${shown} ${skip}.` })
    else if (use !== undefined) {
      use.places.push(place)
      use.doubt &&= doubt
    } else if (used.size < MAX_IMAGES) used.set(image, { image, places: [place], parsed, doubt })
    else {
      unread.push({ place, why: `Only the first ${MAX_IMAGES} images are checked. Search fewer folders.` })
      break
    }
  }
  return { used: [...used.values()], skipped, unread }
}

async function checkReference(
  registry: Registry,
  { repository, tag, digest: pin }: Reference,
  updates: boolean,
): Promise<ImageVerdict> {
  const pulled = await registry.manifest(repository, pin ?? tag ?? '')
  if (!pulled.ok) return { state: 'unknown', why: pulled.sentence }
  if (!pulled.exists) return { state: 'missing', why: `The registry does not have this ${pin ? 'digest' : 'tag'}.` }
  if (!updates) return { state: 'exists' }
  if (tag === undefined)
    return { state: 'exists', updatesUnknown: 'The image has no tag, so newer versions cannot be identified.' }
  const head = pin === undefined ? pulled : await registry.manifest(repository, tag)
  const current =
    head.ok && head.exists && head.digest === undefined ? await registry.pullDigest(repository, tag) : head
  const listed = isVersion(tag) ? await registry.tags(repository) : undefined
  const digest = current.ok ? current.digest : undefined
  const failure = [current, listed].find((each) => each?.ok === false)
  const isPinOutdated = pin === undefined || digest === undefined ? undefined : pin !== digest
  const { newerTag, closerTags, unclearTag } = findTagUpdates(tag, listed?.ok ? listed.tags : [])
  const isTagGone = head.ok && !head.exists
  const reasons = [
    failure?.sentence,
    isTagGone && 'The image’s tag no longer exists in the registry.',
    listed?.ok &&
      !listed.tags.includes(tag) &&
      'The registry’s tag list is incomplete: the current tag is missing from it.',
    unclearTag &&
      `${unclearTag} has a higher version number, but may be another variant or an unrelated tag rather than an update.`,
    listed === undefined && pin === undefined && 'The image’s tag is not a version, and no digest is pinned.',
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

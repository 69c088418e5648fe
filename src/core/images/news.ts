import { type CheckedImage, type ImageReport, newerTagsOf } from './types.ts'

type Known = Pick<CheckedImage, 'image' | 'digest' | 'newerTag' | 'closerTags'> & { readonly isMissing: boolean }

/** What earlier checks found, so that nothing is reported twice. */
export type ImageMemory = {
  readonly images: readonly Known[]
  /** What could not be checked, and in how many checks in a row. */
  readonly failures: readonly (readonly [what: string, times: number])[]
}

export const NOTHING_KNOWN: ImageMemory = { images: [], failures: [] }

type ImageNews = {
  readonly code: 'image-missing' | 'image-update' | 'image-check-incomplete'
  readonly sentence: string
}

/** A registry that is away for one check is not worth a message. */
const REGISTRY_FAILURES_TO_REPORT = 2

/** What people have not heard yet. An image that could not be checked keeps what was known of it. */
export function newsOf(report: ImageReport, before: ImageMemory): { news: ImageNews[]; memory: ImageMemory } {
  const news: ImageNews[] = []
  const known = new Map(before.images.map((each) => [each.image, each]))
  // An image is forgotten only when every file was read and none names it.
  const kept = new Map(report.unread.length > 0 ? known : [])
  const failedBefore = new Map(before.failures)
  const failures = new Map<string, number>()
  const fail = (what: string, why: string, reportAt: number) => {
    failures.set(what, (failedBefore.get(what) ?? 0) + 1)
    if (failures.get(what) === reportAt)
      news.push({ code: 'image-check-incomplete', sentence: `${what} could not be checked. ${why}` })
  }
  for (const { place, why } of report.unread) fail(place, why, 1)
  for (const checked of report.images) {
    const { image, state, why } = checked
    const last = known.get(image)
    if (state !== 'missing' && why !== undefined) fail(image, why, REGISTRY_FAILURES_TO_REPORT)
    // The digest of a tag such as `latest` is compared between checks, so only an unclear version is worth a message.
    else if (checked.updatesUnknown !== undefined && /:v?\d[^/]*$/.test(image) && !image.includes('@'))
      fail(`Updates of ${image}`, checked.updatesUnknown, REGISTRY_FAILURES_TO_REPORT)
    news.push(...changesOf(checked, last))
    kept.set(image, {
      image,
      isMissing: state === 'unknown' ? last?.isMissing === true : state === 'missing',
      digest: checked.digest ?? last?.digest,
      newerTag: checked.newerTag ?? last?.newerTag,
      closerTags: checked.newerTag === undefined ? last?.closerTags : checked.closerTags,
    })
  }
  return { news, memory: { images: [...kept.values()], failures: [...failures] } }
}

function changesOf(checked: CheckedImage, last: Known | undefined): ImageNews[] {
  const { image, places, state, why, digest, link } = checked
  const more = places.length > 1 ? ` and ${places.length - 1} more` : ''
  const where = `Used in ${places[0]}${more}.${link === undefined ? '' : ` ${link}`}`
  if (state === 'missing')
    return last?.isMissing ? [] : [{ code: 'image-missing', sentence: `${image} is missing. ${why} ${where}` }]
  const updates: string[] = []
  const newer = newerTagsOf(checked)
  if (newer !== undefined && newer !== newerTagsOf(last ?? {})) updates.push(newer)
  // The first digest of a tag without a pin is only noted: nobody knows which one is running.
  const isBehind = checked.isPinOutdated ?? last?.digest !== undefined
  if (isBehind && digest !== undefined && digest !== last?.digest) updates.push(`Its tag now points to ${digest}.`)
  return updates.length === 0
    ? []
    : [{ code: 'image-update', sentence: `${image} has an update. ${updates.join(' ')} ${where}` }]
}

import { type CheckedImage, describeNewerTags, type ImageReport } from './types.ts'

type PreviousImageResult = Pick<CheckedImage, 'image' | 'digest' | 'newerTag' | 'closerTags'> & {
  readonly isMissing: boolean
}

/** The results of earlier checks, which are kept so that nothing is reported twice. */
export type ImageCheckHistory = {
  readonly images: readonly PreviousImageResult[]
  /** The items that could not be checked, each with its number of consecutive failures. */
  readonly failures: readonly (readonly [what: string, times: number])[]
}

export const EMPTY_IMAGE_CHECK_HISTORY: ImageCheckHistory = { images: [], failures: [] }

type ImageNotice = {
  readonly code: 'image-missing' | 'image-update' | 'image-check-incomplete'
  readonly sentence: string
}

/** A registry outage that lasts for only one check is not reported. */
const REGISTRY_FAILURES_TO_REPORT = 2

/**
 * Returns the findings that have not been reported yet. An image that could not be checked keeps its previous result.
 */
export function unreportedImageNotices(
  report: ImageReport,
  before: ImageCheckHistory,
): { news: ImageNotice[]; memory: ImageCheckHistory } {
  const news: ImageNotice[] = []
  const known = new Map(before.images.map((each) => [each.image, each]))
  // An image is removed from the history only if all files could be read and none of them refers to the image.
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
    // A failure to look up newer versions is reported only for version tags, because tags such as `latest` are tracked
    // by their digest instead.
    else if (checked.updatesUnknown !== undefined && /:v?\d[^/]*$/.test(image) && !image.includes('@'))
      fail(`Updates for ${image}`, checked.updatesUnknown, REGISTRY_FAILURES_TO_REPORT)
    news.push(...imageChangeNotices(checked, last))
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

function imageChangeNotices(checked: CheckedImage, last: PreviousImageResult | undefined): ImageNotice[] {
  const { image, places, state, why, digest, link } = checked
  const more = places.length > 1 ? ` and ${places.length - 1} more` : ''
  const where = `Used in ${places[0]}${more}.${link === undefined ? '' : ` ${link}`}`
  if (state === 'missing')
    return last?.isMissing ? [] : [{ code: 'image-missing', sentence: `${image} is missing. ${why} ${where}` }]
  const updates: string[] = []
  const newer = describeNewerTags(checked)
  if (newer !== undefined && newer !== describeNewerTags(last ?? {})) updates.push(newer)
  // The first digest of an unpinned tag is only recorded, because it is unknown which digest is running.
  const isBehind = checked.isPinOutdated ?? last?.digest !== undefined
  if (isBehind && digest !== undefined && digest !== last?.digest) updates.push(`Its tag now points to ${digest}.`)
  return updates.length === 0
    ? []
    : [{ code: 'image-update', sentence: `${image} has an update. ${updates.join(' ')} ${where}` }]
}

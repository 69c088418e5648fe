import { formatShortList } from '../format.ts'
import { type AnnouncedDigests, announceOutdatedContainers } from './containers.ts'
import { type CheckedImage, describeNewerTags, type ImageReport } from './types.ts'

type PreviousImageResult = Pick<CheckedImage, 'image' | 'digest' | 'newerTag' | 'closerTags'> & {
  readonly isMissing: boolean
}

/** The results of earlier checks, which are kept so that nothing is reported twice. */
export type ImageCheckHistory = {
  readonly images: readonly PreviousImageResult[]
  /** The items that could not be checked, each with its number of consecutive failures. */
  readonly failures: readonly (readonly [what: string, times: number])[]
  readonly announced?: AnnouncedDigests
}

export const EMPTY_IMAGE_CHECK_HISTORY: ImageCheckHistory = { images: [], failures: [] }

type ImageNotice = {
  readonly code: 'image-missing' | 'image-update' | 'image-check-incomplete'
  readonly sentence: string
}

/** The number of consecutive failed checks after which a registry or a Docker host is reported. */
const SERVER_FAILURE_THRESHOLD = 2

/**
 * Returns the findings that have not been reported yet. An image that could not be checked keeps its previous result.
 */
export function collectNewImageNotices(
  report: ImageReport,
  history: ImageCheckHistory,
): { notices: ImageNotice[]; history: ImageCheckHistory } {
  const notices: ImageNotice[] = []
  const previousByImage = new Map(history.images.map((result) => [result.image, result]))
  // An image is removed from the history only if all files could be read and none of them refers to the image.
  const resultsByImage = new Map(report.unread.length > 0 ? previousByImage : [])
  const previousFailures = new Map(history.failures)
  const failures = new Map<string, number>()
  const recordFailure = (subject: string, why: string, threshold: number) => {
    failures.set(subject, (previousFailures.get(subject) ?? 0) + 1)
    if (failures.get(subject) === threshold)
      notices.push({ code: 'image-check-incomplete', sentence: `${subject} could not be checked. ${why}` })
  }
  for (const { place, why, dockerHost } of report.unread)
    recordFailure(place, why, dockerHost === undefined ? 1 : SERVER_FAILURE_THRESHOLD)
  for (const result of report.images) {
    const { image, state, why } = result
    const previous = previousByImage.get(image)
    if (state !== 'missing' && why !== undefined) recordFailure(image, why, SERVER_FAILURE_THRESHOLD)
    // Report a failed lookup of newer versions only if the tag is a version number. Tags such as `latest` are tracked
    // by their digest instead.
    else if (result.updatesUnknown !== undefined && /:v?\d[^/]*$/.test(image) && !image.includes('@'))
      recordFailure(`Updates for ${image}`, result.updatesUnknown, SERVER_FAILURE_THRESHOLD)
    notices.push(...imageChangeNotices(result, previous))
    resultsByImage.set(image, {
      image,
      isMissing: state === 'unknown' ? previous?.isMissing === true : state === 'missing',
      digest: result.digest ?? previous?.digest,
      newerTag: result.newerTag ?? previous?.newerTag,
      closerTags: result.newerTag === undefined ? previous?.closerTags : result.closerTags,
    })
  }
  const { sentence, announced } = announceOutdatedContainers(report, history.announced)
  if (sentence !== undefined) notices.push({ code: 'image-update', sentence })
  return { notices, history: { images: [...resultsByImage.values()], failures: [...failures], announced } }
}

function imageChangeNotices(result: CheckedImage, previous: PreviousImageResult | undefined): ImageNotice[] {
  const { image, places, state, why, digest, link } = result
  const usage = `Used in ${formatShortList(places, 1)}.${link === undefined ? '' : ` ${link}`}`
  if (state === 'missing')
    return previous?.isMissing ? [] : [{ code: 'image-missing', sentence: `${image} is missing. ${why} ${usage}` }]
  const updates: string[] = []
  const newerTagsText = describeNewerTags(result)
  if (newerTagsText !== undefined && newerTagsText !== describeNewerTags(previous ?? {})) updates.push(newerTagsText)
  // If the tag is not pinned to a digest, the digest of the running image is unknown. The first check therefore records
  // the registry's digest as a baseline and does not report it as an update. Running containers have their own notice.
  const isBehind = result.hasOutdatedContainer === undefined && (result.isPinOutdated ?? previous?.digest !== undefined)
  if (isBehind && digest !== undefined && digest !== previous?.digest) updates.push(`Its tag now points to ${digest}.`)
  return updates.length === 0
    ? []
    : [{ code: 'image-update', sentence: `An update is available for ${image}. ${updates.join(' ')} ${usage}` }]
}

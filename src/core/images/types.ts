/**
 * The possible results of an image check:
 * - `exists`: the registry has the image.
 * - `missing`: the registry does not have the image, or the reference is invalid.
 * - `unknown`: the registry gave no clear response.
 *
 * A missing image is reported as `unknown` if it is not certain that the image is actually used.
 */
export const IMAGE_STATES = ['exists', 'missing', 'unknown'] as const

/** A reference to a container image, and the result of checking it. */
export type CheckedImage = {
  /** The full reference, such as `docker.io/library/nginx:1.27`. An invalid reference is kept as written. */
  readonly image: string
  /** The location of each use, as `FILE:LINE` or `CONTAINER on HOST`. */
  readonly places: readonly string[]
  readonly state: (typeof IMAGE_STATES)[number]
  /** The reason why the image is missing or unknown, or why updates could not be looked up. */
  readonly why?: string
  /** The digest that the tag currently points to. */
  readonly digest?: string
  /** True if the reference has the form `TAG@DIGEST` and the tag now points to a different digest. */
  readonly isPinOutdated?: boolean
  /** Whether a container runs an older image than the tag's. Undefined if no container uses this reference. */
  readonly hasOutdatedContainer?: boolean
  readonly newerTag?: string
  /** More conservative upgrades than `newerTag`, such as the newest tag with the current minor or major version. */
  readonly closerTags?: readonly string[]
  /** The reason why the check could not determine whether an update exists. */
  readonly updatesUnknown?: string
  /** The URL of a page that lists the image's tags. */
  readonly link?: string
}

/** A running container, and how its image compares with the one that its tag now points to. */
export type CheckedContainer = {
  readonly host: string
  readonly name: string
  readonly image: string
  readonly state: 'current' | 'outdated' | 'unchecked'
  /** The reason why the container is unchecked. */
  readonly why?: string
  /** The digest of the newer image, if the container is outdated. */
  readonly availableDigest?: string
}

export type ProblemWithLocation = { readonly place: string; readonly why: string; readonly dockerHost?: string }

export type ImageReport = {
  readonly images: readonly CheckedImage[]
  /** Undefined if the check failed as a whole. */
  readonly containers?: readonly CheckedContainer[]
  /** The references that were not checked, such as templates. */
  readonly skipped: readonly ProblemWithLocation[]
  /** The files, folders and Docker hosts that could not be read. */
  readonly unread: readonly ProblemWithLocation[]
  /** For each registry that asked the client to back off, the wall-clock time at which requests may resume. */
  readonly pausedUntilMs: Readonly<Record<string, number>>
}

export type ImageCheck = { readonly checkedMs: number; readonly report: ImageReport }

export function hasUpdate({ newerTag, isPinOutdated }: CheckedImage): boolean {
  return newerTag !== undefined || isPinOutdated === true
}

/** Returns a message that lists the newer tags, or undefined if there are none. */
export function describeNewerTags({
  newerTag,
  closerTags,
}: Pick<CheckedImage, 'newerTag' | 'closerTags'>): string | undefined {
  return newerTag && `${newerTag} is available.${closerTags ? ` Smaller upgrades: ${closerTags.join(', ')}.` : ''}`
}

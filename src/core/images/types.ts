/**
 * An image is `missing` if the registry says so or the reference is invalid. It is `unknown` if the registry gave no
 * clear response, or if the image may never be pulled.
 */
export const IMAGE_STATES = ['exists', 'missing', 'unknown'] as const

/** A reference to a container image, and the result of checking it. */
export type CheckedImage = {
  /** The full reference, such as `docker.io/library/nginx:1.27`. An invalid reference is kept as written. */
  readonly image: string
  /** The location of each use, as `FILE:LINE`. */
  readonly places: readonly string[]
  readonly state: (typeof IMAGE_STATES)[number]
  /** The reason why the image is missing or unknown, or why updates could not be looked up. */
  readonly why?: string
  /** The digest that the tag currently points to. */
  readonly digest?: string
  /** True if the reference has the form `TAG@DIGEST` and the tag now points to a different digest. */
  readonly isPinOutdated?: boolean
  readonly newerTag?: string
  /** The newest tags within the same minor and major version, which are smaller upgrades than `newerTag`. */
  readonly closerTags?: readonly string[]
  /** The reason why the check could not determine whether an update exists. */
  readonly updatesUnknown?: string
  /** The URL of a page that lists the image's tags. */
  readonly link?: string
}

export type LocatedProblem = { readonly place: string; readonly why: string }

export type ImageReport = {
  readonly images: readonly CheckedImage[]
  /** The references that were not checked, such as templates. */
  readonly skipped: readonly LocatedProblem[]
  /** The files and folders that could not be read. */
  readonly unread: readonly LocatedProblem[]
  /** The registries that requested a pause, with the wall-clock time at which it ends. */
  readonly pausedUntilMs: Readonly<Record<string, number>>
}

export type ImageCheck = { readonly checkedMs: number; readonly report: ImageReport }

export function hasUpdate({ newerTag, isPinOutdated }: CheckedImage): boolean {
  return newerTag !== undefined || isPinOutdated === true
}

/** Names the newer tags in a sentence, or returns undefined if there are none. */
export function describeNewerTags({
  newerTag,
  closerTags,
}: Pick<CheckedImage, 'newerTag' | 'closerTags'>): string | undefined {
  return newerTag && `${newerTag} is available.${closerTags ? ` Smaller upgrades: ${closerTags.join(', ')}.` : ''}`
}

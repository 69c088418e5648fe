/** `missing`: the registry says so, or no registry could have such a reference. `unknown`: the registry did not say, or the image may never be pulled. */
export const IMAGE_STATES = ['exists', 'missing', 'unknown'] as const

/** One reference to a container image, and what its registry said. */
export type CheckedImage = {
  /** In full, such as `docker.io/library/nginx:1.27`; as it was written if it is not valid. */
  readonly image: string
  /** `FILE:LINE` of each use. */
  readonly places: readonly string[]
  readonly state: (typeof IMAGE_STATES)[number]
  /** Why it is missing or unknown, or why updates could not be looked up. */
  readonly why?: string
  /** What its tag points to now. */
  readonly digest?: string
  /** It is written `TAG@DIGEST`, and the tag has moved on. */
  readonly isPinOutdated?: boolean
  readonly newerTag?: string
  /** Smaller steps than `newerTag`: the newest tags of the same minor and major version. */
  readonly closerTags?: readonly string[]
  /** Why it cannot be told whether there is an update, if none was found. */
  readonly updatesUnknown?: string
  /** Where people can see its tags. */
  readonly link?: string
}

export type Remark = { readonly place: string; readonly why: string }

export type ImageReport = {
  readonly images: readonly CheckedImage[]
  /** References that no registry is asked for, such as templates. */
  readonly skipped: readonly Remark[]
  /** Files and folders whose references are unknown. */
  readonly unread: readonly Remark[]
  /** Registries that asked for a pause, and until when, by the wall clock. */
  readonly pausedUntilMs: Readonly<Record<string, number>>
}

export type ImageCheck = { readonly checkedMs: number; readonly report: ImageReport }

export function hasUpdate({ newerTag, isPinOutdated }: CheckedImage): boolean {
  return newerTag !== undefined || isPinOutdated === true
}

/** Names the newer tags in a sentence, or returns undefined if there are none. */
export function newerTagsOf({
  newerTag,
  closerTags,
}: Pick<CheckedImage, 'newerTag' | 'closerTags'>): string | undefined {
  return newerTag && `${newerTag} is available.${closerTags ? ` Closer to yours: ${closerTags.join(', ')}.` : ''}`
}

import type { Finding } from './findings.ts'
import type { Story } from './story.ts'

export type KnownFailure = {
  readonly title: string
  readonly story: Story
  /** Recognises the fault, in its own story and in random nights. */
  matches(finding: Finding): boolean
}

/** The faults that are still open. A story that no longer fails must be moved to `fixed-stories.ts`. */
export const KNOWN_FAILURES: readonly KnownFailure[] = []

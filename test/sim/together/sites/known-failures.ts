import { type Finding, is } from './findings.ts'
import type { Story } from './story.ts'

export type KnownFailure = {
  readonly title: string
  readonly story: Story
  /** Recognises the fault, in its own story and in random nights. */
  matches(finding: Finding): boolean
}

/** The faults that are still open. A story that no longer fails must be moved to `fixed-stories.ts`. */
export const KNOWN_FAILURES: readonly KnownFailure[] = [
  {
    title: 'a database that is lost in a power failure loses what to restore, and the messages that were waiting',
    story: {
      site: { version: '7.4', ha: 'yes', storage: 'nas', upses: 'one' },
      episodes: [
        [0, 'blackout', '', 10],
        [7, 'database is damaged'],
        [15, 'resume'],
      ],
    },
    matches: (finding) =>
      is(finding, 'not restored', 'database damaged in a power failure') ||
      is(finding, 'not reported', 'database damaged in a power failure'),
  },
]

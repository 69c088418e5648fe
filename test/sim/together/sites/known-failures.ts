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
    title: 'a node whose boot hangs after the plan has started it is left to its owner, even with a meter',
    story: {
      site: { upses: 'one' },
      episodes: [
        [0, 'blackout', '', 9],
        [8, 'boot hangs', 'pve2'],
      ],
    },
    matches: (finding) => is(finding, 'not recovered', 'power failure', 'boot hung'),
  },
]

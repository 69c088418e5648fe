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
    title: 'a hung node is not recovered while the router’s node stays down, although its peers report it lost',
    story: {
      site: { nodes: '5', router: 'guest' },
      episodes: [
        [0, 'shutdown', 'pve1'],
        [5, 'hang', 'pve2'],
      ],
    },
    matches: (finding) => is(finding, 'not recovered', 'router down', 'router on another node'),
  },
  {
    title: 'without outlets, nothing warns that Wake-on-LAN cannot reach nodes behind a router that is their own guest',
    story: {
      site: { router: 'guest', subnets: 'all nodes apart', upses: 'one', outlets: 'none' },
      episodes: [[0, 'blackout', '', 17]],
    },
    matches: (finding) => is(finding, 'not restored', 'several subnets', 'router down', 'no outlets'),
  },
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

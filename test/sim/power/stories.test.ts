import { test } from 'vitest'
import { selectForSuite } from '../../../scripts/test/suites.ts'
import { STORIES } from './stories.ts'

/** The stories that begin with these words cover the ordinary plan, and the safety rules of ARCHITECTURE.md. */
const QUICK_STORIES = [
  'a long power failure',
  'a short power failure',
  'a clean shutdown',
  'a paused host',
  'a host in maintenance is shut down',
  'a UPS',
  'HA on two nodes',
  'Ceph keeps the flag',
  'the plan does not start',
  'in a power failure, a host',
  'in a power failure, a node that only',
  'in a power failure, a dead host',
  'in a power failure, dry-run',
]

const stories = selectForSuite(STORIES, ({ name }) => QUICK_STORIES.some((words) => name.startsWith(words)))

test.each(stories)('$name', ({ run }) => run())

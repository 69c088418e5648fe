import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { sample, selectPart } from '../../../../support/sampling.ts'
import { checkTable } from './check-table.ts'
import { listPairs } from './stories.ts'

/** CI plays about one story in this many. It chooses them by their names, so a new event does not change the others. */
const SAMPLE_INTERVAL = 100
/** CI also plays these, each of which has shown a fault that an owner can meet. */
const ALWAYS_PLAYED = [
  'vm: reboot-loop',
  'vm: backup-of-others @0.5 stop-7',
  'bare-vm: console-forgotten @0.5 hangs',
  'vm: crash-thrice',
  'vm: hangs',
  'vm: stop-7 @7.5 io-error',
  'container: crash-thrice @10.2 crash-sticks',
]

const stories = listPairs()
const isInSample = ({ name }) => ALWAYS_PLAYED.includes(name) || crc32(name) % SAMPLE_INTERVAL === 0

test('the stories that CI always plays are in the table', () => {
  expect(stories.map(({ name }) => name)).toEqual(expect.arrayContaining(ALWAYS_PLAYED))
})

checkTable({
  file: new URL('pairs.txt', import.meta.url),
  testPath: 'pairs/table',
  stories,
  part: selectPart(sample(stories, isInSample)),
})

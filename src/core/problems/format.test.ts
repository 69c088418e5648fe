import { expect, test } from 'vitest'
import { mergeGuestTexts, stripClusterName, stripTitlePrefix, toPastTense, wrapCommandsInBackticks } from './format.ts'

test.each([
  'Once storage nas works, run `qm resume 103`. Look at the journal.',
  'When the host is fixed, run `proxmox-watchdog lockout clear pve3.lan`.',
  'Run `pvesm status` on the node to see the error.',
  'Run `smartctl -H /dev/sda` on the node to see why.',
  'Run `proxmox-watchdog proxmox check`, and look at the node.',
  'Backup job daily has not run on pve1.',
])('commands are set off from the prose: %s', (text) => {
  expect(wrapCommandsInBackticks(text.replaceAll('`', ''))).toBe(text)
})

test.each([
  ['pve1 is offline', 'pve1 was offline'],
  ['Ceph reports a warning in cluster main', 'Ceph reported a warning in cluster main'],
  ['Ceph reports an error in cluster main', 'Ceph reported an error in cluster main'],
  ['Votes are missing', 'Votes were missing'],
  ['web (100) is down but should be running', 'web (100) was down'],
  ['Guests did not start when pve1 booted', 'Guests did not start when pve1 booted'],
])('after the end, "%s" reads "%s"', (summary, past) => {
  expect(toPastTense(summary)).toBe(past)
})

test('only the name of the one cluster is left out', () => {
  expect(stripClusterName('a is offline in cluster main. b is in cluster main2.', 'main')).toBe(
    'a is offline. b is in cluster main2.',
  )
})

test('a title is removed from its text only if it is a whole clause there', () => {
  const texts = ['pve1 is down.', 'pve1 is down: no reply.', 'pve1 is down again.']
  expect(texts.map((text) => stripTitlePrefix(text, 'pve1 is down'))).toEqual(['', 'no reply.', 'pve1 is down again.'])
})

test('guests share a sentence only if it says the same about each', () => {
  expect(
    mergeGuestTexts([
      'The last backup of a (1) on pve1 (to nas, 02:10) failed: full.',
      'The last backup of b (2) on pve2 (to nas, 02:14) failed: locked.',
      'The last backup of c (3) on pve2 (to nas, 02:20) failed: full.',
      'd (4) is in no job.',
      'e (5) is in no job.',
    ]),
  ).toEqual([
    'The last backup of a (1) and c (3) to nas failed: full.',
    'The last backup of b (2) on pve2 (to nas, 02:14) failed: locked.',
    'Each of d (4) and e (5) is in no job.',
  ])
})

import { expect, test } from 'vitest'
import { formatAlertText } from '../alert-catalog/text.ts'
import { words } from '../words.ts'
import { formatPastSummary, mergeGuestTexts, stripClusterName, stripTitlePrefix } from './format.ts'
import type { ProblemAlert } from './types.ts'

const alert = (fields: Partial<ProblemAlert>): ProblemAlert => ({
  ...{ fingerprint: '', labels: {}, severity: 'warning', status: 'resolved', startsMs: 0 },
  ...{ summary: 'Any words', text: { finding: '' }, ...fields },
})

test.each([
  [{ name: 'PveGuestDown', guestTitle: 'web (100)' }, 'web (100) was down'],
  [{ name: 'PveBackupFailed' }, 'Any words (resolved)'],
  [{ name: 'PowerFailureTrouble', status: 'notice' }, 'Any words'],
] as const)('after the end, %j reads "%s"', (fields, past) => {
  expect(formatPastSummary(alert(fields))).toBe(past)
})

test('only the name of the one cluster is left out', () => {
  expect(stripClusterName('a is offline in cluster main. b is in cluster main2.', 'main')).toBe(
    'a is offline. b is in cluster main2.',
  )
})

test('a title is removed from its text only if it is a whole clause there', () => {
  const texts = ['pve1 is down.', 'pve1 is down: no reply.', 'pve1 is down again.']
  expect(texts.map((text) => stripTitlePrefix(text, 'pve1 is down'))).toEqual(['', 'No reply.', 'pve1 is down again.'])
})

test('a text without its title begins with a capital, unless it begins with a name', () => {
  const texts = ['web is being reset: its kernel has panicked.', 'web is being reset: nas is back.']
  expect(texts.map((text) => stripTitlePrefix(text, 'web is being reset'))).toEqual([
    'Its kernel has panicked.',
    'nas is back.',
  ])
})

const merge = (alerts: readonly ProblemAlert[]) => mergeGuestTexts(alerts).map(({ text }) => formatAlertText(text))
const inNoJob = (guestTitle: string) => ({ guestTitle, text: { finding: words`${[{ guestTitle }]} is in no job.` } })

test('guests that share a sentence are listed by VMID, whichever node reported first', () => {
  const alerts = [1000, 105, 101].map((vmid) =>
    alert({ labels: { guest: `qemu/${vmid}` }, ...inNoJob(`vm (${vmid})`) }),
  )
  expect(merge(alerts)).toEqual(['Each of vm (101), vm (105) and vm (1000) is in no job.'])
})

test('guests share a sentence only if it says the same about each', () => {
  const failed = (guestTitle: string, place: string, reason: string) =>
    alert({
      guestTitle,
      text: {
        finding: words`The last backup of ${[{ guestTitle }]} on ${place} failed: ${reason}.`,
        sharedFinding: words`The last backup of ${[{ guestTitle }]} to nas failed: ${reason}.`,
      },
    })
  expect(
    merge([
      failed('a (1)', 'pve1 (to nas, 02:10)', 'full'),
      failed('b (2)', 'pve2 (to nas, 02:14)', 'locked'),
      failed('c (3)', 'pve2 (to nas, 02:20)', 'full'),
      ...['d (4)', 'e (5)'].map((guestTitle) => alert(inNoJob(guestTitle))),
    ]),
  ).toEqual([
    'The last backup of a (1) and c (3) to nas failed: full.',
    'The last backup of b (2) on pve2 (to nas, 02:14) failed: locked.',
    'Each of d (4) and e (5) is in no job.',
  ])
})

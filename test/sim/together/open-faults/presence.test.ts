import { expect, test } from 'vitest'
import { MINUTE } from '../../setup.ts'
import { awaitJournalRead } from '../request-counts.ts'
import { playStory } from '../sites/night.ts'
import { FIXED, openSite } from './known-failure.ts'

test('known failure: onWedged applies to a node that left its cluster and booted while the watchdog was stopped', async () => {
  const { site, wait, stateOf, refusals } = await openSite({ onWedged: 'cycle' })
  await awaitJournalRead(site, 'pve3')
  site.act({ kind: 'reboot', host: 'pve3' })
  await wait(2, () => stateOf('pve3') === 'booting')
  site.kill(2 * MINUTE)
  await wait(1)
  site.act({ kind: 'wedge', host: 'pve3' })
  await wait(25)
  expect(refusals('pve3'), FIXED).toContain('shut-down')
})

test('known failure: a spare behind a hub rings if it hangs during packet loss', async () => {
  const { findings } = await playStory({
    site: { spare: 'yes', hub: 'outside' },
    episodes: [
      [3, 'packet loss', '', 18],
      [5, 'hang', 'pve3'],
    ],
  })
  expect(findings, FIXED).toContainEqual(expect.objectContaining({ kind: 'not rung', subject: 'pve3' }))
})

import { expect, test } from 'vitest'
import { activePowerOutage } from '../../../../src/core/queries/supply.ts'
import { MINUTE } from '../../setup.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { playStory } from '../sites/night.ts'

test('the plan keeps the guest of another instance for last, and that instance can take the plan over', async () => {
  // The instance on its own machine becomes the leader, because the one in the container starts later.
  const { site, wait, stateOf } = await openSite(
    { watchdog: 'pair', upses: 'one', timing: 'clock', on: { watchdog: 'pve3' } },
    ({ watchdog }) => watchdog.kill(MINUTE),
  )
  const listRoles = () => site.watchdogs.map(({ daemon }) => daemon?.state().liveRound.now?.pair?.role)
  const isPlanOver = () => site.watchdog.daemon !== undefined && !activePowerOutage(site.watchdog.daemon.state())
  expect(listRoles()).toEqual(['follower', 'leader'])
  site.act({ kind: 'mains-off' })
  expect(await wait(9, () => stateOf('pve2') === 'standby')).toBe(true)
  expect([stateOf('pve1'), stateOf('pve3'), site.watchdog.isRunning]).toEqual(['up', 'up', true])

  site.watchdogs[1]?.kill(60 * MINUTE)
  site.act({ kind: 'mains-on' })
  expect(await wait(20, isPlanOver)).toBe(true)
  expect([stateOf('pve2'), listRoles()[0]]).toEqual(['up', 'leader'])
})

test('HA is not armed before the last node has joined, so a guest with a local disk stays on that node', async () => {
  const { outcome, findings } = await playStory(
    {
      site: { watchdog: 'pair', ha: 'yes', upses: 'one', timing: 'clock', on: { watchdog: 'pve2' } },
      episodes: [[2, 'blackout', '', 60]],
    },
    ({ watchdog }) => watchdog.kill(MINUTE),
  )
  expect([outcome, findings]).toEqual([{ kind: 'whole' }, []])
})

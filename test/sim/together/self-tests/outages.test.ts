import { expect, test } from 'vitest'
import { playStory } from '../sites/night.ts'

test('the outages of a night have a reboot and the guests that are expected back, but not what the owner keeps off', async () => {
  const episodes = [
    [0, 'guest shutdown', 'minecraft'],
    [1, 'reboot', 'pve1'],
    [6, 'shutdown', 'pve1'],
  ]
  const { outages, stillDown } = await playStory({ site: { nodes: '1', application: { guest: 'wiki' } }, episodes })
  expect(stillDown).toEqual(['pve1', 'webshop', 'postgres', 'wiki', 'minecraft'])
  const subjects = outages.map(({ subject }) => subject)
  expect(subjects.toSorted()).toEqual(['postgres', 'pve1', 'the application of wiki', 'webshop', 'wiki'])
  expect(outages.filter(({ toMs }) => toMs === undefined)).toEqual([])
})

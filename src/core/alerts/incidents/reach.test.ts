import { expect, test } from 'vitest'
import { alertUpdate, buildIncident } from '../../../../test/support/engine/alert-samples.ts'
import type { State } from '../../state/types.ts'
import { selectReach } from './reach.ts'

const about = (id: number, alertname: string, guest: string) =>
  buildIncident(alertUpdate(alertname, { labels: { cluster: 'home', guest } }), { id })
const DEAD = about(1, 'PveApplicationDown', 'lxc/101')
const ANNOUNCEMENT = about(2, 'PveApplicationRestart', 'lxc/102')
const NEIGHBOUR = about(3, 'PveApplicationDown', 'lxc/102')
const OTHER = about(4, 'PveApplicationDown', 'lxc/103')

test.each(['announced', 'cancelled'])('a restart that is %s is reached only through its own guest', (stage) => {
  const state = { guestApplications: { 'home/lxc/102': { restart: { stage } } } } as unknown as State
  const reach = (named: typeof DEAD) =>
    selectReach(state, named, [DEAD, ANNOUNCEMENT, NEIGHBOUR, OTHER]).map(({ id }) => id)
  expect(reach(DEAD)).toEqual([1, 4])
  expect(reach(ANNOUNCEMENT)).toEqual([2, 3])
  expect(reach(NEIGHBOUR)).toEqual([3, 1, 2, 4])
})

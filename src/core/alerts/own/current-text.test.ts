import { expect, test } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow } from '../../../../test/faces/situation.ts'
import { Draft } from '../../state/draft.ts'
import { getClusterFeeds, getMeta } from '../../state/initial.ts'
import { AlertContext } from './condition.ts'
import { withCurrentText } from './current-text.ts'
import { raiseAlert } from './lifecycle.ts'

const INCIDENT = { status: 'firing', fingerprint: 'a', labels: {}, annotations: { description: 'First.' } }

function withAlert(name, subject, fields = {}) {
  const record = { name, subject, state: 'firing', since: NOON, fired: INCIDENT, ...fields }
  return healthySiteState({ alerts: { [`${name}/${subject}`]: record } })
}

const read = (state) => withCurrentText(INCIDENT, { state, now: NOON, clusters: [] }).annotations.description

test('the description of a dead host follows its state, unless that is unknown', () => {
  const state = withAlert('ProxmoxHostDown', 'pve2')
  expect(read({ ...state, liveHosts: { pve2: hostNow('pve2', 'down', 40) } })).toContain('40 failed checks')
  expect(read({ ...state, liveHosts: {} })).toBe('First.')
})

test('the alert about a hung VM takes over a new reason, but writes nothing for a new figure', () => {
  const raised = { holds: true, sentence: 'Locked for 5 min.' }
  const state = withAlert('ProxmoxGuestHung', 'home/qemu/100', { raised })
  const context = new AlertContext(new Draft(state, NOON), state, false)
  raiseAlert(context, 'ProxmoxGuestHung', 'home/qemu/100', { sentence: 'Locked for 6 min.' })
  expect(context.state.alerts).toBe(state.alerts)
  raiseAlert(context, 'ProxmoxGuestHung', 'home/qemu/100', { sentence: 'Paused.' })
  expect(read(context.state)).toBe('Paused.')
})

test('the title of a check’s alert loses its cluster once the site is known to have only one node', () => {
  const fired = { ...INCIDENT, summary: 'pve1 in cluster home has updates to install' }
  const state = withAlert('PveUpdatesPending', 'home/pve1', { fired, raised: { holds: true, sentence: 'Three.' } })
  const readTitle = (size) => {
    const meta = { meta: { ...getMeta(state), clusterSizes: { home: size } } }
    const feeds = { feeds: { ...getClusterFeeds(state), peersConfigured: ['home'] } }
    return withCurrentText(INCIDENT, { state: { ...state, meta, feeds }, now: NOON, clusters: [] }).annotations.summary
  }
  expect([readTitle(3), readTitle(1)]).toEqual([fired.summary, 'pve1 has updates to install'])
})

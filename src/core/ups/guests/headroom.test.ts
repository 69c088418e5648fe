import { expect, test } from 'vitest'
import { OutageEditor } from '../outage-editor.ts'
import { findLatestOutage, recordHeadroom } from './headroom.ts'

const EARLIER = { cluster: 'main', node: 'pve1', freeBytes: 1, guests: [] }
const SITE = {
  cluster: 'main',
  trusted: true,
  nodes: [{ node: 'pve1', online: true, freeBytes: 9 }],
  guests: [
    { guest: 'qemu/100', node: 'pve1', running: true },
    { guest: 'qemu/101', node: 'pve1', running: false },
  ],
}

function record(outage: object, site: object) {
  const state = { powerSites: { main: { ...SITE, ...site } } }
  const editor = new OutageEditor({ state }, {}, { relapses: 0, guests: {}, headroom: [EARLIER], ...outage })
  recordHeadroom(editor)
  return editor.outage.headroom
}

test('the free memory of a node is recorded with the guests that run on it', () => {
  expect(record({}, {})).toEqual([{ ...EARLIER, freeBytes: 9, guests: ['qemu/100'] }])
})

test.each([
  ['after the first stop', { guests: { 'main/qemu/101': { stopAskedAt: {} } } }, {}],
  ['after a relapse', { relapses: 1 }, {}],
  ['without quorum', {}, { trusted: false }],
])('the recorded free memory is kept %s', (_, outage, site) => {
  expect(record(outage, site)).toEqual([EARLIER])
})

test('of several past power failures, the free memory of the latest counts', () => {
  const [first, latest, second] = [1, 3, 2].map((wallMs) => ({ phase: 'over', startedAt: { wallMs } }))
  expect(findLatestOutage({ powerOutages: { first, latest, second } })).toBe(latest)
})

import { expect, test } from 'vitest'
import { chooseClusterWidePoller } from './views.ts'

const now = { wallMs: 0, monoMs: 0, bootId: 'boot' }
const poller = (node, quorate) => ({ node, up: true, readings: { status: { at: now, value: { quorate } } } })

test.each([
  ['stays with a node that has quorum', true, 'pve2'],
  ['moves away from a responding node that has lost quorum', false, 'pve1'],
])('the polling of cluster-wide data %s', (_, quorate, expected) => {
  const current = poller('pve2', quorate)
  const activePollersByNode = new Map([poller('pve1', true), current].map((each) => [each.node, each]))
  expect(chooseClusterWidePoller({ activePollersByNode }, current, now, 15_000).node).toBe(expected)
})

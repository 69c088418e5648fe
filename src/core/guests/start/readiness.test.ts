import { expect, test } from 'vitest'
import { buildClusterViews, buildGuestConfig, guest, NOW, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { recordLookalikes } from '../../cluster/lookalikes.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { findUnreadiness } from './readiness.ts'

/** Builds a cluster in which VM 101 on pve2 is a copy of VM 100 on pve1. */
function withCopy(original: object, copy: object) {
  const config = buildGuestConfig({ macs: ['bc:24:11:00:00:01'] })
  const guests = [guest(100, 'pve1', original), guest(101, 'pve2', copy)]
  return buildClusterModel(buildClusterViews({ guests, configs: { 'qemu/100': config, 'qemu/101': config } }), NOW)
}

function findReason(state: string, runs = {}) {
  const model = withCopy({ status: 'stopped' }, { status: 'stopped' })
  return findUnreadiness(model.guests[0], model, { runs, nodeRuns: { pve1: { boots: [{ state, atS: NOW_S }] } } })?.code
}

test('a guest is ready only once startall has ended', () => {
  expect(['running', 'stopped', 'ended'].map((state) => findReason(state))).toEqual([
    'node-not-ready',
    'startall-stopped',
    undefined,
  ])
})

test('a copy that has just been started is a rival, although it is still listed as stopped', () => {
  const copy = { stop: { cause: 'person', atS: NOW_S - 900 }, task: { kind: 'start', endS: NOW_S } }
  expect(findReason('ended', { 'qemu/101': copy })).toBe('copy')
})

test.each([
  [60, undefined],
  [400, ['qemu/101']],
])('a copy that has run for %i s on another node gives the original the lookalikes %j', (uptimeS, lookalikes) => {
  const runs = { 'qemu/100': { upMs: 0 }, 'qemu/101': { upMs: 0 } }
  expect(recordLookalikes(runs, withCopy({ uptimeS: 9_000 }, { uptimeS }))['qemu/100'].lookalikes).toEqual(lookalikes)
})

import { expect, test } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import type { State } from '../../state/types.ts'
import type { ProblemAlert } from '../types.ts'
import { placeAlert } from './progress.ts'
import type { ProblemRecord } from './record.ts'

test.each([
  ['info', 'qemu/100', true],
  ['critical', 'qemu/100', false],
  ['info', 'qemu/101', false],
])('a %s notice about %s on pve2 joins the failure of pve1 that took qemu/100 down: %s', (severity, guest, joins) => {
  const guestRepairs = { [`home/${guest}`]: { cluster: 'home', guest, node: 'pve2', startedAt: NOON } }
  const state = { ...healthySiteState(), guestRepairs } as unknown as State
  const name = 'ProxmoxGuestsBroughtBack'
  const labels = { alertname: name, host: 'pve2' }
  const alert = { name, labels, severity, text: { finding: '' }, startsMs: NOON.wallMs } as unknown as ProblemAlert
  const cause = { id: 'host/pve1', kind: 'host', host: 'pve1', hosts: ['pve1'], sinceMs: NOON.wallMs }
  const record = { cause, goneMs: NOON.wallMs, downEndsMs: { 'guest/home/qemu/100': null } } as unknown as ProblemRecord
  expect(placeAlert({ state, now: NOON, clusters: [] }, alert, [], [record])?.cause.id === cause.id).toBe(joins)
})

import { expect, test } from 'vitest'
import { MINUTE, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import type { ClusterModel } from '../../cluster/model-types.ts'
import type { ProblemAlert } from '../types.ts'
import { alertToCause, findCause, listCauses } from './causes.ts'

test('a storage for which several guests wait names each of their nodes once', () => {
  const guests = ['pve1', 'pve1', 'pve2'].map((node, vmid) => ({ id: `qemu/${vmid}`, node, needs: ['nas'] }))
  const storages = ['pve1', 'pve2'].map((node) => ({ node, storage: 'nas', shared: true, active: false }))
  const model = { cluster: 'home', nodes: [], replication: [], guests, storages } as unknown as ClusterModel
  const alerts = guests.map(
    ({ id }): ProblemAlert => ({
      name: 'PveGuestLeftDown',
      labels: { cluster: 'home', guest: id },
      fingerprint: id,
      guestState: 'returning',
      status: 'firing',
      severity: 'warning',
      summary: '',
      text: { finding: '' },
      startsMs: NOON.wallMs,
    }),
  )
  const [cause] = listCauses({ state: healthySiteState(), now: NOON, clusters: [model] }, alerts)
  expect(formatAlertText(cause?.detail ?? '')).toContain('is inactive on pve1 and pve2.')
})

test.each([
  ['verify', 'vault', 5, true],
  ['verify', 'vault', 24 * 60, false],
  ['verify', 'other', 5, false],
  ['sync', 'vault', 5, false],
])(
  'a %s job on %s that fails %i minutes after a damaged backup shares its problem: %s',
  (kind, server, minutes, is) => {
    const toAlert = (name: string, labels: object, startsMs: number) =>
      ({ name, labels: { alertname: name, ...labels }, text: { finding: '' }, startsMs }) as unknown as ProblemAlert
    const damage = alertToCause(toAlert('PbsVerificationFailed', { server: 'vault' }, NOON.wallMs))
    const job = toAlert('PbsJobFailed', { kind, server }, NOON.wallMs + minutes * MINUTE)
    expect(findCause({ state: healthySiteState(), now: NOON, clusters: [] }, job, [damage]) === damage).toBe(is)
  },
)

import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW, NOW_S, task } from '../../../test/support/core/cluster/lab.ts'
import { createClusterContext } from '../checks/frame/context.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { assessGuest, isOwnBoot } from './assess.ts'

const FAULT_S = NOW_S - 120
const returnedAt = (returnedS: number) => ({ guestRuns: { 'qemu/100': { node: 'pve1', returnedS } } })

test.each([
  ['of a guest by itself', true, {}],
  ['five minutes after its node’s return', true, { evidence: returnedAt(FAULT_S - 300) }],
  ['during the maintenance of another node', true, { evidence: { nodesExpectedDown: ['pve2'] } }],
  ['of its node or the power', false, { evidence: returnedAt(FAULT_S + 60) }],
  ['under a mute', false, { evidence: { isMuted: () => true } }],
  ['under a tag', false, { row: { tags: ['maintenance'] } }],
  ['behind a console', false, { tasks: [task('vncproxy', 'pve1', '100', { startS: FAULT_S - 60 })] }],
  ['in maintenance', false, { evidence: { nodesExpectedDown: ['pve1'] } }],
])('a failure and a boot %s are both counted: %s', (_, isOwn, { row, tasks, evidence }) => {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', row)], tasks }), NOW)
  const findHang = () => ({ outageMs: FAULT_S * 1000 })
  const context = createClusterContext(model, { evidence: { ...evidence, findHang } })
  const [subject] = model.guests
  expect(assessGuest(subject, context).failureCount).toBe(isOwn ? 1 : undefined)
  expect(isOwnBoot(subject, NOW.wallMs - 120_000, context)).toBe(isOwn)
})

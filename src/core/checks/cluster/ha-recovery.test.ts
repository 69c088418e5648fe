import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { guest } from '../../../../test/support/core/cluster/lab.ts'
import { haRecovery } from './ha-recovery.ts'

test.each([
  ['error', 'started', [], undefined],
  ['freeze', 'started', [], undefined],
  ['error', 'started', ['no-alert'], 'Alerts for g100 (100) are now silenced by a tag.'],
  ['disabled', 'disabled', [], 'HA is no longer configured to keep g100 (100) running.'],
])('HA is not said to be able to restart a guest in the state %s (%s, %j)', (state, requestState, tags, sentence) => {
  const ha = { services: [{ sid: 'vm:100', node: 'pve1', state, requestState }] }
  const cluster = { guests: [guest(100, 'pve1', { status: 'stopped', tags })], ha }
  const open = [{ name: 'PveHaUnrecoverable', subject: 'home/qemu/100', firing: true }]
  const { observations } = evaluateCheck(haRecovery, { cluster, open })
  expect(observations.find(({ holds }) => !holds)?.sentence).toBe(sentence)
})

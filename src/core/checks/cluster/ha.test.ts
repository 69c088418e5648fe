import { expect, it } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { guest, lrm } from '../../../../test/support/core/cluster/lab.ts'
import { highAvailability } from './ha.ts'

it.each([
  ['started', false, undefined],
  ['freeze', true, undefined],
  ['recovery', false, 'No node is available to run it.'],
  ['limbo', false, 'Its HA state is limbo, which the watchdog does not recognize.'],
  ['started', true, 'The HA resource manager (pve-ha-lrm) on pve1 has stopped reporting.'],
])('an HA service in the state %s is reported if HA cannot manage it (dead LRM: %s)', (state, dead, why) => {
  const ha = { services: [{ sid: 'vm:100', node: 'pve1', state }], lrms: [lrm('pve1', 'active', dead)] }
  const { observations } = evaluateCheck(highAvailability, { cluster: { guests: [guest(100, 'pve1')], ha } })
  expect(observations.map(({ sentence }) => sentence)).toEqual(why ? [`HA cannot manage g100 (100). ${why}`] : [])
})

it('fencing is reported unless the node was left off on purpose', () => {
  const cluster = { ha: { nodeStates: { pve3: 'fence' } } }
  const failing = (nodesLeftOff: string[]) =>
    evaluateCheck(highAvailability, { cluster, evidence: { nodesLeftOff } }).failing
  expect([failing([]), failing(['pve3'])]).toEqual([['PveHaFence home/pve3'], []])
})

it('a node that may be a silent spare is not said to be off on purpose', () => {
  const cluster = { ha: { nodeStates: { pve3: 'fence' } } }
  const { result } = evaluateCheck(highAvailability, { cluster, evidence: { nodesLeftOff: ['pve3'] } })
  expect(result.findings).toMatchObject([{ suppressedBy: 'pve3 is expected to be away.' }])
})

const START = '[7]: starting service vm:100'
const FULL = '[7]: starting worker failed: No space left on device'

it.each([
  ['its last start', [START, '[8]: starting service vm:101', '[8]: other error', FULL], true],
  ['another guest', [START, '[8]: starting service vm:101', FULL.replace('7', '8')], false],
  ['an earlier start', [START, FULL, START, '[7]: <root@pam> starting task UPID:pve1'], false],
])('an HA error quotes the journal only for the guest’s last start: the error of %s', (_, lines, isQuoted) => {
  const cluster = { guests: [guest(100, 'pve1')], ha: { services: [{ sid: 'vm:100', node: 'pve1', state: 'error' }] } }
  const journal = { pve1: lines.map((line) => `Nov 20 18:58:44 pve1 pve-ha-lrm${line}`) }
  const quote = isQuoted ? ' Its start failed with "starting worker failed: No space left on device".' : ''
  expect(evaluateCheck(highAvailability, { cluster, journal }).observations[0]?.sentence).toBe(
    `HA has given up on g100 (100) on pve1 (state error).${quote}`,
  )
})

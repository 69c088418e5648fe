import { expect, test } from 'vitest'
import { getRebootAdvice } from './advice.ts'
import { classifyReboot } from './classify.ts'
import type { ExternalEvidence } from './types.ts'

const HANG = 'kernel: e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:'
const LINK_UP = 'kernel: e1000e 0000:00:1f.6 eno1: NIC Link is Up 1000 Mbps Full Duplex, Flow Control: Rx/Tx'
const QUORUM_LOST = 'pmxcfs[74]: [status] notice: node lost quorum'
const OTHER = 'pvestatd[128]: status update time (5.1 seconds)'

const at = (second: number, text: string) =>
  `Nov 20 19:${[Math.floor(second / 60), second % 60].map((part) => String(part).padStart(2, '0')).join(':')} pve1 ${text}`
const hangs = (count: number, text = HANG) =>
  Array.from({ length: count }, (_, index) => [at(index * 2, text), '          TDH                  <ea>']).flat()
const why = (lines: string[], external: ExternalEvidence = {}) =>
  classifyReboot({ node: 'pve1', previous: { lines, endMissing: false }, external })

test.each([
  [HANG, 'eno1 (e1000e)'],
  ['kernel: igb 0000:01:00.0: Detected Tx Unit Hang', '0000:01:00.0 (igb)'],
  ['kernel: r8169 0000:01:00.0 enp1s0: NETDEV WATCHDOG: CPU: 3: transmit queue 0 timed out 5376 ms', 'enp1s0 (r8169)'],
  ['kernel: NETDEV WATCHDOG: enp2s0 (r8169): transmit queue 0 timed out', 'enp2s0 (r8169)'],
])('a boot that ends with %s names the card', (text, card) => {
  const verdict = why(hangs(90, text))
  expect(verdict).toMatchObject({ cause: 'network-card-hang', confidence: 'probable' })
  expect(verdict.sentence).toContain(`90 hangs on ${card}.`)
  expect(verdict.lines).toHaveLength(2)
})

test.each<[string, string[], ExternalEvidence]>([
  ['own-cycle', [], { ownCycle: { operation: 'op1', reason: 'It did not respond.' } }],
  ['power-loss', [], { outletOff: 'The outlet was turned off.' }],
  ['quorum-loss-fence', [at(60, QUORUM_LOST)], { haActive: true }],
  ['clean-reboot', [at(70, 'systemd-journald[2]: Journal stopped')], {}],
])('a hang that was ended by %s is named as what came before, and gets the advice', (cause, more, also) => {
  const verdict = why([...hangs(30), ...more], also)
  expect(verdict).toMatchObject({ cause, before: 'network-card-hang' })
  expect(verdict.lines.filter(({ text }) => text.includes('Unit Hang'))).toHaveLength(2)
  expect(getRebootAdvice(verdict).text).toContain('offloads')
})

test('tasks that block during a lasting hang are its result, but a single timeout does not explain a lockup', () => {
  const blocked = at(61, 'kernel: INFO: task nfsd:321 blocked for more than 122 seconds.')
  expect(why([...hangs(30), blocked]).cause).toBe('network-card-hang')
  expect(why([...hangs(1), blocked])).toMatchObject({
    cause: 'host-stall',
    sentence: expect.not.stringMatching(/card/),
  })
})

test('a single report counts for the rest of the boot if quorum was lost with it', () => {
  expect(why([at(0, HANG), at(5, QUORUM_LOST), at(1800, OTHER)])).toMatchObject({
    cause: 'network-card-hang',
    confidence: 'probable',
  })
})

test.each([
  ['ended long before the boot did', [...hangs(30), at(600, OTHER)]],
  ['the driver ended', [...hangs(5), at(12, LINK_UP), at(60, OTHER)]],
  ['a program made up', hangs(30, HANG.replace('kernel', 'sshd[7]'))],
])('a hang that %s explains nothing', (_, lines) => {
  expect(why(lines).cause).toBe('abrupt-undetermined')
})

test('the link of another port does not end a hang', () => {
  expect(why([...hangs(5), at(12, LINK_UP.replace('eno1', 'eno2')), at(60, OTHER)]).cause).toBe('network-card-hang')
})

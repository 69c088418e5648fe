import { expect, test } from 'vitest'
import type { Event } from '../state/types.ts'
import { explainDowntimeCausedByWatchdog } from './watchdog-outages.ts'

const event = (minute: number, code: Event['code'], sentence = '', host = 'pve1') =>
  ({ at: { wallMs: minute * 60_000, bootId: 'b', monoMs: 0 }, code, sentence, host, severity: 'info' }) as Event
const sent = (action: string): Event => ({ ...event(0, 'update-progress'), facts: { action } })
const REBOOT = sent('reboot')

test.each<[string, Event[], number, string | undefined]>([
  ['during a power cycle', [event(0, 'cycle-begun'), event(15, 'host-recovered')], 5, 'was power-cycling pve1'],
  ['just after a power cycle', [event(0, 'cycle-begun'), event(15, 'host-recovered')], 20, 'was power-cycling pve1'],
  ['long after a power cycle', [event(0, 'cycle-begun'), event(15, 'host-recovered')], 30, undefined],
  ['before a power cycle', [event(10, 'cycle-begun')], 5, undefined],
  ['during the cycle of another host', [event(0, 'cycle-begun', '', 'pve2')], 5, undefined],
  ['in a power failure', [event(0, 'power-node-shutting-down')], 600, 'had shut pve1 down because of a power failure'],
  ['during the reboot of an update', [REBOOT], 3, 'was rebooting pve1 for an update'],
  ['during the test of a hardware timer', [sent('timer-test')], 3, 'was rebooting pve1 for an update'],
  ['during an upgrade', [sent('upgrade')], 3, undefined],
  ['long after a reboot that no round saw', [REBOOT], 60, undefined],
])('a job that was due %s is explained accordingly', (_, events, minute, words) => {
  expect(explainDowntimeCausedByWatchdog(events, 'pve1', minute * 60_000)).toBe(words && `the watchdog ${words}`)
})

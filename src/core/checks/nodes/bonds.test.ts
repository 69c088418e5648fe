import { expect, test } from 'vitest'
import { evaluateCheck, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import { bondSettingsReading, bonds } from './bonds.ts'

const SUBJECT = 'home/pve1/bond0/eno2'
const ALERT = [`PveBondDegraded ${SUBJECT}`]
const DOWN = 'bond0: (slave eno2): link status definitely down, disabling slave'
const BOOT = 'Linux version 6.17.2-1-pve'
const RELEASED = 'bond0: (slave eno2): Releasing backup interface'
const BOND = { iface: 'bond0', type: 'bond', active: 1, slaves: 'eno1 eno2' }
const card = (iface: string) => ({ iface, type: 'eth', exists: 1, active: 1 })

const readSettings = (interfaces: readonly object[]) =>
  runReadingWithResponses(bondSettingsReading, { '/nodes/pve1/network': [card('eno1'), ...interfaces] }).value

const evaluate = (
  messages: readonly string[],
  isFiring = false,
  interfaces: readonly object[] = [BOND, card('eno2')],
) =>
  evaluateCheck(bonds, {
    readings: [[bondSettingsReading, 'pve1', readSettings(interfaces)]],
    journal: { pve1: messages.map((message) => `Oct 05 03:00:00 pve1 kernel: ${message}`) },
    open: isFiring ? [{ name: 'PveBondDegraded', subject: SUBJECT, firing: true }] : [],
  })

test.each([
  DOWN,
  RELEASED,
  'bond0: (slave eno2): interface is now down',
  'bond0: (slave eno2): Enslaving as a backup interface with a down link',
])('a bond is degraded after the kernel has logged "%s"', (message) => {
  expect(evaluate(['bond0: (slave eno1): Enslaving as an active interface with an up link', message]).failing).toEqual(
    ALERT,
  )
})

test.each(['bond0: (slave eno2): link status definitely up, 1000 Mbps full duplex', BOOT])(
  'the alert about a bond resolves after "%s"',
  (message) => {
    expect(evaluate([DOWN, message], true)).toMatchObject({ failing: [], resolved: ALERT })
  },
)

test('the alert about a bond stays open while the network settings are unknown', () => {
  const open = [{ name: 'PveBondDegraded', subject: SUBJECT, firing: true }]
  expect(evaluateCheck(bonds, { open }).resolved).toEqual([])
})

test.each([
  ['is configured but absent', [BOND, { iface: 'eno2', type: 'eth' }]],
  ['has a new name', [BOND, card('enp3s0')]],
  ['is absent, and the bond did not start', [{ ...BOND, active: undefined, autostart: 1 }]],
  ['is absent from Open vSwitch', [{ iface: 'bond0', type: 'OVSBond', ovs_bonds: 'eno1 eno2' }]],
])('a bond is degraded without any message of the kernel if a member %s', (_, interfaces) => {
  expect(evaluate([], false, interfaces).failing).toEqual(ALERT)
})

test.each([
  ['was removed on purpose', [RELEASED], [{ ...BOND, slaves: 'eno1' }]],
  ['belongs to a bond that was taken down', [RELEASED], [{ ...BOND, active: undefined, autostart: 1 }, card('eno2')]],
  ['belongs to a bond that is not in use', [], [{ ...BOND, active: undefined }]],
  ['is not a physical device', [], [BOND, { iface: 'eno2', active: 1 }]],
  ['is listed under another of its names', [], [BOND, { ...card('nic1'), altnames: ['eno2'] }]],
  ['is a VLAN without settings of its own', [], [{ ...BOND, slaves: 'eno1.5' }]],
])('a bond is not degraded by a member that %s', (_, messages, interfaces) => {
  expect(evaluate(messages, true, interfaces)).toMatchObject({ failing: [], resolved: ALERT })
})
